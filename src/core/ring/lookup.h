/* SPDX-License-Identifier: MIT
 *
 * lookup.h: Chord's iterative lookup, for members and clients. It finds the last live member before
 * a key, whose successors own the key, and then reads or writes the record there. The caller sends
 * each request, and passes on the reply.
 *
 * Invariants
 *   RL1  Each member that is asked for the way is closer to the key than all that have answered,
 *        and at most RING_QUERIES are asked. So a lookup ends, whatever members say.
 *   RL2  The result is a record with the key, and the one with the highest number among those
 *        seen. A member can withhold it, but cannot substitute another.
 */
#ifndef PACTFS_CORE_RING_LOOKUP_H
#define PACTFS_CORE_RING_LOOKUP_H

#include "core/ring/message.h"

#define RING_REPLICAS   3u /* members that store a record */
#define RING_CANDIDATES 12u
#define RING_QUERIES    48u

struct ring_lookup {
    enum ring_kind goal; /* RING_FIND, RING_GET or RING_PUT */
    uint64_t key;
    struct ring_record record;      /* PUT: to be stored; GET: the result so far, or empty */
    struct ring_record predecessor; /* the closest member that has answered, or empty */
    /* The members from the key on, as `predecessor` knows them. */
    struct ring_record owners[RING_SUCCESSORS];
    uint32_t owner_count;
    uint32_t hops;     /* FIND requests */
    uint32_t replicas; /* owners that have answered the GET or PUT */
    /* private */
    struct ring_record candidates[RING_CANDIDATES], asked;
    uint32_t candidate_count, owners_asked, skipped_count;
    uint64_t skipped[RING_QUERIES + 1];
};

void ring_lookup_begin(struct ring_lookup *lookup, enum ring_kind goal, uint64_t key);
/* This member is neither asked nor among the owners. Once at most, before any is added. */
void ring_lookup_skip(struct ring_lookup *lookup, uint64_t member);
/* A member at which the lookup may start. */
void ring_lookup_add(struct ring_lookup *lookup, const struct ring_record *member);
/* Starts at a member whose reply to FIND is at hand. */
void ring_lookup_add_reply(struct ring_lookup *lookup, const struct ring_record *member,
                           const struct ring_message *reply);

/* The member to which `request` goes next; NULL: the lookup has ended. */
const struct ring_record *ring_lookup_next(struct ring_lookup *lookup,
                                           struct ring_message *request);
/* Its reply; NULL: there was none. */
void ring_lookup_reply(struct ring_lookup *lookup, const struct ring_message *reply);

#endif
