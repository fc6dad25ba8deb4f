/* SPDX-License-Identifier: MIT
 *
 * assignment.c: the replicas of a volume follow its contract: at the node of its primary, one step
 * at a time, by placement.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/contract/traits.h"
#include "core/membership/move.h"
#include "io/json.h"
#include "node/cell/health/home_disk.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/edit.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/places.h"
#include "node/cell/volumes/relocate.h"

/* --- who is away, since when --- */

static void forget_away(struct cell_volume *volume, uint32_t at)
{
    volume->away[at] = volume->away[--volume->away_count];
}

static bool known_away(const struct cell_volume *volume, uint32_t node, uint64_t *since_ns)
{
    for (uint32_t i = 0; i < volume->away_count; i++)
        if (volume->away[i].node == node) {
            *since_ns = volume->away[i].since_ns;
            return true;
        }
    return false;
}

/* The target of a move may take longer than `replace` to copy the volume. */
static bool is_present(const struct cell *cell, const struct places_view *there, uint32_t node)
{
    return places_there(there, node) ||
           (node == there->volume->record.move.to && node_alive(cell, node));
}

static void note_away(struct cell *cell, struct cell_volume *volume,
                      const struct places_view *there)
{
    uint64_t since;
    for (uint32_t i = volume->away_count; i-- > 0;)
        if (is_present(cell, there, volume->away[i].node) ||
            !volume_names(volume, volume->away[i].node))
            forget_away(volume, i);
    for (uint32_t i = 0; volume->view.number && i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (!is_present(cell, there, node) && !known_away(volume, node, &since) &&
            volume->away_count < GROUP_MAX)
            volume->away[volume->away_count++] = (struct cell_away){node, cell_now(cell)};
    }
}

/* --- the step --- */

struct assignment {
    struct edit edit;
    uint8_t uuid[16];
    uint64_t revision; /* of the record that the step was taken from */
    uint32_t count, replicas[GROUP_MAX];
    struct replica_move move;
};

static enum err assignment_make(struct edit *edit)
{
    struct assignment *assignment = (struct assignment *)edit;
    struct cell_volume *volume = volume_of(edit->cell, assignment->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || volume->revision != assignment->revision)
        return OK; /* something else has changed: the next tick looks anew */
    struct record_volume record = volume->record;
    record.replica_count = assignment->count;
    memcpy(record.replicas, assignment->replicas, sizeof *record.replicas * assignment->count);
    record.move = assignment->move;
    record_key_uuid(key, "volume", assignment->uuid);
    edit_expect(edit, key, volume->revision);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    return OK;
}

static void assigned(struct edit *edit, enum err err)
{
    struct assignment *assignment = (struct assignment *)edit;
    struct cell_volume *volume = volume_of(edit->cell, assignment->uuid);
    if (volume)
        volume->moving = false;
    if (err != OK && err != ERR_CONFLICT && volume)
        journal_error("volume %s: cannot change its replicas: %s", volume->record.name,
                      err_text(err));
    free(assignment);
}

static void change(struct cell *cell, struct cell_volume *volume, const struct placement *p,
                   const struct replica_move *move)
{
    struct assignment *assignment = edit_new(sizeof *assignment, cell, assignment_make, assigned);
    memcpy(assignment->uuid, volume->record.identity.uuid, sizeof assignment->uuid);
    assignment->revision = volume->revision;
    assignment->count = p->count;
    assignment->move = *move;
    memcpy(assignment->replicas, p->replicas, sizeof *p->replicas * p->count);
    for (uint32_t i = 0; i < p->count; i++)
        if (!volume_names(volume, p->replicas[i]))
            journal("volume %s: node %u gets a replica", volume->record.name, p->replicas[i]);
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        bool stays = false;
        for (uint32_t k = 0; k < p->count; k++)
            stays = stays || p->replicas[k] == volume->record.replicas[i];
        if (!stays)
            journal("volume %s: the replica of node %u is removed", volume->record.name,
                    volume->record.replicas[i]);
    }
    if (volume->record.move.to && !move->to)
        journal("volume %s: the move from node %u to node %u ends", volume->record.name,
                volume->record.move.from, volume->record.move.to);
    volume->moving = true;
    edit_begin(&assignment->edit);
}

/* --- the primary's part goes elsewhere first --- */

struct handing {
    struct cell *cell;
    uint8_t uuid[16];
};

static void handed_over(void *ctx, enum err err)
{
    struct handing *handing = ctx;
    struct cell_volume *volume = volume_of(handing->cell, handing->uuid);
    if (volume)
        volume->moving = false;
    if (volume && err != OK && err != ERR_HELD)
        journal_error("volume %s: cannot hand over the primary role: %s", volume->record.name,
                      err_text(err));
    free(handing);
}

static void hand_over(struct cell *cell, struct cell_volume *volume, uint32_t to)
{
    struct handing *handing = zalloc(sizeof *handing);
    handing->cell = cell;
    memcpy(handing->uuid, volume->record.identity.uuid, sizeof handing->uuid);
    volume->moving = true;
    host_hand_over(volume->host, to, SUCCESSOR_LACKS_VERSIONS, handed_over, handing);
}

static bool is_overdue(const struct cell *cell, const struct cell_volume *volume)
{
    json_t *blocked = blockers_json(cell, volume);
    bool overdue = json_get_true(blocked, "overdue");
    if (overdue)
        journal("volume %s: its move is given up; it has waited too long for %s",
                volume->record.name, json_get_string(blocked, "text"));
    json_decref(blocked);
    return overdue;
}

static uint32_t lost_ones(const struct cell *cell, const struct cell_volume *volume)
{
    uint32_t lost = 0;
    uint64_t since, limit = volume->contract.replace_ns;
    for (uint32_t i = 0; limit && i < volume->record.replica_count; i++)
        if (known_away(volume, volume->record.replicas[i], &since) &&
            cell_now(cell) - since > limit)
            lost |= 1u << i;
    return lost;
}

/* Who is away is none of the view that placement goes by. */
static struct view view_of_those_there(const struct places_view *there)
{
    struct view view = there->status.view;
    for (uint32_t i = there->status.view.count; i-- > 0;)
        if (!places_there(there, there->status.view.members[i]))
            view_remove(&view, there->status.view.members[i]);
    return view;
}

static void step(struct cell *cell, struct cell_volume *volume, const struct places_view *there)
{
    struct placement_node nodes[CELL_NODES_MAX];
    const struct rm_status *status = &there->status;
    struct store_status store;
    store_status(host_store(volume), &store);
    if (contract_traits(&volume->contract)->byzantine)
        return; /* they are who they were in the beginning */
    if (!status->leads || !status->serves || status->view.number != volume->view.number ||
        volume->moving)
        return;
    uint32_t count = nodes_for_placement(cell, &volume->contract, nodes);
    for (uint32_t i = 0; i < count; i++) {
        nodes[i].witness = places_is_witness(there, nodes[i].number);
        if (nodes[i].witness && volume->contract.witness[0] && !nodes[i].named)
            nodes[i].leaving = true; /* the contract names another witness now */
    }
    uint32_t wanted = placement_keep(&volume->on, nodes, count, volume->contract.replicas);
    struct placement p = {.nodes = nodes,
                          .node_count = count,
                          .wanted = wanted,
                          .room = store.live_bytes + ASSIGNMENT_ROOM_EXTRA,
                          .view = view_of_those_there(there),
                          .lost = lost_ones(cell, volume),
                          .count = volume->record.replica_count};
    memcpy(p.replicas, volume->record.replicas, sizeof p.replicas);
    struct replica_move move = volume->record.move;
    if (move.to && !move.cancelled && is_overdue(cell, volume))
        move.cancelled = true;
    enum placement_step next = move.to ? move_next(&p, nodes, &move) : placement_next(&p);
    if (next == PLACEMENT_CHANGE)
        change(cell, volume, &p, &move);
    else if (next == PLACEMENT_HAND_OVER &&
             (p.to != move.to || !relocate_unannounced_ns(cell, there)))
        hand_over(cell, volume, p.to);
}

/* The first replica founds a volume. If its disk has turned out to refuse writes, another must. */
static void replace_founder(struct cell *cell, struct cell_volume *volume)
{
    struct placement p = {.count = volume->record.replica_count};
    if (volume->view.number || !volume->revision || !volume->sound || volume->moving ||
        !cell->views_known || !node_read_only(cell, volume->record.replicas[0]) ||
        !leads_cell(cell))
        return;
    for (uint32_t i = 0; i < p.count; i++)
        if (!cell_node(cell, volume->record.replicas[i]))
            return;
    memcpy(p.replicas, volume->record.replicas, sizeof p.replicas);
    places_founder_first(cell, &volume->contract, &p);
    if (p.replicas[0] != volume->record.replicas[0])
        change(cell, volume, &p, &volume->record.move);
}

void assignment_tick(struct cell *cell)
{
    for (struct cell_volume *v = cell->volumes; v; v = v->next) {
        struct places_view there;
        places_look(cell, v, &there);
        note_away(cell, v, &there);
        replace_founder(cell, v);
        if (there.known && v->revision && v->sound && !v->record.deleted && cell->nodes_known &&
            cell->alive_known && cell->volumes_known && cell->views_known && cell->on_known &&
            places_known(cell, &v->contract))
            step(cell, v, &there);
    }
}
