/* SPDX-License-Identifier: MIT
 *
 * broken_locks.c: a client of another replica writes the write-ahead log of a database that a
 * client of this one has locked.
 *
 * An idle SQLite connection in WAL mode trusts its page cache, so its next commit would overwrite
 * the other's. If it has written too, the database forks and it keeps its own version (AP10).
 * Otherwise it must lose its locks, which makes SQLite fail.
 *
 * Invariants
 *   WL1  Locks are broken before the update that violates them takes effect.
 *   WL2  The update's own session never loses its locks by it.
 */
#include "core/fs/db_files.h"
#include "core/replica/gossip/private.h"
#include "core/replica/reconcile/trace.h"

static bool writes_log(const struct apart_change *change)
{
    return change->set_file && change->op.code == FS_WRITE &&
           db_file_of(change->op.name2) == DB_WAL;
}

static bool was_changed_here(const struct journal *j, const struct past *past, uint64_t database)
{
    const struct object_key contents = trace_key(database, TRACE_CONTENTS);
    for (uint32_t i = 0; i < j->count; i++) {
        const struct record *record = j->records[i];
        if (record->id.node >> 16 == j->options.node && !past_has(past, record->id) &&
            touches_writes(&record->plan.touches, &contents))
            return true;
    }
    return false;
}

void broken_locks_check(struct journal *j, const struct update *update,
                        const struct apart_change *change)
{
    const struct journal_options *options = &j->options;
    if (!options->locker || !writes_log(change))
        return;
    INVARIANT(options->break_locks != NULL);
    uint64_t holder = options->locker(options->ctx, change->set, update->call.session);
    INVARIANT(!holder || holder != update->call.session); /* WL2 */
    if (holder && !was_changed_here(j, &update->past, change->set))
        options->break_locks(options->ctx, holder);
}
