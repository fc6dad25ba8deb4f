/* SPDX-License-Identifier: MIT
 *
 * delta.h: an export without the pages that its receiver probably has.
 *
 * The receiver names the stamp of its own version of each block. The export omits the pages that
 * were last written up to then (export.c), and the receiver fills them in from its store.
 *
 * Invariants
 *   DL1  The stamps are only a guess: the receiver's version may stem from commits that were given
 *        up. The completed payload counts only if it has the hash of the exporter's.
 *   DL2  The head is that of a whole export, so what is adopted is the same record (replicate.h,
 *        T2).
 */
#ifndef PACTFS_STORE_DELTA_H
#define PACTFS_STORE_DELTA_H

#include "core/store/replicate.h"

struct store_delta {
    void (*done)(struct store_delta *delta); /* once, on the loop, unless it finished at once */
    /* out */
    enum err err; /* OK; DECODE, LIMIT; anything else: the whole export has to be asked for */
    struct store_shipped whole; /* until store_delta_free */
    void *impl;
};
/* Completes `sent`; it and `omitted` are needed only during the call. True: finished at once. */
bool store_delta_complete(struct store *store, struct store_delta *delta,
                          const struct store_shipped *sent, const struct omitted_pages *omitted);
/* When it has finished, or the store is abandoned. */
void store_delta_free(struct store_delta *delta);

/* --- for export.c --- */

uint64_t delta_hash(struct bytes payload);

#endif
