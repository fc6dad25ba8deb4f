/* SPDX-License-Identifier: MIT
 *
 * replay.h: changes that a machine made while it was apart, carried out on the volume as others
 * have changed it meanwhile. The outcome is as if all had been connected, and what a change would
 * then have destroyed unseen is kept and told.
 *
 * Words
 *   author    the machine where a change was made
 *   when      the author's time of the change, and its number: which of two is the later one
 *   order     the place of a change in the volume. Each gets one that is greater than the stamps of
 *             all commits before, and at most its own commit's
 *   seen      a change's author had everything up to this order, and has done its own; where there
 *             is no one order of what authors get to know, it had its `past`
 *   cause     with `past`: the change whose replay leaves a trace, as a past knows it
 *
 * Law
 *   AP1  Operations name inodes. A name means the inode that it led to for the author, wherever
 *        others have moved that since.
 *   AP2  Two changes are in conflict when neither author saw the other, both are about one part,
 *        and the results differ. Parts are the contents, the place, owner, group, each permission
 *        bit, each entry of an access control list, and each extended attribute.
 *   AP3  The later one holds. Contents that lose stay beside; other values are told.
 *   AP4  A removal takes what its author saw, where it was. What others have changed or moved
 *        stays, and so does a last name that the author did not know to be the last. What is needed
 *        comes back, with the directories above it; and with a directory that others moved, up to
 *        10,000 names that were removed in it.
 *   AP5  One name, one thing. Directories that were made under one name become one. Otherwise a
 *        directory, then the later, keeps the name; the other gets one that says where and when its
 *        own change was made.
 *   AP6  What cannot happen any more, or what its author may not do any more, changes nothing, and
 *        is told.
 *   AP7  Appending claims no part against appending: both are there.
 *   AP8  A set-id bit never covers contents that whoever set it had not seen.
 *   AP9  Of who was away for too long (trim.h) nobody knows what it would destroy: what it wrote
 *        goes into a directory of its own, in the same places as in the tree, and nothing else that
 *        it did to the tree is done. Both are told.
 *   AP10 Files that belong together are one part: when others have changed any of them, the whole
 *        set as its author has it lies beside, in a directory of its own.
 *   AP11 A replay follows a tree for 2,048 levels at most, upwards or downwards: it is one commit,
 *        and cannot be refused. A move or a set beyond them keeps nothing from being removed. What
 *        needs more directories above it goes into one for what has no place left.
 */
#ifndef PACTFS_REPLICA_APART_REPLAY_H
#define PACTFS_REPLICA_APART_REPLAY_H

#include "core/base/past.h"
#include "core/fs/fs.h"

struct apart_piece {
    uint64_t offset;
    struct bytes bytes;
};

/* What a file holds after a change. */
struct apart_contents {
    uint64_t size;
    bool whole; /* the pieces are all that is no hole; else the rest is what the author had seen */
    bool appends; /* the pieces go to the end, one behind the other, whatever is there */
    uint32_t count;
    const struct apart_piece *pieces; /* in order */
};

struct apart_rights {
    uint32_t mode, uid, gid;
};

/* What an author with a vector clock says of an inode that it names. */
struct apart_known {
    uint64_t ino;
    uint64_t root;     /* of which it is a branch; 0: it is none */
    uint64_t original; /* of which it is a copy in a branch of a set; 0: it is none */
    struct stamp base; /* the last change of its contents */
};

#define APART_KNOWN       7u
#define APART_COMPANIONS  2u
#define APART_MACHINE_MAX 60u

/* A change with this is replayed by the rules of versions.h, which release 0.2 does not have. So is
 * each change of an offline client, because one primary replays it for all. */
struct apart_versions {
    struct bytes machine; /* the name of the author's node */
    bool copy;            /* the file is a conflict copy for the author */
    bool revised;         /* AV6 holds at any size, and AV7; release 0.3 refuses such a change */
    uint32_t count;
    struct apart_known known[APART_KNOWN];
    uint64_t companions[APART_COMPANIONS]; /* of the set: see set_companion; 0: none, or empty */
};

/* Only an offline client has the file as it was before both sides changed it. It sends that on
 * request, as a file without a name that has the number change_ancestor. */
enum apart_ancestor {
    ANCESTOR_NONE,
    ANCESTOR_OFFERED, /* a conflict is answered with APART_ANCESTOR */
    ANCESTOR_SENT,    /* completely, before this change */
    ANCESTOR_ITSELF,  /* this change makes that file */
};

/* The inodes that `rm -r` has removed below its directory. Each has lost its last name. */
struct apart_removed {
    uint64_t *inos;
    uint32_t count;
};

/* One change, as its author made it: an operation of the file service that worked. `op.now` is
 * when. For FS_WRITE `contents` say what the file is to hold; ino2 and name2 may be a name of it.
 */
struct apart_change {
    struct stamp when;
    uint64_t seen;
    const struct past *past; /* in the place of `seen`; never encoded. NULL: `seen` counts */
    uint32_t
        life; /* fs_op.life of the agent until it was cut off: what it did then was seen, too */
    struct fs_op op;
    /* The inode that op.name led to; LINK: op.ino; WRITE, and what makes one: the number by which
     * the author's programs know the file, or 0 */
    uint64_t subject;
    uint64_t replaced; /* RENAME: what the other name led to; 0: nothing */
    uint32_t links;    /* UNLINK, or what was replaced: so many names it had before */
    bool tree;         /* RMDIR: and of all that its author saw in it */
    bool part;         /* UNLINK, RMDIR: of what took a larger directory away */
    bool nameless;     /* WRITE: of a file that had no name any more, and that programs had open */
    bool maybe; /* it was asked for on the volume, too, and the author got no answer: it may have
                   been done there */
    /* SETATTR, SETXATTR, REMOVEXATTR: what the inode had. Only for folding: what was removed or
     * replaced had; and `after`: what was made, moved or changed has */
    struct apart_rights before, after;
    struct bytes acl;                      /* the list of access before, when it is changed */
    const struct apart_contents *contents; /* MKNOD, TMPFILE: of the new file; or NULL */
    /* AP10: the directory whose files belong together, or the database, of which it changes
     * something, and its name; 0: none */
    uint64_t set, set_dir;
    struct bytes set_name;
    bool set_file; /* it is a database */
    bool aside;    /* it is no change: the author's version of the set comes whole, to lie beside */
    bool last;     /* and this is the last of it */
    uint64_t spare; /* two numbers for inodes, from here on: never used, of the author's own */
    const struct apart_versions *versions; /* or NULL */
    enum apart_ancestor ancestor;          /* WRITE, TMPFILE */
    struct apart_removed removed;          /* with `tree` */
};

static inline uint64_t change_ancestor(const struct apart_change *change)
{
    return change->spare + 2;
}

enum apart_fate {
    APART_DONE,      /* as its author did it */
    APART_NOTHING,   /* it is so, or there is nothing left to change */
    APART_KEPT,      /* what was to be removed stays: others have changed or moved it */
    APART_BESIDE,    /* done; something is beside, at `dir` and `name`, and is `ino` */
    APART_OVERRULED, /* of two values, this one or the other, the later one holds */
    APART_IMPOSSIBLE,
    APART_FORBIDDEN, /* a right was withdrawn */
    APART_WHOLE,     /* nothing was done: the change is to come with the whole contents */
    APART_ASIDE,     /* AP9: what its author wrote begins to come to `dir` and `name` */
    APART_LATE,      /* AP9: it was not done */
    APART_SET,       /* AP10: nothing was done: the author's version of the set is to come whole */
    APART_UNDONE, /* a transaction, by replica/gossip/optimistic: of what it did nothing is left */
    APART_SPARED, /* likewise; what it wrote is at `dir` and `name` */
    APART_ANEW,   /* a rule: it has come to another end than its author was told */
    APART_COMBINED,    /* permissions are neither side's: AV5 of versions.h */
    APART_QUARANTINED, /* a state transfer could not take it: SV7 of gossip/rebuild/salvage.h */
    APART_OUTLIVES,    /* nor the removal or rewrite of it: SV13 */
    APART_ANCESTOR,    /* nothing was done: the change is to come after its ancestor */
    APART_FATE_COUNT
};

struct apart_outcome {
    enum apart_fate fate;
    uint64_t ino, dir;  /* WHOLE: the file that was to be changed; or 0 */
    struct bytes name;  /* lives until ws_reset */
    struct stamp other; /* the change that it met; ZERO: none */
    bool listed;        /* the list of conflicts has it already */
    bool waits;         /* nothing was done: it is replayed again after apart.task */
    bool continues;     /* only a step of its truncation was done: it is to be replayed again */
};

#define APART_PAIRS 4u

/* Work that a replay needs first, and that is too much for one commit. All zero: there is none. */
struct apart_task {
    /* NONE: only a comparison goes on. WITHDRAW: a copy of the file as the others have left it.
     * RESTORE: the file itself becomes that, because it is too large to be copied back at once. */
    enum { TASK_NONE, TASK_BRANCH, TASK_ANCESTOR, TASK_WITHDRAW, TASK_RESTORE } kind;
    uint64_t source;
    struct stamp rival;
    bool barred, begun;
    uint64_t top, subdirectories;     /* the copy */
    uint64_t dir, dir_source, cookie; /* where it goes on in a tree */
    struct apart_copying {
        uint64_t source, ino, block, pages;
        uint64_t restored; /* RESTORE: of `pages` */
        uint32_t append;
    } file;
    struct apart_compared {
        uint64_t pair[2], equal;
    } compared[APART_PAIRS];
};

/* The volume as the author of a change had it. Each function is as fs_apply. */
struct inode;
struct apart_view {
    /* Size, pages and mtime count. *rival: the first unseen change of the contents. */
    enum err (*inode)(void *ctx, uint64_t ino, struct inode *out, struct stamp *rival);
    /* NULL: a hole. */
    enum err (*block)(void *ctx, struct object_key key, const uint8_t *pages[BLOCK_PAGES]);
    /* The next append behind the rival that it had seen, from *at on; data NULL: there is none. */
    enum err (*append)(void *ctx, uint64_t ino, uint32_t *at, struct bytes *out);
    /* The next bucket of a directory, from key->sub on; it may be empty. */
    enum err (*bucket)(void *ctx, struct object_key *key, struct bytes *value, bool *found);
    void *ctx;
};

#define APART_SETS 16u

struct apart {
    struct workspace *ws;
    const struct fs_volume *volume;
    uint64_t order;
    uint64_t now; /* nobody can have changed anything later, whatever the author's clock said; 0: it
                     is right */
    bool quiet;   /* no traces are left */
    struct stamp cause;   /* ZERO, unless changes have a `past` */
    uint64_t unseen_from; /* with `cause`: the author had all updates with earlier times */
    uint64_t traced;      /* nothing later has left any */
    uint64_t *untouched; /* APART_SETS of them: sets that were looked at in this batch, the last one
                            first: nobody else has changed them; or NULL */
    uint64_t trimmed;    /* up to this order they may be missing: who has not seen that is late */
    bool sets;           /* AP10: the author's machine knows what APART_SET asks for */
    bool versions;       /* with `cause`: the change has apart_change.versions */
    uint32_t client;     /* with `cause`: a hash of the session that asked for it; or 0 */
    struct apart_task *task; /* with `cause`; NULL: what needs one is impossible */
    bool (*is_locked)(void *ctx, uint64_t ino); /* by another machine than the author's; or NULL */
    void *ctx;
};

/* OK: *out says what became of it; the workspace has grown by that. NEED, as fs_apply. Another
 * error is one that comes of itself when it is tried again later (NOSPC), or of damage; nothing was
 * written. */
enum err apart_replay(const struct apart *apart, const struct apart_change *change,
                      struct apart_outcome *out);

/* After an operation that was done on the volume itself, and worked: leaves its traces. Of those
 * that give an answer in steps, once behind each. */
void apart_note(const struct apart *apart, struct stamp when, const struct fs_op *op,
                const struct fs_result *result);

/* One step of apart->task, whose kind is NONE after the last. */
enum err apart_fork_step(const struct apart *apart, const struct apart_change *change,
                         const struct apart_view *view);

/* The change repeats a write that the same client had sent to another replica, and that has taken
 * effect. Whoever has seen the repetition has seen that. */
enum err apart_repeat(const struct apart *apart, const struct apart_change *change);

/* The last change of an inode's contents. */
struct trace;
enum err version_head(struct workspace *ws, uint64_t ino, struct trace *out);
/* *ino becomes the inode that it is hidden behind, if there is one. */
enum err version_shown(struct workspace *ws, uint64_t *ino);
struct opener {
    struct stamp token;    /* the last change of the contents that it has read or written */
    uint32_t node, client; /* the replica that is asked; as apart.client, or 0 */
};
/* *ino becomes the version that an open file goes on with. */
enum err version_of_open(struct workspace *ws, uint64_t *ino, const struct opener *opener);

/* The name of one of the files that go with the set of a change; empty: it has none. */
struct bytes set_companion(struct arena *arena, const struct apart_change *change, uint32_t which);
/* Does a change of this name, at the top of a set, not count as a change of the set? */
bool set_is_volatile(struct bytes set_name, struct bytes name);

const char *apart_fate_text(enum apart_fate fate); /* a sentence without a full stop; static */

#endif
