/* SPDX-License-Identifier: MIT
 *
 * slot.h: a slot of the client's session (RFC 8881, section 2.10.6). It carries one request at a
 * time. Session, slot and serial identify that request, so replicas detect a retransmission.
 *
 *   FREE     -> NEW       a request takes the slot
 *   FREE     -> RESERVED  the journal names the slot for a request of the previous process
 *   RESERVED -> NEW       that request is restored
 *   RESERVED -> FREE      it never will be
 *   NEW      -> ENCODED   there is a node to send it to
 *   ENCODED  -> SENT      the transport has taken the message
 *   SENT     -> ENCODED   a reply, a refusal, a timeout, a lost connection or a new primary
 *   ENCODED  -> NEW       it starts again as another request, and replies to this one are ignored
 *   NEW, ENCODED -> FREE  the request ends
 *
 * Invariants
 *   PH1  Only slot_enter changes the phase, and only as above.
 *   PH2  A slot is *busy* in NEW, ENCODED and SENT. It has a request exactly then, and a message
 *        exactly in ENCODED and SENT. Data that a phase does not have is zero, or in the union.
 *   PH3  The totals of `struct remote` follow the phases: free_slots marks the FREE slots, busy
 *        counts the busy ones, journal.reserved the RESERVED ones, and on_way the payload of the
 *        SENT ones. The cache answers nothing while a slot is RESERVED.
 *   PH4  A reply counts only while the slot has a message, and only with its serial. It counts in
 *        ENCODED too, since an earlier attempt may be answered late.
 *   PH5  The serial changes only on the way from NEW to ENCODED, and not for an inherited request.
 *        A new session resets it, and a restored request brings its own.
 *   PH6  A message is sent again with the same bytes, unless it is encoded anew for a new view or
 *        because it is outdated (R2 of remote.h).
 *   PH7  A request that is routed to the primary stays so until it ends.
 */
#ifndef PACTFS_CLIENT_SESSION_SLOT_H
#define PACTFS_CLIENT_SESSION_SLOT_H

#include "core/client/cache/slot_cache.h"
#include "core/client/direct/direct.h"
#include "core/env/transfer.h"

#define PENDING_AT_SEVERAL UINT32_MAX

struct remote;
struct request;
struct unsent_entry;

/* A request, and when it came. */
struct asked {
    struct request *request;
    uint64_t order;
    uint64_t at_ns;
    uint64_t sequence;          /* write_back.c: its number, or 0 */
    uint64_t after;             /* the last that was answered before */
    uint64_t covers;            /* so many changes had been answered */
    bool durable;               /* it is answered when it is on the disks, with options.synced */
    bool fenced;                /* it may rest on a revoked lock, or a refused change */
    struct unsent_entry *entry; /* in the journal; or NULL */
};

enum slot_phase {
    SLOT_FREE,
    SLOT_RESERVED, /* journal/restart.c */
    SLOT_NEW,      /* it has a request, and no message yet */
    SLOT_ENCODED,  /* its message is to be sent, or sent again */
    SLOT_SENT,     /* a node has the message, and is not known to have refused or lost it */
    SLOT_PHASES
};

/* Which replicas may be asked, where the volume has a primary (routing/route_primary.c). */
enum slot_route {
    SLOT_TO_ANY, /* that the contract allows */
    SLOT_TO_PRIMARY,
    SLOT_TO_LEASED_BACKUP,  /* a read under a lease: cache/leased_reads.c */
    SLOT_TO_LEASED_PRIMARY, /* likewise, after the backup has not answered it */
};

/* What every message of the request repeats, besides the serial. */
struct slot_identity {
    struct stamp seen;     /* R4 of remote.h */
    uint64_t noted, fence; /* as in message_visit */
    bool inherited;        /* the previous process has sent it: journal/restart.c */
    bool probes;           /* it only asks whether it was made before a lapse: US5 of unstable.c */
};

struct slot_message {
    struct bytes head; /* in the slot's arena */
    struct bytes payload;
    uint64_t view; /* the number that it names */
    uint64_t sum;  /* PH6 */
    bool outdated; /* it is encoded anew before it is sent again */
};

/* The times that the request was sent. */
struct slot_attempts {
    uint32_t count;
    uint32_t to;         /* the node of the last one */
    uint64_t first_ns;   /* when the slot last left NEW */
    uint64_t moved_ns;   /* when data last moved for the request; 0: never */
    uint64_t last_ns;    /* route_any.c */
    uint32_t asked_of;   /* route_any.c: a bit for each candidate that was asked */
    uint32_t pending_at; /* NR7 of route_near.c: a node, PENDING_AT_SEVERAL, or 0 */
};

struct slot_flight {
    struct transfer transfer;
    uint64_t wait_ns;    /* for a reply, after the last progress */
    uint64_t timeout_ns; /* without a reply by then, it is late */
};

struct slot {
    enum slot_phase phase;
    union {
        struct unsent_entry *reserved; /* RESERVED */
        uint64_t not_before_ns;        /* NEW, ENCODED: when it may be sent */
        struct slot_flight flight;     /* SENT */
    };
    struct slot_message message; /* ENCODED, SENT */
    /* while it is busy */
    struct asked asked;
    bool read;       /* the request cannot change anything */
    bool held_asked; /* it was under way when the question of `holds` came */
    enum slot_route route;
    struct slot_identity identity;
    struct slot_attempts attempts;
    struct slot_direct direct;
    struct slot_cache cache; /* but `astray` outlasts the request */
    /* in every phase */
    uint64_t serial; /* of the last request that was encoded in this session */
    struct arena arena;
};

static inline bool slot_is_busy(const struct slot *slot)
{
    return slot->phase == SLOT_NEW || slot->phase == SLOT_ENCODED || slot->phase == SLOT_SENT;
}

static inline bool slot_is_unsent(const struct slot *slot)
{
    return slot->phase == SLOT_NEW || slot->phase == SLOT_ENCODED;
}

static inline bool slot_has_message(const struct slot *slot)
{
    return slot->phase == SLOT_ENCODED || slot->phase == SLOT_SENT;
}

static inline bool slot_needs_primary(const struct slot *slot)
{
    return slot->route == SLOT_TO_PRIMARY || slot->route == SLOT_TO_LEASED_PRIMARY;
}

static inline bool slot_is_leased(const struct slot *slot)
{
    return slot->route == SLOT_TO_LEASED_BACKUP || slot->route == SLOT_TO_LEASED_PRIMARY;
}

/* PH1 to PH3. Releases the data of the old phase. The caller fills in that of the new one, which is
 * zero; but NEW and ENCODED share `not_before_ns`. */
void slot_enter(struct remote *remote, struct slot *slot, enum slot_phase next);

/* SENT -> ENCODED, and may be sent at once. In other phases it does nothing. */
void slot_take_back(struct remote *remote, struct slot *slot);
/* ENCODED -> NEW. The slot is not SENT; in other phases it does nothing. */
void slot_drop_message(struct remote *remote, struct slot *slot);
/* Its message, if it has one, is encoded anew before it is sent again. */
void slot_outdate(struct slot *slot);
/* A busy slot is next sent at `at_ns`, instead of when it was due. */
void slot_defer(struct slot *slot, uint64_t at_ns);
/* PH7. The slot is busy. */
void slot_route_to_primary(struct slot *slot);

uint64_t slot_message_sum(const struct slot_message *message);
/* Asserts PH2, PH3 and PH6 for all slots. */
void slot_check_all(const struct remote *remote);

#endif
