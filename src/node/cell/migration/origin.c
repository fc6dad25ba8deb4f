/* SPDX-License-Identifier: MIT
 *
 * origin.c: the source's part in the import of chunks (core/chunk/origin.h). It offers them, and
 * answers the target's reads until the move is done. See MN2 of migration.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/replica/primary_backup/export.h"
#include "io/json.h"
#include "node/cell/chunks/report.h"
#include "node/cell/migration/private.h"
#include "node/cell/s3/s3.h"
#include "node/cell/volumes/chunks.h"

#define OBJECT_READS_MOST 64u /* under way, for one move */

/* --- the offer --- */

bool origin_offer(struct ask *ask, const struct cell_volume *volume, struct chunk_counts *out)
{
    struct chunk_overview chunks = {.counted = false};
    const char *name = volume->record.name;
    *out = chunks.counts;
    if (!cell_has_chunks(volume))
        return true;
    (void)chunks_overview(volume, &chunks); /* else they are not counted */
    const char *why = transfer_chunks_obstacle(volume, &chunks);
    if (why)
        ask_fail(ask, ERR_BUSY, "The volume '%s' cannot move now: %s; see: pactfs volume show %s",
                 name, why, name);
    *out = chunks.counts;
    return !why;
}

/* --- reads --- */

bool move_lends_chunks(const struct move *move)
{
    const struct transfer t = move_records(move);
    return move && transfer_lends(&t, volume_of(move->cell, move->uuid));
}

struct object_read {
    struct bucket_call call;
    LIST_ENTRY(object_read) link;
    struct move *move;
    uint32_t from;
    uint64_t serial;
};

static void forget(struct object_read *read)
{
    read->move->object_read_count--;
    LIST_REMOVE(read, link);
    free(read);
}

static void object_arrived(struct bucket_call *call, enum err err,
                           const struct bucket_answer *answer)
{
    struct object_read *read = OWNER(call, struct object_read, call);
    struct cell *cell = read->move->cell;
    struct message message = {.kind = MESSAGE_CHUNK_ANSWER, .serial = read->serial, .err = err};
    struct chunk_packet packet = {.op = CHUNK_READ_OBJECT, .pages = call->length / CHUNK_FRAME};
    if (err == OK)
        packet.payload = answer->bytes;
    memcpy(message.volume, read->move->uuid, sizeof message.volume);
    /* The target repeats a read whose answer is lost. */
    (void)chunk_packet_send(&cell->versions.net, read->from, &message, &packet, &cell->out);
    forget(read);
}

/* So the store's keys never leave this cell. */
static void read_object(struct move *move, uint32_t from, uint64_t serial,
                        const struct chunk_packet *request)
{
    struct buckets *buckets = cell_s3_buckets(move->cell);
    if (move->object_read_count == OBJECT_READS_MOST)
        return;
    struct object_read *read = zalloc(sizeof *read);
    *read = (struct object_read){.call = {.op = BUCKET_GET,
                                          .offset = request->page * CHUNK_FRAME,
                                          .length = request->pages * CHUNK_FRAME,
                                          .done = object_arrived},
                                 .move = move,
                                 .from = from,
                                 .serial = serial};
    snprintf(read->call.store, sizeof read->call.store, "%s", request->store);
    bucket_key(move->uuid, request->name, read->call.key);
    LIST_INSERT_HEAD(&move->object_reads, read, link);
    move->object_read_count++;
    buckets->begin(buckets, &read->call);
}

bool origin_deliver(struct move *move, uint32_t from, const struct message *message)
{
    struct cell *cell = move->cell;
    struct chunk_packet request;
    INVARIANT(move_lends_chunks(move)); /* MN2 */
    if (message->kind == MESSAGE_CALL && message->call.text.len == strlen(ORIGIN_NODES) &&
        memcmp(message->call.text.data, ORIGIN_NODES, strlen(ORIGIN_NODES)) == 0) {
        move_answer(move, from, 0, cell_nodes_json(&cell->file)); /* some may be new, or moved */
        return true;
    }
    if (message->kind != MESSAGE_CHUNK_REQUEST ||
        memcmp(move->uuid, message->volume, sizeof move->uuid) != 0 ||
        chunk_packet_decode(message->body, message->payload, &cell->in, &request) != OK)
        return false;
    if (request.op == CHUNK_READ)
        cell_chunks_deliver(cell, from, message);
    else if (request.op == CHUNK_READ_OBJECT && request.store && request.pages)
        read_object(move, from, message->serial, &request);
    else
        return false;
    return true;
}

void origin_end(struct move *move)
{
    for (struct object_read *read = LIST_FIRST(&move->object_reads), *next; read; read = next) {
        next = LIST_NEXT(read, link);
        bucket_cancel(cell_s3_buckets(move->cell), &read->call);
        forget(read);
    }
}
