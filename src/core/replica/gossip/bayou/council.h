/* SPDX-License-Identifier: MIT
 *
 * council.h: what more than half of the replicas decide, one decision after another, whoever of
 * them is away. Each replica may propose one; a decision is an update whose author is nobody's.
 *
 * Words
 *   seat      what a replica has promised and accepted; it is kept on its disk
 *   ballot    one replica's attempt to have something decided
 *   place     of a decision: behind which one it comes, by that one's time
 *   turn      the replica may say what it proposes
 *
 * Law
 *   LD1  A seat promises to take part in no ballot that is less than the greatest it was asked for,
 *        and accepts a proposal only while that holds.
 *   LD2  A replica with the promises of more than half proposes what the greatest ballot among them
 *        has proposed for that place. Only when there is none it has the turn.
 *   LD3  What more than half have accepted in one ballot is decided. So there is one decision for
 *        each place, and whoever asks later finds it (Lamport 1998).
 *   LD4  A seat accepts an update only when all its causes are on the disk there. So a decision
 *        needs nothing that only a lost replica had.
 *   LD5  A replica whose disk has no seat of its own (it copied the volume from another) may have
 *        promised something that nobody remembers there. It takes part when it has taken over what
 *        was accepted among all others, and has all decisions that they know. Where the number of
 *        replicas is even, half of them with seats suffice: two majorities share two replicas then,
 *        and one of them has forgotten nothing. What it had said in a ballot before counts no more.
 *   LD6  Who asks with a time gets promises only of those who have made nothing later, and will
 *        make nothing earlier. An update of that time, proposed with the promises of all and with
 *        everything earlier that they had, has its place among all others (immediate updates).
 *
 * Sources: Lamport, "The part-time parliament" (1998); Ladin, Liskov, Shrira and Ghemawat,
 * "Providing high availability using lazy replication" (1992): forced and immediate updates.
 *
 * Nothing here waits: the owner calls what follows, and is called back through `ops`.
 */
#ifndef PACTFS_REPLICA_LAZY_COUNCIL_H
#define PACTFS_REPLICA_LAZY_COUNCIL_H

#include "core/base/past.h"
#include "core/membership/view.h"

#define COUNCIL_VALUE_MAX 28000u /* bytes of an update that is decided */
/* An immediate update has a time that is so much later than all that are known. Others have room
 * before it; and who has lost its seat, and with it such a promise, goes on behind that. */
#define COUNCIL_AHEAD (UINT64_C(1) << 20)

struct council_seat {
    uint32_t node;         /* whose it is; another's, or 0: there is none here (LD5) */
    struct stamp promised; /* ballots: a count, and the node */
    struct stamp accepted; /* in this ballot; ZERO: nothing */
    uint64_t place;        /* for this place */
    uint64_t time;         /* LD6: nothing earlier is made here, */
    struct stamp made;     /* nor by this author anything between this and that time */
    struct bytes value;    /* what was accepted; the council's own memory */
};

struct council_message {
    enum council_says {
        COUNCIL_ASKS = 1, /* for a promise; ballot ZERO: only for what the seat has */
        COUNCIL_PROPOSES,
        COUNCIL_SITS, /* what the seat has */
    } says;
    struct stamp ballot; /* SITS: what was promised */
    uint64_t place;      /* SITS: of what was accepted */
    uint64_t time;       /* ASKS, SITS: LD6; else 0 */
    struct bytes value;
    /* SITS */
    bool seated;
    struct stamp accepted;
    uint64_t decided; /* the last that is known there */
    struct past made; /* LD6: what is there from before that time */
};
struct bytes council_encode(const struct council_message *m, struct arena *arena);
/* DECODE: it is none. It points into the bytes, and the arena. */
enum err council_decode(struct bytes bytes, struct arena *arena, struct council_message *out);
struct bytes council_seat_encode(const struct council_seat *seat, struct arena *arena);
/* DECODE; seat->value points into the bytes. */
enum err council_seat_decode(struct bytes bytes, struct council_seat *out);

struct council;

struct council_ops {
    void (*say)(struct council *c, uint32_t to, const struct council_message *m);
    /* The seat goes to the disk; council_kept when it is there. Not OK: it does not. */
    enum err (*keep)(struct council *c, const struct council_seat *seat);
    /* LD4: has this replica all that the update rests on? */
    bool (*has_causes)(struct council *c, struct bytes value);
    /* LD6: has it all of these? */
    bool (*covers)(struct council *c, const struct past *past);
    /* LD6: may nothing up to this time be made here any more, and was nothing later? *made: the
     * last of the present life. */
    bool (*stops_before)(struct council *c, uint64_t time, struct stamp *made);
    /* LD6: all that is here and was made up to the seat's time, by whom ever: who has lost its disk
     * does not know what it had made. In the arena. */
    struct past (*made)(struct council *c, struct arena *arena);
    uint64_t (*random)(struct council *c);
};

enum council_turn { TURN_NONE, TURN_ASKS, TURN_HAS, TURN_PROPOSES, TURN_DECIDED };

struct council {
    const struct council_ops *ops;
    uint32_t self, count; /* replicas, this one too */
    struct council_member {
        uint32_t node;
        bool heard, seated; /* since it was asked for the seat's sake: LD5 */
        uint64_t decided;   /* the last that it knows, likewise */
        bool counts;        /* in this step of the ballot */
        bool owed;          /* to be told what the seat has, when that is on the disk */
    } members[GROUP_MAX];
    struct council_seat seat;
    bool unkept;      /* the seat is not on the disk yet, */
    bool refused;     /* which did not take it */
    uint64_t decided; /* the last that is known here */
    /* The ballot of this replica. */
    enum council_turn turn;
    struct stamp ballot, seen; /* seen: the greatest that was heard of */
    uint64_t place, time;      /* time: LD6; or 0 */
    uint64_t latest;           /* time that is known: of seats, and, by the owner, of updates */
    bool won;                  /* enough have promised it */
    struct stamp best;         /* in which ballot */
    uint64_t best_place;
    struct bytes value; /* was proposed; or that is proposed now */
    uint64_t due_ns;    /* then it is said again, or tried anew */
    uint64_t retry_ns;
};

/* `seat`: as the disk has it; `latest`: the greatest time of an update there. From now on nothing
 * is made here up to council->seat.time. */
void council_begin(struct council *c, const struct council_seat *seat, uint64_t latest);
void council_end(struct council *c);
/* Which replicas the volume shall have; with this one. */
void council_assign(struct council *c, const uint32_t *nodes, uint32_t count);
/* This is the last decision that is known here. */
void council_learned(struct council *c, uint64_t decided);
/* Wants the turn; `time`: LD6. Nothing when a ballot is under way. */
void council_want(struct council *c, uint64_t now_ns, uint64_t time);
/* With the turn: proposes that / nothing. */
void council_propose(struct council *c, uint64_t now_ns, struct bytes value);
void council_pass(struct council *c);
void council_drop(struct council *c); /* the promises are not waited for any longer */
void council_hear(struct council *c, uint64_t now_ns, uint32_t from,
                  const struct council_message *m);
void council_kept(struct council *c, uint64_t now_ns); /* the seat is on the disk */
void council_tick(struct council *c, uint64_t now_ns);
/* Others may have now what a proposal rests on (LD4): it is said again. */
void council_repeat(struct council *c);

bool council_is_seated(const struct council *c);
/* Something was accepted here, and it is not known what became of it. */
bool council_is_open(const struct council *c);
/* council->value may yet be decided: it is proposed, or another acceptor has reported it. That
 * acceptor can lose its state, so this replica must keep the value's time open too. */
bool council_carries_value(const struct council *c);
/* TURN_DECIDED: it is council->value. */
static inline bool council_has_decided(const struct council *c)
{
    return c->turn == TURN_DECIDED;
}
/* How many of the others have answered in this step. */
uint32_t council_heard(const struct council *c);

#endif
