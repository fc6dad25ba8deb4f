/* SPDX-License-Identifier: MIT
 *
 * node.c: see node.h.
 */
#include "sim/node.h"

#include <stdio.h>

#include "core/base/assert.h"

#define MS            UINT64_C(1000000)
#define CUT_AGAIN     4u /* one start after a power cut in so many is cut short too */
#define CUT_AGAIN_OPS 60u

void sim_node_say(void *node, const char *line)
{
    const struct sim_node *of = node;
    char who[24];
    (void)snprintf(who, sizeof who, "node %u", of->index);
    run_say(of->run, who, "%s", line);
}

/* --- starting --- */

static void cancel_start(struct sim_node *node)
{
    struct env *clients = sim_env(node->run->sim);
    clients->ops->timer_stop(clients, &node->start_timer);
}

bool sim_node_may_start(struct sim_node *node)
{
    cancel_start(node);
    return !node->env && !node->held && !node->run->result->broken;
}

static void start_due(struct env_timer *timer)
{
    struct sim_node *node = OWNER(timer, struct sim_node, start_timer);
    node->ops->start(node);
}

void sim_node_start_later(struct sim_node *node, uint64_t ns)
{
    struct env *clients = sim_env(node->run->sim);
    node->start_timer.fire = start_due;
    clients->ops->timer_start(clients, &node->start_timer, ns);
}

void sim_node_start_soon(struct sim_node *node)
{
    sim_node_start_later(node,
                         SIM_NODE_RETRY_NS + MS * run_below(node->run, SIM_NODE_RETRY_NS / MS));
}

void sim_node_new_env(struct sim_node *node)
{
    const uint64_t again = scenario_option_number(node->run->scenario, "again", 100);
    INVARIANT(!node->env && !node->store && !node->manager); /* SND1 */
    node->env = sim_env_add(node->run->sim, node->disk);
    sim_again_per_mille(node->env, (unsigned)(again < 1000 ? again : 999));
}

void sim_node_may_cut_start(struct sim_node *node)
{
    struct run *run = node->run;
    if (run->result->fired[FAULT_POWER_CUT] && !run->healed && run_below(run, CUT_AGAIN) == 0)
        sim_crash_at(node->env, 1 + run_below(run, CUT_AGAIN_OPS));
}

enum err sim_node_format(struct sim_node *node, struct store_error *error)
{
    const struct env_ops *ops = node->env->ops;
    if (node->formatted)
        return OK;
    enum err err = ops->dir_make(node->env, node->options.path);
    err = err && err != ERR_EXIST ? err : ops->dir_sync(node->env, "/");
    err = err ? err : store_format(node->env, &node->options, error);
    node->formatted = !err && !sim_crashed(node->env);
    return err;
}

bool sim_node_start_failed(struct sim_node *node, enum err err, const struct store_error *error)
{
    char line[640];
    const bool full = err == ERR_NOSPC || err == ERR_AGAIN, erred = node->disk_erred;
    (void)snprintf(line, sizeof line, "the start fails: %s: %s", err_name(err), error->text);
    sim_node_say(node, line);
    node->disk_erred = false;
    sim_node_bury(node);
    return err == ERR_CRASHED || (full && node->run->result->fired[FAULT_DISK_FULL]) || erred;
}

bool sim_node_is_damage(enum err err)
{
    return err == ERR_DAMAGED_RECORD || err == ERR_CORRUPT || err == ERR_MISSING_SEGMENT ||
           err == ERR_SHORT_SEGMENT || err == ERR_INDEX;
}

/* --- looking after the store --- */

static void upkeep_over(struct store_sync *sync, enum err err)
{
    (void)err; /* a full disk, say: the store tries again by itself */
    OWNER(sync, struct sim_node, upkeep)->upkeep_busy = false;
}

static void tend(struct env_timer *timer)
{
    struct sim_node *node = OWNER(timer, struct sim_node, tend_timer);
    struct store_status status;
    const uint32_t draw = run_below(node->run, 4);
    store_status(node->store, &status);
    if (status.failed) {
        if (!*node->ever_erred)
            run_broken(node->run, "error", "a store failed without an error of the disk");
        node->restart = true;
        return;
    }
    if (node->ops->tend)
        node->ops->tend(node, draw);
    if (!node->upkeep_busy && draw < 2) {
        node->upkeep_busy = true;
        node->upkeep.done = upkeep_over;
        (draw == 0 ? store_checkpoint : store_clean)(node->store, &node->upkeep);
    }
    sim_node_tend_later(node);
}

void sim_node_tend_later(struct sim_node *node)
{
    const uint64_t ms = 1 + run_below(node->run, node->ops->tend_ms);
    node->tend_timer.fire = tend;
    node->env->ops->timer_start(node->env, &node->tend_timer, ms * MS);
}

/* --- ending --- */

static void on_closed(void *ctx, enum err err)
{
    struct sim_node *node = ctx;
    if (err && err != ERR_NOSPC && node->ever_erred && !*node->ever_erred)
        run_broken(node->run, "error", "a store does not close: %s", err_name(err));
    node->store = NULL;  /* it is freed behind this call */
    node->closed = true; /* SND2 */
}

static void on_stopped(void *ctx)
{
    struct sim_node *node = ctx;
    rm_free(node->manager);
    node->manager = NULL;
    store_close(node->store, on_closed, node);
}

void sim_node_end(struct sim_node *node)
{
    INVARIANT(node->manager && !node->ending);
    node->ending = true;
    node->env->ops->timer_stop(node->env, &node->tend_timer);
    rm_stop(node->manager, on_stopped, node);
}

void sim_node_bury(struct sim_node *node)
{
    node->up = node->restart = node->failed = node->upkeep_busy = node->ending = node->closed =
        false;
    if (!node->env)
        return;
    sim_stop(node->env);
    node->ops->abandon(node);
    if (node->store)
        store_abandon(node->store);
    node->manager = NULL;
    node->store = NULL;
    node->env = NULL;
}

void sim_node_die(struct sim_node *node, bool cut, const char *why)
{
    INVARIANT(node->env != NULL);
    if (cut)
        sim_crash(node->env);
    node->disk_erred = false;
    sim_node_bury(node);
    sim_node_say(node, why);
}

bool sim_node_is_doomed(const struct sim_node *node)
{
    return node->env && (node->restart || sim_crashed(node->env));
}

void sim_node_free(struct sim_node *node)
{
    cancel_start(node);
    sim_node_bury(node);
    sim_disk_free(node->disk);
}
