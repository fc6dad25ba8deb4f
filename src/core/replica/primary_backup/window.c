/* SPDX-License-Identifier: MIT
 *
 * window.c: the last records, in memory, as they are sent to others.
 *
 * Law
 *   W1  Each record follows the one before it; the last is the last of the store, unless the window
 *       is empty.
 *   W2  At most WINDOW_BYTES, or one record.
 *   W3  A machine that takes the volume along, and has written what is in a record, is sent the
 *       record without it: session, slot and serial say in which request it has that. Where it has
 *       it no more, it asks again, and is sent all.
 *   W4  Beyond KEPT_BYTES, a record goes once it is old, committed and durable here, and no stream
 *       has it. Whoever asks for it later is served from the log, as after a restart.
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/primary_backup/state.h"

#define KEPT_BYTES (256u << 10)
#define OLD        5u /* times `failover`: a view change is over by then */

static struct record **place_of(const struct window *window, uint32_t index)
{
    return &window->ring[(window->head + index) % window->capacity];
}

static void ring_add(struct window *window, struct record *record)
{
    if (window->count == window->capacity) {
        uint32_t capacity = window->capacity ? 2 * window->capacity : 64;
        struct record **ring = calloc(capacity, sizeof(struct record *));
        INVARIANT(ring != NULL);
        for (uint32_t i = 0; i < window->count; i++)
            ring[i] = *place_of(window, i);
        free(window->ring);
        window->ring = ring;
        window->head = 0;
        window->capacity = capacity;
    }
    *place_of(window, window->count++) = record;
}

static void record_free(struct record *record)
{
    shared_unref(record->owner);
    free(record);
}

void window_free(struct window *window)
{
    for (uint32_t i = 0; i < window->count; i++)
        record_free(*place_of(window, i));
    free(window->ring);
    *window = (struct window){0};
}

static void drop_first(struct primary *p)
{
    struct record *record = p->window.first;
    stream_record_dropped(p, record);
    if (p->own_unacked == record)
        p->own_unacked = record->next;
    p->window.first = record->next;
    p->window.head = (p->window.head + 1) % p->window.capacity;
    p->window.count--;
    if (!record->next)
        p->window.last = NULL;
    p->window.bytes -= sizeof *record + record->head_len + record->payload_len;
    record_free(record);
}

void window_clear(struct primary *p)
{
    while (p->window.first)
        drop_first(p);
    INVARIANT(p->window.bytes == 0);
}

static bool is_needed(const struct primary *p, const struct record *record)
{
    bool needed = now_ns(p) - record->at < OLD * p->timing.failover || record == p->own_unacked ||
                  stamp_less(p->group.committed, record->stamp);
    for (uint32_t i = 0; i < p->peer_count && !needed; i++) {
        const struct stream *stream = p->peers[i].stream;
        needed = stream_unacked(stream) == record || stream_unsent(stream) == record;
    }
    return needed;
}

void window_tick(struct primary *p)
{
    while (p->window.bytes > KEPT_BYTES && p->window.first != p->window.last &&
           !is_needed(p, p->window.first))
        drop_first(p);
    INVARIANT((p->window.first != NULL) == (p->window.count > 0));
}

/* W3 */
static void note_author(struct primary *p, struct record *record, const struct store_record *from)
{
    struct author author;
    if (!clients_author(p->clients, &author) || !is_guest(author.node))
        return;
    record->writer = author.node;
    if (from->payload_len == 0 || from->payload_len != author.value.len)
        return;
    const uint8_t *at = author.value.data;
    for (int i = 0; i < from->payload_count; at += from->payload[i++].len)
        if (from->payload[i].data != at)
            return;
    record->author.node = author.node;
    record->author.slot = author.slot;
    record->author.session = author.session;
    record->author.serial = author.serial;
}

static struct record *record_new(struct primary *p, const struct store_record *from)
{
    const bool shares = from->owner && from->payload_len >= WINDOW_SHARES;
    struct record *record =
        allocated(malloc(sizeof *record + from->head.len + (shares ? 0 : from->payload_len)));
    *record = (struct record){.before = from->before,
                              .stamp = from->stamp,
                              .at = now_ns(p),
                              .head_len = (uint32_t)from->head.len,
                              .payload_len = (uint32_t)from->payload_len};
    memcpy(record->head, from->head.data, from->head.len);
    if (shares) {
        record->payload = from->payload[0].data;
        record->owner = shared_ref(from->owner);
        return record;
    }
    uint8_t *at = record->head + from->head.len;
    record->payload = at;
    for (int i = 0; i < from->payload_count; i++) {
        memcpy(at, from->payload[i].data, from->payload[i].len);
        at += from->payload[i].len;
    }
    INVARIANT(at == record->payload + record->payload_len);
    return record;
}

void window_add(struct primary *p, const struct store_record *from)
{
    size_t size = sizeof(struct record) + from->head.len + from->payload_len;
    struct record *record = record_new(p, from);
    INVARIANT(stamp_less(record->before, record->stamp)); /* W1 */
    note_author(p, record, from);
    if (p->window.last && !stamp_equal(p->window.last->stamp, record->before))
        window_clear(p);
    if (p->window.last)
        p->window.last->next = record;
    else
        p->window.first = record;
    p->window.last = record;
    ring_add(&p->window, record);
    p->window.bytes += size;
    if (!p->own_unacked)
        p->own_unacked = record;
    stream_record_added(p, record);
    while (p->window.bytes > WINDOW_BYTES && p->window.first != record)
        drop_first(p);
}

struct record *window_after(const struct window *window, struct stamp stamp)
{
    for (uint32_t low = 0, high = window->count; low < high;) { /* W1: they are in order */
        uint32_t middle = low + (high - low) / 2;
        struct record *record = *place_of(window, middle);
        if (stamp_equal(record->before, stamp))
            return record;
        if (stamp_less(record->before, stamp))
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

struct record *window_record(const struct window *window, struct stamp stamp)
{
    for (uint32_t i = window->count; i-- > 0;)
        if (stamp_equal((*place_of(window, i))->stamp, stamp))
            return *place_of(window, i);
    return NULL;
}

bool window_find(const struct primary *p, struct log_pos pos, struct record **out)
{
    *out = NULL;
    if (!oplog_match(p->log, &pos))
        return false;
    if (oplog_equal(p->log, pos, oplog_last(p->log)))
        return true;
    *out = window_after(&p->window, log_pos_stamp(pos));
    return *out != NULL;
}

void window_check(const struct window *window)
{
    for (const struct record *r = window->first; r; r = r->next)
        INVARIANT(r->next ? stamp_equal(r->stamp, r->next->before) : r == window->last); /* W1 */
}

/* W3. What is sent again it may have no more. */
static bool has_payload(struct primary *p, uint32_t node, const struct record *record)
{
    const struct peer *peer = record->author.node == node ? peer_find(p, node) : NULL;
    return peer && progress_of(p, peer)->guest.keeps_data &&
           !oplog_includes(p->log, peer->stream->whole, oplog_at(p->log, record->stamp));
}

uint32_t record_send(struct primary *p, uint32_t to, const struct record *record, uint64_t view)
{
    struct message m = message_new(&p->group, MESSAGE_RECORD);
    m.payload = (struct bytes){record->payload, record->payload_len};
    m.owner = record->owner;
    if (has_payload(p, to, record)) {
        m.session = record->author.session;
        m.slot = record->author.slot;
        m.serial = record->author.serial;
        m.payload.len = 0;
    }
    m.number = view;
    m.record.before = record->before;
    m.record.timeline = oplog_timeline(p->log, oplog_at(p->log, record->before));
    m.record.stamp = record->stamp;
    m.record.committed = p->group.committed;
    m.record.head = (struct bytes){record->head, record->head_len};
    m.record.durable = record->durable;
    m.record.later = record->later;
    p->status.records_sent++;
    arena_reset(&p->group.arena);
    if (record->writer != to && stream_omits_contents(p, to, &m, record->payload_len)) {
        m.payload.len = 0;
        m.owner = NULL;
    }
    wire_send_shared(p->group.net, to, &m, &p->group.arena);
    return record->head_len + record->payload_len - m.record.omitted_bytes;
}
