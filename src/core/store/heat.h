/* SPDX-License-Identifier: MIT
 *
 * heat.h: how long the cleaner lets a segment age (Rosenblum and Ousterhout 1992, section 3.5).
 *
 * Where pages were overwritten, their neighbours are likely to follow. Copying those is wasted, so
 * a disk with free space is better used for waiting.
 *
 * Definitions
 *   age       of a segment: the time since a page in it was last overwritten
 *   patience  the age from which a half-dead segment is cleaned
 *
 * Invariants
 *   HT1  A segment waits until its age is the patience times the bytes that cleaning copies for
 *        each byte that it frees.
 *   HT2  The patience falls with the free space. It is 0 when the dead bytes reach a quarter of
 *        that, when space is short, and in a volume with a size.
 *   HT3  A segment does not wait if deletions alone make it worth cleaning, or if it is cheap to
 *        clean.
 *   HT4  Heat is a hint in memory. After a start no segment waits.
 */
#ifndef PACTFS_STORE_HEAT_H
#define PACTFS_STORE_HEAT_H

#include "core/store/store_private.h"

/* The entry replaces these pages of its block. */
void heat_note(struct store *store, const struct entry *entry, const struct page *pages,
               uint32_t count);
/* HT2, in nanoseconds, by the free space at the last space_look. */
uint64_t heat_patience(const struct store *store);
/* Likewise, whether or not the volume has a size: may the cleaner copy more than it must? */
bool heat_has_room(const struct store *store);
/* HT1: the time on the monotonic clock until which the segment waits; 0: it does not. */
uint64_t heat_waits_until(const struct segment *segment, uint64_t patience);
/* Has nothing in it been overwritten for a minute? */
bool heat_is_cold(const struct segment *segment, uint64_t now);

#endif
