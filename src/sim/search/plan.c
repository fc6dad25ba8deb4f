/* SPDX-License-Identifier: MIT
 *
 * plan.c: see plan.h. Times scale with the contract's `failover`. Many are drawn on a logarithmic
 * scale, because a restart within 2 ms matters as much as an outage of 2 s.
 */
#include "sim/search/plan.h"

#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster_accidents.h"
#include "sim/scenario/contract.h"

#define US          UINT64_C(1000)
#define MS          UINT64_C(1000000)
#define SECOND      UINT64_C(1000000000)
#define USUAL_NS    (2 * SECOND) /* stands for `failover` where a contract has none */
#define LATEST_NS   (14 * SECOND)
#define ADDED_MOST  3u /* strikes, when a run is continued */
#define WEIGHT_ELSE 1u

/* How often each kind strikes. Crashes and partitions drive the protocols; others disturb them. */
static const uint8_t weights[FAULT_KIND_COUNT] = {
    [FAULT_KILL] = 10,         [FAULT_POWER_CUT] = 8,       [FAULT_SILENT] = 8,
    [FAULT_HAND_OVER] = 8,     [FAULT_RESTART] = 7,         [FAULT_PAUSE] = 6,
    [FAULT_CLONE] = 6,         [FAULT_REGISTRY_CUT] = 6,    [FAULT_CUT] = 6,
    [FAULT_CLIENT_OUTAGE] = 5, [FAULT_PARTITION] = 5,       [FAULT_CLOG] = 5,
    [FAULT_DISK_STALL] = 4,    [FAULT_REGISTRY_OUTAGE] = 3, [FAULT_REGISTRY_DELAY] = 3,
    [FAULT_DISCONNECT] = 3,    [FAULT_DISK_LOST] = 2,       [FAULT_CLOCK_JUMP] = 2,
    [FAULT_CLOCK_DRIFT] = 2,   [FAULT_LOSSY] = 2,           [FAULT_SLOW_LINKS] = 2,
    [FAULT_CLIENT_KILL] = 2,
};

struct planner {
    struct scenario *scenario;
    struct chance *chance;
    uint64_t failover_ns;
    uint32_t weights[FAULT_KIND_COUNT], total;
};

/* --- numbers --- */

static bool one_in(struct chance *chance, uint32_t n)
{
    return chance_below(chance, n) == 0;
}

static uint32_t between(struct chance *chance, uint32_t least, uint32_t most)
{
    return least + chance_below(chance, most - least + 1);
}

/* In whole microseconds, and at least one. */
static uint64_t evenly(struct chance *chance, uint64_t most_ns)
{
    return US * (1 + chance_next(chance) % (most_ns / US));
}

static uint64_t logarithmic(struct chance *chance, uint64_t least_ns, uint64_t most_ns)
{
    uint32_t halvings = 0;
    while (most_ns >> (halvings + 1) >= least_ns)
        halvings++;
    const uint64_t half = most_ns >> (1 + chance_below(chance, halvings ? halvings : 1));
    return half / US * US + evenly(chance, half);
}

/* --- strikes --- */

/* Faults mask each other, so each plan leaves out some kinds (Groce et al. 2012). */
static struct planner planner_for(struct scenario *scenario, struct chance *chance)
{
    struct planner p = {.scenario = scenario, .chance = chance, .failover_ns = USUAL_NS};
    if (scenario_has_contract(scenario) && scenario_legal_contract(scenario).failover_ns)
        p.failover_ns = scenario_legal_contract(scenario).failover_ns;
    if (one_in(chance, 6)) /* sessions have longer timeouts than views */
        p.failover_ns *= 3;
    while (scenario->fault_count && !p.total)
        for (uint32_t i = 0; i < scenario->fault_count; i++) {
            const enum fault_kind kind = scenario->faults[i].kind;
            scenario->faults[i].off = true;
            if (chance_coin(chance))
                p.total += p.weights[kind] = weights[kind] ? weights[kind] : WEIGHT_ELSE;
        }
    return p;
}

static enum fault_kind draw_kind(const struct planner *p)
{
    uint32_t kind = 0;
    for (uint32_t left = chance_below(p->chance, p->total); left >= p->weights[kind]; kind++)
        left -= p->weights[kind];
    return (enum fault_kind)kind;
}

static bool ends_process(enum fault_kind kind)
{
    return kind == FAULT_KILL || kind == FAULT_POWER_CUT || kind == FAULT_RESTART;
}

/* A fault that ends before anybody suspects it, one that costs a view, and one that stays while
 * others come all lead elsewhere. */
static uint64_t draw_duration(const struct planner *p, enum fault_kind kind)
{
    const uint64_t least = kind == FAULT_CLONE ? clone_delay_ms(p->scenario) * MS : 0;
    const uint32_t draw = chance_below(p->chance, 8);
    if (!fault_lasts(kind))
        return 0;
    if (draw == 0 && kind != FAULT_DISK_STALL) /* a stall would outlast the run */
        return LATEST_NS;
    if (draw < (ends_process(kind) ? 5 : 3))
        return least + logarithmic(p->chance, MS, p->failover_ns / 2);
    return least + p->failover_ns / 4 + evenly(p->chance, p->failover_ns * 3 / 2);
}

static enum victim draw_victim(const struct planner *p, enum fault_kind kind)
{
    static const enum victim nodes[] = {VICTIM_ANY,     VICTIM_SUBJECT, VICTIM_SUBJECT,
                                        VICTIM_PRIMARY, VICTIM_PRIMARY, VICTIM_PRIMARY,
                                        VICTIM_PRIMARY, VICTIM_FORMER,  VICTIM_CANDIDATE,
                                        VICTIM_BACKUP,  VICTIM_BACKUP,  VICTIM_JOINER};
    if (fault_hits_client(kind))
        return chance_coin(p->chance) ? VICTIM_HOLDER : VICTIM_SUBJECT;
    return nodes[chance_below(p->chance, sizeof nodes / sizeof *nodes)];
}

static uint64_t draw_delay(const struct planner *p)
{
    return one_in(p->chance, 3) ? 0 : logarithmic(p->chance, 50 * US, p->failover_ns);
}

/* Only the events before TRIGGER_ANY need no earlier fault. */
static enum trigger draw_trigger(const struct planner *p, bool is_first)
{
    const uint32_t draw = chance_below(p->chance, 10);
    if (draw < 3)
        return TRIGGER_NONE;
    if (is_first || draw < 5)
        return (enum trigger)between(p->chance, TRIGGER_RECORD, TRIGGER_ANY - 1);
    return draw < 9 ? TRIGGER_ANY
                    : (enum trigger)between(p->chance, TRIGGER_ANY + 1, TRIGGER_COUNT - 1);
}

static struct strike draw_strike(const struct planner *p, bool is_first)
{
    const enum fault_kind kind = draw_kind(p);
    struct strike strike = {.kind = kind, .victim = draw_victim(p, kind)};
    strike.draw = chance_below(p->chance, 1000);
    strike.lasts_ns = draw_duration(p, kind);
    strike.after = draw_trigger(p, is_first);
    if (strike.after != TRIGGER_NONE || one_in(p->chance, 3))
        strike.delay_ns = draw_delay(p);
    else
        strike.delay_ns = evenly(p->chance, p->failover_ns * 3 / 4);
    return strike;
}

static void add_strikes(const struct planner *p, uint32_t count)
{
    struct scenario *s = p->scenario;
    for (; p->total && count && s->strike_count < STRIKES_MAX; count--) {
        const struct strike strike = draw_strike(p, s->strike_count == 0);
        s->strikes[s->strike_count++] = strike;
    }
}

/* --- a fresh run --- */

static void draw_load(struct scenario *s, struct chance *chance)
{
    const bool caches = s->workload == WORKLOAD_COUNTER;
    s->clients = between(chance, 2, caches ? 6 : 4);
    s->keys = s->workload == WORKLOAD_TREE ? between(chance, 4, 8) : between(chance, 1, 3);
    s->read_percent = caches ? between(chance, 70, 97) : between(chance, 10, 80);
    s->think_ns = logarithmic(chance, 15 * MS, 120 * MS) * s->clients;
    if (one_in(chance, 4)) /* some faults need a whole term without a record */
        s->think_ns *= 8;
    if (s->durable_percent && chance_coin(chance))
        s->durable_percent = 100;
    if (!one_in(chance, 8) && s->inspect & INSPECT_INVARIANTS)
        s->inspect = INSPECT_INVARIANTS; /* the final inspections cost as much as the run */
}

static void maybe_set(struct scenario *s, bool wanted, const char *key, uint64_t value)
{
    if (wanted && !scenario_option(s, key, NULL))
        scenario_set_option(s, key, value);
}

static void draw_surroundings(struct scenario *s, struct chance *chance)
{
    const uint32_t loss = chance_below(chance, 200000), distance = between(chance, 2, 150);
    const uint32_t pad = between(chance, 1000, 12000), timeout = between(chance, 300, 1200);
    const uint32_t clone = between(chance, 1, 200);
    if (strcmp(s->system, "primary") != 0)
        return;
    maybe_set(s, !one_in(chance, 4), "resets", 1);
    maybe_set(s, !one_in(chance, 4), "skew-ms", 60000);
    maybe_set(s, !one_in(chance, 3), "registry-inside", 1);
    maybe_set(s, true, "registry-ms", timeout); /* 1000 would always end exactly at a tick */
    maybe_set(s, one_in(chance, 6), "registry-loss", loss);
    maybe_set(s, one_in(chance, 6), "distance-ms", distance);
    maybe_set(s, one_in(chance, 6), "agents", 2);
    maybe_set(s, one_in(chance, 6), "near", 1);
    maybe_set(s, one_in(chance, 10), "pad", pad);
    /* With a longer `failover`, a clone comes and goes within one view. */
    maybe_set(s, chance_coin(chance), "clone-ms", clone);
}

void plan_fresh(struct scenario *scenario, struct chance *chance)
{
    const struct planner p = planner_for(scenario, chance);
    scenario->swarm = false;
    draw_load(scenario, chance);
    draw_surroundings(scenario, chance);
    scenario_keep_strikes(scenario, 0);
    if (p.weights[FAULT_KILL] && scenario->nodes > 2 &&
        one_in(chance, 3)) /* the others are on their own */
        scenario->strikes[scenario->strike_count++] =
            (struct strike){.kind = FAULT_KILL, .victim = VICTIM_BACKUP, .lasts_ns = LATEST_NS};
    add_strikes(&p, between(chance, 1, 8));
    if (scenario->strike_count) /* the clients get their leases first */
        scenario->strikes[0].delay_ns += scenario->strikes[0].after ? 0 : 200 * MS;
    scenario->length_ns = p.failover_ns + evenly(chance, 2 * p.failover_ns);
}

/* --- a run that returns to a state --- */

bool plan_may_continue(const struct reached *reached)
{
    return reached->at_ns < LATEST_NS && reached->struck + ADDED_MOST <= STRIKES_MAX;
}

/* The end of a fault is as much an event as its beginning. */
static void redraw_ends(const struct planner *p, uint64_t now_ns, const uint64_t *struck_ns)
{
    for (uint32_t i = 0; i < p->scenario->strike_count; i++) {
        struct strike *strike = &p->scenario->strikes[i];
        if (struck_ns[i] + strike->lasts_ns > now_ns && chance_coin(p->chance))
            strike->lasts_ns =
                now_ns - struck_ns[i] + 1 +
                (chance_coin(p->chance) ? draw_delay(p) : evenly(p->chance, 2 * p->failover_ns));
    }
}

void plan_continue(struct scenario *scenario, const struct reached *reached,
                   const uint64_t struck_ns[STRIKES_MAX], struct chance *chance)
{
    const struct planner p = planner_for(scenario, chance);
    const uint32_t kept = reached->struck;
    INVARIANT(plan_may_continue(reached));
    scenario_keep_strikes(scenario, kept);
    redraw_ends(&p, reached->at_ns, struck_ns);
    if (one_in(chance, 8)) { /* a volume that is stuck there would be freed by the next crash */
        scenario->length_ns = (reached->at_ns + draw_delay(&p)) / MS * MS + MS;
        return;
    }
    add_strikes(&p, between(chance, 1, ADDED_MOST));
    if (scenario->strike_count > kept) {
        struct strike *next = &scenario->strikes[kept];
        next->after = TRIGGER_NONE;
        next->delay_ns = reached->at_ns - (kept ? struck_ns[kept - 1] : 0) + 1 + draw_delay(&p);
    }
    scenario->length_ns = reached->at_ns / MS * MS + p.failover_ns / 8 +
                          evenly(chance, p.failover_ns * 3 / 2) / MS * MS;
}
