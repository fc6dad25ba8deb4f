/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: see snapshots.h.
 */
#include "core/store/snapshots.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/store/store_private.h"

void snapshots_free(struct snapshots *all)
{
    free(all->list);
    *all = (struct snapshots){0};
}

/* The first that is not older than `stamp`, or `count`. */
static uint32_t place_of(const struct snapshots *all, struct stamp stamp)
{
    uint32_t low = 0, high = all->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (stamp_compare(all->list[middle].at, stamp) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- the list --- */

static bool take_out(struct snapshots *all, uint64_t sub)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->list[i].sub != sub)
            continue;
        memmove(&all->list[i], &all->list[i + 1], (--all->count - i) * sizeof *all->list);
        return true;
    }
    return false;
}

void snapshots_add(struct snapshots *all, uint64_t sub, struct stamp at)
{
    uint32_t place = place_of(all, at);
    all->list = grow(all->list, all->count, &all->room, sizeof *all->list);
    memmove(&all->list[place + 1], &all->list[place], (all->count - place) * sizeof *all->list);
    all->list[place] = (struct snapshot){sub, at};
    all->count++;
}

enum err snapshots_noted(struct store *store, const struct object_key *key)
{
    struct snapshots *all = &store->snapshots;
    struct version version;
    if (all->recalled)
        return OK;
    enum err err = lookup(store, key, STAMP_MAX, &version);
    if (err && err != ERR_NOENT)
        return err;
    bool was = take_out(all, key->sub), is = !err && version.present;
    if (is)
        snapshots_add(all, key->sub, version.stamp);
    if (was && !is) { /* N3 */
        cleaner_sweep(store);
        all->swept = store->sweep_wanted;
    }
    if (is)
        identity_mark(store);
    return OK;
}

enum err snapshots_load(struct store *store)
{
    struct object_key key;
    struct walk walk;
    enum err err = walk_begin(&walk, store, snapshot_key(0), snapshot_key(UINT64_MAX));
    store->snapshots.count = 0;
    while (!err && (err = walk_next(&walk, &key)) == OK)
        err = snapshots_noted(store, &key);
    return err == ERR_NOENT ? OK : err;
}

enum err snapshots_recalled(struct store *store, bool *same)
{
    struct snapshots *all = &store->snapshots, before = *all;
    all->list = NULL;
    all->count = all->room = 0;
    all->recalled = false;
    enum err err = snapshots_load(store);
    *same = all->count == before.count;
    for (uint32_t i = 0; *same && i < all->count; i++)
        *same = stamp_compare(all->list[i].at, before.list[i].at) == 0;
    free(before.list);
    return err;
}

/* --- what they keep --- */

bool snapshots_need(const struct store *store, uint8_t kind, struct stamp stamp, struct stamp next)
{
    const struct snapshots *all = &store->snapshots;
    if (!all->count || !object_kind_is_tree(kind) || MUTANT(snapshot_not_kept))
        return false;
    uint32_t first = place_of(all, stamp);
    return first < all->count && stamp_compare(all->list[first].at, next) < 0;
}

bool snapshots_before(const struct store *store, struct stamp *at)
{
    const struct snapshots *all = &store->snapshots;
    uint32_t i = place_of(all, *at);
    if (i > 0)
        *at = all->list[i - 1].at;
    return i > 0;
}

bool snapshots_have(const struct store *store, struct stamp at)
{
    const struct snapshots *all = &store->snapshots;
    uint32_t i = place_of(all, at);
    return i < all->count && stamp_compare(all->list[i].at, at) == 0 &&
           stamp_compare(at, all->lost) > 0;
}

void snapshots_lose(struct store *store, struct stamp stamp)
{
    if (stamp_compare(stamp, store->snapshots.lost) <= 0)
        return;
    store->snapshots.lost = stamp;
    store->snapshots.settled = false;
}

static uint64_t hash_of(const struct object_key *key, struct stamp stamp, struct stamp at)
{
    uint8_t name[INDEX_KEY];
    index_key_encode(key, stamp, name);
    return checksum64(name, sizeof name, at.time ^ at.node);
}

uint64_t snapshots_history(struct store *store, const struct object_key *key, struct stamp newest)
{
    const struct snapshots *all = &store->snapshots;
    struct version version;
    uint64_t hash = 0;
    if (!all->count || !store->old_versions || !object_kind_is_tree(key->kind) ||
        MUTANT(snapshot_not_compared))
        return 0;
    for (struct stamp next = newest; lookup_older(store, key, next, &version) == OK;
         next = version.stamp)
        for (uint32_t i = place_of(all, version.stamp);
             version_present(&version) && i < all->count &&
             stamp_compare(all->list[i].at, next) < 0;
             i++)
            hash += hash_of(key, version.stamp, all->list[i].at);
    return hash;
}

/* --- for others --- */

uint64_t store_history(struct store *store, const struct object_key *key)
{
    struct version version;
    return lookup(store, key, STAMP_MAX, &version) == OK
               ? snapshots_history(store, key, version.stamp)
               : 0;
}

bool store_snapshot_at(const struct store *store, uint64_t time, struct stamp *at)
{
    const struct snapshots *all = &store->snapshots;
    uint32_t i = place_of(all, (struct stamp){.time = time});
    if (i == all->count || all->list[i].at.time != time)
        for (i = 0; i < all->count && all->list[i].sub != time;)
            i++;
    if (i == all->count)
        return false;
    *at = all->list[i].at;
    return true;
}

bool store_has_snapshots(const struct store *store)
{
    return store->snapshots.count > 0;
}

uint32_t store_snapshot_count(const struct store *store)
{
    return store->snapshots.count;
}

struct stamp store_snapshots_lack(const struct store *store)
{
    const struct snapshots *all = &store->snapshots;
    bool some = all->count && stamp_compare(all->list[0].at, all->lost) <= 0;
    return some ? all->lost : STAMP_ZERO;
}

static uint32_t count_up_to(const struct snapshots *all, struct stamp stamp)
{
    uint32_t i = place_of(all, stamp);
    return i + (i < all->count && stamp_compare(all->list[i].at, stamp) == 0);
}

uint32_t store_snapshots_incomplete(const struct store *store)
{
    return count_up_to(&store->snapshots, store->snapshots.lost);
}

bool store_snapshots_seek(struct store *store, struct stamp lacked)
{
    bool has_more = count_up_to(&store->snapshots, lacked) < store_snapshots_incomplete(store);
    store->snapshots.anew |= has_more;
    return has_more;
}

bool store_snapshots_anew(const struct store *store)
{
    return store->snapshots.anew;
}

enum err store_snapshots_were_whole(struct store *store)
{
    struct snapshots *all = &store->snapshots;
    INVARIANT(!store->read_only && !all->notes);
    if (!all->rebuilt.sound || stamp_compare(all->rebuilt.adopted, all->lost) >= 0)
        return OK;
    all->noted = all->lost = all->rebuilt.adopted;
    all->anew = stamp_compare(store_snapshots_lack(store), STAMP_ZERO) != 0;
    if (!all->anew)
        store->env->ops->log(store->env, "the log has all versions of the snapshots after all");
    return checkpoint_blocking(store, true);
}

void store_snapshots_leave(struct store *store)
{
    store->snapshots.anew = false;
}

/* After a crash it must not show them with holes: a checkpoint says what will be missing before it
 * is. */
static void note_lost(struct store *store);

static bool says_so(const struct snapshots *all)
{
    return stamp_compare(all->noted, all->lost) == 0 && all->noted_settled == all->settled;
}

static void lost_noted(struct store_sync *sync, enum err err)
{
    struct store *store = OWNER(sync, struct store, snapshots.noting);
    struct snapshots *all = &store->snapshots;
    all->notes = false;
    if (err != OK)
        all->noted = STAMP_MAX; /* not known */
    else if (!says_so(all))
        note_lost(store);
}

static void note_lost(struct store *store)
{
    struct snapshots *all = &store->snapshots;
    if (all->notes || store->closing) /* closing ends with a checkpoint */
        return;
    all->notes = true;
    all->noted = all->lost;
    all->noted_settled = all->settled;
    all->noting.done = lost_noted;
    checkpoint_start(store, &all->noting);
}

static bool is_noted(struct store *store)
{
    const struct snapshots *all = &store->snapshots;
    if (!says_so(all))
        note_lost(store);
    return !all->notes && says_so(all);
}

void snapshots_want_checkpoint(struct store *store)
{
    store->snapshots.noted = STAMP_MAX; /* not known */
}

bool store_snapshots_copied(struct store *store, struct stamp left_out, struct stamp lacked)
{
    store->snapshots.anew = false;
    store->snapshots.lost = left_out;
    store->snapshots.settled = stamp_compare(lacked, left_out) < 0;
    return is_noted(store);
}

bool store_snapshots_lost(struct store *store, struct stamp stamp)
{
    snapshots_lose(store, stamp);
    return is_noted(store);
}

bool store_snapshots_mended(struct store *store, const struct object_key *key)
{
    struct version version;
    if (!object_is_snapshot(key) || lookup(store, key, STAMP_MAX, &version) != OK ||
        !version.present)
        return false;
    store->snapshots.anew = true;
    (void)store_snapshots_lost(store, version.stamp);
    return true;
}

uint64_t store_snapshot_bytes(const struct store *store)
{
    return store->snapshots.bytes;
}
