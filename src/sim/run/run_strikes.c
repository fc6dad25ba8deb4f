/* SPDX-License-Identifier: MIT
 *
 * run_strikes.c: carries out a scenario's strikes (sim/scenario/strike.h), and notes the coverage.
 */
#include "core/base/assert.h"
#include "sim/run/run_private.h"

STATIC_ASSERT(SITUATION_COUNT <= 64, "a bit for each situation");

static const struct strike *next_strike(const struct running *r)
{
    const uint32_t next = r->run.result->coverage.struck;
    return r->phase == RUN_SAFETY && next < r->run.scenario->strike_count
               ? &r->run.scenario->strikes[next]
               : NULL;
}

static uint32_t choose_victim(struct running *r, const struct strike *strike, struct chance *chance)
{
    const bool is_client = fault_hits_client(strike->kind);
    const uint32_t all = is_client ? r->run.scenario->clients : r->run.scenario->nodes;
    uint64_t set = 0;
    if (strike->victim == VICTIM_SUBJECT && r->strikes.subject_is_client == is_client)
        return r->strikes.subject;
    if (r->ops->victims && (strike->victim == VICTIM_HOLDER) == is_client)
        set = r->ops->victims(r->system, strike->victim);
    const uint32_t drawn = chance_below(chance, set ? (uint32_t)__builtin_popcountll(set) : all);
    for (uint32_t skipped = 0; set && skipped < drawn; skipped++)
        set &= set - 1;
    return set ? (uint32_t)__builtin_ctzll(set) : drawn;
}

static void arm(struct running *r)
{
    const struct strike *strike = next_strike(r);
    r->strikes.awaited = strike ? strike->after : TRIGGER_NONE;
    if (strike)
        r->env->ops->timer_start(r->env, &r->strikes.timer,
                                 strike->delay_ns +
                                     (strike->after == TRIGGER_NONE ? 0 : STRIKE_WAIT_NS));
}

static void strike_due(struct env_timer *timer)
{
    struct running *r = OWNER(timer, struct running, strikes.timer);
    struct coverage *coverage = &r->run.result->coverage;
    const struct strike *strike = next_strike(r);
    struct chance chance; /* SK2 */
    INVARIANT(strike != NULL);
    chance_seed(&chance, strike->draw);
    struct run_active fault = {
        .r = r, .kind = strike->kind, .node = choose_victim(r, strike, &chance)};
    struct fault_draws draws = {.where = chance_next(&chance), .lasts = strike->lasts_ns};
    draws.strength = (uint32_t)chance_next(&chance);
    r->strikes.subject = fault.node;
    r->strikes.subject_is_client = fault_hits_client(fault.kind);
    coverage->struck_ns[coverage->struck++] = sim_now(r->run.sim) - r->phase_began;
    network_fault_aim(r, &fault, draws.where);
    fault_begin(&fault, &draws);
    arm(r);
}

void strikes_begin(struct running *r)
{
    r->strikes.timer.fire = strike_due;
    arm(r);
}

void strikes_end(struct running *r)
{
    r->env->ops->timer_stop(r->env, &r->strikes.timer);
    r->strikes.awaited = TRIGGER_NONE;
    hash_free(&r->strikes.states);
}

void run_trigger(struct run *run, enum trigger event, uint32_t subject)
{
    struct running *r = run->impl;
    INVARIANT(event != TRIGGER_NONE && event != TRIGGER_ANY);
    if (event != r->strikes.awaited && (r->strikes.awaited != TRIGGER_ANY || event < TRIGGER_ANY))
        return;
    r->strikes.awaited = TRIGGER_NONE; /* SK1 */
    r->strikes.subject = subject;
    r->strikes.subject_is_client = event == TRIGGER_LEASE;
    r->env->ops->timer_start(r->env, &r->strikes.timer, next_strike(r)->delay_ns);
}

void run_reached(struct run *run, enum state_scope scope, uint64_t state)
{
    static const struct hash_shape shape = {sizeof state, sizeof state};
    struct running *r = run->impl;
    struct coverage *coverage = &run->result->coverage;
    bool fresh = false;
    if (r->phase == RUN_SAFETY && coverage->state_count < COVERAGE_STATES)
        hash_add(&r->strikes.states, shape, &state, &fresh);
    if (fresh)
        coverage->states[coverage->state_count++] =
            (struct reached){state, sim_now(run->sim) - r->phase_began, coverage->struck, scope};
}

void run_situation(struct run *run, enum situation situation)
{
    uint64_t *reached = &run->result->coverage.situations;
    /* Runs that come by different ways do so at different times. The high bit keeps the state
     * apart from those of a replica. */
    const uint64_t way = sim_now(run->sim) / 1000 % SITUATION_WAYS;
    if (!(*reached >> situation & 1))
        run_reached(run, STATE_OF_SITUATION, UINT64_C(1) << 63 | (uint64_t)situation << 8 | way);
    *reached |= UINT64_C(1) << situation;
}
