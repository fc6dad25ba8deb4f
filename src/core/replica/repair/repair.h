/* SPDX-License-Identifier: MIT
 *
 * repair.h: the part of a replica manager that brings a replica up to what the others have, and
 * mends what is damaged or differs, whichever scheme the replicas follow.
 *
 *   a snapshot is given (donor.c) and copied (copy.c), by comparing hash trees; clients go first
 *   (pace.h)
 *   damaged objects are fetched anew (mend.c), found by a scrub (scrub.c)
 *   replicas compare what they hold (compare.c), and find out who is right (doubt.c)
 *
 * What the files share is in private.h.
 */
#ifndef PACTFS_REPLICA_REPAIR_H
#define PACTFS_REPLICA_REPAIR_H

#include "core/replica/clients/clients.h"
#include "core/replica/group.h"

struct rate_limit;
struct repair;

/* What it asks of the scheme; beside group_ops. */
struct repair_ops {
    bool (*takes_part)(const struct group *group); /* a member, that has what is committed */
    bool (*gives)(const struct group *group);      /* copies to others; NULL: who leads does */
    /* False: this member votes, and has no data. */
    bool (*has_copy)(const struct group *group, uint32_t node);
    /* May a snapshot be copied from this node? */
    bool (*may_copy_from)(const struct group *group, uint32_t node);
    /* Sends this member what it has not been sent yet; false: it cannot take all now. */
    bool (*sent_all)(struct group *group, uint32_t node);
    bool (*gives_log)(const struct group *group); /* to a replica that has been away */
    /* Will this node apply the records behind a snapshot before it uses its copy? NULL: no. */
    bool (*replays_log)(const struct group *group, uint32_t node);
    /* It asked for something, and was given so much; 0: nothing yet. */
    void (*gave)(struct group *group, uint32_t node, uint64_t bytes, uint32_t objects);
    void (*adopted)(struct group *group); /* something came from others: it is to be durable */
    /* The store is, or is not any more, the volume as it was at its last stamp. */
    void (*set_whole)(struct group *group, bool whole);
    void (*copied)(struct group *group); /* all of a snapshot: the store is whole again */
};

struct repair_options {
    const struct repair_ops *ops;
    struct group *group; /* all of these outlive it */
    struct env *env;
    struct store *store;
    const struct timing *timing;
    const struct clients *clients; /* that go first */
    struct rate_limit *rate;       /* of what replicas are given; outlives it; or NULL */
    bool hoards;                   /* the store is an offline client's, and may lack snapshots */
};

/* Never NULL. */
struct repair *repair_new(const struct repair_options *options);
void repair_stop(struct repair *r); /* before free: what is under way ends with BUSY */
void repair_free(struct repair *r);
void repair_abandon(struct repair *r); /* as if the process had died */
void repair_tick(struct repair *r);
/* False: it is no message of repair. */
bool repair_deliver(struct repair *r, uint32_t from, const struct message *message);
bool repair_busy(const struct repair *r); /* the store works for it */

/* --- one that joins: donor.c --- */

/* Offers it the volume as it is now; false: not now. */
bool repair_offer(struct repair *r, uint32_t node);
void repair_withdraw(struct repair *r, uint32_t node);
/* Its offer stops holding the log if more than `bytes` have followed the snapshot. */
void repair_limit_log(struct repair *r, uint32_t node, uint64_t bytes);
/* The node is whole at `last`. Withdraws an offer that it has copied, or that holds no log. */
void repair_withdraw_stale(struct repair *r, uint32_t node, struct stamp last);
bool repair_offers(const struct repair *r, uint32_t node);
/* Of one that is offered it: for how long it has asked for nothing. */
uint64_t repair_unused_ns(const struct repair *r, uint32_t node);
/* `left` bytes take as long as `done` took in `passed_ns`, in proportion; UINT64_MAX: not known. */
static inline uint64_t repair_estimate(uint64_t done, uint64_t left, uint64_t passed_ns)
{
    return done ? passed_ns / 1024 * (left / 1024) / (done / 1024 + 1) * 1024 : UINT64_MAX;
}
/* Likewise: how long the rest of it will take; UINT64_MAX: not known. */
uint64_t repair_left_ns(const struct repair *r, uint32_t node);

/* --- being one that joins: copy.c --- */

bool repair_copies(const struct repair *r);
void repair_copy_tick(struct repair *r);
void repair_copy_stop(struct repair *r);

/* --- what is damaged, or differs --- */

/* See rm_ops. */
void repair_scrub(struct repair *r, struct rm_scrub *scrub);
/* The same where others mend, or nobody does: it only verifies, and says which objects are damaged.
 * With scrub->then, that goes on, also after an error; it ends with scrub_finish, which gives up
 * damaged places. */
void scrub_verify(struct store *store, struct rm_scrub *scrub);
void scrub_finish(struct store *store, struct rm_scrub *scrub);
/* Fetches anew what is damaged here: `keys` that scrub found. done once: OK when all came; TIMEOUT:
 * the others could not give the rest; BUSY: not a member now, or at it already. */
void repair_mend(struct repair *r, const struct object_key *keys, uint32_t count, rm_done *done,
                 void *ctx);
void repair_status(const struct repair *r, struct rm_status *out); /* its part of it */

#endif
