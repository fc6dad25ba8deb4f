/* SPDX-License-Identifier: MIT
 *
 * restart.c: a client goes on with the session that its journal names. To the primary that is a
 * client which has lost some messages, and dropped its cache.
 *
 * If the last process served the same kernel, the session is *resumed*, with its locks. Otherwise
 * it is *adopted*: its changes are sent, and then it is closed.
 *
 * Invariants
 *   JS1  A change that was sent keeps its slot and serial. New requests get serials that no earlier
 *        process has used.
 *   JS2  No new request is sent before all changes that the last process answered have ended.
 *   JS3  The slot of a change that was written through is reserved until its call comes again, or
 *        is known not to. The cache answers nothing meanwhile (E2 of cache/leases.c).
 *   JS4  Each recorded result is given to one request, of the same call and kind.
 *   JS5  If the contract has changed to write-through, the session answers no further change, and
 *        asks for no exclusive lease. It still says where its sequence stands.
 *   JS6  A session that began with write-back follows epochs and answers recalls to its end, also
 *        if the client no longer caches. Otherwise others would wait out its grace period.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/client/remote_private.h"
#include "core/client/routing/locate.h"

#define SERIAL_BITS 40u /* of one process */

uint64_t restart_floor(const struct remote *remote)
{
    return remote->journal.file ? (remote->journal.incarnation - 1) << SERIAL_BITS : 0;
}

bool restart_has_caller(const struct remote *remote, uint64_t sequence)
{
    return !remote->journal.file || remote->options.journal->restarts ||
           sequence > remote->journal.last_restored;
}

bool remote_is_resumed(const struct remote *remote)
{
    return remote->journal.resumed;
}

bool remote_is_recovering(const struct remote *remote)
{
    return remote->journal.phase != RESTART_OVER;
}

/* --- the session --- */

static uint64_t predecessor_in(const struct unsent_region *region)
{
    const struct bytes note =
        unsent_untrusted_note((struct bytes){region->bytes, region->size}, NOTE_SESSION);
    struct session_note last = {0};
    if (note.len >= sizeof last)
        memcpy(&last, note.data, sizeof last);
    return last.writes_back ? last.session : 0;
}

void restart_open(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    if (!remote->options.journal)
        return;
    journal->predecessor = predecessor_in(remote->options.journal);
    journal->file = unsent_open_undecided(remote->options.journal, remote->options.volume);
    reboot_open(remote);
    const struct bytes note = unsent_note(journal->file, NOTE_SESSION);
    if (note.len >= sizeof journal->saved)
        memcpy(&journal->saved, note.data, sizeof journal->saved);
    if (note.len > sizeof journal->saved && remote->options.journal->restarts)
        fencing_load(&journal->fencing, (struct bytes){note.data + sizeof journal->saved,
                                                       note.len - sizeof journal->saved});
    journal->incarnation = journal->saved.incarnation + 1;
    if (journal->saved.slot_count > remote->slot_count &&
        journal->saved.slot_count <= REMOTE_SLOTS_MAX) /* the contract has changed */
        remote->slot_count = (uint32_t)journal->saved.slot_count;
}

static void load_session(struct remote *remote, const struct session_note *note)
{
    remote->session = note->session;
    memcpy(remote->seal, note->seal, sizeof remote->seal);
    remote->journal.generation = note->generation;
    remote->journal.last_restored = remote->write_back.last = note->last;
    remote->write_back.able = note->writes_back != 0;
    remote->write_back.given = (struct inode_numbers){note->next_ino, note->ino_end};
    remote->write_back.time = note->time;
    if (remote->locks.era && note->era)
        remote->locks.era = note->era;
    remote->locks.until = note->locks_until;
    remote->locks.number = remote->locks.delegations.number = restart_floor(remote);
    if (!remote->options.lazy)
        return;
    remote->route.moves = note->moves;
    remote->route.way = (uint32_t)note->way;
    remote->leases.grantor.node = (uint32_t)note->grantor;
}

/* What the programs of this mount have been told. */
static void load_promises(struct remote *remote, const struct session_note *note)
{
    const struct bytes errors = unsent_note(remote->journal.file, NOTE_ERRORS);
    remote->locks.claimed = note->claimed;
    remote->changes = remote->unstable.last_unkept = note->changes;
    remote->synced = note->synced;
    remote->seen = (struct stamp){note->seen_time, (uint32_t)note->seen_node};
    if (errors.len == sizeof(struct write_errors))
        remote->write_back.errors = memcpy(zalloc(errors.len), errors.data, errors.len);
}

/* --- its changes --- */

/* By number. Of two with the same, the second has joined the first: cache/joining.h. */
static int by_sequence(const void *a, const void *b)
{
    const struct unsent_change *x = &(*(struct unsent_entry *const *)a)->kept.change;
    const struct unsent_change *y = &(*(struct unsent_entry *const *)b)->kept.change;
    if (x->sequence != y->sequence)
        return x->sequence < y->sequence ? -1 : 1;
    return x->value_len < y->value_len ? -1 : x->value_len > y->value_len;
}

static void keep_failed(struct remote *remote, struct unsent_entry *entry)
{
    const struct unsent_change *change = &entry->kept.change;
    struct bytes data = unsent_data(remote->journal.file, entry->extent);
    if (remote->options.journal->restarts)
        write_back_note_error(remote, change->touched, UNSENT_TOUCHED, ERR_IO);
    if (data.len < unsent_change_size(change))
        return;
    data.len = unsent_change_size(change);
    recording_keep(remote, entry, data);
}

/* Whether it was made is not known. */
static void fail_asked(struct unsent *file, struct unsent_entry *entry)
{
    INVARIANT(entry->state == UNSENT_ASKED);
    UNSENT_SET(file, entry->result.err, unsent_err_pack(ERR_IO));
    unsent_settle(file, entry);
}

/* JS1, JS3 */
static void load_entry(struct remote *remote, struct unsent_entry *entry)
{
    struct journaling *journal = &remote->journal;
    const bool unsent_call = entry->state == UNSENT_ASKED && !entry->serial;
    if (!journal->resumed || unsent_call)
        UNSENT_SET(journal->file, entry->token, 0);
    if (entry->token) {
        journal->calls[journal->call_count++] = entry;
        journal->inherited++;
    }
    if (entry->state == UNSENT_DONE || unsent_call) {
        unsent_settle(journal->file, entry);
    } else if (entry->state == UNSENT_ASKED) {
        if (!remote->session || !slots_reserve_for(remote, entry))
            fail_asked(journal->file, entry);
    } else if (entry->state == UNSENT_OWED) {
        if (!remote->session || (entry->slot && !slots_reserve_for(remote, entry)))
            recording_failed(remote, entry, ERR_UNSURE);
    }
    if (entry->state == UNSENT_FAILED)
        keep_failed(remote, entry);
}

static void send_again(struct remote *remote, struct unsent_entry *entry)
{
    const uint64_t sequence = entry->kept.change.sequence;
    struct fs_op op;
    if (!unsent_change_unpack(&entry->kept.change, unsent_data(remote->journal.file, entry->extent),
                              &op)) {
        write_back_note_error(remote, NULL, 0, ERR_IO); /* the region has just failed */
        return;
    }
    if (entry->locked)
        remote->journal.last_locked = sequence;
    if (entry->replay != REPLAY_NONE)
        remote->journal.last_replayed = sequence;
    write_back_restore(remote, entry, &op);
}

void restart_load_entries(struct remote *remote)
{
    struct unsent *file = remote->journal.file;
    struct unsent_entry *all[UNSENT_ENTRIES], *later = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < UNSENT_ENTRIES && count < file->entry_count; i++)
        if (file->entries[i].state != UNSENT_FREE)
            all[count++] = &file->entries[i];
    qsort(all, count, sizeof(struct unsent_entry *), by_sequence);
    for (uint32_t i = count; i-- > 0;) {
        if (all[i]->state != UNSENT_OWED)
            continue;
        if (later && later->kept.change.sequence == all[i]->kept.change.sequence)
            unsent_settle(file, all[i]);
        else
            later = all[i];
    }
    for (uint32_t i = 0; i < count; i++)
        if (all[i]->state != UNSENT_FREE)
            load_entry(remote, all[i]);
    for (uint32_t i = 0; i < count; i++)
        if (all[i]->state == UNSENT_OWED)
            send_again(remote, all[i]);
}

static void forget_locks(struct remote *remote)
{
    lock_drop_session(remote->locks.table, 0);
    remote->locks.lost_count = 0;
    held_locks_save(remote);
}

static bool may_resume(const struct remote *remote, uint64_t session)
{
    return !session || !remote->options.only_session || session == remote->options.only_session;
}

void restart_begin(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    if (!journal->file)
        return;
    const struct session_note note = journal->saved;
    const bool restarts = remote->options.journal->restarts;
    const bool complete = !reboot_is_pending(remote) && held_locks_load(remote) &&
                          journal->file->trusted && !note.incomplete;
    journal->kernel_unknown = restarts;
    journal->resumed = restarts && complete && may_resume(remote, note.session);
    journal->adopted = note.session && (!journal->resumed || note.adopted);
    journal->phase = note.session ? RESTART_ASKING : RESTART_OVER;
    journal->asking_until = remote_now(remote) + remote->timing.failover / 2;
    load_session(remote, &note);
    position_load(remote, note.seen_time, note.confirmed_in);
    if (remote->sight && (restarts || journal->file->entry_count))
        seen_add(remote->sight, unsent_note(journal->file, NOTE_SEEN));
    if (restarts)
        load_promises(remote, &note);
    if (!remote->write_back.errors)
        recording_save_errors(remote);
    if (restarts && !journal->file->trusted && (remote->options.behind || remote->options.synced))
        write_back_note_error(remote, NULL, 0, ERR_IO);
    journal->incomplete = !journal->resumed; /* until the other kernel's tokens are gone */
    recording_save(remote);                  /* JS1 */
    if (reboot_is_pending(remote))
        forget_locks(remote);
    else
        restart_load_entries(remote);
    journal->incomplete = false;
    if (!note.session && journal->resumed)
        agent_locks_session_lost(remote);
    else if (!note.session)
        forget_locks(remote);
    remote->status.sessions_begun = note.session && !journal->adopted;
    recording_save(remote);
    remote_wake(remote, remote_now(remote));
}

/* --- calls that come again --- */

void remote_expect(struct remote *remote, const uint64_t *tokens, uint32_t count)
{
    struct journaling *journal = &remote->journal;
    for (uint32_t i = journal->inherited; i-- > 0;) {
        bool expected = false;
        for (uint32_t j = 0; j < count && !expected; j++)
            expected = tokens[j] == journal->calls[i]->token;
        if (!expected)
            recording_forget(remote, i);
    }
    journal->kernel_unknown = false;
}

/* JS4 */
static struct unsent_entry *take_inherited(struct journaling *journal,
                                           const struct request *request)
{
    for (uint32_t i = 0; i < journal->inherited; i++) {
        struct unsent_entry *entry = journal->calls[i];
        if (!recording_is_of(entry, request))
            continue;
        journal->calls[i] = journal->calls[--journal->inherited];
        journal->calls[journal->inherited] = entry;
        return entry;
    }
    return NULL;
}

enum repetition restart_match(struct remote *remote, struct request *request)
{
    struct unsent_entry *entry = take_inherited(&remote->journal, request);
    if (!entry)
        return REPEATS_NOTHING;
    INVARIANT(entry->state != UNSENT_FREE && request->token);
    if (entry->state == UNSENT_ASKED) {
        slots_restore(remote, request, entry);
        return REPEATS_UNDER_WAY;
    }
    const struct unsent_result *result = &entry->result;
    request->err = unsent_err_unpack(&result->err);
    request->result = (struct fs_result){
        .attr = attr_load(&result->attr),
        .attr2 = attr_load(&result->attr2),
        .length = result->length,
        .version = {result->version_ino, {result->version_time, result->version_node}},
        .handle = result->handle};
    return REPEATS_FINISHED;
}

/* --- its end --- */

/* JS3 */
static void release_slots(struct remote *remote, bool all)
{
    for (uint32_t i = 0; i < remote->slot_count && remote->journal.reserved; i++) {
        if (remote->slots[i].phase != SLOT_RESERVED)
            continue;
        struct unsent_entry *entry = remote->slots[i].reserved;
        if (entry->token && !all)
            continue;
        if (entry->state == UNSENT_ASKED)
            fail_asked(remote->journal.file, entry);
        slots_release(remote, &remote->slots[i]);
    }
}

void restart_renewed(struct remote *remote)
{
    if (remote->journal.phase == RESTART_ASKING)
        remote->journal.phase = RESTART_SENDING;
}

void restart_session_lost(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    INVARIANT(!remote->session);
    reboot_give_up(remote);
    release_slots(remote, true);
    if (journal->adopted)
        forget_locks(remote);
    journal->adopted = false;
    journal->generation = 0;
    restart_renewed(remote);
    recording_save(remote);
}

void restart_go_on(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    if (journal->phase == RESTART_OVER && !journal->reserved)
        return;
    if (journal->phase == RESTART_ASKING && remote->route.way &&
        remote_now(remote) > journal->asking_until)
        locate_doubt(remote); /* the replica of the last process is silent */
    if (journal->phase == RESTART_ASKING || slots_first_unmade(remote) <= journal->last_restored)
        return; /* JS2 */
    if (journal->adopted) {
        session_close(remote);
        session_lost(remote);
    }
    journal->phase = RESTART_OVER;
    release_slots(remote, false);
    slots_serve(remote);
    syncs_end(remote); /* W6 of session/syncs.c: maybe no change was sent */
}
