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

/* result->attr.ino: where the name leads, or 0. That inode is not read. */
static enum err find_name(struct workspace *ws, const struct fs_volume *volume,
                          const struct fs_op *lookup, struct fs_result *result)
{
    struct fs_call call = {ws, volume, lookup, result, false};
    struct place place;
    const enum err err = place_open(&call, lookup->ino, lookup->name, &place);
    if (err == OK)
        result->attr.ino = place.entry ? place.entry->ino : 0;
    return err;
}

bool remote_cached_name(struct remote *remote, const struct fs_op *lookup, uint64_t *ino)
{
    struct leases *leases = &remote->leases;
    struct fs_result result;
    if (!may_answer(remote) || name_is_dot(lookup->name) || name_is_up(lookup->name))
        return false;
    struct cached_call call = {leases, find_name, lookup, &result, NULL};
    enum err err = leases_run(&call, &leases->ws);
    if (err == OK)
        *ino = result.attr.ino;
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
