/* SPDX-License-Identifier: MIT
 *
 * volume_node.c: the life of the node: it is made, it starts, dies, is buried and starts again.
 */
#include "sim/volume/volume.h"

#define TEND_MS 800u

static struct run *run_of(const struct volume *v)
{
    return v->system.run;
}

static void on_log(void *ctx, const char *line)
{
    run_say(run_of(ctx), "node 0", "log: %s", line);
}

/* --- death --- */

static void abandon(struct sim_node *node)
{
    struct volume *v = OWNER(node, struct volume, base);
    v->room_asked = false;
    v->waiting = NULL;
    v->held_at = 0;
    for (uint32_t i = 0; i < VOLUME_HELD; i++)
        v->held_inos[i] = 0;
    if (v->agent)
        agent_abandon(v->agent);
    if (v->replica)
        replica_abandon(v->replica);
    volume_rot_abandon(v);
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++)
        if (v->slots[i].begun)
            request_abandon(&v->slots[i].deed.request);
    v->agent = NULL;
    v->replica = NULL;
}

void volume_die(struct volume *v, bool cut, const char *why)
{
    bool was_up = v->base.up;
    if (!v->base.env)
        return;
    sim_node_die(&v->base, cut, why);
    volume_drop_all(v);
    if (was_up)
        run_crashed(run_of(v), why);
}

void volume_stepped(struct system *system)
{
    struct volume *v = volume_of(system);
    if (!sim_node_is_doomed(&v->base))
        return;
    bool cut = sim_crashed(v->base.env) || run_below(run_of(v), 2); /* O3 */
    volume_die(v, cut, v->base.restart ? "its store has failed: it is ended" : "no power");
    if (!v->base.held)
        sim_node_start_soon(&v->base);
}

/* --- starting --- */

static void new_env(struct volume *v)
{
    sim_node_new_env(&v->base);
    sim_log_to(v->base.env, on_log, v);
}

static enum err open_all(struct volume *v, struct store_error *error)
{
    struct agent_limits limits = agent_limits_default();
    enum err err = store_open(v->base.env, &v->base.options, &v->base.store, error);
    if (!err && !sim_crashed(v->base.env)) {
        store_set_most(v->base.store, v->size_bytes);
        err = replica_new(v->base.env, v->base.store, VOLUME_NODE, 0, 0, &v->replica);
    }
    if (!err && !sim_crashed(v->base.env))
        err = agent_new(v->base.env, local_executor_init(&v->executor, v->replica), &limits,
                        &v->agent);
    return sim_crashed(v->base.env) ? ERR_CRASHED : err;
}

void volume_start(struct volume *v)
{
    struct run *run = run_of(v);
    struct store_error error = {""};
    if (!sim_node_may_start(&v->base) || run->result->ended)
        return;
    new_env(v);
    sim_node_may_cut_start(&v->base);
    enum err err = open_all(v, &error);
    if (!err) {
        v->base.up = true;
        sim_node_tend_later(&v->base);
        sim_node_say(&v->base, "is up");
    } else if (sim_node_start_failed(&v->base, err, &error)) {
        sim_node_start_later(&v->base, SIM_NODE_RETRY_NS);
    } else if (v->ever_rotted && sim_node_is_damage(err)) {
        run_ends(run, "a damaged store refuses to start: %s: %s", err_name(err), error.text);
    } else {
        run_broken(run, "start", "%s: %s", err_name(err), error.text);
    }
}

static void start(struct sim_node *node)
{
    volume_start(OWNER(node, struct volume, base));
}

bool volume_begin(struct volume *v)
{
    static const struct sim_node_ops ops = {.start = start, .abandon = abandon, .tend_ms = TEND_MS};
    struct store_error error = {""};
    v->base.ops = &ops;
    v->base.run = run_of(v);
    v->base.ever_erred = &v->ever_erred;
    new_env(v);
    enum err err = sim_node_format(&v->base, &error);
    sim_node_bury(&v->base);
    if (err) {
        run_broken(run_of(v), "start", "the store cannot be made: %s: %s", err_name(err),
                   error.text);
        return false;
    }
    volume_start(v);
    return v->base.up && volume_make_files(v);
}
