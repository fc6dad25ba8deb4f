/* SPDX-License-Identifier: MIT
 *
 * extent.c: see extent.h. An extent's value is little endian: pages 4, offset 4, chunk 8, and the
 * stamp of the write 8 + 4. A record is the message Record of proto/chunk.proto.
 */
#include "core/fs/extent.h"

#include <chunk.pb-c.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/fs.h"

#define PAGES_OF_FILE (FS_FILE_MAX / PAGE_BYTES)

/* --- extents --- */

struct bytes extent_encode(const struct extent *extent, struct arena *arena)
{
    uint8_t *out = arena_alloc(arena, EXTENT_BYTES);
    struct cursor c = cursor_over(out, EXTENT_BYTES);
    INVARIANT(extent->pages > 0 && extent->pages <= CHUNK_PAGES_MAX);
    put_u32(&c, extent->pages);
    put_u32(&c, extent->offset);
    put_u64(&c, extent->chunk);
    put_u64(&c, extent->written.time);
    put_u32(&c, extent->written.node);
    return (struct bytes){out, EXTENT_BYTES};
}

enum err extent_decode(const struct object_key *key, struct bytes value, struct extent *out)
{
    if (value.len != EXTENT_BYTES)
        return ERR_CORRUPT;
    struct cursor c = cursor_over(value.data, value.len);
    out->ino = key->ino & ~EXTENT_BIT;
    out->pages = get_u32(&c);
    out->offset = get_u32(&c);
    out->chunk = get_u64(&c);
    out->written.time = get_u64(&c);
    out->written.node = get_u32(&c);
    if (!out->pages || key->sub >= PAGES_OF_FILE || out->pages > key->sub + 1 ||
        out->offset + (uint64_t)out->pages * PAGE_BYTES > (uint64_t)CHUNK_BYTES_MAX)
        return ERR_CORRUPT;
    out->first = key->sub + 1 - out->pages;
    return OK;
}

struct extent extent_part(const struct extent *extent, uint64_t first, uint64_t end)
{
    struct extent part = *extent;
    INVARIANT(extent->first <= first && first < end && end <= extent_end(extent));
    part.first = first;
    part.pages = (uint32_t)(end - first);
    part.offset += (uint32_t)(first - extent->first) * PAGE_BYTES;
    return part;
}

struct scanning {
    uint64_t last;
    bool (*each)(void *ctx, const struct extent *extent, struct stamp stamp);
    void *ctx;
    enum err err;
};

static bool scan_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct scanning *s = ctx;
    struct extent extent;
    s->err = extent_decode(key, version->value, &extent);
    return s->err == OK && extent.first <= s->last && s->each(s->ctx, &extent, version->stamp) &&
           key->sub < s->last;
}

enum err extents_scan(struct store *store, const struct extent_range *range,
                      bool (*each)(void *ctx, const struct extent *extent, struct stamp stamp),
                      void *ctx)
{
    struct scanning s = {.last = range->last, .each = each, .ctx = ctx};
    struct object_key from = key_extent(range->ino, range->first);
    uint64_t to = range->last < PAGES_OF_FILE ? range->last + CHUNK_PAGES_MAX - 1 : UINT64_MAX;
    enum err err = store_scan(store, from.kind, from.ino, from.sub, to, range->at, scan_one, &s);
    return err != OK ? err : s.err;
}

/* --- records --- */

static void leave_in_origin(struct chunk_record *record)
{
    struct chunk_origin *origin = &record->origin;
    INVARIANT(record->encoding != CHUNK_IN_ORIGIN);
    origin->encoding = record->encoding;
    origin->copy_count = record->copy_count;
    origin->object = record->object;
    memcpy(origin->copies, record->copies, sizeof origin->copies);
    memcpy(origin->store, record->store, sizeof origin->store);
    record->encoding = CHUNK_IN_ORIGIN;
    record->copy_count = 0;
    record->object = 0;
    record->object_lost = false;
    memset(record->store, 0, sizeof record->store);
}

struct chunk_record chunk_record_at_origin(const struct chunk_record *record)
{
    struct chunk_record there = *record;
    INVARIANT(record->encoding == CHUNK_IN_ORIGIN);
    there.encoding = record->origin.encoding;
    there.copy_count = record->origin.copy_count;
    there.object = record->origin.object;
    memcpy(there.copies, record->origin.copies, sizeof there.copies);
    memcpy(there.store, record->origin.store, sizeof there.store);
    return there;
}

static struct bytes encode(const struct chunk_record *record, bool in_origin, struct arena *arena)
{
    Pactfs__Chunk__Record message = PACTFS__CHUNK__RECORD__INIT;
    Pactfs__Chunk__Copy copies[CHUNK_COPIES_MAX], *list[CHUNK_COPIES_MAX];
    INVARIANT((record->copy_count == 0) == (record->encoding == CHUNK_IN_S3));
    INVARIANT(record->copy_count <= CHUNK_COPIES_MAX);
    for (uint32_t i = 0; i < record->copy_count; i++) {
        pactfs__chunk__copy__init(&copies[i]);
        copies[i].id = record->copies[i].id;
        copies[i].node = record->copies[i].node;
        copies[i].disk = record->copies[i].disk;
        copies[i].pending = record->copies[i].pending;
        copies[i].damaged = record->copies[i].damaged;
        list[i] = &copies[i];
    }
    message.in_origin = in_origin;
    message.ino = record->ino;
    message.open = record->open;
    message.session = record->session;
    message.length = record->length;
    message.live = record->live;
    message.first_page = record->first_page;
    message.last_page = record->last_page;
    message.encoding = record->encoding;
    message.data = record->data;
    message.object = record->object;
    message.object_lost = record->object_lost;
    message.store = (char *)(uintptr_t)record->store;
    message.n_copies = record->copy_count;
    message.copies = list;
    uint8_t *out = arena_alloc(arena, pactfs__chunk__record__get_packed_size(&message));
    return (struct bytes){out, pactfs__chunk__record__pack(&message, out)};
}

struct bytes chunk_record_encode(const struct chunk_record *record, struct arena *arena)
{
    if (record->encoding != CHUNK_IN_ORIGIN)
        return encode(record, false, arena);
    const struct chunk_record there = chunk_record_at_origin(record);
    return encode(&there, true, arena);
}

static bool encoding_is_sound(const Pactfs__Chunk__Record *m)
{
    if (m->encoding == CHUNK_IN_S3)
        return !m->n_copies && m->length && m->object && cold_store_sound(m->store);
    if (m->encoding == CHUNK_CODED && (!m->length || !m->data || m->data >= m->n_copies ||
                                       m->n_copies - m->data > COLD_PARITY_MAX))
        return false;
    return m->encoding != CHUNK_IN_ORIGIN && m->n_copies > 0 && !m->object && !m->store[0];
}

static bool is_sound(const Pactfs__Chunk__Record *m)
{
    return encoding_is_sound(m) && m->n_copies <= CHUNK_COPIES_MAX &&
           m->length <= CHUNK_BYTES_MAX && (!m->live || m->length >= PAGE_BYTES) &&
           m->first_page <= m->last_page && m->last_page < PAGES_OF_FILE;
}

enum err chunk_record_decode(uint64_t id, struct bytes value, struct chunk_record *out)
{
    Pactfs__Chunk__Record *m = pactfs__chunk__record__unpack(NULL, value.len, value.data);
    if (!m)
        return ERR_CORRUPT;
    enum err err = is_sound(m) ? OK : ERR_CORRUPT;
    *out = (struct chunk_record){.id = id,
                                 .ino = m->ino,
                                 .open = m->open != 0,
                                 .session = m->session,
                                 .length = m->length,
                                 .live = m->live,
                                 .first_page = m->first_page,
                                 .last_page = m->last_page,
                                 .encoding = m->encoding,
                                 .data = m->data,
                                 .object = m->object,
                                 .object_lost = m->object_lost != 0};
    if (err == OK)
        memcpy(out->store, m->store, strlen(m->store));
    for (size_t i = 0; err == OK && i < m->n_copies; i++) {
        const Pactfs__Chunk__Copy *copy = m->copies[i];
        out->copies[out->copy_count++] = (struct chunk_copy){
            copy->id, copy->node, copy->disk, copy->pending != 0, copy->damaged != 0};
    }
    if (err == OK && m->in_origin)
        leave_in_origin(out);
    pactfs__chunk__record__free_unpacked(m, NULL);
    return err;
}

enum err chunk_record_read(uint64_t id, const struct object_version *version, struct stamp arrival,
                           struct chunk_record *out)
{
    enum err err = chunk_record_decode(id, version->value, out);
    if (err == OK && out->encoding != CHUNK_IN_ORIGIN && stamp_compare(version->stamp, arrival) < 0)
        leave_in_origin(out);
    return err;
}

bool chunk_same_copies(const struct chunk_record *a, const struct chunk_record *b)
{
    if (a->encoding != b->encoding || a->object != b->object || a->copy_count != b->copy_count)
        return false;
    for (uint32_t i = 0; i < a->copy_count; i++) {
        const struct chunk_copy *x = &a->copies[i], *y = &b->copies[i];
        if (x->id != y->id || x->node != y->node || x->disk != y->disk || x->pending != y->pending)
            return false;
    }
    return true;
}

enum err chunk_record_get(struct store *store, uint64_t id, struct chunk_record *out)
{
    struct object_version version;
    struct stamp arrival;
    enum err err = store_arrival(store, &arrival);
    if (err == OK)
        err = store_get(store, chunk_key(CHUNK_RECORD_INO, id), STAMP_MAX, &version);
    if (err != OK)
        return err;
    return version.present ? chunk_record_read(id, &version, arrival, out) : ERR_NOENT;
}
