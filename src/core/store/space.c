/* SPDX-License-Identifier: MIT
 *
 * space.c: whether there is room for more, now, soon or not at all, and how much.
 *
 * Definitions
 *   full     no segment could be made when that was last tried
 *   retrying it was full, and the next attempt at a segment or a checkpoint has not ended
 *   scarce   once no segment could be made, and none was made since
 *   short    full, or the disk has room for few more segments
 *   returns  what cleaning gives back: dead bytes in segments that can be cleaned
 *
 * Law
 *   Q1  ENOSPC is the truth: a commit is refused when the disk is full and what cleaning returns is
 *       less than an eighth of a segment. Until then it waits (replica/starved.c).
 *   Q2  The cleaner always has room: the last segment held back is its own (spare_take), a segment
 *       is cleaned only when there is one to move it to, and before the next one the file of the
 *       last makes room for another.
 *   Q3  A retry changes nothing until it has succeeded: the cleaner, health and other replicas see
 *       the same full disk as before it. Only local commits wait for its result.
 *   Q4  Space is promised only if the store can free it without help. The cleaner removes no
 *       segment without a checkpoint, so it returns nothing if one is blocked (checkpoint.c, C4).
 */
#include "core/store/space.h"

#define SHORT_SEGMENTS 8u
#define LOOK_NS        UINT64_C(500000000)

void space_look(struct store *store)
{
    struct env_space space;
    if (store->env->ops->dir_space(store->env, store->path, &space) != OK)
        return;
    store->space = space;
    store->space_ns = store->env->ops->mono_ns(store->env);
}

void space_look_again(struct store *store)
{
    if (!store->space_ns || store->env->ops->mono_ns(store->env) - store->space_ns > LOOK_NS)
        space_look(store);
}

bool space_is_full(const struct store *store)
{
    return store->full || store->retrying != RETRY_NONE || log_lacks_space(&store->log);
}

void space_retry(struct store *store, enum retry why)
{
    const bool was_full = space_is_full(store);
    INVARIANT(why != RETRY_NONE);
    store->full = false;
    spare_kick(store);
    if (!was_full || !(store->spare.busy || store->frozen))
        store->retrying = RETRY_NONE;
    else if (store->retrying != RETRY_FREED)
        store->retrying = why;
}

bool space_is_short(const struct store *store)
{
    return space_is_full(store) ||
           (store->space.total &&
            store->space.available < (uint64_t)SHORT_SEGMENTS * store->log.segment_size);
}

/* A record with that much in it finds a segment. */
static bool has_place(const struct store *store, uint64_t bytes, enum log_claim claim)
{
    const struct segment *head = store->log.head;
    uint32_t size = store->log.segment_size;
    if (space_is_full(store) && bytes > size && size < store->limits.segment_bytes)
        return false; /* the segments would have to grow */
    return (head && head->bytes + bytes <= head->reserved && spare_head_open(store, claim)) ||
           spare_may_take(store, claim);
}

void store_set_most(struct store *store, uint64_t bytes)
{
    store->most = bytes;
}

uint64_t store_live_bytes(const struct store *store)
{
    return store->segments.live;
}

static uint64_t left_of_most(const struct store *store)
{
    uint64_t live = store->segments.live + store->chunked.bytes;
    return live < store->most ? store->most - live : 0;
}

bool store_keeps_old(const struct store *store)
{
    return store->policy.keep_ns || store->snapshots.count;
}

bool store_pins_take_space(const struct store *store)
{
    return store->old_versions && (store->pins || store->sweep_wanted);
}

bool store_may_grow(const struct store *store, uint64_t bytes)
{
    return !store->most || bytes <= left_of_most(store);
}

enum store_space store_space(const struct store *store, uint64_t bytes, bool frees)
{
    if (!store->failed && log_lacks_space(&store->log))
        return SPACE_NONE;
    if (store->failed || store->read_only ||
        has_place(store, bytes, frees ? CLAIM_FREES : CLAIM_NEW))
        return SPACE_THERE; /* or the commit says what else is wrong */
    return !store->full || cleaner_returns(store) ? SPACE_AWAITED : SPACE_NONE;
}

enum store_space store_space_told(const struct store *store, uint64_t bytes)
{
    if (!space_is_full(store) || store_space(store, bytes, false) == SPACE_THERE)
        return SPACE_THERE;
    const bool comes = store->retrying == RETRY_FREED || cleaner_returns(store); /* Q3 */
    return comes ? SPACE_AWAITED : SPACE_NONE;
}

void store_left(struct store *store, struct env_space *out)
{
    uint64_t segment = store->log.segment_size;
    space_look_again(store);
    uint32_t spares = spare_count(store), held = store->limits.spare_segments;
    uint64_t more = spares > held ? (spares - held) * segment : 0;
    uint64_t missing = spares < held ? (held - spares) * segment : 0; /* taken first */
    more += store->space.available + cleaner_returned(store);
    *out = (struct env_space){store->space.total, more > missing ? more - missing : 0};
    store_cap_space(store, out);
}

void store_cap_space(const struct store *store, struct env_space *out)
{
    if (store->most && out->total > store->most)
        out->total = store->most;
    if (store->most && out->available > left_of_most(store))
        out->available = left_of_most(store);
    if (out->available > out->total)
        out->available = out->total;
}
