/* SPDX-License-Identifier: MIT
 *
 * versions.c: see versions.h.
 */
#include "core/store/versions.h"

#include "core/store/store_private.h"

void store_lose(struct store *store, uint8_t kind, struct stamp stamp)
{
    if (object_kind_is_tree(kind) && stamp_compare(stamp, store->kept_from) > 0 &&
        !MUTANT(versions_lost_unnoticed))
        store->kept_from = stamp;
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

enum err lookup_newer(struct store *store, const struct object_key *key, struct stamp stamp,
                      struct version *out)
{
    struct version other;
    uint64_t low = stamp.time;
    enum err err = lookup(store, key, STAMP_MAX, out);
    if (err || stamp_compare(out->stamp, stamp) <= 0)
        return err ? err : ERR_NOENT;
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
