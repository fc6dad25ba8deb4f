/* SPDX-License-Identifier: MIT
 *
 * transfers.c: the other cell of storage.h, and the operator who moves volumes between the two. The
 * system "cells" runs the protocol that is a few writes of the registry here.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/log_return.h"
#include "sim/control/storage.h"

#define BASE "preset = large\nreplicas = 2\nreplace = 10s\n"
#define GIB  (UINT64_C(1) << 30)

static const char *any_contract(struct storage *s)
{
    static const char *const texts[] = {BASE, BASE "cold = s3(a)\n", BASE "cold = s3(a)\n",
                                        BASE "cold = s3(b)\n", BASE "data = log\n"};
    return texts[storage_draw(s, sizeof texts / sizeof *texts)];
}

/* --- the other cell --- */

/* `view` may be NULL. */
static void advance(struct storage *s, struct stored *v, const struct migration *record,
                    enum migration_state state, const struct view *view)
{
    char key[REGISTRY_KEY_MAX + 1], view_key[REGISTRY_KEY_MAX + 1];
    uint8_t buffer[MIGRATION_MAX] = {0};
    struct migration next = *record;
    struct arena arena;
    arena_init(&arena);
    next.state = state;
    next.changed = (int64_t)s->world->env->ops->wall_ns(s->world->env);
    if (view)
        next.other.number = view->number - !view_is_away(view);
    const struct registry_write writes[] = {
        {record_key_uuid(key, record == &v->out ? MIGRATION_OUT : MIGRATION_IN, v->uuid),
         migration_encode(&next, buffer), false},
        {record_key_uuid(view_key, "view", v->uuid),
         view ? record_encode_view(view, &arena) : (struct bytes){NULL, 0}, false}};
    sim_registry_put(s->world->registry, writes, view ? 2 : 1);
    arena_free(&arena);
}

static void end_arrival(struct storage *s, struct stored *v)
{
    struct view view = {.number = v->last_view + 2, .primary = v->in.replicas[0]};
    bool cancels = !storage_draw(s, 6);
    for (uint32_t i = 0; i < v->in.count; i++) {
        const struct node_state *node = &s->world->nodes[v->in.replicas[i]];
        cancels |= !node->exists || !machine_runs(node->machine);
        view_add(&view, v->in.replicas[i]);
    }
    advance(s, v, &v->in, cancels ? MIGRATION_CANCELLED : MIGRATION_DECIDED,
            cancels ? NULL : &view);
}

static bool has_imported(struct storage *s, const struct stored *v)
{
    const struct machine *primary = stored_primary(s, v);
    if (!primary || !stored_is_current(s, v, primary->plane))
        return !v->was_live; /* it has moved on, or was deleted by force */
    const struct catalog *catalog = &primary->plane->catalog;
    const struct transfer t = transfer_of(catalog, v->uuid);
    const struct chunk_overview chunks = stored_overview(s, v);
    bool over = import_stage(&t, catalog_volume(catalog, v->uuid), &chunks) == IMPORT_NONE;
    if (over && v->unimported)
        STORAGE_BROKEN(s, "transfer", "%s releases a source that has its chunks", v->in.name);
    return over;
}

void other_cell_step(struct storage *s, struct stored *v)
{
    const struct view away = view_away(v->last_view + 1, 0);
    if (world_now(s->world) < v->silent_until || storage_draw(s, 8))
        return;
    if (!storage_healed(s) && !storage_draw(s, 60))
        v->silent_until = world_now(s->world) + 2 * MIGRATION_STALLED_NS;
    else if (v->out.state == MIGRATION_COPYING)
        advance(s, v, &v->out, MIGRATION_DECIDED, &away);
    else if (v->out.state == MIGRATION_DECIDED)
        advance(s, v, &v->out, MIGRATION_DONE, NULL);
    else if (v->in.state == MIGRATION_COPYING)
        end_arrival(s, v);
    else if (v->in.state == MIGRATION_DECIDED && has_imported(s, v))
        advance(s, v, &v->in, MIGRATION_DONE, NULL);
}

/* --- moves --- */

static struct transfer_command *move_new(struct storage *s, const struct stored *v,
                                         struct plane *plane, enum transfer_kind kind)
{
    struct transfer_command *command =
        transfer_command_new(sizeof *command, plane, kind, storage_done);
    command->record =
        (struct migration){.state = MIGRATION_COPYING,
                           .ticket = 1,
                           .other = {.name = "other", .address_count = 1, .addresses = {"a:1"}},
                           .count = 1,
                           .replicas = {1},
                           .serial = s->code};
    memcpy(command->record.other.subject, v->uuid, sizeof v->uuid);
    (void)snprintf(command->record.name, sizeof command->record.name, "v%u",
                   storage_draw(s, 2 * s->world->names));
    command->forced = storage_draw(s, 2) == 0;
    return command;
}

static void invite(struct storage *s, char key[REGISTRY_KEY_MAX + 1])
{
    const struct record_invite record = {.role = ROLE_CLIENT, .uid = -1, .expires = INT64_MAX};
    struct arena arena;
    arena_init(&arena);
    if (!storage_revision(s, record_key_number(key, "invite/volume", s->code)))
        sim_registry_set(s->world->registry, key, record_encode_invite(&record, &arena));
    arena_free(&arena);
}

/* Each node has room for all chunks, but one is needed for each replica. */
static bool chunks_fit(struct storage *s, const struct contract *contract)
{
    struct import_space space = import_space(contract, 2 * GIB, GIB);
    uint32_t nodes = 1 + storage_draw(s, 16);
    bool fits = false;
    for (uint32_t i = 0; i < nodes; i++)
        fits = import_space_add(&space, DISK_BYTES);
    if (fits != (nodes >= contract->replicas))
        STORAGE_BROKEN(s, "transfer", "the space of %u nodes is misjudged", nodes);
    return fits;
}

/* The first call plans, and the next admits by that plan. */
static void admit(struct storage *s, struct stored *v, struct plane *plane)
{
    struct transfer_command *command = move_new(s, v, plane, TRANSFER_ADMIT);
    struct transfer_offer *offer = &command->offer;
    struct contract_fault fault;
    if (v->plan.count)
        command->record = v->plan;
    else
        v->contract = any_contract(s);
    offer->volume.contract = bytes_from(v->contract);
    memcpy(offer->volume.name, command->record.name, sizeof offer->volume.name);
    memcpy(offer->volume.identity.uuid, v->uuid, sizeof v->uuid);
    INVARIANT(contract_parse(offer->volume.contract, &offer->contract, &fault) == OK);
    if (!v->plan.count) {
        if (transfer_plan(command) == OK && chunks_fit(s, &offer->contract))
            v->plan = command->record;
        free(command);
        return;
    }
    v->plan.count = 0;
    command->record.serial = s->code;
    command->credentials = "{}";
    invite(s, command->invitation);
    storage_command(&command->edit);
}

static void begin_move(struct storage *s, const struct stored *v, struct plane *plane,
                       const struct cell_volume *volume)
{
    const struct chunk_overview chunks = stored_overview(s, v);
    if (transfer_check_volume(volume, MIGRATION_MOVE, NULL) != OK ||
        (cell_has_chunks(volume) && transfer_chunks_obstacle(volume, &chunks)))
        return;
    if (stored_is_current(s, v, plane) && v->had_chunks &&
        (v->unimported || volume->record.chunks_held))
        STORAGE_BROKEN(s, "transfer", "%s may leave without all its chunks", volume->record.name);
    struct transfer_command *command = move_new(s, v, plane, TRANSFER_BEGIN);
    command->revision = volume->revision;
    storage_command(&command->edit);
}

/* --- other commands --- */

struct rescuing {
    struct edit edit; /* first */
    const struct stored *volume;
    uint64_t view_revision;
};

static enum err rescue_make(struct edit *edit)
{
    const struct rescuing *r = (struct rescuing *)edit;
    const struct cell_volume *volume = edit_read_volume(edit, r->volume->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || volume->record.deleted ||
        edit_read(edit, record_key_uuid(key, "view", r->volume->uuid))->revision !=
            r->view_revision)
        return ERR_CONFLICT;
    struct record_volume record = volume->record;
    struct view next = {.number = volume->view.number + 1,
                        .lapse = volume->view.number + 1,
                        .primary = record.replicas[0],
                        .count = 1,
                        .members = {record.replicas[0]}};
    transfer_rescue(edit, volume, &next, STAMP_ZERO);
    record.chunks_held = cell_has_chunks(volume);
    edit_put_volume(edit, &record);
    edit_put(edit, key, record_encode_view(&next, &edit->arena));
    return OK;
}

static void rescue(struct storage *s, struct stored *v, struct plane *plane,
                   const struct cell_volume *volume)
{
    bool answers = world_now(s->world) >= v->silent_until;
    if (view_is_away(&volume->view) && stored_is_current(s, v, plane) &&
        (v->in.state == MIGRATION_COPYING
             ? answers
             : v->out.state == MIGRATION_DONE || (answers && v->had_chunks)))
        STORAGE_BROKEN(s, "transfer", "%s is rescued beside the other cell", volume->record.name);
    if (!v->had_chunks && stored_primary(s, v)) /* a replica from before a return to the log */
        v->chunks[0] = (struct stored_chunk){stored_primary(s, v)->number, 0, UINT64_MAX};
    struct rescuing *r = edit_new(sizeof *r, plane, rescue_make, storage_done);
    r->volume = v;
    r->view_revision = volume->view_revision;
    storage_command(&r->edit);
}

/* At most one of the four conditions of a return is lacking. */
static bool may_set(struct storage *s, const struct cell_volume *volume, const char *text)
{
    struct contract after;
    if (!log_return_begins(volume, text, &after))
        return true;
    uint32_t lack = storage_draw(s, 12);
    const struct return_data data = {.tally = {.bytes = GIB, .live_bytes = GIB}};
    const struct return_replica replica = {.name = "node",
                                           .answers = lack != 0,
                                           .is_open = lack != 1,
                                           .available = lack == 2 ? 0 : 2 * GIB};
    bool fits = log_return_check_size(&data, lack == 3 ? GIB / 2 : 2 * GIB, NULL) == OK &&
                log_return_check_replica(&data, &replica, NULL) == OK;
    if (fits != (lack > 3))
        STORAGE_BROKEN(s, "chunks", "the space for a return to the log is misjudged");
    return fits;
}

static void give(const struct stored *v, struct plane *plane, enum command_kind kind,
                 const char *contract)
{
    struct cell_command *command = command_new(sizeof *command, plane, kind, storage_done);
    memcpy(command->identity.uuid, v->uuid, sizeof v->uuid);
    command->contract = contract;
    storage_command(&command->edit);
}

static void request(struct storage *s, struct stored *v, struct plane *plane,
                    const struct cell_volume *volume)
{
    static const uint8_t intents[] = {INTENT_EXPORT, INTENT_EXPORT, INTENT_SET,   INTENT_SET,
                                      INTENT_RESCUE, INTENT_PURGE,  INTENT_PURGE, INTENT_DELETE,
                                      INTENT_OTHER,  INTENT_OTHER,  INTENT_OTHER};
    const struct transfer t = transfer_of(&plane->catalog, v->uuid);
    struct transfer_request r = {.intent =
                                     (enum transfer_intent)intents[storage_draw(s, sizeof intents)],
                                 .linked = volume_names(volume, plane->catalog.self),
                                 .target_silent = world_now(s->world) < v->silent_until,
                                 .importing = v->unimported > 0};
    r.forced = storage_draw(s, 2) == 0;
    r.contract = any_contract(s);
    r.source_silent = r.linked && r.target_silent;
    if (r.target_silent && view_is_away(&volume->view) && storage_draw(s, 2))
        r.intent = INTENT_RESCUE;
    if (transfer_gate(plane, &t, volume, &r) != TRANSFER_PASSES)
        return;
    if (r.intent == INTENT_EXPORT)
        begin_move(s, v, plane, volume);
    else if (r.intent == INTENT_RESCUE)
        rescue(s, v, plane, volume);
    else if (r.intent == INTENT_OTHER)
        give(v, plane, COMMAND_RELEASE, NULL);
    else if (r.intent != INTENT_SET)
        give(v, plane, r.intent == INTENT_PURGE ? COMMAND_PURGE : COMMAND_DELETE, NULL);
    else if (may_set(s, volume, r.contract))
        give(v, plane, COMMAND_SET, r.contract);
}

/* No drain ends while a volume is held, or has lost its primary for good. */
static void clean_up(struct storage *s, const struct stored *v, struct plane *plane)
{
    if (v->was_live && !stored_primary(s, v) && !storage_draw(s, 200))
        give(v, plane, COMMAND_DELETE, NULL);
    else if (v->was_live && volume_state(s->world, v->uuid)->record.chunks_held &&
             !storage_draw(s, 20))
        give(v, plane, COMMAND_RELEASE, NULL);
}

void operator_step(struct storage *s, struct stored *v, struct plane *plane)
{
    const struct cell_volume *volume = catalog_volume(&plane->catalog, v->uuid);
    uint32_t what = storage_draw(s, 100);
    if (storage_healed(s))
        clean_up(s, v, plane);
    else if (what < 10 && volume && volume->revision)
        request(s, v, plane, volume);
    else if (what == 10)
        storage_command(&move_new(s, v, plane, TRANSFER_CANCEL)->edit);
    else if (what >= 88 && v->out.state != MIGRATION_DECIDED)
        admit(s, v, plane);
}
