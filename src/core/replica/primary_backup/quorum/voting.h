/* SPDX-License-Identifier: MIT
 *
 * voting.h: copies that vote on who is the primary, and on what is committed. What they share with
 * other volumes (the log to the others, repair, clients) is in replica/primary_backup. The law is
 * in voting.c.
 */
#ifndef PACTFS_REPLICA_VOTING_VOTING_H
#define PACTFS_REPLICA_VOTING_VOTING_H

#include "core/replica/primary_backup/quorum/votes.h"
#include "core/replica/primary_backup/state.h"

#define HASTY_MOST   2u   /* so that a primary is replaced within timing.failover */
#define HASTY_FOR    120u /* times timing.failover */
#define BACKOFF_MOST 5u   /* doublings of the election timeout */

/* What the log says of those who vote: an object of the volume, written anew in each view. */
struct poll {
    uint64_t view; /* that made the last record of this log */
    uint32_t primary;
    struct seats seats;
    struct seats before; /* count 0, or who has to agree, too, until `seats` is committed */
    struct stamp at;     /* the record that says so */
};

/* The leases of clients that may be in force: see inherit.c. */
struct inherit {
    uint64_t view, serial; /* of the newest heartbeat that was answered */
    uint64_t voted_in;     /* the latest view in which it may have voted for another */
    uint64_t joint_until;  /* as primary: VI5 */
};

/* abstain.c */
struct abstention {
    uint64_t since;        /* when it was last fenced */
    struct stamp owed;     /* the end of the primary's log, as first heard since, */
    uint64_t owed_in;      /* in this view; 0: not yet. The next view may lack that record */
    uint64_t ticked;       /* p->ticked has already advanced when abstain_tick runs */
    uint64_t checks_until; /* VA2 */
    uint64_t read_for;     /* the value of checks_until when the read began */
    uint64_t next_read;
    uint64_t starts_until;              /* VA3 */
    uint32_t met[GROUP_MAX], met_count; /* the nodes that it has heard since it started */
    bool reading;
    struct registry_read read;
};

struct votes {
    struct abstention abstention;
    struct primary *primary;
    struct promise promise; /* on the disk here, in the note */
    uint64_t life;          /* of this store, likewise */
    struct poll poll;       /* as the log here has it */
    struct stamp begun;     /* the first record of `poll.view`, as far as it is known */

    struct inherit inherit;

    /* see rescue.c */
    uint64_t lapse;      /* the latest that was heard of; 0: none */
    bool rescues;        /* this replica is to go on alone */
    struct seats former; /* before it did: each comes back as what it was */

    /* as witness: see witness.c */
    bool witness;
    struct tip seen;    /* how far the log goes */
    struct stamp noted; /* the record here that says so */

    /* as candidate */
    uint64_t heard_of;   /* the greatest number of a view that anybody has promised */
    uint64_t stands_for; /* this view */
    bool promised;       /* it has the others' word that they would vote, and votes for itself */

    uint64_t ballot;  /* the view in which it voted last */
    uint32_t ballots; /* views in which it has voted since it last had a working primary: VE5 */

    /* Suspicions that were wrong, as far as they are not forgotten: see votes_patience. */
    uint32_t hasty;
    uint64_t hasty_until; /* one is forgotten then */
    uint64_t deaf_at;     /* it heard nobody, and gave way; 0: or their answers came after all */
    uint32_t replaced;    /* the primary before this one, which was silent; 0: it had resigned */

    /* to a candidate */
    struct store_sync sync; /* of a promise */
    bool syncing;
    uint32_t answer_to;      /* 0: to nobody: it is its own */
    struct message asked_by; /* without what it points to */
    struct {                 /* the records that a candidate was sent last: VE4 */
        uint32_t to;
        uint64_t view, at;
        struct log_pos last;
    } given;

    /* as primary */
    uint64_t asked;         /* when all were last asked whether it still is */
    uint64_t measured_from; /* until the answers to that question have come */
    bool measures;
    uint32_t answer_us;            /* so long others take to answer this primary; 0: not measured */
    uint32_t rounds;               /* that were measured in this term */
    uint64_t requests, busy_at;    /* of clients, and when there was a new one */
    uint64_t wanted;               /* as backup: a client asks for the primary since */
    uint64_t passed_at;            /* as primary: it let the voters go last; VN2 */
    uint64_t held_until;           /* as backup: it votes for nobody else before; VN2 */
    struct registry_change change; /* the registry is told of the view */
    struct view published, publishes; /* as the registry has it; as it is being told */
    uint64_t publish_next;
    bool publishing;
};

/* The replica in that seat, as this one sees it; NULL: it is this one, or was never heard of. */
static inline const struct peer *seat_peer(const struct primary *p, const struct seat *seat)
{
    return peer_find(p, seat->node);
}

/* --- poll.c: who votes --- */

#define POLL_BYTES 1024u
struct bytes poll_encode(const struct poll *poll, uint8_t into[POLL_BYTES]);
/* DECODE: not what a poll was written as. */
enum err poll_decode(struct bytes bytes, struct poll *out);
void poll_load(struct primary *p); /* from the log here */
/* Writes it at the end of the log, for the view in group.view: the voters are as before / this
 * replica is the only one. */
enum err poll_begin_view(struct primary *p);
enum err poll_found(struct primary *p);
/* Is this replica, with this store, among those who vote? */
bool poll_has_us(const struct primary *p);
/* It is committed who votes, this replica among them. */
bool poll_agreed(const struct primary *p);
/* Does it have data, as far as is known here? */
bool poll_has_copy(const struct primary *p, uint32_t node);
/* One that joins: is it to be a witness? */
bool poll_makes_witness(const struct primary *p, uint32_t node);
/* As primary: the witnesses among the peers are known as such. */
void poll_mark_witnesses(struct primary *p);
typedef struct log_pos poll_held(const struct primary *p, const struct seat *seat); /* matched */
typedef uint64_t poll_value(const struct primary *p, const struct seat *seat);
typedef uint32_t poll_need(const struct seats *seats); /* so many votes */
/* So many copies of the data have reached that, whatever their votes. */
struct log_pos poll_copies(const struct primary *p, poll_held *held, uint32_t least);
/* A view of all who vote. */
struct view poll_view(const struct primary *p, uint64_t number, uint32_t primary);
/* What those with enough votes have reached; in both sets, while there are two. */
uint64_t poll_reach(const struct primary *p, poll_value *value, poll_need *need);
struct log_pos poll_position(const struct primary *p, poll_held *held, poll_need *need);
/* Is the record committed that says who votes? */
bool poll_is_committed(const struct primary *p);
void poll_tick(struct primary *p); /* as primary: replicas come and go */

/* --- inherit.c: the leases of clients --- */

void inherit_begin(struct primary *p); /* at the start, when the promise has been read */
bool inherit_may_answer(const struct primary *p, const struct message *heartbeat);
void inherit_answers(struct primary *p, const struct message *heartbeat);
/* Puts the horizon into a vote or a resignation / takes it from there. */
void inherit_tell(const struct primary *p, struct message *m);
void inherit_vote_came(struct primary *p, const struct message *vote);
void inherit_resigned(struct primary *p, const struct message *resign);
void inherit_begin_term(struct primary *p); /* it is about to be the primary */
/* As primary: how long a lease may last from now, if a hold set has answered the heartbeat that was
 * sent at `held`. */
uint64_t inherit_may_grant(const struct primary *p, uint64_t held);
/* As primary: two sets of voters decide from now on / still have to. */
void inherit_joint_begins(struct primary *p);
bool inherit_joint_lasts(const struct primary *p);

/* --- rescue.c --- */

/* Of every view that is heard of; `revision`: the registry's, or 0 if it came from a replica. */
void rescue_note(struct primary *p, const struct view *view, uint64_t revision);
void rescue_tick(struct primary *p);

/* --- witness.c --- */

void witness_load(struct primary *p); /* what it noted, if it is one */
void witness_told(struct primary *p, uint32_t from, const struct message *message);
void witness_tell(struct primary *p, struct peer *peer); /* as primary */

/* --- voting.c --- */

/* As primary: what a replica has on its disk, of what counts. */
poll_held votes_holds;

/* As primary: replicas with R votes have said, of a moment not before `since`, that they know of no
 * later view. */
bool votes_confirmed(const struct primary *p, uint64_t since);

/* As one that votes: may the primary rest on its word that it votes for nobody else yet? */
bool votes_held(const struct primary *p, uint32_t candidate);

/* Silence so long is taken for a failure. When a primary was alive after all, whoever took its
 * place waits longer from then on (Chandra and Toueg, 1996): where machines are short of
 * processors, one would take over from the other without end. */
uint64_t votes_patience(const struct primary *p);
/* What an election may take beyond timing.suspect (election.c, VE5). */
uint64_t votes_backoff(const struct primary *p);

/* Puts promise and life on the disk, with the next sync. NOSPC, AGAIN: not now. */
enum err votes_note(struct primary *p);

/* --- lead.c: the primary; see struct agreement --- */

bool lead_serves(const struct primary *p);
uint64_t lead_serves_for(const struct primary *p);
bool lead_confirms(struct primary *p, uint64_t since);
void lead_heartbeat(struct primary *p);
void lead_heard(struct primary *p, uint32_t from, const struct message *message);
void lead_pass(struct primary *p, uint32_t to);
bool lead_has_room(const struct primary *p);
enum store_space lead_space(const struct primary *p);
bool lead_others_suffice(const struct primary *p);
void lead_tick(struct primary *p);

/* --- election.c: who is the primary --- */

void election_stand(struct primary *p);
void election_tick(struct primary *p); /* as candidate */
void election_asked(struct primary *p, uint32_t from, const struct message *message);
void election_answered(struct primary *p, uint32_t from, const struct message *message);
bool election_takes(const struct primary *p, uint32_t from, const struct message *record);
/* The promise goes to the disk; then `to` is told, or, 0, the candidacy goes on. */
void election_promise(struct primary *p, uint32_t to);

/* abstain.c */
bool abstains(struct primary *p); /* from elections; logs why */
void abstain_begin(struct primary *p);
void abstain_fenced(struct primary *p);
void abstain_heartbeat(struct primary *p, const struct message *heartbeat); /* of its primary */
void abstain_hear(struct primary *p, uint32_t from);
void abstain_tick(struct primary *p);

#endif
