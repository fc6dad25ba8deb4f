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

/* --- writing --- */

struct timeline_writer {
    struct stamp last; /* of its last record */
    struct arena arena;
};

struct timeline_writer *timeline_writer_new(void)
{
    struct timeline_writer *writer = zalloc(sizeof *writer);
    writer->last = STAMP_MAX;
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

void timeline_prepare(struct timeline_writer *writer, struct env *env, struct store *store,
                      struct write_set *writes)
{
    const struct stamp last = store_last_stamp(store);
    if (stamp_compare(last, writer->last) == 0) /* AN1 */
        return;
    struct ancestry ancestry;
    ancestry_of_store(store, &ancestry);
    if (MUTANT(restart_continues_timeline) && ancestry.count)
        return;
    ancestry_fork(&ancestry, last.time, env->ops->random(env));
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

void timeline_committed(struct timeline_writer *writer, struct stamp stamp)
{
    INVARIANT(stamp_may_have_timeline(stamp));
    writer->last = stamp;
}
