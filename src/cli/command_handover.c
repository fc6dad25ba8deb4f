/* SPDX-License-Identifier: MIT
 *
 * command_handover.c: replaces the process of a mount with this program, while programs use it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/group.h"
#include "admin/mounts.h"
#include "admin/resolve.h"
#include "automount/points.h"
#include "cli/access/lost_grant.h"
#include "cli/cli.h"
#include "core/wire/features.h"
#include "io/fuse/ledger.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/os/clock.h"

#define RESTART_MS 60000
#define AGAIN_US   50000

struct handing {
    const struct arguments *arguments;
    char program[HOME_PATH_MAX];
    json_t *seen; /* the directories, as keys */
    int code;
};

/* Consumes the request. NULL: no answer. */
static json_t *ask(const char *home, const struct mount_entry *entry, json_t *request)
{
    struct client client;
    if (!mounts_open(home, entry, &client)) {
        json_decref(request);
        return NULL;
    }
    json_t *answer = client_send(&client, request) ? client_read(&client, ANSWER_MS) : NULL;
    client_close(&client);
    return answer;
}

static json_t *ask_status(const char *home, const struct mount_entry *entry)
{
    return ask(home, entry, json_pack("{s:s}", "request", "status"));
}

static int await_successor(const char *home, const struct mount_entry *entry, const json_t *before)
{
    const uint64_t until = clock_ns(CLOCK_MONOTONIC) + RESTART_MS * UINT64_C(1000000);
    for (; clock_ns(CLOCK_MONOTONIC) < until; usleep(AGAIN_US)) {
        json_t *status = ask_status(home, entry);
        if (!status && !mounts_process(home, entry->id))
            break;
        const bool serves = answer_number(status, "restarts") > answer_number(before, "restarts") &&
                            strcmp(answer_text(status, "state"), "starting") != 0;
        const bool failed = answer_number(status, "crashes") > answer_number(before, "crashes");
        json_decref(status);
        if (serves && failed)
            return complain("%s: the new process failed, and the earlier program serves the mount "
                            "again. The cause is in %s/mounts/%s.log",
                            entry->dir, home, entry->id);
        if (serves) {
            printf("%s is served by pactfs %s\n", entry->dir, PACTFS_VERSION);
            return EXIT_DONE;
        }
    }
    return complain("%s: no new process serves the mount. The cause is in %s/mounts/%s.log",
                    entry->dir, home, entry->id);
}

static int replace(const struct handing *handing, const char *home, const struct mount_entry *entry,
                   const json_t *before)
{
    const struct arguments *arguments = handing->arguments;
    if (!before)
        return complain("%s: the mount's process does not answer; pactfs status says more",
                        entry->dir);
    const uint64_t version = answer_number(before, "wire_version");
    if (version < WIRE_OLDEST)
        return complain("%s was mounted by a release before 0.%u, which cannot hand it over to "
                        "this one. Unmount it, and mount it again",
                        entry->dir, WIRE_OLDEST);
    const char *lost = option_given(arguments, "--force") ? NULL : lost_grant(home, entry);
    if (lost)
        return complain("%s keeps its process: %s", entry->dir, lost);
    json_t *request =
        json_pack("{s:s, s:s, s:i, s:b}", "request", "handover", "program", handing->program,
                  "layout", (int)LEDGER_LAYOUT, "force", option_given(arguments, "--force"));
    if (!request)
        return complain("the path of this program is not UTF-8; install it elsewhere");
    json_t *answer = ask(home, entry, dry_run_request(arguments, request));
    if (!answer && !dry_run(arguments))
        return await_successor(home, entry, before);
    const int code = answer_ok(answer)
                         ? dry_run_report(arguments, NULL, "replace the process of %s with %s",
                                          entry->dir, handing->program)
                         : complain("%s keeps its process: %s", entry->dir,
                                    answer ? answer_text(answer, "error") : "it does not answer.");
    json_decref(answer);
    return code;
}

static void handover(void *ctx, const char *home, const struct mount_entry *entry)
{
    struct handing *handing = ctx;
    if (json_object_get(handing->seen, entry->dir))
        return;
    json_object_set_new(handing->seen, entry->dir, json_true());
    json_t *before = ask_status(home, entry);
    if (replace(handing, home, entry, before) != EXIT_DONE)
        handing->code = EXIT_FAILED;
    json_decref(before);
}

/* Trees come before their volumes, or they could start another one with the old program. With a
 * `home`, only those that show it. */
static void handover_trees(struct handing *handing, const char *home)
{
    struct space_point *points;
    const size_t count = space_points_below(NULL, &points);
    for (const struct space_point *point = points; point < points + count; point++)
        if (point->pid && (geteuid() == 0 || point->user == geteuid()) && space_serves(point) &&
            space_upgrade(handing->arguments, point, handing->program, home) != EXIT_DONE)
            handing->code = EXIT_FAILED;
    free(points);
}

struct in_tree {
    struct handing *handing;
    const char *dir;
};

static void handover_if_inside(void *ctx, const char *home, const struct mount_entry *entry)
{
    const struct in_tree *tree = ctx;
    if (path_inside(entry->dir, tree->dir))
        handover(tree->handing, home, entry);
}

/* With its volumes. False: the word names no tree. */
static bool handover_tree(struct handing *handing, const char *word)
{
    char dir[HOME_PATH_MAX];
    struct store_error error;
    struct space_point *points = NULL;
    const bool is_tree = resolve_path(word, dir, &error) == OK &&
                         space_points_below(dir, &points) && strcmp(points[0].dir, dir) == 0 &&
                         points[0].pid && space_serves(&points[0]);
    if (is_tree) {
        handing->code = space_upgrade(handing->arguments, &points[0], handing->program, NULL);
        mounts_everywhere(handover_if_inside, &(struct in_tree){handing, dir});
    }
    free(points);
    return is_tree;
}

static void handover_named(struct handing *handing, const char *word)
{
    const unsigned flags = RESOLVE_PATH_FIRST | RESOLVE_OFFLINE;
    char home[HOME_PATH_MAX];
    struct volume_ref ref;
    struct mount_entry entry;
    if (volume_resolve(handing->arguments, word, flags, &ref) != EXIT_DONE) {
        handing->code = EXIT_STOPPED;
    } else if (ref.mount.id[0]) {
        handover(handing, ref.home, &ref.mount);
    } else if (!ref.by_path && volume_ref_mount(&ref, true, home, &entry)) {
        handover(handing, home, &entry);
    } else {
        complain("no running mount of a cell's volume is at %s; pactfs status lists the mounts",
                 word);
        handing->code = EXIT_STOPPED;
    }
    volume_ref_free(&ref);
}

struct of_home {
    struct handing *handing;
    const char *home;
};

/* Entries outlive their mounts, so the directory may have a newer one. */
static void handover_if_mounted(void *ctx, const struct mount_entry *entry)
{
    const struct of_home *of = ctx;
    struct mount_entry current;
    if (entry->runs && mount_is_point(entry->dir) && mounts_find(of->home, entry->dir, &current))
        handover(of->handing, of->home, &current);
}

static void handover_home(struct handing *handing)
{
    struct cell_home *home = cell_home_find(handing->arguments, NULL);
    if (home) {
        handover_trees(handing, home->path);
        mounts_each(home->path, handover_if_mounted, &(struct of_home){handing, home->path});
    } else {
        handing->code = EXIT_FAILED;
    }
    free(home);
}

int command_handover(const struct arguments *arguments)
{
    struct handing handing = {.arguments = arguments, .code = EXIT_DONE};
    const bool all = option_given(arguments, "--all");
    if (all == (arguments->word_count > 0)) {
        complain("name one mount point, or use --all without one");
        return EXIT_USAGE;
    }
    if (!group_self(handing.program, sizeof handing.program))
        return complain("cannot find this program's file: /proc is not mounted");
    handing.seen = json_object();
    if (all && option_given(arguments, "--home")) {
        handover_home(&handing);
    } else if (all) {
        handover_trees(&handing, NULL);
        mounts_everywhere(handover, &handing);
    } else if (!handover_tree(&handing, arguments->words[0])) {
        handover_named(&handing, arguments->words[0]);
    }
    json_decref(handing.seen);
    return handing.code;
}
