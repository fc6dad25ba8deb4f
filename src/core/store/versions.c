/* SPDX-License-Identifier: MIT
 *
 * versions.c: see versions.h.
 */
#include "core/store/versions.h"

#include "core/store/store_private.h"

#define FORGET_KEYS  256u /* are collected at once, because forgetting ends a walk */
#define HASHED_MOST  256u /* versions of one object: a leaf is hashed in one step of the loop */
#define STRIDE_FIRST (UINT64_C(1) << 22) /* a millisecond of a stamp's time */
#define STRIDE_BITS  4u

void store_lose(struct store *store, uint8_t kind, struct stamp stamp)
{
    if (object_kind_is_tree(kind) && stamp_compare(stamp, store->kept_from) > 0 &&
        !MUTANT(versions_lost_unnoticed))
        store->kept_from = stamp;
}

void store_expire(struct store *store, uint8_t kind, struct stamp next)
{
    store_lose(store, kind, next);
    if (object_kind_is_tree(kind) && stamp_compare(next, store->expired) > 0)
        store->expired = next;
}

/* A replay may have dropped versions that the store had when it wrote the record. */
void store_regain(struct store *store, uint64_t kept_from)
{
    struct stamp from = {kept_from, UINT32_MAX};
    if (stamp_compare(from, store->expired) < 0)
        from = store->expired;
    if (kept_from && stamp_compare(from, store->kept_from) < 0)
        store->kept_from = from;
}

bool store_keeps_versions(const struct store *store)
{
    return store->policy.keep_ns != 0;
}

uint64_t store_kept_from(const struct store *store)
{
    return store_keeps_versions(store) ? store->kept_from.time : 0;
}

struct version_window store_version_window(const struct store *store)
{
    const uint64_t keep = store->policy.keep_ns, expiry = env_expiry_ns(store->env);
    const uint64_t aged = expiry > keep ? expiry - keep : 0, lost = stamp_wall_ns(store->kept_from);
    return (struct version_window){store->env->ops->wall_ns(store->env), keep,
                                   aged > lost ? aged : lost};
}

/* The snapshots count apart: an object differs if one needs it that is not listed here yet. It is
 * adopted then, and no sweep drops that version before the list is complete. */
uint64_t history_hash(struct store *store, const struct object_key *key, struct stamp newest,
                      bool versions)
{
    struct version version;
    uint64_t hash = 0;
    uint32_t count = 0;
    versions = versions && store->old_versions && object_kind_is_tree(key->kind);
    for (struct stamp next = newest; versions && lookup_older(store, key, next, &version) == OK;
         next = version.stamp) {
        uint8_t name[INDEX_KEY];
        if (++count > HASHED_MOST)
            return store->env->ops->random(store->env) | 1;
        index_key_encode(key, version.stamp, name);
        hash += version_present(&version) ? checksum64(name, sizeof name, ~next.time) : 0;
    }
    return hash + snapshots_history(store, key, newest);
}

bool store_keeps(const struct store *store, uint8_t kind, struct stamp stamp, struct stamp next)
{
    uint64_t now = env_expiry_ns(store->env);
    struct version_policy policy = store->policy;
    if (!object_kind_is_tree(kind))
        policy = (struct version_policy){0};
    if (policy.keep_ns && stamp_wall_ns(next) + policy.keep_ns > now &&
        !MUTANT(chunk_ignores_versions))
        return true;
    for (const struct store_pin *pin = store->pins; pin; pin = pin->next)
        if (stamp_compare(stamp, pin->at) <= 0 && stamp_compare(pin->at, next) < 0 &&
            !MUTANT(chunk_ignores_pins))
            return true;
    return snapshots_need(store, kind, stamp, next);
}

enum err store_pages_written(struct store *store, const struct object_key *key, struct stamp *out)
{
    struct version block;
    INVARIANT(object_kind_is_block(key->kind));
    enum err err = lookup(store, key, STAMP_MAX, &block);
    *out = STAMP_ZERO;
    for (uint32_t i = 0; !err && i < BLOCK_PAGES; i++)
        if (page_holds(&block.pages[i]) && stamp_compare(*out, block.pages[i].stamp) < 0)
            *out = block.pages[i].stamp;
    return err;
}

/* Without it, the version before it would last longer, perhaps into a snapshot that is not listed
 * yet. No digest shows that, because it counts only the listed ones. */
static bool ends_older(struct store *store, const struct object_key *key,
                       const struct version *version)
{
    struct version older;
    return !version_present(version) && lookup_older(store, key, version->stamp, &older) == OK;
}

static enum err forget_if_deleted(struct store *store, const struct object_key *key)
{
    struct version version;
    enum err err = lookup(store, key, STAMP_MAX, &version);
    if (err || version_present(&version))
        return err == ERR_NOENT ? OK : err;
    for (struct stamp next = version.stamp;
         (err = lookup_older(store, key, next, &version)) == OK;) {
        if (snapshots_need(store, key->kind, version.stamp, next) ||
            ends_older(store, key, &version)) {
            next = version.stamp;
            continue;
        }
        store_lose(store, key->kind, next);
        apply_forget(store, key, version.stamp);
        snapshots_want_checkpoint(store);
    }
    return err == ERR_NOENT ? OK : err;
}

enum err store_forget_deleted(struct store *store, struct object_key from, struct object_key to)
{
    const struct object_key last = {OBJECT_SESSION - 1, UINT64_MAX, UINT64_MAX}; /* of the tree */
    struct object_key keys[FORGET_KEYS];
    if (object_key_compare(&to, &last) > 0)
        to = last;
    while (store->old_versions && object_key_compare(&from, &to) <= 0) {
        struct walk walk;
        uint32_t count = 0;
        enum err err = walk_begin(&walk, store, from, to);
        while (!err && count < FORGET_KEYS && (err = walk_next(&walk, &keys[count])) == OK)
            count++;
        err = err == ERR_NOENT ? OK : err;
        for (uint32_t i = 0; i < count && !err; i++)
            err = forget_if_deleted(store, &keys[i]);
        checkpoint_kick(store);
        if (err || count < FORGET_KEYS)
            return err;
        from = keys[count - 1];
        (void)object_key_next(&from);
    }
    return OK;
}

/* From any version newer than `stamp` to the oldest of them. */
static enum err narrow(struct store *store, const struct object_key *key, struct stamp stamp,
                       struct version *out)
{
    struct version other;
    uint64_t low = stamp.time;
    enum err err;
    while ((err = lookup_older(store, key, out->stamp, &other)) == OK &&
           stamp_compare(other.stamp, stamp) > 0) {
        *out = other;
        uint64_t middle = low + (out->stamp.time - low) / 2;
        err = lookup(store, key, (struct stamp){middle, UINT32_MAX}, &other);
        if (err && err != ERR_NOENT)
            return err;
        if (!err && stamp_compare(other.stamp, stamp) > 0)
            *out = other;
        else
            low = middle;
    }
    return err == ERR_NOENT ? OK : err;
}

enum err lookup_newer(struct store *store, const struct object_key *key, struct stamp stamp,
                      struct version *out)
{
    enum err err = lookup(store, key, STAMP_MAX, out);
    if (err || stamp_compare(out->stamp, stamp) <= 0)
        return err ? err : ERR_NOENT;
    return narrow(store, key, stamp, out);
}

enum err lookup_next(struct store *store, const struct object_key *key, struct stamp stamp,
                     struct stamp newest, struct version *out)
{
    INVARIANT(stamp_compare(stamp, newest) < 0);
    uint64_t left = newest.time - stamp.time, stride = stamp.time ? STRIDE_FIRST : left;
    for (;; stride = stride < left >> STRIDE_BITS ? stride << STRIDE_BITS : left) {
        struct stamp at = stride < left ? (struct stamp){stamp.time + stride, UINT32_MAX} : newest;
        enum err err = lookup(store, key, at, out);
        if (err && err != ERR_NOENT)
            return err;
        if (!err && stamp_compare(out->stamp, stamp) > 0)
            break;
        if (stride >= left)
            return ERR_NOENT;
    }
    enum err err = narrow(store, key, stamp, out);
    return err ? err : lookup(store, key, out->stamp, out);
}
