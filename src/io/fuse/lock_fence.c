/* SPDX-License-Identifier: MIT
 *
 * lock_fence.c: see lock_fence.h.
 */
#include "io/fuse/lock_fence.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/fuse/private.h"

#define ANCESTORS_MOST 64u

static bool has_open(const struct mount *mount, uint32_t pid, uint64_t ino)
{
    char path[32];
    bool found = false;
    (void)snprintf(path, sizeof path, "/proc/%u/fd", pid);
    DIR *folder = opendir(path);
    if (!folder)
        return false;
    for (const struct dirent *entry; !found && (entry = readdir(folder));)
        found = descriptor_leads_to(mount, dirfd(folder), entry->d_name, ino);
    closedir(folder);
    return found;
}

static bool holds_anew(const struct locker *all, uint32_t count, uint32_t pid, uint64_t ino)
{
    for (const struct locker *one = all; one < all + count; one++)
        if (!one->is_lost && one->pid == pid && one->ino == ino)
            return true;
    return false;
}

/* LF1 to LF3. `all` has the lockers of the mount, of which `lost` is one. */
static bool descends_from(const struct call *call, uint32_t who, const struct locker *lost,
                          const struct locker *all, uint32_t count)
{
    struct caller_kin kin = {.parent = who};
    if (caller_is_hidden(who))
        return !lost->uid || lost->uid == call->kernel.uid;
    for (uint32_t i = 0; i < ANCESTORS_MOST && caller_kin(kin.parent, &kin); i++) {
        if (kin.process == lost->pid)
            return true;
        if (holds_anew(all, count, kin.process, lost->ino))
            return false;
        if ((lost->whole || !lost->pid) && has_open(call->mount, kin.process, lost->ino))
            return true;
    }
    return false;
}

bool lock_fence_bars(struct call *call)
{
    struct mount *mount = call->mount;
    if (!mount->options.shared || !agent_lock_lost(mount->agent, NULL) ||
        call->opcode == FUSE_RELEASE)
        return false;
    const struct opened *opened = call->kernel.writes_page ? opened_find(mount, call->file) : NULL;
    const uint32_t who = opened ? opened->pid : call->who; /* LF4 */
    uint32_t count;
    struct locker *all = lock_list_lockers(mount, &count);
    bool bars = false;
    const bool of_queue = call->request.by_job || caller_runs(who, JOB_WORKER_NAME); /* LF5 */
    for (const struct locker *one = all; all && one < all + count && !bars; one++)
        bars =
            one->is_lost && (one->by_job || !of_queue) && descends_from(call, who, one, all, count);
    free(all);
    return bars;
}
