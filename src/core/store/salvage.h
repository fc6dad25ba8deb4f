/* SPDX-License-Identifier: MIT
 *
 * salvage.h: opening and reading a store in spite of damage.
 *
 * Invariants
 *   SA1  Whatever recovery skips is counted in store_losses.
 *   SA2  A page from another store is returned only if it matches this store's checksum.
 */
#ifndef PACTFS_STORE_SALVAGE_H
#define PACTFS_STORE_SALVAGE_H

#include "core/store/store.h"

/* As store_load, but it skips damaged records instead of refusing.
 *
 * With `read_only` it also accepts missing and short segments, and takes options->identity if the
 * file `format` is unreadable. INDEX then means that the stored index is unusable: call again with
 * `rebuild_index`, and an env whose index_open gives an empty index in another place. */
enum err store_load_damaged(struct env *env, const struct store_options *options,
                            struct store **out, struct store_error *error);

struct store_losses {
    uint32_t records;  /* runs of unreadable records, whose changes are absent */
    uint32_t segments; /* missing or short; the data in them is unreadable */
};
struct store_losses store_losses(const struct store *store);

/* Is the last thing in its log an object from another replica, as during a state transfer? */
bool store_is_adopting(const struct store *store);

/* Pages that `store` cannot read come from `fallback`, or from that one's fallback. Both are
 * read-only stores of one volume. Such reads block the loop. */
void store_set_fallback(struct store *store, struct store *fallback);

#endif
