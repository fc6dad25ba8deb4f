/* SPDX-License-Identifier: MIT
 *
 * machine.c: a node, as far as the registry's members are concerned: what
 * node/cell/registry/members.c does for the controller, on the model.
 */
#include <string.h>

#include "core/base/assert.h"
#include "sim/members/model.h"

#define TICK_NS    (1000 * MODEL_MS)
#define CALL_MS    40u /* at most, each way */
#define FAILS_EACH 12u /* one call in so many is lost, and one answer */

static void step(struct machine *m, enum members_evidence evidence);

static void start_timer(struct machine *m, struct env_timer *timer,
                        void (*fire)(struct env_timer *timer), uint64_t ns)
{
    timer->fire = fire;
    m->env->ops->timer_start(m->env, timer, ns);
}

static uint64_t now_of(struct machine *m)
{
    return m->env->ops->mono_ns(m->env) + 1;
}

/* --- the etcd process --- */

static void launch(struct env_timer *timer)
{
    struct machine *m = OWNER(timer, struct machine, launch);
    const struct members_entry *entry = model_entry(m->model, m->number);
    members_note_process(&m->state, true, now_of(m));
    m->running = true;
    if (!m->data && entry && entry->started)
        run_broken(m->model->system.run, "data", "node %u starts a member that lost its data",
                   m->number);
    if (!m->data && entry && m->version >= MODEL_VERSION)
        m->data = entry->id;
    bool removed = (!entry || entry->id != m->data) && !m->firewalled && model_serves(m->model, m);
    if (!m->data || m->corrupt || removed)
        model_machine_crash_etcd(m);
}

void model_machine_crash_etcd(struct machine *m)
{
    if (!m->running)
        return;
    m->running = false;
    members_note_process(&m->state, false, now_of(m));
    start_timer(m, &m->launch, launch,
                (m->state.crashes < 6 ? 100u << m->state.crashes : 5000u) * MODEL_MS);
}

static void supervise(struct machine *m)
{
    INVARIANT(!m->supervised);
    m->supervised = true;
    start_timer(m, &m->launch, launch, 0);
}

static void discard(struct machine *m)
{
    const struct members_entry *entry = model_entry(m->model, m->number);
    if (entry && entry->id == m->data)
        run_broken(m->model->system.run, "data", "node %u discards the data of its member",
                   m->number);
    m->env->ops->timer_stop(m->env, &m->launch);
    m->supervised = m->running = m->corrupt = false;
    m->data = 0;
    m->known.count = 0;
}

/* --- records --- */

static void watch_records(struct machine *m)
{
    if (!model_serves(m->model, m))
        return;
    memcpy(m->records, m->model->records, sizeof m->records);
    m->records_known = true;
}

static bool write_record(struct machine *m)
{
    struct model_record *record = &m->model->records[m->action.node - 1];
    if (!model_serves(m->model, m) || record->revision != m->records[m->action.node - 1].revision)
        return false;
    record->node.claims = m->action.claims;
    record->node.fault = m->action.fault;
    record->revision = ++m->model->serial;
    return true;
}

/* The lowest node that runs and stays lets the others go. */
static uint32_t next_to_leave(const struct machine *m)
{
    uint32_t leaving = 0;
    for (uint32_t i = m->model->count; m->records_known && i-- > 0;) {
        const struct members_node *node = &m->records[i].node;
        if (i + 1 < m->number && node->alive && !node->leaving)
            return 0;
        leaving = node->leaving ? node->number : leaving;
    }
    return m->records[m->number - 1].node.leaving ? 0 : leaving;
}

static void end_departure(struct machine *m)
{
    struct model *model = m->model;
    struct machine *gone = &model->machines[m->expel - 1];
    m->expel = 0;
    if (!model_serves(model, m) || !model->records[gone->number - 1].node.leaving)
        return;
    run_say(model->system.run, "node", "%u has left", gone->number);
    model->records[gone->number - 1] = (struct model_record){.revision = ++model->serial};
    gone->destroyed = true;
    model_machine_stop(gone);
}

/* --- actions --- */

static void step_due(struct env_timer *timer)
{
    step(OWNER(timer, struct machine, step), MEMBERS_CACHED);
}

static void action_over(struct machine *m)
{
    m->acting = false;
    start_timer(m, &m->step, step_due, MEMBERS_STEP_NS);
}

static bool gets_lost(struct machine *m)
{
    return !m->model->system.run->healed && chance_below(&m->chance, FAILS_EACH) == 0;
}

static bool is_inquiry(enum members_verb verb)
{
    return verb == MEMBERS_LIST || verb == MEMBERS_PROBE;
}

static void reply_arrives(struct env_timer *timer)
{
    struct machine *m = OWNER(timer, struct machine, reply);
    enum members_verb verb = m->action.verb;
    bool answered = m->answered && !gets_lost(m);
    bool expels = m->expel && verb == MEMBERS_REMOVE && m->action.node == m->expel;
    action_over(m);
    if (answered && verb == MEMBERS_RECORD)
        watch_records(m);
    if (answered && is_inquiry(verb)) {
        m->list = m->arriving;
        step(m, verb == MEMBERS_PROBE ? MEMBERS_PROBED : MEMBERS_LISTED);
    } else if (answered && expels) {
        end_departure(m);
    } else if (expels || is_inquiry(verb)) {
        m->expel = 0;
    }
}

static void call_arrives(struct env_timer *timer)
{
    struct machine *m = OWNER(timer, struct machine, reply);
    enum members_verb verb = m->action.verb;
    if (verb == MEMBERS_PROBE)
        m->probed_faults = model_faults(m->model);
    if (gets_lost(m))
        m->answered = false;
    else if (is_inquiry(verb))
        m->answered = model_list(m->model, m, verb == MEMBERS_PROBE, &m->arriving);
    else
        m->answered = verb == MEMBERS_RECORD ? write_record(m) : model_change(m->model, m);
    uint64_t ms = m->answered ? chance_below(&m->chance, CALL_MS) : 1000;
    start_timer(m, &m->reply, reply_arrives, ms * MODEL_MS);
}

static void tell(const struct machine *m)
{
    static const char *const words[] = {[MEMBERS_ADD] = "adds a learner",
                                        [MEMBERS_START] = "starts etcd",
                                        [MEMBERS_UPDATE] = "updates its address",
                                        [MEMBERS_PROMOTE] = "promotes its learner",
                                        [MEMBERS_QUARANTINE] = "quarantines its data",
                                        [MEMBERS_ERASE] = "erases its data",
                                        [MEMBERS_NEEDED] =
                                            "keeps the member of a node that leaves"};
    const struct members_action *a = &m->action;
    struct run *run = m->model->system.run;
    if (a->verb == MEMBERS_REMOVE)
        run_say(run, "node", "%u removes the member of %u: %s", m->number, a->node, a->why);
    else if (a->verb == MEMBERS_RECORD)
        run_say(run, "node", "%u records %s for %u; %s", m->number,
                a->claims ? "a voter" : "no voter", a->node,
                a->fault ? member_fault_text(a->fault) : "no fault");
    else if (words[a->verb])
        run_say(run, "node", "%u %s", m->number, words[a->verb]);
}

static void carry_out(struct machine *m)
{
    enum members_verb verb = m->action.verb;
    tell(m);
    if (verb == MEMBERS_START) {
        supervise(m);
        action_over(m);
    } else if (verb == MEMBERS_QUARANTINE || verb == MEMBERS_ERASE) {
        discard(m);
        action_over(m);
    } else if (verb == MEMBERS_EXPELLED || verb == MEMBERS_NEEDED) {
        action_over(m);
        if (verb == MEMBERS_EXPELLED)
            end_departure(m);
        m->expel = 0;
        step(m, MEMBERS_PROBED);
    } else {
        start_timer(m, &m->reply, call_arrives, chance_below(&m->chance, CALL_MS) * MODEL_MS);
    }
}

static void step(struct machine *m, enum members_evidence evidence)
{
    struct members_node nodes[MODEL_NODES_MAX];
    if (m->acting)
        return;
    struct members_facts facts = {.now_ns = now_of(m),
                                  .self = m->number,
                                  .nodes = nodes,
                                  .expel = m->expel,
                                  .evidence = evidence,
                                  .count = m->list.count,
                                  .cluster_version = m->list.count ? MODEL_VERSION : 0,
                                  .installed_version = m->version,
                                  .supervised = m->supervised,
                                  .has_data = m->data != 0};
    memcpy(facts.list, m->list.entries, sizeof facts.list);
    for (uint32_t i = 0; i < m->list.count; i++)
        facts.moved |= m->list.moved[i] && m->list.entries[i].node == m->number;
    for (uint32_t i = 0; m->records_known && i < m->model->count; i++) {
        if (!m->records[i].node.number)
            continue;
        nodes[facts.node_count] = m->records[i].node;
        nodes[facts.node_count++].alive |= i + 1 == m->number;
        facts.claims_revision += m->records[i].node.claims ? m->records[i].revision : 0;
    }
    m->action = members_decide(&m->state, &facts);
    m->acting = m->action.verb != MEMBERS_WAIT;
    if (m->acting)
        carry_out(m);
}

/* --- the process --- */

static void tick(struct env_timer *timer)
{
    struct machine *m = OWNER(timer, struct machine, tick);
    if (model_serves(m->model, m)) {
        m->renewed_ns = sim_now(m->model->system.run->sim);
        m->model->records[m->number - 1].node.alive = true;
    }
    watch_records(m);
    m->expel = m->expel ? m->expel : next_to_leave(m);
    start_timer(m, &m->tick, tick, TICK_NS);
    step(m, MEMBERS_CACHED);
}

void model_machine_start(struct machine *m)
{
    if (m->env || m->destroyed)
        return;
    m->env = sim_env_add(m->model->system.run->sim, m->disk);
    m->tick = m->step = m->reply = m->launch = (struct env_timer){0};
    m->state = (struct members_state){0};
    m->acting = m->records_known = false;
    m->expel = m->list.count = 0;
    if (m->data)
        supervise(m);
    start_timer(m, &m->tick, tick, chance_below(&m->chance, 1000) * MODEL_MS);
}

void model_machine_stop(struct machine *m)
{
    if (!m->env)
        return;
    m->env->ops->timer_stop(m->env, &m->tick);
    m->env->ops->timer_stop(m->env, &m->step);
    m->env->ops->timer_stop(m->env, &m->reply);
    m->env->ops->timer_stop(m->env, &m->launch);
    sim_stop(m->env);
    m->env = NULL;
    m->supervised = m->running = false;
}
