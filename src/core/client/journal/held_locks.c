/* SPDX-License-Identifier: MIT
 *
 * held_locks.c: the journal's copy of the locks that programs here hold or have lost. It is a log:
 * a list of all, and the changes since. When it is full, a new list takes its place.
 *
 * Invariants
 *   JL1  Replaying the log gives the client's table before a program or the primary hears of it.
 *   JL2  Otherwise the journal is marked incomplete, and no process resumes its session.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define SPARE 256u /* changes that fit behind any list */

struct logged_lock {
    uint64_t ino, owner, first, last;
    uint32_t pid;
    uint8_t type, whole, lost, unused;
};

static void append(struct remote *remote, const struct lock *lock, bool lost)
{
    struct lock_log *log = &remote->journal.locks;
    const struct logged_lock logged = {.ino = lock->ino,
                                       .owner = lock->owner,
                                       .first = lock->first,
                                       .last = lock->last,
                                       .pid = lock->pid,
                                       .type = (uint8_t)lock->type,
                                       .whole = lock->whole,
                                       .lost = lost};
    INVARIANT(log->count < log->room);
    unsent_write(remote->journal.file, log->extent + sizeof logged * log->count++, &logged,
                 sizeof logged);
}

static void append_held(void *ctx, const struct lock *lock)
{
    append(ctx, lock, false);
}

static void publish(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    unsent_set_note(journal->file, NOTE_LOCKS, &journal->locks, sizeof journal->locks);
}

void held_locks_save(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    const struct agent_locks *locks = &remote->locks;
    if (!journal->file)
        return;
    const uint32_t before = journal->locks.extent;
    const uint32_t hoarded = journal->hoard_locks ? lock_count_all(journal->hoard_locks) : 0;
    const uint32_t room = 2 * (lock_count_all(locks->table) + hoarded + locks->lost_count) + SPARE;
    const uint32_t extent = unsent_allocate(journal->file, sizeof(struct logged_lock) * room);
    if (!extent) { /* JL2 */
        journal->incomplete = true;
        recording_save(remote);
        return;
    }
    journal->locks = (struct lock_log){.extent = extent, .room = room};
    lock_each(locks->table, 0, append_held, remote);
    if (hoarded)
        lock_each(journal->hoard_locks, 0, append_held, remote);
    for (uint32_t i = 0; i < locks->lost_count; i++)
        append(remote, &locks->lost[i], true);
    publish(remote);
    unsent_release(journal->file, before);
}

void held_locks_note(struct remote *remote, const struct lock *lock)
{
    recording_save(remote); /* for how long it is promised */
    if (remote->journal.locks.count == remote->journal.locks.room) {
        held_locks_save(remote);
        return;
    }
    append(remote, lock, false);
    publish(remote);
}

static bool load_one(struct remote *remote, const uint8_t *stored)
{
    struct logged_lock logged;
    memcpy(&logged, stored, sizeof logged);
    const struct lock lock = {.ino = logged.ino,
                              .owner = logged.owner,
                              .first = logged.first,
                              .last = logged.last,
                              .type = (enum lock_type)logged.type,
                              .whole = logged.whole != 0,
                              .pid = logged.pid};
    if (!lock_sound(&lock))
        return false;
    if (logged.lost)
        agent_locks_lose(remote, &lock);
    return logged.lost || lock_note(remote->locks.table, 0, &lock) == OK;
}

bool held_locks_load(struct remote *remote)
{
    struct unsent *file = remote->journal.file;
    const struct bytes note = unsent_note(file, NOTE_LOCKS);
    struct lock_log log;
    if (note.len != sizeof log)
        return false;
    memcpy(&log, note.data, sizeof log);
    if (log.count > log.room ||
        !unsent_claim(file, log.extent, (uint64_t)sizeof(struct logged_lock) * log.room))
        return false;
    remote->journal.locks = log;
    const uint8_t *stored = unsent_data(file, log.extent).data;
    for (uint32_t i = 0; i < log.count; i++)
        if (!load_one(remote, stored + sizeof(struct logged_lock) * i))
            return false;
    return true;
}

void remote_each_lock(const struct remote *remote, void (*each)(void *ctx, const struct lock *lock),
                      void *ctx)
{
    if (!remote->journal.adopted)
        lock_each(remote->locks.table, 0, each, ctx);
    if (remote->journal.hoard_locks)
        lock_each(remote->journal.hoard_locks, 0, each, ctx);
}
