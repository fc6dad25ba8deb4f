/* SPDX-License-Identifier: MIT
 *
 * replay.c: the primary has suspended the session while this client was paused, partitioned or
 * dead. Its half is replica/clients/suspension.c.
 *
 * Invariants
 *   JP1  Every change keeps its slot and serial, so one that was made gets its first reply.
 *   JP2  Any other that was answered here is made only if its files are as they were then. One that
 *        builds on a refused change therefore fails, too.
 *   JP3  If the locks were revoked, nothing is made from the first change on that was answered
 *        while a program here held any lock: a lock can protect other files than its own.
 *   JP4  Otherwise nobody else gets such a lock before those changes have ended: no delegation is
 *        returned, and no new primary's claim answered.
 *   JP5  The journal has these rules before it has the new generation.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

/* JP3. UINT64_MAX: there is none. */
static uint64_t first_locked(const struct unsent *file)
{
    uint64_t first = UINT64_MAX;
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++) {
        const struct unsent_entry *entry = &file->entries[i];
        if (entry->state == UNSENT_OWED && entry->locked && entry->kept.change.sequence < first)
            first = entry->kept.change.sequence;
    }
    return first;
}

static void set_rules(struct unsent *file, uint64_t fenced_from, bool fences_calls)
{
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++) {
        struct unsent_entry *entry = &file->entries[i];
        const bool owed = entry->state == UNSENT_OWED;
        if (owed ? entry->kept.change.sequence >= fenced_from
                 : entry->state == UNSENT_ASKED && fences_calls)
            UNSENT_SET(file, entry->replay, REPLAY_NEVER);
        else if (owed && entry->replay == REPLAY_NONE)
            UNSENT_SET(file, entry->replay, REPLAY_IF_UNCHANGED);
    }
}

static void resume(struct remote *remote, const struct message_resume *told)
{
    struct journaling *journal = &remote->journal;
    const bool lost = told->locks_lost > journal->generation;
    const uint64_t fenced_from = lost ? first_locked(journal->file) : UINT64_MAX;
    const bool fences = fenced_from != UINT64_MAX || (lost && lock_count_all(remote->locks.table));
    INVARIANT(told->generation > journal->generation);
    set_rules(journal->file, fenced_from, fences); /* JP5 */
    if (lost)
        agent_locks_session_lost(remote);
    journal->generation = told->generation;
    journal->last_replayed = remote->write_back.last;
    leases_revoked(remote);
    slots_resume(remote, lost, fences);
    if (remote->options.resumed)
        remote->options.resumed(remote->options.ctx, remote->write_back.count);
    session_use(remote, remote_now(remote));
    slots_send(remote);
}

bool replay_is_pending(const struct remote *remote)
{
    return remote->journal.last_replayed &&
           slots_first_unmade(remote) <= remote->journal.last_replayed;
}

bool replay_renewed(struct remote *remote, const struct message *renewed)
{
    if (!remote->journal.file || renewed->err != OK)
        return true;
    const bool suspended = renewed->terms.resume.generation > remote->journal.generation;
    /* A hoard merges what a replay would refuse; and an older primary would ignore the rules. */
    const bool ends = suspended ? remote->write_back.heir.loses && !remote_is_recovering(remote)
                                : !wire_has(renewed->version, WIRE_FEATURE_SUSPENSION) &&
                                      replay_is_pending(remote);
    if (ends) {
        session_close(remote);
        session_lost(remote);
    } else if (suspended) {
        resume(remote, &renewed->terms.resume);
    }
    return !ends && !suspended;
}

void replay_describe(const struct remote *remote, const struct slot *slot, struct message *request)
{
    const struct unsent_entry *entry = slot->asked.entry;
    const struct fs_op *op = &slot->asked.request->op;
    struct message_resume *resume = &request->request.resume;
    resume->incarnation = remote->journal.incarnation;
    resume->generation = remote->journal.generation;
    if (op->txn || fs_only_reads(op)) /* the suspension has ended all transactions */
        return;
    if (slot->asked.fenced || (entry && entry->replay >= REPLAY_NEVER)) {
        resume->replay = REPLAY_NEVER;
    } else if (entry && entry->replay == REPLAY_IF_UNCHANGED) {
        resume->replay = REPLAY_IF_UNCHANGED;
        resume->precondition = entry->kept.change.precondition;
    }
}
