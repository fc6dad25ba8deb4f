/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the journal share.
 *
 *   update.c   an update as bytes
 *   author.c   what is asked for here becomes an update
 *   call.c     what was asked for twice
 *   trial.c    an update as it would take effect now
 *   ruled.c    an update that finds out by itself what it changes
 * describe.c which versions of files an author means
 *   view.c     files and directories as an author had them
 *   whole.c    a small file as its author had it: for updates of release 0.2, and transactions
 *   commit.c   the committed order
 *   level.c    changes that have to be decided first
 *   final.c    the volume without what has no final place yet
 *   order.c    late ones are put in their place
 *   undo.c     what was there before
 *   touch.c    whether two updates touch the same
 *   removed.c  what names that went have left
 *   blob.c     values of any size
 *   journal.c  beginning, committing
 *   trim.c     forgetting
 * discarded.c  which updates the floor stands for
 *   omitted.c  what was forgotten before all had it
 *   give.c     what others are given
 *   broken_locks.c  locks that another replica's client has not respected
 */
#ifndef PACTFS_REPLICA_LAZY_PRIVATE_H
#define PACTFS_REPLICA_LAZY_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/snapshots.h"
#include "core/replica/gossip/blob.h"
#include "core/replica/gossip/call.h"
#include "core/replica/gossip/describe.h"
#include "core/replica/gossip/discarded.h"
#include "core/replica/gossip/journal.h"
#include "core/replica/gossip/known_sets.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/omitted.h"
#include "core/replica/gossip/optimistic/bundle.h"
#include "core/replica/gossip/touch.h"
#include "core/replica/gossip/undo.h"

/* --- the records, in memory --- */

/* An update that needs a task (reconcile/replay.h) takes effect in steps. Each but the last has
 * its undo data under a number of its own. */
struct steps {
    uint64_t first, count;
};

/* An update. What a workspace has done to it counts when that is committed. */
struct record {
    uint64_t seq; /* of its objects */
    struct stamp id;
    struct touches touches;
    uint64_t number; /* of the decision by which it has its final place; 0: none yet */
    struct steps steps;
    bool applied;
    uint64_t update_bytes, undo_bytes; /* when it was last applied or loaded */
    struct deed *deed;                 /* by which it is judged; NULL, unless options.judges */
    struct {
        struct touches touches;
        uint64_t number;
        struct steps steps;
        bool applied, fresh, gone; /* fresh: it is not committed; gone: it is forgotten */
        bool differs;
        struct bytes body; /* while it is fresh: the update, as the workspace has it */
    } plan;
};

struct state {
    uint64_t time;     /* of the last update that is known */
    uint64_t commits;  /* counts them */
    uint64_t next;     /* seq */
    uint64_t when;     /* by the clocks: when the latest that is known was made */
    uint64_t numbered; /* LZ7: so many decisions have taken effect */
    uint64_t decided;  /* the time of the last decision */
    struct {
        uint64_t seq; /* of the update that has taken some of its steps; 0: none has */
        struct apart_task task;
    } stepping; /* in memory alone: after a start, the steps are undone and taken anew */
    struct past past;
    struct stamp room[PAST_MOST]; /* of `past` */
    struct discarded discarded;
};

struct journal {
    struct journal_options options;
    struct node_list members; /* journal_set_members */
    uint32_t author;
    uint64_t lane, lane_at;  /* author.c: numbers of inodes */
    struct record **records; /* in their order */
    uint32_t count, room;
    struct record **planned; /* those of which the plan differs */
    uint32_t planned_count, planned_room;
    uint32_t unapplied; /* records; as of the last commit */
    uint32_t low;       /* in the plan: all before this one have taken effect */
    struct state state, plan;
    struct omitted omitted, omitted_plan;
    bool omitted_differs;
    struct workspace lab;  /* an update on trial */
    struct workspace then; /* whole.c */
    struct workspace names;
    struct shared lent; /* "owns" the data in `lab` that lasts as long as the outer workspace */
    bool loaded;
    bool parted;          /* an update came whose author had not seen all that is here */
    uint32_t judged;      /* so many deeds have their verdicts; 0: one was added since */
    uint64_t least, most; /* journal_stop_before, journal_take_before */
    uint64_t epoch;       /* journal_set_minority: its updates are later; 0: it is not set */
    struct {
        enum journal_level level, waits, asked;
        uint64_t time;
        struct bytes value; /* malloc'ed */
    } turn;
    struct bytes made; /* the last update that was made here, while its workspace has it */
    struct journal_status status;
    char machine[APART_MACHINE_MAX + 1];
    bool defers, deviated;
    struct backlog backlog;
    struct known_sets sets; /* describe.c */
    struct {
        uint32_t reruns; /* since the last commit, for want of objects */
        uint64_t read;   /* bytes of pages */
        uint64_t mark;   /* of the workspace, behind the last whole step */
        bool some;       /* there was one */
    } attempt;
    struct writers {           /* view.c: the updates that matter to one view of one range */
        uint64_t seq, changes; /* whose view; taken and undone so far */
        struct object_key range;
        uint32_t *places, count, room;
    } writers[2]; /* of blocks, and of names */
    struct ripening {
        uint64_t floor, known; /* what was known when the floor was that */
    } ripening[2][2];          /* trim.c: of floors among all, and of the others */
    uint64_t ripe[2];          /* likewise: the floor of a trim that has to be executed again */
};

/* --- author.c --- */

/* Of inodes: it and the three behind it are nobody's. */
enum err draw_number(struct journal *j, struct workspace *ws, uint64_t *number);
/* One of this author, with its time: it has yet to take effect. `call` NULL: nobody has asked. */
enum err make_update(struct journal *j, struct workspace *ws, struct apart_change *change,
                     const struct update_call *call, const struct fs_result *result);

/* --- journal.c --- */

/* By the clock here, and later than what was known; but a clock that is far ahead leads nobody. */
uint64_t journal_when(struct journal *j);
void journal_saw(struct journal *j, uint64_t when);

void plan_forget(struct journal *j); /* what was planned, and was not committed */
enum err plan_begin(struct journal *j, struct workspace *ws); /* the same; CONFLICT: ws is old */
/* The plan for this record may differ from what is committed. */
void plan_record(struct journal *j, struct record *record);
/* One that was not known; its objects are written by the caller. */
struct record *plan_insert(struct journal *j, struct stamp id);
void plan_end(struct journal *j, struct workspace *ws);

/* As ws_get_page; it counts towards the size of the commit. */
enum err look_page(struct journal *j, struct workspace *ws, struct object_key block, uint32_t page,
                   const uint8_t **data);

/* --- trial.c, whole.c --- */

struct trial {
    uint32_t client; /* apart.client */
    struct apart_outcome outcome;
    struct write_set writes; /* of j->lab */
    struct touches touches;  /* the caller's */
    struct apart_task task;  /* with outcome.waits: this was a step, and so it goes on */
};
/* What would the update do in `ws` as it is? */
enum err trial_run(struct journal *j, struct workspace *ws, uint32_t at, struct trial *out);
/* Runs an operation in `inner`, which is emptied first and sees `ws`. NEED: `ws` lacks data. */
enum err trial_execute(struct journal *j, struct workspace *ws, struct workspace *inner,
                       enum err (*operation)(void *ctx), void *ctx);
/* Supplies what `inner` needs with what `ws` shows. */
enum err trial_supply(struct journal *j, struct workspace *ws, struct workspace *inner);

/* The file as the author of the update at this place had it, with what the update changes. */
struct whole {
    uint32_t at;
    uint64_t ino;
    const struct apart_change *change;
    struct stamp other; /* whose contents are there */
    uint64_t most;      /* a larger file is not copied: only what was written lies beside */
};
enum err whole_contents(struct journal *j, struct workspace *ws, const struct whole *about,
                        struct apart_change *out);

/* The dismissal of a conflict, or a notice (core/wire/notices.h). */
static inline bool is_forgetting(const struct fs_op *op)
{
    return op->code == FS_UNLINK && op->ino == FS_TOLD_INO;
}
struct object_key told_key(const struct fs_op *op);

/* --- commit.c: LZ7 --- */

/* The decisions that are here take effect. *more: not all updates are in their places yet. */
enum err commit_decided(struct journal *j, struct workspace *ws, bool *more);
/* In their order. */
int record_order(const struct record *a, const struct record *b);

/* --- broken_locks.c --- */

/* Of an update that another replica has made, before it takes effect. */
void broken_locks_check(struct journal *j, const struct update *update,
                        const struct apart_change *change);

/* --- level.c: LZ8 --- */

/* Somebody asks for one by flags that nobody else knows: they are taken out. */
void level_take(struct journal *j, struct fs_op *op);
/* On which level is the change to be made? That, or more. */
enum err level_of(struct journal *j, struct workspace *ws, const struct fs_op *op,
                  enum journal_level *out);
/* May it be proposed now? */
bool level_has_turn(const struct journal *j, enum journal_level level);
/* BUSY: it waits, with what was made of it as the proposal, if there is something. */
enum err level_wait(struct journal *j, enum journal_level level, struct bytes made);
/* Does it ask for a level that there is not? */
bool level_is_unknown(const struct fs_op *op);

/* --- final.c --- */

/* The operation sees only updates with final places: LZ7. READ_ONLY: it would change something. */
enum err read_committed(struct journal *j, struct workspace *ws, const struct fs_op *op,
                        struct fs_result *result);

/* --- undo.c --- */

/* Asks for the pages that a write will replace, which undo_note needs. True: some have yet to be
 * read. Each read begins the commit anew, so they are asked for before the work, and together. */
bool undo_want(struct workspace *ws, uint64_t ino, struct apart_piece write);
bool undo_want_change(struct workspace *ws, const struct apart_change *change);

/* --- order.c --- */

/* Those behind this one that touch what it touches, and the record itself. *all: no more is left
 * of them. */
enum err undo_with_later(struct journal *j, struct workspace *ws, uint32_t at, bool *all);

/* Steps of updates that will not go on with them are undone. *all: none is left. */
enum err undo_stray_steps(struct journal *j, struct workspace *ws, bool *all);
/* Drops the undo data of the last step; `undoes`: after applying it. */
enum err drop_step(struct journal *j, struct workspace *ws, struct record *record, bool undoes);
/* All that is planned takes effect in its order. *all: nothing is left to be done. */
enum err settle(struct journal *j, struct workspace *ws, bool *all);

#endif
