/* SPDX-License-Identifier: MIT
 *
 * apart_private.h: what the files of this agent share.
 *
 *   apart.c            the law; who answers; from one side to the other
 *   apart_copy.c       what the copy is asked
 *   apart_fork.c       whether the volume still has the history of the copy
 *   apart_locks.c      locks meanwhile
 *   apart_log.c        what is done on the copy, as it is written down and read again
 *   apart_number.c     the machine's number, and those of inodes that it makes
 *   apart_open.c       files that are open across a return
 *   apart_owed.c       what was answered before the primary made it
 *   apart_return.c     how it goes to the primary
 *   apart_search.c     names for what comes without one
 *   apart_sets.c       files that belong together
 *   apart_tentative.c  what only this machine has, for people who ask
 */
#ifndef PACTFS_AGENT_APART_PRIVATE_H
#define PACTFS_AGENT_APART_PRIVATE_H

#include "core/client/journal/hoarded.h"
#include "core/client/offline/apart.h"
#include "core/client/offline/apart_log.h"
#include "core/client/recent_names.h"
#include "core/lock/table.h"
#include "core/replica/reconcile/ino_set.h"
#include "core/replica/reconcile/take.h"
#include "core/store/write_out.h"

/* So much the disk has to have left: several times what may be owed (P7). */
#define APART_ROOM (UINT64_C(64) << 20)

/* Kept in the store's note behind its first letter, which is the follower's. */
struct apart_note_kept {
    bool alone;         /* programs go on with the copy */
    uint32_t number;    /* of the machine; 0: it has none yet */
    uint64_t id;        /* random: shows the volume whose number it is */
    uint32_t life;      /* of the agent when it was cut off */
    uint64_t seen;      /* the place in the volume's order up to which the copy has everything */
    uint64_t last;      /* the greatest number given to a change when it was cut off */
    uint64_t done;      /* changes up to this one are with the primary */
    uint64_t round_end; /* what is sent now ends there; 0: nothing is */
    uint64_t next_id;   /* P6: `id` from the next batch on; 0: the same */
    uint64_t level;     /* what the volume had, in its order, when it had taken them up to `done` */
    uint64_t timeline, offset; /* P10: of a committed record that the copy has; 0: unknown */
};

/* The contents that go with a change, as far as they have been sent. */
struct apart_part {
    bool begun, whole;
    uint64_t from, to;
};

struct apart_round {
    struct entry *entries;
    uint64_t *numbers; /* of the changes, in the log */
    uint32_t count, entry_room, number_room;
    uint32_t at; /* which entry comes next */
    struct apart_part part;
    bool whole;            /* its contents are wanted whole */
    struct entry ancestor; /* is sent before it; source 0: none is */
    struct store_pin pin;  /* the copy as it is sent */
    struct arena arena;    /* of the entries */
    struct arena sending;  /* of the batch */
    struct sent batch[BATCH_MOST];
    uint32_t batch_from[BATCH_MOST]; /* which entries */
    uint32_t batch_count, batch_most;
    uint32_t window; /* a further limit of the batch: learn_fates */
    size_t batch_bytes;
    uint32_t batch_below; /* the sum of apart_removed.count */
    uint8_t *buffer;
    struct request read, send;
    struct store_sync sync;
    bool reading, busy, active, syncing;
    struct name_search *search; /* NULL: no names are looked for */
    uint64_t again_at;          /* not before, on the monotonic clock */
    enum err err;
};

/* The inodes that changes behind kept.done are about, as far as somebody has asked. */
struct apart_touched {
    struct ino_set inos;
    uint64_t upto; /* the log has been read up to this change */
};

struct owed_change;

struct apart_agent {
    struct executor executor; /* first */
    struct apart_options options;
    struct replica *replica;
    struct executor *inner;
    char name[60];
    enum apart_state state;
    bool parting, stopped;
    bool forked;         /* P10 */
    uint64_t doubted_ns; /* since then overwriting waits for the primary to confirm; or 0 */
    uint64_t since;
    uint32_t life; /* fs_op.life */
    struct apart_note_kept kept;
    uint64_t next;       /* number for the next change */
    uint64_t forgotten;  /* the log has no changes before this one */
    uint64_t *unwritten; /* log_promise, in order */
    uint32_t unwritten_count, unwritten_room;
    uint64_t taken;  /* by the primary, as it said last: a number of `sent` */
    uint64_t weight; /* bytes of contents that were written since the round began */
    uint32_t in_inner, in_copy;
    uint32_t in_sync; /* P12 */
    struct request *waiting, **waiting_end;
    struct stamp answered;
    bool silent; /* nothing was answered since it is back */
    bool unsaid; /* P6: kept.next_id was made since it was cut off, and nothing was sent with it */
    struct env_timer tick;
    struct request probe, numbering;
    bool probing, asks_number;
    uint32_t asked_number;
    uint64_t born;        /* P5 */
    uint64_t told, tells; /* P5: what it has seen, as it said; as it says now */
    uint64_t tell_at;
    uint64_t seen_before; /* kept.seen of the previous disconnection */
    uint64_t returned;    /* apart_open.c: the place in the order of the last return, or start */
    struct apart_round round;
    uint64_t fates[APART_FATE_COUNT];
    /* What was under way when it was cut off. */
    struct remote_identity unanswered[REMOTE_SLOTS_MAX];
    uint32_t unanswered_count;
    struct owed_change *owed, **owed_end; /* P7: in order; the copy makes the first */
    bool owed_waits;                      /* the disk is full */
    bool roomy;                           /* it has room for all that may be owed */
    bool unfit;                           /* P8: the copy is to be compared */
    uint64_t behind_since;                /* P9: it has not what an answer rests on; or 0 */
    uint64_t calm_at;                     /* and soon after it is not relied on */
    uint64_t hasty_until;                 /* P9: until then no answer waits for it */
    uint64_t lagged_at;                   /* when it last lacked what an answer rests on */
    struct recent_names names;
    struct apart_touched touched;
    struct lock_table *locks; /* while the copy answers */
    struct request *for_locks, **for_locks_end;
    uint64_t lock_number;
    struct request lock_request;
    struct lock *held; /* to be asked for at the primary */
    uint32_t held_count, held_room, held_next;
    bool joining;
    struct store_sync joined; /* that the primary has everything */
    bool ends;                /* that is being noted */
    uint32_t lost_locks;
};

static inline uint64_t apart_now(const struct apart_agent *a)
{
    return a->options.env->ops->mono_ns(a->options.env);
}

/* --- apart.c --- */

void apart_turn(struct apart_agent *a, enum apart_state state);
void apart_wait(struct apart_agent *a, struct request *request); /* until it has turned */
void apart_hurry(struct apart_agent *a);                         /* something may go on */
void apart_part(struct apart_agent *a);                          /* the copy answers, from now on */
void apart_parted(struct apart_agent *a);                        /* it has all that was answered */
bool apart_copy_suffices(const struct apart_agent *a);           /* P1 */
void apart_joined(struct apart_agent *a); /* the primary has everything, locks too */
void apart_stay(struct apart_agent *a);   /* it has not: the copy goes on answering */
/* No answer came: nobody knows what became of it. */
static inline bool apart_unanswered(enum err err)
{
    return err == ERR_UNREACHABLE || err == ERR_IO || err == ERR_TIMEOUT;
}

/* --- apart_copy.c --- */

/* As executor_ops.execute. */
bool copy_ask(struct apart_agent *a, struct request *request);
/* By which the copy knows what programs know by this number. */
uint64_t copy_number(const struct apart_agent *a, uint64_t ino);
/* Would it read or change a part of what a file holds, of which some is not here? */
bool copy_lacks(const struct apart_agent *a, const struct fs_op *op);
/* The same for a change that was answered already, and sent as this; or never (serial 0). */
bool copy_make(struct apart_agent *a, struct request *request, const struct remote_identity *sent);

/* --- apart_fork.c: P10, P11 --- */

/* Takes the copy's position into `kept`, if it is a state of the volume now; log_keep follows. */
void fork_note_position(struct apart_agent *a);
/* P11: the volume has taken a round. Errors are FORKED and those of the store. */
enum err fork_note_acknowledged(struct apart_agent *a);
/* From now on the session has seen apart_position. */
void fork_include(struct apart_agent *a);
/* May the copy be compared with the primary's, or undo its own changes? `ctx` is the agent. */
bool fork_allows_overwriting(void *ctx);
bool fork_happened(void *ctx); /* as remote_heir.forks */

/* --- apart_locks.c --- */

/* As executor_ops.execute, for FS_LOCK. */
bool locks_ask(struct apart_agent *a, struct request *request);
/* False: it does not wait for a lock of the copy. */
bool locks_cancel(struct apart_agent *a, struct request *request);
void locks_part(struct apart_agent *a);
void locks_join(struct apart_agent *a); /* apart_joined or apart_stay follows */
void locks_free(struct apart_agent *a);

/* --- apart_owed.c --- */

/* What was answered goes to the copy when the primary does not make it. */
void owed_begin(struct apart_agent *a);
/* Together, now and then: numbers for what is made, and room. */
void owed_tick(struct apart_agent *a);
void owed_take(struct apart_agent *a);  /* all such changes that the primary has not made */
void owed_go_on(struct apart_agent *a); /* the copy makes them; apart_parted follows */
void owed_abandon(struct apart_agent *a);

/* --- apart_search.c --- */

/* It changes contents or attributes, and names nothing: ino2 and name2 only say where that is. */
static inline bool is_of_inode(const struct fs_op *op)
{
    return op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_SETXATTR ||
           op->code == FS_REMOVEXATTR;
}

/* Looks for the names that are missing in the round; false: none is. Else return_named follows. */
bool names_search(struct apart_agent *a);
void names_search_end(struct apart_agent *a);

/* --- apart_sets.c --- */

/* Says of each change in the round to what set of files it belongs. */
void sets_find(struct apart_agent *a);
/* The primary wants the set of the entry at `at` whole: that takes the place of its changes. */
void sets_bring(struct apart_agent *a, uint32_t at);

/* --- apart_number.c --- */

void number_ask(struct apart_agent *a); /* unless it has one */
/* P5, from time to time. */
void number_tell(struct apart_agent *a);
/* Of an inode that the change makes; behind it are three that nobody else gives. */
uint64_t number_of_inode(const struct apart_agent *a, uint64_t change);
uint64_t number_of_change(uint64_t ino);
bool number_lasts(const struct apart_agent *a);
/* A new one will be asked for when much of this one is used up. */
void number_renew(struct apart_agent *a);
/* P6 */
void number_change(struct apart_agent *a);

/* --- apart_tentative.c --- */

/* Answers a question for system.pactfs.state. False: something else is asked. */
bool tentative_tells(struct apart_agent *a, struct request *request);
void tentative_forget(struct apart_agent *a); /* the primary has taken some */

/* --- apart_return.c --- */

void return_go_on(struct apart_agent *a);
void return_free(struct apart_agent *a);
void return_named(struct apart_agent *a); /* the round has the names that there are */
/* Asks the primary to take the batch, as `request`. */
bool return_send(struct apart_agent *a, const struct batch *batch, struct request *request);

#endif
