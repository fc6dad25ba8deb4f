/* SPDX-License-Identifier: MIT
 *
 * editions_private.h: what editions.c, recalls.c, publish.c and revive.c share.
 */
#ifndef PACTFS_AGENT_EDITIONS_PRIVATE_H
#define PACTFS_AGENT_EDITIONS_PRIVATE_H

#include <bsd/sys/tree.h>

#include "core/client/transaction/editions.h"
#include "core/client/transaction/isolated.h"
#include "core/client/transaction/redo.h"
#include "core/client/transaction/rewrite.h"

enum edition_state {
    EDITION_NEW,     /* nobody tells us when others change the file */
    EDITION_ASKING,  /* its attributes are asked for */
    EDITION_LIVE,    /* it is what the volume has: others ask before they change that */
    EDITION_HOLDING, /* a transaction begins */
    EDITION_HELD,    /* in a transaction */
    EDITION_ENDING,  /* that is being committed, or judged */
    EDITION_GONE,    /* its transaction is, with its primary: it will be in another */
    EDITION_LOST,    /* for `err` */
};

struct edition {
    RB_ENTRY(edition) link; /* by inode and number */
    uint64_t ino, number;
    struct editions *all;
    enum edition_state state;
    uint32_t opens;         /* by open files */
    uint32_t busy;          /* requests with an executor */
    uint32_t outer;         /* of these, changes of the volume itself: made alone */
    uint32_t live;          /* of these, reads of what the volume has */
    bool writes;            /* something was to be changed in it, and is not published */
    bool shown;             /* something has been answered from it */
    bool going, again;      /* see edition_go_on */
    bool compared, current; /* with the volume, just now; it is the same */
    bool stays_behind;      /* this machine has changed the volume, and the snapshot not */
    bool removed;           /* this machine has taken its last name away */
    bool read;              /* something of the version that was opened was read, or has stayed */
    bool anew;              /* before that, it was emptied */
    bool dropped;           /* changes were lost with it: who publishes is told */
    enum err err;
    struct fs_attr attr; /* as the file is here */
    struct fs_attr base; /* as it was when the transaction began */
    struct isolated isolated;
    struct request own;           /* a question of ours */
    struct request *first, *last; /* that wait, linked by `next` */
    struct publishing *publishing;
    struct rewriting rewriting;
    struct redo redo; /* what was changed in the transaction */
    const struct redo_entry *redone;
    uint32_t revivals; /* in succession */
    uint64_t parent;
    uint8_t name[FS_NAME_MAX];
    uint32_t name_length;
    uint64_t closes; /* the version that it was to become, by its number; 0: none */
    uint64_t beside; /* the file that it became, beside its own; 0: none */
    uint8_t beside_name[FS_NAME_MAX];
};
RB_HEAD(edition_tree, edition);

struct edition_recall;

struct editions {
    struct executor executor; /* first */
    struct editions_options options;
    char machine[64];
    struct edition_tree tree;
    uint64_t numbers, txns;
    struct edition_recall *recalls;
    struct env_timer timer; /* E5 */
    bool ticking;
    size_t redo_bytes; /* of all */
    void (*drained)(void *ctx);
    void *drained_ctx;
};

uint64_t editions_txn(struct editions *all); /* a number never used before */
/* Have the contents stayed the same? */
bool edition_same(const struct fs_attr *a, const struct fs_attr *b);
/* Asks one thing, of `executor`; own.op is filled in but for its code and inode. */
void edition_ask(struct edition *e, struct executor *executor, enum fs_code code,
                 void (*done)(struct request *request));
/* From EDITION_NEW on: others will ask before they change the file, or it is held. */
void edition_settle(struct edition *e);
/* It is in a transaction from now on: E4. */
void edition_hold(struct edition *e);
/* Its transaction is over. `lost`: as for edition_observer.ended. */
void edition_end_transaction(struct edition *e, bool lost);
/* It cannot go on. */
void edition_lose(struct edition *e, enum err err);
/* Its transaction is no more, and nothing of it has happened: it will be done again, if there is
 * enough to do that. False: it is lost. */
bool edition_revives(struct edition *e, enum err err);
/* Its transaction is no more; it shows what the volume has, which was `attr` last. */
void edition_released(struct edition *e);
/* What waits is carried out, as far as it may be; the edition may be gone then. */
void edition_go_on(struct edition *e);

/* Those of a file, oldest first; NULL: no more. */
struct edition *edition_first_of(struct editions *all, uint64_t ino);
struct edition *edition_next_of(struct edition *e);

/* recalls.c: those that wait for nothing any more are answered. */
void recalls_answer(struct editions *all);

/* revive.c: nothing is under way in the transaction that is gone. */
void revive_begin(struct edition *e);
/* Does the next thing again that was changed, if there is any left. */
void revive_redo(struct edition *e);

/* publish.c: nothing is under way, and somebody waits for it to be published. */
void publish_begin(struct edition *e);
void publish_answer(struct edition *e, enum err err);

#endif
