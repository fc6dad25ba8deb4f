/* SPDX-License-Identifier: MIT
 *
 * observer.c: see observer.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/contract/traits.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/observer/private.h"

/* --- what all files ask --- */

const struct observed *replica_of(const struct observer *o, uint32_t number)
{
    const uint32_t index = number - o->cluster->place.first;
    return index < o->count ? &o->replicas[index] : NULL;
}

const struct cluster_node *process_of(const struct observer *o, const struct observed *r)
{
    return OWNER(o->cluster->homes.of[r->index], struct cluster_node, home);
}

struct primary_probe probe_again(const struct observer *o, const struct observed *r)
{
    struct primary_probe probe;
    primary_probe(process_of(o, r)->base.manager, &probe);
    return probe;
}

bool lease_lasts(const struct observer *o, uint32_t agent)
{
    const struct cluster_agent *client = &o->cluster->agents[agent];
    return client->stack.remote &&
           client->env->ops->mono_ns(client->env) < remote_promised_until(client->stack.remote);
}

const struct cluster_agent *earlier_holder(const struct observer *o, const struct observed *r)
{
    for (uint32_t i = 0; i < o->cluster->agent_count; i++) {
        const struct observed_lease *lease = &o->leases[i];
        const bool is_earlier = r->probe.role == ROLE_PRIMARY
                                    ? lease->grantor.view < r->probe.term_from
                                    : lease->at_ns < r->since_ns;
        if (lease->grantor.node && is_earlier && lease_lasts(o, i))
            return &o->cluster->agents[i];
    }
    return NULL;
}

bool has_unique_record(const struct observer *o, const struct observed *r)
{
    EACH_REPLICA (o, other)
        if (other != r && holds(o, other->last, r->last))
            return false;
    return r->last != RECORD_UNKNOWN;
}

/* --- looking --- */

/* A record is first seen in the event in which its primary wrote it, so it is in memory there. */
static uint32_t learn_records(struct observer *o, const struct replica_manager *rm,
                              struct stamp last)
{
    struct stamp *fresh = NULL;
    uint32_t count = 0, room = 0, record;
    while ((record = record_tree_find(&o->records, last)) == RECORD_UNKNOWN) {
        fresh = grow(fresh, count, &room, sizeof *fresh);
        fresh[count++] = last;
        if (!primary_probe_record(rm, last, &last))
            break;
    }
    while (record != RECORD_UNKNOWN && count)
        o->newest_record = record = record_tree_add(&o->records, fresh[--count], record);
    free(fresh);
    return record;
}

static bool is_same(struct stamp a, struct stamp b)
{
    return a.time == b.time && a.node == b.node;
}

static void probe_process(struct observer *o, struct observed *r, const struct sim_node *node)
{
    const struct stamp last = r->probe.last, durable = r->probe.durable;
    const uint64_t term_from = r->probe.term_from;
    primary_probe(node->manager, &r->probe);
    if (r->env != node->env || term_from != r->probe.term_from)
        r->since_ns = sim_now(o->run->sim);
    r->env = node->env;
    if (!r->probe.whole) {
        r->last = r->durable = RECORD_UNKNOWN;
        return;
    }
    if (r->last == RECORD_UNKNOWN || !is_same(last, r->probe.last))
        r->last = learn_records(o, node->manager, r->probe.last);
    if (r->durable == RECORD_UNKNOWN || !is_same(durable, r->probe.durable))
        r->durable = record_tree_find(&o->records, r->probe.durable);
}

static const struct env *running_env(const struct observer *o, const struct observed *r)
{
    const struct sim_node *node = &process_of(o, r)->base;
    return node->up && node->manager ? node->env : NULL;
}

static void look_at_replica(struct observer *o, struct observed *r)
{
    const struct observed was = *r;
    if (running_env(o, r)) {
        probe_process(o, r, &process_of(o, r)->base);
    } else if (r->env) {
        r->env = NULL;
        r->probe = (struct primary_probe){
            .last = was.probe.last, .whole = was.probe.whole, .fenced = was.probe.fenced};
    }
    check_replica(o, &was, r);
    note_replica(o, &was, r);
}

static bool look_at_registry(struct observer *o)
{
    const uint64_t revision = sim_registry_revision(o->cluster->registry);
    struct view view;
    if (revision == o->revision)
        return false;
    o->revision = revision;
    if (!cluster_view(o->cluster, &view) || view_equal(&view, &o->view))
        return false;
    const struct view was = o->view;
    o->view = view;
    o->replaced_primary = was.primary;
    check_view(o, &was);
    note_view(o, &was);
    return true;
}

/* An event changes only the process in which it runs, unless it is a fault. */
void observer_stepped(struct observer *o)
{
    if (!o)
        return;
    const struct env *acted = sim_acted(o->run->sim);
    const bool is_fault = acted == cluster_env(o->cluster);
    bool changed = false;
    for (struct observed *r = o->replicas; r < o->replicas + o->count; r++)
        if (is_fault || running_env(o, r) != r->env || (r->env && r->env == acted)) {
            look_at_replica(o, r);
            changed = true;
        }
    if (!look_at_registry(o) && !changed)
        return;
    check_all(o);
    if (note_states(o))
        note_all(o);
}

/* --- accidents --- */

void observer_excuse(struct observer *o, uint32_t node)
{
    if (!o)
        return;
    struct observed *r = &o->replicas[node - o->cluster->place.first];
    r->excused = true;
    r->last = r->durable = RECORD_UNKNOWN;
}

void observer_clone_starts(struct observer *o, uint32_t node)
{
    if (!o)
        return;
    struct observed *r = &o->replicas[node - o->cluster->place.first];
    r->original = (struct observed_end){r->last, r->probe.last};
    observer_excuse(o, node);
}

void observer_clone_ends(struct observer *o, uint32_t node)
{
    observer_excuse(o, node);
    if (o)
        o->replicas[node - o->cluster->place.first].original.record = RECORD_UNKNOWN;
}

static void note_pending(void *ctx, struct bytes value)
{
    struct observed *r = ctx;
    struct view view;
    if (value.data && record_decode_view(value, &view) == OK)
        r->proposed_before = view.number;
}

void observer_disk_replaced(struct observer *o, uint32_t node)
{
    observer_excuse(o, node);
    if (o)
        sim_registry_pending(o->cluster->registry, o->view_key, note_pending,
                             &o->replicas[node - o->cluster->place.first]);
}

void observer_excuse_registry(struct observer *o)
{
    for (uint32_t i = 0; o && i < o->count; i++)
        o->replicas[i].excused = o->view_went_back = true;
}

/* --- beginning and end --- */

bool observer_fits(const struct scenario *scenario)
{
    if (strcmp(scenario->system, "primary") != 0 || scenario_option_number(scenario, "sole", 0))
        return false;
    const struct contract contract = cluster_contract(scenario, scenario->nodes);
    return !contract_is_lazy(&contract);
}

struct observer *observer_new(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    const bool judges = run->scenario->inspect & INSPECT_INVARIANTS;
    const struct cluster_node *primary = cluster_primary(cluster);
    if ((!judges && !run->scenario->strike_count) || !observer_fits(run->scenario) || !primary)
        return NULL;
    struct observer *o = zalloc(sizeof *o);
    o->cluster = cluster;
    o->run = run;
    o->has_views = !contract_traits(&cluster->contract)->quorum;
    o->root = store_last_stamp(primary->base.store);
    o->acknowledged = o->changed = record_tree_add(&o->records, o->root, RECORD_UNKNOWN);
    o->count = cluster->node_count;
    record_key_uuid(o->view_key, "view", cluster->identity.uuid);
    (void)cluster_view(cluster, &o->view); /* a cluster at rest has one */
    for (uint32_t i = 0; i < o->count; i++) {
        struct observed *r = &o->replicas[i];
        *r = (struct observed){.index = i, .number = cluster->nodes[i].number};
        probe_process(o, r, &cluster->nodes[i].base);
    }
    for (uint32_t i = 0; i < cluster->agent_count; i++) /* they may have leases already */
        o->leases[i].newest =
            (struct observed_grantor){primary->number, replica_of(o, primary->number)->probe.view};
    o->judges = judges;
    return o;
}

void observer_free(struct observer *o)
{
    if (o)
        record_tree_free(&o->records);
    free(o);
}
