/* SPDX-License-Identifier: MIT
 *
 * subjects.c: what the search runs for a contract: the scenarios that fit it, with the observer's
 * invariants, and with the further faults that such a volume has to survive.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/observer/observer.h"
#include "sim/scenario/contract.h"
#include "sim/search/search.h"

#define FITTED "contract-"

struct offering {
    void (*each)(void *ctx, const struct scenario *scenario, const char *about);
    void *ctx;
};

static void add_if_taken(struct scenario *s, enum fault_kind kind)
{
    struct scenario with = *s;
    struct scenario_error error;
    struct text why = {0};
    char key[SCENARIO_WORD_MAX];
    (void)snprintf(key, sizeof key, "fault.%s", fault_word(kind));
    const enum err err = scenario_set(&with, key, "every 1s", &error);
    INVARIANT(err == OK);
    if (!run_refuses(&with, &why))
        *s = with;
    text_free(&why);
}

static void add_faults(struct scenario *s)
{
    static const enum fault_kind further[] = {
        FAULT_DISCONNECT,  FAULT_REGISTRY_DELAY, FAULT_HAND_OVER, FAULT_CLIENT_OUTAGE,
        FAULT_CLIENT_KILL, FAULT_CLONE,          FAULT_RESTORE,   FAULT_SHUTDOWN};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->fault_count; i++)
        if (!s->faults[i].off)
            s->faults[kept++] = s->faults[i];
    memset(s->faults + kept, 0, (s->fault_count - kept) * sizeof *s->faults);
    s->fault_count = kept;
    for (size_t i = 0; observer_fits(s) && i < sizeof further / sizeof *further; i++)
        add_if_taken(s, further[i]);
    for (uint32_t i = 0; i < s->fault_count; i++)
        s->faults[i].off = true;
}

static void offer(const struct offering *offering, struct scenario *s, const char *name,
                  const char *about)
{
    memset(s->name, 0, sizeof s->name);
    (void)snprintf(s->name, sizeof s->name, "search-%.50s", name);
    offering->each(offering->ctx, s, about);
}

static void offer_fitted(void *ctx, const struct scenario *fitted, const char *about)
{
    struct scenario s = *fitted;
    INVARIANT(strncmp(fitted->name, FITTED, strlen(FITTED)) == 0);
    s.swarm = false;
    if (strcmp(s.system, "primary") == 0)
        scenario_set_option(&s, "atime", 0); /* as mounts of a cell do */
    s.inspect |= observer_fits(&s) ? INSPECT_INVARIANTS : 0;
    add_faults(&s);
    offer(ctx, &s, fitted->name + strlen(FITTED), about);
    if (s.workload != WORKLOAD_LIST || s.acts > 1 || !(s.promises >> PROMISE_LINEARISABLE & 1))
        return;
    s.workload = WORKLOAD_COUNTER;
    offer(ctx, &s, "counters", "Clients append to files, and read their sizes from their caches.");
}

void search_subjects(const struct contract *contract,
                     void (*each)(void *ctx, const struct scenario *scenario, const char *about),
                     void *ctx)
{
    scenarios_of_contract(contract, offer_fitted, &(struct offering){each, ctx});
}
