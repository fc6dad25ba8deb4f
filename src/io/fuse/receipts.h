/* SPDX-License-Identifier: MIT
 *
 * receipts.h: has the kernel applied a reply yet?
 *
 * The thread that sent a request applies the reply to the kernel's caches, whenever it next runs.
 * A receipt is expected from that thread, and counts as given once the thread is known to have run.
 */
#ifndef PACTFS_IO_FUSE_RECEIPTS_H
#define PACTFS_IO_FUSE_RECEIPTS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/hash_table.h"

/* Zeroed: none is outstanding. */
struct receipts {
    struct hash_table threads;
    uint64_t last;     /* the number of the newest */
    uint32_t sweep_at; /* at this many, those of threads that have ended are removed */
};

/* Thread `who`, not 0, gets a reply in this turn of the loop. Returns the receipt's number. The two
 * questions below may be asked only after the reply was written. */
uint64_t receipt_expect(struct receipts *receipts, uint32_t who);
/* The thread has sent another request. */
void receipt_heard(struct receipts *receipts, uint32_t who);
/* Has the thread applied that reply? May read /proc. */
bool receipt_given(struct receipts *receipts, uint32_t who, uint64_t number);
/* The same of all replies up to that one. */
bool receipts_given(struct receipts *receipts, uint64_t number);
void receipts_free(struct receipts *receipts);

#endif
