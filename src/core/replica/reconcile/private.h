/* SPDX-License-Identifier: MIT
 *
 * private.h: one change being replayed, as the files of this room share it.
 *
 *   replay.c      the law; which function takes which operation; rights
 *   links.c       where a name has gone, what comes back, one name for one thing
 *   names.c       making, linking, moving
 *   removal.c     removing
 *   contents.c    what files hold
 *   attributes.c  owner, mode, times, lists of access, extended attributes
 *   late.c        where all that goes when its author was away for too long
 *   note.c        the traces that a change leaves
 *   trace.h       what they are
 */
#ifndef PACTFS_REPLICA_APART_PRIVATE_H
#define PACTFS_REPLICA_APART_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/dir.h"
#include "core/fs/perm.h"
#include "core/replica/reconcile/replay.h"
#include "core/replica/reconcile/trace.h"

/* One name, and what it leads to. */
struct link {
    uint64_t dir;
    struct bytes name;
    uint64_t ino;
};

#define CONTESTS_MOST 32u   /* that one change settles; in further ones the holder stays */
#define LEVELS_MOST   2048u /* AP11 */

struct replay {
    const struct apart *apart;
    const struct apart_change *change;
    struct apart_outcome *out;
    struct workspace *ws;
    struct fs_call call; /* for reading with the functions of the file service; its op is `plain` */
    struct fs_op plain;  /* time and author, nothing else */
    struct fs_result result;
    uint64_t spare;    /* the next number */
    uint64_t wrote;    /* the file that has the author's contents; 0: none */
    uint64_t shortens; /* the file whose truncation needs a step first; 0: none */
    uint32_t restored; /* names that came back */
    uint32_t levels;   /* AP11: of the tree, through which the running calls have recursed */
    struct link room;  /* AP9, AP10: the directory that was made for it; ino 0: none was */
    uint64_t set;      /* AP10: what change->set is here */
    bool aside;        /* the author's version of the set lies beside */
    /* Of versions.h: */
    bool incomplete;   /* drop_trace has needs */
    bool set_touched;  /* others have changed the set */
    uint64_t named;    /* op.ino as its author said it */
    uint64_t ancestor; /* of the versions that meet; 0: none is kept */
    struct link contests[CONTESTS_MOST];
    uint32_t contest_count, settled;
    struct {
        uint64_t ino, from, print;
    } changed;                /* compare.c */
    const struct past *mover; /* what comes back is what this one had not seen removed; or NULL */
    struct stamp move;        /* with `mover`: its update */
};

enum where {
    WHERE_HERE, /* at the link as it is now */
    WHERE_GONE, /* it was removed; the link says where it was last */
};

struct whereabouts {
    enum where where;
    struct link link;
    struct stamp moved; /* by whom its author had not seen; ZERO: nobody */
    struct stamp cause; /* of that move */
};

/* Has the author seen this? */
bool seen(const struct replay *r, const struct trace *trace);
/* Has the author seen what the replay that left this trace has done? */
bool saw_cause(const struct replay *r, const struct trace *trace);
static inline bool later(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) > 0;
}

/* --- replay.c --- */

void replay_begin(struct replay *r, const struct apart *apart, const struct apart_change *change,
                  struct apart_outcome *out);
/* Replicas of release 0.2 replay the change too, and all must come to the same result. */
static inline bool is_legacy(const struct apart *apart)
{
    return apart->cause.time && !apart->versions;
}

/* fs_apply to its end, with the author's time; leaves traces as of `when`. */
enum err act_as(struct replay *r, struct fs_op *op, struct stamp when);
enum err act(struct replay *r, struct fs_op *op);
/* The same for what a person did not ask for: no traces. */
enum err act_quietly(struct replay *r, struct fs_op *op);
/* After a change of this file: its change time is later than before. */
enum err renew_version(struct replay *r, const struct fs_attr *attr);
/* If it is there. Where that is not known yet, the replay ends with NEED. */
void drop_trace(struct replay *r, uint64_t ino, uint64_t part);
/* As trace_put, of one that the same commit may drop again. */
void keep_trace(struct replay *r, uint64_t ino, uint64_t part, const struct trace *trace);
void tell_fate(struct replay *r, enum apart_fate fate, struct stamp other);
/* BESIDE: the link is that of what lies there. */
void tell_beside(struct replay *r, const struct link *link, struct stamp other);
/* Was a right withdrawn that the author thought to have? Then the fate says so. */
enum err forbidden(struct replay *r, uint64_t ino, uint32_t mask, bool *yes);
enum err get_inode(struct replay *r, uint64_t ino, struct inode *out); /* STALE: there is none */

/* --- backups.c --- */

/* Does it rename a file to the name of its backup file? */
bool makes_backup(const struct fs_op *op);

/* --- links.c --- */

enum err resolve(struct replay *r, uint64_t *ino); /* what is there in its place */
/* From now on `there` is in the place of `ino`. */
void stand_for(struct replay *r, uint64_t ino, uint64_t there);
/* What the name leads to; 0: nothing. */
enum err look_up(struct replay *r, uint64_t dir, struct bytes name, uint64_t *ino);
/* Where has the author's link gone? */
enum err locate(struct replay *r, const struct link *link, struct whereabouts *out);
/* The inode has a name, or gets its last one back. STALE: there is nothing left of it. */
enum err revive(struct replay *r, uint64_t ino);
/* Gives an inode without a name this one, which is free. `whole`: with what was removed in it by
 * those who did not see this change. */
enum err bring_back(struct replay *r, const struct link *link, bool whole);
/* The directory that the author means, alive; where there is nothing left of it, one for such
 * cases. */
enum err enter(struct replay *r, uint64_t *dir);
/* Who looks for the one name of an inode is led to the other. why->other: the cause, unless that is
 * this change. */
void lead(struct replay *r, const struct link *from, const struct link *to,
          const struct trace *why);
/* AP5: link->ino, put there at `when`, wants a name: it becomes free, or link->name another one. */
struct claim {
    struct link *link;
    bool is_dir;
    struct stamp when;
};
enum err claim(struct replay *r, const struct claim *claim);
/* What has the name gets another one, made from its own change. */
enum err displace(struct replay *r, const struct link *link, struct stamp when);
/* link->name becomes one for what lies beside it, made from a change. */
enum err free_name_beside(struct replay *r, struct link *link, struct stamp when);
/* The same; that of a file keeps its extension. */
enum err name_of_copy(struct replay *r, struct link *link, struct stamp when, bool is_dir);
/* What was removed in the directory by those who did not see this change comes back. */
enum err bring_back_rest(struct replay *r, uint64_t dir);
/* The author's directory for what has no place left. */
enum err enter_last_resort(struct replay *r, uint64_t *dir);

/* --- one function for each kind of change --- */

enum err replay_make(struct replay *r);
/* The volume itself was asked to make it, and has done that; then the fate says so. */
enum err was_made(struct replay *r, bool *yes);
enum err replay_make_nameless(struct replay *r);
enum err replay_link(struct replay *r);
enum err replay_rename(struct replay *r);
enum err replay_remove(struct replay *r);
enum err replay_contents(struct replay *r);
enum err replay_setattr(struct replay *r);
enum err replay_xattr(struct replay *r);

/* --- removal.c --- */

/* All that is looked at of an entry is fetched at once. */
void want_entry(struct replay *r, uint64_t ino);

/* AP4: may this inode lose a name of which the author thought that there were `links`? */
enum err may_go(struct replay *r, const struct link *link, uint32_t links, bool *yes);
/* Was the directory, or one above it, moved by somebody whom the author had not seen? */
enum err was_carried_off(struct replay *r, uint64_t dir, bool *yes);
/* Of all that the author saw in the directory. */
enum err remove_all_seen(struct replay *r, uint64_t dir);
/* Lists what others have moved out of the directory, or out of one that they removed in it. */
enum err list_all_escaped(struct replay *r, uint64_t dir);
/* After a removal: version_forsake, of each file of change->removed that still has a name. */
enum err forsake_removed(struct replay *r);

/* --- contents.c --- */

/* Who changed the contents last; or of two that did, one whom the author has not seen. */
enum err get_contents(struct replay *r, uint64_t ino, struct trace *out);
/* Was the file removed, unseen, after this change of its contents? *gone: by that change. */
enum err was_given_up(struct replay *r, uint64_t ino, const struct trace *theirs,
                      struct trace *gone, bool *yes);
/* Where the author's contents of this file went, since it was away; and which part of the file's
 * traces says so. */
uint64_t beside_part(const struct replay *r);
enum err get_beside(struct replay *r, uint64_t ino, struct trace *out);
/* Somebody whom the author had not seen has changed the file: both versions are to be there. */
enum err settle_contents(struct replay *r, uint64_t ino, const struct trace *theirs);
enum err write_contents(struct replay *r, uint64_t ino, const struct apart_contents *contents);
/* The author's contents, into its own version, or one that it has seen. */
enum err write_own(struct replay *r, uint64_t ino);
/* In the place of the change: one step of the truncation of r->shortens, as its author's. */
enum err shorten_first(struct replay *r);
/* Nothing is left of the file. */
enum err write_anew(struct replay *r);
/* Has the volume itself been asked for this append, and done it? */
enum err was_appended(struct replay *r, uint64_t ino, bool *yes);
/* AP8: whoever writes as root, and knew the file's mode, leaves its set-id bits. */
enum err keep_set_id(struct replay *r, uint64_t ino);
/* An empty file of that name with the rights of another one, but for those that a change of the
 * contents takes away. */
enum err make_like(struct replay *r, uint64_t ino, struct link *link, struct stamp when);
enum err same_contents(struct replay *r, uint64_t ino, const struct apart_contents *contents,
                       bool *same);

/* --- late.c --- */

/* AP9; contents come through replay_contents. */
static inline bool is_late(const struct replay *r)
{
    return r->aside || (!r->change->past && r->change->seen < r->apart->trimmed &&
                        !MUTANT(apart_late_as_others));
}
/* Do the rules of versions.h hold for the change? */
static inline bool keeps_versions(const struct replay *r)
{
    return !is_legacy(r->apart) && !is_late(r);
}
enum err replay_late(struct replay *r);
/* An empty directory for its author, with the rights of `of`. */
enum err make_room(struct replay *r, uint64_t of, struct link *link);

/* --- sets.c --- */

/* Sets `aside`. *asked: nothing is to be done, the set is to come whole. */
enum err replay_in_set(struct replay *r, bool *asked);
/* Where its author's version of the set is. */
enum err open_set(struct replay *r, uint64_t set, uint64_t *room);
/* Does anything lie beside a database without which it is none? */
enum err has_journal(struct replay *r, const struct link *link, bool *yes);
enum err late_contents(struct replay *r);

/* --- parted.c --- */

struct parted {
    uint64_t ino;        /* the file */
    struct trace theirs; /* whose version has its name */
    struct link link;    /* of the author's, beside it */
    bool back;           /* that is the later one now */
};
enum err look_at_parted(struct replay *r, struct parted *p);
enum err come_back(struct replay *r, const struct parted *p);

#endif
