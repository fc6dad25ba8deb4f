/* SPDX-License-Identifier: MIT
 *
 * touch.h: what an update reads and writes. For the files of the journal.
 */
#ifndef PACTFS_REPLICA_GOSSIP_TOUCH_H
#define PACTFS_REPLICA_GOSSIP_TOUCH_H

#include "core/replica/gossip/journal.h"

/* Hashes of names, in order; the lowest bits say how it is touched. malloc'ed. */
struct touches {
    uint64_t *list;
    uint32_t count;
};
/* Of what was read and written in the workspace. */
struct touches touches_of(struct workspace *ws, const struct write_set *writes);
/* Does it matter which of them is first? */
bool touches_meet(const struct touches *a, const struct touches *b);
/* Two Bloom filters, for who compares one set with many. */
#define TOUCH_FILTER_WORDS 128u
struct touch_filter {
    uint64_t reads[TOUCH_FILTER_WORDS], writes[TOUCH_FILTER_WORDS];
};
void touch_filter_add(struct touch_filter *filter, const struct touches *touches);
/* False: touches_meet is, for all that were added. */
bool touch_filter_may_meet(const struct touch_filter *filter, const struct touches *touches);
void touches_add(struct touches *to, const struct touches *more);
/* Does an update with these write an object of this kind and inode? */
bool touches_writes_in(const struct touches *touches, const struct object_key *range);
/* Does an update with these write the object? */
bool touches_writes(const struct touches *touches, const struct object_key *key);
/* The same in two steps, for who asks many updates. */
uint64_t touch_of(const struct object_key *key);
uint64_t touch_of_range(const struct object_key *range);
bool touches_write_name(const struct touches *touches, uint64_t name);

#endif
