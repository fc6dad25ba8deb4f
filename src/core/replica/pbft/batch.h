/* SPDX-License-Identifier: MIT
 *
 * batch.h: what replicas decide on: requests of clients, in order, with all that would otherwise
 * come from the world.
 */
#ifndef PACTFS_BYZANTINE_BATCH_H
#define PACTFS_BYZANTINE_BATCH_H

#include "core/replica/pbft/charter.h"

#define BATCH_ITEMS     128u
#define BATCH_BYTES     (1u << 20) /* of items, unless one alone has more */
#define TRIM_UNBUDGETED 65536u     /* FS_TRIM_MAX of release 0.6 */

enum item_kind {
    ITEM_LETTER = 1, /* of a client */
    ITEM_PROOF,      /* that a replica lies: vote.h */
};

struct batch_item {
    enum item_kind kind;
    struct bytes bytes;
};

struct batch {
    uint64_t height;            /* the first is 1 */
    uint8_t chain[SIGN_DIGEST]; /* of all that came before, as the proposer has it */
    int64_t time;               /* at which all of it happens; nanoseconds since 1970 */
    uint32_t proposer;          /* place in the charter */
    bool tidies;                /* behind it, some files without a name go */
    bool full;                  /* disks are: only what gives space back is carried out */
    bool forks;                 /* it begins a timeline: timelines.c */
    bool budgeted; /* each item has a budget, which replicas of release 0.6 do not know */
    uint32_t count;
    struct batch_item items[BATCH_ITEMS];
};

/* The bytes of a batch, shared by whoever has to do with it. */
struct sheet {
    uint32_t refs;
    uint8_t digest[SIGN_DIGEST];
    size_t len;
    uint8_t bytes[];
};

struct sheet *sheet_new(struct signer *signer, struct bytes bytes); /* copies them */
struct sheet *sheet_of(struct signer *signer, const struct batch *batch);
struct sheet *sheet_ref(struct sheet *sheet); /* NULL: nothing */
void sheet_unref(struct sheet *sheet);        /* likewise */
/* DECODE: it is no batch. Points into the sheet. */
enum err batch_read(const struct sheet *sheet, struct batch *out);

#endif
