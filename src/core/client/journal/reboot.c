/* SPDX-License-Identifier: MIT
 *
 * reboot.c: sends the changes that a journal had on its disk when the machine lost power. Linux
 * passes sync(2) to few FUSE mounts, but it does write the journal.
 *
 * Each page of such a journal may be of another time, so it can list changes that were made long
 * ago, and lack others. The primary says which change is next. From there on the session is adopted
 * (restart.c).
 *
 * Invariants
 *   JB1  The session is not touched before the primary has found it silent: the journal may be a
 *        copy, whose original is in use. A primary of release 0.6 takes the inquiry for a renewal
 *        of session 0 (wire/encode.c), and refuses that: the changes are saved.
 *   JB2  The changes that are sent follow the primary's last one without a gap. The others that it
 *        has not made are saved.
 *   JB3  Each is made only if its files are as they were (JP2 of replay.c), because the journal may
 *        not know that it was sent.
 *   JB4  None is sent that followed a refusal, or that a revoked lock may have protected.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define SILENCE_FAILOVERS 2u /* JB1: a session that is still heard after so long is in use */

bool reboot_is_pending(const struct remote *remote)
{
    return remote->journal.file && remote->journal.file->is_undecided;
}

/* The number of the first change that is OWED; 0: none is, or a hoard or a refusal is involved. */
static uint64_t first_owed(const struct unsent *file)
{
    uint64_t first = 0;
    for (const struct unsent_entry *e = file->entries; e < file->entries + UNSENT_ENTRIES; e++) {
        if (e->state == UNSENT_FAILED || (e->state == UNSENT_OWED && e->kept.change.life))
            return 0;
        if (e->state == UNSENT_OWED && (!first || e->kept.change.sequence < first))
            first = e->kept.change.sequence;
    }
    return first;
}

void reboot_open(struct remote *remote)
{
    const struct remote_options *options = &remote->options;
    struct unsent *file = remote->journal.file;
    if (!file->is_undecided)
        return;
    if (options->stateless || options->leased || options->journal->restarts ||
        !remote->journal.predecessor || !first_owed(file)) {
        unsent_salvage(file, options->volume);
        return;
    }
    for (struct unsent_entry *e = file->entries; e < file->entries + UNSENT_ENTRIES; e++) {
        if (e->state == UNSENT_FREE)
            continue;
        UNSENT_SET(file, e->token, 0);
        if (e->state != UNSENT_OWED)
            unsent_settle(file, e);
    }
}

void reboot_describe(const struct remote *remote, struct message_renew *renew)
{
    if (!reboot_is_pending(remote))
        return;
    renew->resume.inquires = true;
    renew->behind.first = first_owed(remote->journal.file);
}

/* JB4. A write that has joined the one before has the same number. */
static bool may_send(const struct unsent *file, uint64_t sequence, bool was_suspended)
{
    bool found = false;
    for (const struct unsent_entry *e = file->entries; e < file->entries + UNSENT_ENTRIES; e++) {
        if (e->state != UNSENT_OWED || e->kept.change.sequence != sequence)
            continue;
        if (e->replay >= REPLAY_NEVER || (e->locked && was_suspended))
            return false;
        found = true;
    }
    return found;
}

/* JB2, JB3: the changes from `next` to before `end` are sent. */
static void decide(struct remote *remote, uint64_t next, uint64_t end)
{
    struct unsent *file = remote->journal.file;
    for (struct unsent_entry *e = file->entries; e < file->entries + UNSENT_ENTRIES; e++) {
        if (e->state != UNSENT_OWED)
            continue;
        if (e->kept.change.sequence < next)
            unsent_settle(file, e);
        else if (e->kept.change.sequence < end)
            UNSENT_SET(file, e->replay, REPLAY_IF_UNCHANGED);
        else
            recording_failed(remote, e, ERR_UNSURE);
    }
    remote->journal.last_restored = remote->write_back.last = end ? end - 1 : 0;
    recording_save(remote);
    unsent_vouch(file, remote->options.volume);
    restart_load_entries(remote);
    for (uint32_t i = 0; i < remote->sync_count; i++) /* W6 of session/syncs.c */
        remote->syncs[i].order = ++remote->order;
}

void reboot_give_up(struct remote *remote)
{
    if (reboot_is_pending(remote))
        decide(remote, 0, 0);
}

bool reboot_takes_answer(struct remote *remote, const struct message *renewed)
{
    struct journaling *journal = &remote->journal;
    const struct message_resume *told = &renewed->terms.resume;
    const uint64_t now = remote_now(remote);
    if (!reboot_is_pending(remote))
        return told->next ||
               (journal->inquired_ns && renewed->err == ERR_AGAIN); /* a repeated one */
    if (renewed->err == ERR_AGAIN && !journal->inquired_ns)
        journal->inquired_ns = now;
    if (renewed->err == ERR_AGAIN &&
        now - journal->inquired_ns < SILENCE_FAILOVERS * remote->timing.failover)
        return true;
    uint64_t end = told->next;
    while (end && may_send(journal->file, end, told->generation > 0))
        end++;
    if (end == told->next)
        remote->session = 0; /* JB1: it is not even closed */
    decide(remote, told->next, end);
    if (!remote->session)
        session_lost(remote);
    return true;
}
