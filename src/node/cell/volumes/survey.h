/* SPDX-License-Identifier: MIT
 *
 * survey.h: asks every replica of a volume for its state, for core/cell/survey.h to judge.
 */
#ifndef PACTFS_NODE_CELL_SURVEY_H
#define PACTFS_NODE_CELL_SURVEY_H

#include "core/cell/survey.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"

struct survey_call {
    /* in */
    struct cell *cell;
    void (*done)(struct survey *survey); /* once, maybe before survey_begin returns */
    bool quick; /* for a diagnosis: silent nodes are not waited for long, nor a second time */
    uint32_t silent_count, silent[SURVEY_ROWS]; /* in and out, if quick */
    /* out */
    struct survey survey;
};

void survey_begin(struct survey_call *call, const struct cell_volume *volume);

/* Answers with `report`, which it consumes; if the volume is stranded, with "cause" added,
 * and "cloned": the number of a node whose replica waits for its clone.
 * `silent`: a node that did not answer just now, or 0. */
void survey_answer(struct ask *ask, const struct cell_volume *volume, json_t *report,
                   uint32_t silent);
/* Fails the question if a volume with a replica on `node` is stranded; else calls then(ask). */
void survey_before_leave(struct ask *ask, uint32_t node, void (*then)(struct ask *ask));

#endif
