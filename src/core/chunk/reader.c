/* SPDX-License-Identifier: MIT
 *
 * reader.c: see reader.h.
 */
#include "core/chunk/reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/chunk/coalesce.h"
#include "core/chunk/cold/read.h"
#include "core/chunk/origin.h"

#define WINDOW      8u /* parts of one read that are under way */
#define PART_MOST   ((CHUNK_IO_PAGES - 1) * PAGE_BYTES)
#define GAP_MOST    (128u << 10) /* costs less than another request to a disk or to S3 */
#define CACHE_PAGES 512u
#define DOUBLINGS   3u /* of the timeout, which begins at a quarter of `failover` */
#define PATIENCE    15u
#define PATIENCE_NS UINT64_C(30000000000)
#define S3_PATIENCE_NS \
    (30 * PATIENCE_NS) /* an object has no other copy, and links fail for minutes */
#define SEARCH_WAIT 4u /* failover times */
#define SAY_EVERY   30u

/* Bytes that one request brings. */
struct part {
    struct chunk_call call;
    struct chunk_fetch *fetch;
    struct chunk_span span;
    bool in_origin;          /* the copies below are those of another cell */
    uint8_t *buffer;         /* for the bytes of a cold span with several pieces */
    uint32_t copy;           /* the one that is asked, by its place in the record */
    uint32_t tried, refused; /* bits of copies: in this round; for good */
    uint64_t listed;         /* a digest of the copies that those places refer to */
    struct chunk_copy asked;
    uint64_t object;  /* that is asked for instead */
    bool object_lost; /* D5: and nothing is under way for this part */
    uint32_t round;
    struct cold_read *cold; /* in place of `call`, for a chunk that is not replicated */
};

struct chunk_fetch {
    LIST_ENTRY(chunk_fetch) link;
    struct chunk_reader *reader;
    struct store *store;
    struct store_read *read;
    bool keeps;
    uint64_t progress_ns;
    struct store_read local;
    struct store_range *ranges;
    uint32_t range_count, range_room;
    bool local_busy;
    struct chunk_piece *pieces;
    uint32_t piece_count, piece_room;
    bool bridges; /* a part does */
    struct part *parts;
    uint32_t part_count, part_room, started, running;
    enum err err;
};

struct cached_page {
    uint64_t chunk; /* 0: none */
    uint32_t offset;
    uint8_t bytes[PAGE_BYTES];
};

static struct cached_page *slot_of(const struct chunk_reader *reader, uint64_t chunk,
                                   uint32_t offset)
{
    uint64_t start = chunk * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    return &reader->cache[(start + offset / PAGE_BYTES) % CACHE_PAGES];
}

/* --- where the bytes are --- */

struct planning {
    struct chunk_fetch *fetch;
    const struct store_range *range;
    uint64_t start, at; /* in the file: where the range begins; up to where it is planned */
};

static void plan_local(struct planning *p, uint64_t to)
{
    struct chunk_fetch *f = p->fetch;
    struct store_range range = *p->range;
    if (to <= p->at)
        return;
    range.offset += (uint32_t)(p->at - p->start);
    range.into += p->at - p->start;
    range.length = (uint32_t)(to - p->at);
    f->ranges = grow(f->ranges, f->range_count, &f->range_room, sizeof range);
    f->ranges[f->range_count++] = range;
    p->at = to;
}

static void plan_piece(struct chunk_fetch *f, struct chunk_piece piece)
{
    struct chunk_piece *last = f->piece_count ? &f->pieces[f->piece_count - 1] : NULL;
    if (last && last->chunk == piece.chunk && last->offset + last->length == piece.offset &&
        last->into + last->length == piece.into && last->length + piece.length <= PART_MOST) {
        last->length += piece.length;
        return;
    }
    f->pieces = grow(f->pieces, f->piece_count, &f->piece_room, sizeof piece);
    f->pieces[f->piece_count++] = piece;
}

static void plan_parts(struct chunk_fetch *f, uint32_t gap)
{
    const struct chunk_span_limits limits = {PART_MOST, gap};
    INVARIANT(!f->running);
    f->part_count = f->started = 0;
    f->bridges = false;
    chunk_pieces_sort(f->pieces, f->piece_count);
    for (uint32_t at = 0; at < f->piece_count;) {
        struct chunk_span span = chunk_span_first(f->pieces + at, f->piece_count - at, limits);
        f->parts = grow(f->parts, f->part_count, &f->part_room, sizeof *f->parts);
        f->parts[f->part_count++] = (struct part){.fetch = f, .span = span};
        f->bridges |= span.bridges;
        at += span.count;
    }
}

static bool from_cache(const struct chunk_fetch *f, const struct chunk_piece *piece)
{
    if (!f->keeps || !f->reader || !f->reader->cache)
        return false;
    const struct cached_page *page = slot_of(f->reader, piece->chunk, piece->offset);
    if (page->chunk != piece->chunk || page->offset != piece->offset)
        return false;
    memcpy(piece->into, page->bytes, piece->length);
    return true;
}

static bool plan_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct planning *p = ctx;
    uint64_t first = extent->first * PAGE_BYTES, end = extent_end(extent) * PAGE_BYTES;
    (void)stamp;
    if (end > p->start + p->range->length)
        end = p->start + p->range->length;
    plan_local(p, first);
    while (p->at < end) {
        uint64_t to = (p->at / PAGE_BYTES + 1) * PAGE_BYTES;
        struct chunk_piece piece = {.chunk = extent->chunk,
                                    .offset = extent->offset + (uint32_t)(p->at - first),
                                    .length = (uint32_t)((to < end ? to : end) - p->at),
                                    .into = p->range->into + (p->at - p->start)};
        if (!from_cache(p->fetch, &piece))
            plan_piece(p->fetch, piece);
        p->at += piece.length;
    }
    return true;
}

static enum err plan(struct chunk_fetch *f, const struct store_range *range)
{
    uint64_t start = range->block.sub * (uint64_t)BLOCK_SIZE + range->offset;
    uint64_t end = start + range->length;
    struct planning p = {.fetch = f, .range = range, .start = start, .at = start};
    enum err err = OK;
    if (range->block.kind == OBJECT_BLOCK && range->length) {
        struct extent_range pages = {range->block.ino, start / PAGE_BYTES, (end - 1) / PAGE_BYTES,
                                     f->read->at};
        err = extents_scan(f->store, &pages, plan_extent, &p);
    }
    plan_local(&p, end);
    return err;
}

/* --- asking the servers --- */

static struct chunk_client *client_of(const struct part *part)
{
    const struct chunk_reader *reader = part->fetch->reader;
    return part->in_origin ? &reader->origin->client : reader->client;
}

static void fetch_free(struct chunk_fetch *f)
{
    free(f->ranges);
    free(f->pieces);
    free(f->parts);
    free(f);
}

static void end_cold(struct part *part)
{
    free(part->buffer);
    part->buffer = NULL;
    part->cold = NULL;
}

/* For mutants. */
static void fill_with_zeros(const struct chunk_span *span)
{
    for (uint32_t i = 0; i < span->count; i++)
        memset(span->pieces[i].into, 0, span->pieces[i].length);
}

static void fail(struct chunk_fetch *f, enum err err)
{
    INVARIANT(err != OK);
    if (f->err == OK)
        f->err = err;
    for (uint32_t i = 0; i < f->started; i++) {
        chunk_call_cancel(client_of(&f->parts[i]), &f->parts[i].call);
        cold_read_cancel(f->parts[i].cold);
        end_cold(&f->parts[i]);
        f->parts[i].object_lost = false;
    }
    f->running = 0;
}

static void say(struct chunk_reader *reader, const struct part *part, const char *what)
{
    char line[400], place[40] = "its S3 store";
    uint64_t now = chunk_client_now(reader->client);
    if (reader->said_ns && now - reader->said_ns < SAY_EVERY * reader->failover_ns)
        return;
    reader->said_ns = now;
    if (part->call.node)
        snprintf(place, sizeof place, "node %u%s", part->call.node,
                 part->in_origin ? " of the old cell" : "");
    snprintf(line, sizeof line, "chunk %016" PRIx64 " cannot be read from %s: %s", part->span.chunk,
             place, what);
    reader->say(reader->ctx, line);
}

/* Servers that answer come first; of those undamaged copies, this node's own, the least busy. */
static uint64_t cost_of(struct chunk_client *client, const struct chunk_copy *copy)
{
    const struct chunk_peer *peer = chunk_peer(client, copy->node, copy->disk);
    return (uint64_t)!peer->answers << 34 | (uint64_t)copy->damaged << 33 |
           (uint64_t)(copy->node != client->net->self) << 32 | peer->calls;
}

/* Repair changes the record while a read waits. Then all copies are tried anew. */
static void follow_record(struct part *part, const struct chunk_record *record)
{
    uint64_t listed = 0;
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct chunk_copy *copy = &record->copies[i];
        uint64_t words[] = {copy->id, copy->node, copy->disk};
        if (!copy->pending)
            listed = checksum64(words, sizeof words, listed + i);
    }
    if (listed != part->listed)
        part->tried = part->refused = 0;
    part->listed = listed;
}

/* False: every copy has been tried in this round. */
static bool choose(struct part *part, const struct chunk_record *record)
{
    uint64_t best = UINT64_MAX;
    for (uint32_t i = 0; i < record->copy_count; i++) {
        if (record->copies[i].pending || ((part->tried | part->refused) >> i & 1))
            continue;
        uint64_t cost = cost_of(client_of(part), &record->copies[i]);
        if (cost < best) {
            best = cost;
            part->copy = i;
        }
    }
    return best != UINT64_MAX;
}

/* D3 */
static bool may_wait(const struct chunk_fetch *f)
{
    INVARIANT(f->reader); /* without one, no part is planned */
    uint64_t waited = chunk_client_now(f->reader->client) - f->progress_ns;
    return waited < PATIENCE * f->reader->failover_ns || waited < PATIENCE_NS;
}

/* D3 */
static bool awaits_store(const struct part *part, const struct chunk_record *record)
{
    const struct chunk_fetch *f = part->fetch;
    return record->encoding == CHUNK_IN_S3 && !part->in_origin &&
           chunk_client_now(f->reader->client) - f->progress_ns < S3_PATIENCE_NS;
}

static uint64_t timeout_of(const struct part *part)
{
    if (part->in_origin) /* the link between cells may be slow, and each retry adds to its load */
        return part->fetch->reader->failover_ns << (part->round ? 2 : 1);
    return part->fetch->reader->failover_ns / 4
           << (part->round < DOUBLINGS ? part->round : DOUBLINGS);
}

/* The record, with the copies that can be asked now. */
static enum err look_up(struct part *part, struct chunk_record *record)
{
    const struct chunk_reader *reader = part->fetch->reader;
    enum err err = chunk_record_get(part->fetch->store, part->span.chunk, record);
    INVARIANT(!part->call.active);
    part->in_origin = false;
    if (err != OK || record->encoding != CHUNK_IN_ORIGIN)
        return err;
    if (!reader->leads(reader->ctx))
        return ERR_MOVED;
    if (!reader->origin || !reader->origin->keeps)
        return ERR_CHUNK;
    part->in_origin = true;
    *record = origin_copies(reader->origin, record);
    return OK;
}

/* D3 */
static enum err next_copy(struct part *part, struct chunk_record *record)
{
    const struct chunk_fetch *f = part->fetch;
    const struct chunk_reader *reader = f->reader;
    bool leads = reader->leads(reader->ctx);
    enum err err = look_up(part, record);
    if (err == ERR_NOENT && stamp_compare(f->read->at, STAMP_MAX) != 0)
        return ERR_SNAPSHOT_GONE;
    if (err == ERR_NOENT)
        return leads ? ERR_CORRUPT : ERR_MOVED;
    if (err != OK)
        return err;
    if (record->encoding != CHUNK_REPLICATED)
        return record->encoding <= CHUNK_IN_S3 ? OK : ERR_CHUNK;
    follow_record(part, record);
    if (choose(part, record))
        return OK;
    if (!leads)
        return ERR_MOVED;
    part->tried = 0;
    part->round++;
    return may_wait(f) && choose(part, record) ? OK : ERR_CHUNK;
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer);
static void ask_cold(struct part *part, const struct chunk_record *record);

static void ask(struct part *part)
{
    struct chunk_record record;
    enum err err = next_copy(part, &record);
    part->object_lost = false;
    if (err == ERR_SNAPSHOT_GONE && MUTANT(chunk_gone_is_zeros)) {
        fill_with_zeros(&part->span);
        part->fetch->running--;
        return;
    }
    if (err != OK) {
        fail(part->fetch, err);
        return;
    }
    if (record.encoding != CHUNK_REPLICATED) {
        ask_cold(part, &record);
        return;
    }
    const struct chunk_copy *copy = &record.copies[part->copy];
    struct chunk_packet request = {.op = record.object ? CHUNK_READ_OBJECT : CHUNK_READ,
                                   .store = record.object ? record.store : NULL,
                                   .disk = copy->disk,
                                   .name = {part->span.chunk, copy->id},
                                   .page = part->span.offset / PAGE_BYTES,
                                   .pages = chunk_pages_over(part->span.offset, part->span.length)};
    request.unwanted = chunk_span_unwanted(&part->span);
    part->tried |= 1u << part->copy;
    part->asked = *copy;
    part->call.node = copy->node;
    part->call.timeout_ns = timeout_of(part);
    part->call.done = answered;
    chunk_call(client_of(part), &part->call, &request);
}

static void ask_more(struct chunk_fetch *f)
{
    while (f->err == OK && f->running < WINDOW && f->started < f->part_count) {
        f->running++;
        ask(&f->parts[f->started++]);
    }
}

/* True: nothing is under way any more. */
static bool advance(struct chunk_fetch *f)
{
    ask_more(f);
    if (f->err == ERR_CHUNK && f->bridges && may_wait(f)) { /* D4 */
        f->err = OK;
        plan_parts(f, 0);
        ask_more(f);
    }
    return !f->running && !f->local_busy;
}

static void go_on(struct chunk_fetch *f)
{
    struct store_read *read = f->read;
    if (!advance(f))
        return;
    INVARIANT(f->err != OK || f->started == f->part_count); /* D1 */
    read->err = f->err;
    LIST_REMOVE(f, link);
    fetch_free(f);
    read->done(read);
}

static void keep_pages(struct chunk_reader *reader, const struct chunk_piece *piece)
{
    if (!reader->cache)
        reader->cache = zalloc(sizeof *reader->cache * CACHE_PAGES);
    for (uint32_t at = 0; at + PAGE_BYTES <= piece->length; at += PAGE_BYTES) {
        struct cached_page *page = slot_of(reader, piece->chunk, piece->offset + at);
        page->chunk = piece->chunk;
        page->offset = piece->offset + at;
        memcpy(page->bytes, piece->into + at, PAGE_BYTES);
    }
}

/* Its pieces have their bytes. */
static void arrived(const struct part *part)
{
    struct chunk_fetch *f = part->fetch;
    f->running--;
    f->progress_ns = chunk_client_now(f->reader->client);
    for (uint32_t i = 0; f->keeps && i < part->span.count; i++)
        keep_pages(f->reader, &part->span.pieces[i]);
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct part *part = OWNER(call, struct part, call);
    struct chunk_fetch *f = part->fetch;
    INVARIANT(f->err == OK && f->running > 0);
    if (err == OK)
        err = chunk_span_take(&part->span, f->reader->client->volume, answer->payload); /* D1 */
    if (err == ERR_NOENT && MUTANT(chunk_missing_is_zeros)) {
        fill_with_zeros(&part->span);
        err = OK;
    }
    if (err == OK) {
        arrived(part);
    } else {
        bool passes = err == ERR_IO && part->round == 0; /* the disk gets a second chance */
        if (err != ERR_TIMEOUT && err != ERR_AGAIN && !passes) {
            part->refused |= 1u << part->copy;
            say(f->reader, part, err_text(err));
            if (answer->total && !part->in_origin) /* no size: the disk itself is not there */
                f->reader->report(f->reader->ctx, part->span.chunk, &part->asked, err);
        }
        ask(part);
    }
    go_on(f);
}

/* --- cold chunks --- */

static void report_object(struct part *part)
{
    const struct chunk_reader *reader = part->fetch->reader;
    reader->object_failed(reader->ctx, (struct chunk_name){part->span.chunk, part->object});
    part->object_lost = true;
}

/* D5. A job that reads the whole chunk would keep the search from recording a find. */
static bool awaits_search(const struct part *part, const struct chunk_record *record)
{
    const struct chunk_fetch *f = part->fetch;
    const uint64_t waited = chunk_client_now(f->reader->client) - f->progress_ns;
    return part->object_lost && f->read->count && waited < SEARCH_WAIT * f->reader->failover_ns &&
           f->reader->may_find(f->reader->ctx, record);
}

static void cold_failed(void *ctx, const struct chunk_copy *copy, enum err err, const char *why)
{
    struct part *part = ctx;
    struct chunk_reader *reader = part->fetch->reader;
    part->call.node = copy ? copy->node : 0;
    say(reader, part, why);
    if (part->in_origin)
        return;
    if (copy)
        reader->report(reader->ctx, part->span.chunk, copy, err);
    else if (err != ERR_NOENT && err != ERR_CORRUPT)
        reader->store_failed(reader->ctx, part->span.chunk, why);
    else if (reader->object_failed)
        report_object(part);
}

/* D3. What was read may have been deleted because the chunk has moved. */
static void cold_done(void *ctx, enum err err, const struct chunk_record *used)
{
    struct part *part = ctx;
    struct chunk_fetch *f = part->fetch;
    struct chunk_record now;
    INVARIANT(f->err == OK && f->running > 0);
    if (err == OK && part->buffer)
        chunk_span_scatter(&part->span, part->buffer);
    end_cold(part);
    if (err == OK) {
        arrived(part);
    } else if (look_up(part, &now) != OK || !chunk_same_copies(&now, used)) {
        ask(part);
    } else if (!f->reader->leads(f->reader->ctx)) {
        fail(f, ERR_MOVED);
    } else if (err == ERR_TIMEOUT && (may_wait(f) || awaits_store(part, &now))) {
        part->round++;
        ask(part);
    } else if (!awaits_search(part, &now)) {
        fail(f, ERR_CHUNK);
    }
    go_on(f);
}

static void ask_cold(struct part *part, const struct chunk_record *record)
{
    const struct chunk_reader *reader = part->fetch->reader;
    INVARIANT(!part->cold && !part->buffer && !part->call.active);
    if (part->span.count > 1)
        part->buffer = allocated(malloc(part->span.length));
    const struct cold_request request = {.client = client_of(part),
                                         .buckets = reader->buckets,
                                         .offset = part->span.offset,
                                         .length = part->span.length,
                                         .into =
                                             part->buffer ? part->buffer : part->span.pieces->into,
                                         .timeout_ns = timeout_of(part),
                                         .forgives = part->round == 0,
                                         .failed = cold_failed,
                                         .done = cold_done,
                                         .ctx = part};
    part->object = record->object;
    if (part->span.offset + part->span.length > record->length)
        fail(part->fetch, ERR_CORRUPT);
    else
        part->cold = cold_read_begin(&request, record);
}

/* True: the part waits no longer. If nothing was found, this request fails it. */
static bool resume(struct part *part)
{
    struct chunk_record now;
    INVARIANT(part->fetch->err == OK && part->fetch->running > 0 && !part->cold);
    if (look_up(part, &now) == OK && now.object == part->object && awaits_search(part, &now))
        return false;
    ask(part);
    return true;
}

void chunk_reader_tick(struct chunk_reader *reader)
{
    for (struct chunk_fetch *f = LIST_FIRST(&reader->fetches), *next; f; f = next) {
        bool resumed = false;
        next = LIST_NEXT(f, link);
        for (uint32_t i = 0; i < f->started; i++)
            resumed |= f->parts[i].object_lost && resume(&f->parts[i]);
        if (resumed)
            go_on(f);
    }
}

/* --- the whole read --- */

static void local_done(struct store_read *local)
{
    struct chunk_fetch *f = OWNER(local, struct chunk_fetch, local);
    f->local_busy = false;
    if (local->err != OK)
        fail(f, local->err);
    go_on(f);
}

static void begin(struct chunk_fetch *f)
{
    plan_parts(f, GAP_MOST);
    f->progress_ns = chunk_client_now(f->reader->client);
    f->local = (struct store_read){
        .at = f->read->at, .ranges = f->ranges, .count = f->range_count, .done = local_done};
    f->local_busy = f->range_count && !store_read(f->store, &f->local);
    if (!f->local_busy)
        f->err = f->local.err;
}

/* True: it is over already. */
static bool launch(struct chunk_fetch *f)
{
    if (f->err == OK)
        begin(f);
    if (!advance(f)) {
        LIST_INSERT_HEAD(&f->reader->fetches, f, link);
        return false;
    }
    f->read->err = f->err;
    fetch_free(f);
    return true;
}

bool chunk_read_all(struct store *store, struct store_read *read, const struct chunk_record *record,
                    uint8_t *into)
{
    struct chunk_fetch *f = zalloc(sizeof *f);
    *f = (struct chunk_fetch){.reader = store_chunk_reader(store), .store = store, .read = read};
    INVARIANT(f->reader && !read->count);
    for (uint32_t at = 0; at < record->length; at += PART_MOST) {
        uint32_t left = record->length - at;
        plan_piece(f, (struct chunk_piece){.chunk = record->id,
                                           .offset = at,
                                           .length = left < PART_MOST ? left : PART_MOST,
                                           .into = into + at});
    }
    return launch(f);
}

bool chunk_read(struct store *store, struct store_read *read, bool keeps)
{
    if (!store_has_chunks(store))
        return store_read(store, read);
    struct chunk_fetch *f = zalloc(sizeof *f);
    uint64_t outside = 0;
    *f = (struct chunk_fetch){
        .reader = store_chunk_reader(store), .store = store, .read = read, .keeps = keeps};
    for (uint32_t i = 0; i < read->count && f->err == OK; i++) {
        f->err = plan(f, &read->ranges[i]);
        outside += read->ranges[i].length;
    }
    for (uint32_t i = 0; i < f->range_count; i++)
        outside -= f->ranges[i].length;
    if (f->err == OK && !outside) {
        fetch_free(f);
        return store_read(store, read);
    }
    if (f->err == OK && !f->reader)
        f->err = ERR_CHUNK;
    return launch(f);
}

bool chunk_reader_waits(const struct chunk_reader *reader, const struct store_read *read)
{
    const struct chunk_fetch *f = reader ? LIST_FIRST(&reader->fetches) : NULL;
    while (f && f->read != read)
        f = LIST_NEXT(f, link);
    return f && f->running;
}

bool chunk_reader_uses(const struct chunk_reader *reader, uint64_t chunk)
{
    for (const struct chunk_fetch *f = LIST_FIRST(&reader->fetches); f; f = LIST_NEXT(f, link))
        for (uint32_t i = 0; i < f->part_count; i++)
            if (f->parts[i].span.chunk == chunk)
                return true;
    return false;
}

void chunk_reader_interrupt(struct chunk_reader *reader)
{
    /* A read that ends may begin others, which go in front, and ends no other. */
    for (struct chunk_fetch *f = LIST_FIRST(&reader->fetches), *next; f; f = next) {
        next = LIST_NEXT(f, link);
        fail(f, ERR_MOVED);
        go_on(f);
    }
}

void chunk_reader_free(struct chunk_reader *reader)
{
    for (struct chunk_fetch *f = LIST_FIRST(&reader->fetches), *next; f; f = next) {
        next = LIST_NEXT(f, link);
        fail(f, ERR_MOVED);
        fetch_free(f);
    }
    free(reader->cache);
}
