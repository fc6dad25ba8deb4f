/* SPDX-License-Identifier: MIT
 *
 * marker.c: stores generation markers. See CC7 of cold.h; objects.c reads and deletes them.
 */
#include <string.h>

#include "core/chunk/cold/private.h"

#define MARKER_TEXT "This object keeps outdated replicas of the volume from deleting its chunks.\n"

/* A held volume deletes no marker (K7), so it stores only one in a reign. */
static bool is_due(const struct chunk_keeper *k, const struct listed_store *store)
{
    return k->options.site.limits.marker_ns &&
           (!store->marker_due_ns || (!k->holds && keeper_now(k) >= store->marker_due_ns));
}

void marker_renew(struct cold *cold, const struct listed_store *store)
{
    struct chunk_keeper *k = cold->k;
    struct objects *o = &cold->objects;
    INVARIANT(store->listed);
    if (o->marker.id || !is_due(k, store) || !keeper_acts(k))
        return;
    struct chunk_writes writes = keeper_writes(k);
    uint64_t id = k->options.owner->new_id(k->options.ctx);
    issued_note(k, &writes, id);
    if (k->options.owner->commit(k->options.ctx, &writes.set) == OK)
        o->marker = (struct marker){.id = id,
                                    .issued = store_last_stamp(k->options.store),
                                    .store = (uint32_t)(store - o->stores)};
}

/* After an error the next listing tries again. */
static void stored(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct cold *cold = OWNER(call, struct cold, objects.marker.put);
    struct objects *o = &cold->objects;
    INVARIANT(o->marker.id && o->marker.store < o->store_count);
    o->marker.id = 0;
    if (err == OK)
        o->stores[o->marker.store].marker_due_ns =
            keeper_now(cold->k) + cold->k->options.site.limits.marker_ns;
    else
        cold_say(cold, "the generation marker cannot be stored in s3(%s) now: %s", call->store,
                 answer->why);
}

void marker_tick(struct cold *cold)
{
    struct buckets *buckets = cold->k->options.site.buckets;
    struct marker *marker = &cold->objects.marker;
    if (!marker->id || marker->put.impl || !keeper_is_stable(cold->k, marker->issued))
        return;
    marker->put =
        (struct bucket_call){.op = BUCKET_PUT, .body = bytes_from(MARKER_TEXT), .done = stored};
    memcpy(marker->put.store, cold->objects.stores[marker->store].name, sizeof marker->put.store);
    bucket_key(cold->k->client.volume, (struct chunk_name){BUCKET_MARKER, marker->id},
               marker->put.key);
    buckets->begin(buckets, &marker->put);
}
