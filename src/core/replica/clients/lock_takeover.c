/* SPDX-License-Identifier: MIT
 *
 * lock_takeover.c: see lock_takeover.h.
 */
#include "core/replica/clients/private.h"

/* TV1. A new primary has already waited for a session that it has suspended. */
static bool may_lose(const struct clients *c, const struct session *session)
{
    const bool silent =
        session_is_silent(c, session) ||
        (locks_unclaimed(session) && suspension_in_force(session) && !session->from);
    return c->server == &server_stateful && silent && clients_may_record(c) &&
           !grace_protects(c, session) && !client_leases_protect(c, session) &&
           !suspension_took_locks(session);
}

void lock_takeover(struct clients *c, struct session *holder, const struct taken_lock *lock)
{
    if (!may_lose(c, holder))
        return;
    MARK(lock_holder_silent);
    if (!suspension_is_possible(holder)) {
        tell(c->group, "a client that holds locks is silent: its session ends");
        session_end(c, holder->id);
    } else if (suspension_take_lock(c, holder, lock)) { /* TV2 */
        lock_drop_waits(c->locks.table, holder->id);
        if (lock->every_owner)
            delegated_revoke(c, holder->id, lock->ino);
        else
            lock_drop_owner(c->locks.table, holder->id, lock->ino, lock->owner);
    }
    c->locks.taken = c->locks.recorded = store_last_stamp(c->store); /* TV3 */
}

static bool may_hold(const struct session *session, const struct taken_lock *file)
{
    return session && locks_unclaimed(session) &&
           footprint_has(session, FOOTPRINT_LOCKS, file->ino) &&
           !taken_has(session->suspension.taken, file);
}

bool lock_takeover_unclaimed(struct clients *c, uint64_t ino)
{
    const struct taken_lock file = {.ino = ino, .every_owner = true};
    struct session *session = RB_MIN(sessions, &c->sessions);
    while (session) {
        const uint64_t id = session->id;
        if (!may_hold(session, &file)) {
            session = RB_NEXT(sessions, &c->sessions, session);
            continue;
        }
        lock_takeover(c, session, &file);
        if (may_hold(session_find(c, id), &file))
            return false;
        session = RB_MIN(sessions, &c->sessions);
    }
    return c->server == &server_stateful;
}

void lock_takeover_tick(struct clients *c)
{
    struct session *session;
    struct lock lock;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        if (!session_is_silent(c, session))
            continue;
        lock_drop_waits(c->locks.table, session->id); /* TV4 */
        if (may_lose(c, session) && lock_waited_for(c->locks.table, session->id, &lock)) {
            lock_takeover(c, session, &(struct taken_lock){.ino = lock.ino, .owner = lock.owner});
            return; /* one a tick: it is a commit */
        }
    }
}
