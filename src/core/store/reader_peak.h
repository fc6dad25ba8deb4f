/* SPDX-License-Identifier: MIT
 *
 * reader_peak.h: the most memory that one reader has needed for a store's objects, whatever the
 * scheme. The simulator checks the budget of requests with it.
 */
#ifndef PACTFS_STORE_READER_PEAK_H
#define PACTFS_STORE_READER_PEAK_H

#include <stddef.h>

struct store;

void store_note_reader(struct store *store, size_t bytes);
/* In bytes, since the store was opened. */
size_t store_reader_peak(const struct store *store);

#endif
