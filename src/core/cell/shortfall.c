/* SPDX-License-Identifier: MIT
 *
 * shortfall.c: why placement takes no step for a volume whose replicas do not follow its contract.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/controllers.h"

struct controller_step shortfall_of_replica(const struct plane *plane,
                                            const struct places_view *there, uint32_t node)
{
    const struct contract *contract = &there->volume->contract;
    const struct rm_peer *peer = places_peer(there, node);
    if (!catalog_alive(&plane->catalog, node))
        return step_waits(AWAIT_NODE_DOWN, node);
    if (places_is_full(there, node) || catalog_node(&plane->catalog, node)->read_only)
        return step_waits(AWAIT_DISK, node);
    if (!peer || peer->heard_ns > contract->failover_ns + PLANE_TICK_NS)
        return step_waits(AWAIT_REPLICA, node);
    struct controller_step step = step_waits(AWAIT_COPY, node);
    /* Lazy replicas copy from any peer, so the primary sees only that they keep asking. */
    step.wait.progress = contract_is_lazy(contract) && peer->joining
                             ? plane_now(plane)
                             : peer->repaired_bytes + peer->repaired_objects;
    return step;
}

/* --- spares --- */

/* Why a node is no spare. The last is the easiest to remedy, and so is the one to report. */
enum hindrance { HAS_REPLICA_OR_LEAVES, NOT_PINNED, IS_DOWN, IS_OLD, HAS_NO_SLOT, HAS_NO_SPACE };

static enum hindrance hindrance_of(const struct catalog *catalog, const struct cell_volume *volume,
                                   const struct placement_node *node, uint32_t leaver)
{
    if (volume_names(volume, node->number) || node->number == leaver ||
        catalog_node(catalog, node->number)->record.leaving)
        return HAS_REPLICA_OR_LEAVES;
    if (node->leaving)
        return node->alive ? NOT_PINNED : HAS_REPLICA_OR_LEAVES;
    if (!node->alive)
        return catalog_alive(catalog, node->number) ? IS_OLD : IS_DOWN;
    if (node->full)
        return HAS_NO_SLOT;
    return MUTANT(wait_misses_space) ? HAS_REPLICA_OR_LEAVES : HAS_NO_SPACE;
}

struct controller_step shortfall_of_spares(const struct plane *plane,
                                           const struct cell_volume *volume,
                                           const struct placement *p, uint32_t leaver)
{
    static const enum awaited causes[] = {
        [HAS_REPLICA_OR_LEAVES] = AWAIT_NODES, [NOT_PINNED] = AWAIT_PINS,
        [IS_DOWN] = AWAIT_NODE_DOWN,           [IS_OLD] = AWAIT_UPGRADE,
        [HAS_NO_SLOT] = AWAIT_SLOTS,           [HAS_NO_SPACE] = AWAIT_SPACE};
    enum hindrance least = HAS_REPLICA_OR_LEAVES;
    const struct placement_node *best = NULL;
    INVARIANT(!placement_spare(p));
    for (const struct placement_node *node = p->nodes; node < p->nodes + p->node_count; node++) {
        const enum hindrance hindrance = hindrance_of(&plane->catalog, volume, node, leaver);
        if (!best || hindrance > least ||
            (hindrance == least && node->available > best->available)) {
            least = hindrance;
            best = node;
        }
    }
    struct controller_step step =
        step_waits(causes[least], best && awaited_blames(causes[least]) ? best->number : 0);
    step.wait.bytes = p->room;
    return step;
}

/* --- the volume --- */

static bool stays(const struct placement *p, uint32_t number)
{
    for (uint32_t i = 0; i < p->node_count; i++)
        if (p->nodes[i].number == number)
            return !p->nodes[i].leaving;
    return false;
}

uint32_t shortfall_staying(const struct placement *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++)
        count += stays(p, p->replicas[i]);
    return count;
}

/* A replica that is lost also waits for a spare, which matters if the cell has one in sight. */
static struct controller_step of_absent(const struct plane *plane, const struct places_view *there,
                                        const struct placement *p, uint32_t at)
{
    if (p->lost >> at & 1 && !placement_spare(p)) {
        const struct controller_step spare = shortfall_of_spares(plane, there->volume, p, 0);
        if (spare.wait.cause != AWAIT_NODES && spare.wait.cause != AWAIT_NODE_DOWN)
            return spare;
    }
    return shortfall_of_replica(plane, there, p->replicas[at]);
}

struct controller_step shortfall_of(const struct plane *plane, const struct places_view *there,
                                    const struct placement *p)
{
    const uint32_t target = there->volume->record.move.to, staying = shortfall_staying(p);
    struct controller_step copy = step_idle();
    if (target && !view_has(&p->view, target))
        return shortfall_of_replica(plane, there, target);
    if (staying < p->wanted)
        return placement_spare(p) ? step_waits(AWAIT_GROUP, 0)
                                  : shortfall_of_spares(plane, there->volume, p, 0);
    for (uint32_t i = 0; i < p->count; i++) {
        if (!stays(p, p->replicas[i]) || view_has(&p->view, p->replicas[i]))
            continue;
        const struct controller_step absent = of_absent(plane, there, p, i);
        if (absent.wait.cause != AWAIT_COPY)
            return absent;
        const uint64_t others = copy.wait.progress;
        copy = absent;
        copy.wait.progress += others;
    }
    if (copy.outcome == STEP_WAITS)
        return copy;
    return staying < p->count ? step_waits(AWAIT_SUCCESSOR, 0) : step_idle();
}
