/* SPDX-License-Identifier: MIT
 *
 * id_set.h: an ordered set of chunk ids, in little more than their own 8 bytes. It is a sorted list
 * of sorted pages, so no call moves much memory, however large the set is.
 *
 * Invariants
 *   IS1  No page is empty, and each id of a page is less than those of the next.
 *   IS2  A removal joins neighbouring pages that would fill at most half of one.
 */
#ifndef PACTFS_CHUNK_ID_SET_H
#define PACTFS_CHUNK_ID_SET_H

#include <stdint.h>

#define ID_NONE UINT64_MAX

/* Zero at first. */
struct id_set {
    struct id_page **pages;
    uint32_t count, room;
};

/* These do nothing if the id is there already / is not there. */
void id_set_add(struct id_set *set, uint64_t id);
void id_set_remove(struct id_set *set, uint64_t id);
/* The least id from `from` on, or ID_NONE. */
uint64_t id_set_next(const struct id_set *set, uint64_t from);
/* Frees its memory; it is empty then. */
void id_set_clear(struct id_set *set);

#endif
