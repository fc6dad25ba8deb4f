/* SPDX-License-Identifier: MIT
 *
 * relocate.c: see relocate.h.
 *
 * Invariants
 *   RL1  A volume has at most one move. Asking for the same move again changes nothing.
 *   RL2  A move is recorded only if it passes every check against the record that it replaces.
 */
#include "node/cell/volumes/relocate.h"

#include <stdlib.h>
#include <string.h>

#include "core/contract/traits.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/edit.h"
#include "node/cell/volumes/blockers.h"

#define ANNOUNCE_NS INT64_C(70000000000) /* FOLLOW_NS of node/client/location.c, and a margin */

static const char *name_of(struct cell *cell, uint32_t node)
{
    const struct cell_node *row = cell_node(cell, node);
    return row ? row->record.name : "a node that has left";
}

uint64_t relocate_unannounced_ns(struct cell *cell, const struct places_view *view)
{
    const struct cell_volume *volume = view->volume;
    const struct replica_move *move = &volume->record.move;
    const struct cell_node *to = cell_node(cell, move->to);
    bool unused = places_knows(view) && volume->contract.server == SERVER_STATEFUL &&
                  view->status.sessions == 0;
    bool leads =
        volume->view.primary != move->to && (move->primary || volume->view.primary == move->from);
    if (!to || !leads || unused || to->record.joined < volume->record.created)
        return 0;
    int64_t age = cell_wall(cell) - to->record.joined; /* negative if the clocks differ */
    return age > -ANNOUNCE_NS && age < ANNOUNCE_NS ? (uint64_t)(ANNOUNCE_NS - age) : 0;
}

/* --- the report --- */

static bool is_full(const struct places_view *view, uint32_t node)
{
    for (uint32_t i = 0; i < view->status.full_count; i++)
        if (view->status.full[i] == node)
            return true;
    return false;
}

/* The node without which the move cannot go on; 0: none. */
static uint32_t awaited(const struct cell *cell, const struct places_view *view)
{
    const struct record_volume *record = &view->volume->record;
    uint32_t complete = 0, absent = 0;
    uint32_t primary = view->volume->view.primary, to = record->move.to;
    if (cell->alive_known && !node_alive(cell, primary))
        return primary;
    if (!places_there(view, to))
        return (cell->alive_known && !node_alive(cell, to)) || is_full(view, to) ? to : 0;
    for (uint32_t i = 0; i < record->replica_count; i++) {
        uint32_t node = record->replicas[i];
        if (node == record->move.from)
            continue;
        complete += places_there(view, node);
        absent = places_there(view, node) ? absent : node;
    }
    return complete < view->volume->contract.replicas ? absent : 0;
}

static void add_progress(const struct places_view *view, json_t *json)
{
    for (uint32_t i = 0; places_knows(view) && i < view->status.peer_count; i++) {
        const struct rm_peer *peer = &view->status.peers[i];
        if (peer->node != view->volume->record.move.to || !peer->joining)
            continue;
        /* Changes made meanwhile are sent too, so more than the volume's size may travel. */
        uint64_t size = store_live_bytes(host_store(view->volume)), done = peer->repaired_bytes;
        json_object_set_new(json, "bytes", json_number(done));
        json_object_set_new(json, "total_bytes", json_number(size > done ? size : done));
        if (done && size > done) {
            double left_ns = (double)peer->repair_ns * (double)(size - done) / (double)done;
            json_object_set_new(json, "left_ms", json_number((uint64_t)(left_ns / CELL_MS)));
        }
    }
}

static json_t *move_json(struct cell *cell, const struct replica_move *move, const char *phase)
{
    INVARIANT(move->to != 0);
    return json_pack("{s:s, s:s, s:s}", "from", name_of(cell, move->from), "to",
                     name_of(cell, move->to), "phase", move->cancelled ? "cancelling" : phase);
}

void relocate_report(struct cell *cell, const struct places_view *view, json_t *report)
{
    const struct cell_volume *volume = view->volume;
    const struct replica_move *move = &volume->record.move;
    json_object_set_new(report, "revision", json_number(volume->revision));
    json_t *blocked = places_knows(view) ? blockers_json(cell, volume) : NULL;
    const json_t *blocker = json_array_get(json_object_get(blocked, "machines"), 0);
    if (blocked)
        json_object_set_new(report, "blocked", blocked);
    if (!move->to || volume->record.deleted)
        return;
    uint32_t waits_for = move->cancelled ? 0 : awaited(cell, view);
    uint64_t unannounced =
        places_there(view, move->to) && !move->cancelled ? relocate_unannounced_ns(cell, view) : 0;
    json_t *json = move_json(cell, move,
                             waits_for || blocker              ? "waiting"
                             : !volume_names(volume, move->to) ? "starting"
                             : unannounced                     ? "announcing"
                             : places_there(view, move->to)    ? "switching"
                                                               : "copying");
    if (waits_for)
        json_object_set_new(json, "waits_for", json_string(name_of(cell, waits_for)));
    else if (blocker)
        json_object_set_new(json, "waits_for", json_string(json_get_string(blocked, "text")));
    else if (unannounced)
        json_object_set_new(json, "left_ms", json_number(unannounced / CELL_MS));
    else if (!move->cancelled)
        add_progress(view, json);
    json_object_set_new(report, "move", json);
}

/* --- the checks --- */

struct relocation {
    struct edit edit; /* comes first */
    struct ask *ask;
    uint8_t uuid[16];
    struct replica_move move, recorded; /* as asked for; as written */
    uint64_t size;                      /* of the volume, as its primary said */
    struct store_error why;
};

static enum err check_source(struct cell *cell, const struct cell_volume *volume, uint32_t from,
                             struct store_error *why)
{
    const char *name = volume->record.name, *node = name_of(cell, from);
    struct places_view view;
    places_look(cell, volume, &view);
    if (!volume_names(volume, from))
        return err_say(why, ERR_INVAL, "Node %s has no replica of '%s'. See: pactfs volume show %s",
                       node, name, name);
    if (places_is_witness(&view, from))
        return err_say(why, ERR_INVAL,
                       "Node %s is a witness of '%s', and has no data to move. To replace it, name "
                       "the nodes: pactfs volume set %s --on NODE,NODE...",
                       node, name, name);
    if (contract_mentions(&volume->contract, node))
        return err_say(why, ERR_CONTRACT,
                       "The contract of '%s' gives votes to %s by name, so that replica stays. "
                       "Move another one, with --from.",
                       name, node);
    return OK;
}

static enum err check_target(struct cell *cell, const struct cell_volume *volume, uint32_t to,
                             struct store_error *why)
{
    const struct cell_node *row = cell_node(cell, to);
    const char *name = volume->record.name, *node = name_of(cell, to);
    if (volume_names(volume, to))
        return err_say(why, ERR_EXIST,
                       "Node %s has a replica of '%s' already. Name a node that has none; or, "
                       "without --from, make it the primary: pactfs volume move %s %s",
                       node, name, name, node);
    if (!row || row->record.leaving)
        return err_say(why, ERR_INVAL, "Node %s is leaving the cell. Name another node.", node);
    if (!node_alive(cell, to))
        return err_say(why, ERR_UNREACHABLE,
                       "Node %s is not running. Start it, or name another node.", node);
    if (!placement_allows(&volume->on, to))
        return err_say(why, ERR_CONTRACT,
                       "The replicas of '%s' are pinned to other nodes than %s. Unpin them first: "
                       "pactfs volume set %s --on any",
                       name, node, name);
    if (replicas_of(cell, to) >= CELL_HOSTS_MAX)
        return err_say(why, ERR_LIMIT,
                       "Node %s has %u replicas, which is the maximum. Name another node.", node,
                       CELL_HOSTS_MAX);
    return OK;
}

/* Any replica may become the primary during the move. */
static enum err check_versions(const struct cell *cell, const struct cell_volume *volume,
                               uint32_t to, struct store_error *why)
{
    for (uint32_t i = 0; i < cell->node_count; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        if ((node->number == to || volume_names(volume, node->number)) &&
            (wire_require(node->wire_version, WIRE_FEATURE_REPLICA_MOVE, node->name, why) != OK ||
             wire_require(node->wire_version, wire_record_feature(&volume->contract), node->name,
                          why) != OK))
            return ERR_NOTSUP;
    }
    return OK;
}

static enum err check_count(const struct cell_volume *volume, struct store_error *why)
{
    const struct record_volume *record = &volume->record;
    uint32_t wanted = volume->contract.replicas;
    if (record->replica_count < wanted)
        return err_say(why, ERR_NO_VIEW,
                       "'%s' has only %u of its %u replicas, so none can move. Start or add "
                       "nodes; see: pactfs volume show %s",
                       record->name, record->replica_count, wanted, record->name);
    if (record->replica_count == GROUP_MAX)
        return err_say(why, ERR_LIMIT,
                       "'%s' has %u replicas, which is the maximum, and a move needs one more "
                       "for a while. Lower the number first: pactfs volume set %s replicas=%u",
                       record->name, GROUP_MAX, record->name, GROUP_MAX - 1);
    return OK;
}

static enum err check_space(struct relocation *r, const struct cell_volume *volume)
{
    const struct cell_node *row = cell_node(r->edit.cell, r->move.to);
    uint64_t available = row->total ? row->available : row->record.disk_available;
    uint64_t needed = r->size + ASSIGNMENT_ROOM_EXTRA;
    if (available >= needed)
        return OK;
    return err_say(&r->why, ERR_NOSPC,
                   "Node %s has %llu MiB free, and a replica of '%s' needs %llu MiB. Free some "
                   "space there, which the cell notices within a minute, or name another node.",
                   row->record.name, (unsigned long long)(available >> 20), volume->record.name,
                   (unsigned long long)(needed >> 20));
}

static enum err check(struct relocation *r, const struct cell_volume *volume)
{
    struct cell *cell = r->edit.cell;
    const struct replica_move *other = &volume->record.move;
    if (other->to) /* RL1 */
        return err_say(&r->why, ERR_BUSY,
                       "'%s' is moving from %s to %s. Wait for the end of that move, or: pactfs "
                       "volume move %s --cancel",
                       volume->record.name, name_of(cell, other->from), name_of(cell, other->to),
                       volume->record.name);
    enum err err = check_target(cell, volume, r->move.to, &r->why);
    if (err == OK)
        err = check_source(cell, volume, r->move.from, &r->why);
    if (err == OK)
        err = check_versions(cell, volume, r->move.to, &r->why);
    if (err == OK)
        err = check_count(volume, &r->why);
    return err == OK ? check_space(r, volume) : err;
}

/* --- the request --- */

static bool is_recorded(const struct relocation *r, const struct replica_move *move)
{
    return move->to == r->move.to && !move->cancelled &&
           (r->move.primary || move->from == r->move.from);
}

static enum err relocation_make(struct edit *edit)
{
    struct relocation *r = (struct relocation *)edit;
    const struct cell_volume *volume = volume_of(edit->cell, r->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    r->why.text[0] = '\0';
    if (!volume || !volume->revision || volume->record.deleted)
        return err_say(&r->why, ERR_NO_VOLUME, "The volume is deleted.");
    struct record_volume record = volume->record;
    edit_expect(edit, record_key_uuid(key, "volume", r->uuid), volume->revision); /* RL2 */
    enum err err = OK;
    if (r->move.cancelled && !record.move.to)
        err = err_say(&r->why, ERR_NOENT, "'%s' is not moving. See: pactfs volume show %s",
                      record.name, record.name);
    else if (r->move.cancelled)
        record.move.cancelled = true;
    else if (!is_recorded(r, &record.move) && (err = check(r, volume)) == OK)
        record.move = r->move;
    if (err != OK)
        return err;
    INVARIANT(record.move.to && record.move.from != record.move.to);
    r->recorded = record.move;
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    return OK;
}

static void relocation_done(struct edit *edit, enum err err)
{
    struct relocation *r = (struct relocation *)edit;
    if (err == OK)
        ask_finish(r->ask,
                   json_pack("{s:b, s:o, s:o}", "ok", 1, "revision", json_number(edit->revision),
                             "move", move_json(edit->cell, &r->recorded, "starting")));
    else if (r->why.text[0])
        ask_fail(r->ask, err, "%s", r->why.text);
    else
        ask_fail_registry(r->ask, err);
    free(r);
}

static void primary_answered(void *ctx, enum err err, json_t *answer)
{
    struct relocation *r = ctx;
    const struct cell_volume *volume = volume_of(r->edit.cell, r->uuid);
    bool serves = err == OK && json_get_true(answer, "serves");
    if (serves)
        r->size = (uint64_t)json_get_integer(answer, "live_bytes");
    if (serves || !volume || volume->record.move.to) {
        edit_begin(&r->edit);
        return;
    }
    relocation_done(&r->edit, err_say(&r->why, ERR_NO_VIEW,
                                      "No primary of '%s' answers, so there is nothing to copy "
                                      "from. See: pactfs volume show %s",
                                      volume->record.name, volume->record.name));
}

/* False: the question was failed. */
static bool read_move(struct ask *ask, const struct cell_volume *volume, struct replica_move *move)
{
    bool named = json_object_get(ask->json, "from") != NULL;
    const struct cell_node *to = ask_node(ask, "to");
    const struct cell_node *from = to && named ? ask_node(ask, "from") : NULL;
    if (!to || (named && !from))
        return false;
    *move = (struct replica_move){.from = from ? from->record.number : volume->view.primary,
                                  .to = to->record.number,
                                  .primary = !named};
    return true;
}

static bool is_movable(struct ask *ask, const struct cell_volume *volume)
{
    const char *name = volume->record.name;
    struct store_error why;
    if (volume->record.deleted)
        ask_fail(ask, ERR_NO_VOLUME, "'%s' is deleted. To restore it: pactfs volume restore %s",
                 name, name);
    else if (!volume->sound)
        ask_fail(ask, ERR_NOTSUP, "A newer version of PactFS wrote the contract of '%s'.", name);
    else if (contract_offers(&volume->contract, FEATURE_MOVE, name, &why) != OK)
        ask_fail(ask, ERR_NOTSUP,
                 "%s. To move a replica to another node: pactfs volume set %s --on NODES", why.text,
                 name);
    else if (!volume->view.number)
        ask_fail(ask, ERR_NO_VIEW, "No node serves '%s' yet. See: pactfs volume show %s", name,
                 name);
    else
        return true;
    return false;
}

void request_volume_relocate(struct ask *ask)
{
    struct replica_move move = {.cancelled = json_get_true(ask->json, "cancel")};
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume || !is_movable(ask, volume) || (!move.cancelled && !read_move(ask, volume, &move)))
        return;
    struct relocation *r = edit_new_awaited(sizeof *r, ask->cell, relocation_make, relocation_done);
    r->ask = ask;
    r->move = move;
    r->edit.dry_run = ask->dry_run;
    memcpy(r->uuid, volume->record.identity.uuid, sizeof r->uuid);
    if (move.cancelled)
        edit_begin(&r->edit);
    else
        call_volume_state(ask->cell, volume->view.primary, r->uuid,
                          &(struct call_options){
                              .timeout_ms = CELL_ANSWER_MS, .done = primary_answered, .ctx = r});
}
