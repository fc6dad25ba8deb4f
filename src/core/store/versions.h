/* SPDX-License-Identifier: MIT
 *
 * versions.h: which versions behind the newest stay, and the way from one to the next. The law is
 * A7 in apply.c.
 */
#ifndef PACTFS_STORE_VERSIONS_H
#define PACTFS_STORE_VERSIONS_H

#include "core/store/index_entry.h"
#include "core/store/store.h"

/* Must a version superseded at `next` stay? When it goes, `store_lose` has to be told. */
bool store_keeps(const struct store *store, uint8_t kind, struct stamp stamp, struct stamp next);
/* May it have to stay for its number, however old it is? Only a sweep knows: numbered.c. */
bool store_may_number(const struct store *store, uint8_t kind);
/* So many numbered versions of each file stay: version_policy.last. */
uint32_t store_numbered_last(const struct store *store);
/* A version that another replaced at `next` is given up: earlier times cannot be read. */
void store_lose(struct store *store, uint8_t kind, struct stamp next);
/* Likewise, because nothing keeps it. What a state transfer has brought does not undo that. */
void store_expire(struct store *store, uint8_t kind, struct stamp next);
/* After the record that ends an adoption: see store_adopt_end_kept. */
void store_regain(struct store *store, uint64_t kept_from);
/* A hash of the versions of the object before `newest`: of those that snapshots have, and with
 * `versions` of all. 0: there are none. The work is bounded: a long history has a random hash, so
 * it differs from every other. */
uint64_t history_hash(struct store *store, const struct object_key *key, struct stamp newest,
                      bool versions);
/* For a state transfer: of the deleted objects in this range of keys, forgets each old version that
 * no listed snapshot has, even if a pin or the policy keeps it. A deletion between two versions
 * stays. store_snapshots_copied then waits for a checkpoint. */
enum err store_forget_deleted(struct store *store, struct object_key from, struct object_key to);
/* The stamp of the newest page that a block has now; ZERO if it has none. It is earlier than the
 * block's own stamp after a truncation. NOENT: there is no such block. */
enum err store_pages_written(struct store *store, const struct object_key *key, struct stamp *out);

/* The oldest version newer than `stamp`; its value is not to be used. NOENT: there is none. Takes
 * some lookups for each doubling of the number of versions between. */
enum err lookup_newer(struct store *store, const struct object_key *key, struct stamp stamp,
                      struct version *out);
/* The same with its value, for a pass over all versions up to `newest`, which is newer than
 * `stamp`: the number of lookups does not depend on how many follow. */
enum err lookup_next(struct store *store, const struct object_key *key, struct stamp stamp,
                     struct stamp newest, struct version *out);

#endif
