/* SPDX-License-Identifier: MIT
 *
 * delegation.c: see delegation.h.
 */
#include "core/lock/delegation.h"

#include "core/base/assert.h"

struct listing {
    uint64_t ino;
    struct lock *locks;
    uint32_t count;
};

static void list_one(void *ctx, const struct lock *lock)
{
    struct listing *listing = ctx;
    if (lock->ino == listing->ino)
        listing->locks[listing->count++] = *lock;
}

struct lock *delegation_locks(const struct lock_table *table, uint64_t session, uint64_t ino,
                              uint32_t *count)
{
    struct listing listing = {ino, zarray(lock_count(table, session), sizeof(struct lock)), 0};
    INVARIANT(ino != 0);
    lock_each(table, session, list_one, &listing);
    *count = listing.count;
    return listing.locks;
}
