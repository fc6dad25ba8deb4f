/* SPDX-License-Identifier: MIT
 *
 * hosting.c: see hosting.h.
 */
#include "core/cell/hosting.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/contract/effects.h"

#define REST_LEAST_NS (1000 * CELL_MS)
#define REST_MOST_NS  (60000 * CELL_MS)
#define SKIP_AFTER_NS (4 * REST_LEAST_NS) /* the rest after the third attempt */
#define RESTART_NS    (1000 * CELL_MS)
#define WHOLE_NS      (10000 * CELL_MS) /* one that has just come back may go again */

/* Bytes of the log: for replicas that are away, and while none is. */
#define KEEP_LOG   (UINT64_C(256) << 20)
#define KEEP_LEAST (UINT64_C(32) << 20)

bool hosting_is_due(const struct catalog *catalog, const struct cell_volume *volume)
{
    INVARIANT(!volume->host);
    return volume_names(volume, catalog->self) && !volume->record.deleted;
}

static void plan_opening(struct hosting *hosting, const struct guard_facts *replica,
                         bool is_witness)
{
    INVARIANT(hosting->recovery != RECOVER_SKIP_DAMAGE || hosting->may_skip_damage); /* HO3 */
    if (is_witness)
        hosting->small = hosting->fits = true;
    hosting->put_aside = hosting->damaged && (replica_may_be_replaced(replica, hosting->spared) ||
                                              MUTANT(damaged_member_replaced));
    hosting->is_redundant = !contract_is_lazy(replica->contract);
    hosting->spared = false; /* HO2 */
    hosting->whole_ns = 0;
}

enum hosting_action hosting_step(struct hosting *hosting, const struct plane *plane,
                                 const struct cell_volume *volume,
                                 const struct hosting_facts *facts)
{
    const struct guard_facts *replica = &facts->replica;
    INVARIANT(replica->record == &volume->record);
    if (replica->state == REPLICA_CLOSED && replica_is_to_open(replica) && !hosting->resting &&
        !facts->is_delayed) {
        plan_opening(hosting, replica, places_witness_here(&plane->catalog, volume));
        return HOSTING_OPEN;
    }
    if (replica->state != REPLICA_OPEN)
        return HOSTING_WAIT;
    INVARIANT(!hosting->damaged); /* HO2: a store that has opened is never put aside */
    if (!replica_is_wanted(replica) || facts->arrives ||
        (hosting->restart && plane_now(plane) >= hosting->restart_ns)) {
        hosting->restart = false;
        return HOSTING_STOP;
    }
    bool is_new = plane->catalog.known && volume->revision && !volume->view.number &&
                  !facts->has_view; /* HO4 */
    return is_new && volume->record.replicas[0] == replica->self ? HOSTING_FOUND : HOSTING_WAIT;
}

/* --- opening --- */

void hosting_request_rebuild(struct hosting *hosting)
{
    INVARIANT(!hosting->rest_ns); /* HO3 counts the attempts by it */
    hosting->may_skip_damage = true;
    hosting->recovery = RECOVER_REBUILD_SAFE;
}

void hosting_opened(struct hosting *hosting)
{
    INVARIANT(!hosting->resting); /* HO1 */
    hosting->rest_ns = 0;
    hosting->damaged = hosting->may_skip_damage = false;
    hosting->recovery = RECOVER_REPLAY;
}

bool hosting_open_failed(struct hosting *hosting, const struct contract *contract, enum err err)
{
    INVARIANT(err != OK && !hosting->resting);
    hosting->open_err = err;
    hosting->damaged = err == ERR_DAMAGED_RECORD || err == ERR_MISSING_SEGMENT ||
                       err == ERR_SHORT_SEGMENT || err == ERR_NOT_A_STORE;
    hosting->recovery = err == ERR_INDEX ? RECOVER_REBUILD : RECOVER_REPLAY;
    return err == ERR_DAMAGED_RECORD && !contract_is_lazy(contract) &&
           !contract_traits(contract)->byzantine;
}

uint64_t hosting_rest(struct hosting *hosting)
{
    hosting->rest_ns = hosting->rest_ns ? hosting->rest_ns * 2 : REST_LEAST_NS;
    if (hosting->rest_ns > REST_MOST_NS)
        hosting->rest_ns = REST_MOST_NS;
    hosting->resting = true;
    return hosting->rest_ns;
}

uint64_t hosting_retry(struct hosting *hosting, bool repaired)
{
    INVARIANT(hosting->open_err != OK && (!repaired || hosting->damaged));
    hosting->damaged &= !repaired;
    hosting->spared = false; /* HO2 */
    if (repaired)
        hosting->rest_ns = 0;
    uint64_t pause = hosting_rest(hosting);
    if (hosting->damaged && hosting->may_skip_damage && pause >= SKIP_AFTER_NS) /* HO3 */
        hosting->recovery =
            hosting->open_err == ERR_DAMAGED_RECORD ? RECOVER_SKIP_DAMAGE : RECOVER_REBUILD;
    return pause;
}

bool hosting_asks_primary(const struct hosting *hosting, const struct cell_volume *volume,
                          uint32_t self)
{
    INVARIANT(hosting->resting && !hosting->spared); /* HO2 */
    return hosting->damaged && contract_traits(&volume->contract)->quorum && volume->view.number &&
           volume->view.primary != self;
}

/* --- while it runs --- */

void hosting_restart(struct hosting *hosting)
{
    hosting->restart = true;
    hosting->restart_ns = 0;
}

static bool needs_reopening(const struct contract *running, const struct contract *current)
{
    return (contract_change_effects(running, current) & EFFECT_REPLICAS) ||
           (running->data == DATA_CHUNKS && current->data == DATA_LOG);
}

/* One replica restarts after another, the primary last, so that the volume serves all the time. */
void hosting_follow(struct hosting *hosting, const struct plane *plane,
                    const struct cell_volume *volume, const struct contract *running)
{
    const struct view *view = &volume->view;
    uint64_t turn = 0;
    if (!volume->sound || hosting->restart || !needs_reopening(running, &volume->contract))
        return;
    for (uint32_t i = 0; i < view->count; i++)
        if (view->members[i] != view->primary && view->members[i] < plane->catalog.self)
            turn++;
    if (view->primary == plane->catalog.self)
        turn = view->count;
    hosting->restart = true;
    hosting->restart_ns = plane_now(plane) + turn * (RESTART_NS + running->failover_ns);
}

void hosting_fit(struct hosting *hosting, const struct rm_status *status)
{
    bool witness = status->role == RM_WITNESS;
    if (!status->member || witness == hosting->small)
        return;
    hosting->small = witness;
    hosting->fits = true;
    hosting_restart(hosting);
}

uint64_t hosting_keep_log(struct hosting *hosting, const struct plane *plane,
                          const struct places_view *there, bool is_read, bool cleans)
{
    const struct cell_volume *volume = there->volume;
    const uint64_t now = plane_now(plane);
    bool all = volume->view.count == volume->record.replica_count && !there->away && !is_read;
    if (!all || !hosting->whole_ns)
        hosting->whole_ns = all ? now : 0;
    if (hosting->small || (all && cleans)) /* a witness gives nobody records */
        return 0;
    return all && now - hosting->whole_ns >= WHOLE_NS ? KEEP_LEAST : KEEP_LOG;
}
