/* SPDX-License-Identifier: MIT
 *
 * hoarded.c: see hoarded.h.
 */
#include "core/client/journal/hoarded.h"

#include "core/base/assert.h"
#include "core/client/remote_private.h"

/* JH1 */
void hoarded_opened(struct remote *remote, struct stamp last)
{
    for (uint32_t i = remote->journal.inherited; i-- > 0;) {
        const struct unsent_entry *entry = remote->journal.calls[i];
        if (entry->hoard_time && entry->hoard_time >= last.time)
            recording_forget(remote, i);
    }
}

void hoarded_failed(struct remote *remote, const struct request *request)
{
    for (uint32_t i = remote->journal.call_count; i-- > remote->journal.inherited;)
        if (recording_is_of(remote->journal.calls[i], request))
            recording_forget(remote, i);
}

void hoarded_commits(struct remote *remote, const struct request *request, struct stamp last)
{
    if (!remote->journal.file || !request->token || request->result.again)
        return;
    INVARIANT(!request->answered);
    hoarded_failed(remote, request); /* an earlier attempt, here or at the primary */
    recording_done(remote, request, last.time);
}

bool hoarded_repeats(struct remote *remote, struct request *request)
{
    for (uint32_t i = 0; i < remote->journal.inherited; i++) {
        const struct unsent_entry *entry = remote->journal.calls[i];
        if (entry->state == UNSENT_ASKED && recording_is_of(entry, request)) {
            request->err = ERR_UNSURE; /* only the primary knows */
            return true;
        }
    }
    enum repetition repeats = restart_match(remote, request);
    INVARIANT(repeats != REPEATS_UNDER_WAY);
    return repeats == REPEATS_FINISHED;
}

/* The hoard may have changed its inode numbers, but not its time. */
static struct unsent_entry *find_handed_over(struct unsent *file, const struct fs_op *op)
{
    for (uint32_t i = 0; file && i < UNSENT_ENTRIES; i++) {
        struct unsent_entry *entry = &file->entries[i];
        const struct unsent_change *change = &entry->kept.change;
        if (entry->state == UNSENT_FAILED && unsent_err_unpack(&entry->kept.reason) == ERR_MOVED &&
            change->now == op->now && change->code == op->code && change->offset == op->offset)
            return entry;
    }
    return NULL;
}

void hoarded_lost(struct remote *remote, const struct request *change)
{
    struct unsent_entry *entry = find_handed_over(remote->journal.file, &change->op);
    INVARIANT(change->err != OK);
    write_back_note_error(remote, entry ? entry->kept.change.touched : NULL, UNSENT_TOUCHED,
                          change->err);
    if (!entry)
        return;
    const struct bytes rest = unsent_data(remote->journal.file, entry->extent);
    const size_t size = unsent_change_size(&entry->kept.change);
    recording_failed(remote, entry, change->err);
    if (size <= rest.len)
        recording_keep(remote, entry, (struct bytes){rest.data, size});
}

enum err hoarded_error(struct remote *remote, const struct request *sync)
{
    return write_back_error(remote, sync);
}

void hoarded_locks(struct remote *remote, const struct lock_table *table)
{
    remote->journal.hoard_locks = table;
    held_locks_save(remote);
}
