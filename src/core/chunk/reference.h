/* SPDX-License-Identifier: MIT
 *
 * reference.h: the body of a request or a reply whose data travels between a client and chunk
 * servers. A *reference* says that some bytes of a read or a write lie in a chunk.
 *
 *   message            references                  payload
 *   read request       none: the client takes some
 *   its reply          any number, with copies     the other bytes, in order
 *   write request      one, without copies         the first `head` bytes, then the last ones
 *   its refusal        none; the error is AGAIN
 */
#ifndef PACTFS_CHUNK_REFERENCE_H
#define PACTFS_CHUNK_REFERENCE_H

#include "core/fs/extent.h"
#include "core/fs/fs.h"

#define CHUNK_REFERENCES_MAX (FS_IO_MAX / PAGE_BYTES + 1)

struct chunk_reference {
    uint32_t at, length; /* bytes of the operation */
    uint64_t chunk;
    uint32_t offset; /* of the first of them in the chunk */
    uint32_t copy_count;
    const struct chunk_copy *copies;
};

struct chunk_references {
    uint32_t length; /* of the whole operation: 1 to FS_IO_MAX */
    uint32_t head;   /* at most a page */
    uint32_t count;
    const struct chunk_reference *items; /* in order, within `length`; none overlaps another */
};

struct bytes chunk_references_encode(const struct chunk_references *all, struct arena *arena);
/* DECODE: not such a body, or one that breaks a limit. Its memory is the arena's. */
enum err chunk_references_decode(struct bytes body, struct arena *arena,
                                 struct chunk_references *out);

#endif
