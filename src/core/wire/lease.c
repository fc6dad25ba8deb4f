/* SPDX-License-Identifier: MIT
 *
 * lease.c: promises on the wire, and the objects that they are about.
 */
#include "core/lock/taken.h"
#include "core/wire/private.h"

static bool may_be_kept(uint32_t kind)
{
    return kind == OBJECT_INODE || kind == OBJECT_DIRENT || kind == OBJECT_XATTR;
}

/* --- packing --- */

static Pactfs__Wire__Object **pack_objects(const struct ws_found *all, uint32_t count,
                                           struct arena *arena)
{
    INVARIANT(count <= WIRE_OBJECTS_MAX);
    Pactfs__Wire__Object *objects = arena_alloc(arena, sizeof *objects * count);
    Pactfs__Wire__Object **out = arena_alloc(arena, sizeof(Pactfs__Wire__Object *) * count);
    for (uint32_t i = 0; i < count; i++) {
        const struct ws_found *from = &all[i];
        pactfs__wire__object__init(&objects[i]);
        objects[i].kind = from->key.kind;
        objects[i].ino = from->key.ino;
        objects[i].sub = from->key.sub;
        objects[i].time = from->version.stamp.time;
        objects[i].node = from->version.stamp.node;
        objects[i].present = from->version.present;
        if (from->version.present)
            objects[i].value = wire_binary(from->version.value);
        out[i] = &objects[i];
    }
    return out;
}

static Pactfs__Wire__Range **pack_ranges(const struct ws_range *all, uint32_t count,
                                         struct arena *arena)
{
    INVARIANT(count <= WIRE_OBJECTS_MAX);
    Pactfs__Wire__Range *ranges = arena_alloc(arena, sizeof *ranges * count);
    Pactfs__Wire__Range **out = arena_alloc(arena, sizeof(Pactfs__Wire__Range *) * count);
    for (uint32_t i = 0; i < count; i++) {
        pactfs__wire__range__init(&ranges[i]);
        ranges[i].kind = all[i].kind;
        ranges[i].ino = all[i].ino;
        ranges[i].from = all[i].from;
        ranges[i].to = all[i].to;
        out[i] = &ranges[i];
    }
    return out;
}

static Pactfs__Wire__Prefetch *pack_prefetch(const struct message_prefetch *from,
                                             struct arena *arena)
{
    Pactfs__Wire__Prefetch *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__prefetch__init(out);
    out->n_objects = from->object_count;
    out->objects = pack_objects(from->objects, from->object_count, arena);
    out->n_ranges = from->range_count;
    out->ranges = pack_ranges(from->ranges, from->range_count, arena);
    out->n_exclusive = from->exclusive_count;
    out->exclusive = (uint64_t *)(uintptr_t)from->exclusive;
    out->recall = from->recall;
    return out;
}

static Pactfs__Wire__BlockMap *pack_block_map(const struct message_block_map *from,
                                              struct arena *arena)
{
    Pactfs__Wire__BlockMap *out = arena_alloc(arena, sizeof *out);
    INVARIANT(from->count <= WIRE_MAPPED_MAX);
    pactfs__wire__block_map__init(out);
    out->from = from->from;
    out->to = from->to;
    out->n_blocks = out->n_pages = from->count;
    out->blocks = (uint64_t *)(uintptr_t)from->blocks;
    out->pages = (uint32_t *)(uintptr_t)from->pages;
    return out;
}

Pactfs__Wire__Lease *wire_pack_lease(const struct message_lease *lease, bool supply,
                                     struct arena *arena)
{
    if (!lease->epoch && !lease->left_ns)
        return NULL;
    Pactfs__Wire__Lease *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__lease__init(out);
    out->left_ns = lease->left_ns;
    out->epoch = lease->epoch;
    out->salt = lease->salt;
    out->known = lease->known;
    out->exclusive = lease->exclusive;
    if (supply && lease->object_count) {
        out->n_objects = lease->object_count;
        out->objects = pack_objects(lease->objects, lease->object_count, arena);
    }
    if (supply && lease->range_count) {
        INVARIANT(lease->range_count <= WIRE_RANGES_MAX);
        out->n_ranges = lease->range_count;
        out->ranges = pack_ranges(lease->ranges, lease->range_count, arena);
    }
    if (supply && lease->prefetch)
        out->prefetch = pack_prefetch(lease->prefetch, arena);
    if (supply && lease->block_map)
        out->block_map = pack_block_map(lease->block_map, arena);
    return out;
}

/* --- unpacking --- */

static bool unpack_object(const Pactfs__Wire__Object *object, struct ws_found *out)
{
    *out = (struct ws_found){.key = {(uint8_t)object->kind, object->ino, object->sub},
                             .version = {.stamp = {object->time, object->node},
                                         .present = object->present != 0,
                                         .value = wire_bytes(object->value)}};
    return may_be_kept(object->kind) && object->ino != 0 &&
           object->value.len <= (object->present ? OBJECT_VALUE_MAX : 0);
}

static bool unpack_range(const Pactfs__Wire__Range *range, struct ws_range *out)
{
    *out = (struct ws_range){(uint8_t)range->kind, range->ino, range->from, range->to, 0};
    return may_be_kept(range->kind) && range->ino != 0 && range->from <= range->to;
}

static bool unpack_supply(const Pactfs__Wire__Lease *lease, struct arena *arena,
                          struct message_lease *out)
{
    if (lease->n_objects > WIRE_OBJECTS_MAX || lease->n_ranges > WIRE_RANGES_MAX)
        return false;
    struct ws_found *objects = arena_alloc(arena, sizeof *objects * lease->n_objects);
    struct ws_range *ranges = arena_alloc(arena, sizeof *ranges * lease->n_ranges);
    bool sound = true;
    for (size_t i = 0; i < lease->n_objects; i++)
        sound = unpack_object(lease->objects[i], &objects[i]) && sound;
    for (size_t i = 0; i < lease->n_ranges; i++)
        sound = unpack_range(lease->ranges[i], &ranges[i]) && sound;
    out->objects = objects;
    out->object_count = (uint32_t)lease->n_objects;
    out->ranges = ranges;
    out->range_count = (uint32_t)lease->n_ranges;
    return sound;
}

/* NULL: it breaks a limit. */
static const struct message_prefetch *unpack_prefetch(const Pactfs__Wire__Prefetch *from,
                                                      struct arena *arena)
{
    if (from->n_objects > WIRE_OBJECTS_MAX || from->n_ranges > WIRE_OBJECTS_MAX ||
        from->n_exclusive > WIRE_OBJECTS_MAX || (from->recall && from->n_exclusive != 1))
        return NULL;
    struct ws_found *objects = arena_alloc(arena, sizeof *objects * from->n_objects);
    struct ws_range *ranges = arena_alloc(arena, sizeof *ranges * from->n_ranges);
    for (size_t i = 0; i < from->n_objects; i++)
        if (!unpack_object(from->objects[i], &objects[i]))
            return NULL;
    for (size_t i = 0; i < from->n_ranges; i++)
        if (!unpack_range(from->ranges[i], &ranges[i]))
            return NULL;
    struct message_prefetch *out = arena_alloc(arena, sizeof *out);
    *out = (struct message_prefetch){.objects = objects,
                                     .ranges = ranges,
                                     .exclusive = from->exclusive,
                                     .object_count = (uint32_t)from->n_objects,
                                     .range_count = (uint32_t)from->n_ranges,
                                     .exclusive_count = (uint32_t)from->n_exclusive,
                                     .recall = from->recall};
    return out;
}

/* NULL: it is malformed. */
static const struct message_block_map *unpack_block_map(const Pactfs__Wire__BlockMap *from,
                                                        struct arena *arena)
{
    if (from->from > from->to || from->n_blocks > WIRE_MAPPED_MAX ||
        from->n_pages != from->n_blocks)
        return NULL;
    for (size_t i = 0; i < from->n_blocks; i++)
        if (from->blocks[i] < from->from || from->blocks[i] > from->to ||
            (i && from->blocks[i] <= from->blocks[i - 1]))
            return NULL;
    struct message_block_map *out = arena_alloc(arena, sizeof *out);
    *out = (struct message_block_map){from->from, from->to, from->blocks, from->pages,
                                      (uint32_t)from->n_blocks};
    return out;
}

bool wire_unpack_lease(const Pactfs__Wire__Lease *lease, bool supply, struct arena *arena,
                       struct message_lease *out)
{
    if (!lease)
        return true;
    out->left_ns = lease->left_ns;
    out->epoch = lease->epoch;
    out->salt = lease->salt;
    out->known = lease->known != 0;
    out->exclusive = lease->exclusive != 0;
    bool sound = !supply || unpack_supply(lease, arena, out);
    if (supply && lease->prefetch) {
        out->prefetch = unpack_prefetch(lease->prefetch, arena);
        sound = sound && out->prefetch;
    }
    if (supply && lease->block_map) {
        out->block_map = unpack_block_map(lease->block_map, arena);
        sound = sound && out->block_map;
    }
    if (!out->epoch && !out->left_ns) /* as in packing, that is no lease */
        *out = (struct message_lease){0};
    return sound;
}

/* --- changes that are answered before they are made --- */

Pactfs__Wire__Behind *wire_pack_behind(const struct wire_head *head, struct arena *arena)
{
    const struct message_behind *behind = &head->behind;
    if (!behind->able && !behind->sequence && !behind->after && !behind->first &&
        !behind->round_trip_ns && !behind->order && !behind->released && !behind->followed &&
        !behind->lacks_blocks && !behind->followers && !head->numbers.from && !head->numbers.to)
        return NULL;
    Pactfs__Wire__Behind *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__behind__init(out);
    out->able = behind->able;
    out->sequence = behind->sequence;
    out->after = behind->after;
    out->first = behind->first;
    out->round_trip_ns = behind->round_trip_ns;
    out->order = behind->order;
    out->released = behind->released;
    out->followed = behind->followed;
    out->lacks_blocks = behind->lacks_blocks;
    out->followers = behind->followers;
    out->from = head->numbers.from;
    out->to = head->numbers.to;
    return out;
}

void wire_unpack_behind(const Pactfs__Wire__Behind *behind, struct wire_head *out)
{
    if (!behind)
        return;
    out->behind = (struct message_behind){.able = behind->able != 0,
                                          .sequence = behind->sequence,
                                          .after = behind->after,
                                          .first = behind->first,
                                          .round_trip_ns = behind->round_trip_ns,
                                          .order = behind->order,
                                          .released = behind->released,
                                          .followed = behind->followed != 0,
                                          .lacks_blocks = behind->lacks_blocks != 0,
                                          .followers = behind->followers};
    out->numbers = (struct message_numbers){behind->from, behind->to};
}

Pactfs__Wire__Resume *wire_pack_resume(const struct message_resume *resume, struct arena *arena)
{
    if (!resume->incarnation && !resume->generation && !resume->locks_lost && !resume->taken.len &&
        !resume->precondition && !resume->inquires && !resume->next &&
        resume->replay == REPLAY_NONE)
        return NULL;
    Pactfs__Wire__Resume *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__resume__init(out);
    out->incarnation = resume->incarnation;
    out->generation = resume->generation;
    out->locks_lost = resume->locks_lost;
    out->precondition = resume->precondition;
    out->replay = resume->replay;
    out->inquires = resume->inquires;
    out->next = resume->next;
    out->taken = wire_binary(resume->taken);
    return out;
}

bool wire_unpack_resume(const Pactfs__Wire__Resume *resume, struct message_resume *out)
{
    if (!resume)
        return true;
    out->incarnation = resume->incarnation;
    out->generation = resume->generation;
    out->locks_lost = resume->locks_lost;
    out->precondition = resume->precondition;
    out->replay = (enum replay_rule)resume->replay;
    out->inquires = resume->inquires != 0;
    out->next = resume->next;
    out->taken = wire_bytes(resume->taken);
    return resume->replay <= REPLAY_NEVER && taken_sound(out->taken);
}

/* --- caches without leases --- */

Pactfs__Wire__Written *wire_pack_written(const struct message_written *written, struct arena *arena)
{
    if (!written->since.time)
        return NULL;
    Pactfs__Wire__Written *out = arena_alloc(arena, sizeof *out);
    INVARIANT(written->count <= WIRE_ENTRIES_MAX);
    pactfs__wire__written__init(out);
    out->time = written->since.time;
    out->node = written->since.node;
    out->n_inos = written->count;
    out->inos = (uint64_t *)(uintptr_t)written->inos;
    return out;
}

bool wire_unpack_written(const Pactfs__Wire__Written *written, struct message_written *out)
{
    if (!written || !written->time)
        return true;
    *out = (struct message_written){
        {written->time, written->node}, written->inos, (uint32_t)written->n_inos};
    return written->n_inos <= WIRE_ENTRIES_MAX;
}
