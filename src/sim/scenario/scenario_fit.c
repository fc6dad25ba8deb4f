/* SPDX-License-Identifier: MIT
 *
 * scenario_fit.c: the scenarios of `pactfs sim --contract`: for any contract, the workloads that
 * its volume can run, the consistency that it promises, and the faults that it has to survive.
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/client/options.h"
#include "core/contract/traits.h"
#include "sim/run/run.h"
#include "sim/scenario/contract.h"

#define SESSION_GUARANTEES \
    "read-your-writes, monotonic-reads, monotonic-writes, writes-follow-reads, convergence"

/* Faults that lose nothing which a node has stored. */
static const char common[] = "system = primary\n"
                             "workload = register\n"
                             "check = structure\n"
                             "clients = 5\n"
                             "keys = 4\n"
                             "reads = 50%\n"
                             "durable = 100%\n"
                             "think = 40ms\n"
                             "length = 10s\n"
                             "heal = 60s\n"
                             "swarm = yes\n"
                             "fault = power-cut every 3s..9s for 50ms..4s\n"
                             "fault = kill every 3s..9s for 50ms..4s\n"
                             "fault = restart every 4s..12s for 50ms..3s\n"
                             "fault = pause every 3s..9s for 100ms..5s\n"
                             "fault = slow every 4s..12s for 100ms..4s\n"
                             "fault = disk-stall every 4s..12s for 100ms..5s\n"
                             "fault = disk-full every 6s..15s for 100ms..3s\n"
                             "fault = clock-jump every 3s..9s\n"
                             "fault = clock-drift every 3s..9s for 1s..5s\n"
                             "fault = partition every 4s..12s for 200ms..4s\n"
                             "fault = cut every 3s..9s for 200ms..4s\n"
                             "fault = clog every 3s..9s for 200ms..4s\n"
                             "fault = silent every 4s..12s for 200ms..4s\n"
                             "fault = lossy every 4s..12s for 500ms..4s\n"
                             "fault = slow-links every 4s..12s for 500ms..4s\n"
                             "fault = slow-cpu every 4s..12s for 500ms..4s\n"
                             "fault = low-bandwidth every 4s..12s for 500ms..4s\n"
                             "fault = registry-outage every 5s..15s for 200ms..4s\n"
                             "fault = registry-cut every 5s..15s for 200ms..4s\n";

struct fitting {
    const struct contract *contract;
    struct scenario base;
    void (*each)(void *ctx, const struct scenario *scenario, const char *about);
    void *ctx;
};

/* One scenario: what it has besides the base. */
struct trial {
    const char *name, *workload, *acts;
    const char *promises; /* NULL: none */
    const char *about;
};

static void set(struct scenario *scenario, const char *key, const char *value)
{
    struct scenario_error error;
    enum err err = scenario_set(scenario, key, value, &error);
    INVARIANT(err == OK);
}

static const char *inspections(const struct contract *contract)
{
    bool only_structure = contract_is_lazy(contract) || contract_traits(contract)->byzantine;
    return only_structure ? "structure" : "structure, scrub, rebuild";
}

static void offer(const struct fitting *f, const struct scenario *base, const struct trial *trial)
{
    struct scenario s = *base;
    struct text checks = {0};
    if (trial->promises)
        text_add(&checks, "%s, ", trial->promises);
    text_add(&checks, "%s", inspections(f->contract));
    memset(s.name, 0, sizeof s.name);
    memcpy(s.name, trial->name, strlen(trial->name));
    set(&s, "workload", trial->workload);
    set(&s, "acts", trial->acts);
    set(&s, "check", text_string(&checks));
    text_free(&checks);
    run_drop_faults(&s);
    f->each(f->ctx, &s, trial->about);
}

static void offer_registers(const struct fitting *f, const char *promises)
{
    offer(f, &f->base,
          &(struct trial){"contract-registers", "register", "1", promises,
                          "Clients overwrite and read a few files."});
}

static void offer_lists(const struct fitting *f, const char *promises)
{
    offer(f, &f->base,
          &(struct trial){"contract-lists", "list", "1", promises,
                          "Clients append to files and read them whole."});
}

static void offer_sets(const struct fitting *f, const char *promises)
{
    offer(f, &f->base,
          &(struct trial){"contract-sets", "set", "1", promises,
                          "Clients create files and list directories."});
}

static void offer_tree(const struct fitting *f, const char *promises)
{
    struct scenario s = f->base;
    set(&s, "keys", "8");
    offer(f, &s,
          &(struct trial){"contract-tree", "tree", "1", promises,
                          "Clients create, link, rename and remove files and directories."});
}

/* Under crashes and partitions alone: with every fault at once few transactions commit. */
static void offer_transactions(const struct fitting *f, const char *promises)
{
    struct scenario s = f->base;
    for (uint32_t i = 0; i < s.fault_count; i++)
        s.faults[i].off |= s.faults[i].kind != FAULT_KILL && s.faults[i].kind != FAULT_PARTITION;
    offer(f, &s,
          &(struct trial){"contract-transactions", "list", "3", promises,
                          "Clients append to several files and read them, in transactions."});
}

/* --- by scheme --- */

static void fit_local(struct fitting *f)
{
    offer_registers(f, "linearisable, durability");
    set(&f->base, "durable", "30%");
    set(&f->base, "syncs", "2%");
    offer_lists(f, "durability");
    offer_tree(f, "durability");
}

static void fit_lazy(struct fitting *f)
{
    struct scenario s = f->base;
    offer_registers(f, "convergence");
    offer_sets(f, "convergence");
    if (contract_traits(f->contract)->optimistic) {
        set(&f->base, "option.record-bytes", "200000"); /* a transaction is one record */
        offer_transactions(f, "reconciled, convergence");
        return;
    }
    /* Bayou's committed order may differ from the tentative one that a client saw. */
    if (contract_traits(f->contract)->commit_order)
        return;
    for (uint32_t i = 0; i < s.fault_count; i++)
        s.faults[i].off |= s.faults[i].kind != FAULT_PARTITION;
    offer(f, &s,
          &(struct trial){"contract-sessions", "register", "1", SESSION_GUARANTEES,
                          "Each client keeps its session guarantees in partitions."});
}

/* Clients answer their own changes before the others see them. */
static void fit_tokens(struct fitting *f)
{
    static const char *const by_order[] = {
        [ORDER_TOTAL] = "sequential", [ORDER_CAUSAL] = "causal", [ORDER_FIFO] = "pram"};
    static const char *const by_sync[] = {[SYNC_WEAK] = "weak, convergence",
                                          [SYNC_RELEASE] = "release, convergence",
                                          [SYNC_ENTRY] = "entry, convergence"};
    set(&f->base, "durable", "0%");
    if (f->contract->sync == SYNC_ALWAYS)
        offer_registers(f, by_order[f->contract->order]);
    else
        offer(f, &f->base,
              &(struct trial){"contract-locks", "locks", "1", by_sync[f->contract->sync],
                              "Clients lock files, and read and write them."});
}

/* A client goes on alone after twice `failover`. Of a file that two have written, one version
 * becomes a conflict copy. */
static void fit_offline(struct fitting *f)
{
    struct fitting connected = *f;
    scenario_set_option(&connected.base, "hoards", 0);
    offer_tree(&connected, "linearisable");
    offer_transactions(&connected, "strict-serialisable");
    scenario_set_option(&f->base, "away-ms", 5 * f->contract->failover_ns / 2000000);
    set(&f->base, "length", "25s");
    set(&f->base, "think", "150ms");
    offer_registers(f, "convergence");
    offer_lists(f, "complete, convergence");
    offer_sets(f, "complete, convergence");
}

/* Each operation opens its file and closes it. */
static void fit_close_to_open(const struct fitting *f)
{
    enum contract_conflict conflict = f->contract->conflict;
    /* With keep-both a write that succeeded may be in a conflict copy; with ignore it takes the
     * place of what others have appended. */
    offer_registers(f, conflict == CONFLICT_KEEP_BOTH ? "convergence" : "linearisable");
    bool keeps_appends = conflict != CONFLICT_KEEP_BOTH && conflict != CONFLICT_IGNORE;
    offer_lists(f, keeps_appends ? "linearisable" : "convergence");
    offer_sets(f, "linearisable");
    if (keeps_appends)
        offer_transactions(f, "strict-serialisable");
}

/* One order of all changes. */
static void fit_ordered(const struct fitting *f, const struct volume_options *options)
{
    const struct contract *c = f->contract;
    bool stale = c->read == READ_ONE && !contract_reads_here(c);
    /* The kernel's own cache of `expire` promises no order. */
    const char *promise = c->cache == CACHE_EXPIRE ? "convergence"
                          : stale                  ? "sequential"
                                                   : "linearisable";
    if (options->seals) {
        offer_sets(f, promise);
        return;
    }
    offer_registers(f, promise);
    if (stale || c->cache == CACHE_EXPIRE) {
        offer_sets(f, promise);
    } else {
        offer_lists(f, promise);
        offer_tree(f, promise);
    }
    if (c->server == SERVER_STATEFUL || contract_certifies(c))
        offer_transactions(f, stale ? "serialisable" : "strict-serialisable");
}

/* Faults that only a replica which is whole can make up for. */
static void add_losses(struct fitting *f)
{
    const struct contract *c = f->contract;
    if (contract_traits(c)->byzantine) {
        set(&f->base, "option.liars", "1");
        /* Clocks stay wrong after a jump. Each batch then takes as many rounds as the replicas
         * need to tolerate the skew (CLOCKS_NS in pbft/agree.c): up to half a minute. */
        set(&f->base, "heal", "10m");
    } else if (!contract_is_lazy(c)) {
        set(&f->base, "fault.disk-error", "every 5s..15s");
        set(&f->base, "fault.disk-lost", "every 4s..12s");
        set(&f->base, "fault.hand-over", "every 3s..9s");
    }
}

void scenarios_of_contract(const struct contract *contract,
                           void (*each)(void *ctx, const struct scenario *scenario,
                                        const char *about),
                           void *ctx)
{
    struct fitting f = {.contract = contract, .each = each, .ctx = ctx};
    struct volume_options options = volume_options(contract, CLIENT_FILES, NULL);
    struct scenario_error error;
    enum err err = scenario_parse("contract", bytes_from(common), &f.base, &error);
    INVARIANT(err == OK);
    scenario_take_contract(&f.base, contract);
    if (!contract_traits(contract)->replicated) {
        fit_local(&f);
        return;
    }
    add_losses(&f);
    if (options.client.behind) {
        if (!contract_traits(contract)->byzantine)
            set(&f.base, "option.atime", "0"); /* as mounts of a cell do */
        set(&f.base, "durable", "30%");
        set(&f.base, "syncs", "5%");
    }
    if (contract_is_lazy(contract))
        fit_lazy(&f);
    else if (contract_has_tokens(contract))
        fit_tokens(&f);
    else if (options.close_to_open)
        fit_close_to_open(&f);
    else if (contract->apart && !options.seals)
        fit_offline(&f);
    else
        fit_ordered(&f, &options);
}
