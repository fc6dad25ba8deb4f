/* SPDX-License-Identifier: MIT
 *
 * waits.h: what a request has waited for, and how long.
 */
#ifndef PACTFS_FIGURES_WAITS_H
#define PACTFS_FIGURES_WAITS_H

#include <stdint.h>

enum wait_cause {
    WAIT_NONE,
    WAIT_READ,     /* the disk, to read */
    WAIT_SYNC,     /* the disk, until what was written is safe on it */
    WAIT_SPACE,    /* room on a disk */
    WAIT_CHANGES,  /* other changes of the same files */
    WAIT_LEASES,   /* other machines, to let go of what they keep of the files; transactions */
    WAIT_BACKLOG,  /* what was written before: a disk or a replica is behind */
    WAIT_REPLICAS, /* enough replicas, to have the change */
    WAIT_PRIMARY,  /* a replica that can be asked */
    WAIT_ANSWER,   /* the answer of the one that was asked */
    WAIT_COUNT
};

/* Of one request. Zero it to begin. */
struct waited {
    uint64_t since_ns;
    uint32_t us[WAIT_COUNT];
    uint32_t now; /* enum wait_cause; NONE: it does not wait */
};

static inline void waited_add(struct waited *waited, enum wait_cause what, uint64_t ns)
{
    uint64_t us = waited->us[what] + ns / 1000;
    waited->us[what] = us < UINT32_MAX ? (uint32_t)us : UINT32_MAX;
}

static inline void waited_begin(struct waited *waited, enum wait_cause what, uint64_t now_ns)
{
    waited->now = (uint32_t)what;
    waited->since_ns = now_ns;
}

static inline void waited_end(struct waited *waited, uint64_t now_ns)
{
    if (waited->now != WAIT_NONE)
        waited_add(waited, (enum wait_cause)waited->now, now_ns - waited->since_ns);
    waited->now = WAIT_NONE;
}

/* What it has waited for longest; NONE: not for a microsecond. */
enum wait_cause waited_most(const struct waited *waited);
const char *wait_name(enum wait_cause wait); /* "sync": a label of figures; static */
const char *wait_text(enum wait_cause wait); /* "the disk to have it"; static */

#endif
