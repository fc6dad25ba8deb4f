/* SPDX-License-Identifier: MIT
 *
 * slot_cache.h: what the cache notes about the request in a slot (session/slot.h).
 */
#ifndef PACTFS_CLIENT_CACHE_SLOT_CACHE_H
#define PACTFS_CLIENT_CACHE_SLOT_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#define SLOT_TOUCHED 4u

/* Whether the primary has to order a read behind this client's changes: TK4 of tokens.c. The first
 * two alternate until a replica's answer proves insufficient; then the other two follow. */
enum read_order {
    READ_UNORDERED,
    READ_ORDERED,
    READ_ORDER_DUE, /* unordered until it is next sent */
    READ_ORDERED_ALWAYS,
};

struct slot_cache {
    /* leases.c. A change is *exposed* until it ends: the cache doubts what it may write. */
    bool exposed;
    uint64_t touched[SLOT_TOUCHED]; /* those inodes */
    uint32_t touched_count;
    bool unsure; /* it may write others too; counted in leases.unsure while it is exposed */
    bool astray; /* an earlier change of the slot ended without a reply, and may still be made */
    bool followed, lacks_blocks; /* as in message_behind */
    enum read_order order;
};

#endif
