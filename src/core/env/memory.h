/* SPDX-License-Identifier: MIT
 *
 * memory.h: the process's budget for the tables that only save requests: lease tables and clients'
 * caches. Each of them is a part of it.
 *
 * Invariants
 *   MB1  A part may use what the others leave, and at least an equal share. So when it grows into
 *        its share, larger ones are told to shrink.
 */
#ifndef PACTFS_ENV_MEMORY_H
#define PACTFS_ENV_MEMORY_H

#include <stdint.h>

struct memory_budget {
    /* A part has `has` bytes instead of `had`; returns how many it may have. From any thread. */
    uint64_t (*report)(struct memory_budget *budget, uint64_t had, uint64_t has);
};

struct memory_part {
    struct memory_budget *budget; /* NULL: the part has a fixed size */
    uint64_t reported;
};

/* Returns how many bytes the part may have: `fixed` without a budget. It reports 0 at its end. */
static inline uint64_t memory_report(struct memory_part *part, uint64_t bytes, uint64_t fixed)
{
    const uint64_t had = part->reported;
    part->reported = bytes;
    return part->budget ? part->budget->report(part->budget, had, bytes) : fixed;
}

#endif
