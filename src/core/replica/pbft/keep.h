/* SPDX-License-Identifier: MIT
 *
 * keep.h: what this replica has said, on its disk. The law is in keep.c.
 */
#ifndef PACTFS_BYZANTINE_KEEP_H
#define PACTFS_BYZANTINE_KEEP_H

#include "core/fs/fs.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/vote.h"
#include "core/store/store.h"

struct byzantine;

/* What this replica has on its disk of a height: what it has prepared there, or what was
 * decided. */
struct kept {
    uint64_t height;
    uint32_t round;           /* that it is in */
    uint32_t prepared;        /* the round of `sheet`, and 1; 0: there is none */
    struct certificate proof; /* PREPAREs, or COMMITs */
    struct sheet *sheet;
};

#define KEEP_AREAS 3u
struct keeping {
    struct store_sync sync;
    bool ever;                    /* the disk has been synced in this life */
    bool busy, changed;           /* changed: since it was last put into the log */
    uint64_t wanted, begun, done; /* counts of what has to be there before something is said */
    uint64_t height, synced;      /* the disk has all up to there: when the sync is over; now */
    struct {
        bool full;
        uint8_t digest[SIGN_DIGEST];
    } areas[KEEP_AREAS]; /* sheets in the log, */
    uint32_t used[2];    /* and which `kept` and `last` refer to */
};

/* b->kept has changed, and something is to be said when the disk has it. */
void keep(struct byzantine *b);
void keep_go_on(struct byzantine *b);
/* Puts b->last into the log. As store_commit. */
enum err keep_last(struct byzantine *b);
void kept_set(struct kept *kept, const struct kept *to); /* refers to the sheet */
bool is_kept(const struct byzantine *b);
/* Has the disk what was decided before the next height? If not, it soon will. */
bool keep_has_last(struct byzantine *b);
enum err keep_load(struct byzantine *b);
/* Writes all of it again, behind what may be damaged in the log. As store_commit. */
enum err keep_again(struct byzantine *b);

/* --- room.c --- */

bool is_short(const struct byzantine *b);     /* the disk here has no room for another batch */
bool shorts_agree(const struct byzantine *b); /* more than f disks have none */
/* May it be carried out although disks are full? */
bool gives_space(const struct fs_op *op);
/* As leader: `full` of a batch that has its items. */
bool room_says_full(struct byzantine *b, const struct batch *batch);
/* Is what a leader says of that in `round` about what this replica finds? */
bool room_supports(struct byzantine *b, const struct batch *batch, uint32_t round);
/* For df; total 0: the contract has no size. */
struct message_space room_of_size(const struct byzantine *b);

#endif
