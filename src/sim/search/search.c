/* SPDX-License-Identifier: MIT
 *
 * search.c: the archive of states, and the choice of the next run. See search.h.
 */
#include "sim/search/search.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/hash_table.h"
#include "sim/search/plan.h"

#define KEPT_RUNS     8192u /* the latest that stand for a state: SE3 */
#define FRESH_PERCENT 20u   /* of the runs return to no state */
#define CONTENDERS    12u   /* states, of which the rarest is chosen */
#define LOOKS_MOST    1024u /* for those, because the runs of most may be forgotten */

struct kept_run {
    struct search_run run;
    uint64_t struck_ns[STRIKES_MAX];
};

struct known_state {
    uint64_t state;
    struct reached reached;
    uint64_t run; /* its serial, from 1; 0: none */
    uint32_t visits, returns;
};

static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct known_state)};

struct fault_search {
    struct chance chance;
    struct scenario *subjects;
    uint32_t subject_count, subject_room;
    struct hash_table states[STATE_SCOPES];
    struct kept_run *runs[KEPT_RUNS]; /* by serial */
    uint64_t serial;
};

struct fault_search *fault_search_new(uint64_t seed)
{
    struct fault_search *search = zalloc(sizeof *search);
    chance_seed(&search->chance, seed);
    return search;
}

void fault_search_free(struct fault_search *search)
{
    for (uint32_t i = 0; i < KEPT_RUNS; i++)
        free(search->runs[i]);
    for (uint32_t i = 0; i < STATE_SCOPES; i++)
        hash_free(&search->states[i]);
    free(search->subjects);
    free(search);
}

void fault_search_add(struct fault_search *search, const struct scenario *subject)
{
    search->subjects =
        grow(search->subjects, search->subject_count, &search->subject_room, sizeof *subject);
    search->subjects[search->subject_count++] = *subject;
}

uint32_t fault_search_states(const struct fault_search *search)
{
    return search->states[STATE_OF_VOLUME].count;
}

/* --- choosing --- */

static const struct kept_run *run_of(const struct fault_search *search,
                                     const struct known_state *known)
{
    return known->run && search->serial - known->run < KEPT_RUNS
               ? search->runs[known->run % KEPT_RUNS]
               : NULL;
}

/* The lower, the sooner the search returns to it. Most faults need only a few strikes, and most
 * states many. A run that merely passes a state explores little from there. */
static uint64_t familiarity(const struct known_state *known)
{
    if (known->reached.scope == STATE_OF_SITUATION) /* these are few, and worth any depth */
        return known->visits;
    const uint64_t depth = 1 + known->reached.struck;
    const uint64_t visits_log = 64 - (uint64_t)__builtin_clzll(known->visits);
    return (1 + known->returns) * depth * depth * (1 + visits_log);
}

/* NULL: none has a run. */
static struct known_state *rare_state(struct fault_search *search)
{
    static const enum state_scope scopes[] = {STATE_OF_REPLICA, STATE_OF_REPLICA, STATE_OF_VOLUME,
                                              STATE_OF_SITUATION};
    const struct hash_table *states =
        &search->states[scopes[chance_below(&search->chance, sizeof scopes / sizeof *scopes)]];
    struct known_state *all = states->entries, *best = NULL;
    uint32_t contenders = 0;
    for (uint32_t i = 0; states->count && i < LOOKS_MOST && contenders < CONTENDERS; i++) {
        struct known_state *known = &all[chance_below(&search->chance, states->count)];
        if (!run_of(search, known))
            continue;
        contenders++;
        if (!best || familiarity(known) < familiarity(best))
            best = known;
    }
    return best;
}

void fault_search_next(struct fault_search *search, struct search_run *out)
{
    INVARIANT(search->subject_count > 0);
    struct known_state *known =
        chance_below(&search->chance, 100) < FRESH_PERCENT ? NULL : rare_state(search);
    if (known) {
        const struct kept_run *kept = run_of(search, known);
        known->returns++;
        *out = kept->run;
        plan_continue(&out->scenario, &known->reached, kept->struck_ns, &search->chance);
        return;
    }
    out->scenario = search->subjects[chance_below(&search->chance, search->subject_count)];
    out->seed = chance_next(&search->chance) >> 16;
    plan_fresh(&out->scenario, &search->chance);
}

/* --- learning --- */

static uint64_t keep(struct fault_search *search, const struct search_run *run,
                     const struct coverage *coverage)
{
    struct kept_run **kept = &search->runs[++search->serial % KEPT_RUNS];
    if (!*kept)
        *kept = zalloc(sizeof **kept);
    (*kept)->run = *run;
    memcpy((*kept)->struck_ns, coverage->struck_ns, sizeof coverage->struck_ns);
    return search->serial;
}

/* Sometimes a way that is no shorter is taken as well, because runs also differ in what the
 * abstract state leaves out. */
static bool is_better(struct fault_search *search, const struct known_state *known,
                      const struct reached *reached)
{
    const struct reached *best = &known->reached;
    if (!plan_may_continue(reached) || !run_of(search, known))
        return plan_may_continue(reached);
    if (reached->struck != best->struck)
        return reached->struck < best->struck;
    return reached->at_ns < best->at_ns / 4 * 3 ||
           (reached->at_ns < best->at_ns / 2 * 3 &&
            chance_below(&search->chance, known->visits) < 2);
}

void fault_search_learn(struct fault_search *search, const struct search_run *run,
                        const struct coverage *coverage)
{
    uint64_t serial = 0;
    for (uint32_t i = 0; i < coverage->state_count; i++) {
        const struct reached *reached = &coverage->states[i];
        struct known_state *known =
            hash_add(&search->states[reached->scope], shape, &reached->state, NULL);
        known->visits++;
        if (!is_better(search, known, reached))
            continue;
        serial = serial ? serial : keep(search, run, coverage);
        known->run = serial;
        known->reached = *reached;
    }
}
