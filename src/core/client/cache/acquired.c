/* SPDX-License-Identifier: MIT
 *
 * acquired.c: programs that say when they want to see what others did, and when others may see what
 * they did: by locks and fsync. In between, the machine gives answers of the replica nearby again
 * (memo.c), whatever has changed elsewhere.
 *
 * Definitions
 *   acquire  a program here has got a lock, or its fsync has ended
 *   release  a program gives a lock back, or calls fsync
 *
 * Law
 *   AQ1  What was released before an acquire is seen behind it: the answer to the acquire names the
 *        last change of all, and nothing older is given again (with `entry`: nothing older of the
 *        file that was locked).
 *   AQ2  A release is carried out behind all that was changed here before it (J2 of
 *        replica/clients/write_back.c). So a later acquire finds that in the order of all changes.
 *   AQ3  With `weak` each release is an acquire, too.
 *   AQ4  No file goes back: of an inode, nothing is given again that is older than what a program
 *        here has seen of it, or done to it.
 *   AQ5  After half of `failover` a question is asked anew, lock or no lock. So no name leads to a
 *        file that has been reclaimed meanwhile (replica/clients/orphans.c).
 *
 * So programs that lock all that they share see one order, whatever happens between the locks (Adve
 * and Hill: "Weak ordering, a new definition", 1990).
 */
#include "core/client/cache/acquired.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"

#define PLACES 4096u /* a power of two; inodes that share one are asked for more often */

static uint32_t place_of(uint64_t ino)
{
    return (uint32_t)((ino * UINT64_C(0x9e3779b97f4a7c15)) >> 40) & (PLACES - 1);
}

static bool is_older(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) < 0;
}

static bool allows(const struct acquired *acquired, uint64_t ino, struct stamp state)
{
    return !ino || !acquired->of || !is_older(state, acquired->of[place_of(ino)]);
}

/* AQ4 */
static void raise(struct acquired *acquired, uint64_t ino, struct stamp state)
{
    if (!acquired->of)
        acquired->of = zarray(PLACES, sizeof *acquired->of);
    struct stamp *of = &acquired->of[place_of(ino)];
    if (ino && is_older(*of, state))
        *of = state;
}

bool acquired_unchanged(const struct remote *remote, const struct fs_op *op,
                        const struct fs_result *result, struct stamp state)
{
    const struct acquired *acquired = &remote->acquired;
    bool all = allows(acquired, op->ino, state) && allows(acquired, op->ino2, state) &&
               allows(acquired, result->attr.ino, state);
    for (uint32_t i = 0; i < result->entry_count && all; i++)
        all = allows(acquired, result->entries[i].attr.ino, state);
    return all;
}

bool acquired_allows(const struct remote *remote, const struct fs_op *op,
                     const struct fs_result *result, struct stamp state)
{
    return !is_older(state, remote->acquired.all) && acquired_unchanged(remote, op, result, state);
}

void acquired_outdate(struct remote *remote, uint64_t ino, struct stamp state)
{
    raise(&remote->acquired, ino, state);
}

void acquired_changed(struct remote *remote, const struct fs_op *op, const struct fs_result *result,
                      struct stamp state)
{
    struct acquired *acquired = &remote->acquired;
    raise(acquired, op->ino, state);
    raise(acquired, op->ino2, state);
    raise(acquired, result->attr.ino, state);
    raise(acquired, result->attr2.ino, state);
    for (uint32_t i = 0; i < result->entry_count; i++)
        raise(acquired, result->entries[i].attr.ino, state);
}

void acquired_shown(struct remote *remote, const struct fs_op *op, const struct fs_result *result,
                    struct stamp state)
{
    if (remote->options.sync != SYNC_ALWAYS)
        acquired_changed(remote, op, result, state);
}

/* AQ1, AQ3 */
void acquired_lock(struct remote *remote, const struct lock *lock)
{
    enum contract_sync sync = remote->options.sync;
    bool gives_back = lock->type == LOCK_NONE;
    if (sync == SYNC_ALWAYS || (gives_back && sync != SYNC_WEAK) || MUTANT(acquire_keeps_answers))
        return;
    if (sync != SYNC_ENTRY)
        remote->acquired.all = remote->seen;
    else if (!MUTANT(entry_forgets_file))
        raise(&remote->acquired, lock->ino, remote->seen);
}

void acquired_sync(struct remote *remote)
{
    remote->acquired.all = remote->seen;
}

void acquired_free(struct acquired *acquired)
{
    free(acquired->of);
    *acquired = (struct acquired){.of = NULL};
}
