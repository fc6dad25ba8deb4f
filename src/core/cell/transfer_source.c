/* SPDX-License-Identifier: MIT
 *
 * transfer_source.c: whether a volume may leave, and the commands that begin and cancel its move.
 */
#include <stdio.h>

#include "core/base/assert.h"
#include "core/cell/contact.h"
#include "core/cell/transfer.h"

enum err transfer_check_volume(const struct cell_volume *volume, enum migration_purpose purpose,
                               struct store_error *why)
{
    const char *name = volume->record.name;
    const char *reason = volume->sound ? migration_refuses(&volume->contract)
                                       : "its contract was written by a newer version";
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "The volume '%s' was deleted. To restore it: pactfs volume restore %s", name,
                       name);
    if (purpose == MIGRATION_STANDBY && volume->sound && standby_refuses(&volume->contract))
        return err_say(why, ERR_NOTSUP,
                       "The volume '%s' cannot have a standby: %s. Back it up to another site "
                       "instead: pactfs backup create %s s3:STORE --key FILE",
                       name, standby_refuses(&volume->contract), name);
    if (purpose == MIGRATION_STANDBY && cell_has_chunks(volume))
        return err_say(why, ERR_BUSY,
                       "The volume '%s' still has chunks; see: pactfs volume show %s", name, name);
    if (reason)
        return err_say(why, ERR_NOTSUP,
                       "The volume '%s' cannot move to another cell: %s. Create a "
                       "volume there, and copy the files.",
                       name, reason);
    if (volume->record.move.to)
        return err_say(
            why, ERR_BUSY,
            "A replica of '%s' is moving to another node. Wait for that, or: pactfs volume "
            "move %s --cancel",
            name, name);
    if (!volume->view.number)
        return err_say(why, ERR_NO_VIEW,
                       "The volume '%s' has no primary yet; see: pactfs volume show %s", name,
                       name);
    return OK;
}

const char *transfer_chunks_obstacle(const struct cell_volume *volume,
                                     const struct chunk_overview *chunks)
{
    INVARIANT(cell_has_chunks(volume));
    if (!chunks->counted)
        return "its primary is counting the chunks. Try again shortly";
    if (chunks->counts.unreadable)
        return "some chunks have no readable copy. Start their nodes, or delete the files";
    if (chunks->counts.origin_bytes)
        return "its chunks are still arriving from its last cell. Wait for that";
    if (volume->record.chunks_held)
        return "it was rescued, and unlisted chunks would stay behind. Release them first";
    return NULL;
}

enum err transfer_apply_begin(struct transfer_command *command)
{
    struct edit *edit = &command->edit;
    struct migration *record = &command->record;
    const uint8_t *uuid = record->other.subject;
    const struct cell_volume *volume = edit_read_volume(edit, uuid);
    const struct transfer t = transfer_read(edit, uuid);
    char key[REGISTRY_KEY_MAX + 1], ticket[24];
    INVARIANT(record->state == MIGRATION_COPYING && record->serial != 0);
    edit_read(edit, record_key_uuid(key, "view", uuid));
    if (!volume || view_is_away(&volume->view) || transfer_departs(&t) ||
        volume->revision != command->revision)
        return err_say(&command->why, ERR_CONFLICT,
                       "The volume '%s' has changed meanwhile; try again.", record->name);
    record->ticket = t.out.ticket + 1;
    transfer_put(edit, MIGRATION_OUT, record);
    partner_keep(edit, record, SIDE_SOURCE);
    (void)snprintf(ticket, sizeof ticket, "%llu", (unsigned long long)record->ticket);
    if (!command->forced)
        edit_put_text(edit, record_key_uuid(key, MIGRATION_PROOF, uuid), ticket);
    return transfer_check_volume(volume, record->purpose, &command->why);
}

static enum err check_cancel(const struct transfer *t, const struct cell_volume *volume,
                             bool forced, struct store_error *why)
{
    if (standby_role(t) == STANDBY_SOURCE || standby_role(t) == STANDBY_TARGET)
        return err_say(why, ERR_NOENT, "The volume is not moving. See: pactfs standby list");
    if (transfer_arrives(t) && forced)
        return OK;
    if (transfer_arrives(t))
        return err_say(
            why, ERR_USAGE,
            "Only the cell '%s', which '%s' comes from, can cancel the move: run this command "
            "there. If that cell is permanently lost, --force discards what has arrived.",
            t->in.other.name, t->in.name);
    if (transfer_departs(t))
        return OK;
    if (transfer_forwards(t))
        return err_say(
            why, ERR_CONFLICT,
            "It is too late to cancel: '%s' has moved to the cell '%s'. To bring it back, run "
            "pactfs invite --volume here, and move it from there.",
            t->out.name, t->out.other.name);
    if (volume && transfer_imports(t, volume) && !volume->record.move.to)
        return err_say(
            why, ERR_CONFLICT,
            "It is too late to cancel: '%s' is here, and imports its chunks from the cell "
            "'%s'. If that stalls, see: pactfs volume show %s",
            t->in.name, t->in.other.name, t->in.name);
    return err_say(why, ERR_NOENT, "The volume '%s' is not moving to another cell.",
                   t->out_revision ? t->out.name : t->in.name);
}

static enum err check_delete(const struct transfer *t, bool forced, struct store_error *why)
{
    const enum standby_role role = standby_role(t);
    if (role == STANDBY_NONE)
        return err_say(why, ERR_NOENT, "The volume has no standby. See: pactfs standby list");
    if (role == STANDBY_TARGET && !forced)
        return err_say(
            why, ERR_USAGE,
            "This is the standby of '%s'. Run the command in the cell '%s', which serves "
            "the volume. If that cell is lost, this may be the last copy: --force "
            "deletes it all the same.",
            t->in.name, t->in.other.name);
    if (role == STANDBY_FORMER && !forced)
        return err_say(why, ERR_USAGE,
                       "This would delete this cell's replicas of '%s'. If the cell '%s' is lost, "
                       "they may be the last copy: --force deletes them all the same.",
                       t->out.name, t->out.other.name);
    if (role == STANDBY_PROMOTED && t->in.state == MIGRATION_DECIDED && !forced)
        return err_say(why, ERR_USAGE,
                       "The cell '%s' has not heard of the promotion, and could not rejoin '%s' if "
                       "it returned. If it is permanently lost, add --force.",
                       t->in.other.name, t->in.name);
    return OK;
}

/* Only the warning is left of a standby that was deleted after its promotion. */
static enum err dismiss_split(struct transfer_command *command, struct partner *partner)
{
    if (!command->forced)
        return err_say(&command->why, ERR_USAGE,
                       "The cell '%s' serves this volume too. Copy the changes of one cell to the "
                       "other, and delete the volume in the first. To keep both, add --force.",
                       partner->name);
    memcpy(command->record.other.name, partner->name, sizeof partner->name);
    command->dismissed = true;
    partner->verdict = PARTNER_SETTLED;
    partner_put(&command->edit, partner);
    return OK;
}

/* After a promotion, the standby becomes an ordinary move, whose source is retired. */
enum err transfer_apply_cancel(struct transfer_command *command)
{
    struct edit *edit = &command->edit;
    const uint8_t *uuid = command->record.other.subject;
    const struct transfer t = transfer_read(edit, uuid);
    const bool deletes = command->kind == TRANSFER_DELETE_STANDBY;
    struct partner split;
    command->dismissed = false;
    if (deletes && standby_role(&t) == STANDBY_NONE &&
        partner_split(&edit->plane->catalog, uuid, &split))
        return dismiss_split(command, &split);
    enum err err =
        deletes ? check_delete(&t, command->forced, &command->why)
                : check_cancel(&t, edit_read_volume(edit, uuid), command->forced, &command->why);
    if (err != OK)
        return err;
    const bool is_out =
        !transfer_arrives(&t) && (transfer_departs(&t) || standby_role(&t) == STANDBY_FORMER);
    command->record = is_out ? t.out : t.in;
    const bool copies = command->record.state == MIGRATION_COPYING; /* MG3 */
    command->discarded = is_out != copies;
    partner_keep(edit, &command->record, is_out ? SIDE_SOURCE : SIDE_TARGET); /* CN3 */
    transfer_step(edit, is_out ? MIGRATION_OUT : MIGRATION_IN, &command->record,
                  copies ? EVENT_CANCEL : EVENT_FORGET);
    return OK;
}
