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

void hoarded_locks(struct remote *remote, const struct lock_table *table)
{
    remote->journal.hoard_locks = table;
    held_locks_save(remote);
}
