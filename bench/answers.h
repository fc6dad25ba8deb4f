/* SPDX-License-Identifier: MIT
 *
 * answers.h: the measurement of cpg.c and group_lines.c. Node SAYS sends numbered messages, every
 * member answers each through the group, and a message counts when all answers have come.
 */
#ifndef PACTFS_BENCH_ANSWERS_H
#define PACTFS_BENCH_ANSWERS_H

#include <stdbool.h>
#include <time.h>

#include "latency.h"

struct answers {
    uint32_t self, size, outstanding;
    uint32_t members; /* the caller keeps it current */
    uint64_t count, said, sure, began_ns;
    uint64_t *at_ns; /* by message: when it was sent, and then how long it took */
    uint8_t *answered;
};

static inline uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* `words`: NODE SIZE OUTSTANDING COUNT. False: there is no memory. */
static inline bool answers_begin(struct answers *all, char **words)
{
    *all = (struct answers){.self = (uint32_t)strtoul(words[0], NULL, 10),
                            .size = (uint32_t)strtoul(words[1], NULL, 10),
                            .outstanding = (uint32_t)strtoul(words[2], NULL, 10),
                            .count = FIRST + strtoull(words[3], NULL, 10)};
    all->at_ns = calloc(all->count, sizeof *all->at_ns);
    all->answered = calloc(all->count, 1);
    return all->at_ns && all->answered;
}

/* If message number `said` is due, starts its clock. The caller sends it, and advances `said`. */
static inline bool answers_next(struct answers *all)
{
    if (all->self != SAYS || all->members != NODES || all->said == all->count ||
        all->said - all->sure >= all->outstanding)
        return false;
    all->at_ns[all->said] = now_ns();
    return true;
}

/* The last answer ends the program. */
static inline void answers_count(struct answers *all, uint64_t number)
{
    if (all->self != SAYS || number >= all->count || ++all->answered[number] < NODES)
        return;
    uint64_t now = now_ns();
    all->at_ns[number] = now - all->at_ns[number];
    if (all->sure++ == FIRST)
        all->began_ns = now;
    if (all->sure == all->count)
        report(all->at_ns, all->count, now_ns() - all->began_ns);
}

#endif
