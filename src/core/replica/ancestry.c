/* SPDX-License-Identifier: MIT
 *
 * ancestry.c: see ancestry.h.
 */
#include "core/replica/ancestry.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/arena.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mutants_timeline.h"

#define SIGNATURE_MASK UINT64_C(15)
#define SIGNATURE      UINT64_C(9)

/* Beside GROUP_OBJECT. Every release takes it for a cached answer that is out of range, and
 * ignores it (clients/answers.c). */
static const struct object_key ancestry_key = {
    .kind = OBJECT_SESSION, .ino = 0, .sub = UINT64_C(0xfffffffa)};

/* --- reading --- */

struct object_key ancestry_object(void)
{
    return ancestry_key;
}

bool object_is_ancestry(const struct object_key *key)
{
    return object_key_equal(key, &ancestry_key);
}

bool stamp_may_have_timeline(struct stamp stamp)
{
    return (stamp.time & SIGNATURE_MASK) == SIGNATURE;
}

void ancestry_up_to(struct store *store, struct stamp last, struct ancestry *out)
{
    struct object_version version;
    *out = (struct ancestry){0};
    if (store_get(store, ancestry_key, STAMP_MAX, &version) != OK || !version.present)
        return;
    const bool is_earlier = stamp_compare(last, version.stamp) < 0;
    if (is_earlier || (last.node == version.stamp.node && stamp_may_have_timeline(last))) /* AN3 */
        (void)ancestry_decode(version.value, out);
}

void ancestry_of_store(struct store *store, struct ancestry *out)
{
    ancestry_up_to(store, store_last_stamp(store), out);
}

bool ancestry_refresh(struct ancestry_cache *cache, struct store *store)
{
    if (store_is_at(store, cache->read_at))
        return false;
    ancestry_of_store(store, &cache->ancestry);
    cache->read_at = store_version(store);
    return true;
}

/* --- writing --- */

struct timeline_writer {
    uint64_t timeline;            /* the last one that it has begun */
    struct store_version written; /* after its last record */
    struct arena arena;
};

struct timeline_writer *timeline_writer_new(void)
{
    struct timeline_writer *writer = zalloc(sizeof *writer);
    arena_init(&writer->arena);
    return writer;
}

void timeline_writer_free(struct timeline_writer *writer)
{
    if (writer)
        arena_free(&writer->arena);
    free(writer);
}

struct stamp timeline_next_stamp(struct hlc *clock, uint64_t wall_ns)
{
    const uint64_t least = hlc_next(clock, wall_ns).time;
    clock->last.time += (SIGNATURE - least) & SIGNATURE_MASK;
    INVARIANT(clock->last.time >= least && stamp_may_have_timeline(clock->last));
    return clock->last;
}

/* AN1. The repair of an object changes the store's version, and keeps the log. */
static bool ends_with_own_record(const struct timeline_writer *writer, struct timeline_position end)
{
    return writer->timeline && end.offset == writer->written.last.time &&
           timeline_of(end) == writer->timeline;
}

void timeline_prepare(struct timeline_writer *writer, struct env *env, struct store *store,
                      struct write_set *writes)
{
    if (store_is_at(store, writer->written)) /* AN1 */
        return;
    struct ancestry ancestry;
    ancestry_of_store(store, &ancestry);
    const struct timeline_position end = {&ancestry, store_last_stamp(store).time};
    if (ends_with_own_record(writer, end) || (MUTANT(restart_continues_timeline) && ancestry.count))
        return;
    ancestry_fork(&ancestry, end.offset, env->ops->random(env));
    writer->timeline = ancestry.timelines[0].id;
    arena_reset(&writer->arena);
    struct write *items = ARENA_ARRAY(&writer->arena, struct write, writes->count + 1);
    if (writes->count)
        memcpy(items, writes->items, writes->count * sizeof *items);
    items[writes->count] = (struct write){
        .action = WRITE_PUT,
        .key = ancestry_key,
        .value = ancestry_encode(&ancestry, arena_alloc(&writer->arena, ANCESTRY_BYTES))};
    *writes = (struct write_set){items, writes->count + 1};
}

void timeline_committed(struct timeline_writer *writer, const struct store *store,
                        struct stamp stamp)
{
    INVARIANT(stamp_may_have_timeline(stamp));
    writer->written = (struct store_version){stamp, store_version(store).adoption};
}
