/* SPDX-License-Identifier: MIT
 *
 * survey.h: what each replica of a volume says of itself, and whether the volume is *stranded*: it
 * cannot go on unless a node comes back or an administrator rescues it. The caller asks the nodes.
 *
 * Invariants
 *   SV1  Each node of the volume's record and of its view has one row.
 *   SV2  A volume is not stranded while it serves, or while one of its replicas is being opened.
 */
#ifndef PACTFS_CORE_CELL_SURVEY_H
#define PACTFS_CORE_CELL_SURVEY_H

#include "core/cell/plane.h"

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
    uint32_t node;
    enum copy_state state;
    bool serves, writes, joins;
    bool witness;      /* also when it is away */
    struct stamp last; /* when it is whole, or a witness */
    char trouble[160];
};

struct survey {
    struct plane *plane;
    uint8_t uuid[16];
    struct view view; /* of the registry, before the replicas were asked */
    uint64_t view_revision;
    uint64_t arrival_revision; /* likewise; a standby's replica changes it before it is torn */
    uint32_t count;
    struct copy_row rows[SURVEY_ROWS];
};

/* Every row is COPY_AWAY until the caller notes its node's answer. */
void survey_init(struct survey *survey, struct plane *plane, const struct cell_volume *volume);
/* The answer of a replica that runs. */
void survey_note(struct copy_row *row, const struct rm_status *status);

const struct copy_row *survey_row(const struct survey *survey, uint32_t node); /* or NULL */
const char *survey_name(const struct survey *survey, uint32_t node);
/* A member that waits for its clone, or NULL. */
const struct copy_row *survey_cloned(const struct survey *survey);

/* Here and below, `volume` may be NULL. */
bool survey_may_strand(const struct cell_volume *volume);
/* True: `cause` says why, and what can be done. */
bool survey_stranded(const struct survey *survey, const struct cell_volume *volume,
                     struct store_error *cause);

/* Before a node leaves, its volumes are surveyed one by one, beginning with a survey that has only
 * its `plane`. Refuses with a sentence, or sets `next` to the next volume; NULL: it may leave. */
enum err survey_for_departure(const struct survey *survey, uint32_t node,
                              const struct cell_volume **next, struct store_error *why);
/* Does a member wait for one that is away? The others may have yielded to it as the candidate. */
bool survey_awaits_member(const struct survey *survey);

#endif
