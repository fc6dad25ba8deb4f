/* SPDX-License-Identifier: MIT
 *
 * balance.c: spreads primaries and replicas evenly over the nodes.
 *
 * Invariants
 *   BL1  A step goes to a node that has at least two fewer, so balancing ends.
 *   BL2  A volume that an administrator has placed stays (command.h, CM5). Its primary role only
 *        returns to the node that was chosen.
 *   BL3  Only a volume whose replicas have all been current in one view for a while is touched. A
 *        volume in use waits longer, because its clients lose their leases.
 *   BL4  A volume that keeps old versions is not balanced: another replica may lack them. Nor is
 *        any during an upgrade, because older nodes do not record an administrator's choice.
 *   BL5  Balancing moves at most one replica at a time from or to a node.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/assignment.h"
#include "core/cell/controllers.h"
#include "core/cell/enrolment.h"
#include "core/cell/transfer.h"

#define STEADY_NS    (10000 * CELL_MS)
#define BUSY_NS      (300000 * CELL_MS)
#define UNEVEN_NS    (60000 * CELL_MS) /* or `replace`, if that is longer */
#define SPACE_FACTOR 4u                /* the target keeps most of its free space */

/* BL3 */
static bool is_complete(const struct placement *p)
{
    return p->view.count == p->count && p->count == p->wanted;
}

static bool is_ready(const struct plane *plane, struct cell_volume *volume,
                     const struct places_view *there, const struct placement *p)
{
    uint64_t now = plane_now(plane);
    INVARIANT(volume->view.number != 0 && p->view.count <= volume->view.count);
    if (volume->balance.view != volume->view.number || !is_complete(p)) {
        volume->balance.view = volume->view.number;
        volume->balance.steady_ns = now;
        volume->balance.uneven_ns = 0;
    }
    if (volume->balance.requests != there->status.requests) {
        volume->balance.requests = there->status.requests;
        volume->balance.used_ns = now;
    }
    uint64_t steady = now - volume->balance.steady_ns;
    return steady >= BUSY_NS || (steady >= STEADY_NS && now - volume->balance.used_ns >= STEADY_NS);
}

/* BL4: a node of another version; 0: none. A node that has joined and never run has no release. */
static uint32_t upgrading_node(const struct catalog *catalog)
{
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct cell_node *node = &catalog->nodes[i];
        if (node->record.wire_version != wire_version() &&
            (node->alive_revision || !node_is_as_enrolled(&node->record)))
            return node->record.number;
    }
    return 0;
}

/* --- primaries --- */

static bool may_take_over(const struct plane *plane, const struct places_view *there, uint32_t node)
{
    const struct catalog *catalog = &plane->catalog;
    return node != catalog->self && volume_names(there->volume, node) &&
           places_is_current(there, node) && !places_is_witness(there, node) &&
           !places_is_full(there, node) &&
           places_may_lead(catalog, &there->volume->contract, node) &&
           !catalog_node(catalog, node)->record.leaving &&
           !assignment_unknown_ns(plane, there, node);
}

/* 0: the role stays. */
static uint32_t better_primary(const struct plane *plane, const struct places_view *there)
{
    const struct record_volume *record = &there->volume->record;
    uint32_t best = 0, own = catalog_load(&plane->catalog, plane->catalog.self).primaries;
    uint32_t fewest = own;
    for (uint32_t i = 0; i < record->replica_count; i++) {
        uint32_t led = catalog_load(&plane->catalog, record->replicas[i]).primaries;
        if (led < fewest && may_take_over(plane, there, record->replicas[i])) {
            best = record->replicas[i];
            fewest = led;
        }
    }
    return fewest + 2 <= own && !MUTANT(primaries_unbalanced) ? best : 0; /* BL1 */
}

static struct controller_step hand_over(struct plane *plane, struct cell_volume *volume,
                                        uint32_t to, const char *why)
{
    INVARIANT(view_has(&volume->view, to) && volume->contract.versions == VERSIONS_NONE);
    plane_log(plane, PLANE_INFO, "volume %s: the primary role goes to node %u, %s",
              volume->record.name, to, why);
    volume->balance.steady_ns = plane_now(plane); /* also if it fails */
    assignment_hand_over(plane, volume, to, SUCCESSOR_LACKS_VERSIONS);
    return step_acted();
}

/* --- replicas --- */

static const struct placement_node *node_in(const struct placement *p, uint32_t number)
{
    for (uint32_t i = 0; i < p->node_count; i++)
        if (p->nodes[i].number == number)
            return &p->nodes[i];
    return NULL;
}

static bool adds_to_rack(const struct placement *p, uint32_t from, const struct placement_node *to)
{
    for (uint32_t i = 0; to->rack && i < p->count; i++) {
        const struct placement_node *other = node_in(p, p->replicas[i]);
        if (other && other->number != from && other->rack == to->rack)
            return true;
    }
    return false;
}

static bool may_receive(const struct cell_volume *volume, const struct placement *p,
                        const struct placement_node *from, const struct placement_node *to)
{
    return to->alive && !to->leaving && to->available / SPACE_FACTOR >= p->room &&
           !volume_names(volume, to->number) && !adds_to_rack(p, from->number, to);
}

/* The move between the nodes whose loads differ most. Zero: none can begin now. *uneven: one could,
 * but for BL5. */
static struct replica_move better_place(const struct catalog *catalog,
                                        const struct cell_volume *volume, const struct placement *p,
                                        bool *uneven)
{
    struct replica_move best = {0};
    uint32_t gap = 1; /* BL1 */
    INVARIANT(p->count == volume->record.replica_count);
    for (uint32_t i = 0; i < p->count; i++) {
        const struct placement_node *from = node_in(p, p->replicas[i]);
        for (uint32_t k = 0; from && !from->named && !from->witness && k < p->node_count; k++) {
            const struct placement_node *to = &p->nodes[k];
            if (to->replicas + gap >= from->replicas || !may_receive(volume, p, from, to))
                continue;
            *uneven = true;
            if (catalog_load(catalog, from->number).moves ||
                catalog_load(catalog, to->number).moves)
                continue; /* BL5 */
            gap = from->replicas - to->replicas;
            best = (struct replica_move){.from = from->number, .to = to->number};
        }
    }
    return best;
}

static struct controller_step move_replica(struct plane *plane, struct cell_volume *volume,
                                           const struct placement *p,
                                           struct controller_step hindrance)
{
    uint64_t now = plane_now(plane), replace_ns = volume->contract.replace_ns;
    if (!replace_ns || p->count == GROUP_MAX)
        return step_idle();
    bool uneven = false;
    const struct replica_move move = better_place(&plane->catalog, volume, p, &uneven);
    if (hindrance.outcome == STEP_WAITS)
        return uneven ? hindrance : step_idle();
    if (!uneven || !volume->balance.uneven_ns)
        volume->balance.uneven_ns = uneven ? now : 0;
    if (!move.to ||
        now - volume->balance.uneven_ns < (replace_ns > UNEVEN_NS ? replace_ns : UNEVEN_NS))
        return uneven ? step_waits(AWAIT_CALM, 0) : step_idle();
    struct placement next = *p;
    INVARIANT(!volume->record.move.to && volume_names(volume, move.from));
    INVARIANT(!catalog_load(&plane->catalog, move.to).moves); /* BL5 */
    next.replicas[next.count++] = move.to;
    INVARIANT(catalog_load(&plane->catalog, move.to).replicas + 2 <=
              catalog_load(&plane->catalog, move.from).replicas); /* BL1 */
    plane_log(plane, PLANE_INFO, "volume %s: a replica moves from node %u to node %u, for balance",
              volume->record.name, move.from, move.to);
    assignment_change(plane, volume, &next, &move);
    return step_acted();
}

/* What a step would have to wait for; idle: nothing. */
static struct controller_step hindrance_of(const struct catalog *catalog, bool may_begin)
{
    const uint32_t upgrading = upgrading_node(catalog);
    if (upgrading) /* BL4 */
        return step_waits(AWAIT_UPGRADE, upgrading);
    return may_begin ? step_idle() : step_waits(AWAIT_CALM, 0);
}

struct controller_step balance_step(struct plane *plane, struct cell_volume *volume,
                                    const struct places_view *there, const struct placement *p,
                                    bool may_begin)
{
    const struct catalog *catalog = &plane->catalog;
    const uint8_t *uuid = volume->record.identity.uuid;
    const enum export_state export = export_state(catalog, uuid);
    const bool ready = is_ready(plane, volume, there, p);
    char key[REGISTRY_KEY_MAX + 1];
    if (!is_complete(p) || contract_traits(&volume->contract)->lacks[FEATURE_MOVE] ||
        volume->contract.versions != VERSIONS_NONE || /* BL4 */
        (export != EXPORT_NONE && export != EXPORT_STANDBY))
        return step_idle();
    const struct controller_step hindrance = hindrance_of(catalog, ready && may_begin);
    const struct key_entry *choice = catalog_key(catalog, record_key_uuid(key, "chosen", uuid));
    const bool is_chosen = choice->revision && !MUTANT(choice_ignored); /* BL2 */
    const uint32_t to = is_chosen ? (uint32_t)strtoul((const char *)choice->value.data, NULL, 10)
                                  : better_primary(plane, there);
    if (!may_take_over(plane, there, to))
        return is_chosen ? step_idle() : move_replica(plane, volume, p, hindrance);
    if (hindrance.outcome == STEP_WAITS)
        return hindrance;
    return hand_over(plane, volume, to, is_chosen ? "as an administrator chose" : "for balance");
}
