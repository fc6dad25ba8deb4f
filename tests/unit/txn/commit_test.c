/* SPDX-License-Identifier: MIT
 *
 * commit_test.c: the laws of core/txn/two_phase_commit.h and three_phase_commit.h, in many runs by
 * chance: a client that may die after each message, participants that hear of each other now and
 * then, and may know only what was so long ago.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/base/chance.h"
#include "core/txn/three_phase_commit.h"
#include "core/txn/two_phase_commit.h"

#define RUNS  60000u
#define MOST  5u
#define STEPS 60u

enum outcome { OPEN, COMMITTED, ABORTED };

struct run {
    struct chance chance;
    bool three_phase, alive; /* the client */
    uint32_t count, phase, at;
    uint32_t yes, no;         /* answers to PRECOMMIT */
    enum outcome told;        /* what the client knows */
    enum outcome ended[MOST]; /* of each participant: the first time that it was one of them */
    enum participant_state states[MOST];
    struct participants views[MOST]; /* what each knows of the others */
};

static uint32_t below(struct run *run, uint32_t n)
{
    return chance_below(&run->chance, n);
}

static void end(struct run *run, uint32_t i, enum outcome outcome)
{
    assert_true(run->ended[i] == OPEN || run->ended[i] == outcome);
    run->ended[i] = outcome;
    for (uint32_t j = 0; j < run->count; j++)
        assert_true(run->ended[j] == OPEN || run->ended[j] == outcome);
    assert_true(run->told == OPEN || run->told == outcome);
}

static void commit(struct run *run, uint32_t i)
{
    end(run, i, COMMITTED);
    run->states[i] = run->three_phase || i == 0 ? PARTICIPANT_COMMITTED : PARTICIPANT_GONE;
}

static void take_back(struct run *run, uint32_t i)
{
    end(run, i, ABORTED);
    run->states[i] = PARTICIPANT_GONE;
}

/* --- the client: core/client/transaction/joint.c --- */

static void tell(struct run *run, enum outcome outcome)
{
    run->told = outcome;
    for (uint32_t i = 0; i < run->count; i++)
        assert_true(run->ended[i] == OPEN || run->ended[i] == outcome);
    run->phase = 3;
    run->at = 0;
}

static void precommit(struct run *run, uint32_t i)
{
    bool may = three_phase_may_choose(run->states[i]);
    if (may)
        run->states[i] = PARTICIPANT_PRECOMMITTED;
    bool good = may || run->states[i] == PARTICIPANT_PRECOMMITTED ||
                run->states[i] == PARTICIPANT_COMMITTED;
    run->yes += good;
    run->no += !good;
    if (run->yes >= three_phase_quorum(run->count))
        tell(run, COMMITTED);
    else if (run->count - run->no < three_phase_quorum(run->count))
        tell(run, ABORTED);
}

static void decide(struct run *run, uint32_t i)
{
    if (run->told == COMMITTED && run->states[i] != PARTICIPANT_GONE &&
        run->states[i] != PARTICIPANT_COMMITTED)
        commit(run, i);
    else if (run->told == ABORTED && run->states[i] != PARTICIPANT_GONE)
        take_back(run, i);
}

static void next_phase(struct run *run)
{
    run->phase++;
    run->at = 0;
}

/* Phase 0: all are prepared (of two phases: but the first); 1: precommit; 2: the first commits; 3:
 * all are told. */
static void client_acts(struct run *run)
{
    uint32_t i = run->at++;
    if (i == run->count) {
        run->alive = run->phase != 3;
        next_phase(run);
        run->phase += run->phase == 1 && !run->three_phase;
    } else if (run->phase == 0 && (run->three_phase || i > 0)) {
        run->states[i] = PARTICIPANT_PREPARED;
    } else if (run->phase == 1) {
        precommit(run, i);
    } else if (run->phase == 2 && !run->three_phase) {
        commit(run, 0);
        tell(run, COMMITTED);
    } else if (run->phase == 3) {
        decide(run, i);
    }
}

/* --- a participant: replica/clients/prepared.c --- */

static void act(struct run *run, uint32_t i)
{
    struct participants *view = &run->views[i];
    view->count = run->count;
    view->self = i;
    view->states[i] = run->states[i];
    if (run->states[i] == PARTICIPANT_WORKING && !run->alive)
        take_back(run, i);
    if (run->states[i] <= PARTICIPANT_WORKING)
        return;
    enum decision decision = run->three_phase ? three_phase_commit(view) : two_phase_commit(view);
    if (decision == DECISION_PRECOMMIT && three_phase_may_choose(run->states[i]))
        run->states[i] = PARTICIPANT_PRECOMMITTED;
    else if (decision == DECISION_PREABORT && three_phase_may_choose(run->states[i]))
        run->states[i] = PARTICIPANT_PREABORTED;
    else if (decision == DECISION_COMMIT)
        commit(run, i);
    else if (decision == DECISION_ABORT)
        take_back(run, i);
    else if (decision == DECISION_FORGET && !run->alive)
        run->states[i] = PARTICIPANT_GONE;
}

static void hear(struct run *run, uint32_t i, uint32_t of)
{
    run->views[i].states[of] = run->states[of];
}

/* --- runs --- */

static void all_talk(struct run *run)
{
    run->alive = false;
    for (uint32_t round = 0; round < 4 * run->count; round++)
        for (uint32_t i = 0; i < run->count; i++) {
            for (uint32_t j = 0; j < run->count; j++)
                hear(run, i, j);
            act(run, i);
        }
    for (uint32_t i = 0; i < run->count; i++) {
        assert_true(run->ended[i] != OPEN);
        assert_int_equal(run->states[i], PARTICIPANT_GONE); /* nobody has to remember it */
    }
}

static void go(bool three_phase)
{
    for (uint32_t seed = 1; seed <= RUNS; seed++) {
        struct run run = {.three_phase = three_phase, .alive = true};
        chance_seed(&run.chance, seed);
        run.count = 2 + below(&run, MOST - 1);
        for (uint32_t i = 0; i < run.count; i++)
            run.states[i] = PARTICIPANT_WORKING;
        for (uint32_t step = 0; step < STEPS; step++) {
            uint32_t i = below(&run, run.count);
            if (run.alive && below(&run, 2))
                client_acts(&run);
            else if (below(&run, 3))
                hear(&run, i, below(&run, run.count));
            else
                act(&run, i);
            run.alive = run.alive && below(&run, 20);
        }
        all_talk(&run);
    }
}

static void two_phases_agree(void **state)
{
    (void)state;
    go(false);
}

static void three_phases_agree(void **state)
{
    (void)state;
    go(true);
}

/* More than half settle it, however many are silent; in two phases, nobody without the first. */
static void who_blocks(void **state)
{
    (void)state;
    struct participants all = {.count = 3, .self = 1};
    all.states[1] = all.states[2] = PARTICIPANT_PREPARED;
    assert_int_equal(two_phase_commit(&all), DECISION_NONE);
    assert_int_equal(three_phase_commit(&all), DECISION_PREABORT);
    all.states[2] = PARTICIPANT_PRECOMMITTED;
    assert_int_equal(three_phase_commit(&all), DECISION_PRECOMMIT);
    all.states[1] = PARTICIPANT_PRECOMMITTED;
    assert_int_equal(three_phase_commit(&all), DECISION_COMMIT);
    all.states[1] = PARTICIPANT_PREPARED;
    all.states[2] = PARTICIPANT_SILENT;
    assert_int_equal(three_phase_commit(&all), DECISION_NONE);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_phases_agree),
        cmocka_unit_test(three_phases_agree),
        cmocka_unit_test(who_blocks),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
