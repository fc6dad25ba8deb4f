/* SPDX-License-Identifier: MIT
 *
 * read.c: fetches the bytes that a reply references, and then lets the reply arrive; see direct.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/chunk/coalesce.h"
#include "core/client/direct/private.h"

#define PART_MOST (256u << 10) /* so that the copies share a read */
#define GAP_MOST  (32u << 10)  /* costs the server less than another request */

/* Bytes that one request brings. */
struct part {
    struct chunk_call call;
    struct direct_read *read;
    struct chunk_span span;
    const struct chunk_reference *reference; /* one to its chunk, for the copies */
    uint32_t copy, tried;                    /* the one that is asked; bits of those that were */
};

struct direct_read {
    TAILQ_ENTRY(direct_read) link;
    struct direct *direct;
    struct slot *slot;
    struct arena arena;
    uint32_t from, length;
    struct bytes reply; /* encoded, as it would be with all bytes */
    struct part *parts;
    uint32_t count, started, done;
};

void direct_read_end(struct direct *d, struct slot *slot)
{
    struct direct_read *read = slot->direct.download;
    for (struct part *part = read->parts; part < read->parts + read->started; part++)
        if (part->call.active) {
            chunk_call_cancel(&d->client, &part->call);
            window_leave(d, &d->in, part->span.length, NULL);
        }
    TAILQ_REMOVE(&d->reads, read, link);
    arena_free(&read->arena);
    free(read);
    slot->direct = (struct slot_direct){.state = DIRECT_NONE};
}

static void give_up(struct direct *d, struct slot *slot)
{
    direct_read_end(d, slot);
    direct_fall_back(d, slot);
}

/* The reply may be of an earlier session or view by now; then the request is sent again. */
static void complete(struct direct_read *read)
{
    struct direct *d = read->direct;
    struct remote *remote = d->remote;
    struct slot *slot = read->slot;
    struct arena arena = read->arena;
    struct message reply;
    uint32_t from = read->from;
    enum err err = wire_decode(read->reply, &arena, &reply);
    INVARIANT(err == OK && read->done == read->count); /* DI3 */
    reply.payload = (struct bytes){slot->asked.request->into, read->length};
    arena_init(&read->arena);
    direct_read_end(d, slot);
    if (slots_find(remote, &reply) == slot)
        slots_answered(remote, slot, from, &reply);
    arena_free(&arena);
}

/* --- asking the servers --- */

/* The copy on this machine, else the least busy. False: none is left that may answer. */
static bool choose(struct direct *d, struct part *part)
{
    uint64_t best = UINT64_MAX;
    for (uint32_t i = 0; i < part->reference->copy_count; i++) {
        const struct chunk_copy *copy = &part->reference->copies[i];
        const struct chunk_peer *peer = chunk_peer(&d->client, copy->node, copy->disk);
        uint64_t cost = copy->node == d->remote->options.near ? 0 : 1 + (uint64_t)peer->calls;
        if (!(part->tried >> i & 1) && direct_now(d) >= peer->avoid_ns && cost < best) {
            best = cost;
            part->copy = i;
        }
    }
    return best != UINT64_MAX;
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer);

static bool ask(struct direct *d, struct part *part)
{
    const struct chunk_span *span = &part->span;
    if (!choose(d, part))
        return false;
    const struct chunk_copy *copy = &part->reference->copies[part->copy];
    const struct chunk_packet request = {.op = CHUNK_READ,
                                         .disk = copy->disk,
                                         .name = {span->chunk, copy->id},
                                         .page = span->offset / PAGE_BYTES,
                                         .pages = chunk_pages_over(span->offset, span->length),
                                         .unwanted = chunk_span_unwanted(span)};
    INVARIANT(request.pages <= CHUNK_IO_PAGES);
    part->tried |= 1u << part->copy;
    part->call = (struct chunk_call){
        .node = copy->node, .timeout_ns = window_timeout_ns(d, &d->in), .done = answered};
    window_enter(d, &d->in, span->length);
    chunk_call(&d->client, &part->call, &request);
    return true;
}

void direct_reads_go_on(struct direct *d)
{
    for (struct direct_read *read = TAILQ_FIRST(&d->reads), *next; read; read = next) {
        next = TAILQ_NEXT(read, link);
        while (read->started < read->count && window_has_room(d, &d->in))
            if (!ask(d, &read->parts[read->started++])) {
                give_up(d, read->slot);
                break;
            }
    }
}

/* A silent disk is avoided. The primary replaces a copy that is bad. */
static void note_outcome(struct direct *d, const struct part *part, enum err err)
{
    const struct chunk_copy *copy = &part->reference->copies[part->copy];
    struct chunk_peer *peer = chunk_peer(&d->client, copy->node, copy->disk);
    if (err == OK)
        peer->strikes = 0;
    else if (err == ERR_TIMEOUT && direct_now(d) >= peer->avoid_ns)
        peer->avoid_ns = direct_now(d) + direct_backoff_ns(d, ++peer->strikes);
    else if (err == ERR_NOENT || err == ERR_CORRUPT)
        direct_tell(d,
                    &(struct chunk_packet){
                        .op = CHUNK_REPORT, .name = {part->span.chunk, 0}, .source = *copy},
                    err);
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct part *part = OWNER(call, struct part, call);
    struct direct_read *read = part->read;
    struct direct *d = read->direct;
    if (err == OK)
        err = chunk_span_take(&part->span, d->client.volume, answer->payload); /* DI3 */
    if (err == ERR_NOENT && MUTANT(direct_missing_is_zeros)) {
        for (uint32_t i = 0; i < part->span.count; i++)
            memset(part->span.pieces[i].into, 0, part->span.pieces[i].length);
        err = OK;
    }
    window_leave(d, &d->in, part->span.length, err == OK ? call : NULL);
    note_outcome(d, part, err);
    for (uint32_t i = 0; err == OK && i < part->span.count; i++)
        d->remote->status.direct_read += part->span.pieces[i].length;
    if (err == OK && ++read->done == read->count)
        complete(read);
    else if (err != OK && !ask(d, part))
        give_up(d, read->slot);
    direct_reads_go_on(d);
}

/* --- the reply --- */

static const struct chunk_reference *reference_to(const struct chunk_references *all,
                                                  uint64_t chunk)
{
    const struct chunk_reference *reference = all->items;
    while (reference->chunk != chunk)
        reference++;
    return reference;
}

static bool has_local_copy(const struct direct *d, const struct chunk_reference *reference)
{
    for (uint32_t i = 0; i < reference->copy_count; i++)
        if (reference->copies[i].node == d->remote->options.near)
            return true;
    return false;
}

/* The copy on this machine would get all parts, so smaller ones only cost requests. */
static uint32_t part_bytes(const struct direct *d, const struct chunk_references *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (!has_local_copy(d, &all->items[i]))
            return PART_MOST;
    return FS_IO_MAX;
}

static void plan(struct direct_read *read, const struct chunk_references *all)
{
    const uint32_t part = part_bytes(read->direct, all);
    const struct chunk_span_limits limits = {part, GAP_MOST};
    uint32_t count = 0, most = all->count + FS_IO_MAX / part;
    struct chunk_piece *pieces = ARENA_ARRAY(&read->arena, struct chunk_piece, most);
    for (const struct chunk_reference *r = all->items; r < all->items + all->count; r++)
        for (uint32_t done = 0; done < r->length; done += part)
            pieces[count++] =
                (struct chunk_piece){.chunk = r->chunk,
                                     .offset = r->offset + done,
                                     .length = r->length - done < part ? r->length - done : part,
                                     .into = read->slot->asked.request->into + r->at + done};
    chunk_pieces_sort(pieces, count);
    read->parts = ARENA_ARRAY(&read->arena, struct part, count);
    for (uint32_t at = 0; at < count;) {
        struct chunk_span span = chunk_span_first(pieces + at, count - at, limits);
        read->parts[read->count++] =
            (struct part){.read = read, .span = span, .reference = reference_to(all, span.chunk)};
        at += span.count;
    }
}

/* The payload has the bytes between the references. False: not exactly those. */
static bool spread(const struct chunk_references *all, struct bytes payload, uint8_t *into)
{
    uint32_t at = 0, used = 0;
    for (uint32_t i = 0; i <= all->count; i++) {
        uint32_t to = i < all->count ? all->items[i].at : all->length;
        if (to - at > payload.len - used)
            return false;
        if (to > at)
            memcpy(into + at, payload.data + used, to - at);
        used += to - at;
        at = i < all->count ? to + all->items[i].length : to;
    }
    return used == payload.len;
}

void direct_read_begin(struct direct *d, struct slot *slot, uint32_t from,
                       const struct message *reply)
{
    const struct request *request = slot->asked.request;
    struct direct_read *read = zalloc(sizeof *read);
    struct message whole = *reply;
    struct chunk_references all;
    INVARIANT(slot->direct.state == DIRECT_NONE && request->op.code == FS_READ);
    *read = (struct direct_read){.direct = d, .slot = slot, .from = from};
    arena_init(&read->arena);
    TAILQ_INSERT_TAIL(&d->reads, read, link);
    slot->direct = (struct slot_direct){.state = DIRECT_DOWNLOAD, .download = read};
    if (chunk_references_decode(reply->body, &read->arena, &all) != OK || !all.count ||
        all.length > request->op.length || !spread(&all, reply->payload, request->into)) {
        give_up(d, slot);
        return;
    }
    whole.body = (struct bytes){NULL, 0};
    whole.reply.result.length = read->length = all.length;
    read->reply = wire_encode(&whole, &read->arena);
    d->remote->replied_ns = direct_now(d);
    slot_take_back(d->remote, slot);
    plan(read, &all);
    direct_reads_go_on(d);
}
