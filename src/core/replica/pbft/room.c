/* SPDX-License-Identifier: MIT
 *
 * room.c: disks that are full, and volumes that have reached their size.
 *
 * Law
 *   BR1  A full disk is no answer, as others may have room (BA5). When more than f of them are
 *        full, that is one: the leader says so in the batch, and all refuse in it whatever takes
 *        space.
 *   BR2  A replica without room supports no batch that takes some. So f of them do not hold up the
 *        others, and more than f do not promise what they cannot keep.
 *   BR3  Replicas count a volume's bytes a little differently, so none refuses a change for its
 *        size by itself: the leader says so in the batch, as for full disks. The others support
 *        what it says if their own count is near enough, and "near" doubles with each round.
 */
#include "core/replica/pbft/private.h"

#define ROOM      (3u << 20)          /* bytes that a batch may take */
#define SLACK     (UINT64_C(4) << 20) /* bytes, beside a 32nd of the size */
#define DOUBLINGS 8u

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

/* --- the size: BR3 --- */

/* From here on the volume is full: the last batch before still fits. */
static uint64_t full_at(const struct byzantine *b)
{
    return b->size - (b->size / 8 < BATCH_BYTES ? b->size / 8 : BATCH_BYTES);
}

/* Files of a full volume can be truncated, as well as removed. */
static bool may_grow(struct byzantine *b, const struct batch *batch)
{
    struct message asked;
    for (uint32_t i = 0; i < batch->count; i++) {
        arena_reset(&b->arena);
        if (batch->items[i].kind == ITEM_LETTER &&
            letter_open(b, batch->items[i].bytes, &b->arena, &asked) == OK &&
            !letter_only_reads(&asked.request.op) && !gives_space(&asked.request.op) &&
            asked.request.op.code != FS_SETATTR)
            return true;
    }
    return false;
}

bool room_says_full(struct byzantine *b, const struct batch *batch)
{
    return shorts_agree(b) ||
           (b->size && store_live_bytes(b->store) >= full_at(b) && may_grow(b, batch));
}

bool room_supports(struct byzantine *b, const struct batch *batch, uint32_t round)
{
    uint64_t live = store_live_bytes(b->store);
    uint64_t slack = (SLACK + b->size / 32) << (round < DOUBLINGS ? round : DOUBLINGS);
    if (batch->full)
        return shorts_agree(b) || (b->size && live + slack >= full_at(b));
    return !is_short(b) && (!b->size || live < full_at(b) + slack || !may_grow(b, batch));
}

struct message_space room_of_size(const struct byzantine *b)
{
    struct env_space disk;
    if (!b->size)
        return (struct message_space){0};
    uint64_t live = store_live_bytes(b->store), left = live < full_at(b) ? full_at(b) - live : 0;
    store_left(b->store, &disk);
    return (struct message_space){.total = b->size < disk.total ? b->size : disk.total,
                                  .left = left < disk.available ? left : disk.available};
}
