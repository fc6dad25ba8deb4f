/* SPDX-License-Identifier: MIT
 *
 * policy.h: which versions behind the newest a store keeps.
 */
#ifndef PACTFS_STORE_POLICY_H
#define PACTFS_STORE_POLICY_H

#include "core/base/bytes.h"
#include "core/base/stamp.h"

struct store;

/* What an inode says of the versions of its file that have numbers. */
struct store_number {
    uint64_t number; /* of the last one; 0: there is none */
    uint64_t next;   /* the inode that has taken its place; or 0 */
    bool removed;    /* it has no name any more */
};

/* Which versions behind the newest are kept. All zero: none, except those that a pin holds. */
struct version_policy {
    uint64_t keep_ns; /* a version stays readable this long after it was superseded */
    /* And of each file so many with numbers, however old they are: numbered.c. 0: none. */
    uint32_t last;
    /* False: it is no file. */
    bool (*number)(struct bytes inode, struct store_number *out);
};
#define NUMBERED_MOST 102u /* the greatest `last`, 100, and two */

/* The policy as of now. Times are nanoseconds since 1970. */
struct version_window {
    uint64_t now_ns;
    uint64_t keep_ns; /* 0: it keeps no versions */
    uint64_t from_ns; /* what was superseded until then is no longer kept for its time */
};
struct version_window store_version_window(const struct store *store);

/* The moments at which versions of this file were made that stay for their number, the latest
 * first. With a pin the file can be read there, though nothing else. */
uint32_t store_numbered(struct store *store, uint64_t ino, struct stamp out[NUMBERED_MOST]);

#endif
