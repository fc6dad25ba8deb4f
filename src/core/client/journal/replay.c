/* SPDX-License-Identifier: MIT
 *
 * replay.c: the primary has suspended the session while this client was paused, partitioned or
 * dead. Its half is replica/clients/suspension.c. JP6 and JP7 also hold when it refuses an answered
 * change for any other reason, such as a full volume; its half of that is J7 of write_back.c there.
 *
 * Invariants
 *   JP1  Every change keeps its slot and serial, so one that was made gets its first reply.
 *   JP2  Any other that was answered here is made only if its files are as they were then.
 *   JP3  No change is made that a revoked lock may have protected. A lock can protect other files
 *        than its own (FG4 of fencing.h), except those whose own locks have survived.
 *   JP4  Otherwise nobody else gets such a lock before those changes have ended: no delegation is
 *        returned, and no new primary's claim answered.
 *   JP5  The journal has these rules before it has the new generation.
 *   JP6  The changes that are made are a prefix of those that were answered, because any may depend
 *        on an earlier one. So each is sent only when the one before has been made.
 *   JP7  Changes that were not answered wait for all of those. After a refusal they fail if their
 *        program is fenced, or unknown.
 *   JP8  A job's change that was neither answered nor made is withdrawn, because another worker may
 *        have taken the job meanwhile.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/lock/taken.h"

/* --- lost locks: JP3 --- */

struct loss {
    struct remote *remote;
    bool all;
    struct bytes taken;
    bool held; /* a program holds one of them now */
};

/* Of a change that was made while some lock was held. */
static bool was_protected(const struct loss *loss, uint64_t ino, struct program_id program)
{
    const struct remote *remote = loss->remote;
    const bool has_own = lock_any(remote->locks.table, ino);
    struct bytes rest = loss->taken;
    for (struct taken_lock lock; taken_next(&rest, &lock);)
        if (lock.ino == ino || (!has_own && fencing_lock_covers(remote, lock.ino, program)))
            return true;
    return loss->all;
}

static void note_held(void *ctx, const struct lock *lock)
{
    struct loss *loss = ctx;
    loss->held |= loss->all || taken_has(loss->taken, &(struct taken_lock){.ino = lock->ino,
                                                                           .owner = lock->owner});
}

static void fence_call(struct remote *remote, struct asked *asked)
{
    asked->fenced = true;
    asked->request->withdrawn = false;
    if (asked->entry)
        UNSENT_SET(remote->journal.file, asked->entry->replay, REPLAY_NEVER);
}

/* FG5 */
static bool concerns_a_job(const struct loss *loss)
{
    struct bytes rest = loss->taken;
    for (struct taken_lock lock; taken_next(&rest, &lock);)
        if (fencing_job_has_locked(loss->remote, lock.ino))
            return true;
    return loss->all && fencing_job_has_locked(loss->remote, 0);
}

static void fence_if_protected(void *ctx, struct asked *asked)
{
    const struct loss *loss = ctx;
    const struct fs_op *op = &asked->request->op;
    if (asked->request->by_job && !concerns_a_job(loss))
        return;
    if (was_protected(loss, op->code == FS_COPY ? op->ino2 : op->ino, asked->request->program))
        fence_call(loss->remote, asked);
}

/* The file of a call of the last process is not known until it comes again. */
static void fence_calls(struct loss *loss)
{
    struct remote *remote = loss->remote;
    slots_each_unanswered(remote, fence_if_protected, loss);
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (remote->slots[i].phase == SLOT_RESERVED)
            UNSENT_SET(remote->journal.file, remote->slots[i].reserved->replay, REPLAY_NEVER);
}

/* --- resuming --- */

/* JP8 */
static void withdraw_if_by_job(void *ctx, struct asked *asked)
{
    struct request *request = asked->request;
    if (!request->by_job || asked->fenced || request->op.code == FS_LOCK)
        return;
    fence_call(ctx, asked);
    request->withdrawn = true;
}

static void set_rules(struct loss *loss)
{
    struct unsent *file = loss->remote->journal.file;
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++) {
        struct unsent_entry *entry = &file->entries[i];
        if (entry->state != UNSENT_OWED)
            continue;
        if (entry->locked &&
            was_protected(loss, entry->kept.change.ino, entry->result.owed.program))
            UNSENT_SET(file, entry->replay, REPLAY_NEVER);
        else if (entry->replay == REPLAY_NONE)
            UNSENT_SET(file, entry->replay, REPLAY_IF_UNCHANGED);
    }
    slots_each_unanswered(loss->remote, withdraw_if_by_job, loss->remote);
    lock_each(loss->remote->locks.table, 0, note_held, loss);
    if (loss->held)
        fence_calls(loss);
}

static void resume(struct remote *remote, const struct message_resume *told)
{
    struct journaling *journal = &remote->journal;
    struct loss loss = {
        .remote = remote, .all = told->locks_lost > journal->generation, .taken = told->taken};
    INVARIANT(told->generation > journal->generation);
    set_rules(&loss); /* JP5 */
    if (loss.all)
        agent_locks_session_lost(remote);
    else if (loss.taken.len)
        agent_locks_taken(remote, loss.taken);
    journal->generation = told->generation;
    journal->last_replayed = remote_owes(remote) ? remote->write_back.last : 0;
    leases_revoked(remote);
    slots_resume(remote, loss.all || loss.taken.len);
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
    /* A hoard merges what a replay would refuse; and a Byzantine volume knows no replay rules. */
    const bool ends = suspended ? remote->write_back.heir.loses && !remote_is_recovering(remote)
                                : remote->options.only_session && replay_is_pending(remote);
    if (ends) {
        session_close(remote);
        session_lost(remote);
    } else if (suspended) {
        resume(remote, &renewed->terms.resume);
    }
    return !ends && !suspended;
}

/* --- sending --- */

/* JP6, JP7 */
bool replay_delays(const struct remote *remote, const struct slot *slot)
{
    if (slot->read || !replay_is_pending(remote))
        return false;
    return slot->asked.sequence != slots_first_unmade(remote);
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
    if (slot->asked.fenced ||
        (!slot->asked.sequence && fencing_has(remote, slot->asked.request->program)) ||
        (entry && entry->replay >= REPLAY_NEVER)) {
        resume->replay = REPLAY_NEVER;
    } else if (entry && entry->replay == REPLAY_IF_UNCHANGED) {
        resume->replay = REPLAY_IF_UNCHANGED;
        resume->precondition = entry->kept.change.precondition;
    }
}

static void fence_if_unknown(void *ctx, struct asked *asked)
{
    if (!asked->request->program.group)
        fence_call(ctx, asked);
}

/* JP6, JP7 */
void replay_refused(struct remote *remote, const struct unsent_entry *refused)
{
    struct unsent *file = remote->journal.file;
    if (!refused)
        return;
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++) {
        struct unsent_entry *entry = &file->entries[i];
        if (entry == refused || entry->state != UNSENT_OWED || entry->replay >= REPLAY_NEVER ||
            entry->kept.change.sequence < refused->kept.change.sequence)
            continue;
        UNSENT_SET(file, entry->replay, REPLAY_DEPENDS);
    }
    if (!restart_has_caller(remote, refused->kept.change.sequence))
        return;
    const struct unsent_change *change = &refused->kept.change;
    if (remote->journal.shortage != OK && change->code == FS_WRITE) /* FG1 */
        fencing_add_until_told(remote, refused->result.owed.program, change->ino);
    else
        fencing_add(remote, refused->result.owed.program);
    slots_each_unanswered(remote, fence_if_unknown, remote);
}

/* JP6. A hoard may still take the changes, and then no program is fenced. */
static void stop_dependents(struct remote *remote, const struct asked *refused)
{
    const struct unsent_entry *entry = refused->entry;
    const bool is_replayed = entry && entry->replay != REPLAY_NONE;
    INVARIANT(refused->sequence && refused->sequence <= remote->write_back.last);
    slots_fence_after(remote, refused->sequence);
    remote->journal.last_replayed = remote->write_back.last;
    if (is_replayed || !remote->write_back.heir.loses)
        replay_refused(remote, entry);
}

bool replay_answered(struct remote *remote, const struct slot *slot)
{
    struct journaling *journal = &remote->journal;
    const struct asked *asked = &slot->asked;
    enum err *err = &asked->request->err;
    if (!asked->sequence && journal->shortage != OK &&
        fencing_has(remote, asked->request->program) &&
        (*err == ERR_LOCK_LOST || *err == journal->shortage))
        fencing_fail(remote, asked->request);
    if (!asked->sequence || (*err == OK && !journal->last_replayed))
        return false;
    const bool depends = asked->entry ? asked->entry->replay == REPLAY_DEPENDS : asked->fenced;
    if (*err == ERR_LOCK_LOST && depends)
        *err = journal->shortage != OK ? journal->shortage : ERR_ABORTED;
    else if (*err != OK)
        journal->shortage = *err == ERR_NOSPC || *err == ERR_DQUOT ? *err : OK;
    if (*err != OK && !MUTANT(replay_after_refusal))
        stop_dependents(remote, asked);
    if (remote->write_back.count == 1 || asked->sequence > journal->last_replayed)
        journal->last_replayed = 0;
    return true;
}
