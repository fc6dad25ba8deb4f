/* SPDX-License-Identifier: MIT
 *
 * lease.c: promises on the wire, and the objects that they are about.
 */
#include "core/wire/private.h"

static bool may_be_kept(uint32_t kind)
{
    return kind == OBJECT_INODE || kind == OBJECT_DIRENT || kind == OBJECT_XATTR;
}

/* --- packing --- */

static void pack_objects(const struct message_lease *lease, struct arena *arena,
                         Pactfs__Wire__Lease *out)
{
    uint32_t count = lease->object_count;
    INVARIANT(count <= WIRE_OBJECTS_MAX);
    Pactfs__Wire__Object *objects = arena_alloc(arena, sizeof *objects * count);
    out->n_objects = count;
    out->objects = arena_alloc(arena, sizeof *out->objects * count);
    for (uint32_t i = 0; i < count; i++) {
        const struct ws_found *from = &lease->objects[i];
        pactfs__wire__object__init(&objects[i]);
        objects[i].kind = from->key.kind;
        objects[i].ino = from->key.ino;
        objects[i].sub = from->key.sub;
        objects[i].time = from->version.stamp.time;
        objects[i].node = from->version.stamp.node;
        objects[i].present = from->version.present;
        if (from->version.present)
            objects[i].value = wire_binary(from->version.value);
        out->objects[i] = &objects[i];
    }
}

static void pack_ranges(const struct message_lease *lease, struct arena *arena,
                        Pactfs__Wire__Lease *out)
{
    uint32_t count = lease->range_count;
    INVARIANT(count <= WIRE_RANGES_MAX);
    Pactfs__Wire__Range *ranges = arena_alloc(arena, sizeof *ranges * count);
    out->n_ranges = count;
    out->ranges = arena_alloc(arena, sizeof *out->ranges * count);
    for (uint32_t i = 0; i < count; i++) {
        pactfs__wire__range__init(&ranges[i]);
        ranges[i].kind = lease->ranges[i].kind;
        ranges[i].ino = lease->ranges[i].ino;
        ranges[i].from = lease->ranges[i].from;
        ranges[i].to = lease->ranges[i].to;
        out->ranges[i] = &ranges[i];
    }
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
    if (supply && lease->object_count)
        pack_objects(lease, arena, out);
    if (supply && lease->range_count)
        pack_ranges(lease, arena, out);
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
    if (!out->epoch && !out->left_ns) /* as in packing, that is no lease */
        *out = (struct message_lease){0};
    return sound;
}

/* --- changes that are answered before they are made --- */

Pactfs__Wire__Behind *wire_pack_behind(const struct wire_head *head, struct arena *arena)
{
    const struct message_behind *behind = &head->behind;
    if (!behind->able && !behind->sequence && !behind->after && !behind->first &&
        !head->numbers.from && !head->numbers.to)
        return NULL;
    Pactfs__Wire__Behind *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__behind__init(out);
    out->able = behind->able;
    out->sequence = behind->sequence;
    out->after = behind->after;
    out->first = behind->first;
    out->from = head->numbers.from;
    out->to = head->numbers.to;
    return out;
}

void wire_unpack_behind(const Pactfs__Wire__Behind *behind, struct wire_head *out)
{
    if (!behind)
        return;
    out->behind =
        (struct message_behind){behind->able != 0, behind->sequence, behind->after, behind->first};
    out->numbers = (struct message_numbers){behind->from, behind->to};
}

Pactfs__Wire__Resume *wire_pack_resume(const struct message_resume *resume, struct arena *arena)
{
    if (!resume->incarnation && !resume->generation && !resume->locks_lost &&
        !resume->precondition && resume->replay == REPLAY_NONE)
        return NULL;
    Pactfs__Wire__Resume *out = arena_alloc(arena, sizeof *out);
    pactfs__wire__resume__init(out);
    out->incarnation = resume->incarnation;
    out->generation = resume->generation;
    out->locks_lost = resume->locks_lost;
    out->precondition = resume->precondition;
    out->replay = resume->replay;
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
    return resume->replay <= REPLAY_NEVER;
}
