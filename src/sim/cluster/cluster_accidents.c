/* SPDX-License-Identifier: MIT
 *
 * cluster_accidents.c: see cluster_accidents.h.
 */
#include "sim/cluster/cluster_accidents.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/contract/traits.h"
#include "core/replica/group.h"
#include "core/store/replicate.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/observer/observer.h"

#define MS         UINT64_C(1000000)
#define APART_MS   2500u /* at most, between two steps; half of it at least before a power cut */
#define SETTLE_MS  800u
#define CLONE_MS   2100u /* a node that starts waits so long for its original */
#define POLL_MS    50u
#define CROSS_MS   8u
#define RESTART_NS (8000 * MS) /* and twice timing.lapse: then a volume serves after a shutdown */
#define SAVED_MAX  (GROUP_MAX + 2u)

struct saved_key {
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value;
};

struct name_version {
    struct object_key key;
    struct stamp stamp;
};

struct cluster_accidents {
    struct cluster *cluster;
    struct cluster_node *node; /* that it has struck; NULL: none is under way */
    enum fault_kind kind;
    struct env_timer timer;
    void (*step)(struct cluster_accidents *a);
    bool struck; /* it is past its preparation */
    /* restore and clone */
    struct sim_disk *images[GROUP_MAX];
    struct sim_disk *newer; /* the only disk with all changes, while an image runs instead */
    bool newer_has_store;
    struct cluster_node clone;
    /* a registry that goes back */
    struct cluster_node *stale; /* it was killed when the keys were saved */
    bool has_branched;          /* such a node has been started alone, in this run */
    struct saved_key saved[SAVED_MAX];
    uint32_t saved_count;
    struct arena arena;
    struct name_version *names; /* that were committed */
    uint32_t name_count, name_room;
    /* shutdown */
    struct cluster_node *stopping;
    struct stamp last; /* of all replicas before it; or up to which names are noted */
    bool at_rest, cuts_clients, has_outage;
    uint32_t quarantined;
    uint64_t deadline;
};

static struct run *run_of(const struct cluster_accidents *a)
{
    return cluster_run(a->cluster);
}

static void then(struct cluster_accidents *a, void (*step)(struct cluster_accidents *a),
                 uint64_t ms)
{
    struct env *env = cluster_env(a->cluster);
    a->step = step;
    env->ops->timer_start(env, &a->timer, ms * MS);
}

static void step_due(struct env_timer *timer)
{
    struct cluster_accidents *a = OWNER(timer, struct cluster_accidents, timer);
    a->step(a);
}

static struct cluster_node *any_node(struct cluster_accidents *a)
{
    return &a->cluster->nodes[run_below(run_of(a), a->cluster->node_count)];
}

static void hold(struct cluster_node *node, const char *why)
{
    node->in_accident = true;
    node_die(node, true, why);
}

/* The end of another fault would not reach the process during the accident. */
static void seize(struct cluster_node *node)
{
    struct env *env = node->base.env;
    node->in_accident = true;
    if (!env)
        return;
    sim_resume(env);
    sim_slow(env, 1);
    sim_slow_cpu(env, 0);
    sim_clock_drift(env, 0);
}

static void release(struct cluster_node *node)
{
    node->in_accident = false;
    node_start(node);
}

static void cut_power(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        hold(&cluster->nodes[i], "the power fails");
}

/* Returns the disk that the node had. It is down. */
static struct sim_disk *swap_disk(struct cluster_node *node, struct sim_disk *disk)
{
    struct sim_disk *former = node->base.disk;
    INVARIANT(!node->base.env);
    node->base.disk = disk;
    sim_disk_full(former, false); /* the end of that fault would reach only the new one */
    sim_disk_full(disk, false);
    observer_disk_replaced(node->cluster->observer, node->number);
    return former;
}

/* --- the registry's past --- */

static void save_key(struct cluster_accidents *a, const char *key)
{
    struct saved_key *saved = &a->saved[a->saved_count++];
    struct bytes value = {NULL, 0};
    uint64_t revision;
    memcpy(saved->key, key, sizeof saved->key);
    sim_registry_peek(a->cluster->registry, key, &value, &revision);
    saved->value =
        (struct bytes){value.data ? arena_copy(&a->arena, value.data, value.len) : NULL, value.len};
}

/* A node dies, and the others go on; its member keeps the registry as it is now. */
static void leave_behind(struct cluster_accidents *a, struct cluster_node *stale)
{
    const struct cluster *cluster = a->cluster;
    char key[REGISTRY_KEY_MAX + 1] = "";
    arena_reset(&a->arena);
    a->saved_count = 0;
    save_key(a, record_key_uuid(key, "view", cluster->identity.uuid));
    save_key(a, record_key_uuid(key, "volume", cluster->identity.uuid));
    for (uint32_t i = 0; i < cluster->node_count; i++)
        save_key(a, record_key_number(key, "incarnation", cluster->nodes[i].number));
    for (uint32_t i = 0; i < cluster->node_count; i++)
        stale->home.saved[i] = home_registered(&cluster->homes, cluster->nodes[i].number);
    a->stale = stale;
    hold(stale, "the power fails");
}

static void restore_registry(struct cluster_accidents *a)
{
    run_say(run_of(a), "fault", "the registry goes back in time");
    observer_excuse_registry(a->cluster->observer);
    for (uint32_t i = 0; i < a->saved_count; i++)
        sim_registry_set(a->cluster->registry, a->saved[i].key, a->saved[i].value);
}

/* From the last accident: until then the registry may not say which replicas have all changes. */
static bool has_recovered(struct cluster *cluster)
{
    (void)cluster_has_other(cluster, cluster->nodes); /* it looks at `lost` anew */
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].lost ||
            home_restarts_fenced(&cluster->homes, cluster->nodes[i].number,
                                 cluster->nodes[i].base.disk))
            return false;
    return true;
}

static bool has_all_nodes(struct cluster *cluster)
{
    struct view view;
    bool all = cluster_view(cluster, &view) && view.count == cluster->node_count;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        all = all && cluster->nodes[i].base.up && !cluster->nodes[i].base.ending &&
              cluster_has_other(cluster, &cluster->nodes[i]);
    return all;
}

/* --- restore --- */

static struct sim_disk **image_of(struct cluster_accidents *a)
{
    return &a->images[a->node - a->cluster->nodes];
}

/* The restored node's member and the stale one are a majority. */
static void outvote_registry(struct cluster_accidents *a)
{
    struct view view;
    if (cluster_view(a->cluster, &view))
        a->cluster->view_before_restore = view.number;
    restore_registry(a);
}

static void start_from_image(struct cluster_accidents *a)
{
    struct cluster_node *node = a->node;
    bool is_spare = cluster_has_other(a->cluster, node);
    cut_power(a->cluster);
    run_say(run_of(a), "fault", "node %u is restored from an image", node->number - CLUSTER_FIRST);
    a->newer = swap_disk(node, *image_of(a));
    a->newer_has_store = node->base.formatted;
    node->base.formatted = true;
    *image_of(a) = NULL;
    a->struck = true;
    if (is_spare) {
        sim_disk_free(a->newer);
        a->newer = NULL;
        node->lost = true;
    }
    if (is_spare && a->stale && node->number - CLUSTER_FIRST < HOMES_MEMBERS && a->cluster->inside)
        outvote_registry(a);
    release(node);
    if (is_spare && a->stale)
        release(a->stale);
}

/* The option `unseen-view`: the third node dies before it hears of the view without the stale one,
 * and is still a member of that view when the power fails. */
static void silence_third(struct cluster_accidents *a)
{
    for (uint32_t i = 0; i < a->cluster->node_count; i++)
        if (&a->cluster->nodes[i] != a->node)
            hold(&a->cluster->nodes[i], "the power fails");
    then(a, start_from_image, contract_timing(&a->cluster->contract).suspect / MS);
}

static bool begin_restore(struct cluster_accidents *a)
{
    struct sim_disk **image = image_of(a);
    struct cluster_node *stale = any_node(a);
    for (uint32_t i = 0; i < a->cluster->node_count; i++)
        if (!a->images[i] && a->cluster->nodes[i].base.formatted) {
            a->images[i] = sim_disk_clone(a->cluster->nodes[i].base.disk);
            sim_disk_crash(a->images[i], run_random(run_of(a)));
        }
    /* Nothing tells a younger image from a crash: core/cell/incarnation.h */
    if (!*image || home_registered(&a->cluster->homes, a->node->number).number <=
                       home_on_disk(*image).next.number)
        return false;
    const bool unseen = scenario_option_number(run_of(a)->scenario, "unseen-view", 0);
    if (unseen && (stale == a->node || a->node != cluster_primary(a->cluster)))
        return false;
    if (stale == a->node || a->cluster->node_count < HOMES_MEMBERS || !has_all_nodes(a->cluster)) {
        start_from_image(a);
        return true;
    }
    leave_behind(a, stale);
    if (unseen)
        then(a, silence_third, contract_timing(&a->cluster->contract).lease / MS);
    else
        then(a, start_from_image, APART_MS / 2 + run_below(run_of(a), APART_MS / 2));
    return true;
}

/* An administrator finds the newer disk, if no other node has all changes. */
static void end_restore(struct cluster_accidents *a)
{
    if (!a->newer)
        return;
    hold(a->node, "is stopped, and gets its newer disk back");
    sim_disk_free(swap_disk(a->node, a->newer));
    a->node->base.formatted = a->newer_has_store;
    a->newer = NULL;
}

static void check_alone(struct cluster_accidents *a)
{
    struct rm_status status = {.leads = false};
    for (uint32_t i = 0; i < a->cluster->node_count; i++)
        if (a->cluster->nodes[i].base.env && &a->cluster->nodes[i] != a->node)
            return;
    if (a->node->base.manager)
        rm_status(a->node->base.manager, &status);
    if (status.leads)
        run_broken(run_of(a), "alone", "node %u runs from an old image, and leads alone",
                   a->node->number - CLUSTER_FIRST);
}

/* --- clone --- */

static struct sim_home **home_of(struct cluster_accidents *a)
{
    return &a->cluster->homes.of[a->node - a->cluster->nodes];
}

static void start_clone(struct cluster_accidents *a)
{
    run_say(run_of(a), "fault", "a clone of node %u starts", a->node->number - CLUSTER_FIRST);
    a->struck = a->node->lost = true;
    *home_of(a) = &a->clone.home;
    observer_clone_starts(a->cluster->observer, a->node->number);
    node_start(&a->clone);
}

uint64_t clone_delay_ms(const struct scenario *scenario)
{
    return scenario_option_number(scenario, "clone-ms", CLONE_MS);
}

/* The original stands still meanwhile. */
static bool begin_clone(struct cluster_accidents *a)
{
    struct cluster_node *node = a->node;
    if (node->base.ending || node->lost || sim_paused(node->base.env))
        return false;
    seize(node);
    sim_pause(node->base.env);
    sim_net_yield(node->base.env, true);
    node_copy(node, &a->clone);
    sim_disk_crash(a->clone.base.disk, run_random(run_of(a)));
    then(a, start_clone, clone_delay_ms(run_of(a)->scenario));
    return true;
}

/* May the clone be given up? */
static bool clone_is_spare(struct cluster_accidents *a)
{
    struct cluster_node *node = a->node, *clone = &a->clone;
    const struct incarnation_home original = home_on_disk(node->base.disk);
    return incarnation_outdates(home_registered(&a->cluster->homes, node->number), &original) &&
           cluster_has_other(a->cluster, clone);
}

static void end_clone(struct cluster_accidents *a)
{
    struct cluster_node *node = a->node, *clone = &a->clone;
    bool resumes = !a->struck || clone_is_spare(a);
    node_die(clone, true, "its clone ends");
    *home_of(a) = &node->home;
    if (a->struck)
        observer_clone_ends(a->cluster->observer, node->number);
    if (!resumes) {
        hold(node, "is given up for its clone");
        clone->base.disk = swap_disk(node, clone->base.disk);
        node->lost = false;
    } else if (node->base.env) {
        sim_net_yield(node->base.env, false);
        sim_resume(node->base.env);
    }
    node_free(clone);
}

/* --- registry-restore --- */

static void note_name(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct cluster_accidents *a = ctx;
    if (key->kind != OBJECT_DIRENT || !version->present || stamp_less(a->last, version->stamp))
        return;
    a->names = grow(a->names, a->name_count, &a->name_room, sizeof *a->names);
    a->names[a->name_count++] = (struct name_version){*key, version->stamp};
}

/* A mount that has seen one history does not follow another. */
static void end_history(struct cluster_accidents *a)
{
    struct cluster *cluster = a->cluster;
    const struct cluster_node *primary = cluster_primary(cluster);
    struct rm_status status;
    if (primary && run_of(a)->scenario->workload == WORKLOAD_SET &&
        cluster->contract.durable == DURABLE_ANSWERED) {
        rm_status(primary->base.manager, &status);
        a->last = status.committed;
        (void)store_each(primary->base.store, note_name,
                         a); /* what it cannot read is not demanded */
    }
    for (uint32_t i = 0; i < cluster->agent_count; i++) {
        absence_fault(&cluster->agents[i], FAULT_CLIENT_DEATH, true, 0);
        absence_fault(&cluster->agents[i], FAULT_CLIENT_DEATH, false, 0);
    }
}

static void start_stale_alone(struct cluster_accidents *a)
{
    end_history(a);
    cut_power(a->cluster);
    if (run_below(run_of(a), 4) == 0) { /* it is older than the volume */
        char key[REGISTRY_KEY_MAX + 1];
        a->saved[0].value = a->saved[1].value = (struct bytes){NULL, 0};
        sim_registry_set(a->cluster->registry,
                         record_key_text(key, "name", a->cluster->homes.record.name),
                         a->saved[0].value);
    }
    restore_registry(a);
    a->struck = a->has_branched = true;
    release(a->stale);
}

bool accidents_explain_fork(const struct cluster *cluster)
{
    return cluster->accidents && cluster->accidents->has_branched;
}

static bool begin_registry_restore(struct cluster_accidents *a)
{
    if (!has_all_nodes(a->cluster))
        return false;
    leave_behind(a, a->node);
    then(a, start_stale_alone, APART_MS / 2 + run_below(run_of(a), APART_MS / 2));
    return true;
}

/* Drops the names that the store has. */
static void find_names(struct cluster_accidents *a, struct store *store)
{
    struct object_version version;
    for (uint32_t i = a->name_count; i-- > 0;)
        if (store_get(store, a->names[i].key, STAMP_MAX, &version) == OK && version.present &&
            stamp_equal(version.stamp, a->names[i].stamp))
            a->names[i] = a->names[--a->name_count];
}

static void find_in_quarantine(struct cluster_accidents *a, const struct quarantined_disk *kept)
{
    struct cluster *cluster = a->cluster;
    struct env *env = sim_env_add(run_of(a)->sim, kept->disk);
    struct store_error error = {""};
    struct store *store = NULL;
    enum err err = store_open(env, &cluster->nodes[kept->node - cluster->place.first].base.options,
                              &store, &error);
    if (err == OK)
        find_names(a, store);
    else
        run_broken(run_of(a), "preserved", "a replica in quarantine does not open: %s", error.text);
    sim_stop(env);
    if (err == OK)
        store_abandon(store);
}

void accidents_inspect(struct cluster *cluster)
{
    struct cluster_accidents *a = cluster->accidents;
    const struct cluster_node *primary = cluster_primary(cluster);
    char text[64];
    if (!a || !primary)
        return;
    find_names(a, primary->base.store);
    for (uint32_t i = 0; i < cluster->homes.quarantined && a->name_count; i++)
        find_in_quarantine(a, &cluster->homes.quarantine[i]);
    if (a->name_count)
        run_broken(run_of(a), "preserved",
                   "%u committed names, such as %s, are neither in the volume nor in quarantine",
                   a->name_count, object_key_print(&a->names[0].key, text, sizeof text));
}

/* --- shutdown --- */

static void cut_clients(struct cluster_accidents *a, bool cut)
{
    for (uint32_t i = 0; i < a->cluster->agent_count && cut != a->cuts_clients; i++)
        absence_fault(&a->cluster->agents[i], FAULT_CLIENT_OUTAGE, cut, 0);
    a->cuts_clients = cut;
}

static void set_outage(struct cluster_accidents *a, bool on)
{
    struct cluster *cluster = a->cluster;
    cluster->outages = cluster->outages + on - a->has_outage;
    a->has_outage = on;
    sim_registry_outage(cluster->registry, cluster->outages > 0);
}

static void await_service(struct cluster_accidents *a)
{
    const struct cluster_node *primary = cluster_primary(a->cluster);
    struct rm_status status = {.writes = false};
    if (primary)
        rm_status(primary->base.manager, &status);
    if (status.writes || !a->at_rest)
        cut_clients(a, false);
    else if (sim_now(run_of(a)->sim) < a->deadline)
        then(a, await_service, POLL_MS);
    else
        run_broken(run_of(a), "shutdown", "after an orderly stop the volume needs node %u",
                   a->stopping->number - CLUSTER_FIRST);
}

/* The records with which views of voters begin change nothing. */
static bool is_unchanged(const struct cluster_accidents *a, const struct cluster_node *node)
{
    const struct lineage *lineage = &node->home.lineage;
    if (contract_traits(&a->cluster->contract)->quorum)
        return node->witness || !stamp_less(a->last, lineage->written.last);
    return stamp_equal(a->last, lineage->last);
}

static void start_all_but_one(struct cluster_accidents *a)
{
    struct cluster *cluster = a->cluster;
    if (run_below(run_of(a), 2))
        a->stopping = any_node(a);
    set_outage(a, false);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        a->at_rest = a->at_rest && is_unchanged(a, &cluster->nodes[i]);
    run_say(run_of(a), "fault", "all nodes but %u start%s", a->stopping->number - CLUSTER_FIRST,
            a->at_rest ? ", and must serve" : "");
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (&cluster->nodes[i] != a->stopping)
            release(&cluster->nodes[i]);
    a->deadline =
        sim_now(run_of(a)->sim) + RESTART_NS + 2 * contract_timing(&cluster->contract).lapse;
    await_service(a);
}

static void stop_next(struct cluster_accidents *a);

static void await_stop(struct cluster_accidents *a)
{
    const struct cluster *cluster = a->cluster;
    uint32_t members = 0;
    if (a->stopping->base.env) {
        then(a, await_stop, POLL_MS);
        return;
    }
    for (uint32_t i = 0; i < HOMES_MEMBERS; i++)
        members += cluster->nodes[i].base.env != NULL;
    set_outage(a, cluster->inside && cluster->node_count >= HOMES_MEMBERS &&
                      2 * members < HOMES_MEMBERS);
    then(a, stop_next, run_below(run_of(a), 2) ? run_below(run_of(a), APART_MS) : APART_MS);
}

static void stop_chosen(struct cluster_accidents *a)
{
    node_end(a->stopping);
    await_stop(a);
}

/* Hand-overs at random times seldom cross a stop. */
static void begin_stop(struct cluster_accidents *a)
{
    if (run_below(run_of(a), 2))
        cluster_hand_over(a->cluster, a->stopping->number);
    then(a, stop_chosen, run_below(run_of(a), CROSS_MS));
}

static void stop_next(struct cluster_accidents *a)
{
    struct cluster *cluster = a->cluster;
    uint32_t first = run_below(run_of(a), cluster->node_count);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[(first + i) % cluster->node_count];
        if (node->in_accident)
            continue;
        seize(node);
        a->stopping = node;
        begin_stop(a);
        return;
    }
    start_all_but_one(a);
}

/* Another fault may explain why the volume does not serve. */
static bool is_only_fault(const struct scenario *s)
{
    return !(scenario_fault_kinds(s) &
             ~(FAULT_BIT(SHUTDOWN) | FAULT_BIT(HAND_OVER) | FAULT_BIT(SLOW_LINKS)));
}

static void stop_first(struct cluster_accidents *a)
{
    struct cluster *cluster = a->cluster;
    const struct cluster_node *primary = cluster_primary(cluster);
    a->at_rest = a->cuts_clients && is_only_fault(run_of(a)->scenario) && primary &&
                 !cluster_replicas_unrest(cluster) && has_all_nodes(cluster) &&
                 cluster->node_count > cluster->contract.least;
    a->last = primary ? store_last_stamp(primary->base.store) : STAMP_ZERO;
    a->quarantined = cluster->homes.quarantined;
    stop_next(a);
}

static bool begin_shutdown(struct cluster_accidents *a)
{
    a->at_rest = false;
    cut_clients(a, run_below(run_of(a), 4) != 0); /* else those that stop first miss writes */
    then(a, stop_first, SETTLE_MS);
    return true;
}

/* --- any of them --- */

static void end(struct cluster_accidents *a)
{
    struct cluster *cluster = a->cluster;
    cluster_env(cluster)->ops->timer_stop(cluster_env(cluster), &a->timer);
    if (a->kind == FAULT_RESTORE)
        end_restore(a);
    else if (a->kind == FAULT_CLONE)
        end_clone(a);
    else if (a->kind == FAULT_REGISTRY_RESTORE && a->struck)
        end_history(a);
    cut_clients(a, false);
    set_outage(a, false);
    a->node = NULL;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        release(&cluster->nodes[i]);
}

static bool begin(struct cluster_accidents *a)
{
    switch (a->kind) {
    case FAULT_RESTORE:
        return begin_restore(a);
    case FAULT_CLONE:
        return begin_clone(a);
    case FAULT_REGISTRY_RESTORE:
        return begin_registry_restore(a);
    default:
        return begin_shutdown(a);
    }
}

void accident_fault(struct cluster_node *node, enum fault_kind kind, bool begins)
{
    struct cluster *cluster = node->cluster;
    if (!cluster->accidents) {
        cluster->accidents = zalloc(sizeof *cluster->accidents);
        cluster->accidents->cluster = cluster;
        cluster->accidents->timer.fire = step_due;
        arena_init(&cluster->accidents->arena);
    }
    struct cluster_accidents *a = cluster->accidents;
    if (!begins && a->node == node && a->kind == kind)
        end(a);
    if (!begins || a->node || !has_recovered(cluster))
        return;
    a->node = node;
    a->kind = kind;
    a->stale = NULL;
    a->struck = false;
    cluster->homes.may_be_outdated |= kind == FAULT_RESTORE || kind == FAULT_CLONE;
    if (!begin(a))
        a->node = NULL;
}

const char *accidents_refuse(const struct scenario *s)
{
    const struct contract contract = cluster_contract(s, s->nodes);
    const uint64_t accidents =
        FAULT_BIT(RESTORE) | FAULT_BIT(CLONE) | FAULT_BIT(REGISTRY_RESTORE) | FAULT_BIT(SHUTDOWN);
    if (scenario_fault_kinds(s) & accidents &&
        (contract_is_lazy(&contract) || contract.data == DATA_CHUNKS || contract.apart ||
         !agents_mount(s) || s->nodes < 2))
        return "restore, clone, registry-restore and shutdown need two nodes or more, a scheme "
               "with views, data = log, offline = no, and a workload without transactions";
    return NULL;
}

void accidents_stepped(struct cluster *cluster)
{
    struct cluster_accidents *a = cluster->accidents;
    if (a && a->at_rest && cluster->homes.quarantined > a->quarantined)
        run_broken(run_of(a), "shutdown", "after an orderly stop a replica goes into quarantine");
    if (!a || !a->node || !a->struck)
        return;
    if (a->kind == FAULT_RESTORE)
        check_alone(a);
    else if (a->kind == FAULT_CLONE)
        node_stepped(&a->clone);
}

void accidents_end(struct cluster *cluster)
{
    struct cluster_accidents *a = cluster->accidents;
    if (!a)
        return;
    cluster_env(cluster)->ops->timer_stop(cluster_env(cluster), &a->timer);
    if (a->node && a->kind == FAULT_CLONE)
        node_free(&a->clone);
    for (uint32_t i = 0; i < GROUP_MAX; i++)
        if (a->images[i])
            sim_disk_free(a->images[i]);
    if (a->newer)
        sim_disk_free(a->newer);
    arena_free(&a->arena);
    free(a->names);
    free(a);
}
