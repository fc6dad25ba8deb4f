/* SPDX-License-Identifier: MIT
 *
 * recording.c: what a client writes to its journal, and when.
 *
 * Invariants
 *   JR1  A change is answered here only when the journal has it, with its data and its result.
 *   JR2  A change is sent only when the journal has its slot and serial. The slot is used again
 *        only when the journal has the outcome.
 *   JR3  A result stays until its call has been answered.
 *   JR4  The session's state is recorded before a message or an answer shows it.
 *   JR5  An answered change that fails leaves the journal only when it is stored elsewhere.
 */
#include "core/base/assert.h"
#include "core/client/remote_private.h"

/* --- the session: JR4 --- */

static void save_seen(struct remote *remote)
{
    const struct bytes seen = remote_seen(remote);
    const uint64_t sum = checksum64(seen.data, seen.len, 0);
    if (sum != remote->journal.seen_sum)
        unsent_set_note(remote->journal.file, NOTE_SEEN, seen.data, seen.len);
    remote->journal.seen_sum = sum;
}

void recording_save(struct remote *remote)
{
    struct journaling *journal = &remote->journal;
    if (!journal->file)
        return;
    /* If this process ends while it resends, the next one has to find the lapse again. */
    const bool resends = remote->unstable.resending;
    if (!resends)
        position_save(remote);
    struct session_note note = {.incarnation = journal->incarnation,
                                .session = remote->session,
                                .generation = journal->generation,
                                .slot_count = remote->slot_count,
                                .incomplete = journal->incomplete,
                                .adopted = journal->adopted,
                                .writes_back = remote->write_back.able,
                                .last = remote->write_back.last,
                                .next_ino = remote->write_back.given.next,
                                .ino_end = remote->write_back.given.to,
                                .time = remote->write_back.time,
                                .era = remote->locks.era,
                                .locks_until = remote->locks.until,
                                .claimed = remote->locks.claimed,
                                .changes = remote->changes,
                                .synced = remote->synced,
                                .confirmed_in = resends ? journal->saved.confirmed_in
                                                        : remote->position.confirmed_in,
                                .seen_time = remote->seen.time,
                                .seen_node = remote->seen.node,
                                .moves = remote->route.moves,
                                .way = remote->route.way,
                                .grantor = remote->leases.grantor.node};
    memcpy(note.seal, remote->seal, sizeof note.seal);
    if (remote->sight)
        save_seen(remote);
    if (memcmp(&note, &journal->saved, sizeof note) == 0)
        return;
    /* After a power failure the next mount names this session, which ends its grace period. */
    const bool begins = note.session && note.writes_back &&
                        (note.session != journal->saved.session || !journal->saved.writes_back);
    struct unsent_region *region = remote->options.journal;
    journal->saved = note;
    recording_save_fenced(remote);
    if (begins && region->size && region->persist)
        region->persist(region);
}

void recording_save_fenced(struct remote *remote)
{
    const struct journaling *journal = &remote->journal;
    const struct bytes fenced = fencing_note(&journal->fencing);
    uint8_t note[sizeof journal->saved + sizeof(struct fenced_programs)];
    memcpy(note, &journal->saved, sizeof journal->saved);
    memcpy(note + sizeof journal->saved, fenced.data, fenced.len);
    unsent_set_note(journal->file, NOTE_SESSION, note, sizeof journal->saved + fenced.len);
}

void recording_save_errors(struct remote *remote)
{
    const struct write_errors *errors = remote->write_back.errors;
    if (remote->journal.file)
        unsent_set_note(remote->journal.file, NOTE_ERRORS, errors, errors ? sizeof *errors : 0);
}

void remote_set_jury_note(struct remote *remote, struct bytes note)
{
    INVARIANT(!remote->sight);
    if (remote->journal.file)
        unsent_set_note(remote->journal.file, NOTE_JURY, note.data, note.len);
}

struct bytes remote_jury_note(const struct remote *remote)
{
    const struct unsent *file = remote->journal.file;
    return file ? unsent_note(file, NOTE_JURY) : (struct bytes){NULL, 0};
}

/* --- results: JR3 --- */

static struct unsent_result result_of(const struct request *request)
{
    const struct fs_result *result = &request->result;
    return (struct unsent_result){.err = unsent_err_pack(request->err),
                                  .attr = attr_save(&result->attr),
                                  .attr2 = attr_save(&result->attr2),
                                  .length = result->length,
                                  .version_ino = result->version.ino,
                                  .version_time = result->version.token.time,
                                  .version_node = result->version.token.node,
                                  .handle = result->handle};
}

static struct unsent_entry *note_added(struct remote *remote, struct unsent_entry *added)
{
    struct journaling *journal = &remote->journal;
    INVARIANT(!added || journal->call_count < UNSENT_ENTRIES);
    if (added && added->token)
        journal->calls[journal->call_count++] = added;
    journal->incomplete |= !added;
    return added;
}

static struct unsent_entry *add(struct remote *remote, const struct unsent_entry *entry,
                                struct bytes data)
{
    return note_added(remote, unsent_add(remote->journal.file, entry, data));
}

void recording_done(struct remote *remote, const struct request *request, uint64_t hoard_time)
{
    struct unsent_entry entry = {.state = UNSENT_DONE,
                                 .token = request->token,
                                 .hoard_time = hoard_time,
                                 .result = result_of(request),
                                 .kept.change = {.code = request->op.code, .set = request->op.set}};
    entry.result.err = unsent_err_pack(OK);
    if (!add(remote, &entry, (struct bytes){NULL, 0}))
        recording_save(remote);
}

bool recording_is_of(const struct unsent_entry *entry, const struct request *request)
{
    const struct fs_op *op = &request->op;
    return entry->token == request->token && entry->kept.change.code == op->code &&
           entry->kept.change.set == op->set && !op->txn && !fs_only_reads(op);
}

void recording_forget(struct remote *remote, uint32_t index)
{
    struct journaling *journal = &remote->journal;
    struct unsent_entry *entry = journal->calls[index];
    INVARIANT(index < journal->call_count && entry->token);
    if (index < journal->inherited) {
        journal->calls[index] = journal->calls[--journal->inherited];
        index = journal->inherited;
    }
    journal->calls[index] = journal->calls[--journal->call_count];
    UNSENT_SET(journal->file, entry->token, 0);
    if (entry->state == UNSENT_DONE)
        unsent_settle(journal->file, entry);
}

void remote_replied(struct remote *remote, uint64_t token)
{
    if (token == remote->journal.reporting)
        recording_save_errors(remote);
    for (uint32_t i = remote->journal.call_count; i-- > 0;)
        if (remote->journal.calls[i]->token == token)
            recording_forget(remote, i);
}

/* --- changes --- */

bool recording_has_room(struct remote *remote, size_t size)
{
    struct journaling *journal = &remote->journal;
    return !journal->file ||
           (journal->phase == RESTART_OVER && unsent_has_room(journal->file, size));
}

/* JR1 */
struct unsent_entry *recording_answered(struct remote *remote, const struct request *request,
                                        const struct unsent_change *change, struct bytes data,
                                        struct unsent_entry *joined)
{
    struct unsent_entry entry = {.state = UNSENT_OWED,
                                 .token = request->token,
                                 .locked = lock_count_all(remote->locks.table) > 0 ||
                                           (joined && joined->locked),
                                 .slot = joined ? joined->slot : 0,
                                 .result = result_of(request),
                                 .kept.change = *change};
    INVARIANT(!entry.result.owed.no_rights);
    entry.result.owed.program = request->program;
    recording_save(remote); /* its number, and that of its inode, are used up */
    INVARIANT(!joined || !joined->serial);
    struct unsent_entry *added =
        joined ? note_added(remote, unsent_extend(remote->journal.file, joined, &entry, data))
               : add(remote, &entry, data);
    INVARIANT(added);
    if (entry.locked)
        remote->journal.last_locked = change->sequence;
    return added;
}

static uint32_t slot_number(const struct remote *remote, const struct slot *slot)
{
    return (uint32_t)(slot - remote->slots) + 1;
}

/* In another slot the primary might have a read of the last process, which waits for it. */
void recording_placed(struct remote *remote, const struct slot *slot)
{
    if (slot->asked.entry)
        UNSENT_SET(remote->journal.file, slot->asked.entry->slot, slot_number(remote, slot));
}

static struct unsent_entry *add_asked(struct remote *remote, const struct slot *slot)
{
    const struct request *request = slot->asked.request;
    const bool repeats = !request->op.txn && !fs_only_reads(&request->op);
    const struct unsent_entry entry = {
        .state = UNSENT_ASKED,
        .replay = slot->asked.fenced ? REPLAY_NEVER : REPLAY_NONE,
        .token = repeats ? request->token : 0,
        .slot = slot_number(remote, slot),
        .kept.change = {.code = request->op.code, .set = request->op.set}};
    INVARIANT(!slot->asked.sequence);
    return add(remote, &entry, (struct bytes){NULL, 0});
}

/* JR2 */
void recording_sends(struct remote *remote, struct slot *slot, uint32_t to)
{
    struct unsent *file = remote->journal.file;
    if (file && !slot->read && !slot->asked.entry)
        slot->asked.entry = add_asked(remote, slot);
    recording_save(remote);
    struct unsent_entry *entry = slot->asked.entry;
    if (!entry)
        return;
    INVARIANT(entry->slot == slot_number(remote, slot));
    UNSENT_SET(file, entry->noted, slot->identity.noted);
    UNSENT_SET(file, entry->fence, slot->identity.fence);
    UNSENT_SET(file, entry->to, to);
    UNSENT_SET(file, entry->serial, slot->serial);
}

/* JR2 */
void recording_ended(struct remote *remote, const struct slot *slot)
{
    struct unsent_entry *entry = slot->asked.entry;
    const struct request *request = slot->asked.request;
    recording_save(remote);
    if (!entry)
        return;
    INVARIANT(entry->state == (slot->asked.sequence ? UNSENT_OWED : UNSENT_ASKED));
    if (entry->state == UNSENT_ASKED && entry->token)
        UNSENT_SET(remote->journal.file, entry->result, result_of(request));
    if (entry->state == UNSENT_OWED && request->err != OK)
        recording_failed(remote, entry, request->err);
    else
        unsent_settle(remote->journal.file, entry);
}

/* --- failures: JR5 --- */

void recording_failed(struct remote *remote, struct unsent_entry *entry, enum err err)
{
    if (!entry)
        return;
    INVARIANT(entry->state == UNSENT_OWED || entry->state == UNSENT_FAILED);
    UNSENT_SET(remote->journal.file, entry->kept.reason, unsent_err_pack(err));
    UNSENT_SET(remote->journal.file, entry->state, UNSENT_FAILED);
}

void recording_keep(struct remote *remote, struct unsent_entry *entry, struct bytes data)
{
    struct unsent_region *region = remote->options.journal;
    if (!entry)
        return;
    INVARIANT(entry->state == UNSENT_FAILED);
    if (region->keep(region, &entry->kept, data))
        unsent_settle(remote->journal.file, entry);
}

bool remote_keep(struct remote *remote, const struct fs_op *op, uint64_t size_after)
{
    struct unsent_region *region = remote->options.journal;
    struct kept_change kept = {
        .reason = unsent_err_pack(ERR_FORKED),
        .change = {
            .sequence = 1, .touched = {op->ino}, .subject = op->ino, .size_after = size_after}};
    struct fs_op timed = *op;
    INVARIANT(!op->name.len && !op->name2.len);
    timed.now = write_back_time(remote); /* by which they are put in order */
    timed.cred.group_count = 0;
    unsent_change_pack(&kept.change, &timed, op->value);
    return region && (region->hold ? region->hold : region->keep)(region, &kept, op->value);
}

void remote_heir_done(struct remote *remote)
{
    struct unsent *file = remote->journal.file;
    for (uint32_t i = 0; file && i < UNSENT_ENTRIES; i++) {
        struct unsent_entry *entry = &file->entries[i];
        if (entry->state == UNSENT_FAILED && unsent_err_unpack(&entry->kept.reason) == ERR_MOVED &&
            entry->kept.change.sequence > remote->journal.last_restored)
            unsent_settle(file, entry);
    }
}
