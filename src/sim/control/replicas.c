/* SPDX-License-Identifier: MIT
 *
 * replicas.c: a model of the replica managers. It has no data and no messages: a replica sees at
 * once whether another machine runs, and a copy only takes time. Views change by compare-and-swap
 * in the registry. Replicas that vote stay in the view while they are away, and are repaired there.
 */
#include <stdlib.h>

#include "core/cell/presence.h"
#include "core/contract/node_name.h"
#include "sim/control/control.h"

#define STEP_NS (250 * CELL_MS)

struct proposal {
    struct edit edit;
    uint8_t uuid[16];
    uint64_t revision; /* of the view that it follows */
    struct view view;
    bool hands_over;
};

struct machine *machine_with(const struct plane *plane, uint32_t number)
{
    INVARIANT(number < NUMBERS_MAX);
    struct machine *machine = machine_of(plane)->world->nodes[number].machine;
    return machine && machine->number == number ? machine : NULL;
}

static bool is_witness(const struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    const struct copy *copy = copy_on(plane, volume, node);
    if (copy && copy->has_role)
        return copy->witness;
    return contract_same_node(volume->contract.witness, catalog_node_name(&plane->catalog, node));
}

static bool takes_part(const struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    return store_is_open(machine_with(plane, node), volume->record.identity.uuid);
}

/* --- views --- */

static enum err propose_make(struct edit *edit)
{
    const struct proposal *proposal = (struct proposal *)edit;
    const struct cell_volume *volume = edit_read_volume(edit, proposal->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || volume->record.deleted || volume->view_revision != proposal->revision ||
        !volume_names(volume, proposal->view.primary))
        return ERR_CONFLICT;
    edit_expect(edit, record_key_uuid(key, "view", proposal->uuid), proposal->revision);
    edit_put(edit, key, record_encode_view(&proposal->view, &edit->arena));
    return OK;
}

static void proposed(struct edit *edit, enum err err)
{
    const struct proposal *proposal = (struct proposal *)edit;
    const struct cell_volume *volume = catalog_volume(&edit->plane->catalog, proposal->uuid);
    if (proposal->hands_over)
        plane_handed_over(edit->plane, proposal->uuid, err);
    else if (volume && volume->host)
        volume->host->proposing = false;
    free(edit);
}

static void propose(struct plane *plane, const struct cell_volume *volume, struct view view,
                    bool hands_over)
{
    struct proposal *proposal = edit_new(sizeof *proposal, plane, propose_make, proposed);
    memcpy(proposal->uuid, volume->record.identity.uuid, sizeof proposal->uuid);
    proposal->revision = volume->view_revision;
    proposal->view = view;
    proposal->view.number = volume->view.number + 1;
    proposal->hands_over = hands_over;
    volume->host->proposing |= !hands_over;
    INVARIANT(view_sound(&proposal->view));
    edit_begin(&proposal->edit);
}

void replicas_hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                        enum successor_history successor)
{
    struct view view = volume->view;
    (void)successor;
    if (is_witness(plane, volume, to))
        run_broken(machine_of(plane)->world->system.run, "placement",
                   "the witness of %s is made its primary", volume->record.name);
    const struct copy *copy = copy_on(plane, volume, to);
    if (copy && copy->missed_ns && takes_part(plane, volume, to))
        run_broken(machine_of(plane)->world->system.run, "placement",
                   "node %u is made the primary of %s during its repair", to, volume->record.name);
    view.primary = to;
    propose(plane, volume, view, true);
}

/* --- copies --- */

struct copy *copy_on(const struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    struct volume_state *state =
        volume_state(machine_of(plane)->world, volume->record.identity.uuid);
    for (uint32_t i = 0; i < GROUP_MAX; i++)
        if (state->copies[i].node == node)
            return &state->copies[i];
    return NULL;
}

/* True: the replica has everything. */
static bool advance_copy(const struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    const struct world *world = machine_of(plane)->world;
    struct copy *copy = copy_on(plane, volume, node);
    if (!copy || !takes_part(plane, volume, node) || !machine_has_space(machine_with(plane, node)))
        return false;
    if (!volume->view.number || is_witness(plane, volume, node) ||
        copy->done_ns >= volume_state(world, volume->record.identity.uuid)->copy_ns)
        return true;
    copy->done_ns += STEP_NS;
    copy->advanced_ns = world_now(world);
    return false;
}

/* PRS1 of core/cell/presence.h */
static void check_gets_data(const struct plane *plane, const struct cell_volume *volume,
                            const struct rm_place *places, uint32_t newcomer)
{
    uint32_t copies = 0, witnesses = 0;
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const uint32_t node = volume->record.replicas[i];
        const struct cell_node *row = catalog_node(&plane->catalog, node);
        if (!row || row->record.leaving || !placement_allows(&volume->on, node))
            continue;
        witnesses += is_witness(plane, volume, node) || places[i].witness;
        copies += !is_witness(plane, volume, node) && view_has(&volume->view, node);
    }
    if (witnesses < volume->contract.witnesses && !view_has(&volume->view, newcomer) &&
        copies >= volume->contract.replicas - volume->contract.witnesses)
        run_broken(machine_of(plane)->world->system.run, "placement",
                   "node %u gets the data of %s in the place of its witness", newcomer,
                   volume->record.name);
}

static void choose_roles(struct plane *plane, const struct cell_volume *volume)
{
    struct rm_place places[GROUP_MAX];
    for (uint32_t i = places_of(plane, volume, places); i-- > 0;) {
        struct copy *copy = copy_on(plane, volume, places[i].node);
        if (copy && !copy->has_role && takes_part(plane, volume, copy->node)) {
            copy->witness = places[i].witness;
            copy->has_role = true;
            if (!copy->witness && catalog_node(&plane->catalog, copy->node))
                check_gets_data(plane, volume, places, copy->node);
        }
    }
}

static void repair_voter(const struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    const struct world *world = machine_of(plane)->world;
    struct copy *copy = copy_on(plane, volume, node);
    if (!copy || is_witness(plane, volume, node))
        return;
    if (node == volume->view.primary)
        copy->missed_ns = 0;
    else if (!takes_part(plane, volume, node))
        copy->missed_ns = volume_state(world, volume->record.identity.uuid)->copy_ns;
    else
        copy->missed_ns -= copy->missed_ns < STEP_NS ? copy->missed_ns : STEP_NS;
}

static void lead(struct plane *plane, const struct cell_volume *volume)
{
    struct view view = volume->view;
    choose_roles(plane, volume);
    for (uint32_t i = volume->view.count; i-- > 0;) {
        uint32_t node = volume->view.members[i];
        if (places_vote(volume))
            repair_voter(plane, volume, node);
        bool is_away = !places_vote(volume) && !takes_part(plane, volume, node);
        if (node != view.primary && (is_away || !volume_names(volume, node)))
            view_remove(&view, node);
    }
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (!view_has(&volume->view, node) && advance_copy(plane, volume, node))
            view_add(&view, node);
    }
    if (!view_equal(&view, &volume->view))
        propose(plane, volume, view, false);
}

static void step(struct plane *plane, const struct cell_volume *volume, bool founds)
{
    uint32_t self = plane->catalog.self;
    struct view view = volume->view;
    if (!view.number) {
        if (founds && advance_copy(plane, volume, self))
            propose(plane, volume, (struct view){.primary = self, .count = 1, .members = {self}},
                    false);
    } else if (view.primary == self) {
        lead(plane, volume);
    } else if (view_has(&view, self) && !is_witness(plane, volume, self) &&
               (!takes_part(plane, volume, view.primary) || !volume_names(volume, view.primary))) {
        view.primary = self;
        propose(plane, volume, view, false);
    }
}

void replicas_tick(struct env_timer *timer)
{
    struct machine *machine = OWNER(timer, struct machine, replicas_tick);
    struct plane *plane = machine->plane;
    for (struct host **link = &machine->hosts, *host; (host = *link) != NULL;) {
        struct cell_volume *volume = host->volume;
        bool founds = store_step(machine, host);
        if (host->open && plane->catalog.known && !host->proposing && !trusts_nobody(volume))
            step(plane, volume, founds);
        /* The system "primary" has the guard, which keeps a closed replica for longer. */
        if (host->open ||
            (!volume->gone && !volume->record.deleted && volume_names(volume, machine->number))) {
            link = &host->next;
            continue;
        }
        *link = host->next;
        volume->host = NULL;
        free(host);
        if (volume->gone)
            catalog_volume_drop(&plane->catalog, volume);
    }
    machine->env->ops->timer_start(machine->env, timer, STEP_NS);
}

/* --- for the plane --- */

static struct rm_peer peer_of(const struct plane *plane, const struct cell_volume *volume,
                              uint32_t node)
{
    const struct copy *copy = copy_on(plane, volume, node);
    bool member = view_has(&volume->view, node), heard = takes_part(plane, volume, node);
    return (struct rm_peer){.node = node,
                            .member = member,
                            .joining = heard && (!member || (copy && copy->missed_ns)),
                            .witness = is_witness(plane, volume, node),
                            .heard_ns = heard ? 0 : UINT64_MAX,
                            .repaired_bytes = copy ? copy->done_ns + copy->missed_ns : 0};
}

bool replicas_status(struct plane *plane, const struct cell_volume *volume, struct rm_status *out)
{
    uint32_t self = plane->catalog.self;
    if (!volume->host || !volume->host->open)
        return false;
    out->view = volume->view;
    out->member = view_has(&volume->view, self);
    out->leads = out->serves = volume->view.number && volume->view.primary == self;
    out->role = is_witness(plane, volume, self) ? RM_WITNESS : RM_ORDINARY;
    out->part = out->role == RM_WITNESS ? "witness" : out->leads ? "primary" : "backup";
    for (uint32_t i = 0; out->leads && i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        const struct machine *machine = machine_with(plane, node);
        if (node != self)
            out->peers[out->peer_count++] = peer_of(plane, volume, node);
        if (machine_runs(machine) && !machine_has_space(machine))
            out->full[out->full_count++] = node;
    }
    return true;
}

void replicas_follow(void *ctx, struct cell_volume *volume, struct volume_change change)
{
    struct machine *machine = ctx;
    struct rm_place places[GROUP_MAX];
    if (change.vanished || (!volume->host && !hosting_is_due(&machine->plane->catalog, volume)))
        return;
    if (!volume->host) {
        volume->host = zalloc(sizeof *volume->host);
        *volume->host = (struct host){.next = machine->hosts, .volume = volume};
        machine->hosts = volume->host;
    }
    (void)store_step(machine, volume->host); /* the next tick founds it */
    for (uint32_t i = places_of(machine->plane, volume, places); i-- > 0;)
        if (volume->revision && places[i].node == machine->number && !places[i].witness &&
            places_witness_here(&machine->plane->catalog, volume))
            run_broken(machine->world->system.run, "placement",
                       "node %u and the manager of %s differ on whether it is the witness",
                       machine->number, volume->record.name);
}

void replicas_free(struct machine *machine)
{
    for (struct host *host = machine->hosts, *next; host; host = next) {
        next = host->next;
        host->volume->host = NULL;
        free(host);
    }
    machine->hosts = NULL;
    text_free(&machine->summary.text);
    machine->summary.publishing = false;
}
