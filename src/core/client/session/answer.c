/* SPDX-License-Identifier: MIT
 *
 * answer.c: a reply becomes a result.
 */
#include <string.h>

#include "core/client/remote_private.h"

bool answer_is_read(const struct fs_op *op)
{
    if (op->txn)
        return !fs_settles(op->code); /* nobody sees what happens before */
    if ((op->code == FS_READ || op->code == FS_READLINK) && (op->flags & FS_READ_ATIME))
        return false;
    if (op->code == FS_READDIR && (op->flags & FS_READDIR_ATIME))
        return false;
    return fs_only_reads(op);
}

static struct bytes copy(struct arena *arena, struct bytes from)
{
    return (struct bytes){arena_copy(arena, from.data, from.len), from.len};
}

static const struct fs_entry *copy_entries(struct arena *arena, const struct fs_result *result)
{
    if (result->entry_count == 0)
        return NULL;
    struct fs_entry *entries = arena_alloc(arena, sizeof *entries * result->entry_count);
    for (uint32_t i = 0; i < result->entry_count; i++) {
        entries[i] = result->entries[i];
        entries[i].name = copy(arena, result->entries[i].name);
    }
    return entries;
}

/* False: it is not what was asked for. */
static bool take_data(struct request *request, struct bytes payload)
{
    if (request->op.code != FS_READ)
        return true;
    if (payload.len > request->op.length || (payload.len > 0 && !request->into))
        return false;
    if (payload.len > 0 && payload.data != request->into) /* a direct read has put it there */
        memcpy(request->into, payload.data, payload.len);
    request->result.length = payload.len;
    return true;
}

void answer_take(struct request *request, const struct message *message)
{
    struct arena *arena = &request->ws.arena;
    request->err = message->err;
    request->stamp = message->reply.stamp;
    request->parted = message->reply.parted;
    request->seen = stamp_compare(message->reply.stamp, message->reply.seen) > 0
                        ? message->reply.stamp
                        : message->reply.seen;
    if (message->err == ERR_TIMEOUT) /* core/replica/barrier.h */
        request->result.value = copy(arena, message->reply.result.value);
    if (message->err != OK)
        return;
    request->result = message->reply.result;
    request->result.pieces = NULL;
    request->result.piece_count = 0;
    request->result.value = copy(arena, message->reply.result.value);
    request->result.entries = copy_entries(arena, &message->reply.result);
    if (!take_data(request, message->payload))
        request->err = ERR_IO;
}
