/* SPDX-License-Identifier: MIT
 *
 * notices.c: see notices.h. These are the encodings of release 0.3.
 */
#include "core/wire/notices.h"

#include "core/fs/snapshots.h"

/* Flags of the operation; 1 is FS_TOLD_MACHINES. */
#define EXPIRES 0x2u
#define TAKES   0x100u
#define DELETES 0x200u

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
