/* SPDX-License-Identifier: MIT
 *
 * unlocks.c: see unlocks.h.
 */
#include "core/client/session/unlocks.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/remote_private.h"

void unlocks_note_change(struct remote *remote, const struct request *request)
{
    struct unlocks *unlocks = &remote->locks.unlocks;
    if (!lock_count_all(remote->locks.table))
        return;
    unlocks->last = remote->write_back.last;
    unlocks->program = request->program;
}

/* An exclusive lock in that range which is not of `range.owner`. */
static bool find_exclusive(const struct remote *remote, struct lock range, struct lock *found)
{
    uint64_t session;
    range.type = LOCK_SHARED;
    return lock_test(remote->locks.table, 0, &range, found, &session);
}

/* UL2 */
static bool is_guarded(const struct remote *remote, struct lock lock)
{
    struct lock guard;
    lock.first = lock.last = LOCK_END;
    return !lock.whole && find_exclusive(remote, lock, &guard) && guard.first == LOCK_END;
}

static bool gives_up_exclusive(const struct remote *remote, struct lock lock)
{
    struct lock found;
    const uint64_t owner = lock.owner;
    lock.owner = ~owner;
    return find_exclusive(remote, lock, &found) && found.owner == owner;
}

bool unlocks_must_wait(struct remote *remote, const struct request *request)
{
    struct unlocks *unlocks = &remote->locks.unlocks;
    struct lock lock = request->op.lock;
    lock.ino = request->op.ino;
    if (request->op.code != FS_LOCK || (request->op.flags & FS_LOCK_TEST))
        return false;
    if (lock.type == LOCK_EXCLUSIVE || !remote_owes(remote) ||
        slots_first_unmade(remote) > unlocks->last || !lock_holds(remote->locks.table, 0, &lock) ||
        is_guarded(remote, lock))
        return false;
    const bool has_written = request->program.group == unlocks->program.group &&
                             request->program.uid == unlocks->program.uid;
    return gives_up_exclusive(remote, lock) || (has_written && lock.type == LOCK_NONE);
}

void unlocks_wait(struct remote *remote, struct request *request)
{
    struct unlocks *unlocks = &remote->locks.unlocks;
    INVARIANT(slots_first_unmade(remote) <= unlocks->last);
    unlocks->waiting =
        grow(unlocks->waiting, unlocks->count, &unlocks->room, sizeof *unlocks->waiting);
    unlocks->waiting[unlocks->count++] =
        (struct waiting_unlock){request, unlocks->last, remote_now(remote)};
    write_back_hurry(remote);
}

/* `done` may ask for more. */
static void end(struct unlocks *unlocks, uint32_t i, enum err err)
{
    struct request *request = unlocks->waiting[i].request;
    unlocks->count--;
    memmove(unlocks->waiting + i, unlocks->waiting + i + 1,
            sizeof *unlocks->waiting * (unlocks->count - i));
    request->err = err;
    request->done(request);
}

void unlocks_followed(struct remote *remote, uint64_t sequence, enum err err)
{
    struct unlocks *unlocks = &remote->locks.unlocks;
    while (err != OK && unlocks->count && unlocks->waiting[unlocks->count - 1].after >= sequence)
        end(unlocks, unlocks->count - 1, ERR_LOCK_LOST);
    while (unlocks->count && unlocks->waiting[0].after < slots_first_unmade(remote))
        end(unlocks, 0, OK);
}

void unlocks_tick(struct remote *remote, uint64_t now)
{
    struct unlocks *unlocks = &remote->locks.unlocks;
    const uint64_t patience = remote->options.patience_ns;
    while (patience && unlocks->count && unlocks->waiting[0].since_ns + patience <= now &&
           !unstable_outwaits(remote, unlocks->waiting[0].request))
        end(unlocks, 0, ERR_IO);
}

void unlocks_give_up(struct remote *remote)
{
    while (remote->locks.unlocks.count)
        end(&remote->locks.unlocks, 0, remote->given_up);
}
