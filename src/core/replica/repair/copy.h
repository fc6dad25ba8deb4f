/* SPDX-License-Identifier: MIT
 *
 * copy.h: snapshots given (donor.c) and copied (copy.c), and damage mended (mend.c).
 */
#ifndef PACTFS_REPLICA_REPAIR_COPY_H
#define PACTFS_REPLICA_REPAIR_COPY_H

#include "core/env/transfer.h"
#include "core/replica/repair/discard.h"
#include "core/store/delta.h"
#include "core/wire/message.h"

struct repair;

#define EXPORT_BYTES (128u << 10) /* of objects in one message, or one object */
#define FETCHES      8u           /* asked for at once by one that copies */

/* --- donor.c: the snapshot that one replica copies --- */

/* The objects that were sent for one question. */
struct answer {
    struct transfer transfer;
    uint64_t serial; /* 0: none */
    uint64_t bytes, omitted_bytes;
    uint32_t objects;
    bool counted; /* as progress */
};

struct donor {
    struct store_pin pin;
    struct store_tail *tail; /* holds the log behind it; or NULL */
    uint64_t used;           /* when it was last asked */
    uint64_t seen_bytes;     /* of contents that were compared, */
    uint64_t total_bytes;    /* of about so many */
    uint64_t same_bytes;     /* of those seen: they need not be copied */
    uint64_t contents_since; /* when names and attributes, which come before, were done, */
    uint64_t contents_from;  /* and what had been compared or copied then */
    uint64_t given_bytes;    /* that have arrived */
    struct answer answers[2 * FETCHES]; /* the last ones, as a ring */
    uint32_t next_answer;
    uint32_t node;
    struct donor *next;
};

/* --- copy.c: what one that joins copies --- */

/* An answer whose omitted pages are being read here. */
struct completing {
    struct store_delta delta;
    struct repair *repair; /* NULL: there is none */
    uint64_t serial;
    struct message_objects objects; /* without what it pointed to */
};

struct fetch_slot {
    struct completing completing; /* may outlast the question */
    bool busy;
    uint64_t serial, asked;
    struct message_name *names; /* as in `wanted` */
    uint32_t count, room;
    struct stamp after; /* the first name has come up to this version; or ZERO */
    bool bare;          /* of files whose bytes are not wanted here (store/elsewhere.h) */
};

struct copy {
    bool active;
    struct stamp at;
    uint32_t donor;
    struct discard discard;       /* nothing is compared while it is active */
    struct object_key leaf_from;  /* where the next unasked leaf begins */
    struct object_key leaf_begin; /* where the next one to compare does */
    bool retry;                   /* something could not be changed */
    bool leaves_done, leaves_asked;
    uint64_t asked;           /* when leaves or names were last asked for */
    struct transfer transfer; /* of the last question of any kind */
    uint64_t progressed;      /* when data last moved for it */
    struct message_leaf *leaves;
    uint32_t leaf_count, leaf_next, leaf_room;
    struct object_key names_from, names_to; /* of the leaf whose names were asked for */
    bool names_asked;
    struct message_name *wanted; /* to fetch; each with the stamp of its version here, or ZERO */
    uint32_t wanted_count, wanted_next, wanted_room;
    struct fetch_slot fetches[FETCHES];
    uint64_t serial, objects, bytes, began;
    struct stamp left_out; /* of snapshots up to this one something did not come, */
    struct stamp lacked;   /* and up to this one the donor does not have all */
    bool versions;         /* old versions are compared and copied, */
    uint64_t kept_from;    /* and all answers so far had those from this time on; or 0 */
    uint64_t declined;     /* when a donor last had nothing to give */
    struct store_sync sync;
    uint64_t unsynced; /* bytes that came since the last sync began */
    bool syncing;
};

/* --- mend.c --- */

struct mend_job {
    const struct object_key *keys; /* copied */
    uint32_t count;
    uint32_t from; /* 0: from any member, what is damaged; else what is in doubt, from this node */
    void (*done)(void *ctx, enum err err); /* once; maybe before mend_begin returns */
    void *ctx;
};

struct mending {
    bool active;
    uint32_t from; /* as in the job */
    struct object_key *keys;
    uint32_t count, batch;         /* batch: objects asked for at once */
    bool adopted;                  /* some came */
    uint64_t kept_from;            /* of this store and of all that came, as in struct copy */
    uint64_t serial, asked, since; /* asked: or when data last moved for that */
    struct transfer transfer;
    struct stamp after;  /* the first key is repaired up to this version, or ZERO, */
    uint32_t after_from; /* by this node */
    uint32_t donor_turn, tries;
    void (*done)(void *ctx, enum err err);
    void *ctx;
};

/* donor.c */
void donor_digest(struct repair *r, uint32_t from, const struct message *message);
void donor_keys(struct repair *r, uint32_t from, const struct message *message);
void donor_fetch(struct repair *r, uint32_t from, const struct message *message);
void donor_end(struct repair *r, struct donor *donor);
void donor_abandon(struct repair *r);

/* copy.c */
void copy_snapshot(struct repair *r, uint32_t from, const struct message *message);
void copy_leaves(struct repair *r, uint32_t from, const struct message *message);
void copy_names(struct repair *r, uint32_t from, const struct message *message);
void copy_objects(struct repair *r, uint32_t from, const struct message *message);
bool copy_uses_store(const struct repair *r);
void copy_free(struct repair *r);

/* mend.c */
void mend_begin(struct repair *r, const struct mend_job *job);
void mend_objects(struct repair *r, uint32_t from, const struct message *message);
void mend_tick(struct repair *r);
void mend_stop(struct repair *r); /* what was asked for ends with BUSY */
void mend_free(struct repair *r);

#endif
