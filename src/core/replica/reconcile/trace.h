/* SPDX-License-Identifier: MIT
 *
 * trace.h: who changed which part of an inode last. A change that was made elsewhere, and comes
 * later, is judged by them: has its author seen what it would overwrite or remove?
 *
 * Traces are objects of the volume, committed with the change that they are about. They are kept
 * under the inode's number with its highest bit set, among the marks of inodes without a name,
 * where nobody else looks. When all have seen the change, they go: trim.h.
 */
#ifndef PACTFS_REPLICA_APART_TRACE_H
#define PACTFS_REPLICA_APART_TRACE_H

#include "core/txn/workspace.h"

enum trace_part {
    TRACE_CONTENTS = 1,
    TRACE_APPENDED, /* the last that was appended by somebody who had not seen CONTENTS */
    TRACE_RIGHTS,   /* mode, owner, group or an access control list: who may use it */
    TRACE_OWNER,
    TRACE_GROUP,
    TRACE_PLACE, /* its last name, `dir` and `name`, as a person gave it; `left` MOVED: it had one
                    before; DISPLACED: nobody gave it, it was put beside another */
    TRACE_GONE,  /* the last name that it had, when it had none left */
    TRACE_ALIAS, /* `ino` is there in its place: both were made under one name; or (`left` REMOVED)
                    it replaced this one, which programs may have open yet; or (DISPLACED) this
                    one is hidden behind it */
    /* Of versions.h: */
    TRACE_BORN = 11,    /* its making */
    TRACE_ORIGIN,       /* it is a branch of the root `ino` */
    TRACE_KIN,          /* it is an heir of the root `ino` */
    TRACE_CONTEST,      /* it wants `dir` and `name`; `ino` has the common ancestor, or is 0 */
    TRACE_COMPARED,     /* compare.c */
    TRACE_OVERRIDDEN,   /* a move to `dir` and `name` that lost against a later one */
    TRACE_MOVER,        /* `name` is the vector clock of whoever moved it last */
    TRACE_ANCESTOR,     /* `ino` has its contents as the author of this change had them */
    TRACE_KEPT_FOR,     /* it is the ancestor in the contest of `ino` */
    TRACE_COPY_OF,      /* fork.c */
    TRACE_JOURNAL_OF,   /* it belongs to the database `ino` */
    TRACE_SPARED,       /* this change did not take a name that its author thought one of several */
    TRACE_INDEXED,      /* recent.c */
    TRACE_HEIR_OF,      /* it is the new file of a save of `ino` */
    TRACE_REBUILT,      /* `ino` has its contents without those that this change withdraws; or 0 */
    TRACE_REVIVED,      /* it got a name for this change alone: withdraw.c */
    TRACE_SALVAGED,     /* a copy_notice (core/wire/notices.h): `ino`, `dir`, `name` */
    TRACE_JOURNAL = 32, /* + 0 to 2: `ino` is one of its journals */
};
/* Parts of which there may be many. */
#define TRACE_BESIDE    (UINT64_C(1) << 60) /* + a machine: its contents of this file are `ino` */
#define TRACE_ATTRIBUTE (UINT64_C(1) << 61) /* + a hash: an extended attribute */
#define TRACE_LEFT      (UINT64_C(1) << 62) /* + a hash: a name that led to `ino` and went */
/* + the life of an agent whose machine takes the volume along: it appended here, connected */
#define TRACE_APPENDER (UINT64_C(3) << 60)
/* + a machine: its version of this set of files is in the directory `ino`: sets.c */
#define TRACE_SET     (UINT64_C(5) << 60)
#define TRACE_BRANCH  (UINT64_C(6) << 60)  /* + an inode: a branch of this root */
#define TRACE_MEMBER  (UINT64_C(7) << 60)  /* + an inode: contest.c */
#define TRACE_FROM    (UINT64_C(8) << 60)  /* + an author: where it moved it from; moves.c */
#define TRACE_APPENDS (UINT64_C(9) << 60)  /* + an author: write.c */
#define TRACE_WISH    (UINT64_C(10) << 60) /* + an inode: rights.c */
#define TRACE_COPY    (UINT64_C(11) << 60) /* + a hash: its copy in a branch of a set is `ino` */
#define TRACE_REROUTED \
    (UINT64_C(12) << 60)                  /* + an author: its writes of this inode went to `ino` */
#define TRACE_LINKED (UINT64_C(13) << 60) /* + a hash: a further name that it got */
#define TRACE_RECENT (UINT64_C(14) << 60) /* + a time and a slot: recent.c */
#define TRACE_HEAD   (UINT64_C(15) << 60) /* + a hash, or an inode: recent.c */
#define TRACE_HASH   (TRACE_BESIDE - 1)

/* Under the number 0: */
#define TRACE_BASE    10u                 /* of a copy alone: rejoin.h */
#define TRACE_ACKED   8u                  /* likewise, and no trace: apart_fork.c */
#define TRACE_TRIMMED 9u                  /* up to `order` traces may be missing: trim.h */
#define TRACE_MACHINE (UINT64_C(1) << 60) /* + a machine: travellers.h */
/* + a hash: a change of which somebody should know; its author had seen everything up to `order` */
#define TRACE_TOLD (UINT64_C(1) << 61)
/* + an offline client's common ancestor: `ino` is the part of the TRACE_TOLD that names it */
#define TRACE_NAMED_BY (UINT64_C(3) << 60)
#define TRACE_NODE     (UINT64_C(6) << 60) /* + a node whose replica makes updates: its `name` */

enum trace_left {
    LEFT_REMOVED = 1,
    LEFT_MOVED,     /* to `dir` and `name` */
    LEFT_DISPLACED, /* likewise: by what needed its name, and not by a person */
};

/* Of a transaction: the order is that of its commit, which is to come. */
#define TRACE_ORDER_LATER UINT64_MAX

struct trace {
    struct stamp when; /* the change: its time, and the machine where it was made; ZERO: none */
    uint64_t order;    /* its place among all changes of the volume; see replay.h */
    uint64_t ino, dir;
    enum trace_left left;
    struct bytes name;
    uint32_t fate; /* TOLD: enum apart_fate, */
    struct stamp
        other;      /* and the change that it met. Else the cause, where there is one: replay.h */
    uint32_t asker; /* TOLD: 1 + the user who is to know, whoever owns `ino`; or 0.
                       Of contents: apart.client */
};

struct object_key trace_key(uint64_t ino, uint64_t part);
bool trace_is_key(const struct object_key *key);
uint64_t trace_inode(const struct object_key *key); /* of such a key */
/* OK, also when there is none: then `when` is ZERO. NEED, CORRUPT. The name lives until ws_reset.
 */
enum err trace_get(struct workspace *ws, uint64_t ino, uint64_t part, struct trace *out);
void trace_put(struct workspace *ws, uint64_t ino, uint64_t part, const struct trace *trace);

static inline bool trace_is(const struct trace *trace)
{
    return trace->when.time != 0;
}
static inline bool trace_asked_by(uint32_t asker, uint32_t uid)
{
    return asker && asker - 1 == uid;
}

/* Those of one kind, up to 10,000, in some order: of the names that left a directory, for
 * example. */
struct trace_list {
    struct trace *traces;
    uint32_t count;
};
enum err trace_each(struct workspace *ws, uint64_t ino, uint64_t kind, struct trace_list *out);
/* The part of one of them. */
uint64_t trace_name(const struct bytes *name, uint64_t ino);
/* The part of a further name of an inode. */
uint64_t trace_linked(const struct bytes *name, uint64_t dir);
/* The part of an extended attribute. */
uint64_t trace_attribute(const struct bytes *name);

/* CORRUPT: the bytes are no trace. */
enum err trace_decode(struct bytes value, struct trace *out);
#define TRACE_BYTES 320u
/* As it is kept; `out` has room for TRACE_BYTES. */
struct bytes trace_encode(const struct trace *trace, uint8_t *out);

#endif
