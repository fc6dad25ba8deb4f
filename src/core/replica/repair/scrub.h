/* SPDX-License-Identifier: MIT
 *
 * scrub.h: replicas that look whether they are whole (scrub.c), whether they have the same
 * (compare.c), and who is right when they have not (doubt.c).
 */
#ifndef PACTFS_REPLICA_REPAIR_SCRUB_H
#define PACTFS_REPLICA_REPAIR_SCRUB_H

#include "core/env/transfer.h"
#include "core/membership/view.h"
#include "core/replica/manager.h"

struct repair;

#define DOUBTS_MOST 512u /* objects in doubt at once */
#define VOTE_MOST   32u  /* of them under vote at once */

/* --- doubt.c --- */

/* What a member says of the objects under vote. */
struct ballot {
    uint32_t node;
    bool came;
    struct transfer transfer; /* of the question */
    struct stamp last;        /* it said so behind this record */
    struct store_contents votes[VOTE_MOST];
};

/* An object that is not here what it is elsewhere. */
struct wrong {
    struct object_key key;
    uint32_t from; /* who has the right one */
    struct store_contents here, there;
};

struct doubts {
    struct doubt {
        struct object_key key;
        uint32_t votes; /* so many did not settle it */
    } list[DOUBTS_MOST];
    uint32_t count;
    struct object_key voted[VOTE_MOST]; /* in order; 0: no vote is under way */
    uint32_t voted_count;
    struct ballot ballots[GROUP_MAX];
    uint32_t ballot_count, asked_times;
    uint64_t serial, asked;
    struct wrong wrongs[VOTE_MOST]; /* being fetched, all from one node */
    uint32_t wrong_count;
    bool fetching;
};

/* Puts an object in doubt; false: there are too many. */
bool doubt_add(struct repair *r, const struct object_key *key);
void doubt_asked(struct repair *r, uint32_t from, const struct message *message);
void doubt_answered(struct repair *r, uint32_t from, const struct message *message);
/* May what another gave as of its record `as_of` replace what is here? */
bool doubt_accepts(struct repair *r, const struct message_name *name, struct stamp as_of);
void doubt_tick(struct repair *r);
void doubt_stop(struct repair *r);

/* --- compare.c --- */

struct comparing {
    struct stamp lacked; /* the primary cannot give the snapshots up to this one */
    bool active, naming, seen_end;
    struct object_key from, to; /* where the next leaf begins; naming: its last key */
    uint32_t most;              /* objects in the next leaf */
    uint32_t tries;
    uint64_t asked, view; /* asked: or when data last moved for that */
    struct transfer transfer;
    struct env_timer timer;
    void (*done)(struct repair *r, enum err err);
};

/* At a backup: everything here is compared with what the primary has; what differs is put in doubt,
 * and settled. done: OK; BUSY: not a backup, or not for long enough; TIMEOUT. */
void compare_begin(struct repair *r, void (*done)(struct repair *r, enum err err));
void compare_give_leaf(struct repair *r, uint32_t from, const struct message *message);
void compare_leaf(struct repair *r, uint32_t from, const struct message *message);
void compare_names(struct repair *r, uint32_t from, const struct message *message);
void compare_tick(struct repair *r);
void compare_stop(struct repair *r);

/* --- scrub.c --- */

void scrub_stop(struct repair *r);

#endif
