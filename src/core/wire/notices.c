/* SPDX-License-Identifier: MIT
 *
 * notices.c: see notices.h. These encodings are stored, and never change.
 */
#include "core/wire/notices.h"

#include "core/fs/snapshots.h"

/* Flags of the operation; 1 is FS_TOLD_MACHINES. */
#define EXPIRES  0x2u
#define TAKES    0x100u
#define DELETES  0x200u
#define KEPT     0x400u
#define MERGED   0x800u
#define REROUTES 0x1000u
#define COPIED   0x2000u /* since release 0.6 */
#define UNMADE   0x4000u /* since release 0.7 */

static struct fs_op encode(uint32_t flags, uint64_t number, struct bytes bytes)
{
    return (struct fs_op){.code = FS_UNLINK,
                          .ino = FS_TOLD_INO,
                          .flags = flags,
                          .length = number,
                          .value = bytes,
                          .cred.checked = true};
}

static bool is_notice(const struct fs_op *op, uint32_t flags)
{
    return op->code == FS_UNLINK && op->ino == FS_TOLD_INO && (op->flags & flags);
}

struct fs_op snapshot_notice_encode(const struct snapshot_notice *notice)
{
    return encode(notice->deletes ? DELETES : TAKES, notice->number, notice->object);
}

struct fs_op expiry_notice_encode(const struct expiry_notice *notice)
{
    return encode(EXPIRES, notice->until, notice->names);
}

bool snapshot_notice_decode(const struct fs_op *op, struct snapshot_notice *out)
{
    if (!is_notice(op, TAKES | DELETES))
        return false;
    *out = (struct snapshot_notice){
        .number = op->length, .deletes = op->flags & DELETES, .object = op->value};
    return true;
}

bool expiry_notice_decode(const struct fs_op *op, struct expiry_notice *out)
{
    if (!is_notice(op, EXPIRES))
        return false;
    *out = (struct expiry_notice){.until = op->length, .names = op->value};
    return true;
}

struct fs_op kept_notice_encode(const struct kept_notice *notice, struct arena *arena)
{
    size_t room = 16 + notice->name.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const struct bytes value = {c.at, room};
    put_u64(&c, notice->dir);
    put_u64(&c, notice->ino);
    put_bytes(&c, notice->name.data, notice->name.len);
    return encode(KEPT, 0, value);
}

struct fs_op unmade_notice_encode(const struct unmade_notice *notice, struct arena *arena)
{
    const size_t room = 21 + notice->name.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const struct bytes value = {c.at, room};
    put_u64(&c, notice->dir);
    put_u64(&c, notice->ino);
    put_u32(&c, notice->node);
    put_u8(&c, notice->fate);
    put_bytes(&c, notice->name.data, notice->name.len);
    return encode(UNMADE, 0, value);
}

struct fs_op reroute_notice_encode(const struct reroute_notice *notice, struct arena *arena)
{
    const size_t room = 37;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const struct bytes value = {c.at, room};
    put_u64(&c, notice->from);
    put_u64(&c, notice->to);
    put_u64(&c, notice->head.time);
    put_u32(&c, notice->head.node);
    put_u64(&c, notice->unshared);
    put_u8(&c, notice->replaces);
    return encode(REROUTES, 0, value);
}

struct fs_op copy_notice_encode(const struct copy_notice *notice, struct arena *arena)
{
    const size_t room = 24 + notice->clock.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const struct bytes value = {c.at, room};
    put_u64(&c, notice->copy);
    put_u64(&c, notice->original);
    put_u64(&c, notice->place);
    put_bytes(&c, notice->clock.data, notice->clock.len);
    return encode(COPIED, 0, value);
}

struct fs_op merge_notice_encode(const struct merge_notice *notice)
{
    return encode(MERGED, 0, notice->clock);
}

bool kept_notice_decode(const struct fs_op *op, struct kept_notice *out)
{
    if (!is_notice(op, KEPT))
        return false;
    struct cursor c = cursor_over(op->value.data, op->value.len);
    out->dir = get_u64(&c);
    out->ino = get_u64(&c);
    out->name = (struct bytes){c.at, cursor_left(&c)};
    return !c.bad && out->name.len <= FS_NAME_MAX;
}

bool unmade_notice_decode(const struct fs_op *op, struct unmade_notice *out)
{
    struct cursor c = cursor_over(op->value.data, op->value.len);
    out->dir = get_u64(&c);
    out->ino = get_u64(&c);
    out->node = get_u32(&c);
    out->fate = get_u8(&c);
    out->name = (struct bytes){c.at, cursor_left(&c)};
    return is_notice(op, UNMADE) && !c.bad && out->name.len <= FS_NAME_MAX;
}

bool reroute_notice_decode(const struct fs_op *op, struct reroute_notice *out)
{
    struct cursor c = cursor_over(op->value.data, op->value.len);
    out->from = get_u64(&c);
    out->to = get_u64(&c);
    out->head.time = get_u64(&c);
    out->head.node = get_u32(&c);
    out->unshared = get_u64(&c);
    out->replaces = get_u8(&c);
    return is_notice(op, REROUTES) && !c.bad && out->from && !((out->from | out->to) >> 62);
}

bool copy_notice_decode(const struct fs_op *op, struct copy_notice *out)
{
    struct cursor c = cursor_over(op->value.data, op->value.len);
    out->copy = get_u64(&c);
    out->original = get_u64(&c);
    out->place = get_u64(&c);
    out->clock = (struct bytes){c.at, cursor_left(&c)};
    return is_notice(op, COPIED) && !c.bad && out->copy && !(out->copy >> 62) &&
           out->clock.len <= COPY_CLOCK_MAX;
}

bool merge_notice_decode(const struct fs_op *op, struct merge_notice *out)
{
    out->clock = op->value;
    return is_notice(op, MERGED);
}

bool is_salvage_notice(const struct fs_op *op)
{
    return is_notice(op, KEPT | MERGED | REROUTES | COPIED | UNMADE);
}
