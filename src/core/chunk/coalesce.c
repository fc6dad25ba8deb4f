/* SPDX-License-Identifier: MIT
 *
 * coalesce.c: see coalesce.h.
 */
#include "core/chunk/coalesce.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

static int by_place(const void *a, const void *b)
{
    const struct chunk_piece *x = a, *y = b;
    if (x->chunk != y->chunk)
        return x->chunk < y->chunk ? -1 : 1;
    if (x->offset != y->offset)
        return x->offset < y->offset ? -1 : 1;
    return x->length < y->length ? -1 : x->length > y->length;
}

void chunk_pieces_sort(struct chunk_piece *pieces, uint32_t count)
{
    if (count > 1)
        qsort(pieces, count, sizeof *pieces, by_place);
}

/* Pieces may overlap: a file can have the same bytes of a chunk twice. */
struct chunk_span chunk_span_first(const struct chunk_piece *pieces, uint32_t count,
                                   struct chunk_span_limits limits)
{
    INVARIANT(count > 0 && pieces->length > 0 && pieces->length <= limits.length);
    struct chunk_span span = {pieces->chunk, pieces->offset, pieces->length, pieces, 1, false};
    for (; span.count < count && pieces[span.count].chunk == span.chunk; span.count++) {
        const struct chunk_piece *next = &pieces[span.count];
        INVARIANT(next->offset >= span.offset);
        uint32_t from = next->offset - span.offset, to = from + next->length;
        if (from > span.length + limits.gap || to > limits.length)
            break;
        span.bridges |= from > span.length;
        span.length = to > span.length ? to : span.length;
    }
    return span;
}

static uint32_t first_page_in(const struct chunk_span *span, const struct chunk_piece *piece)
{
    return piece->offset / PAGE_BYTES - span->offset / PAGE_BYTES;
}

struct chunk_page_set chunk_span_unwanted(const struct chunk_span *span)
{
    struct chunk_page_set set = {{0}};
    uint32_t end = 0; /* of the pages of the pieces so far */
    INVARIANT(chunk_pages_over(span->offset, span->length) <= CHUNK_IO_PAGES);
    for (const struct chunk_piece *piece = span->pieces; piece < span->pieces + span->count;
         piece++) {
        const uint32_t first = first_page_in(span, piece);
        const uint32_t behind = first + chunk_pages_over(piece->offset, piece->length);
        for (; end < first; end++)
            set.bits[end / 8] |= (uint8_t)(1u << end % 8);
        end = behind > end ? behind : end;
    }
    return set;
}

enum err chunk_span_take(const struct chunk_span *span, const uint8_t volume[16],
                         struct bytes frames)
{
    const uint32_t pages = chunk_pages_over(span->offset, span->length);
    const bool has_all = frames.len == (size_t)pages * CHUNK_FRAME;
    const struct chunk_page_set absent =
        has_all ? (struct chunk_page_set){{0}} : chunk_span_unwanted(span);
    uint32_t page = 0, frame = 0;
    enum err err = OK;
    for (uint32_t i = 0; i < span->count && err == OK; i++) {
        const struct chunk_piece *piece = &span->pieces[i];
        const struct chunk_place place = {volume, span->chunk, piece->offset / PAGE_BYTES};
        for (; page < first_page_in(span, piece); page++)
            frame += has_all || !chunk_page_set_has(&absent, page);
        const size_t at = (size_t)frame * CHUNK_FRAME;
        const size_t len = (size_t)chunk_pages_over(piece->offset, piece->length) * CHUNK_FRAME;
        if (at + len > frames.len)
            return ERR_CORRUPT;
        err = chunk_frames_take(&place, (struct bytes){frames.data + at, len}, piece->offset,
                                piece->length, piece->into);
    }
    return err;
}

void chunk_span_scatter(const struct chunk_span *span, const uint8_t *bytes)
{
    for (uint32_t i = 0; i < span->count; i++) {
        const struct chunk_piece *piece = &span->pieces[i];
        memcpy(piece->into, bytes + (piece->offset - span->offset), piece->length);
    }
}
