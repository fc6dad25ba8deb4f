/* SPDX-License-Identifier: MIT
 *
 * ring.h: one member of a Chord ring (Stoica et al. 2001), which stores signed records. Joining,
 * stabilising and rectifying follow Zave, "Reasoning about identifier spaces: how to make Chord
 * correct" (2017).
 *
 * Zave's proof needs more members than a successor list is long, and a live member in each list.
 * Here a smaller ring lists all its members. And each member regularly looks itself up through one
 * of its contacts, which reunites rings that have split when the assumptions failed.
 *
 * Invariants
 *   RG1  A successor list is ordered clockwise from its member, without duplicates and without the
 *        member itself.
 *   RG2  A list changes only by losing a head that does not answer, or by taking over the list that
 *        a live member has just reported. A successor is never adopted on hearsay.
 *   RG3  A step is atomic: while it waits for another member's state, the member answers BUSY to
 *        requests for its own.
 *   RG4  A predecessor is replaced only by a closer one, or after it failed to answer.
 *   RG5  A member drops a record only when it expires, or after RING_REPLICAS other members, which
 *        come before it for the key, have stored it.
 *   RG6  Each task has at most one request under way.
 * Under Zave's assumptions it follows that the first live successors form one ordered ring, which
 * every member reaches. tests/unit/ring checks that after each step.
 */
#ifndef PACTFS_CORE_RING_RING_H
#define PACTFS_CORE_RING_RING_H

#include "core/base/chance.h"
#include "core/ring/lookup.h"

#define RING_FINGERS    16u
#define RING_CONTACTS   8u
#define RING_STORED     256u  /* records of one member */
#define RING_TICK_MS    250u  /* between calls of ring_tick, at most */
#define RING_TIMEOUT_MS 2000u /* for a reply */

enum ring_task { RING_STABILISING, RING_RECTIFYING, RING_EXPLORING, RING_PUBLISHING, RING_TASKS };

/* Sends a request; ring_reply follows once, and later. The pointers are valid during the call. */
typedef void ring_send(void *ctx, enum ring_task task, const struct ring_record *to,
                       const struct ring_message *request);

/* A member through which this one can join. */
struct ring_contact {
    struct ring_record record;
    bool silent;
    uint64_t silent_ms; /* since when */
};

struct ring_stored {
    struct ring_record record;
    uint64_t due_ms; /* to be stored at its owners again */
};

/* Callers may read the first fields. */
struct ring {
    struct ring_record self, predecessor; /* the predecessor may be empty */
    struct ring_record successors[RING_SUCCESSORS];
    struct ring_record fingers[RING_FINGERS]; /* i: the owner of self + 2^(63 - i), or empty */
    struct ring_contact contacts[RING_CONTACTS];
    struct ring_stored *stored;
    uint32_t successor_count, contact_count, stored_count;
    bool joined;       /* also alone, if no contact answered */
    bool reached;      /* another member has asked for this one's state */
    uint32_t replicas; /* of `self`, when it was last published */
    /* private */
    ring_send *send;
    void *ctx;
    struct chance chance;
    uint64_t now_ms;
    int64_t wall_s;
    struct ring_call {
        bool waiting;
        struct ring_record to;
    } calls[RING_TASKS];
    enum ring_step {
        RING_RESTING,
        RING_JOIN_LOOKUP,
        RING_JOIN_STATE,
        RING_FROM_SUCCESSOR,
        RING_FROM_CANDIDATE,
        RING_NOTIFYING,
        RING_PROMPTING
    } step;
    uint64_t stabilise_ms, pause_ms, explore_ms, publish_ms;
    bool prompt; /* the list has changed, and the predecessor has not been told */
    struct ring_record candidate, rival; /* for successor, and for predecessor; or empty */
    struct ring_lookup exploring, publishing;
    enum { RING_FINGER, RING_PROBE, RING_INTRODUCE } exploration;
    uint32_t finger, probed, stored_room;
    bool finger_changed, publishing_self, stored_here;
};

/* A member that joins through its contacts at the first tick. `self` is its cell's record. */
struct ring *ring_new(const struct ring_record *self, ring_send *send, void *ctx, uint64_t seed);
void ring_free(struct ring *ring); /* NULL: nothing */

/* Makes a cell a contact, if it is none. */
void ring_introduce(struct ring *ring, const struct ring_record *member);
/* The member's cell has a newer record; other records are ignored. */
void ring_renew(struct ring *ring, const struct ring_record *self);

/* Starts what is due; best called after each of the next two as well. */
void ring_tick(struct ring *ring, uint64_t now_ms, int64_t wall_s);
/* `reply` NULL: none came in time. */
void ring_reply(struct ring *ring, enum ring_task task, const struct ring_message *reply);
void ring_answer(struct ring *ring, const struct ring_message *request, struct ring_message *reply);

#endif
