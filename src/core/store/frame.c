/* SPDX-License-Identifier: MIT */
#include "core/store/frame.h"

#include <pactfs.pb-c.h>
#include <string.h>

#include "core/base/arena.h"
#include "core/base/assert.h"
#include "core/base/mark.h"

#define FRAME_SUMMED   40u                          /* bytes of the frame before its checksum */
#define SEGMENT_MAGIC  UINT64_C(0x3147455354434150) /* "PACTSEG1" */
#define SEGMENT_FORMAT 1u
#define SEGMENT_SUMMED 32u

uint64_t frame_record_len(const struct frame *frame)
{
    return ((uint64_t)FRAME_SIZE + frame->head_len + frame->payload_len + 7u) & ~UINT64_C(7);
}

uint64_t frame_seed(const uint8_t uuid[16], struct place at)
{
    return checksum64(uuid, 16, place_lsn(at));
}

static uint64_t frame_checksum(const uint8_t *frame, const uint8_t *head, size_t head_len,
                               uint64_t seed)
{
    return checksum64(head, head_len, checksum64(frame, FRAME_SUMMED, seed));
}

void frame_encode(const struct frame *frame, const uint8_t *head, uint64_t seed,
                  uint8_t out[FRAME_SIZE])
{
    struct cursor c = cursor_over(out, FRAME_SIZE);
    put_u32(&c, FRAME_MAGIC);
    put_u32(&c, frame->head_len);
    put_u32(&c, frame->payload_len);
    put_u32(&c, frame->flags);
    put_u64(&c, frame->sequence);
    put_u64(&c, frame->durable);
    put_u32(&c, frame->incarnation);
    put_u32(&c, 0);
    INVARIANT(FRAME_SIZE - cursor_left(&c) == FRAME_SUMMED);
    put_u64(&c, frame_checksum(out, head, frame->head_len, seed));
    INVARIANT(!c.bad && cursor_left(&c) == 0);
}

enum err frame_peek(const uint8_t in[FRAME_SIZE], uint64_t room, struct frame *frame)
{
    struct cursor c = cursor_over(in, FRAME_SIZE);
    uint32_t magic = get_u32(&c);
    frame->head_len = get_u32(&c);
    frame->payload_len = get_u32(&c);
    frame->flags = get_u32(&c);
    frame->sequence = get_u64(&c);
    frame->durable = get_u64(&c);
    frame->incarnation = get_u32(&c);
    if (magic != FRAME_MAGIC || frame_record_len(frame) > room)
        return ERR_DECODE;
    return OK;
}

bool frame_verify(const uint8_t *in, const struct frame *frame, uint64_t seed)
{
    struct cursor c = cursor_over(in + FRAME_SUMMED, FRAME_SIZE - FRAME_SUMMED);
    return get_u64(&c) == frame_checksum(in, in + FRAME_SIZE, frame->head_len, seed) ||
           MUTANT(frame_unchecked);
}

void segment_header_encode(const uint8_t uuid[16], uint32_t number, uint8_t *out)
{
    memset(out, 0, SEGMENT_HEADER);
    struct cursor c = cursor_over(out, SEGMENT_HEADER);
    put_u64(&c, SEGMENT_MAGIC);
    put_u32(&c, SEGMENT_FORMAT);
    put_u32(&c, number);
    put_bytes(&c, uuid, 16);
    put_u64(&c, checksum64(out, SEGMENT_SUMMED, 0));
    INVARIANT(!c.bad);
}

enum err segment_header_check(const uint8_t *in, const uint8_t uuid[16], uint32_t number)
{
    struct cursor c = cursor_over(in, SEGMENT_HEADER);
    if (get_u64(&c) != SEGMENT_MAGIC)
        return ERR_NOT_A_STORE;
    if (get_u32(&c) > SEGMENT_FORMAT)
        return ERR_NEWER_FORMAT;
    uint32_t found = get_u32(&c);
    const uint8_t *owner = get_bytes(&c, 16);
    bool intact = get_u64(&c) == checksum64(in, SEGMENT_SUMMED, 0);
    return intact && found == number && memcmp(owner, uuid, 16) == 0 ? OK : ERR_CORRUPT;
}

uint32_t entry_pages(const struct entry *entry)
{
    if (entry->action == WRITE_PAGES)
        return (entry->length + PAGE_BYTES - 1) / PAGE_BYTES;
    return entry->action == WRITE_PUNCH || entry->action == WRITE_ELSEWHERE ? entry->length : 0;
}

static bool entry_well_formed(const Pactfs__Entry *e)
{
    if (e->kind == OBJECT_NONE || e->kind >= OBJECT_KIND_COUNT)
        return false;
    bool block = object_kind_is_block((uint8_t)e->kind);
    switch (e->action) {
    case WRITE_PUT:
        return !block && e->value.len <= OBJECT_VALUE_MAX;
    case WRITE_DELETE:
        return true;
    case WRITE_PAGES:
        return block && e->length > 0 && e->length <= BLOCK_SIZE && e->first_page < BLOCK_PAGES &&
               e->n_sums == (e->length + PAGE_BYTES - 1) / PAGE_BYTES &&
               e->first_page + e->n_sums <= BLOCK_PAGES;
    case WRITE_ELSEWHERE:
        block = e->kind == OBJECT_BLOCK;
        /* fallthrough */
    case WRITE_PUNCH:
        return block && e->length > 0 && e->length <= BLOCK_PAGES && e->first_page < BLOCK_PAGES &&
               e->first_page + e->length <= BLOCK_PAGES;
    default:
        return false;
    }
}

static bool may_share(const Pactfs__Entry *e, const Pactfs__Entry *before)
{
    return e->action == WRITE_PAGES && before->action == WRITE_PAGES &&
           e->first_page == before->first_page && e->length == before->length;
}

static bool record_well_formed(const Pactfs__Record *message, const struct record_in *record)
{
    uint64_t payload = 0;
    uint32_t sharers = 0;
    for (size_t i = 0; i < message->n_entries; i++) {
        const Pactfs__Entry *e = message->entries[i];
        sharers = e->shares ? sharers + 1 : 1;
        if (!entry_well_formed(e) || sharers > SHARERS_MOST)
            return false;
        if (e->shares && (i == 0 || !(record->frame.flags & FRAME_MOVED) ||
                          !may_share(e, message->entries[i - 1])))
            return false;
        if (e->action == WRITE_PAGES && !e->shares)
            payload += e->length;
    }
    return payload == record->frame.payload_len;
}

static enum err each_entry(const struct record_in *record, bool weigh, struct arena *arena,
                           void (*each)(void *ctx, const struct entry *entry), void *ctx)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    Pactfs__Record *message =
        pactfs__record__unpack(&allocator, record->frame.head_len, record->head);
    if (!message || !record_well_formed(message, record))
        return ERR_DECODE;
    uint32_t flags = record->frame.flags;
    const struct object_key *last = NULL;
    struct entry entry = {0};
    uint32_t payload = record->at.offset + FRAME_SIZE + record->frame.head_len;
    for (size_t i = 0; i < message->n_entries; i++) {
        const Pactfs__Entry *e = message->entries[i];
        struct object_key key = {(uint8_t)e->kind, e->ino, e->sub};
        bool first = !last || !object_key_equal(last, &key);
        uint32_t at = e->shares ? entry.payload.offset : payload;
        entry = (struct entry){
            .action = (enum write_action)e->action,
            .key = key,
            .value = {e->value.data, e->value.len},
            .first_page = e->first_page,
            .length = e->length,
            .sums = e->sums,
            .stamp = flags & FRAME_OWN_STAMPS ? (struct stamp){e->time, e->node}
                                              : (struct stamp){message->time, message->node},
            .frame = record->at,
            .payload = {record->at.segment, at},
            .weight = weigh ? (uint32_t)pactfs__entry__get_packed_size(e) : 0,
            .moved = (flags & FRAME_MOVED) != 0,
            .shares = e->shares != 0,
            .replaces = first && (flags & FRAME_ADOPTED),
            .follows = (!first && (flags & FRAME_ADOPTED)) || (flags & FRAME_CONTINUES)};
        last = &entry.key;
        each(ctx, &entry);
        payload += entry_payload(&entry);
    }
    return OK;
}

enum err record_decode(const struct record_in *record, struct arena *arena,
                       void (*each)(void *ctx, const struct entry *entry), void *ctx)
{
    return each_entry(record, true, arena, each, ctx);
}

enum err record_scan(const struct record_in *record, struct arena *arena,
                     void (*each)(void *ctx, const struct entry *entry), void *ctx)
{
    return each_entry(record, false, arena, each, ctx);
}

/* --- single fields of a message that may be long --- */

enum { VARINT, FIXED64, LENGTH, FIXED32 = 5 };

static uint64_t get_varint(struct cursor *c)
{
    uint64_t value = 0;
    for (uint32_t shift = 0; shift < 64; shift += 7) {
        uint8_t byte = get_u8(c);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (!(byte & 0x80))
            return value;
    }
    c->bad = true;
    return 0;
}

static void skip(struct cursor *c, uint64_t len)
{
    if (len > cursor_left(c))
        c->bad = true;
    else
        get_bytes(c, (size_t)len);
}

/* Reads the value that follows `tag`. Returns it if it is a number of 64 bits at most, else 0. */
static uint64_t get_field(struct cursor *c, uint64_t tag)
{
    if ((tag & 7) == VARINT)
        return get_varint(c);
    if ((tag & 7) == FIXED64)
        return get_u64(c);
    if ((tag & 7) == LENGTH)
        skip(c, get_varint(c));
    else if ((tag & 7) == FIXED32)
        skip(c, 4);
    else
        c->bad = true;
    return 0;
}

enum err record_stamp(struct bytes head, struct stamp *stamp)
{
    struct cursor c = cursor_over(head.data, head.len);
    *stamp = STAMP_ZERO;
    while (!c.bad && cursor_left(&c)) {
        const uint64_t tag = get_varint(&c), number = get_field(&c, tag);
        if (tag == (1 << 3 | FIXED64))
            stamp->time = number;
        else if (tag == (2 << 3 | VARINT))
            stamp->node = (uint32_t)number;
    }
    return c.bad ? ERR_DECODE : OK;
}

uint64_t record_kept_from(struct bytes head)
{
    struct cursor c = cursor_over(head.data, head.len);
    while (!c.bad && cursor_left(&c)) {
        const uint64_t tag = get_varint(&c), number = get_field(&c, tag);
        if (tag == (4 << 3 | FIXED64))
            return number;
    }
    return 0;
}

bool record_first_key(struct bytes head, struct arena *arena, struct object_key *key)
{
    struct cursor c = cursor_over(head.data, head.len);
    for (uint64_t tag; (tag = get_varint(&c)) != (3 << 3 | LENGTH) && !c.bad;)
        get_field(&c, tag);
    const uint64_t len = get_varint(&c);
    if (c.bad || len > cursor_left(&c))
        return false;
    ProtobufCAllocator allocator = arena_allocator(arena);
    const Pactfs__Entry *e = pactfs__entry__unpack(&allocator, (size_t)len, c.at);
    if (!e || !entry_well_formed(e))
        return false;
    *key = (struct object_key){(uint8_t)e->kind, e->ino, e->sub};
    return true;
}

static void entry_to_message(const struct entry *entry, bool own_stamp, Pactfs__Entry *e)
{
    pactfs__entry__init(e);
    e->action = (uint32_t)entry->action;
    e->kind = entry->key.kind;
    e->ino = entry->key.ino;
    e->sub = entry->key.sub;
    e->value = (ProtobufCBinaryData){entry->value.len, (uint8_t *)(uintptr_t)entry->value.data};
    if (object_kind_is_block(entry->key.kind) && entry->action != WRITE_DELETE) {
        e->first_page = entry->first_page;
        e->length = entry->length;
    }
    if (entry->action == WRITE_PAGES) {
        e->n_sums = entry_pages(entry);
        e->sums = (uint32_t *)(uintptr_t)entry->sums;
        e->shares = entry->shares;
    }
    if (own_stamp) {
        e->time = entry->stamp.time;
        e->node = entry->stamp.node;
    }
}

/* What an entry of this weight adds to a Record: a tag, a length and itself. */
static size_t framed_weight(uint32_t weight)
{
    size_t len = (size_t)weight + 2;
    for (; weight >= 0x80; weight >>= 7)
        len++;
    return len;
}

size_t record_measure(const struct record_out *record, struct arena *arena, uint32_t *weights,
                      void **packed)
{
    Pactfs__Record *message = ARENA_NEW(arena, Pactfs__Record);
    pactfs__record__init(message);
    message->time = record->stamp.time;
    message->node = record->stamp.node;
    message->kept_from = record->kept_from;
    size_t len = pactfs__record__get_packed_size(message);
    message->n_entries = record->count;
    message->entries = ARENA_ARRAY(arena, Pactfs__Entry *, record->count);
    Pactfs__Entry *entries = arena_alloc(arena, sizeof *entries * record->count);
    for (uint32_t i = 0; i < record->count; i++) {
        entry_to_message(&record->entries[i], record->own_stamps, &entries[i]);
        message->entries[i] = &entries[i];
        weights[i] = (uint32_t)pactfs__entry__get_packed_size(&entries[i]);
        len += framed_weight(weights[i]);
    }
    *packed = message;
    return len;
}

void record_encode(void *packed, uint8_t *out)
{
    pactfs__record__pack(packed, out);
}
