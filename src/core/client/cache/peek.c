/* SPDX-License-Identifier: MIT
 *
 * peek.c: see peek.h.
 */
#include "core/client/cache/peek.h"

#include "core/client/remote_private.h"
#include "core/fs/dir.h"

/* E1, E2 */
static bool may_answer(const struct remote *remote)
{
    return remote_is_promised(remote) && !remote->leases.unsure && !remote->leases.stray_count;
}

bool remote_cached_name(struct remote *remote, const struct fs_op *lookup, uint64_t *ino)
{
    struct leases *leases = &remote->leases;
    struct fs_result result;
    struct fs_call call = {&leases->ws, &leases->volume, lookup, &result, false};
    struct inode dir;
    struct dir_bucket bucket;
    struct place place = {.dir = &dir, .bucket = &bucket};
    if (!may_answer(remote) || name_is_dot(lookup->name) || name_is_up(lookup->name))
        return false;
    enum err err = place_open(&call, lookup->ino, lookup->name, &place);
    while (err == ERR_NEED && cache_give(&leases->cache, &leases->ws))
        err = place_open(&call, lookup->ino, lookup->name, &place);
    if (err == OK)
        *ino = place.entry ? place.entry->ino : 0;
    ws_reset(&leases->ws);
    return err == OK;
}

bool remote_cached_attr(struct remote *remote, uint64_t ino, struct fs_attr *attr)
{
    struct leases *leases = &remote->leases;
    const struct fs_op op = {.code = FS_GETATTR, .ino = ino, .cred.checked = true};
    struct fs_result result;
    if (!may_answer(remote))
        return false;
    enum err err = leases_apply(leases, &leases->ws, &op, &result);
    if (err == OK)
        *attr = result.attr;
    ws_reset(&leases->ws);
    return err == OK;
}
