/* SPDX-License-Identifier: MIT
 *
 * change.c: see change.h.
 */
#include "core/client/journal/change.h"

#include "core/base/assert.h"

enum { POWER_CHECKED = 1, POWER_FSETID = 2 };

STATIC_ASSERT(sizeof(struct kept_change) == 320, "a stored format, without padding");

struct unsent_err unsent_err_pack(enum err err)
{
    struct unsent_err packed = {{0}};
    if (err != OK)
        memcpy(packed.name, err_name(err), strnlen(err_name(err), sizeof packed.name));
    return packed;
}

enum err unsent_err_unpack(const struct unsent_err *err)
{
    if (!err->name[0])
        return OK;
    for (enum err known = OK + 1; known < ERR_COUNT; known++)
        if (strncmp(err->name, err_name(known), sizeof err->name) == 0)
            return known;
    return ERR_IO;
}

uint64_t unsent_change_size(const struct unsent_change *change)
{
    return (uint64_t)change->group_count * sizeof(uint32_t) + change->name_len + change->name2_len +
           change->value_len;
}

static uint64_t sum_of(const struct unsent_change *change, uint64_t data_sum)
{
    const size_t skipped = sizeof change->sum;
    return checksum64((const uint8_t *)change + skipped, sizeof *change - skipped, 0) + data_sum;
}

void unsent_change_pack_summed(struct unsent_change *change, const struct fs_op *op,
                               uint64_t data_sum)
{
    change->now = op->now;
    change->ino = op->ino;
    change->ino2 = op->ino2;
    change->new_ino = op->new_ino;
    change->offset = op->offset;
    if (op->code == FS_FALLOCATE)
        change->length = op->length;
    else
        change->rdev = op->rdev;
    change->version_time = op->version.time;
    change->version_node = op->version.node;
    change->attr = attr_save(&op->attr);
    change->code = op->code;
    change->uid = op->cred.uid;
    change->gid = op->cred.gid;
    change->powers =
        (op->cred.checked ? POWER_CHECKED : 0) | (op->cred.cap_fsetid ? POWER_FSETID : 0);
    change->mode = op->mode;
    change->umask = op->umask;
    change->flags = op->flags;
    change->set = op->set;
    change->life = op->life;
    change->group_count = op->cred.group_count;
    change->name_len = (uint32_t)op->name.len;
    change->name2_len = (uint32_t)op->name2.len;
    change->value_len = (uint32_t)op->value.len;
    change->sum = sum_of(change, data_sum);
}

void unsent_change_pack(struct unsent_change *change, const struct fs_op *op, struct bytes data)
{
    unsent_change_pack_summed(change, op, checksum64(data.data, data.len, 0));
    INVARIANT(data.len == unsent_change_size(change));
}

static bool is_intact(const struct unsent_change *change, struct bytes data)
{
    return change->sequence && change->code > FS_FORMAT && change->code < FS_RECLAIM &&
           change->name_len <= FS_NAME_MAX && change->name2_len <= FS_NAME_MAX &&
           change->value_len <= FS_IO_MAX && unsent_change_size(change) <= data.len &&
           change->sum == sum_of(change, checksum64(data.data, unsent_change_size(change), 0));
}

bool unsent_change_unpack(const struct unsent_change *change, struct bytes data, struct fs_op *op)
{
    if (!is_intact(change, data))
        return false;
    const uint8_t *name = data.data + sizeof(uint32_t) * change->group_count;
    *op = (struct fs_op){.code = (enum fs_code)change->code,
                         .cred = {.uid = change->uid,
                                  .gid = change->gid,
                                  .groups = (const uint32_t *)(const void *)data.data,
                                  .group_count = change->group_count,
                                  .checked = (change->powers & POWER_CHECKED) != 0,
                                  .cap_fsetid = (change->powers & POWER_FSETID) != 0},
                         .now = change->now,
                         .ino = change->ino,
                         .ino2 = change->ino2,
                         .new_ino = change->new_ino,
                         .name = {name, change->name_len},
                         .name2 = {name + change->name_len, change->name2_len},
                         .value = {name + change->name_len + change->name2_len, change->value_len},
                         .offset = change->offset,
                         .length = change->code == FS_WRITE ? change->value_len : 0,
                         .version = {change->version_time, change->version_node},
                         .rdev = change->rdev,
                         .mode = change->mode,
                         .umask = change->umask,
                         .flags = change->flags,
                         .set = change->set,
                         .attr = attr_load(&change->attr),
                         .life = change->life};
    if (op->code == FS_FALLOCATE) {
        op->length = change->length;
        op->rdev = 0;
    }
    return true;
}

bool kept_change_is_refused(const struct kept_change *kept)
{
    const enum err reason = unsent_err_unpack(&kept->reason);
    return reason != OK && reason != ERR_MOVED;
}

/* Nothing behind a damaged one is taken: it might be a user's data that looks like a change. */
bool kept_change_next(struct bytes *rest, struct kept_change *kept, struct fs_op *op)
{
    if (rest->len < sizeof *kept)
        return false;
    memcpy(kept, rest->data, sizeof *kept);
    const struct bytes data = {rest->data + sizeof *kept, rest->len - sizeof *kept};
    const uint64_t size = unsent_padded(unsent_change_size(&kept->change));
    if (size > data.len || !unsent_change_unpack(&kept->change, data, op))
        return false;
    *rest = (struct bytes){data.data + size, data.len - size};
    return true;
}
