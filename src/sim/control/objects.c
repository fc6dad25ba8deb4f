/* SPDX-License-Identifier: MIT
 *
 * objects.c: the S3 stores of storage.h.
 */
#include "core/cell/s3_stores.h"
#include "sim/control/storage.h"

#define OBJECTS     12u            /* of one stay */
#define SIX_DAYS_NS (360 * SECOND) /* see DAY_FACTOR in machine.c */

static void check_deletion(struct storage *s, const char *key)
{
    struct chunk_name name;
    for (const struct stored *v = s->volumes; v < s->volumes + STORED_VOLUMES; v++) {
        const struct volume_state *state = volume_state(s->world, v->uuid);
        if (!bucket_key_parse(v->uuid, key, &name))
            continue;
        if (state->exists && name.copy == v->stay)
            STORAGE_BROKEN(s, "objects", "%s loses an object", state->record.name);
        if (name.chunk == BUCKET_MARKER && v->used_elsewhere_ns &&
            world_now(s->world) - v->used_elsewhere_ns < SIX_DAYS_NS)
            STORAGE_BROKEN(s, "objects", "%s is purged under another registry", state->record.name);
    }
}

/* The scenario's faults seldom strike within a purge. This one lets another leader finish it. */
static void partition_leader(struct storage *s, const struct machine *leader)
{
    if (s->cut_until || storage_healed(s) || storage_draw(s, 8))
        return;
    s->cut_rack = leader->rack;
    s->cut_until = world_now(s->world) + 25 * SECOND;
    sim_registry_cut(s->world->registry, s->cut_rack, true, true);
}

static void begin(struct buckets *buckets, struct bucket_call *call)
{
    struct stored_machine *m = (struct stored_machine *)buckets;
    if (call->op == BUCKET_DELETE)
        check_deletion(m->machine->world->storage, call->key);
    else
        partition_leader(m->machine->world->storage, m->machine);
    sim_buckets_init(&m->buckets, &m->machine->world->storage->s3, m->machine->env);
    m->buckets.buckets.begin(&m->buckets.buckets, call);
}

static void cancel(struct buckets *buckets, struct bucket_call *call)
{
    bucket_cancel(&((struct stored_machine *)buckets)->buckets.buckets, call);
}

/* Without the option there is no store to call. */
struct buckets *storage_buckets(struct plane *plane)
{
    if (!machine_of(plane)->world->storage)
        return NULL;
    struct stored_machine *m = stored_machine(machine_of(plane));
    m->checked = (struct buckets){begin, cancel};
    return &m->checked;
}

/* --- stores --- */

struct defining {
    struct edit edit; /* first */
    const char *name;
    uint64_t revision;
};

static enum err add_or_remove(struct edit *edit)
{
    const struct defining *d = (struct defining *)edit;
    return s3_define(edit, d->name, d->revision, d->revision ? NULL : "{}", NULL);
}

static void define(struct storage *s, struct plane *plane)
{
    const char *name = storage_draw(s, 2) ? "a" : "b";
    uint64_t revision = s3_entry(&plane->catalog, name)->revision;
    if (storage_draw(s, revision ? 200 : 20))
        return;
    struct defining *d = edit_new(sizeof *d, plane, add_or_remove, storage_done);
    d->name = name;
    d->revision = revision;
    storage_command(&d->edit);
}

/* The removal is forced, and the operator empties the bucket. */
void objects_store_removed(struct storage *s, const char *store)
{
    for (uint32_t i = s->s3.count; i-- > 0;)
        if (strcmp(s->s3.objects[i].store, store) == 0)
            sim_s3_delete(&s->s3, store, s->s3.objects[i].key);
}

/* --- objects --- */

static void put(struct storage *s, const struct stored *v, struct chunk_name name)
{
    char key[BUCKET_KEY_MAX];
    bucket_key(v->uuid, name, key);
    sim_s3_put(&s->s3, volume_state(s->world, v->uuid)->contract.cold.store, key, bytes_from("x"));
}

void objects_step(struct storage *s, struct stored *v, struct plane *plane)
{
    const struct volume_state *state = volume_state(s->world, v->uuid);
    uint64_t now = world_now(s->world);
    bool is_cold = state->exists && state->contract.cold.kind == COLD_S3;
    if (s->cut_until && (now >= s->cut_until || storage_healed(s))) {
        sim_registry_cut(s->world->registry, s->cut_rack, false, false);
        s->cut_until = 0;
    }
    if (!storage_healed(s))
        define(s, plane);
    if (is_cold && stored_primary(s, v) && !storage_healed(s))
        put(s, v, (struct chunk_name){1 + storage_draw(s, OBJECTS), v->stay});
    /* Only when no command can purge it any more: that would override the marker. */
    bool expires = s->world->healed_ns && now - s->world->healed_ns > 20 * SECOND && !v->was_live &&
                   now - v->changed_ns > SECOND;
    if (is_cold && expires && !v->used_elsewhere_ns && !storage_draw(s, 1000)) {
        put(s, v,
            (struct chunk_name){BUCKET_MARKER, stamp_time((uint64_t)plane->ops->latest(plane))});
        v->used_elsewhere_ns = now;
    }
}
