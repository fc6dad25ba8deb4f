/* SPDX-License-Identifier: MIT
 *
 * cluster_tolerance.c: see cluster_tolerance.h.
 */
#include "sim/cluster/cluster_tolerance.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/chance.h"
#include "core/cell/health.h"
#include "core/cell/health_watch.h"
#include "core/cell/members.h"
#include "core/chunk/overview.h"
#include "core/contract/traits.h"
#include "core/replica/primary_backup/chunks.h"
#include "sim/cluster/cluster.h"

#define MS           UINT64_C(1000000)
#define SECOND       (1000 * MS)
#define TICK_NS      (50 * MS)
#define SETTLE_NS    (13 * SECOND) /* until an impairment must have shown */
#define MOMENT_NS    (4 * SECOND)  /* to find a moment to which TO1 applies */
#define SERVICE_NS   (15 * SECOND)
#define RECOVERY_NS  (60 * SECOND)
#define STALL_NS     (600 * MS)
#define STALL_TICKS  13u
#define THIN_BYTES_S 40000u
#define STREAM       383u /* of random numbers; no machine has this number */

enum impairment {
    SOUND,
    KILLED,
    THIN_LINKS,
    CUT_LINK, /* to the next node */
    STALLING_DISK,
    FULL_DISK,
    IDLE_MEMBER,
    IMPAIRMENTS
};
static const char *const impairment_words[IMPAIRMENTS] = {
    "", "killed", "slow links", "a cut link", "a stalling disk", "a full disk", "no member"};

enum phase { RECOVERING, IMPAIRED, FAILED };

/* A node, with what its process would keep in node/cell/health/vitals.c. */
struct watched {
    char name[8];
    enum impairment impairment;
    struct replica_watch replica;
    struct condition links[GROUP_MAX], member_fails;
    struct stamp owed; /* the simulator's own measure of lag: it has lacked this */
    uint64_t owed_ns;  /* since then */
};

struct cluster_tolerance {
    struct env_timer timer;
    struct cluster *cluster;
    struct chance chance;
    enum phase phase;
    uint64_t phase_ns, ticks;
    uint32_t impaired;
    uint64_t done; /* operations of clients, when the nodes were killed */
    char claim[512];
    bool outage;
    struct condition registry_lost;
    struct watched nodes[GROUP_MAX];
};

static uint64_t now(const struct cluster_tolerance *t)
{
    return sim_now(cluster_run(t->cluster)->sim);
}

static bool status_of(const struct cluster_node *node, struct rm_status *status)
{
    if (node->base.up && node->base.manager)
        rm_status(node->base.manager, status);
    return node->base.up && node->base.manager;
}

static uint32_t member_count(const struct cluster *cluster)
{
    return cluster->node_count < REGISTRY_MEMBERS ? 1 : REGISTRY_MEMBERS;
}

/* --- what the nodes watch --- */

static void watch_node(struct cluster_tolerance *t, uint32_t i)
{
    struct cluster *cluster = t->cluster;
    struct cluster_node *node = &cluster->nodes[i];
    struct watched *w = &t->nodes[i];
    struct rm_status status;
    struct store_status store;
    if (!status_of(node, &status)) {
        w->replica = (struct replica_watch){.count = 0};
        return;
    }
    store_status(node->base.store, &store);
    replica_watch_note(&w->replica, now(t), status.committed, store.sync_took);
    condition_note(&w->member_fails, w->impairment == IDLE_MEMBER, now(t));
    for (uint32_t k = 0; k < cluster->node_count; k++)
        condition_note(
            &w->links[k],
            cluster->nodes[k].base.up &&
                sim_net_is_cut(cluster_run(cluster)->sim, node->number, cluster->nodes[k].number),
            now(t));
}

static void follow_registry(struct cluster_tolerance *t)
{
    struct cluster *cluster = t->cluster;
    uint32_t working = 0;
    for (uint32_t i = 0; i < member_count(cluster); i++)
        working += cluster->nodes[i].base.up && t->nodes[i].impairment != IDLE_MEMBER;
    bool outage = working <= member_count(cluster) / 2;
    condition_note(&t->registry_lost, outage, now(t));
    if (outage != t->outage)
        sim_registry_outage(cluster->registry, outage);
    t->outage = outage;
}

/* --- the facts, as the nodes' reports have them --- */

/* False: no replica leads. */
static bool find_leader(const struct cluster *cluster, uint32_t *index, struct rm_status *status)
{
    struct leadership best = {.leads = false};
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct rm_status one;
        if (!status_of(&cluster->nodes[i], &one))
            continue;
        bool leads = one.leads || contract_is_lazy(&cluster->contract);
        const struct leadership claim = {leads, leads && one.serves, one.view.number};
        if (leadership_outranks(claim, best)) {
            best = claim;
            *index = i;
            *status = one;
        }
    }
    return best.leads;
}

static const struct rm_peer *peer_in(const struct rm_status *status, uint32_t node)
{
    for (uint32_t i = 0; i < status->peer_count; i++)
        if (status->peers[i].node == node)
            return &status->peers[i];
    return NULL;
}

static void add_statement(const struct cluster_tolerance *t, uint32_t i, struct replica_facts *r)
{
    const struct cluster_node *node = &t->cluster->nodes[i];
    struct rm_status own;
    struct store_status store;
    r->statement = STATEMENT_SILENT;
    if (!status_of(node, &own))
        return;
    store_status(node->base.store, &store);
    r->statement = replica_statement(
        (struct self_report){.failed = store.failed, .open = true, .whole = own.whole});
    r->store_full = store.full;
    r->stalls = replica_watch_stalls(&t->nodes[i].replica);
    for (uint32_t k = 0; k < t->cluster->node_count; k++)
        r->unreachable |= (uint32_t)condition_lasts(&t->nodes[i].links[k], now(t)) << k;
}

static void add_replica(const struct cluster_tolerance *t, uint32_t leader,
                        const struct rm_status *status, struct health_facts *f)
{
    const struct contract *c = &f->contract;
    const uint32_t i = f->replica_count++;
    const struct rm_place place = places_at(t->cluster, i);
    const struct rm_peer *peer = peer_in(status, place.node);
    bool votes = contract_traits(c)->quorum, stays = votes || contract_is_lazy(c);
    bool in_view = view_has(&status->view, place.node);
    bool there = in_view && (!stays || !peer || peer->heard_ns <= c->failover_ns + SECOND);
    struct replica_facts *r = &f->replicas[i];
    *r = (struct replica_facts){
        .node = place.node,
        .name = t->nodes[i].name,
        .standing = replica_standing(c, there, peer),
        .votes = place.votes,
        .witness = peer && peer->witness,
        .lag_ms = peer ? replica_watch_lag_ms(&t->nodes[leader].replica, now(t), c, peer) : 0};
    for (uint32_t k = 0; k < status->full_count; k++)
        r->full |= status->full[k] == place.node;
    add_statement(t, i, r);
    f->reachable += there;
    f->votes.all += votes && in_view ? place.votes : 0;
    f->votes.there += votes && there ? place.votes : 0;
    f->votes.copies += votes && there && !r->witness;
}

static struct registry_facts registry_facts_of(const struct cluster_tolerance *t)
{
    struct registry_facts facts = {.unreachable = condition_lasts(&t->registry_lost, now(t)),
                                   .wanted = member_count(t->cluster)};
    for (uint32_t i = 0; i < facts.wanted; i++) {
        bool out = condition_lasts(&t->nodes[i].member_fails, now(t));
        facts.members[facts.count++] =
            (struct voter_facts){t->cluster->nodes[i].number, t->nodes[i].name,
                                 !t->cluster->nodes[i].base.up ? VOTER_DOWN
                                 : out                         ? VOTER_OUT
                                                               : VOTER_WORKS};
    }
    return facts;
}

static void add_storage(const struct cluster_node *leader, struct health_facts *f)
{
    const struct chunk_keeper *keeper =
        f->contract.data == DATA_CHUNKS ? chunks_keeper(leader->base.manager) : NULL;
    struct chunk_overview o = {.counted = false};
    struct store_status store;
    if (keeper)
        (void)chunk_keeper_overview(keeper, &o);
    f->chunks = (struct chunk_facts){.counted = o.counted,
                                     .count = o.counts.chunks,
                                     .unreadable = o.counts.unreadable,
                                     .missing = o.counts.missing,
                                     .misplaced = o.counts.misplaced,
                                     .fatal_failures = o.counts.fatal_failures};
    store_status(leader->base.store, &store);
    f->failed = store.failed;
    f->full = store.full;
    f->size_reached = space_size_reached(leader->base.store, &f->contract);
    space_add_volume(&f->volume_use, leader->base.store, &f->contract, o.counts.bytes);
    space_add_store(&f->disk_use, leader->base.store, &f->contract);
    space_add_rest(&f->disk_use, sim_disk_used(leader->base.disk));
}

static void gather(const struct cluster_tolerance *t, struct health_facts *f)
{
    const struct cluster *cluster = t->cluster;
    struct rm_status status = {.leads = false};
    uint32_t leader = 0;
    *f = (struct health_facts){.name = "v",
                               .contract_known = true,
                               .contract = cluster->contract,
                               .registry = registry_facts_of(t),
                               .registry_is_silent = t->outage};
    f->led = find_leader(cluster, &leader, &status);
    f->serves = status.serves;
    f->writes = status.writes;
    if (!f->led)
        (void)cluster_view(cluster, &status.view);
    while (f->replica_count < cluster->node_count)
        add_replica(t, leader, &status, f);
    if (f->votes.all) {
        f->votes.read = f->contract.read_votes;
        f->votes.write = f->contract.write_votes;
    }
    if (f->led)
        add_storage(&cluster->nodes[leader], f);
}

/* --- impairments and failures --- */

static void kill_node(struct cluster_tolerance *t, uint32_t i)
{
    t->cluster->nodes[i].base.held = true;
    node_die(&t->cluster->nodes[i], chance_coin(&t->chance), "is killed");
    follow_registry(t);
}

static void set_impairment(struct cluster_tolerance *t, uint32_t i, bool on)
{
    struct cluster *cluster = t->cluster;
    struct run *run = cluster_run(cluster);
    struct cluster_node *node = &cluster->nodes[i];
    uint32_t next = cluster->nodes[(i + 1) % cluster->node_count].number;
    enum impairment kind = t->nodes[i].impairment;
    if (kind == KILLED && on)
        kill_node(t, i);
    if (kind == THIN_LINKS)
        sim_net_bandwidth(run->sim, node->number, on ? THIN_BYTES_S : 0);
    if (kind == CUT_LINK) {
        sim_net_cut(run->sim, node->number, next, on);
        sim_net_cut(run->sim, next, node->number, on);
    }
    if (kind == FULL_DISK) {
        /* Other data fills a large disk; the volume itself is taken to fill one of unknown size. */
        sim_disk_capacity(node->base.disk, on && chance_coin(&t->chance) ? UINT64_C(1) << 32 : 0);
        sim_disk_full(node->base.disk, on);
        run->result->fired[FAULT_DISK_FULL] += on; /* which explains the clients' errors */
    }
}

static void enter(struct cluster_tolerance *t, enum phase phase)
{
    t->phase = phase;
    t->phase_ns = now(t);
}

static void impair(struct cluster_tolerance *t)
{
    t->impaired = 0;
    for (uint32_t tries = 1 + chance_coin(&t->chance); tries > 0; tries--) {
        uint32_t i = (uint32_t)chance_below(&t->chance, t->cluster->node_count);
        enum impairment kind = (enum impairment)chance_below(&t->chance, IMPAIRMENTS);
        if (kind == SOUND || t->nodes[i].impairment != SOUND)
            continue;
        run_say(cluster_run(t->cluster), "fault", "node %u: %s", i, impairment_words[kind]);
        t->nodes[i].impairment = kind;
        t->impaired++;
        set_impairment(t, i, true);
    }
    enter(t, IMPAIRED);
}

static void repair_all(struct cluster_tolerance *t)
{
    run_say(cluster_run(t->cluster), "fault", "all nodes are restored");
    for (uint32_t i = 0; i < t->cluster->node_count; i++) {
        set_impairment(t, i, false);
        t->nodes[i].impairment = SOUND;
        t->cluster->nodes[i].base.held = false;
        node_start(&t->cluster->nodes[i]);
    }
    follow_registry(t);
    enter(t, RECOVERING);
}

/* The primary half of the time, since its failure shows most. */
static uint32_t choose_victim(struct cluster_tolerance *t, const struct health_facts *needed_by)
{
    struct cluster *cluster = t->cluster;
    const struct cluster_node *primary = cluster_primary(cluster);
    uint32_t first = primary && chance_coin(&t->chance)
                         ? (uint32_t)(primary - cluster->nodes)
                         : (uint32_t)chance_below(&t->chance, cluster->node_count);
    for (uint32_t k = 0; k < cluster->node_count; k++) {
        uint32_t i = (first + k) % cluster->node_count;
        if (cluster->nodes[i].base.up &&
            !(needed_by && tolerance_needs(needed_by, cluster->nodes[i].number)))
            return i;
    }
    return GROUP_MAX;
}

static void fail_nodes(struct cluster_tolerance *t, const struct health_facts *f,
                       const struct volume_health *health)
{
    uint32_t count = health->tolerance.failures;
    uint32_t victim = choose_victim(t, count ? NULL : f);
    if (victim == GROUP_MAX) {
        repair_all(t);
        return;
    }
    snprintf(t->claim, sizeof t->claim, "\"%s\": it was to survive %s", health->text,
             count ? "as many failures as followed" : "without the node that failed then");
    do {
        kill_node(t, victim);
        victim = choose_victim(t, NULL);
    } while (count-- > 1);
    t->done = cluster_run(t->cluster)->result->done;
    enter(t, FAILED);
}

/* --- the checks --- */

/* TO1 does not cover a replica that has trailed the primary for less than the watch needs. */
static bool is_fair_moment(struct cluster_tolerance *t)
{
    struct cluster *cluster = t->cluster;
    const struct cluster_node *primary = cluster_primary(cluster);
    struct rm_status lead, own;
    bool fair = true;
    if (!cluster->contract.witnesses || !primary || !status_of(primary, &lead))
        return true;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct watched *w = &t->nodes[i];
        const struct rm_peer *peer = peer_in(&lead, cluster->nodes[i].number);
        if (!peer || peer->witness || !status_of(&cluster->nodes[i], &own))
            continue;
        if (stamp_compare(own.durable, w->owed) >= 0) {
            w->owed = lead.committed;
            w->owed_ns = now(t);
        }
        fair &= stamp_compare(own.durable, lead.last) >= 0 ||
                now(t) - w->owed_ns > TOLERANCE_LAG_MS * MS + 2 * SECOND;
    }
    return fair;
}

static void check_named(struct cluster_tolerance *t, const struct health_facts *f,
                        const struct volume_health *health)
{
    struct run *run = cluster_run(t->cluster);
    if (!t->impaired && health->state != HEALTH_HEALTHY)
        run_broken(run, "health", "nothing is wrong, but the verdict is: %s", health->text);
    for (uint32_t i = 0; i < t->cluster->node_count && t->impaired == 1; i++) {
        enum impairment kind = t->nodes[i].impairment;
        const struct tolerance registry = tolerance_of_registry(&f->registry);
        bool member = i < f->registry.count;
        if ((kind == CUT_LINK && !health_shows(health, SYMPTOM_CUT_LINK)) ||
            (kind == STALLING_DISK && health->slow_disk != t->nodes[i].name) ||
            (kind == KILLED && health_is_complete(health)) ||
            (kind == IDLE_MEMBER && member && registry.cause != CAUSE_REGISTRY))
            run_broken(run, "health", "node %u has %s, but the verdict is: %s", i,
                       impairment_words[kind], health->text);
    }
}

static void judge_impaired(struct cluster_tolerance *t, const struct health_facts *f,
                           const struct volume_health *health, bool fair)
{
    run_say(cluster_run(t->cluster), "health", "%s; survives %u of %u failures (%s: %s)",
            health->text, health->tolerance.failures, health->tolerance.designed,
            tolerance_cause_name(health->tolerance.cause), health->tolerance.text);
    check_named(t, f, health);
    if (fair && (health->state == HEALTH_HEALTHY || health->state == HEALTH_DEGRADED))
        fail_nodes(t, f, health);
    else
        repair_all(t);
}

static void step(struct cluster_tolerance *t)
{
    struct run *run = cluster_run(t->cluster);
    uint64_t lasted = now(t) - t->phase_ns;
    bool fair = is_fair_moment(t);
    struct health_facts facts;
    if (t->phase == FAILED) {
        /* Each client may have had one answer on its way. */
        if (run->result->done > t->done + 2 * (uint64_t)run->scenario->clients)
            repair_all(t);
        else if (lasted > SERVICE_NS)
            run_broken(run, "tolerance", "the volume has stopped after %s", t->claim);
        return;
    }
    bool due =
        t->phase == IMPAIRED && lasted > SETTLE_NS && (fair || lasted > SETTLE_NS + MOMENT_NS);
    if (!due && t->ticks % (SECOND / TICK_NS))
        return;
    gather(t, &facts);
    const struct volume_health health = health_assess(&facts);
    if (due)
        judge_impaired(t, &facts, &health, fair);
    else if (t->phase == RECOVERING && health.state == HEALTH_HEALTHY)
        impair(t);
    else if (t->phase == RECOVERING && lasted > RECOVERY_NS)
        run_broken(run, "health", "a minute after all was restored: %s", health.text);
}

static void tick(struct env_timer *timer)
{
    struct cluster_tolerance *t = OWNER(timer, struct cluster_tolerance, timer);
    struct cluster *cluster = t->cluster;
    if (cluster_run(cluster)->healed) {
        repair_all(t);
        return;
    }
    t->ticks++;
    follow_registry(t);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (t->ticks % (SECOND / TICK_NS) == 0)
            watch_node(t, i);
        if (t->nodes[i].impairment == STALLING_DISK && cluster->nodes[i].base.up &&
            t->ticks % STALL_TICKS == 0)
            sim_disk_stall(cluster->nodes[i].base.env, STALL_NS);
    }
    step(t);
    cluster_env(cluster)->ops->timer_start(cluster_env(cluster), timer, TICK_NS);
}

void tolerance_begin(struct cluster *cluster)
{
    if (!scenario_option_number(cluster_run(cluster)->scenario, "tolerance", 0))
        return;
    struct cluster_tolerance *t = cluster->tolerance = zalloc(sizeof *t);
    t->cluster = cluster;
    t->chance = run_stream(cluster_run(cluster), STREAM);
    t->timer.fire = tick;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        snprintf(t->nodes[i].name, sizeof t->nodes[i].name, "n%u", i % GROUP_MAX);
    enter(t, RECOVERING);
    cluster_env(cluster)->ops->timer_start(cluster_env(cluster), &t->timer, TICK_NS);
}

void tolerance_end(struct cluster *cluster)
{
    if (!cluster->tolerance)
        return;
    cluster_env(cluster)->ops->timer_stop(cluster_env(cluster), &cluster->tolerance->timer);
    free(cluster->tolerance);
    cluster->tolerance = NULL;
}
