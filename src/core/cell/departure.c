/* SPDX-License-Identifier: MIT
 *
 * departure.c: see departure.h.
 */
#include "core/cell/departure.h"

#include <stdlib.h>

#include "core/cell/advice.h"
#include "core/cell/command_private.h"
#include "core/cell/controllers.h"
#include "core/cell/drain.h"
#include "core/cell/writeback.h"

/* --- may it leave? --- */

static bool is_leaving(const struct catalog *catalog, uint32_t number)
{
    const struct cell_node *node = catalog_node(catalog, number);
    return node && node->record.leaving;
}

/* A node of the record that is leaving, or is `also`; 0: there is none. */
static uint32_t leaver_in(const struct catalog *catalog, const struct record_volume *record,
                          uint32_t also)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < record->replica_count; i++)
        if (record->replicas[i] == also || (!found && is_leaving(catalog, record->replicas[i])))
            found = record->replicas[i];
    return found;
}

uint32_t departure_leaver(const struct catalog *catalog, const struct cell_volume *volume)
{
    return leaver_in(catalog, &volume->record, 0);
}

static uint32_t count_staying(const struct catalog *catalog, const struct placement_on *on,
                              uint32_t without)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        count += node->number != without && !node->leaving && placement_allows(on, node->number);
    }
    return count;
}

enum err departure_allows(const struct catalog *catalog, const struct record_volume *record,
                          const struct contract *contract, const struct placement_on *on,
                          struct store_error *why)
{
    uint32_t leaver = leaver_in(catalog, record, 0), staying = count_staying(catalog, on, 0);
    uint32_t wanted = on->count && on->count < contract->replicas ? on->count : contract->replicas;
    if (!leaver || staying >= wanted)
        return OK;
    const char *name = catalog_node_name(catalog, leaver);
    return err_say(why, ERR_NO_VIEW,
                   "Node %s is leaving the cell, and '%s' would need %u replicas on %u remaining "
                   "node%s. Wait until it has left, or: pactfs node delete %s --cancel",
                   name, record->name, wanted, staying, staying == 1 ? "" : "s", name);
}

/* A dead node for which the running ones have no successor, or whose volume has another dead
 * replica. Waiting would protect nothing, and it would keep its vote in the registry. */
static bool leaves_unreplaced(const struct catalog *catalog, uint32_t dead)
{
    bool too_few = false;
    if (!catalog->known || catalog_alive(catalog, dead))
        return false;
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        uint32_t running = 0, fragments = v->contract.cold.data + v->contract.cold.parity;
        if (v->record.deleted || !v->sound || !(volume_names(v, dead) || cell_has_chunks(v)))
            continue;
        if (trusts_nobody(v))
            return false;
        for (uint32_t i = 0; i < catalog->node_count; i++) {
            const struct record_node *node = &catalog->nodes[i].record;
            running += !node->leaving && catalog_alive(catalog, node->number) &&
                       placement_allows(&v->on, node->number);
        }
        too_few |= running < v->contract.replicas || running < fragments;
        for (uint32_t i = 0; i < v->record.replica_count; i++)
            too_few |=
                v->record.replicas[i] != dead && !catalog_alive(catalog, v->record.replicas[i]);
    }
    return too_few;
}

/* The same, on condition that the node has not returned. */
static bool reads_unreplaced(struct edit *edit, uint32_t dead)
{
    char key[REGISTRY_KEY_MAX + 1];
    if (!leaves_unreplaced(&edit->plane->catalog, dead))
        return false;
    edit_expect(edit, record_key_number(key, "alive", dead), 0);
    return true;
}

/* DP1: a volume that would be left on a leaving node; NULL: none. The node may be the successor
 * that another one is waiting for. */
static const struct cell_volume *held_back(const struct catalog *catalog, uint32_t node)
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        uint32_t leaver = v->record.deleted || !v->sound ? 0 : leaver_in(catalog, &v->record, node);
        bool is_needed = leaver == node ||
                         (leaver && placement_allows(&v->on, node) && !is_leaving(catalog, node));
        if (is_needed && v->contract.replicas > count_staying(catalog, &v->on, node))
            return v;
    }
    return NULL;
}

/* Can the chunks of deleted volumes, and coded chunks, do without this node? */
static enum err check_chunks(const struct catalog *catalog, uint32_t node, struct store_error *why)
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        if (cell_may_restore_chunks(v) && catalog_alive(catalog, node))
            return err_say(why, ERR_NO_VIEW,
                           "The node may have chunks of the deleted volume '%s', which can still "
                           "be restored. First run pactfs volume restore %s, so that they can "
                           "move, or pactfs volume purge %s",
                           v->record.name, v->record.name, v->record.name);
        if (!cell_has_chunks(v) || v->record.deleted)
            continue;
        uint32_t before = places_domains(catalog, &v->contract, &v->on, 0);
        uint32_t after = places_domains(catalog, &v->contract, &v->on, node);
        uint32_t fragments = v->contract.cold.data + v->contract.cold.parity;
        if (after < before && after < fragments)
            return err_say(why, ERR_NO_VIEW,
                           "The cold chunks of '%s' have %u fragments, and without this node there "
                           "are too few failure domains for them. Add a node first, or give the "
                           "volume a code with fewer fragments.",
                           v->record.name, fragments);
    }
    return OK;
}

/* With domain = rack, the nodes can suffice where the racks do not. */
static enum err check_racks(const struct catalog *catalog, uint32_t node, struct store_error *why)
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        if (!cell_has_chunks(v) || v->record.deleted)
            continue;
        uint32_t before = places_domains(catalog, &v->contract, &v->on, 0);
        uint32_t after = places_domains(catalog, &v->contract, &v->on, node);
        if (after >= before || after >= v->contract.replicas)
            continue;
        struct line line = {.buf = why->text, .size = sizeof why->text};
        line_add(&line,
                 "The chunks of '%s' have %u replicas, and without this node there are too few %s "
                 "for them. Add a node first",
                 v->record.name, v->contract.replicas, v->contract.by_rack ? "racks" : "nodes");
        advice_add_fewer(&line, v->record.name, &v->contract, after);
        return ERR_NO_VIEW;
    }
    return OK;
}

/* Obstacles that fewer replicas would not remove come first, so that none is deleted in vain. */
static enum err check_successors(const struct catalog *catalog, uint32_t node,
                                 struct store_error *why)
{
    if (check_chunks(catalog, node, why) != OK)
        return ERR_NO_VIEW;
    const struct cell_volume *held = held_back(catalog, node);
    return held ? advice_refuse_leave(catalog, held, node, why) : check_racks(catalog, node, why);
}

static const struct cell_node *read_node(struct cell_command *command)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell_node *node = catalog_node(&command->edit.plane->catalog, command->node);
    edit_read(&command->edit, record_key_number(key, "node", command->node));
    edit_read(&command->edit, record_key_number(key, PLACED_KEY, command->node)); /* ED5 */
    if (node && node->revision)
        return node;
    err_say(&command->why, ERR_NOENT, "There is no node '%u'. See: pactfs node list",
            command->node);
    return NULL;
}

static void put_leaving(struct cell_command *command, const struct cell_node *node, bool leaving)
{
    struct record_node record = node->record;
    INVARIANT(record.leaving != leaving);
    INVARIANT(!leaving || count_staying(&command->edit.plane->catalog, &(struct placement_on){0},
                                        record.number)); /* DP1 */
    record.leaving = leaving;
    edit_put_node(&command->edit, &record, node->revision);
}

/* CM6. A replica that the pins exclude was given up when they were set. */
static void note_unsent(struct cell_command *command)
{
    struct plane *plane = command->edit.plane;
    const struct cell_volume *first = NULL;
    uint32_t count = 0;
    command->loses.text[0] = '\0';
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next)
        if (placement_allows(&v->on, command->node) &&
            advice_may_have_unsent(plane, v, command->node) && count++ == 0)
            first = v;
    if (first && !is_leaving(&plane->catalog, command->node))
        advice_say_unsent(&plane->catalog, first, command->node, count - 1, &command->loses);
}

enum err apply_leave(struct cell_command *command)
{
    const struct catalog *catalog = &command->edit.plane->catalog;
    const struct cell_node *node = read_node(command);
    if (!node)
        return ERR_NOENT;
    if (count_staying(catalog, &(struct placement_on){0}, command->node) == 0)
        return err_say(&command->why, ERR_USAGE,
                       "This is the cell's only node%s, so it cannot leave. To delete the cell, "
                       "stop the node and remove its home.",
                       catalog->node_count == 1 ? "" : " that stays");
    note_unsent(command);
    command->weakens_registry = advice_weakens_registry(catalog, command->node);
    command->unreplaced = reads_unreplaced(&command->edit, command->node);
    if (!command->unreplaced && check_successors(catalog, command->node, &command->why) != OK)
        return ERR_NO_VIEW;
    const enum err err = command_check_loss(command);
    if (err == OK && !node->record.leaving)
        put_leaving(command, node, true);
    return err;
}

enum err apply_cancel_leave(struct cell_command *command)
{
    const struct cell_node *node = read_node(command);
    if (!node)
        return ERR_NOENT;
    if (!node->record.leaving)
        return err_say(&command->why, ERR_INVAL, "Node %s is not leaving. See: pactfs node list",
                       node->record.name);
    put_leaving(command, node, false);
    return OK;
}

/* --- its removal --- */

struct removal {
    struct edit edit;
    uint64_t serials[DEPARTURE_SERIALS];
    uint32_t count;
    bool more;
};

static enum err removal_make(struct edit *edit)
{
    const struct removal *removal = (struct removal *)edit;
    const struct plane *plane = edit->plane;
    const struct cell_node *node = catalog_node(&plane->catalog, plane->departing);
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(plane->departing != 0);
    if (!plane->catalog.known || !node || !node->revision || !node->record.leaving ||
        (catalog_load(&plane->catalog, plane->departing).replicas &&
         !(plane->departs_unreplaced && reads_unreplaced(edit, plane->departing))))
        return ERR_AGAIN; /* DP2 */
    edit_read(edit, record_key_number(key, PLACED_KEY, plane->departing));
    if (!removal->more)
        edit_delete(edit, key);
    edit_expect(edit, record_key_number(key, "node", plane->departing), node->revision);
    if (!removal->more) { /* DP3 */
        edit_delete(edit, key);
        edit_delete(edit, record_key_number(key, "incarnation", plane->departing));
        edit_put_text(edit, record_key_number(key, LEFT_KEY, plane->departing), node->record.name);
    }
    for (uint32_t i = 0; i < removal->count; i++)
        edit_put_text(edit, record_key_number(key, "revoked", removal->serials[i]), "left");
    return OK;
}

const char *departure_former_name(const struct catalog *catalog, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct bytes value = catalog_key(catalog, record_key_number(key, LEFT_KEY, node))->value;
    const char *name = value.len && value.len < RECORD_NAME_MAX ? (const char *)value.data : "";
    return strcmp(name, "1") != 0 && record_name_sound(name) ? name : "";
}

void departure_refused(struct plane *plane, enum err err, uint32_t absent)
{
    INVARIANT(plane->departing != 0 && err != OK);
    plane->refused.node = plane->departing;
    plane->refused.absent = absent;
    plane->refused.err = err;
    plane->departing = 0;
}

static void removal_done(struct edit *edit, enum err err)
{
    struct plane *plane = edit->plane;
    if (err == OK && !((struct removal *)edit)->more)
        plane_log(plane, PLANE_INFO, "node %u has left the cell", plane->departing);
    if (err != OK && err != ERR_AGAIN)
        departure_refused(plane, err, 0);
    else
        plane->departing = plane->refused.node = 0;
    free(edit);
}

void departure_retired(struct plane *plane, const uint64_t *serials, uint32_t count, bool more)
{
    INVARIANT(plane->departing != 0 && count <= DEPARTURE_SERIALS);
    struct removal *removal = edit_new(sizeof *removal, plane, removal_make, removal_done);
    for (; removal->count < count; removal->count++)
        removal->serials[removal->count] = serials[removal->count];
    removal->more = more;
    edit_begin(&removal->edit);
}

static void begin_removal(struct plane *plane, uint32_t node, bool unreplaced)
{
    INVARIANT(!plane->departing && is_leaving(&plane->catalog, node));
    INVARIANT(unreplaced ? !catalog_alive(&plane->catalog, node)
                         : !catalog_load(&plane->catalog, node).replicas); /* DP2 */
    plane->departing = node;
    plane->departs_unreplaced = unreplaced;
    plane->ops->retire(plane, node);
}

static struct controller_step awaits_member(const struct catalog *catalog, uint32_t absent)
{
    if (!absent)
        return step_waits(AWAIT_HEIR, 0);
    return step_waits(catalog_alive(catalog, absent) ? AWAIT_PORTS : AWAIT_NODE_DOWN, absent);
}

/* Until a removal succeeds, all wait for what has made the last one fail. */
static struct controller_step removing(const struct plane *plane)
{
    if (!is_leaving(&plane->catalog, plane->refused.node))
        return step_acted();
    if (plane->refused.err == ERR_BUSY)
        return awaits_member(&plane->catalog, plane->refused.absent);
    return step_waits_because(AWAIT_REGISTRY, 0, err_text(plane->refused.err));
}

static struct controller_step awaits_chunks(const struct drained *chunks)
{
    struct controller_step step = step_waits(AWAIT_CHUNKS, 0);
    step.wait.bytes = chunks->bytes;
    step.wait.progress = chunks->bytes + chunks->copies;
    return step;
}

static struct controller_step depart(struct plane *plane, uint32_t node)
{
    if (catalog_load(&plane->catalog, node).replicas)
        return step_idle(); /* assignment.c answers for each of them */
    const struct drained chunks = drain_look(plane, node, DRAIN_NODE);
    if (!chunks.empty)
        return chunks.obstacle.outcome == STEP_WAITS ? chunks.obstacle : awaits_chunks(&chunks);
    if (!plane->departing)
        begin_removal(plane, node, false);
    return removing(plane);
}

static struct controller_step of_leaver(struct controller_step step, uint32_t node)
{
    step.wait.leaver = node;
    return step_of(step, CONTROLLER_DEPARTURE, NULL);
}

void departure_tick(struct plane *plane)
{
    const struct catalog *catalog = &plane->catalog;
    const struct cell_node *refused = catalog_node(catalog, plane->refused.node);
    const uint32_t first = refused ? (uint32_t)(refused - catalog->nodes) + 1 : 0; /* DP4 */
    INVARIANT(catalog->known);                                                     /* PL1 */
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct cell_node *node = &catalog->nodes[(first + i) % catalog->node_count];
        if (!node->record.leaving || !node->revision)
            continue;
        const struct controller_step step =
            of_leaver(depart(plane, node->record.number), node->record.number);
        waits_note(plane, &step);
    }
}

/* As ME3 of members.h will judge, unless a spare takes over first. */
struct controller_step departure_foresee(const struct plane *plane, uint32_t node)
{
    const struct catalog *catalog = &plane->catalog;
    if (!plane_leads(plane) || !catalog_is_member(catalog, node) || !catalog_alive(catalog, node))
        return step_idle();
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const uint32_t other = catalog->nodes[i].record.number;
        if (catalog_is_member(catalog, other) && !catalog_alive(catalog, other))
            return of_leaver(awaits_member(catalog, other), node);
    }
    return step_idle();
}

/* A volume below `least` cannot count its chunks. The dead node's disks can be adopted later. */
static bool spares_chunks(struct plane *plane, uint32_t node)
{
    struct drained chunks = drain_look(plane, node, DRAIN_NODE);
    bool uncountable = false;
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next)
        uncountable |=
            cell_has_chunks(v) && !v->record.deleted && v->view.count < v->contract.least;
    return !chunks.irreplaceable && (chunks.counted || uncountable);
}

void departure_hasten(struct plane *plane, uint32_t node)
{
    if (!plane->departing && !plane->stopping && is_leaving(&plane->catalog, node) &&
        leaves_unreplaced(&plane->catalog, node) && spares_chunks(plane, node))
        begin_removal(plane, node, true);
}
