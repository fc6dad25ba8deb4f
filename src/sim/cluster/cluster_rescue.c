/* SPDX-License-Identifier: MIT
 *
 * cluster_rescue.c: see cluster_rescue.h.
 */
#include "sim/cluster/cluster_rescue.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/cell/volume_rescue.h"
#include "core/replica/group.h"
#include "core/store/replicate.h"
#include "core/wire/features.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/scenario/contract.h"

#define STREAM     389u /* of random numbers; no machine has this number */
#define SELF       63u  /* the administrator's node */
#define POLL_MS    100u
#define APART_MS   4000u  /* at most, between two power cuts */
#define SERVICE_MS 15000u /* by then replicas that can serve do */

struct cluster_rescues {
    struct volume_rescue rescue; /* first */
    struct survey survey;
    struct plane plane;
    struct cluster *cluster;
    struct chance chance;
    struct env_timer timer;
    void (*step)(struct cluster_rescues *r);
    uint32_t waited_ms;
    bool was_allowed;       /* a rescue, right after the nodes had started */
    bool is_overtaken;      /* the view has changed since the survey */
    struct sim_disk *image; /* of the first node, as the run began; or NULL */
    char contract[CONTRACT_PRINT_MAX];
};

#define BROKEN(r, ...) run_broken(cluster_run((r)->cluster), __VA_ARGS__)

static void await_recovery(struct cluster_rescues *r);

static void then(struct cluster_rescues *r, void (*step)(struct cluster_rescues *r), uint32_t ms)
{
    r->waited_ms = step == r->step ? r->waited_ms + ms : 0;
    r->step = step;
    r->plane.env->ops->timer_start(r->plane.env, &r->timer, ms * CELL_MS);
}

static void step_due(struct env_timer *timer)
{
    struct cluster_rescues *r = OWNER(timer, struct cluster_rescues, timer);
    r->step(r);
}

static struct cluster_node *node_of(const struct cluster_rescues *r, uint32_t number)
{
    return &r->cluster->nodes[number - r->cluster->place.first];
}

static struct cluster_node *any_node(struct cluster_rescues *r)
{
    return &r->cluster->nodes[chance_below(&r->chance, r->cluster->node_count)];
}

static void release(struct cluster_node *node)
{
    node->in_accident = false;
    node_start(node);
}

static void release_all(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        release(&cluster->nodes[i]);
}

/* A mount that has seen one history does not follow another. */
static void unmount_all(struct cluster *cluster, bool begins)
{
    for (uint32_t i = 0; i < cluster->agent_count; i++)
        absence_fault(&cluster->agents[i], FAULT_CLIENT_DEATH, begins, 0);
}

static void end_round(struct cluster_rescues *r)
{
    release_all(r->cluster);
    unmount_all(r->cluster, false);
    then(r, await_recovery, POLL_MS);
}

/* --- the oracle --- */

static bool has_data(const struct cluster_node *node)
{
    return node->base.up &&
           replica_contents(node->base.manager, node->base.store) == CONTENTS_WHOLE;
}

static void check_choice(struct cluster_rescues *r, enum err err, bool is_needed)
{
    const struct cluster *cluster = r->cluster;
    const struct cluster_node *chosen = err == OK ? node_of(r, r->rescue.chosen->node) : NULL;
    const uint32_t wished = r->rescue.wished;
    if (chosen && !has_data(chosen)) {
        BROKEN(r, "rescue", "a replica without data is to go on");
        return;
    }
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (!has_data(node))
            continue;
        if (!chosen && is_needed && (!wished || wished == node->number))
            BROKEN(r, "rescue", "node %u could go on, but: %s", i, r->rescue.why.text);
        if (chosen && !wished &&
            stamp_less(store_last_stamp(chosen->base.store), store_last_stamp(node->base.store)))
            BROKEN(r, "rescue", "node %u has more than the replica that is to go on", i);
    }
}

static void await_rescued(struct cluster_rescues *r)
{
    if (cluster_primary(r->cluster))
        end_round(r);
    else if (r->waited_ms < SERVICE_MS)
        then(r, await_rescued, POLL_MS);
    else
        BROKEN(r, "rescue", "the rescued volume does not serve");
}

/* --- the administrator --- */

static void rescued(struct edit *edit, enum err err)
{
    struct cluster_rescues *r = (struct cluster_rescues *)edit;
    struct cluster_node *chosen = node_of(r, r->rescue.chosen->node);
    run_say(cluster_run(r->cluster), "rescue", "on n%u: %s", chosen->number - CLUSTER_FIRST,
            err_name(err));
    if ((err == OK) == r->is_overtaken)
        BROKEN(r, "rescue", "a rescue ends with %s, though the view has %s", err_name(err),
               r->is_overtaken ? "changed" : "not changed");
    if (err == OK && r->rescue.unfences && guard_unfence(chosen->home.guard))
        node_end(chosen);
    then(r, await_rescued, POLL_MS);
}

static void commit(struct cluster_rescues *r)
{
    struct view view;
    r->is_overtaken = cluster_view(r->cluster, &view) && view.number != r->survey.view.number;
    if (!r->is_overtaken && cluster_primary(r->cluster)) { /* only the administrator can know */
        end_round(r);
        return;
    }
    edit_as_command(&r->rescue.edit, "admin", NULL);
    edit_begin(&r->rescue.edit);
}

static const struct cell_volume *take_survey(struct cluster_rescues *r)
{
    const struct cell_volume *volume = catalog_volume(&r->plane.catalog, r->cluster->identity.uuid);
    survey_init(&r->survey, &r->plane, volume);
    for (struct copy_row *row = r->survey.rows; row < r->survey.rows + r->survey.count; row++) {
        struct rm_status status;
        if (!node_of(r, row->node)->base.up)
            continue;
        rm_status(node_of(r, row->node)->base.manager, &status);
        status.serves &= status.leads; /* only the leader reports it */
        survey_note(row, &status);
    }
    return volume;
}

/* As a dry run. */
static enum err choose(struct cluster_rescues *r, const struct cell_volume *volume, bool is_needed)
{
    r->rescue = (struct volume_rescue){
        .edit = {.plane = &r->plane, .make = volume_rescue_make, .done = rescued},
        .survey = &r->survey,
        .wished = chance_below(&r->chance, 3) ? 0 : any_node(r)->number};
    enum err err = volume_rescue_applies(volume, r->survey.view.number, &r->rescue.why);
    err = err ? err : volume_rescue_choose(&r->rescue);
    check_choice(r, err, is_needed);
    return err;
}

static void diagnose(struct cluster_rescues *r, bool serves)
{
    const struct cell_volume *volume = take_survey(r), *next;
    struct store_error cause = {"the volume is not stranded"}, why;
    if (survey_stranded(&r->survey, volume, &cause) == serves ||
        (survey_for_departure(&r->survey, any_node(r)->number, &next, &why) == OK) != serves)
        BROKEN(r, "stranded", "it %s, but: %s", serves ? "serves" : "does not serve", cause.text);
    run_say(cluster_run(r->cluster), "rescue", "%s", cause.text);
    if (choose(r, volume, !serves) != OK) {
        end_round(r);
    } else if (serves) {
        BROKEN(r, "rescue", "a volume that serves may be rescued");
    } else if (chance_below(&r->chance, 4)) {
        commit(r);
    } else { /* the lost nodes return just before the command */
        release_all(r->cluster);
        then(r, commit, SERVICE_MS);
    }
}

static void await_service(struct cluster_rescues *r)
{
    bool serves = cluster_primary(r->cluster) != NULL;
    if (serves && r->was_allowed)
        BROKEN(r, "rescue", "a rescue was allowed, though the volume went on by itself");
    else if (serves || r->waited_ms >= SERVICE_MS)
        diagnose(r, serves);
    else
        then(r, await_service, POLL_MS);
}

static void try_early(struct cluster_rescues *r)
{
    r->was_allowed = choose(r, take_survey(r), false) == OK;
    then(r, await_service, POLL_MS);
}

/* --- the accident --- */

/* Nothing tells a younger image from a crash: core/cell/incarnation.h */
static void restore_image(struct cluster_rescues *r)
{
    struct cluster_node *node = r->cluster->nodes;
    if (!r->image ||
        home_registered(&r->cluster->homes, node->number).number <=
            home_on_disk(r->image).next.number ||
        !cluster_has_other(r->cluster, node))
        return;
    run_say(cluster_run(r->cluster), "fault", "node 0 is restored from an image");
    r->cluster->homes.may_be_outdated = true;
    sim_disk_free(node->base.disk);
    node->base.disk = r->image;
    r->image = NULL;
    release(node);
}

static void cut_next(struct cluster_rescues *r)
{
    struct cluster *cluster = r->cluster;
    struct cluster_node *node = any_node(r);
    while (node->in_accident)
        node = any_node(r);
    node->in_accident = true;
    node_die(node, true, "the power fails");
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!cluster->nodes[i].in_accident) {
            then(r, cut_next, chance_below(&r->chance, APART_MS));
            return;
        }
    unmount_all(cluster, true);
    if (chance_below(&r->chance, 3) == 0)
        restore_image(r);
    for (uint32_t i = 1; i < cluster->node_count; i++)
        release(any_node(r));
    then(r, try_early, POLL_MS);
}

static void await_recovery(struct cluster_rescues *r)
{
    if (cluster_run(r->cluster)->healed)
        return;
    if (cluster_replicas_unrest(r->cluster))
        then(r, await_recovery, POLL_MS);
    else
        then(r, cut_next, chance_below(&r->chance, APART_MS));
}

/* --- its node, which runs no controller --- */

bool operator_has_no_replica(struct plane *plane, const struct cell_volume *volume,
                             struct rm_status *out)
{
    (void)plane, (void)volume, (void)out;
    return false;
}

static void register_node(struct cluster *cluster, uint32_t number)
{
    struct record_node record = {
        .number = number, .address = "node:4700", .wire_version = wire_version()};
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    (void)snprintf(record.name, sizeof record.name, "n%u", number - CLUSTER_FIRST);
    arena_init(&arena);
    sim_registry_set(cluster->registry, record_key_number(key, "node", number),
                     record_encode_node(&record, &arena));
    arena_free(&arena);
}

void rescues_begin(struct cluster *cluster)
{
    static const struct plane_ops ops = {.status = operator_has_no_replica};
    struct run *run = cluster_run(cluster);
    if (!scenario_option_number(run->scenario, "rescues", 0))
        return;
    struct cluster_rescues *r = cluster->rescues = zalloc(sizeof *r);
    struct env *env = sim_env_add(run->sim, NULL);
    r->cluster = cluster;
    r->chance = run_stream(run, STREAM);
    r->timer.fire = step_due;
    r->image = sim_disk_clone(cluster->nodes[0].base.disk);
    sim_disk_crash(r->image, run_random(run));
    contract_print(&cluster->contract, r->contract, sizeof r->contract);
    cluster->homes.record.contract = bytes_from(r->contract);
    homes_assign(&cluster->homes, 0);
    register_node(cluster, SELF);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        register_node(cluster, cluster->nodes[i].number);
    plane_init(&r->plane,
               &(struct plane_options){.env = env,
                                       .registry = sim_registry_open(cluster->registry, env, SELF),
                                       .ops = &ops,
                                       .self = SELF});
    plane_begin(&r->plane);
    then(r, await_recovery, POLL_MS);
}

const char *rescues_unrest(const struct cluster *cluster)
{
    return cluster->rescues && cluster->rescues->step != await_recovery ? "a rescue is under way"
                                                                        : NULL;
}

const char *rescues_refuse(const struct scenario *s)
{
    const struct contract contract = cluster_contract(s, s->nodes);
    if (!scenario_option_number(s, "rescues", 0) ||
        (scenario_has_contract(s) && !contract_is_lazy(&contract) && !contract.apart &&
         contract.share == SHARE_UNIX && contract.data == DATA_LOG && agents_mount(s) &&
         s->nodes > 1 && !s->fault_count && !s->strike_count))
        return NULL;
    return "rescues need a contract such as strong or mirror, two nodes or more, a workload "
           "without transactions, and no fault";
}

void rescues_end(struct cluster *cluster)
{
    struct cluster_rescues *r = cluster->rescues;
    if (!r)
        return;
    r->plane.stopping = true;
    plane_end(&r->plane);
    sim_stop(r->plane.env);
    if (r->plane.edits)
        arena_free(&r->rescue.edit.arena);
    catalog_free(&r->plane.catalog);
    if (r->image)
        sim_disk_free(r->image);
    free(r);
}
