/* SPDX-License-Identifier: MIT
 *
 * room.c: disks that are full.
 *
 * Law
 *   BR1  A full disk is no answer, as others may have room (BA5). When more than f of them are
 *        full, that is one: the leader says so in the batch, and all refuse in it whatever takes
 *        space.
 *   BR2  A replica without room supports no batch that takes some. So f of them do not hold up the
 *        others, and more than f do not promise what they cannot keep.
 */
#include "core/replica/pbft/private.h"

#define ROOM (3u << 20) /* bytes that a batch may take */

bool is_short(const struct byzantine *b)
{
    return store_space_told(b->store, ROOM) == SPACE_NONE;
}

bool shorts_agree(const struct byzantine *b)
{
    uint32_t count = is_short(b);
    for (uint32_t i = 0; i < b->charter.count; i++)
        count += i != b->self && b->heard[i].is_short;
    return count > charter_faults(&b->charter);
}

bool gives_space(const struct fs_op *op)
{
    return op->code == FS_UNLINK || op->code == FS_RMDIR || op->code == FS_RENAME ||
           op->code == FS_REMOVEXATTR || op->code == FS_LOCK;
}
