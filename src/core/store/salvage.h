/* SPDX-License-Identifier: MIT
 *
 * salvage.h: opening, reading and copying a store in spite of damage.
 *
 * Invariants
 *   SA1  Whatever recovery skips is counted in store_losses.
 *   SA2  A page from another store is returned only if it matches this store's checksum.
 *   SA3  A *lost* page is one that the source of a copy could not read. It is stored as a page that
 *        is elsewhere (elsewhere.h). Reading it answers DAMAGED_RECORD, and scrub reports it.
 */
#ifndef PACTFS_STORE_SALVAGE_H
#define PACTFS_STORE_SALVAGE_H

#include "core/store/replicate.h"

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

/* From now on the store stops at the first damage in its index, and calls damaged(ctx) once, from
 * inside whichever call meets it. No result is reliable from then on, that call's included. The
 * owner closes the store, and opens it with `rebuild_index`. */
void store_on_index_damage(struct store *store, void (*damaged)(void *ctx), void *ctx);
bool store_index_is_damaged(const struct store *store);

/* As store_export, but unreadable pages are given as lost. Slow: it reads page by page. */
bool store_export_readable(struct store *store, struct store_export *export);
/* As store_adopt, of such an export. */
enum err store_adopt_lost(struct store *store, const struct store_shipped *shipped);
/* Likewise, but for each lost page it keeps its own of the same version, which it reads at once.
 * CORRUPT: that is unreadable too, and nothing has changed. */
enum err store_adopt_merged(struct store *store, const struct store_shipped *shipped);
/* Repairs the versions in this export of one object, or in this part of it, and keeps all others.
 * It reads their pages at once. CORRUPT: both sides lack a page, and nothing has changed. */
enum err store_patch(struct store *store, const struct store_shipped *shipped);

#endif
