/* SPDX-License-Identifier: MIT
 *
 * packet.c: see packet.h and reference.h.
 */
#include "core/chunk/packet.h"

#include <chunk.pb-c.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/reference.h"

/* --- copies --- */

static Pactfs__Chunk__Copy **pack_copies(const struct chunk_copy *copies, uint32_t count,
                                         struct arena *arena)
{
    Pactfs__Chunk__Copy **list = ARENA_ARRAY(arena, Pactfs__Chunk__Copy *, count);
    INVARIANT(count <= CHUNK_COPIES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        list[i] = ARENA_NEW(arena, Pactfs__Chunk__Copy);
        pactfs__chunk__copy__init(list[i]);
        list[i]->id = copies[i].id;
        list[i]->node = copies[i].node;
        list[i]->disk = copies[i].disk;
    }
    return list;
}

static const struct chunk_copy *unpack_copies(Pactfs__Chunk__Copy *const *list, size_t count,
                                              struct arena *arena)
{
    struct chunk_copy *copies = ARENA_ARRAY(arena, struct chunk_copy, count);
    for (size_t i = 0; i < count; i++)
        copies[i] =
            (struct chunk_copy){.id = list[i]->id, .node = list[i]->node, .disk = list[i]->disk};
    return copies;
}

/* --- packets --- */

struct bytes chunk_packet_encode(const struct chunk_packet *packet, struct arena *arena)
{
    Pactfs__Chunk__Packet m = PACTFS__CHUNK__PACKET__INIT;
    Pactfs__Chunk__Copy source = PACTFS__CHUNK__COPY__INIT;
    INVARIANT(packet->name_count <= CHUNK_NAMES_MAX && packet->disk_count <= CHUNK_DISKS_MAX);
    m.op = packet->op;
    m.disk = packet->disk;
    m.chunk = packet->name.chunk;
    m.copy = packet->name.copy;
    m.ino = packet->ino;
    m.page = packet->page;
    m.pages = packet->pages;
    m.unwanted = (ProtobufCBinaryData){sizeof packet->unwanted.bits,
                                       (uint8_t *)(uintptr_t)packet->unwanted.bits};
    while (m.unwanted.len && !m.unwanted.data[m.unwanted.len - 1])
        m.unwanted.len--;
    m.shard = packet->shard;
    m.total = packet->total;
    m.available = packet->available;
    source.id = packet->source.id;
    source.node = packet->source.node;
    source.disk = packet->source.disk;
    m.source = source.node ? &source : NULL;
    m.wait_ms = packet->wait_ms;
    m.source_failed = packet->source_failed;
    m.disk_state = packet->disk_state;
    m.incarnation = packet->incarnation;
    m.disks = (uint32_t *)(uintptr_t)packet->disks;
    m.n_disks = packet->disk_count;
    m.chain = pack_copies(packet->chain, packet->chain_count, arena);
    m.n_chain = packet->chain_count;
    m.capacity = packet->capacity;
    m.disk_read_only = packet->condition.read_only;
    m.disk_ahead = packet->condition.ahead;
    m.chunk_pages = packet->form.pages;
    m.data_fragments = packet->form.data;
    m.fragment = packet->form.fragment;
    if (packet->store)
        m.store = (char *)(uintptr_t)packet->store;
    m.ids = arena_alloc(arena, sizeof *m.ids * 2 * packet->name_count);
    for (uint32_t i = 0; i < packet->name_count; i++) {
        m.ids[m.n_ids++] = packet->names[i].chunk;
        m.ids[m.n_ids++] = packet->names[i].copy;
    }
    uint8_t *out = arena_alloc(arena, pactfs__chunk__packet__get_packed_size(&m));
    return (struct bytes){out, pactfs__chunk__packet__pack(&m, out)};
}

static struct chunk_form form_of(const Pactfs__Chunk__Packet *m)
{
    return (struct chunk_form){m->chunk_pages, m->data_fragments, m->fragment};
}

static bool is_sound(const Pactfs__Chunk__Packet *m, struct bytes payload)
{
    return m->pages <= CHUNK_IO_PAGES && m->page % CHUNK_PAGES_MAX <= CHUNK_PAGES_MAX - m->pages &&
           m->page / CHUNK_PAGES_MAX <= CHUNK_COPIES_MAX && m->shard < CHUNK_SHARDS &&
           m->unwanted.len <= sizeof(struct chunk_page_set) && m->n_ids % 2 == 0 &&
           m->n_ids / 2 <= CHUNK_NAMES_MAX && m->available <= m->total &&
           m->n_disks <= CHUNK_DISKS_MAX && m->n_chain <= CHUNK_COPIES_MAX &&
           m->capacity <= CHUNK_PAGES_MAX && chunk_form_is_sound(form_of(m)) &&
           (!m->store[0] || cold_store_sound(m->store)) &&
           (payload.len == 0 || payload.len == (size_t)m->pages * CHUNK_FRAME);
}

enum err chunk_packet_decode(struct bytes body, struct bytes payload, struct arena *arena,
                             struct chunk_packet *out)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    const Pactfs__Chunk__Packet *m = pactfs__chunk__packet__unpack(&allocator, body.len, body.data);
    if (!m || !is_sound(m, payload))
        return ERR_DECODE;
    struct chunk_name *names = arena_alloc(arena, sizeof *names * (m->n_ids / 2));
    for (size_t i = 0; i < m->n_ids / 2; i++)
        names[i] = (struct chunk_name){m->ids[2 * i], m->ids[2 * i + 1]};
    *out = (struct chunk_packet){
        .op = m->op,
        .disk = m->disk,
        .name = {m->chunk, m->copy},
        .ino = m->ino,
        .page = m->page,
        .pages = m->pages,
        .shard = m->shard,
        .names = names,
        .name_count = (uint32_t)(m->n_ids / 2),
        .total = m->total,
        .available = m->available,
        .wait_ms = m->wait_ms,
        .source_failed = m->source_failed != 0,
        .disk_state = m->disk_state,
        .incarnation = m->incarnation,
        .disks = m->disks,
        .disk_count = (uint32_t)m->n_disks,
        .chain = unpack_copies(m->chain, m->n_chain, arena),
        .chain_count = (uint32_t)m->n_chain,
        .capacity = m->capacity,
        .condition = {.read_only = m->disk_read_only != 0, .ahead = m->disk_ahead != 0},
        .form = form_of(m),
        .store = m->store[0] ? m->store : NULL,
        .payload = payload};
    if (m->unwanted.len)
        memcpy(out->unwanted.bits, m->unwanted.data, m->unwanted.len);
    if (m->source)
        out->source = (struct chunk_copy){
            .id = m->source->id, .node = m->source->node, .disk = m->source->disk};
    return OK;
}

enum err chunk_packet_send(struct net *net, uint32_t to, struct message *message,
                           const struct chunk_packet *packet, struct arena *arena)
{
    message->payload = packet->payload;
    message->owner = packet->owner;
    arena_reset(arena);
    message->body = chunk_packet_encode(packet, arena);
    return wire_send_shared(net, to, message, arena);
}

/* --- references --- */

struct bytes chunk_references_encode(const struct chunk_references *all, struct arena *arena)
{
    Pactfs__Chunk__References m = PACTFS__CHUNK__REFERENCES__INIT;
    INVARIANT(all->length > 0 && all->count <= CHUNK_REFERENCES_MAX);
    m.length = all->length;
    m.head = all->head;
    m.items = ARENA_ARRAY(arena, Pactfs__Chunk__Reference *, all->count);
    for (; m.n_items < all->count; m.n_items++) {
        const struct chunk_reference *from = &all->items[m.n_items];
        Pactfs__Chunk__Reference *to = m.items[m.n_items] =
            ARENA_NEW(arena, Pactfs__Chunk__Reference);
        pactfs__chunk__reference__init(to);
        to->at = from->at;
        to->length = from->length;
        to->chunk = from->chunk;
        to->offset = from->offset;
        to->copies = pack_copies(from->copies, from->copy_count, arena);
        to->n_copies = from->copy_count;
    }
    uint8_t *out = arena_alloc(arena, pactfs__chunk__references__get_packed_size(&m));
    return (struct bytes){out, pactfs__chunk__references__pack(&m, out)};
}

enum err chunk_references_decode(struct bytes body, struct arena *arena,
                                 struct chunk_references *out)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    const Pactfs__Chunk__References *m =
        pactfs__chunk__references__unpack(&allocator, body.len, body.data);
    if (!m || !m->length || m->length > FS_IO_MAX || m->head > PAGE_BYTES ||
        m->n_items > CHUNK_REFERENCES_MAX)
        return ERR_DECODE;
    struct chunk_reference *items = ARENA_ARRAY(arena, struct chunk_reference, m->n_items);
    uint64_t end = 0;
    for (size_t i = 0; i < m->n_items; i++) {
        const Pactfs__Chunk__Reference *one = m->items[i];
        bool follows = one->at >= end && one->length > 0;
        end = (uint64_t)one->at + one->length;
        if (!follows || end > m->length || one->n_copies > CHUNK_COPIES_MAX ||
            (uint64_t)one->offset + one->length > (uint64_t)CHUNK_BYTES_MAX)
            return ERR_DECODE;
        items[i] =
            (struct chunk_reference){.at = one->at,
                                     .length = one->length,
                                     .chunk = one->chunk,
                                     .offset = one->offset,
                                     .copy_count = (uint32_t)one->n_copies,
                                     .copies = unpack_copies(one->copies, one->n_copies, arena)};
    }
    *out = (struct chunk_references){m->length, m->head, (uint32_t)m->n_items, items};
    return OK;
}

/* --- frames --- */

static uint32_t sum_of(const struct chunk_place *place, uint32_t index, const uint8_t *page)
{
    uint8_t where[28] = {0};
    struct cursor c = cursor_over(where, sizeof where);
    put_bytes(&c, place->volume, 16);
    put_u64(&c, place->chunk);
    put_u32(&c, place->page + index);
    uint64_t seed = MUTANT(chunk_sum_unseeded) ? 0 : checksum64(where, sizeof where, 0);
    return (uint32_t)checksum64(page, PAGE_BYTES, seed);
}

void chunk_frames_make(const struct chunk_place *place, uint8_t *buffer, uint32_t pages)
{
    for (uint32_t i = pages; i-- > 0;) {
        uint8_t *frame = buffer + (size_t)i * CHUNK_FRAME;
        struct cursor c = cursor_over(frame + PAGE_BYTES, CHUNK_FRAME - PAGE_BYTES);
        memmove(frame, buffer + (size_t)i * PAGE_BYTES, PAGE_BYTES);
        put_u32(&c, sum_of(place, i, frame));
    }
}

bool chunk_frames_verify(const struct chunk_place *place, struct bytes frames)
{
    INVARIANT(frames.len % CHUNK_FRAME == 0);
    for (uint32_t i = 0; i < frames.len / CHUNK_FRAME; i++) {
        const uint8_t *frame = frames.data + (size_t)i * CHUNK_FRAME;
        struct cursor c = cursor_over(frame + PAGE_BYTES, CHUNK_FRAME - PAGE_BYTES);
        if (get_u32(&c) != sum_of(place, i, frame))
            return false;
    }
    return true;
}

enum err chunk_frames_take(const struct chunk_place *place, struct bytes frames, uint32_t offset,
                           uint32_t length, uint8_t *into)
{
    INVARIANT(length > 0);
    if (frames.len != (size_t)chunk_pages_over(offset, length) * CHUNK_FRAME ||
        !chunk_frames_verify(place, frames))
        return ERR_CORRUPT;
    const uint8_t *frame = frames.data;
    for (uint32_t done = 0; done < length; frame += CHUNK_FRAME) {
        uint32_t in = (offset + done) % PAGE_BYTES, left = length - done;
        uint32_t len = PAGE_BYTES - in < left ? PAGE_BYTES - in : left;
        memcpy(into + done, frame + in, len);
        done += len;
    }
    return OK;
}
