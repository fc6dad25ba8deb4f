/* SPDX-License-Identifier: MIT
 *
 * storage.c: the clock and the oracle of storage.h.
 */
#include "sim/control/storage.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/cell/s3_stores.h"

#define STEP_NS (100 * CELL_MS)
#define STREAM  431u

struct stored *stored_with(struct storage *s, const uint8_t uuid[16])
{
    for (uint32_t i = 0; s && i < STORED_VOLUMES; i++)
        if (memcmp(s->volumes[i].uuid, uuid, 16) == 0)
            return &s->volumes[i];
    return NULL;
}

struct machine *stored_primary(const struct storage *s, const struct stored *v)
{
    const struct view *view = &volume_state(s->world, v->uuid)->view;
    if (!v->was_live || view_is_away(view))
        return NULL;
    struct machine *machine = s->world->nodes[view->primary].machine;
    return machine_runs(machine) && machine->number == view->primary ? machine : NULL;
}

uint64_t storage_revision(const struct storage *s, const char *key)
{
    struct bytes value;
    uint64_t revision;
    return sim_registry_peek(s->world->registry, key, &value, &revision) ? revision : 0;
}

bool stored_is_current(const struct storage *s, const struct stored *v, const struct plane *plane)
{
    static const char *const kinds[] = {"volume", "view", MIGRATION_OUT, MIGRATION_IN};
    char key[REGISTRY_KEY_MAX + 1];
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        record_key_uuid(key, kinds[i], v->uuid);
        if (catalog_key(&plane->catalog, key)->revision != storage_revision(s, key))
            return false;
    }
    return plane->catalog.known;
}

void storage_done(struct edit *edit, enum err err)
{
    (void)err;
    free(edit);
}

void storage_command(struct edit *edit)
{
    edit_as_command(edit, "operator", NULL);
    edit_begin(edit);
}

/* --- the oracle --- */

static void write_move(struct storage *s, struct stored *v, const struct registry_write *write)
{
    const struct volume_state *state = volume_state(s->world, v->uuid);
    struct migration *record = key_begins(write->key, MIGRATION_OUT) ? &v->out : &v->in;
    enum migration_state was = record->state;
    INVARIANT(migration_decode(write->value, record) == OK);
    run_say(s->world->system.run, "registry", "%s of %s: state %u", write->key, record->name,
            record->state);
    if (record->state == MIGRATION_CANCELLED && was != MIGRATION_COPYING &&
        view_is_away(&state->view))
        STORAGE_BROKEN(s, "transfer", "the move of %s is cancelled too late", record->name);
    if (record->state == MIGRATION_COPYING && was == MIGRATION_COPYING)
        STORAGE_BROKEN(s, "transfer", "%s has two moves at once", record->name);
    if (record != &v->in || record->state != MIGRATION_COPYING)
        return;
    if (record->serial != s->code++)
        STORAGE_BROKEN(s, "transfer", "a used code admits %s", record->name);
    v->stay++;
    v->unimported = state->contract.data == DATA_CHUNKS ? STORED_CHUNKS : 0;
    memset(v->chunks, 0, sizeof v->chunks);
}

static void check_volume(struct storage *s, struct stored *v)
{
    const struct volume_state *state = volume_state(s->world, v->uuid);
    const char *name = state->record.name, *store = state->contract.cold.store;
    char key[REGISTRY_KEY_MAX + 1];
    bool live = state->exists && !state->record.deleted;
    if (!live && (v->out.state == MIGRATION_COPYING || v->out.state == MIGRATION_DECIDED ||
                  v->in.state == MIGRATION_COPYING))
        STORAGE_BROKEN(s, "transfer", "%s is deleted while its move needs it", name);
    if (live && !storage_revision(s, record_key_text(key, "name", name)))
        STORAGE_BROKEN(s, "transfer", "the name of %s is not reserved", name);
    if (state->exists && store[0] && !storage_revision(s, record_key_text(key, "s3/store", store)))
        STORAGE_BROKEN(s, "objects", "%s names a store that is removed", name);
    if (v->had_chunks && state->contract.data == DATA_LOG && stored_chunk_count(v))
        STORAGE_BROKEN(s, "chunks", "%s has returned to the log without its chunks", name);
    if (live != v->was_live)
        v->changed_ns = world_now(s->world);
    if (!state->exists)
        memset(v->chunks, 0, sizeof v->chunks);
    if (state->view.number > v->last_view)
        v->last_view = state->view.number;
    v->was_live = live;
    v->had_chunks = state->contract.data == DATA_CHUNKS;
}

void storage_commits(struct world *world, const struct registry_write *writes, size_t count)
{
    struct storage *s = world->storage;
    uint8_t uuid[16];
    for (const struct registry_write *w = writes; s && w < writes + count; w++) {
        const char *last = strrchr(w->key, '/');
        if (key_begins(w->key, "node/"))
            s->leaving_ns[strtoul(last + 1, NULL, 10)] = world_now(world);
        else if (key_begins(w->key, STORE_KEYS) && !w->value.data)
            objects_store_removed(s, last + 1);
        else if ((key_begins(w->key, MIGRATION_OUT) || key_begins(w->key, MIGRATION_IN)) &&
                 record_uuid(last + 1, uuid))
            write_move(s, stored_with(s, uuid), w);
    }
    for (uint32_t i = 0; s && i < STORED_VOLUMES; i++)
        check_volume(s, &s->volumes[i]);
}

static const char *unrest_of(const struct storage *s, const struct stored *v)
{
    const struct volume_state *state = volume_state(s->world, v->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    struct chunk_name name;
    if (v->out.state == MIGRATION_COPYING || (v->was_live && view_is_away(&state->view)))
        return "is neither here nor retired";
    if (storage_revision(s, record_key_uuid(key, MIGRATION_LINK, v->uuid)))
        return "keeps the credentials of its move";
    if (storage_revision(s, record_key_uuid(key, "s3/purge", v->uuid)))
        return "keeps the note of its purge";
    if (v->was_live && (state->record.returns_to_log || (!v->had_chunks && stored_chunk_count(v))))
        return "has not returned to the log";
    for (uint32_t i = 0; !state->exists && v->had_chunks && i < s->s3.count; i++)
        if (bucket_key_parse(v->uuid, s->s3.objects[i].key, &name))
            return "is purged, and has objects";
    return NULL;
}

bool storage_is_settled(const struct world *world, struct store_error *why)
{
    const struct storage *s = world->storage;
    enum err err = OK;
    for (uint32_t i = 0; s && i < world->machine_count; i++)
        if (machine_runs(&world->machines[i]) && s->machines[i].disk.draining)
            err = err_say(why, ERR_AGAIN, "the disk of node %u drains", world->machines[i].number);
    for (uint32_t i = 0; s && i < STORED_VOLUMES; i++) {
        const char *unrest = unrest_of(s, &s->volumes[i]);
        if (unrest)
            err = err_say(why, ERR_AGAIN, "%s %s",
                          volume_state(world, s->volumes[i].uuid)->record.name, unrest);
    }
    return err == OK;
}

/* --- start and stop --- */

static void step(struct env_timer *timer)
{
    struct storage *s = OWNER(timer, struct storage, timer);
    struct world *world = s->world;
    s->s3.fail_per_mille = storage_healed(s) ? 0 : 5;
    for (struct stored *v = s->volumes; v < s->volumes + STORED_VOLUMES; v++) {
        const struct machine *machine = machine_any(world, &s->chance);
        other_cell_step(s, v);
        keeper_step(s, v);
        if (machine && machine->plane->catalog.known) {
            objects_step(s, v, machine->plane);
            operator_step(s, v, machine->plane);
        }
    }
    for (uint32_t i = 0; i < world->machine_count; i++)
        if (machine_runs(&world->machines[i]))
            disk_step(s, &s->machines[i]);
    world->env->ops->timer_start(world->env, timer, STEP_NS);
}

void storage_begin(struct world *world)
{
    if (!world_option(world, "storage", 0))
        return;
    struct storage *s = world->storage =
        zalloc(sizeof *s + world->machine_count * sizeof *s->machines);
    s->world = world;
    s->chance = run_stream(world->system.run, STREAM);
    s->code = 1;
    for (uint32_t i = 0; i < world->machine_count; i++)
        s->machines[i] = (struct stored_machine){.machine = &world->machines[i], .disk.number = 1};
    for (uint32_t i = 0; i < STORED_VOLUMES; i++) {
        world->volumes =
            grow(world->volumes, world->volume_count, &world->volume_room, sizeof *world->volumes);
        memcpy(s->volumes[i].uuid, &world->volume_count, sizeof world->volume_count);
        s->volumes[i].uuid[15] = 1; /* no real UUID is all zeros */
        world->volumes[world->volume_count++] =
            (struct volume_state){.chosen = -1, .copy_ns = SECOND};
    }
    s->timer.fire = step;
    world->env->ops->timer_start(world->env, &s->timer, STEP_NS);
}

void storage_lose(const struct machine *machine, struct plane *plane)
{
    s3_purge_stop(plane);
    s3_purge_free(plane);
    drains_abandon(plane);
    if (!machine->world->storage)
        return;
    struct stored_machine *m = stored_machine(machine);
    memset(m->questions, 0, sizeof m->questions);
    m->disk = (struct data_disk){.number = m->disk.number, .draining = m->disk.draining};
}

void storage_free(struct world *world)
{
    if (world->storage)
        sim_s3_free(&world->storage->s3);
    free(world->storage);
}
