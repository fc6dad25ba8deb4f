/* SPDX-License-Identifier: MIT
 *
 * process.c: the demo's processes, which are nobody's children once the command has ended.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/wait.h"
#include "cli/demo/demo.h"
#include "io/whole_file.h"
#include "node/cell/corrupt.h"

#define START_MS 60000
#define STEP_MS  20
#define BEGAN    22u /* field of /proc/PID/stat */

/* The process's state letter and start; 0: there is no such process. */
static char look(long pid, uint64_t *began)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/stat", pid);
    char *text = pid > 0 ? whole_file_read(path, NULL) : NULL;
    char *at = text ? strrchr(text, ')') : NULL; /* the name before it may hold anything */
    if (!at || strlen(at) < 3) {
        free(text);
        return 0;
    }
    char state = at[2];
    at += 2;
    for (unsigned field = 3; at && field < BEGAN; field++) {
        at = strchr(at, ' ');
        if (at)
            at++;
    }
    *began = at ? strtoull(at, NULL, 10) : 0;
    free(text);
    return state;
}

struct demo_process demo_process_of(long pid)
{
    struct demo_process process = {.pid = pid};
    if (!look(pid, &process.began))
        process.pid = 0;
    return process;
}

enum demo_life demo_life(const struct demo_process *process)
{
    uint64_t began = 0;
    char state = look(process->pid, &began);
    if (!state || began != process->began || state == 'Z' || state == 'X')
        return DEMO_GONE;
    return state == 'T' ? DEMO_STOPPED : DEMO_RUNS;
}

bool demo_signal(const struct demo_process *process, int number)
{
    return demo_life(process) != DEMO_GONE && kill((pid_t)process->pid, number) == 0;
}

bool demo_wait(const struct demo_process *process, enum demo_life life, int timeout_ms)
{
    struct wait wait = {.interval_ms = STEP_MS, .deadline_ms = (uint64_t)timeout_ms};
    while (wait_next(&wait))
        if (demo_life(process) == life)
            return true;
    return false;
}

void demo_find(struct demo_node *node)
{
    struct client client;
    if (demo_life(&node->process) != DEMO_GONE || !client_open(&client, node->home))
        return;
    json_t *status = client_ask(&client, "status", ANSWER_MS);
    if (answer_ok(status))
        node->process = demo_process_of((long)answer_number(status, "pid"));
    json_decref(status);
    client_close(&client);
}

int demo_start_node(struct demo *demo, unsigned node)
{
    const char *words[6] = {"serve"};
    unsigned count = 1;
    if (demo->alone) {
        words[count++] = "--mount";
        words[count++] = demo->mounts[0].dir;
    }
    words[count++] = "--";
    words[count++] = demo->nodes[node].home;
    struct background server = {.words = words, .timeout_ms = START_MS};
    setenv(CORRUPT_HOME, demo->nodes[node].home, 1);
    json_t *answer = start_process(&server);
    unsetenv(CORRUPT_HOME);
    int code = EXIT_DONE;
    if (answer_ok(answer)) {
        demo->nodes[node].process = demo_process_of(server.pid);
        demo->nodes[node].cable = (struct demo_cable){.deaf = false};
        demo->nodes[node].lies = false;
        demo_save(demo);
    } else if (answer) {
        code = complain_answer(answer);
    } else {
        code = complain("node %u exited during start-up; see %s/log", node + 1,
                        demo->nodes[node].home);
    }
    json_decref(answer);
    return code;
}

/* One question to the node; consumes `request`. */
static int tell_node(const struct demo *demo, unsigned node, json_t *request)
{
    struct client client;
    if (!client_open(&client, demo->nodes[node].home)) {
        json_decref(request);
        return complain("node %u does not run; pactfs demo heal starts it", node + 1);
    }
    json_t *answer = client_send(&client, request) ? client_read(&client, ANSWER_MS) : NULL;
    client_close(&client);
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    json_decref(answer);
    return code;
}

static bool parts_mounts(const struct demo_cable *cable)
{
    return cable->nodes_only && (cable->deaf || cable->mute);
}

/* The cables as they are: its own, and those that keep the mounts of other machines from it. */
static int wire(const struct demo *demo, unsigned node)
{
    const struct demo_cable *cable = &demo->nodes[node].cable;
    json_t *without = json_array();
    for (unsigned i = 0; i < demo->node_count; i++)
        if (i != node && (parts_mounts(cable) || parts_mounts(&demo->nodes[i].cable)))
            json_array_append_new(without, json_string(demo_name(i)));
    return tell_node(demo, node,
                     json_pack("{s:s, s:b, s:b, s:b, s:i, s:b, s:o}", "request", "isolate", "on",
                               cable->deaf || cable->mute, "deaf", cable->deaf, "mute", cable->mute,
                               "late_ms", (int)cable->late_ms, "nodes", cable->nodes_only,
                               "without", without));
}

int demo_rewire(struct demo *demo, unsigned node, const struct demo_cable *cable)
{
    struct demo_cable before = demo->nodes[node].cable;
    demo->nodes[node].cable = *cable;
    int code = wire(demo, node);
    if (code != EXIT_DONE) {
        demo->nodes[node].cable = before;
        return code;
    }
    demo_save(demo);
    for (unsigned i = 0; i < demo->node_count && parts_mounts(&before) != parts_mounts(cable); i++)
        if (i != node && demo_life(&demo->nodes[i].process) == DEMO_RUNS)
            wire(demo, i);
    return EXIT_DONE;
}

int demo_wake(struct demo *demo, unsigned node)
{
    return demo->alone ? EXIT_DONE : wire(demo, node);
}

int demo_corrupt(struct demo *demo, unsigned node, bool lies)
{
    int code = tell_node(demo, node, json_pack("{s:s, s:b}", "request", "corrupt", "on", lies));
    if (code == EXIT_DONE) {
        demo->nodes[node].lies = lies;
        demo_save(demo);
    }
    return code;
}

struct cell_home *demo_home(const struct demo *demo)
{
    struct cell_home *home = NULL;
    for (unsigned i = 0; i < demo->node_count && !home; i++)
        if (!demo->nodes[i].cable.deaf && !demo->nodes[i].cable.mute &&
            demo_life(&demo->nodes[i].process) == DEMO_RUNS)
            home = cell_home_at(demo->nodes[i].home);
    return home;
}
