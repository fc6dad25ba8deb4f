/* SPDX-License-Identifier: MIT
 *
 * assignment.c: see assignment.h.
 */
#include "core/cell/assignment.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/controllers.h"
#include "core/cell/edit.h"

#define ANNOUNCE_NS INT64_C(70000000000)   /* FOLLOW_NS of node/client/location.c, and a margin */
#define DEADLINE_NS UINT64_C(600000000000) /* with replace = never */

/* --- replicas that are away --- */

static struct cell_away *away_of(struct cell_volume *volume, uint32_t node)
{
    for (uint32_t i = 0; i < volume->away_count; i++)
        if (volume->away[i].node == node)
            return &volume->away[i];
    return NULL;
}

static bool is_present(const struct catalog *catalog, const struct places_view *there,
                       uint32_t node)
{
    return places_there(there, node) ||
           (node == there->volume->record.move.to && catalog_alive(catalog, node));
}

/* AS1. Lazy replicas copy from any peer, so the primary sees only that they keep asking. */
static bool makes_progress(const struct catalog *catalog, const struct places_view *there,
                           struct cell_away *away)
{
    const struct rm_peer *peer = places_peer(there, away->node);
    if (!places_knows(there))
        return catalog_alive(catalog, away->node);
    if (!peer || !peer->joining || places_is_full(there, away->node))
        return false;
    INVARIANT(!places_there(there, away->node));
    uint64_t before = away->copied;
    away->copied = peer->repaired_bytes + peer->repaired_objects;
    if (contract_is_lazy(&there->volume->contract))
        return peer->heard_ns <= there->volume->contract.failover_ns + PLANE_TICK_NS;
    return away->copied > before;
}

static void note_away(const struct plane *plane, struct cell_volume *volume,
                      const struct places_view *there)
{
    const struct catalog *catalog = &plane->catalog;
    uint64_t now = plane_now(plane);
    for (uint32_t i = volume->away_count; i-- > 0;)
        if (is_present(catalog, there, volume->away[i].node) ||
            !volume_names(volume, volume->away[i].node))
            volume->away[i] = volume->away[--volume->away_count];
    for (uint32_t i = 0; volume->view.number && i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (!is_present(catalog, there, node) && !away_of(volume, node))
            volume->away[volume->away_count++] =
                (struct cell_away){.node = node, .since_ns = now, .stalled_ns = now};
        INVARIANT(volume->away_count <= volume->record.replica_count);
    }
    for (uint32_t i = 0; i < volume->away_count; i++)
        if (makes_progress(catalog, there, &volume->away[i]) && !MUTANT(repair_abandoned))
            volume->away[i].stalled_ns = now;
}

static uint32_t lost_ones(const struct plane *plane, struct cell_volume *volume)
{
    uint32_t lost = 0;
    uint64_t limit = volume->contract.replace_ns;
    for (uint32_t i = 0; limit && i < volume->record.replica_count; i++) {
        const struct cell_away *away = away_of(volume, volume->record.replicas[i]);
        INVARIANT(!away || away->stalled_ns >= away->since_ns);
        if (away && plane_now(plane) - away->stalled_ns > limit) /* AS1 */
            lost |= 1u << i;
    }
    return lost;
}

/* --- the deadline of a move --- */

static void note_move(const struct plane *plane, struct cell_volume *volume,
                      const struct replica_move *move)
{
    if (!move->to || move->cancelled)
        volume->move_seen_ns = 0;
    else if (!volume->move_seen_ns)
        volume->move_seen_ns = plane_now(plane);
}

uint64_t assignment_deadline_ns(const struct contract *contract)
{
    return contract->replace_ns ? contract->replace_ns : DEADLINE_NS;
}

uint64_t assignment_move_age_ns(const struct plane *plane, const struct cell_volume *volume)
{
    return volume->move_seen_ns ? plane_now(plane) - volume->move_seen_ns : 0;
}

/* --- changing the replicas --- */

struct assignment {
    struct edit edit;
    uint8_t uuid[16];
    uint64_t revision, view_revision; /* of the record and the view that the step was taken from */
    uint32_t count, replicas[GROUP_MAX];
    struct replica_move move;
    bool made;
};

/* AS2: after a conflict, the next tick chooses anew. */
static enum err assignment_make(struct edit *edit)
{
    struct assignment *assignment = (struct assignment *)edit;
    const struct cell_volume *volume = catalog_volume(&edit->plane->catalog, assignment->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (assignment->made)
        return ERR_CONFLICT;
    assignment->made = true;
    INVARIANT(volume && volume->revision == assignment->revision);
    struct record_volume record = volume->record;
    record.replica_count = assignment->count;
    memcpy(record.replicas, assignment->replicas, sizeof *record.replicas * assignment->count);
    record.move = assignment->move;
    edit_expect(edit, record_key_uuid(key, "view", assignment->uuid), assignment->view_revision);
    edit_put_volume(edit, &record);
    return OK;
}

static void step_ended(struct cell_volume *volume, enum err err)
{
    volume->moving = false;
    volume->failed.err = err;
}

/* A step that has failed is taken again at once, and until one succeeds the volume waits. */
static struct controller_step under_way(const struct cell_volume *volume)
{
    if (volume->failed.err == OK)
        return step_acted();
    return step_waits_because(volume->failed.to ? AWAIT_HAND_OVER : AWAIT_REGISTRY,
                              volume->failed.to, err_text(volume->failed.err));
}

static void begin_step(struct cell_volume *volume, uint32_t successor)
{
    if (volume->failed.to != successor)
        volume->failed.err = OK;
    volume->failed.to = successor;
    volume->moving = true;
}

static void assigned(struct edit *edit, enum err err)
{
    struct assignment *assignment = (struct assignment *)edit;
    struct cell_volume *volume = catalog_volume(&edit->plane->catalog, assignment->uuid);
    if (volume)
        step_ended(volume, err == ERR_CONFLICT ? OK : err);
    if (volume && err == OK) /* the next move may begin before the next tick */
        note_move(edit->plane, volume, &assignment->move);
    free(assignment);
}

static void log_change(struct plane *plane, const struct cell_volume *volume,
                       const struct placement *p, const struct replica_move *move)
{
    const struct record_volume *record = &volume->record;
    struct placement_on next = {.count = p->count};
    memcpy(next.nodes, p->replicas, sizeof next.nodes);
    for (uint32_t i = 0; i < p->count; i++)
        if (!volume_names(volume, p->replicas[i]))
            plane_log(plane, PLANE_INFO, "volume %s: node %u gets a replica", record->name,
                      p->replicas[i]);
    for (uint32_t i = 0; i < record->replica_count; i++)
        if (!placement_allows(&next, record->replicas[i]))
            plane_log(plane, PLANE_INFO, "volume %s: the replica of node %u is removed",
                      record->name, record->replicas[i]);
    if (record->move.to && !move->to)
        plane_log(plane, PLANE_INFO, "volume %s: the move from node %u to node %u ends",
                  record->name, record->move.from, record->move.to);
}

void assignment_change(struct plane *plane, struct cell_volume *volume, const struct placement *p,
                       const struct replica_move *move)
{
    INVARIANT(plane->catalog.known && !volume->moving && p->count > 0); /* PL1 */
    struct assignment *assignment = edit_new(sizeof *assignment, plane, assignment_make, assigned);
    memcpy(assignment->uuid, volume->record.identity.uuid, sizeof assignment->uuid);
    assignment->revision = volume->revision;
    assignment->view_revision = volume->view_revision;
    assignment->count = p->count;
    assignment->move = *move;
    memcpy(assignment->replicas, p->replicas, sizeof *p->replicas * p->count);
    log_change(plane, volume, p, move);
    INVARIANT(volume_is_live(volume) && !trusts_nobody(volume) && p->count <= GROUP_MAX);
    begin_step(volume, 0);
    edit_begin(&assignment->edit);
}

/* --- changing the primary --- */

void assignment_hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                          enum successor_history successor)
{
    INVARIANT(!volume->moving && to != plane->catalog.self && volume_names(volume, to));
    begin_step(volume, to);
    plane->ops->hand_over(plane, volume, to, successor);
}

void plane_handed_over(struct plane *plane, const uint8_t uuid[16], enum err err)
{
    struct cell_volume *volume = catalog_volume(&plane->catalog, uuid);
    if (volume)
        step_ended(volume, err == ERR_HELD ? OK : err);
    if (volume && err != OK && err != ERR_HELD)
        plane_log(plane, PLANE_ERROR, "volume %s: cannot hand over the primary role: %s",
                  volume->record.name, err_text(err));
}

uint64_t assignment_unknown_ns(const struct plane *plane, const struct places_view *view,
                               uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    const struct cell_node *row = catalog_node(&plane->catalog, node);
    bool unused = places_knows(view) && volume->contract.server == SERVER_STATEFUL &&
                  view->status.sessions == 0;
    if (!row || unused || row->record.joined < volume->record.created)
        return 0;
    int64_t age = plane_wall(plane) - row->record.joined; /* negative if the clocks differ */
    return age > -ANNOUNCE_NS && age < ANNOUNCE_NS ? (uint64_t)(ANNOUNCE_NS - age) : 0;
}

uint64_t assignment_unannounced_ns(const struct plane *plane, const struct places_view *view)
{
    const struct cell_volume *volume = view->volume;
    const struct replica_move *move = &volume->record.move;
    bool leads =
        volume->view.primary != move->to && (move->primary || volume->view.primary == move->from);
    return leads ? assignment_unknown_ns(plane, view, move->to) : 0;
}

/* --- the step --- */

/* Placement goes by a view without the replicas that are away (AS4). */
static struct view view_of_those_there(const struct places_view *there)
{
    struct view view = there->status.view;
    for (uint32_t i = there->status.view.count; i-- > 0;)
        if (!places_is_current(there, there->status.view.members[i]))
            view_remove(&view, there->status.view.members[i]);
    return view;
}

static struct placement placement_of(struct plane *plane, struct cell_volume *volume,
                                     const struct places_view *there, const struct placement_on *on,
                                     struct placement_node *nodes)
{
    struct placement p = {.nodes = nodes,
                          .node_count = places_nodes(plane, &volume->contract, nodes),
                          .room = plane->ops->live_bytes(plane, volume) + ASSIGNMENT_ROOM_EXTRA,
                          .view = view_of_those_there(there),
                          .lost = lost_ones(plane, volume),
                          .count = volume->record.replica_count};
    memcpy(p.replicas, volume->record.replicas, sizeof p.replicas);
    p.wanted = placement_keep(on, nodes, p.node_count, volume->contract.replicas);
    places_keep_roles(&plane->catalog, there, &p, nodes);
    INVARIANT(p.wanted > 0 && p.wanted <= volume->contract.replicas);
    return p;
}

static bool is_given_up(struct plane *plane, const struct cell_volume *volume)
{
    struct store_error what = {""};
    INVARIANT(volume->record.move.to != 0);
    const uint64_t age_ns = assignment_move_age_ns(plane, volume);
    if (!plane->ops->is_held_up(plane, volume, age_ns, &what))
        return false;
    INVARIANT(age_ns >= assignment_deadline_ns(&volume->contract)); /* AS3 */
    plane_log(plane, PLANE_INFO, "volume %s: its move is given up; it has waited too long for %s",
              volume->record.name, what.text);
    return true;
}

static struct controller_step hand_over(struct plane *plane, struct cell_volume *volume,
                                        const struct places_view *there, uint32_t to)
{
    struct store_error clients = {""};
    INVARIANT(view_has(&there->status.view, to) && places_is_current(there, to)); /* AS4 */
    if (to == volume->record.move.to && assignment_unannounced_ns(plane, there))
        return step_waits(AWAIT_MOUNTS, to);
    assignment_hand_over(plane, volume, to, SUCCESSOR_LACKS_VERSIONS);
    (void)plane->ops->is_held_up(plane, volume, 0, &clients);
    return clients.text[0] ? step_waits_because(AWAIT_CLIENT, 0, clients.text) : under_way(volume);
}

/* AS5: a replica that the step would take away too early; or 0. */
static uint32_t undrained(struct plane *plane, const struct places_view *there,
                          const struct placement *p)
{
    const struct cell_volume *volume = there->volume;
    struct placement_on next = {.count = p->count};
    memcpy(next.nodes, p->replicas, sizeof next.nodes);
    for (uint32_t i = 0; i < volume->record.replica_count && contract_is_lazy(&volume->contract);
         i++) {
        const uint32_t node = volume->record.replicas[i];
        const struct rm_removal removal = {node, volume->revision, places_there(there, node)};
        if (!placement_allows(&next, node) && catalog_node(&plane->catalog, node) &&
            !plane->ops->drain(plane, volume, &removal))
            return node;
    }
    return 0;
}

static struct controller_step place(struct plane *plane, struct cell_volume *volume,
                                    const struct places_view *there, bool may_balance)
{
    struct placement_node nodes[CELL_NODES_MAX];
    struct placement p = placement_of(plane, volume, there, &volume->on, nodes);
    struct replica_move move = volume->record.move;
    INVARIANT(there->status.leads && volume_is_live(volume));
    if (move.to && !move.cancelled && is_given_up(plane, volume))
        move.cancelled = true;
    enum placement_step next = move.to ? move_next(&p, nodes, &move) : placement_next(&p);
    if (next == PLACEMENT_HAND_OVER)
        return hand_over(plane, volume, there, p.to);
    if (next == PLACEMENT_CHANGE) {
        const uint32_t sender = undrained(plane, there, &p);
        if (sender)
            return step_waits(AWAIT_UNSENT, sender);
        assignment_change(plane, volume, &p, &move);
        return under_way(volume);
    }
    const struct controller_step shortfall = shortfall_of(plane, there, &p);
    if (move.to)
        return shortfall;
    const struct controller_step balance = balance_step(plane, volume, there, &p, may_balance);
    return shortfall.outcome == STEP_WAITS && balance.outcome != STEP_ACTED
               ? shortfall
               : step_of(balance, CONTROLLER_BALANCE, volume);
}

/* The first replica founds a volume. If its disk has turned out to refuse writes, another must. */
static struct controller_step found(struct plane *plane, struct cell_volume *volume)
{
    const struct catalog *catalog = &plane->catalog;
    const uint32_t founder = volume->record.replicas[0];
    struct placement p = {.count = volume->record.replica_count};
    INVARIANT(!volume->view.number);
    if (!plane_leads(plane))
        return step_idle();
    if (!catalog_alive(catalog, founder))
        return step_waits(AWAIT_NODE_DOWN, founder);
    if (!catalog_node(catalog, founder)->alive_revision ||
        !catalog_node(catalog, founder)->read_only)
        return step_waits(places_free_bytes(catalog_node(catalog, founder)) ? AWAIT_PRIMARY
                                                                            : AWAIT_DISK,
                          founder);
    memcpy(p.replicas, volume->record.replicas, sizeof p.replicas);
    places_founder_first(catalog, &volume->contract, FOUNDER_IN_ORDER, &p);
    if (p.replicas[0] == founder)
        return step_waits(AWAIT_DISK, founder);
    assignment_change(plane, volume, &p, &volume->record.move);
    return under_way(volume);
}

static bool is_led_here(const struct cell_volume *volume, const struct places_view *there)
{
    const struct rm_status *status = &there->status;
    return there->known && status->leads && status->serves &&
           status->view.number == volume->view.number;
}

/* No primary here can act. If a move or a departure depends on one, the node that the view names
 * says why, or else the leader. Without those, the volume's health tells all. */
static struct controller_step unled(const struct plane *plane, const struct places_view *there)
{
    const struct catalog *catalog = &plane->catalog;
    const struct cell_volume *volume = there->volume;
    const uint32_t primary = volume->view.primary;
    const bool is_away = view_is_away(&volume->view);
    const bool has_node = !is_away && catalog_alive(catalog, primary);
    if (!(has_node ? primary == catalog->self : plane_leads(plane)) ||
        (!volume->record.move.to && !departure_leaver(catalog, volume)))
        return step_idle();
    if (!catalog_is_own(catalog))
        return step_waits(AWAIT_REGISTRY, 0);
    if (is_away || trusts_nobody(volume))
        return step_waits(is_away ? AWAIT_ELSEWHERE : AWAIT_OWNER, 0);
    if (!has_node)
        return step_waits(AWAIT_NODE_DOWN, primary);
    for (uint32_t i = 0; i < volume->view.count; i++)
        if (!catalog_alive(catalog, volume->view.members[i]))
            return step_waits(AWAIT_NODE_DOWN, volume->view.members[i]);
    return step_waits(AWAIT_PRIMARY, primary);
}

static struct controller_step step_volume(struct plane *plane, struct cell_volume *volume,
                                          const struct places_view *there, bool may_balance)
{
    if (!volume_is_live(volume))
        return step_idle();
    /* PL1. The replicas of a Byzantine volume are those of its charter. */
    if (!catalog_is_own(&plane->catalog) || trusts_nobody(volume))
        return unled(plane, there);
    if (volume->moving)
        return under_way(volume);
    if (!volume->view.number)
        return found(plane, volume);
    return is_led_here(volume, there) ? place(plane, volume, there, may_balance)
                                      : unled(plane, there);
}

/* The same steps serve a departure, a move and a repair. */
static struct controller_step with_purpose(const struct catalog *catalog,
                                           const struct cell_volume *volume,
                                           struct controller_step step)
{
    step.wait.leaver = departure_leaver(catalog, volume);
    return step_of(step,
                   step.wait.leaver         ? CONTROLLER_DEPARTURE
                   : volume->record.move.to ? CONTROLLER_MOVE
                                            : CONTROLLER_REPAIR,
                   volume);
}

void assignment_tick(struct plane *plane)
{
    bool may_balance = true; /* one step for each tick, so that the next sees its effect */
    for (struct cell_volume *v = plane->catalog.volumes; v; v = v->next) {
        struct places_view there;
        places_look(plane, v, &there);
        note_away(plane, v, &there);
        note_move(plane, v, &v->record.move);
        struct controller_step step = step_volume(plane, v, &there, may_balance);
        if (step.wait.controller == CONTROLLER_BALANCE)
            may_balance &= step.outcome != STEP_ACTED;
        else if (step.outcome == STEP_WAITS)
            step = with_purpose(&plane->catalog, v, step);
        waits_note(plane, &step);
    }
}

/* --- a dry run --- */

static struct controller_step foresee(struct plane *plane, struct cell_volume *volume,
                                      const struct places_view *there, uint32_t leaver,
                                      uint32_t successor)
{
    struct placement_node nodes[CELL_NODES_MAX];
    struct placement_on on = volume->on;
    for (uint32_t i = 0; successor && i < on.count; i++)
        on.nodes[i] = on.nodes[i] == leaver ? successor : on.nodes[i];
    struct placement p = placement_of(plane, volume, there, &on, nodes);
    if (places_is_witness(there, leaver)) /* its successor gets no data */
        p.room = ASSIGNMENT_ROOM_EXTRA;
    for (uint32_t i = 0; i < p.node_count; i++)
        nodes[i].leaving |= nodes[i].number == leaver;
    if (shortfall_staying(&p) < p.wanted && !placement_spare(&p))
        return shortfall_of_spares(plane, volume, &p, leaver);
    for (uint32_t i = 0; i < p.count; i++)
        if (p.replicas[i] != leaver && !view_has(&p.view, p.replicas[i]))
            return shortfall_of_replica(plane, there, p.replicas[i]);
    return step_idle();
}

struct controller_step assignment_foresee(struct plane *plane, struct cell_volume *volume,
                                          uint32_t leaver, uint32_t successor)
{
    struct places_view there;
    if (!volume_is_live(volume) || trusts_nobody(volume) || !volume_names(volume, leaver))
        return step_idle();
    places_look(plane, volume, &there);
    struct controller_step step = is_led_here(volume, &there)
                                      ? foresee(plane, volume, &there, leaver, successor)
                                      : step_idle();
    step.wait.leaver = leaver;
    return step_of(step, CONTROLLER_DEPARTURE, volume);
}
