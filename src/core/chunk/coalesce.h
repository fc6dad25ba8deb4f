/* SPDX-License-Identifier: MIT
 *
 * coalesce.h: turns the pieces of a read into few requests. Overwrites cut an extent into pieces
 * that still lie near each other in its chunk, and one request for all of them costs less than one
 * for each. It names the dead pages between them, which a chunk server then leaves out.
 */
#ifndef PACTFS_CHUNK_COALESCE_H
#define PACTFS_CHUNK_COALESCE_H

#include "core/chunk/packet.h"

/* Bytes of a chunk that a read wants. */
struct chunk_piece {
    uint64_t chunk;
    uint32_t offset, length;
    uint8_t *into;
};

/* The bytes of one request, and the pieces among them. */
struct chunk_span {
    uint64_t chunk;
    uint32_t offset, length;
    const struct chunk_piece *pieces;
    uint32_t count;
    bool bridges; /* it has bytes that no piece wants */
};

struct chunk_span_limits {
    uint32_t length; /* of a span; no piece is longer */
    uint32_t gap;    /* between two of its pieces */
};

/* By chunk and offset. */
void chunk_pieces_sort(struct chunk_piece *pieces, uint32_t count);
/* The longest span that begins with the first of these sorted pieces. */
struct chunk_span chunk_span_first(const struct chunk_piece *pieces, uint32_t count,
                                   struct chunk_span_limits limits);

/* Those of the span's pages that no piece needs. */
struct chunk_page_set chunk_span_unwanted(const struct chunk_span *span);
/* Fills the pieces from the frames of the span's pages: of all, or of all but the unwanted ones.
 * CORRUPT: the frames are not those. */
enum err chunk_span_take(const struct chunk_span *span, const uint8_t volume[16],
                         struct bytes frames);
/* Likewise from the span's verified bytes. */
void chunk_span_scatter(const struct chunk_span *span, const uint8_t *bytes);

#endif
