/* SPDX-License-Identifier: MIT
 *
 * spill.c: a transaction that writes much: what it has made itself goes into the volume before it
 * commits, and out of the memory.
 *
 * Definitions
 *   own   of an object: it belongs to an inode that the transaction has made
 *
 * Law
 *   U1  Only own objects are written ahead. No name leads to them before the transaction takes
 *       effect, so nobody sees them.
 *   U2  What is written ahead is listed in the volume before, or with it. Whoever is the primary
 *       when the transaction has ended without an effect removes it (core/fs/prepare.c).
 *   U3  The transaction reads its own objects as they are now, all others as its scheduler says.
 */
#include <stdlib.h>

#include "core/replica/clients/private.h"

#define AHEAD_BYTES (1u << 20) /* of a record */

static bool is_own(const struct transaction *t, const struct object_key *key)
{
    return key->kind != OBJECT_ORPHAN && transaction_made(t, key->ino);
}

static uint64_t bytes_of(const struct transaction *t)
{
    return t->ws.arena.held + t->ws.bytes;
}

/* What stays in memory is copied each time: there has to be some more. */
bool spill_is_due(const struct transaction *t)
{
    uint64_t more = bytes_of(t) - t->kept_bytes;
    uint32_t objects = t->ws.object_count - t->kept_objects;
    bool some = objects > t->kept_objects / 4 || more > 8 * (uint64_t)SPILL_BYTES;
    return t->made_count && !t->slots && !t->broken && !t->closing && !t->ended && some &&
           more > t->clients->spill_bytes;
}

bool spill_may(const struct clients *c)
{
    return serves(c) && has_least(c) && !c->group->yields && store_has_room(c->store) &&
           c->group->ops->has_room(c->group);
}

/* --- the list: U2 --- */

static struct write list_value(struct transaction *t, uint32_t i, struct arena *arena)
{
    uint32_t from = i * STAGED_NUMBERS, end = from + STAGED_NUMBERS;
    uint8_t *out = arena_alloc(arena, OBJECT_VALUE_MAX);
    struct cursor cur = cursor_over(out, OBJECT_VALUE_MAX);
    for (; from < end && from < t->made_count; from++)
        put_u64(&cur, t->made[from]);
    return (struct write){.action = WRITE_PUT,
                          .key = staged_key(t->id, STAGED_MADE + i),
                          .value = {out, OBJECT_VALUE_MAX - cursor_left(&cur)}};
}

/* What was made since the last time, and the head. */
static enum err commit_list(struct transaction *t)
{
    struct arena *arena = &t->clients->group->arena;
    uint32_t first = t->listed / STAGED_NUMBERS;
    uint32_t end = (t->made_count + STAGED_NUMBERS - 1) / STAGED_NUMBERS, count = 0;
    struct staged head = {.state = PARTICIPANT_WORKING, .made = end};
    if (t->listed == t->made_count)
        return OK;
    arena_reset(arena);
    struct write *writes = arena_alloc(arena, sizeof *writes * (end - first + 1));
    writes[count++] = (struct write){.action = WRITE_PUT,
                                     .key = staged_key(t->id, STAGED_HEAD),
                                     .value = staged_encode(&head, arena)};
    for (uint32_t i = first; i < end; i++)
        writes[count++] = list_value(t, i, arena);
    enum err err = replica_commit(t->clients->replica, &(struct write_set){writes, count}, false);
    if (err == OK)
        t->listed = t->made_count;
    return err;
}

/* --- the objects --- */

static enum err commit_ahead(struct transaction *t, struct write *writes, uint32_t count)
{
    watchers_writing_ahead(t->clients, t->id);
    const enum err err =
        replica_commit(t->clients->replica, &(struct write_set){writes, count}, false);
    watchers_writing_ahead(t->clients, 0);
    return err;
}

static enum err commit_own(struct transaction *t, struct write_set all)
{
    struct write *run = calloc(all.count + 1, sizeof *run);
    INVARIANT(run != NULL);
    uint64_t bytes = 0;
    uint32_t count = 0;
    enum err err = OK;
    for (size_t i = 0; i < all.count && !err; i++) {
        if (!is_own(t, &all.items[i].key))
            continue;
        run[count++] = all.items[i];
        bytes += all.items[i].value.len + STAGED_CHANGE;
        if (bytes < AHEAD_BYTES)
            continue;
        err = commit_ahead(t, run, count);
        bytes = count = 0;
    }
    if (!err && count)
        err = commit_ahead(t, run, count);
    free(run);
    return err;
}

static bool stays(void *ctx, const struct object_key *key)
{
    return !is_own(ctx, key);
}

/* Only what is not its own stays in memory. */
static void forget_own(struct transaction *t)
{
    struct workspace rest;
    ws_init(&rest);
    ws_copy(&rest, &t->ws, stays, t);
    ws_free(&t->ws);
    t->ws = rest;
    t->kept_bytes = bytes_of(t);
    t->kept_objects = t->ws.object_count;
}

void spill(struct transaction *t)
{
    bool fits = store_may_grow(t->clients->store, bytes_of(t));
    enum err err = fits ? commit_list(t) : ERR_NOSPC;
    t->spilled = true;
    err = err ? err : commit_own(t, ws_write_set(&t->ws));
    if (err != OK) {
        t->broken = err;
        return;
    }
    MARK(transaction_spilled);
    forget_own(t);
    t->clients->group->ops->recorded(t->clients->group);
}
