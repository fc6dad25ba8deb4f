/* SPDX-License-Identifier: MIT
 *
 * vacancies.h: key ranges in which all objects are deleted, so that a scan can skip them.
 *
 * The index keeps a deletion until the cleaner has passed it (A3 of apply.c). A scan that has met
 * many notes that here, and so the next one costs only what exists or has changed since.
 *
 * Invariants
 *   VA1  No object of a vacancy is present at any timestamp from its `since` on.
 *   VA2  Vacancies do not overlap.
 *   VA3  They are a cache of bounded size: forgetting one changes no result.
 */
#ifndef PACTFS_STORE_VACANCIES_H
#define PACTFS_STORE_VACANCIES_H

#include <bsd/sys/tree.h>

#include "core/store/object.h"

struct vacancy {
    RB_ENTRY(vacancy) link;
    struct object_key from;
    uint64_t to; /* the last sub, of the same kind and inode */
    struct stamp since;
    uint64_t deletions; /* an estimate */
};

/* All zero: there are none. */
struct vacancies {
    RB_HEAD(vacancy_tree, vacancy) tree;
    uint32_t count;
};

/* The one that contains the key; or NULL. Valid until the next change. */
const struct vacancy *vacancy_at(struct vacancies *all, const struct object_key *key);
/* A scan of the newest versions has found this. Few deletions are not worth noting. */
void vacancies_add(struct vacancies *all, const struct vacancy *found);
/* For each version that enters the index. */
void vacancies_note(struct vacancies *all, const struct object_key *key, struct stamp stamp,
                    bool is_present);
void vacancies_clear(struct vacancies *all);

#endif
