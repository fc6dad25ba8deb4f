/* SPDX-License-Identifier: MIT
 *
 * direct.h: the primary's part in direct I/O, by which a client exchanges file data with chunk
 * servers. The client's part is core/client/direct/direct.h.
 *
 * Definitions
 *   loan   the right of one session to append to one chunk, and to reference these bytes in writes
 *          to one file. It exists only in the primary's memory.
 *
 * Invariants
 *   L1  A chunk is lent once, when its id is stable (K1).
 *   L2  A write's reference is committed only under a loan to its session, while the chunk has the
 *       copies that were lent and none is known to be bad (K2).
 *   L3  A loan ends with the reign, when it is returned, when a disk of it is lost or drains, when
 *       a new chunk would get more copies, or after 8 failover times without a write. Until then no
 *       job works on the chunk; from then on the chunk is closed.
 *   L4  A write with a reference changes the file as the same write with all its bytes would.
 *   L5  A read's references are looked up in the turn of the loop in which it takes effect. Chunks
 *       do not change, so whenever the client fetches them it gets the bytes of that moment.
 */
#ifndef PACTFS_CHUNK_DIRECT_H
#define PACTFS_CHUNK_DIRECT_H

#include "core/chunk/reference.h"
#include "core/wire/message.h"

struct chunk_keeper;

/* Of one request. */
struct chunk_direct {
    /* A write. Of op.value only the first `head` and the last `tail` bytes are filled in. */
    uint64_t session;
    struct chunk_reference reference;
    uint32_t head, tail;
    bool refused; /* out */
    /* out, of a read */
    struct bytes references; /* encoded; empty: there are none */
    uint32_t inline_bytes;   /* that they leave for the payload */
};

/* Reads and writes of so many bytes may be direct; 0: none. `keeper` may be NULL. */
uint32_t chunk_direct_least(const struct chunk_keeper *keeper);
/* A MESSAGE_CHUNK_LOAN. */
void chunk_keeper_asked(struct chunk_keeper *keeper, uint32_t from, const struct message *message);

/* An operation that fs_apply has just carried out. */
struct chunk_operation {
    struct chunk_direct *direct;
    const struct fs_op *op;
    const struct fs_result *result;
    struct arena *arena;
};

/* Commits a write, whose whole pages become an extent. As store_commit. AGAIN with `refused`:
 * the reference is not accepted, and nothing has changed. */
enum err chunk_direct_commit(struct chunk_keeper *keeper, const struct chunk_operation *write,
                             const struct write_set *writes, struct stamp stamp);

/* Gives a read references to the bytes that healthy copies have. Returns the pieces of the others;
 * *count is their number. */
const struct fs_piece *chunk_direct_refer(struct chunk_keeper *keeper,
                                          const struct chunk_operation *read, uint32_t *count);

#endif
