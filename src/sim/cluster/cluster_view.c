/* SPDX-License-Identifier: MIT
 *
 * cluster_view.c: what can be seen of a cluster from outside: its view, who serves, whether all is
 * at rest.
 */
#include <stdio.h>
#include <string.h>

#include "core/contract/traits.h"
#include "core/registry/records.h"
#include "core/replica/primary_backup/primary.h"
#include "core/txn/participant.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_lazy.h"

bool cluster_view(const struct cluster *cluster, struct view *view)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value;
    uint64_t revision;
    record_key_uuid(key, "view", cluster->identity.uuid);
    return sim_registry_peek(cluster->registry, key, &value, &revision) &&
           record_decode_view(value, view) == OK;
}

/* A node that came back with nothing is whole again once it takes part. */
static void look_at_lost(struct cluster_node *node, const struct view *view)
{
    struct rm_status status;
    if (!node->lost || !node->base.up || node->in_accident || !node->base.manager ||
        !view_has(view, node->number))
        return;
    rm_status(node->base.manager, &status);
    if (status.member && !status.leads && status.view.number == view->number && !status.fenced &&
        !home_restarts_fenced(&node->cluster->homes, node->number, node->base.disk))
        node->lost = false;
}

void cluster_note_torn(struct cluster_node *node)
{
    struct rm_status status;
    if (!node->base.manager)
        return;
    rm_status(node->base.manager, &status);
    node->torn = !status.whole;
}

/* Where copies vote, a quorum has to be, and none of those in the middle of a copy. */
static bool has_whole(const struct cluster *cluster, const struct view *view,
                      const struct cluster_node *but)
{
    bool votes = contract_traits(&cluster->contract)->quorum;
    const struct contract *c = &cluster->contract;
    uint32_t quorum = c->write_votes > c->read_votes ? c->write_votes : c->read_votes;
    uint32_t whole = 0, enough = votes ? quorum : 1;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node != but && !node->lost && !node->rotten && !(votes && node->torn) &&
            view_has(view, node->number))
            whole += places_at(cluster, i).votes;
    }
    return whole >= enough;
}

/* With two copies and a witness, one copy may be all there is of the last changes: another has to
 * have all that this one has. A later stamp shows that only on a leader; a deposed one may have
 * diverged. */
static bool has_latest(struct cluster *cluster, const struct cluster_node *but)
{
    struct rm_status here, status;
    if (!cluster->contract.witnesses || but->witness)
        return true;
    if (!but->base.up || !but->base.manager)
        return false;
    rm_status(but->base.manager, &here);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node == but || node->witness || !node->base.up || !node->base.manager)
            continue;
        rm_status(node->base.manager, &status);
        const int order = stamp_compare(status.durable, here.last);
        if (status.view.number >= here.view.number && (order == 0 || (order > 0 && status.leads)))
            return true;
    }
    return false;
}

struct loss {
    const struct cluster *cluster;
    const struct cluster_node *node;
    bool is_tolerated;
};

static void judge_pending_view(void *ctx, struct bytes value)
{
    struct loss *loss = ctx;
    struct view view;
    if (value.data && record_decode_view(value, &view) == OK)
        loss->is_tolerated &= has_whole(loss->cluster, &view, loss->node);
}

/* It may repeat its proposal. A fenced candidate may yet propose a view in which only the members
 * that have answered it are whole. */
static void judge_proposer(struct loss *loss, const struct cluster_node *other, uint64_t view)
{
    struct rm_status status;
    if (!other->base.manager)
        return;
    rm_status(other->base.manager, &status);
    if (status.proposed.number > view)
        loss->is_tolerated &= has_whole(loss->cluster, &status.proposed, loss->node);
    if (other != loss->node && other->base.up && status.fenced &&
        primary_role(other->base.manager) == ROLE_CANDIDATE)
        loss->is_tolerated = false;
}

bool cluster_has_other(struct cluster *cluster, const struct cluster_node *node)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct view view;
    if (!cluster_view(cluster, &view) || view.number < cluster->view_before_restore)
        return false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        look_at_lost(&cluster->nodes[i], &view);
        cluster_note_torn(&cluster->nodes[i]);
    }
    struct loss loss = {cluster, node,
                        has_latest(cluster, node) && has_whole(cluster, &view, node)};
    for (uint32_t i = 0; i < cluster->node_count; i++)
        judge_proposer(&loss, &cluster->nodes[i], view.number);
    /* A proposal outlives the process that sent it, however that ended. */
    sim_registry_pending(cluster->registry, record_key_uuid(key, "view", cluster->identity.uuid),
                         judge_pending_view, &loss);
    return loss.is_tolerated;
}

struct cluster_node *cluster_primary(struct cluster *cluster)
{
    struct cluster_node *latest = NULL;
    struct rm_status status;
    uint64_t view = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (!cluster->nodes[i].base.up ||
            !cluster->nodes[i].base.manager) /* it ends: its store closes yet */
            continue;
        rm_status(cluster->nodes[i].base.manager, &status);
        if (!status.leads || !status.serves || status.view.number <= view)
            continue; /* where copies vote, an earlier one may not know yet that it leads no more */
        view = status.view.number;
        latest = &cluster->nodes[i];
    }
    return latest;
}

/* More than half of the registry's members: they run on the first three nodes. */
static bool reaches(const struct cluster *cluster, uint32_t node, bool there)
{
    struct sim *sim = cluster_run(cluster)->sim;
    uint32_t members = cluster->node_count < 3 ? cluster->node_count : 3, open = 0;
    for (uint32_t m = CLUSTER_FIRST; m < CLUSTER_FIRST + members; m++)
        open += m == node || !sim_net_is_cut(sim, there ? node : m, there ? m : node);
    return open > members / 2;
}

void cluster_registry_cuts(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        uint32_t cut = node->registry_fault;
        if (cluster->inside)
            cut |= (uint32_t)!reaches(cluster, node->number, true) |
                   (uint32_t)!reaches(cluster, node->number, false) << 1;
        if (cut == node->registry_cut)
            continue;
        node->registry_cut = cut;
        sim_registry_cut(cluster->registry, node->number, cut & 1, cut & 2);
    }
}

static const char *node_unrest(struct cluster_node *node, const struct view *view,
                               struct stamp last)
{
    struct rm_status status;
    struct store_status store;
    if (!node->base.up || node->base.ending)
        return "a node is down";
    store_status(node->base.store, &store);
    node->base.restart |= store.failed;
    rm_status(node->base.manager, &status);
    node->witness = status.role == RM_WITNESS;
    if (store.failed)
        return "a store has failed";
    if (node->hand_overs)
        return "a hand-over is under way";
    if (!view_equal(&status.view, view))
        return "a node knows another view";
    if (stamp_compare(status.last, last) || stamp_compare(status.committed, last))
        return "a replica lacks records";
    bool later = node->cluster->contract.durable == DURABLE_SYNCED ||
                 contract_traits(&node->cluster->contract)->quorum;
    if (later && stamp_compare(status.durable, last))
        return "a replica has records in memory alone";
    if (status.waiting)
        return "requests wait for backups";
    if (status.prepared)
        return "a transaction is in doubt, or in the middle of its commit";
    return status.member ? NULL : "a node takes no part";
}

static const char *agents_unrest(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->agent_count; i++) {
        struct remote_status agent;
        if (!cluster->agents[i].stack.remote)
            return "an agent is down";
        remote_status(cluster->agents[i].stack.remote, &agent);
        if (agent.in_flight)
            return "an agent has not written back";
        if (!hoard_rests(&cluster->agents[i]))
            return "an agent has not reintegrated, or its hoard lags";
    }
    return NULL;
}

const char *cluster_replicas_unrest(struct cluster *cluster)
{
    struct rm_status status;
    struct view view;
    const struct cluster_node *primary = cluster_primary(cluster);
    if (!primary)
        return "no node serves";
    rm_status(primary->base.manager, &status);
    if (!cluster_view(cluster, &view) || view.count != cluster->node_count)
        return "the view has not all nodes";
    if (!status.writes)
        return "the primary takes no writes";
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const char *why = node_unrest(&cluster->nodes[i], &view, status.last);
        if (why)
            return why;
    }
    return NULL;
}

const char *cluster_unrest(struct cluster *cluster)
{
    const char *unsent = agents_unrest(cluster);
    if (cluster_is_lazy(cluster))
        return unsent ? unsent : cluster_lazy_unrest(cluster);
    const char *why = cluster_replicas_unrest(cluster);
    return why ? why : unsent;
}

/* message_print shows a decision only as a number. */
static const char *decision_of(const struct message *m)
{
    static const char *const words[DECISIONS] = {"",        " precommit", " preabort",
                                                 " commit", " abort",     " forget"};
    bool decides = m->kind == MESSAGE_REQUEST && m->request.op.code == FS_DECIDE;
    return decides && m->request.op.flags < DECISIONS ? words[m->request.op.flags] : "";
}

void cluster_trace(const struct cluster *cluster, uint32_t to, uint32_t from,
                   const struct message *message)
{
    char who[24], text[512];
    bool beat = message->kind == MESSAGE_HEARTBEAT || message->kind == MESSAGE_HEARD;
    if (!cluster_run(cluster)->watch || !cluster->messages || (beat && cluster->messages < 2))
        return;
    snprintf(who, sizeof who, "%u <- %u", to, from);
    run_say(cluster_run(cluster), who, "%s%s", message_print(message, text, sizeof text),
            decision_of(message));
}

bool cluster_wait(struct cluster *cluster, bool (*wanted)(struct cluster *cluster), uint64_t ns)
{
    struct run *run = cluster_run(cluster);
    uint64_t end = sim_now(run->sim) + ns;
    while (!wanted(cluster)) {
        if (run->result->broken || sim_now(run->sim) > end || !sim_step(run->sim))
            return false;
        for (uint32_t i = 0; i < cluster->node_count; i++)
            node_stepped(&cluster->nodes[i]);
    }
    return true;
}
