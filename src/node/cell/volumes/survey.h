/* SPDX-License-Identifier: MIT
 *
 * survey.h: asks every replica of a volume for its state, and tells from the answers whether the
 * volume is stranded: it cannot go on unless a node comes back or a person rescues it.
 */
#ifndef PACTFS_NODE_CELL_SURVEY_H
#define PACTFS_NODE_CELL_SURVEY_H

#include "node/cell/ask.h"
#include "node/cell/cell_private.h"

#define SURVEY_ROWS (2u * GROUP_MAX) /* members that are being replaced are not in the record */

enum copy_state {
    COPY_AWAY,  /* the node does not answer */
    COPY_OPENS, /* not known yet */
    COPY_FAILED,
    COPY_TORN, /* or empty */
    COPY_WHOLE,
    COPY_WITNESS,  /* it knows how far the log goes, and has no data */
    COPY_FENCED,   /* a clone of its node may have acknowledged more */
    COPY_OLD_HOME, /* so may a later state of its home */
    COPY_DOUBTS,   /* it waits for all members, because the registry may have gone back */
};

static inline bool copy_waits(enum copy_state state)
{
    return state == COPY_FENCED || state == COPY_OLD_HOME || state == COPY_DOUBTS;
}

struct copy_row {
    struct survey *survey;
    uint32_t node;
    enum copy_state state;
    bool serves, writes, joins;
    bool witness;      /* also when it is away */
    struct stamp last; /* when it is whole, or a witness */
    char trouble[160];
};

struct survey {
    /* in */
    struct cell *cell;
    void (*done)(struct survey *survey); /* once, maybe before survey_begin returns */
    bool quick; /* for a diagnosis: silent nodes are not waited for long, nor a second time */
    uint32_t silent_count, silent[SURVEY_ROWS]; /* in and out, if quick */
    /* out */
    uint8_t uuid[16];
    struct view view; /* of the registry, when the replicas were asked */
    uint32_t count, waits;
    struct copy_row rows[SURVEY_ROWS];
};

void survey_begin(struct survey *survey, const struct cell_volume *volume);
/* The whole replica with the latest change, of those in the volume's record; NULL: there is none.
 */
const struct copy_row *survey_newest(const struct survey *survey, const struct cell_volume *volume);
/* True: `cause` says why, and what can be done. */
bool survey_stranded(const struct survey *survey, const struct cell_volume *volume,
                     struct store_error *cause);

/* Answers with `report`, which it consumes; if the volume is stranded, with "cause" added,
 * and "cloned": the number of a node whose replica waits for its clone.
 * `silent`: a node that did not answer just now, or 0. */
void survey_answer(struct ask *ask, const struct cell_volume *volume, json_t *report,
                   uint32_t silent);
/* Fails the question if a volume with a replica on `node` is stranded; else calls then(ask). */
void survey_before_leave(struct ask *ask, uint32_t node, void (*then)(struct ask *ask));

#endif
