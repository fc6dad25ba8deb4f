/* SPDX-License-Identifier: MIT
 *
 * objects.c: deletes the volume's objects in S3 stores that no record lists: those that a commit
 * has dropped, and the strays that a listing finds. See CC4 and CC5 of cold.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/chunk/cold/private.h"

#define DEAD_MOST  65536u /* in a list; a later listing finds the others */
#define LIST_EVERY 15u    /* failover times, for each LIST_KEYS objects */
#define LIST_KEYS  1000u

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

const char *cold_store_at(const struct cold *cold, uint32_t index)
{
    return index < cold->objects.store_count ? cold->objects.stores[index].name : NULL;
}

void cold_list_again(struct cold *cold)
{
    for (uint32_t i = 0; i < cold->objects.store_count; i++)
        cold->objects.stores[i].due_ns = 0;
}

bool cold_is_listing(const struct cold *cold)
{
    const struct objects *o = &cold->objects;
    bool lists = o->listing.impl || o->losses.scan.runs || o->losses.count;
    for (uint32_t i = 0; i < o->store_count; i++)
        lists |= !o->stores[i].due_ns;
    return lists && store_has_chunks(cold->k->options.store) && !cold_store_failure(cold);
}

static void list_within(struct cold *cold, struct listed_store *store, uint64_t failovers)
{
    uint64_t due_ns = keeper_now(cold->k) + failovers * cold->k->options.failover_ns;
    store->due_ns = due_ns < store->due_ns ? due_ns : store->due_ns;
}

static void drop_chunk(struct dead_objects *list, uint64_t chunk)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i].name.chunk != chunk)
            list->items[kept++] = list->items[i];
    list->count = kept;
}

void cold_reprieve(struct cold *cold, uint64_t chunk)
{
    struct objects *o = &cold->objects;
    drop_chunk(&o->doomed, chunk);
    drop_chunk(&o->strays, chunk);
    o->losses.stored_before = 0; /* a listing under way has compared the old record */
    for (uint32_t i = 0; i < o->store_count; i++)
        list_within(cold, &o->stores[i], 1);
    cooling_note(cold, chunk, TRANSCODE_SKIPPED);
}

void cold_note_store(struct cold *cold, const char *name)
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

static void note_working(struct cold *cold, struct listed_store *store)
{
    if (store->failure[0])
        search_store_recovered(cold->k);
    store->failure[0] = '\0';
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
    if (err == OK && answer->only_hidden)
        cold_say(cold, "s3(%s) keeps deleted objects as hidden versions: %s", call->store,
                 answer->why);
    if (err == OK && cold->k->options.site.limits.marker_ns &&
        strcmp(call->store, cold->policy.store) != 0) /* the marker may be all that is left */
        list_within(cold, store_named(&cold->objects, call->store), 1);
    delete_next(cold);
}

static bool is_listed(const struct cold *cold, struct chunk_name name)
{
    struct chunk_record record;
    return chunk_record_get(cold->k->options.store, name.chunk, &record) == OK &&
           record.encoding == CHUNK_IN_S3 && record.object == name.copy;
}

/* CC5. The objects that it drops are strays for the next listing. */
static const struct dead_object *next_deletable(struct cold *cold)
{
    struct objects *o = &cold->objects;
    bool behind = o->doomed.count && placement_is_behind(cold->k);
    for (; o->doomed.count; o->doomed.count--) {
        const struct dead_object *dead = &o->doomed.items[o->doomed.count - 1];
        struct listed_store *store = store_named(o, dead->store);
        if (dead->released || dead->name.chunk == BUCKET_MARKER)
            return dead;
        if (!store->listed)
            return NULL;
        if (!behind && dead->name.copy > store->generation)
            return dead;
        list_within(cold, store, 1);
    }
    return NULL;
}

/* From the end of the list, which needs no shifting. */
static void delete_next(struct cold *cold)
{
    struct objects *o = &cold->objects;
    struct buckets *buckets = cold->k->options.site.buckets;
    if (o->deletion.impl || !keeper_acts(cold->k) || cold->k->holds) /* K7 */
        return;
    const struct dead_object *dead = next_deletable(cold);
    if (!dead)
        return;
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

/* CC7. Markers are listed in the order of their ids. `later` 0: the store needs none. */
static void supersede_marker(struct cold *cold, const char *store, uint64_t later)
{
    struct objects *o = &cold->objects;
    if (o->own_marker && !cold->k->holds)
        add_dead(cold, &o->doomed, store, (struct chunk_name){BUCKET_MARKER, o->own_marker});
    o->own_marker = later;
}

/* K6, K9. No later job has the id of a stray, so only cold_reprieve can take it back. */
static void judge_object(struct cold *cold, const char *store, struct chunk_name name)
{
    const struct chunk_keeper_options *options = &cold->k->options;
    struct objects *o = &cold->objects;
    struct chunk_record record;
    if (name.chunk == BUCKET_MARKER && issued_here(cold->k, name.copy)) {
        supersede_marker(cold, store, name.copy);
        return;
    }
    enum err err = chunk_record_get(options->store, name.chunk, &record);
    if (err == OK && record.object == name.copy) {
        losses_note_present(cold, name.chunk);
        return;
    }
    if (name.copy > o->generation && !issued_here(cold->k, name.copy))
        o->generation = name.copy;
    if (name.copy > options->owner->stable(options->ctx).time || cold_writes(cold, name))
        return;
    if (err == ERR_NOENT || (err == OK && !health_is_unreadable(cold->k, &record)))
        add_dead(cold, &o->strays, store, name);
    else
        list_within(cold, store_named(o, store), LIST_EVERY);
}

static void quarantine_strays(struct cold *cold, const char *store)
{
    const struct chunk_site *site = &cold->k->options.site;
    struct dead_objects *strays = &cold->objects.strays;
    INVARIANT(strays->count > 0);
    struct chunk_name *names = zalloc(strays->count * sizeof *names);
    for (uint32_t i = 0; i < strays->count; i++)
        names[i] = strays->items[i].name;
    if (site->quarantine)
        site->quarantine(site->ctx, store, names, strays->count);
    free(names);
    strays->count = 0;
}

static void doom_strays(struct cold *cold, const char *store)
{
    struct objects *o = &cold->objects;
    INVARIANT(keeper_acts(cold->k) && !o->listing.impl); /* CC4 */
    if (cold->k->holds)                                  /* K7 */
        o->strays.count = 0;
    if (o->strays.count && (o->generation || placement_is_behind(cold->k))) /* CC5 */
        quarantine_strays(cold, store);
    for (uint32_t i = 0; i < o->strays.count; i++)
        add_dead(cold, &o->doomed, store, o->strays.items[i].name);
    cold->k->status.strays += o->strays.count;
    if (o->doomed.count == DEAD_MOST)
        store_named(o, store)->due_ns = 0;
    o->strays.count = 0;
    if (!o->doomed.count) /* else the deletions show whether the store works */
        o->failing.failures = 0;
}

/* A store in use is listed as often as one request for each LIST_EVERY allows. */
static void end_listing(struct cold *cold, struct listed_store *store)
{
    struct objects *o = &cold->objects;
    store->listed = true;
    store->generation = o->generation;
    if (o->losses.present.count || o->generation || strcmp(store->name, cold->policy.store) == 0)
        list_within(cold, store, (uint64_t)LIST_EVERY * (1 + o->losses.present.count / LIST_KEYS));
    losses_listing_ended(cold);
    if (o->losses.present.count)
        marker_renew(cold, store);
    else
        supersede_marker(cold, store->name, 0);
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
    note_working(cold, store_named(&cold->objects, call->store));
    if (!keeper_acts(cold->k)) {
        store_named(&cold->objects, call->store)->due_ns = 0;
        return;
    }
    for (const char *key; (key = bucket_next_key(&keys));)
        if (bucket_key_parse(cold->k->client.volume, key, &name))
            judge_object(cold, call->store, name);
    if (!answer->next || MUTANT(cold_partial_listing_deletes)) /* CC4 */
        doom_strays(cold, call->store);
    call->token = answer->next;
    if (answer->next)
        buckets->begin(buckets, call);
    else
        end_listing(cold, store_named(&cold->objects, call->store));
}

static void list_next(struct cold *cold)
{
    const struct chunk_site *site = &cold->k->options.site;
    struct objects *o = &cold->objects;
    for (uint32_t i = 0; i < o->store_count && !o->listing.impl && !o->losses.scan.runs; i++) {
        bool deletes =
            (o->doomed.count || o->deletion.impl) && o->stores[i].listed && !cold->k->holds;
        if (deletes || keeper_now(cold->k) < o->stores[i].due_ns)
            continue;
        o->stores[i].due_ns = keeper_now(cold->k) + site->limits.inventory_ns;
        o->strays.count = 0;
        o->generation = o->own_marker = 0;
        losses_listing_begins(cold);
        o->listing = (struct bucket_call){.op = BUCKET_LIST, .done = listed};
        memcpy(o->listing.store, o->stores[i].name, sizeof o->listing.store);
        bucket_prefix(cold->k->client.volume, o->listing.key);
        site->buckets->begin(site->buckets, &o->listing);
    }
}

void objects_tick(struct cold *cold)
{
    if (!keeper_acts(cold->k) || keeper_now(cold->k) < cold->k->probed_ns)
        return;
    list_next(cold);
    delete_next(cold);
    marker_tick(cold);
    losses_tick(cold);
}

/* --- for the node --- */

static bool gather(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct chunk_objects *page = ctx;
    (void)k;
    if (record->object && !record->object_lost && strcmp(record->store, page->store) == 0)
        page->names[page->count++] = (struct chunk_name){record->id, record->object};
    return page->count < CHUNK_OBJECTS_PAGE;
}

bool chunk_keeper_objects(struct chunk_keeper *k, struct chunk_objects *page)
{
    struct record_scan scan = {.runs = true, .from = page->from};
    page->count = 0;
    if (!keeper_acts(k) || (!record_scan_step(k, &scan, gather, page) && scan.from == page->from))
        return false;
    page->from = scan.from;
    return true;
}

bool chunk_keeper_discard(struct chunk_keeper *k, const struct chunk_objects *page)
{
    struct objects *o = &k->cold->objects;
    char store[COLD_STORE_MAX] = "";
    bool all = true;
    INVARIANT(page->count <= CHUNK_OBJECTS_PAGE && cold_store_sound(page->store));
    if (!keeper_acts(k) || k->holds || !k->repair.census.current || cold_store_failure(k->cold) ||
        o->listing.impl || o->doomed.count + page->count > DEAD_MOST)
        return false;
    memcpy(store, page->store, strlen(page->store));
    for (const struct chunk_name *name = page->names; name < page->names + page->count; name++) {
        struct chunk_record record;
        enum err err = chunk_record_get(k->options.store, name->chunk, &record);
        if (is_listed(k->cold, *name) || cold_writes(k->cold, *name))
            continue;
        if (err == OK ? health_is_unreadable(k, &record) : err != ERR_NOENT) {
            all = false;
            continue;
        }
        add_dead(k->cold, &o->doomed, store, *name);
        o->doomed.items[o->doomed.count - 1].released = true;
    }
    list_within(k->cold, store_named(o, store), 1);
    return all;
}

/* What is not deleted yet is a stray for the next primary. */
void objects_end(struct cold *cold)
{
    struct objects *o = &cold->objects;
    bucket_cancel(cold->k->options.site.buckets, &o->deletion);
    bucket_cancel(cold->k->options.site.buckets, &o->listing);
    bucket_cancel(cold->k->options.site.buckets, &o->marker.put);
    free(o->doomed.items);
    free(o->strays.items);
    free(o->stores);
    free(o->losses.present.ids);
    free(o->losses.reports);
    memset(o, 0, sizeof *o);
}
