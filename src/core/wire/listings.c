/* SPDX-License-Identifier: MIT
 *
 * listings.c: see listings.h. These encodings are released, and never change.
 */
#include "core/wire/listings.h"

#include "core/fs/snapshots.h"

#define CONFLICT_MOVED 1u

struct fs_entry trash_entry_encode(const struct trash_entry *entry, uint64_t cookie)
{
    struct fs_entry out = {.name = entry->name, .cookie = cookie, .attr = entry->attr};
    out.attr.rdev = entry->dir;
    out.attr.ctime = (int64_t)entry->removed_ns;
    return out;
}

struct trash_entry trash_entry_decode(const struct fs_entry *entry)
{
    struct trash_entry out = {.name = entry->name,
                              .dir = entry->attr.rdev,
                              .removed_ns = (uint64_t)entry->attr.ctime,
                              .attr = entry->attr};
    out.attr.rdev = 0;
    out.attr.ctime = 0;
    return out;
}

struct fs_entry version_entry_encode(const struct version_entry *entry, uint64_t cookie)
{
    struct fs_entry out = {.name = entry->machine, .cookie = cookie, .attr = entry->attr};
    out.attr.flags = entry->number;
    out.attr.rdev = entry->base;
    out.attr.ctime = (int64_t)entry->made_ns;
    out.attr.btime = (int64_t)entry->state_time;
    return out;
}

struct version_entry version_entry_decode(const struct fs_entry *entry)
{
    struct version_entry out = {.machine = entry->name,
                                .number = entry->attr.flags,
                                .base = entry->attr.rdev,
                                .made_ns = (uint64_t)entry->attr.ctime,
                                .state_time = (uint64_t)entry->attr.btime,
                                .attr = entry->attr};
    out.attr.flags = out.attr.rdev = 0;
    out.attr.ctime = out.attr.btime = 0;
    return out;
}

struct fs_entry conflict_entry_encode(const struct conflict_entry *entry, uint64_t cookie)
{
    return (struct fs_entry){.name = entry->name,
                             .cookie = cookie,
                             .attr = {.rdev = entry->dir,
                                      .ino = entry->ino,
                                      .size = entry->key,
                                      .ctime = (int64_t)entry->made_ns,
                                      .btime = (int64_t)entry->state_time,
                                      .uid = entry->machine,
                                      .gid = entry->other,
                                      .nlink = entry->fate,
                                      .flags = entry->moved ? CONFLICT_MOVED : 0}};
}

struct conflict_entry conflict_entry_decode(const struct fs_entry *entry)
{
    const struct fs_attr *attr = &entry->attr;
    return (struct conflict_entry){.name = entry->name,
                                   .dir = attr->rdev,
                                   .ino = attr->ino,
                                   .key = attr->size,
                                   .made_ns = (uint64_t)attr->ctime,
                                   .state_time = (uint64_t)attr->btime,
                                   .machine = attr->uid,
                                   .other = attr->gid,
                                   .fate = attr->nlink,
                                   .moved = attr->flags & CONFLICT_MOVED};
}

struct fs_entry machine_entry_encode(const struct machine_entry *entry, uint64_t cookie)
{
    return (struct fs_entry){.name = entry->name,
                             .cookie = cookie,
                             .attr = {.ino = entry->number,
                                      .ctime = (int64_t)entry->heard_ns,
                                      .nlink = entry->dismissed}};
}

struct machine_entry machine_entry_decode(const struct fs_entry *entry)
{
    return (struct machine_entry){.name = entry->name,
                                  .number = (uint32_t)entry->attr.ino,
                                  .heard_ns = (uint64_t)entry->attr.ctime,
                                  .dismissed = entry->attr.nlink != 0};
}

void dismissal_encode(struct dismissal dismissal, struct fs_op *op)
{
    bool machine = dismissal.kind == DISMISS_MACHINE;
    op->code = FS_UNLINK;
    op->ino = FS_TOLD_INO;
    op->flags = machine ? FS_TOLD_MACHINES : 0;
    op->offset = machine ? dismissal.machine : dismissal.conflict_key;
}

struct dismissal dismissal_decode(const struct fs_op *op)
{
    if (op->flags & FS_TOLD_MACHINES)
        return (struct dismissal){.kind = DISMISS_MACHINE, .machine = (uint32_t)op->offset};
    return (struct dismissal){.kind = DISMISS_CONFLICT, .conflict_key = op->offset};
}
