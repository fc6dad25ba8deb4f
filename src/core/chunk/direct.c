/* SPDX-License-Identifier: MIT
 *
 * direct.c: see direct.h. The file service knows nothing of references: a write runs as any other,
 * and its write set is translated here. A read's pieces are, likewise.
 */
#include "core/chunk/direct.h"

#include "core/chunk/private.h"

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* --- a write --- */

/* Its whole pages. False: the reference lacks some of them, or the payload some other byte. */
static bool find_extent(const struct chunk_operation *write, struct extent *out)
{
    const struct chunk_direct *direct = write->direct;
    const struct chunk_reference *reference = &direct->reference;
    uint64_t length = write->op->value.len;
    if (write->result->length != length)
        return false;
    uint64_t offset =
        write->op->flags & FS_WRITE_APPEND ? write->result->attr.size - length : write->op->offset;
    uint64_t head = (PAGE_BYTES - offset % PAGE_BYTES) % PAGE_BYTES;
    uint64_t tail = (offset + length) % PAGE_BYTES;
    if (head + PAGE_BYTES + tail > length || head > direct->head || tail > direct->tail ||
        head < reference->at || length - tail > reference->at + reference->length)
        return false;
    *out = (struct extent){.ino = write->op->ino,
                           .first = (offset + head) / PAGE_BYTES,
                           .pages = (uint32_t)((length - head - tail) / PAGE_BYTES),
                           .offset = reference->offset + (uint32_t)head - reference->at,
                           .chunk = reference->chunk};
    return true;
}

/* L4. The pages of the extent become holes, for the log and for older extents. A run of pages
 * begins in the extent or lies outside it, and only a partial page follows the extent. */
static void punch_out(struct chunk_writes *out, struct write write, const struct extent *extent)
{
    uint64_t first = write.key.sub * BLOCK_PAGES + write.first_page;
    if (write.key.kind != OBJECT_BLOCK || first >= extent_end(extent) ||
        first + write.pages <= extent->first) {
        INVARIANT(write.key.kind != OBJECT_BLOCK || write.pages == 1);
        chunk_writes_add(out, write);
        return;
    }
    uint32_t pages = (uint32_t)least(write.pages, extent_end(extent) - first);
    size_t bytes = (size_t)pages * PAGE_BYTES;
    INVARIANT(write.action == WRITE_PAGES && first >= extent->first && write.pages <= pages + 1);
    if (!MUTANT(chunk_write_leaves_log_pages))
        chunk_writes_add(out, (struct write){.action = WRITE_PUNCH,
                                             .key = write.key,
                                             .first_page = write.first_page,
                                             .pages = pages});
    if (pages == write.pages)
        return;
    write.first_page += pages;
    write.pages = 1;
    write.value = (struct bytes){write.value.data + bytes, write.value.len - bytes};
    chunk_writes_add(out, write);
}

/* A write set has one write for a key: those of the new extent and of its chunk are left out.
 * *record gets what they have released. */
static enum err keep_others(struct chunk_writes *out, const struct write_set *accounted,
                            const struct extent *extent, struct chunk_record *record)
{
    const struct object_key own = key_extent(extent->ino, extent_end(extent) - 1);
    enum err err = OK;
    for (size_t i = 0; i < accounted->count && err == OK; i++) {
        const struct write *write = &accounted->items[i];
        if (object_key_equal(&write->key, &own))
            INVARIANT(write->action == WRITE_DELETE);
        else if (!object_is_of_chunk(&write->key) || write->key.sub != extent->chunk)
            chunk_writes_add(out, *write);
        else if (write->key.ino == CHUNK_RECORD_INO)
            err = chunk_record_decode(extent->chunk, write->value, record);
    }
    return err;
}

/* Joins the extent to the one before it, if they are contiguous in the chunk. */
static void join(struct store *store, struct chunk_writes *out, struct extent *extent)
{
    const struct object_key key = key_extent(extent->ino, extent->first - 1);
    struct object_version version;
    struct extent before;
    INVARIANT(extent->first > 0);
    if (store_get(store, key, STAMP_MAX, &version) != OK || !version.present ||
        extent_decode(&key, version.value, &before) != OK || before.chunk != extent->chunk ||
        before.offset + before.pages * PAGE_BYTES != extent->offset)
        return;
    chunk_writes_delete(out, key);
    extent->first = before.first;
    extent->offset = before.offset;
    extent->pages += before.pages;
}

/* False: the client has referenced some bytes twice. */
static bool add_to_record(struct chunk_record *record, const struct extent *extent)
{
    uint32_t end = (extent->offset + PAGE_BYTES - 1) / PAGE_BYTES + extent->pages;
    record->first_page = record->length ? least(record->first_page, extent->first) : extent->first;
    record->last_page = most(record->last_page, extent_end(extent) - 1);
    record->length = (uint32_t)most(record->length, (uint64_t)end * PAGE_BYTES);
    record->live += extent->pages;
    record->open = false;
    record->session = 0;
    return record->live <= record->length / PAGE_BYTES;
}

static enum err refuse(const struct chunk_operation *write)
{
    write->direct->refused = true;
    return ERR_AGAIN;
}

enum err chunk_direct_commit(struct chunk_keeper *k, const struct chunk_operation *write,
                             const struct write_set *writes, struct stamp stamp)
{
    struct store *store = k->options.store;
    struct chunk_writes logged = {.arena = write->arena}, all = {.arena = write->arena};
    struct chunk_record before, after;
    struct write_set accounted;
    struct extent extent;
    keeper_follow_reign(k);
    if (!find_extent(write, &extent) || chunk_record_get(store, extent.chunk, &before) != OK ||
        before.ino != extent.ino || !loans_admit(k, &before, write->direct->session))
        return refuse(write);
    for (size_t i = 0; i < writes->count; i++)
        punch_out(&logged, writes->items[i], &extent);
    after = before;
    enum err err = chunk_account(store, &logged.set, write->arena, &accounted);
    if (err == OK)
        err = keep_others(&all, &accounted, &extent, &after);
    if (err != OK)
        return err;
    if (!add_to_record(&after, &extent))
        return refuse(write);
    /* An unaligned write has changed the page before. */
    if (extent.first && !(write->op->flags & FS_WRITE_APPEND) &&
        write->op->offset % PAGE_BYTES == 0)
        join(store, &all, &extent);
    extent.written = stamp;
    chunk_writes_extent(&all, &extent);
    chunk_writes_record(&all, &before, &after);
    chunk_keeper_note(k, &logged.set);
    err = chunk_keeper_commit(k, &all.set, stamp, false);
    if (err != OK)
        return err;
    census_resize(k, after.id, after.length - before.length);
    loans_note_length(k, &after);
    return OK;
}

/* --- a read --- */

struct referring {
    uint64_t from, to; /* bytes of the file */
    struct chunk_reference items[CHUNK_REFERENCES_MAX];
    uint32_t count;
};

static bool note_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct referring *r = ctx;
    uint64_t first = extent->first * PAGE_BYTES;
    uint64_t from = most(first, r->from), to = least(extent_end(extent) * PAGE_BYTES, r->to);
    (void)stamp;
    if (r->count) /* extents that overlap are for the structural check to report */
        from = most(from, r->from + r->items[r->count - 1].at + r->items[r->count - 1].length);
    if (from < to)
        r->items[r->count++] =
            (struct chunk_reference){.at = (uint32_t)(from - r->from),
                                     .length = (uint32_t)(to - from),
                                     .chunk = extent->chunk,
                                     .offset = extent->offset + (uint32_t)(from - first)};
    return r->count < CHUNK_REFERENCES_MAX;
}

/* False: the primary reads it, because it is cold or has no healthy copy. */
static bool name_copies(struct chunk_keeper *k, struct chunk_reference *reference,
                        struct arena *arena)
{
    struct chunk_record record;
    if (chunk_record_get(k->options.store, reference->chunk, &record) != OK ||
        record.encoding != CHUNK_REPLICATED)
        return false;
    struct chunk_copy *copies = ARENA_ARRAY(arena, struct chunk_copy, record.copy_count);
    for (const struct chunk_copy *copy = record.copies; copy < record.copies + record.copy_count;
         copy++)
        if (!copy->pending && !copy->damaged && keeper_disk(k, copy)->reach == DISK_UP)
            copies[reference->copy_count++] = *copy;
    reference->copies = copies;
    return reference->copy_count > 0;
}

/* An aged file has many references to each chunk. */
static bool repeat_copies(const struct chunk_references *named, struct chunk_reference *reference)
{
    for (uint32_t i = named->count; i-- > 0;)
        if (named->items[i].chunk == reference->chunk) {
            reference->copies = named->items[i].copies;
            reference->copy_count = named->items[i].copy_count;
            return true;
        }
    return false;
}

/* The parts of the pieces that no reference covers. */
static uint32_t other_pieces(const struct fs_result *result, const struct chunk_references *all,
                             struct fs_piece *out)
{
    uint32_t count = 0, start = 0, next = 0;
    for (uint32_t i = 0; i < result->piece_count; start += result->pieces[i++].length) {
        const struct fs_piece *piece = &result->pieces[i];
        INVARIANT(piece->type != FS_PIECE_MEMORY); /* only transactions have such */
        for (uint32_t at = start, end = start + piece->length, to; at < end; at = to) {
            const struct chunk_reference *r = next < all->count ? &all->items[next] : NULL;
            if (r && r->at <= at) {
                to = (uint32_t)least(end, r->at + r->length);
                next += to == r->at + r->length;
                continue;
            }
            to = r ? (uint32_t)least(end, r->at) : end;
            out[count] = *piece;
            out[count].offset += at - start;
            out[count++].length = to - at;
        }
    }
    return count;
}

/* L5 */
const struct fs_piece *chunk_direct_refer(struct chunk_keeper *k,
                                          const struct chunk_operation *read, uint32_t *count)
{
    const struct fs_result *result = read->result;
    struct referring *r = ARENA_NEW(read->arena, struct referring);
    struct chunk_references all = {.length = (uint32_t)result->length, .items = r->items};
    struct chunk_direct *direct = read->direct;
    INVARIANT(result->length > 0 && result->length <= FS_IO_MAX);
    r->from = read->op->offset;
    r->to = r->from + result->length;
    struct extent_range range = {read->op->ino, r->from / PAGE_BYTES, (r->to - 1) / PAGE_BYTES,
                                 STAMP_MAX};
    if (extents_scan(k->options.store, &range, note_extent, r) != OK)
        r->count = 0; /* the ordinary read reports it */
    direct->inline_bytes = all.length;
    for (uint32_t i = 0; i < r->count; i++)
        if (repeat_copies(&all, &r->items[i]) || name_copies(k, &r->items[i], read->arena)) {
            direct->inline_bytes -= r->items[i].length;
            r->items[all.count++] = r->items[i];
        }
    if (all.count)
        direct->references = chunk_references_encode(&all, read->arena);
    struct fs_piece *pieces =
        ARENA_ARRAY(read->arena, struct fs_piece, result->piece_count + all.count);
    *count = other_pieces(result, &all, pieces);
    return pieces;
}
