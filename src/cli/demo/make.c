/* SPDX-License-Identifier: MIT
 *
 * make.c: from nothing to a mounted volume, and back.
 */
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/demo/demo.h"
#include "cli/taken.h"
#include "cli/volume.h"
#include "cli/volume_root.h"
#include "core/cell/members.h"
#include "core/contract/pages.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/os/clock.h"
#include "io/whole_file.h"
#include "node/cell/machines/setup.h"
#include "node/cell/ports.h"

#define PROGRESS_MS 120000 /* that the demo waits without any progress */
#define RETRY_MS    500
#define STEP_MS     50
#define PORTS       3u
#define STOP_MS     10000
#define WAIT_MS     30000
#define HOARD_MS    10000

static volatile sig_atomic_t interrupted;

static void interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

/* The first one lets the step under way end, so that all is known that has to be stopped; a second
 * one ends the command at once. */
static void take_interrupts(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction action = {.sa_handler = interrupt,
                                     .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        sigaction(numbers[i], &action, NULL);
}

__attribute__((format(printf, 2, 3))) static void step(uint64_t began, const char *format, ...)
{
    va_list arguments;
    uint64_t ms = monotonic_ms() - began;
    printf("%3llu.%llu s  ", (unsigned long long)(ms / 1000),
           (unsigned long long)(ms % 1000 / 100));
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    fflush(stdout);
}

/* --- places --- */

/* Three ports in a row for each node: its own, and two for its member of the registry. */
static int choose_addresses(struct demo *demo)
{
    unsigned first = ports_choose(demo->node_count * PORTS);
    if (!first)
        return complain("no ports of 127.0.0.1 are free");
    for (unsigned i = 0; i < demo->node_count; i++)
        snprintf(demo->nodes[i].address, sizeof demo->nodes[i].address, "127.0.0.1:%u",
                 first + PORTS * i);
    return EXIT_DONE;
}

int demo_make_dir(const struct demo *demo)
{
    if (make_default_parents(demo->dir) != EXIT_DONE)
        return EXIT_FAILED;
    if (mkdir(demo->dir, 0700) == 0)
        return EXIT_DONE;
    if (errno == EEXIST && rmdir(demo->dir) == 0 && mkdir(demo->dir, 0700) == 0)
        return EXIT_DONE; /* it was empty */
    if (errno == EEXIST || errno == ENOTEMPTY)
        return complain("%s holds something that is not a demo; name another place with --dir",
                        demo->dir);
    return complain("%s cannot be made: %s; name another place with --dir", demo->dir,
                    strerror(errno));
}

/* --- nodes --- */

/* Asks a node. Consumes the request; the answer is never NULL. */
static json_t *ask(const struct demo *demo, unsigned node, json_t *request, int timeout_ms)
{
    struct cell_home *home = cell_home_at(demo->nodes[node].home);
    json_t *answer = home ? cell_ask(home, request, timeout_ms) : json_object();
    free(home);
    return answer;
}

static bool refused_with(const json_t *answer, enum err err)
{
    return refusal_code(answer) == err;
}

/* As ask() of the first node, again and again while that runs and its registry is too slow. */
static json_t *ask_patiently(const struct demo *demo, json_t *request)
{
    json_t *answer = NULL;
    for (struct wait wait = {.interval_ms = RETRY_MS, .deadline_ms = PROGRESS_MS};
         wait_next(&wait);) {
        json_decref(answer);
        answer = ask(demo, 0, json_incref(request), PROGRESS_MS);
        bool slow = refused_with(answer, ERR_TIMEOUT) || refused_with(answer, ERR_REGISTRY) ||
                    refused_with(answer, ERR_CONFLICT);
        if (!slow || interrupted)
            break;
    }
    json_decref(request);
    return answer;
}

static int make_node(struct demo *demo, unsigned node)
{
    struct store_error error = {""};
    struct setup_made made;
    struct demo_node *n = &demo->nodes[node];
    if (node == 0) {
        struct setup_init init = {
            .home = n->home, .listen = n->address, .name = demo_name(node), .cell = DEMO_VOLUME};
        enum err err = setup_init(&init, &made, &error);
        return err == OK ? EXIT_DONE : complain_error(&error, err);
    }
    json_t *answer = ask_patiently(demo, json_pack("{s:s, s:s, s:i, s:i}", "request", "invite",
                                                   "role", "node", "minutes", 10, "uid", -1));
    if (!answer_ok(answer)) {
        int code = complain_answer(answer);
        json_decref(answer);
        return code;
    }
    struct setup_join join = {.home = n->home,
                              .code = answer_text(answer, "code"),
                              .listen = n->address,
                              .name = demo_name(node),
                              .timeout_ms = WAIT_MS,
                              .patience_ms = PROGRESS_MS};
    enum err err = setup_join(&join, &made, &error);
    json_decref(answer);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}

static unsigned nodes_with(const json_t *answer, const char *what)
{
    size_t i;
    json_t *node;
    unsigned count = 0;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        count += json_get_true(node, what);
    }
    return count;
}

/* Does it see all nodes, and know what the registry says of volumes? What it saw before it, or the
 * registry, was away does not count. */
static bool has_gathered(const struct demo *demo, unsigned node)
{
    json_t *nodes = ask(demo, node, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    json_t *volumes = ask(demo, node, cell_request("volume-list", NULL, NULL), CELL_ASK_MS);
    bool gathered = nodes_with(nodes, "alive") == demo->node_count &&
                    json_get_true(nodes, "current") && json_get_true(volumes, "current");
    json_decref(nodes);
    json_decref(volumes);
    return gathered;
}

static unsigned gathered(const struct demo *demo)
{
    unsigned count = 0;
    for (unsigned i = 0; i < demo->node_count; i++)
        count += has_gathered(demo, i);
    return count;
}

static unsigned in_registry(const struct demo *demo)
{
    json_t *nodes = ask(demo, 0, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    unsigned count = nodes_with(nodes, "registry");
    json_decref(nodes);
    return count;
}

/* Copies that are in the view, as this node sees it; of its own it says whether that is whole. */
static unsigned copies_seen(const struct demo *demo, unsigned node, bool *whole)
{
    json_t *volume =
        ask(demo, node, cell_request("volume-show", "volume", DEMO_VOLUME), CELL_ASK_MS);
    size_t count = json_array_size(json_object_get(json_object_get(volume, "view"), "members"));
    *whole = !json_object_get(volume, "whole") || json_get_true(volume, "whole");
    json_decref(volume);
    return (unsigned)count;
}

/* One may be in the view, and yet say nothing before it knows more (`replicate = byzantine`). */
static unsigned copies(const struct demo *demo)
{
    bool whole;
    unsigned count = copies_seen(demo, 0, &whole), silent = !whole;
    for (unsigned i = 1; i < demo->node_count; i++) {
        copies_seen(demo, i, &whole);
        silent += !whole;
    }
    return count > silent ? count - silent : 0;
}

static bool all_run(const struct demo *demo)
{
    for (unsigned i = 0; i < demo->node_count; i++)
        if (demo_life(&demo->nodes[i].process) == DEMO_GONE)
            return false;
    return true;
}

/* Until it counts as many as are wanted, while the count grows; how many it counted. */
static unsigned wait_for(const struct demo *demo, unsigned (*counted)(const struct demo *demo),
                         unsigned wanted)
{
    unsigned best = 0, count = 0;
    for (struct wait wait = {.interval_ms = STEP_MS, .silence_ms = PROGRESS_MS};
         wait_next(&wait);) {
        count = counted(demo);
        if (count >= wanted || interrupted)
            break;
        if (count > best) {
            best = count;
            wait_heard(&wait);
        }
        wait.silence_ms = all_run(demo) ? PROGRESS_MS : WAIT_MS;
        if (wait_announce(&wait, STOP_MS))
            wait.interval_ms = RETRY_MS; /* slow nodes have other work */
    }
    return count;
}

/* The same, or says that `what` is missing: "nodes found the others". */
static int wait_until(const struct demo *demo, unsigned (*counted)(const struct demo *demo),
                      unsigned wanted, const char *what)
{
    unsigned count = wait_for(demo, counted, wanted);
    if (count >= wanted)
        return EXIT_DONE;
    if (interrupted)
        return EXIT_FAILED; /* who sees it next says so */
    return complain("only %u of %u %s; the nodes' logs are %s/*/log (demo --keep leaves them "
                    "there)",
                    count, wanted, what, demo->dir);
}

int demo_gather(const struct demo *demo)
{
    if (demo->alone)
        return EXIT_DONE;
    return wait_until(demo, gathered, demo->node_count, "nodes found the others");
}

static int make_volume(const struct demo *demo, const struct contract *contract)
{
    char text[CONTRACT_PRINT_MAX];
    contract_print_portable(contract, text, sizeof text);
    json_t *request = json_pack("{s:s, s:s, s:s}", "request", "volume-create", "name", DEMO_VOLUME,
                                "contract", text);
    int code = volume_add_root_owner(NULL, request);
    if (code == EXIT_DONE)
        code = volume_add_owner(demo->nodes[0].home, text, request);
    json_t *answer = ask_patiently(demo, request);
    if (refused_with(answer, ERR_EXIST) || refused_with(answer, ERR_NO_VIEW)) {
        /* An earlier try may have made it, or its replicas are slow to start. */
        json_t *made = ask_patiently(demo, cell_request("volume-show", "volume", DEMO_VOLUME));
        bool there = answer_ok(made);
        json_decref(there ? answer : made);
        answer = there ? made : answer;
    }
    if (code == EXIT_DONE)
        code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    if (code == EXIT_DONE)
        code = volume_check_owner(demo->nodes[0].home, DEMO_VOLUME, text, answer);
    for (unsigned i = 1; i < demo->mount_count && code == EXIT_DONE; i++)
        code = volume_share_owner(demo->nodes[0].home, demo->nodes[i % demo->node_count].home);
    json_decref(answer);
    return code;
}

/* --- the mount --- */

static int mount_one(struct demo *demo, unsigned number)
{
    struct demo_mount *mount = &demo->mounts[number];
    const char *home = demo->nodes[number % demo->node_count].home;
    struct mount_entry entry;
    pid_t pid = 0;
    if (mounts_find(home, mount->dir, &entry) && entry.runs)
        return EXIT_DONE;
    bool made = false;
    int code = make_mount_point(mount->dir, &made);
    if (code != EXIT_DONE)
        return code;
    mount->made |= made;
    demo_save(demo);
    struct mount_start start = {
        .home = home, .volume = DEMO_VOLUME, .dir = mount->dir, .wait_s = PROGRESS_MS / 1000};
    json_t *answer = mounts_start(&start, &pid);
    if (answer_ok(answer))
        mount->agent = demo_process_of(pid);
    else if (answer)
        code = complain_answer(answer);
    else
        code =
            complain("the mount's process exited during start-up; its log is in %s/mounts", home);
    json_decref(answer);
    demo_save(demo);
    return code;
}

/* The node mounts it itself, and has done so unless somebody has unmounted it since. */
static int mount_alone(struct demo *demo)
{
    struct client client;
    struct demo_mount *mount = &demo->mounts[0];
    if (!client_open(&client, demo->nodes[0].home))
        return complain("node 1 does not run; pactfs demo heal starts it");
    const struct arguments plain = {.given_count = 0};
    json_t *answer = client_ask(&client, "status", ANSWER_MS);
    int code = EXIT_DONE;
    if (answer_ok(answer) && !answer_text(answer, "mount")[0]) {
        json_decref(answer);
        code = make_mount_point(mount->dir, &mount->made);
        answer = code == EXIT_DONE ? ask_mount(&plain, &client, mount->dir) : NULL;
    }
    if (code == EXIT_DONE && !answer_ok(answer))
        code = complain_answer(answer);
    json_decref(answer);
    client_close(&client);
    return code;
}

int demo_mount(struct demo *demo)
{
    int code = EXIT_DONE;
    if (demo->alone)
        return mount_alone(demo);
    for (unsigned i = 0; i < demo->mount_count && code == EXIT_DONE; i++)
        code = mount_one(demo, i);
    return code;
}

static bool hoard_lags(const struct demo *demo, unsigned node)
{
    const char *home = demo->nodes[node].home;
    struct mount_entry entry;
    if (node >= demo->mount_count || !mounts_find(home, demo->mounts[node].dir, &entry))
        return false;
    json_t *taken = taken_ask(home, &entry);
    bool lags = strcmp(answer_text(taken, "state"), "copying") == 0;
    json_decref(taken);
    return lags;
}

void demo_await_hoard(const struct demo *demo, unsigned node)
{
    if (!hoard_lags(demo, node))
        return;
    printf("waiting until the hoard of '%s' has caught up\n", demo_name(node));
    fflush(stdout);
    for (struct wait wait = {.interval_ms = STEP_MS, .deadline_ms = HOARD_MS}; wait_next(&wait);)
        if (!hoard_lags(demo, node))
            return;
    say_hint("it still lags: programs in %s will wait until pactfs demo heal\n",
             demo->mounts[node].dir);
}

/* The mount gets a whole copy of the volume, with which it works when it is cut off. */
static int hoard(const struct demo *demo, unsigned number)
{
    const char *home = demo->nodes[number % demo->node_count].home;
    struct mount_entry entry;
    struct client client;
    if (!mounts_find(home, demo->mounts[number].dir, &entry) || !mounts_open(home, &entry, &client))
        return complain("the mount's process has ended; its log is in %s/mounts", home);
    json_t *answer = client_ask_to_end(&client, "take", false, WAIT_MS);
    int code = answer_ok(answer) ? EXIT_DONE : complain_answer(answer);
    client_close(&client);
    json_decref(answer);
    if (code != EXIT_DONE)
        return code;
    for (struct wait wait = {.interval_ms = STEP_MS, .deadline_ms = PROGRESS_MS};
         wait_next(&wait);) {
        json_t *taken = taken_ask(home, &entry);
        bool safe = json_get_true(taken, "safe");
        json_decref(taken);
        if (safe || interrupted)
            return EXIT_DONE;
    }
    return complain("the volume was not hoarded in time; the log is in %s/mounts", home);
}

/* --- all of it --- */

/* One volume in the home of the one node, which mounts it itself. */
static int make_alone(struct demo *demo, const struct contract *contract, uint64_t began)
{
    char text[CONTRACT_PRINT_MAX], path[HOME_PATH_MAX + 32];
    struct store_error error = {""};
    snprintf(path, sizeof path, "%s/contract", demo->nodes[0].home);
    contract_print_portable(contract, text, sizeof text);
    int code = make_mount_point(demo->mounts[0].dir, &demo->mounts[0].made);
    demo_save(demo);
    if (code == EXIT_DONE && mkdir(demo->nodes[0].home, 0700) != 0)
        code = complain("%s cannot be made: %s", demo->nodes[0].home, strerror(errno));
    if (code == EXIT_DONE && whole_file_write(path, bytes_from(text), 0600, &error) != OK)
        code = complain("%s", error.text);
    if (code == EXIT_DONE)
        code = demo_start_node(demo, 0);
    if (code == EXIT_DONE)
        step(began, "node 1 has the only replica, mounted at %s", demo->mounts[0].dir);
    return code;
}

static int make_nodes(struct demo *demo, uint64_t began)
{
    int code = choose_addresses(demo);
    for (unsigned i = 0; i < demo->node_count && code == EXIT_DONE && !interrupted; i++) {
        code = make_node(demo, i);
        if (code == EXIT_DONE && !interrupted)
            code = demo_start_node(demo, i);
        if (code == EXIT_DONE && !interrupted)
            step(began, "node %u, '%s', %s and listens on %s", i + 1, demo_name(i),
                 i ? "has joined" : "created the cell", demo->nodes[i].address);
    }
    return code;
}

/* Until the loss of a node is no more than the contract speaks of. */
static int wait_for_strength(const struct demo *demo, unsigned wanted, uint64_t began)
{
    int code = wait_until(demo, copies, wanted, "replicas are there");
    if (code != EXIT_DONE || demo->node_count < REGISTRY_MEMBERS)
        return code;
    code = wait_until(demo, in_registry, REGISTRY_MEMBERS, "nodes have a member of the registry");
    if (code == EXIT_DONE)
        step(began, "the registry is on three nodes: any one may fail now");
    return code;
}

static int make_cell(struct demo *demo, const struct contract *contract, uint64_t began)
{
    unsigned wanted = contract->replicas < demo->node_count ? contract->replicas : demo->node_count;
    int code = make_nodes(demo, began);
    if (code == EXIT_DONE && !interrupted)
        code = demo_gather(demo);
    if (code == EXIT_DONE && !interrupted)
        code = make_volume(demo, contract);
    if (code == EXIT_DONE && !interrupted) {
        step(began, "volume '%s' is created: contract %s, %u of %u replicas", DEMO_VOLUME,
             contract_name(contract), wanted, contract->replicas);
        code = demo_mount(demo);
    }
    for (unsigned i = 0; i < demo->mount_count && code == EXIT_DONE && !interrupted; i++)
        step(began, "mounted at %s, by '%s'", demo->mounts[i].dir, demo_name(i % demo->node_count));
    if (code == EXIT_DONE && !interrupted)
        code = wait_for_strength(demo, wanted, began);
    for (unsigned i = 0; contract->apart && i < demo->mount_count && i < demo->node_count; i++) {
        code = code == EXIT_DONE ? hoard(demo, i) : code;
        if (code == EXIT_DONE && !interrupted)
            step(began, "'%s' has hoarded the volume, and can work offline", demo_name(i));
    }
    return code;
}

int demo_make(struct demo *demo, const struct contract *contract)
{
    uint64_t began = monotonic_ms();
    take_interrupts();
    if (!demo_save(demo))
        return complain("%s cannot be written", demo->dir);
    int code = demo->alone ? make_alone(demo, contract, began) : make_cell(demo, contract, began);
    if (interrupted)
        return complain("interrupted before the demo was complete");
    demo->whole = code == EXIT_DONE;
    demo_save(demo);
    return code;
}

/* --- the end --- */

static void stop_node(struct demo_node *node)
{
    struct client client;
    demo_find(node);
    if (client_open(&client, node->home)) {
        json_decref(client_ask_to_end(&client, "stop", true, STOP_MS));
        client_close(&client);
    }
    if (!demo_wait(&node->process, DEMO_GONE, STOP_MS)) {
        demo_signal(&node->process, SIGKILL);
        demo_wait(&node->process, DEMO_GONE, STOP_MS);
    }
    node->process.pid = 0;
}

static void stop_mount(void *ctx, const struct mount_entry *entry)
{
    json_decref(mounts_stop(ctx, entry, true));
}

static void stop_agent(struct demo_process *agent)
{
    if (!demo_wait(agent, DEMO_GONE, STOP_MS)) {
        const pid_t group = getpgid((pid_t)agent->pid); /* its own, with its keeper */
        if (group > 1 && group != getpgrp())
            killpg(group, SIGKILL);
        demo_signal(agent, SIGKILL);
        demo_wait(agent, DEMO_GONE, STOP_MS);
    }
    agent->pid = 0;
}

void demo_stop(struct demo *demo)
{
    for (unsigned i = 0; i < demo->node_count; i++) /* they take what the mounts write back */
        demo_signal(&demo->nodes[i].process, SIGCONT);
    for (unsigned i = 0; i < demo->mount_count; i++)
        demo_signal(&demo->mounts[i].agent, SIGCONT);
    for (unsigned i = 0; i < demo->node_count; i++) /* somebody may have made more of them */
        mounts_each(demo->nodes[i].home, stop_mount, demo->nodes[i].home);
    for (unsigned i = 0; i < demo->mount_count; i++)
        stop_agent(&demo->mounts[i].agent);
    for (unsigned i = demo->node_count; i-- > 0;)
        stop_node(&demo->nodes[i]);
    for (unsigned i = 0; i < demo->mount_count; i++) {
        mount_clear_stale(demo->mounts[i].dir);
        if (demo->mounts[i].made)
            rmdir(demo->mounts[i].dir);
    }
    demo_save(demo);
}
