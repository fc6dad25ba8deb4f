/* SPDX-License-Identifier: MIT
 *
 * log_return.h: when a volume's return to data = log begins and ends. The primary moves the data
 * (core/chunk/returning.h), and the volume's record has the state (core/contract/returning.h).
 *
 * Invariants
 *   RN1  A return begins only if every replica has answered, and has space for the data. All
 *        nodes must know the record's field: an older one would drop it.
 *   RN2  Only the primary's node ends it, when its keeper says so, and if neither the record nor
 *        the view has changed since.
 *   RN3  If a primary has chunks nevertheless, as after a rescue, the return begins again.
 */
#ifndef PACTFS_CORE_CELL_LOG_RETURN_H
#define PACTFS_CORE_CELL_LOG_RETURN_H

#include "core/cell/plane.h"
#include "core/chunk/returning.h"

static inline bool cell_returns(const struct cell_volume *volume)
{
    return cell_has_chunks(volume) && volume->record.returns_to_log;
}

/* Would the contract `text`, which may be NULL, begin a return? *after then has it. */
bool log_return_begins(const struct cell_volume *volume, const char *text, struct contract *after);

/* What the primary has counted. */
struct return_data {
    struct chunk_tally tally;
    uint64_t log_bytes;
    bool keeps_chunks; /* for snapshots or versions */
};

struct return_replica {
    const char *name; /* of its node */
    bool answers, is_open;
    uint64_t available, chunk_bytes; /* in its home */
};

/* RN1; with a sentence. `size_bytes` is that of the new contract. */
enum err log_return_check_size(const struct return_data *data, uint64_t size_bytes,
                               struct store_error *why);
enum err log_return_check_replica(const struct return_data *data,
                                  const struct return_replica *replica, struct store_error *why);

#endif
