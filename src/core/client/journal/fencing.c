/* SPDX-License-Identifier: MIT
 *
 * fencing.c: see fencing.h.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define LIST_AT offsetof(struct fenced_programs, programs)

struct bytes fencing_note(const struct fencing *fencing)
{
    const uint64_t count = fencing->fenced.count;
    return (struct bytes){(const uint8_t *)&fencing->fenced,
                          count ? LIST_AT + count * sizeof(struct program_id) : 0};
}

void fencing_load(struct fencing *fencing, struct bytes note)
{
    struct fenced_programs *fenced = &fencing->fenced;
    memcpy(fenced, note.data, note.len < sizeof *fenced ? note.len : sizeof *fenced);
    if (fenced->count > FENCED_MAX || fencing_note(fencing).len > note.len)
        fenced->count = 0;
}

void fencing_free(struct fencing *fencing)
{
    hash_free(&fencing->losses);
    hash_free(&fencing->lockers);
}

/* --- fences --- */

static bool is_same_program(struct program_id a, struct program_id b)
{
    return a.group == b.group && a.uid == b.uid;
}

bool fencing_has(const struct remote *remote, struct program_id program)
{
    const struct fenced_programs *fenced = &remote->journal.fencing.fenced;
    for (uint64_t i = 0; i < fenced->count; i++)
        if (is_same_program(fenced->programs[i], program))
            return true;
    return fenced->count == FENCED_MAX;
}

/* FG6 */
struct loss {
    struct program_id program;
    uint64_t ino; /* NO_ERROR_TELLS, or a file */
    bool is_told;
};
static const struct hash_shape loss_shape = {offsetof(struct loss, is_told), sizeof(struct loss)};
#define NO_ERROR_TELLS 0u

static uint32_t count_losses(const struct fencing *fencing, struct program_id program, bool untold)
{
    const struct loss *all = fencing->losses.entries;
    uint32_t count = 0;
    for (uint32_t i = 0; i < fencing->losses.count; i++)
        count += is_same_program(all[i].program, program) && !(untold && all[i].is_told);
    return count;
}

/* The losses of a program that the last process has fenced are not known. */
static bool knows_its_losses(const struct fencing *fencing, struct program_id program)
{
    return count_losses(fencing, program, false) && !count_losses(fencing, program, true);
}

static void forget_losses(struct fencing *fencing, struct program_id program)
{
    for (uint32_t i = fencing->losses.count; i-- > 0;) {
        const struct loss loss = ((const struct loss *)fencing->losses.entries)[i];
        if (is_same_program(loss.program, program))
            hash_remove(&fencing->losses, loss_shape, &loss);
    }
}

void fencing_add(struct remote *remote, struct program_id program)
{
    fencing_add_until_told(remote, program, NO_ERROR_TELLS);
}

void fencing_add_until_told(struct remote *remote, struct program_id program, uint64_t ino)
{
    struct fencing *fencing = &remote->journal.fencing;
    struct fenced_programs *fenced = &fencing->fenced;
    const bool was_fenced = fencing_has(remote, program);
    if (!program.group || (was_fenced && !count_losses(fencing, program, false)))
        return;
    hash_add(&fencing->losses, loss_shape, &(struct loss){.program = program, .ino = ino}, NULL);
    if (was_fenced)
        return;
    INVARIANT(fenced->count < FENCED_MAX);
    fenced->programs[fenced->count++] = program;
    recording_save_fenced(remote); /* FG2 */
}

void fencing_told(struct remote *remote, struct program_id program, uint64_t ino)
{
    const struct loss key = {.program = program, .ino = ino};
    struct loss *loss = hash_find(&remote->journal.fencing.losses, loss_shape, &key);
    if (loss && ino != NO_ERROR_TELLS)
        loss->is_told = true;
}

/* A refused change stays in the journal while the home has no space to keep it. */
static bool is_still_refusing(const struct remote *remote)
{
    for (uint32_t i = 0; i < UNSENT_ENTRIES; i++)
        if (remote->journal.file->entries[i].state == UNSENT_FAILED)
            return true;
    return replay_is_pending(remote);
}

/* FG3, FG6 */
static void lift_fences(struct remote *remote)
{
    struct fencing *fencing = &remote->journal.fencing;
    struct fenced_programs *fenced = &fencing->fenced;
    const uint64_t before = fenced->count;
    if (!before || !remote->options.stays_fenced || is_still_refusing(remote))
        return;
    for (uint64_t i = before; i-- > 0;) {
        const struct program_id program = fenced->programs[i];
        if (!knows_its_losses(fencing, program) &&
            remote->options.stays_fenced(remote->options.ctx, program))
            continue;
        forget_losses(fencing, program);
        fenced->programs[i] = fenced->programs[--fenced->count];
    }
    if (fenced->count < before)
        recording_save_fenced(remote);
}

bool fencing_is_settled(const struct remote *remote)
{
    return remote->options.stays_fenced && !is_still_refusing(remote) &&
           !remote->options.stays_fenced(remote->options.ctx, (struct program_id){0});
}

bool fencing_bars(struct remote *remote, struct program_id program)
{
    if (fencing_has(remote, program))
        lift_fences(remote);
    return fencing_has(remote, program);
}

void fencing_fail(struct remote *remote, struct request *request)
{
    const struct fs_op *op = &request->op;
    request->err = remote->journal.shortage != OK ? remote->journal.shortage : ERR_IO;
    if (op->code == FS_WRITE || op->code == FS_COPY)
        fencing_told(remote, request->program, op->code == FS_COPY ? op->ino2 : op->ino);
}

bool fencing_refuses(struct remote *remote, const struct request *request)
{
    return remote->journal.fencing.fenced.count && !fs_only_reads(&request->op) &&
           fencing_bars(remote, request->program);
}

enum err fencing_of_library(const struct remote *remote, const struct fs_op *op,
                            bool in_transaction)
{
    struct write_errors *errors = remote->write_back.errors;
    INVARIANT(!remote->journal.file);
    if (fs_only_reads(op) || op->code == FS_BEGIN || op->code == FS_ROLLBACK)
        return OK;
    if (remote->position.has_forked)
        return ERR_FORKED;
    if (!errors || in_transaction)
        return OK;
    return write_errors_report(errors, &(struct sync_target){.peeks = true});
}

/* Before the number of a process group is used again. */
void fencing_tick(struct remote *remote, uint64_t now)
{
    struct fencing *fencing = &remote->journal.fencing;
    if (now - fencing->looked_ns < remote->timing.failover)
        return;
    fencing->looked_ns = now;
    lift_fences(remote);
    if (!remote_owes(remote) && (!agent_locks_in_use(remote) || fencing->lockers.count > LOCKS_MAX))
        hash_free(&fencing->lockers);
}

/* --- locks: FG4 --- */

struct locker {
    uint64_t ino;
    uint32_t uid;
    bool by_job;
};
static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct locker)};

/* The table may have been emptied, or lost with the last process. */
static bool may_be_unnoted(const struct remote *remote, uint64_t ino)
{
    return lock_any(remote->locks.table, ino) || remote_is_recovering(remote);
}

void fencing_note_lock(struct remote *remote, const struct request *request)
{
    const struct fs_op *op = &request->op;
    bool fresh;
    if (op->code != FS_LOCK || (op->flags & FS_LOCK_TEST) || !remote->journal.file)
        return;
    struct locker *locker = hash_add(&remote->journal.fencing.lockers, by_ino, &op->ino, &fresh);
    locker->by_job = request->by_job || (fresh ? may_be_unnoted(remote, op->ino) : locker->by_job);
    if (fresh && !may_be_unnoted(remote, op->ino))
        locker->uid = request->program.uid;
    else if (fresh || (op->lock.type != LOCK_NONE && locker->uid != request->program.uid))
        locker->uid = ANY_USER;
}

bool fencing_lock_covers(const struct remote *remote, uint64_t ino, struct program_id program)
{
    const struct locker *locker = hash_find(&remote->journal.fencing.lockers, by_ino, &ino);
    if (!locker)
        return may_be_unnoted(remote, ino);
    return locker->uid == program.uid || locker->uid == ANY_USER || program.uid == ANY_USER;
}

struct job_lock_search {
    const struct remote *remote;
    uint64_t ino;
    bool found;
};

static void note_job_lock(void *ctx, const struct lock *lock)
{
    struct job_lock_search *search = ctx;
    const struct locker *locker =
        hash_find(&search->remote->journal.fencing.lockers, by_ino, &lock->ino);
    if (!search->ino || search->ino == lock->ino)
        search->found |= !locker || locker->by_job;
}

bool fencing_job_has_locked(const struct remote *remote, uint64_t ino)
{
    struct job_lock_search search = {.remote = remote, .ino = ino};
    lock_each(remote->locks.table, 0, note_job_lock, &search);
    return search.found;
}
