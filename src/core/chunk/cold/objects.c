/* SPDX-License-Identifier: MIT
 *
 * objects.c: deletes the volume's objects in S3 stores that no record lists: those that a commit
 * has dropped, and the strays that a listing finds. See CC4 of cold.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/chunk/cold/private.h"

#define DEAD_MOST 65536u /* in a list; a later listing finds the others */

static void add_dead(struct cold *cold, struct dead_objects *list, const char *store,
                     struct chunk_name name)
{
    if (list->count == DEAD_MOST)
        return;
    list->items = grow(list->items, list->count, &list->room, sizeof *list->items);
    struct dead_object *dead = &list->items[list->count++];
    *dead = (struct dead_object){.name = name, .after = store_last_stamp(cold->k->options.store)};
    memcpy(dead->store, store, sizeof dead->store);
}

static struct listed_store *store_named(struct objects *o, const char *name)
{
    for (uint32_t i = 0; i < o->store_count; i++)
        if (strcmp(o->stores[i].name, name) == 0)
            return &o->stores[i];
    o->stores = grow(o->stores, o->store_count, &o->store_room, sizeof *o->stores);
    o->stores[o->store_count] = (struct listed_store){.due_ns = 0};
    memcpy(o->stores[o->store_count].name, name, COLD_STORE_MAX);
    return &o->stores[o->store_count++];
}

void objects_note_store(struct cold *cold, const char *name)
{
    store_named(&cold->objects, name);
}

void cold_doom(struct cold *cold, const struct chunk_record *record)
{
    struct objects *o = &cold->objects;
    if (record->encoding != CHUNK_IN_S3)
        return;
    add_dead(cold, &o->doomed, record->store, (struct chunk_name){record->id, record->object});
    if (o->doomed.count == DEAD_MOST)
        store_named(o, record->store)->due_ns = 0;
}

void cold_store_failed(struct cold *cold, const char *name, const char *why)
{
    struct listed_store *store = store_named(&cold->objects, name);
    snprintf(store->failure, sizeof store->failure, "s3(%s): %s", name, why);
    cold_back_off(cold, &cold->objects.failing);
    store->due_ns = cold->objects.failing.until_ns;
}

const char *cold_store_failure(const struct cold *cold)
{
    const struct objects *o = &cold->objects;
    for (uint32_t i = 0; i < o->store_count; i++)
        if (o->stores[i].failure[0])
            return o->stores[i].failure;
    return NULL;
}

/* The next listing finds what is left, so the store's part of the queue holds no other store up. */
static void store_failed(struct cold *cold, const struct bucket_call *call, const char *why)
{
    struct objects *o = &cold->objects;
    uint32_t kept = 0;
    cold_say(cold, "unused objects cannot be deleted from s3(%s) now: %s", call->store, why);
    for (uint32_t i = 0; i < o->doomed.count; i++)
        if (strcmp(o->doomed.items[i].store, call->store) != 0)
            o->doomed.items[kept++] = o->doomed.items[i];
    o->doomed.count = kept;
    cold_store_failed(cold, call->store, why);
}

/* --- deleting --- */

static void delete_next(struct cold *cold);

static void deleted(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct cold *cold = OWNER(call, struct cold, objects.deletion);
    INVARIANT(call->op == BUCKET_DELETE && !call->impl); /* BK1 */
    if (err == OK)
        cold->objects.failing.failures = 0;
    else
        store_failed(cold, call, answer->why);
    delete_next(cold);
}

static bool is_listed(const struct cold *cold, struct chunk_name name)
{
    struct chunk_record record;
    return chunk_record_get(cold->k->options.store, name.chunk, &record) == OK &&
           record.encoding == CHUNK_IN_S3 && record.object == name.copy;
}

/* From the end of the list, which needs no shifting. */
static void delete_next(struct cold *cold)
{
    struct objects *o = &cold->objects;
    struct buckets *buckets = cold->k->options.site.buckets;
    if (o->deletion.impl || !o->doomed.count || !keeper_acts(cold->k) || cold->k->holds) /* K7 */
        return;
    const struct dead_object *dead = &o->doomed.items[o->doomed.count - 1];
    if (!keeper_is_stable(cold->k, dead->after) && !MUTANT(cold_object_deleted_early)) /* CC4 */
        return;
    INVARIANT(!is_listed(cold, dead->name) || MUTANT(cold_inventory_takes_new) ||
              MUTANT(cold_id_not_stable)); /* K6 */
    o->deletion = (struct bucket_call){.op = BUCKET_DELETE, .done = deleted};
    memcpy(o->deletion.store, dead->store, sizeof o->deletion.store);
    bucket_key(cold->k->client.volume, dead->name, o->deletion.key);
    o->doomed.count--;
    buckets->begin(buckets, &o->deletion);
}

/* --- the inventory --- */

/* K6. A stray stays one, because no later job has its id. */
static bool is_stray(const struct cold *cold, struct chunk_name name)
{
    const struct chunk_keeper_options *o = &cold->k->options;
    struct chunk_record record;
    if (name.copy > o->owner->stable(o->ctx).time || cold_writes(cold, name))
        return false;
    enum err err = chunk_record_get(o->store, name.chunk, &record);
    return err == ERR_NOENT || (err == OK && record.object != name.copy);
}

static void doom_strays(struct cold *cold, const char *store)
{
    struct objects *o = &cold->objects;
    INVARIANT(keeper_acts(cold->k) && !o->listing.impl); /* CC4 */
    for (uint32_t i = 0; i < o->strays.count; i++)
        add_dead(cold, &o->doomed, store, o->strays.items[i].name);
    cold->k->status.strays += o->strays.count;
    if (o->doomed.count == DEAD_MOST)
        store_named(o, store)->due_ns = 0;
    o->strays.count = 0;
    if (!o->doomed.count) /* else the deletions show whether the store works */
        o->failing.failures = 0;
}

static void listed(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct cold *cold = OWNER(call, struct cold, objects.listing);
    struct buckets *buckets = cold->k->options.site.buckets;
    struct bytes keys = answer->bytes;
    struct chunk_name name;
    if (err != OK) {
        store_failed(cold, call, answer->why);
        return;
    }
    store_named(&cold->objects, call->store)->failure[0] = '\0';
    if (!keeper_acts(cold->k)) {
        store_named(&cold->objects, call->store)->due_ns = 0;
        return;
    }
    for (const char *key; (key = bucket_next_key(&keys));)
        if (bucket_key_parse(cold->k->client.volume, key, &name) && is_stray(cold, name))
            add_dead(cold, &cold->objects.strays, call->store, name);
    if (!answer->next || MUTANT(cold_partial_listing_deletes)) /* CC4 */
        doom_strays(cold, call->store);
    call->token = answer->next;
    if (answer->next)
        buckets->begin(buckets, call);
}

static void list_next(struct cold *cold)
{
    const struct chunk_site *site = &cold->k->options.site;
    struct objects *o = &cold->objects;
    for (uint32_t i = 0; i < o->store_count && !o->listing.impl && !o->doomed.count; i++) {
        if (keeper_now(cold->k) < o->stores[i].due_ns)
            continue;
        o->stores[i].due_ns = keeper_now(cold->k) + site->limits.inventory_ns;
        o->strays.count = 0;
        o->listing = (struct bucket_call){.op = BUCKET_LIST, .done = listed};
        memcpy(o->listing.store, o->stores[i].name, sizeof o->listing.store);
        bucket_prefix(cold->k->client.volume, o->listing.key);
        site->buckets->begin(site->buckets, &o->listing);
    }
}

void objects_tick(struct cold *cold)
{
    if (!keeper_acts(cold->k) || cold->k->holds)
        return;
    list_next(cold);
    delete_next(cold);
}

/* What is not deleted yet is a stray for the next primary. */
void objects_end(struct cold *cold)
{
    struct objects *o = &cold->objects;
    bucket_cancel(cold->k->options.site.buckets, &o->deletion);
    bucket_cancel(cold->k->options.site.buckets, &o->listing);
    free(o->doomed.items);
    free(o->strays.items);
    free(o->stores);
    memset(o, 0, sizeof *o);
}
