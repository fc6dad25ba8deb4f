/* SPDX-License-Identifier: MIT
 *
 * found.c: the record of an unreadable chunk, rewritten with what search.c has found.
 */
#include <string.h>

#include "core/chunk/private.h"

/* Without copies and object. */
static struct chunk_record encoded_as(const struct chunk_record *record,
                                      enum chunk_encoding encoding)
{
    struct chunk_record out = *record;
    out.encoding = encoding;
    out.copy_count = out.data = 0;
    out.object = 0;
    out.object_lost = false;
    memset(out.store, 0, sizeof out.store);
    return out;
}

/* A full record gives up its last copy, which cannot be read. */
static bool apply_replica(const struct found_copy *found, struct chunk_record *record)
{
    INVARIANT(!found->form.data);
    if (record->encoding != CHUNK_REPLICATED)
        *record = encoded_as(record, CHUNK_REPLICATED);
    uint32_t bit = health_bit(record, &found->copy);
    record->copy_count += !bit && record->copy_count < CHUNK_COPIES_MAX;
    record->copies[bit ? (uint32_t)__builtin_ctz(bit) : record->copy_count - 1] = found->copy;
    return true;
}

/* A fragment that was not found is listed as damaged, under an id that no file has. */
static void widen(struct chunk_record *record, uint32_t count, uint32_t node)
{
    INVARIANT(count <= CHUNK_COPIES_MAX && count <= record->data + COLD_PARITY_MAX);
    for (; record->copy_count < count; record->copy_count++)
        record->copies[record->copy_count] =
            (struct chunk_copy){.id = record->copy_count + 1, .node = node, .damaged = true};
}

/* Fragments fit together if they agree on the pages and the data fragments (RS2), whichever job
 * wrote them. An outdated record may know the chunk from before its last append. */
static bool apply_code(struct chunk_keeper *k, const struct chunk_finds *finds,
                       const struct found_copy *first, struct chunk_record *record)
{
    const struct chunk_form code = first->form;
    bool same = record->encoding == CHUNK_CODED && record->data == code.data &&
                chunk_pages_over(0, record->length) == code.pages;
    struct chunk_record after = same ? *record : encoded_as(record, CHUNK_CODED);
    uint32_t readable = same ? health_of(k, record, 0).readable : 0;
    after.data = code.data;
    after.length = code.pages * PAGE_BYTES;
    INVARIANT(after.length >= record->length);
    widen(&after, code.data + 1, first->copy.node);
    for (const struct found_copy *f = first; f < finds->copies + finds->count; f++) {
        INVARIANT(f->form.fragment < CHUNK_COPIES_MAX);
        if (f->form.data != code.data || f->form.pages != code.pages ||
            (readable >> f->form.fragment & 1))
            continue;
        widen(&after, f->form.fragment + 1, f->copy.node);
        after.copies[f->form.fragment] = f->copy;
        readable |= 1u << f->form.fragment;
    }
    if (bits_in(readable) < code.data)
        return false;
    *record = after;
    return true;
}

bool found_apply(struct chunk_keeper *k, const struct chunk_finds *finds,
                 struct chunk_record *record)
{
    INVARIANT(finds->count <= FOUND_MOST && record->length > 0);
    if (finds->object) {
        *record = encoded_as(record, CHUNK_IN_S3);
        record->object = finds->object;
        memcpy(record->store, finds->store, sizeof record->store);
        return true;
    }
    for (const struct found_copy *f = finds->copies; f < finds->copies + finds->count; f++)
        if (f->form.pages * PAGE_BYTES >= record->length &&
            (f->form.data ? apply_code(k, finds, f, record) : apply_replica(f, record)))
            return true;
    return false;
}
