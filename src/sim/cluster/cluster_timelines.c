/* SPDX-License-Identifier: MIT
 *
 * cluster_timelines.c: see cluster_timelines.h.
 */
#include "sim/cluster/cluster_timelines.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/replica/ancestry.h"
#include "core/store/replicate.h"
#include "sim/cluster/cluster.h"

#define NOTED_MAX  24u
#define WALKED_MAX 512u /* objects of one store */

struct noted_state {
    struct ancestry ancestry;
    struct object_key key;
    struct stamp stamp; /* of that object, and of the state */
};

struct cluster_timelines {
    uint32_t count;
    struct noted_state states[NOTED_MAX];
};

/* Blocks are left out: a rebuilt index may know an older stamp of one. */
static bool note_newest(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct noted_state *state = ctx;
    if (key->kind > OBJECT_DIRENT)
        return false;
    if (stamp_compare(version->stamp, state->stamp) > 0) {
        state->key = *key;
        state->stamp = version->stamp;
    }
    return true;
}

void timelines_note(struct cluster_node *dying)
{
    struct cluster *cluster = dying->cluster;
    struct store_walk walk = {.at = STAMP_MAX, .most = WALKED_MAX};
    struct noted_state state = {.stamp = STAMP_ZERO};
    struct rm_status status;
    if (!dying->base.up || !dying->base.manager || dying->rotten || sim_crashed(dying->base.env) ||
        (cluster->timelines && cluster->timelines->count == NOTED_MAX))
        return;
    rm_status(dying->base.manager, &status);
    ancestry_of_store(dying->base.store, &state.ancestry);
    if (!status.whole || !state.ancestry.count ||
        store_walk(dying->base.store, &walk, note_newest, &state) != OK || !state.stamp.time)
        return;
    if (!cluster->timelines)
        cluster->timelines = zalloc(sizeof *cluster->timelines);
    cluster->timelines->states[cluster->timelines->count++] = state;
}

/* The workload `set` removes no file, but programs beside it may. So does the end of a transaction
 * that has written its new files ahead, and then fails (U2 of core/replica/clients/spill.c). */
static bool removes(const struct run *run)
{
    const struct scenario *s = run->scenario;
    return s->workload != WORKLOAD_SET || s->acts > 1 ||
           scenario_option_number(s, "watchers-ms", 0) ||
           scenario_option_number(s, "savers-ms", 0) ||
           scenario_option_number(s, "lock-files-ms", 0);
}

static void inspect_state(struct run *run, const struct noted_state *state, struct store *store,
                          const struct ancestry *ancestry)
{
    struct object_version now;
    char text[64];
    if (store_get(store, state->key, STAMP_MAX, &now) != OK)
        return;
    const enum timeline_relation relation =
        timeline_compare((struct timeline_position){&state->ancestry, state->stamp.time},
                         (struct timeline_position){ancestry, store_last_stamp(store).time});
    const bool precedes = relation == TIMELINE_ANCESTOR || relation == TIMELINE_EQUAL;
    const bool forgotten = relation == TIMELINE_UNKNOWN && ancestry->count == ANCESTRY_MAX;
    const bool lost = now.present ? stamp_compare(now.stamp, state->stamp) < 0 : !removes(run);
    if (lost && precedes)
        run_broken(run, "timelines", "the lost state %s counts as an ancestor",
                   stamp_print(state->stamp, text, sizeof text));
    if (now.present && stamp_compare(now.stamp, state->stamp) == 0 && !precedes && !forgotten)
        run_broken(run, "timelines", "the kept state %s counts as no ancestor",
                   stamp_print(state->stamp, text, sizeof text));
}

void timelines_inspect(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster_primary(cluster);
    struct ancestry ancestry;
    if (!cluster->timelines || !primary || primary->rotten)
        return;
    ancestry_of_store(primary->base.store, &ancestry);
    for (uint32_t i = 0; i < cluster->timelines->count; i++)
        inspect_state(cluster_run(cluster), &cluster->timelines->states[i], primary->base.store,
                      &ancestry);
}

void timelines_end(struct cluster *cluster)
{
    free(cluster->timelines);
}
