/* SPDX-License-Identifier: MIT
 *
 * lists.c: leaves of a hash tree, names of objects and locks on the wire.
 */
#include "core/wire/private.h"

static void pack_leaves(const struct wire_head *message, struct arena *arena,
                        Pactfs__Wire__Message *out)
{
    uint32_t count = message->leaf_count;
    Pactfs__Wire__Leaf *leaves = arena_alloc(arena, sizeof *leaves * count);
    out->n_leaves = count;
    out->leaves = arena_alloc(arena, sizeof *out->leaves * count);
    for (uint32_t i = 0; i < count; i++) {
        const struct message_leaf *leaf = &message->leaves[i];
        pactfs__wire__leaf__init(&leaves[i]);
        leaves[i].kind = leaf->last.kind;
        leaves[i].ino = leaf->last.ino;
        leaves[i].sub = leaf->last.sub;
        leaves[i].count = leaf->count;
        leaves[i].hash = leaf->hash;
        out->leaves[i] = &leaves[i];
    }
}

static void pack_names(const struct wire_head *message, struct arena *arena,
                       Pactfs__Wire__Message *out)
{
    uint32_t count = message->name_count;
    Pactfs__Wire__Name *names = arena_alloc(arena, sizeof *names * count);
    out->n_names = count;
    out->names = arena_alloc(arena, sizeof *out->names * count);
    for (uint32_t i = 0; i < count; i++) {
        const struct message_name *name = &message->names[i];
        pactfs__wire__name__init(&names[i]);
        names[i].kind = name->key.kind;
        names[i].ino = name->key.ino;
        names[i].sub = name->key.sub;
        names[i].time = name->stamp.time;
        names[i].node = name->stamp.node;
        names[i].hash = name->hash;
        out->names[i] = &names[i];
    }
}

static void pack_locks(const struct wire_head *message, struct arena *arena,
                       Pactfs__Wire__Message *out)
{
    uint32_t count = message->lock_count;
    Pactfs__Wire__Lock *locks = arena_alloc(arena, sizeof *locks * count);
    out->n_locks = count;
    out->locks = arena_alloc(arena, sizeof *out->locks * count);
    for (uint32_t i = 0; i < count; i++) {
        wire_pack_lock(&message->locks[i], &locks[i]);
        out->locks[i] = &locks[i];
    }
}

void wire_pack_lists(const struct wire_head *message, struct arena *arena,
                     Pactfs__Wire__Message *out)
{
    if (message->leaf_count) {
        INVARIANT(message->leaf_count <= WIRE_ENTRIES_MAX);
        pack_leaves(message, arena, out);
    }
    if (message->name_count) {
        INVARIANT(message->name_count <= WIRE_ENTRIES_MAX);
        pack_names(message, arena, out);
    }
    if (message->lock_count) {
        INVARIANT(message->lock_count <= WIRE_LOCKS_MAX);
        pack_locks(message, arena, out);
    }
}

/* Locks that are held. */
static bool unpack_locks(const Pactfs__Wire__Message *head, struct arena *arena,
                         struct wire_head *out)
{
    if (head->n_locks > WIRE_LOCKS_MAX)
        return false;
    struct lock *locks = arena_alloc(arena, sizeof *locks * head->n_locks);
    for (size_t i = 0; i < head->n_locks; i++)
        if (!wire_unpack_lock(head->locks[i], &locks[i]) || locks[i].type == LOCK_NONE)
            return false;
    out->locks = locks;
    out->lock_count = (uint32_t)head->n_locks;
    return true;
}

/* Leaves lie one behind the other. The last may end behind all objects. */
static bool unpack_leaves(const Pactfs__Wire__Message *head, struct arena *arena,
                          struct wire_head *out)
{
    if (head->n_leaves > WIRE_ENTRIES_MAX)
        return false;
    struct message_leaf *leaves = arena_alloc(arena, sizeof *leaves * head->n_leaves);
    for (size_t i = 0; i < head->n_leaves; i++) {
        const Pactfs__Wire__Leaf *leaf = head->leaves[i];
        leaves[i] = (struct message_leaf){.last = {(uint8_t)leaf->kind, leaf->ino, leaf->sub},
                                          .count = leaf->count,
                                          .hash = leaf->hash};
        if (leaf->kind > UINT8_MAX ||
            (i > 0 && object_key_compare(&leaves[i - 1].last, &leaves[i].last) >= 0))
            return false;
    }
    out->leaves = leaves;
    out->leaf_count = (uint32_t)head->n_leaves;
    return true;
}

/* Names of a listing are in order; those that are asked for come as they please. */
static bool unpack_names(const Pactfs__Wire__Message *head, struct arena *arena,
                         struct wire_head *out)
{
    if (head->n_names > WIRE_ENTRIES_MAX)
        return false;
    bool ordered = out->kind == MESSAGE_NAMES;
    struct message_name *names = arena_alloc(arena, sizeof *names * head->n_names);
    for (size_t i = 0; i < head->n_names; i++) {
        const Pactfs__Wire__Name *name = head->names[i];
        names[i] = (struct message_name){.key = {(uint8_t)name->kind, name->ino, name->sub},
                                         .stamp = {name->time, name->node},
                                         .hash = name->hash};
        if (name->kind == OBJECT_NONE || name->kind >= OBJECT_KIND_COUNT ||
            (ordered && i > 0 && object_key_compare(&names[i - 1].key, &names[i].key) >= 0))
            return false;
    }
    out->names = names;
    out->name_count = (uint32_t)head->n_names;
    return true;
}

bool wire_unpack_lists(const Pactfs__Wire__Message *head, struct arena *arena,
                       struct wire_head *out)
{
    return (!head->n_leaves || unpack_leaves(head, arena, out)) &&
           (!head->n_names || unpack_names(head, arena, out)) &&
           (!head->n_locks || unpack_locks(head, arena, out));
}
