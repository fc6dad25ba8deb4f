/* SPDX-License-Identifier: MIT
 *
 * adoption.c: taking over the mounts of an earlier container; see container.h.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/cell_client.h"
#include "admin/group.h"
#include "admin/mounts.h"
#include "admin/wait.h"
#include "csi/container.h"
#include "io/fuse/ledger.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "io/whole_file.h"
#include "node/journal.h"

#define RESTART_MS 10000u
#define LOOK_MS    20u

struct adoption {
    const char *home;
    pid_t service;
    char program[HOME_PATH_MAX];
};

/* `file` is below /proc/PID. */
static bool differs(long pid, long other, const char *file)
{
    char paths[2][64];
    struct stat a, b;
    snprintf(paths[0], sizeof paths[0], "/proc/%ld/%s", pid, file);
    snprintf(paths[1], sizeof paths[1], "/proc/%ld/%s", other, file);
    return stat(paths[0], &a) == 0 && stat(paths[1], &b) == 0 &&
           (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
}

/* The home may have other mounts, whose directories this container does not see. */
static bool is_staged(const struct mount_entry *entry)
{
    static const char flag[] = "," MOUNT_KEEPBINDS;
    char path[64];
    size_t length = 0;
    snprintf(path, sizeof path, "/proc/%ld/cmdline", entry->pid);
    char *words = whole_file_read(path, &length);
    const bool has_flag = words && memmem(words, length, flag, strlen(flag));
    free(words);
    return has_flag && mount_is_point(entry->dir);
}

/* One restart at a time, so that a node with many mounts makes each wait only for its own. */
static void await_successor(const struct adoption *adoption, const struct mount_entry *entry)
{
    long pid = entry->pid;
    struct wait wait = {.interval_ms = LOOK_MS, .deadline_ms = RESTART_MS};
    while (pid == entry->pid && wait_next(&wait))
        pid = mounts_process(adoption->home, entry->id);
    if (pid && !differs(pid, adoption->service, "exe") &&
        !differs(pid, adoption->service, "ns/mnt"))
        journal("%s is taken over", entry->dir);
    else
        journal_error("%s was not taken over; see %s/mounts/%s.log", entry->dir, adoption->home,
                      entry->id);
}

static void adopt(void *ctx, const struct mount_entry *entry)
{
    const struct adoption *adoption = ctx;
    const bool moves = differs(entry->pid, adoption->service, "ns/mnt");
    struct client client;
    if (!entry->runs || entry->is_deaf ||
        !(moves || differs(entry->pid, adoption->service, "exe")) || !is_staged(entry) ||
        !mounts_open(adoption->home, entry, &client))
        return;
    json_t *request =
        json_pack("{s:s, s:s, s:i, s:i}", "request", "handover", "program", adoption->program,
                  "layout", (int)LEDGER_LAYOUT, "namespace", moves ? (int)adoption->service : 0);
    json_t *refusal = client_send(&client, request) ? client_read(&client, ANSWER_MS) : NULL;
    client_close(&client);
    if (refusal)
        journal("%s keeps its process for now: %s", entry->dir, answer_text(refusal, "error"));
    else
        await_successor(adoption, entry);
    json_decref(refusal);
}

void container_adopt_mounts(const char *home, pid_t service)
{
    struct adoption adoption = {.home = home, .service = service};
    if (group_self(adoption.program, sizeof adoption.program))
        mounts_each(home, adopt, &adoption);
}
