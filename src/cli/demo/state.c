/* SPDX-License-Identifier: MIT
 *
 * state.c: DIR/demo.json.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "admin/wait.h"
#include "cli/demo/demo.h"
#include "io/json.h"
#include "node/discovery/homes.h"

#define FILE_NAME "demo.json"
#define LOCK_MS   60000 /* making one takes some seconds */
#define STEP_MS   50

const char *demo_name(unsigned node)
{
    static const char *const names[DEMO_NODES_MAX] = {"alpha",   "beta", "gamma", "delta",
                                                      "epsilon", "zeta", "eta"};
    return names[node];
}

static void path_of(const struct demo *demo, const char *name, char out[HOME_PATH_MAX + 32])
{
    snprintf(out, HOME_PATH_MAX + 32, "%s/%s", demo->dir, name);
}

static void load_process(const json_t *json, struct demo_process *out)
{
    out->pid = (long)answer_number(json, "pid");
    out->began = answer_number(json, "began");
}

static json_t *process_json(const struct demo_process *process)
{
    return json_pack("{s:I, s:I}", "pid", (json_int_t)process->pid, "began",
                     (json_int_t)process->began);
}

/* A demo of one mount has it at the top, as the first versions wrote it. */
static void load_mount(const json_t *json, struct demo_mount *out)
{
    snprintf(out->dir, sizeof out->dir, "%s", answer_text(json, "mount"));
    out->made = json_get_true(json, "made_mount");
    load_process(json_object_get(json, "agent"), &out->agent);
}

static json_t *mount_json(const struct demo_mount *mount)
{
    return json_pack("{s:s, s:b, s:o}", "mount", mount->dir, "made_mount", mount->made, "agent",
                     process_json(&mount->agent));
}

static void load_node(const json_t *json, struct demo_node *out)
{
    load_process(json_object_get(json, "process"), &out->process);
    bool cut = json_get_true(json, "cut");
    out->cable = (struct demo_cable){.deaf = cut || json_get_true(json, "deaf"),
                                     .mute = cut || json_get_true(json, "mute"),
                                     .late_ms = (unsigned)answer_number(json, "late_ms"),
                                     .nodes_only = json_get_true(json, "nodes_only")};
    out->lies = json_get_true(json, "lies");
    snprintf(out->address, sizeof out->address, "%s", answer_text(json, "address"));
}

static json_t *node_json(const struct demo_node *node)
{
    return json_pack("{s:o, s:b, s:b, s:i, s:b, s:b, s:s}", "process", process_json(&node->process),
                     "deaf", node->cable.deaf, "mute", node->cable.mute, "late_ms",
                     (int)node->cable.late_ms, "nodes_only", node->cable.nodes_only, "lies",
                     node->lies, "address", node->address);
}

/* How many of an array count here. */
static unsigned at_most(const json_t *array, unsigned most)
{
    size_t size = json_array_size(array);
    return size < most ? (unsigned)size : most;
}

/* A mount's process may have been restarted. */
static void follow_mounts(struct demo *demo)
{
    struct mount_entry entry;
    for (unsigned i = 0; i < demo->mount_count && demo->node_count; i++) {
        struct demo_mount *mount = &demo->mounts[i];
        if (mount->agent.pid && demo_life(&mount->agent) == DEMO_GONE &&
            mounts_find(demo->nodes[i % demo->node_count].home, mount->dir, &entry) && entry.runs)
            mount->agent = demo_process_of((pid_t)entry.pid);
    }
}

bool demo_load(struct demo *demo)
{
    char path[HOME_PATH_MAX + 32];
    path_of(demo, FILE_NAME, path);
    for (unsigned i = 0; i < DEMO_NODES_MAX; i++)
        snprintf(demo->nodes[i].home, sizeof demo->nodes[i].home, "%s/%s", demo->dir, demo_name(i));
    demo->node_count = DEMO_NODES;
    demo->mount_count = 1;
    json_t *json = json_load_file(path, 0, NULL);
    const json_t *nodes = json_object_get(json, "nodes"), *more = json_object_get(json, "more");
    if (!json && access(path, F_OK) != 0)
        return false;
    demo->whole = json && !json_is_false(json_object_get(json, "whole"));
    demo->alone = json_get_true(json, "alone");
    load_mount(json, &demo->mounts[0]);
    demo->mount_count += at_most(more, DEMO_MOUNTS_MAX - 1);
    for (unsigned i = 1; i < demo->mount_count; i++)
        load_mount(json_array_get(more, i - 1), &demo->mounts[i]);
    /* Of one that cannot be read, all that there may be are looked after. */
    demo->node_count = json ? at_most(nodes, DEMO_NODES_MAX) : DEMO_NODES_MAX;
    for (unsigned i = 0; i < demo->node_count; i++)
        load_node(json_array_get(nodes, i), &demo->nodes[i]);
    follow_mounts(demo);
    json_decref(json);
    return true;
}

bool demo_save(const struct demo *demo)
{
    char path[HOME_PATH_MAX + 32], fresh[HOME_PATH_MAX + 32];
    json_t *nodes = json_array(), *more = json_array();
    path_of(demo, FILE_NAME, path);
    path_of(demo, FILE_NAME ".new", fresh);
    for (unsigned i = 0; i < demo->node_count; i++)
        json_array_append_new(nodes, node_json(&demo->nodes[i]));
    for (unsigned i = 1; i < demo->mount_count; i++)
        json_array_append_new(more, mount_json(&demo->mounts[i]));
    json_t *json = mount_json(&demo->mounts[0]);
    json_object_update_new(json, json_pack("{s:b, s:b, s:o, s:o}", "whole", demo->whole, "alone",
                                           demo->alone, "nodes", nodes, "more", more));
    bool good =
        json && json_dump_file(json, fresh, JSON_INDENT(2)) == 0 && rename(fresh, path) == 0;
    json_decref(json);
    return good;
}

bool demo_lock(const struct demo *demo)
{
    int fd = open(demo->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (struct wait wait = {.interval_ms = STEP_MS, .deadline_ms = LOCK_MS}; wait_next(&wait);)
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
            return true;
    complain("another pactfs demo command is running in %s; wait until it is done", demo->dir);
    close(fd);
    return false;
}

void demo_remove(const struct demo *demo)
{
    char path[HOME_PATH_MAX + 32];
    path_of(demo, FILE_NAME, path);
    if (access(path, F_OK) != 0)
        return;
    home_remove_tree(demo->dir);
    homes_removed();
}
