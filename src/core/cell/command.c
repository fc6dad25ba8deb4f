/* SPDX-License-Identifier: MIT
 *
 * command.c: see command.h.
 */
#include "core/base/mark.h"
#include "core/cell/command_private.h"
#include "core/cell/paths.h"
#include "core/cell/transfer.h"

static enum transfer_intent intent_of(enum command_kind kind)
{
    return kind == COMMAND_SET        ? INTENT_SET
           : kind == COMMAND_DELETE   ? INTENT_DELETE
           : kind == COMMAND_PURGE    ? INTENT_PURGE
           : kind == COMMAND_RELOCATE ? INTENT_MOVE
                                      : INTENT_OTHER;
}

/* Can the volume's standby follow the record that the command has made? */
static enum err check_standby(struct cell_command *command, const struct transfer *t)
{
    struct contract after;
    struct contract_fault fault;
    if (strcmp(command->record.name, t->out.name) != 0)
        return transfer_has_standby(t, &command->why);
    if (contract_parse(command->record.contract, &after, &fault) != OK || !standby_refuses(&after))
        return OK;
    return err_say(&command->why, ERR_NOTSUP,
                   "With this contract, '%s' could not keep its standby: %s. Delete that first: "
                   "pactfs standby delete %s",
                   t->out.name, standby_refuses(&after), t->out.name);
}

static enum err with_volume(struct cell_command *command, volume_apply *apply)
{
    const struct cell_volume *volume = edit_read_volume(&command->edit, command->identity.uuid);
    if (!volume)
        return err_say(&command->why, ERR_NO_VOLUME, "The volume is gone.");
    const struct transfer t = transfer_read(&command->edit, command->identity.uuid);
    enum transfer_verdict verdict = transfer_bars(&t, volume, intent_of(command->kind));
    if (verdict == TRANSFER_ELSEWHERE && !MUTANT(command_reaches_away)) /* MN7 */
        return err_say(&command->why, ERR_BUSY,
                       "The volume '%s' is in another cell. See: pactfs where %s",
                       volume->record.name, volume->record.name);
    if (verdict == TRANSFER_DEPARTING) /* CM4 */
        return err_say(
            &command->why, ERR_BUSY,
            "The volume '%s' is moving to another cell. Wait for that, or: pactfs volume "
            "move %s --cancel",
            volume->record.name, volume->record.name);
    if (verdict == TRANSFER_HAS_STANDBY)
        return transfer_has_standby(&t, &command->why);
    command->record = volume->record;
    enum err err = apply(command, volume);
    if (err == OK)
        err = paths_apply(command, volume);
    return err == OK && migration_stands_by(&t.out) ? check_standby(command, &t) : err;
}

static enum err apply(struct cell_command *command)
{
    switch (command->kind) {
    case COMMAND_CREATE:
        return apply_create(command);
    case COMMAND_SET:
        return with_volume(command, apply_set);
    case COMMAND_RENAME:
        return with_volume(command, apply_rename);
    case COMMAND_DELETE:
        return with_volume(command, apply_delete);
    case COMMAND_RESTORE:
        return with_volume(command, apply_restore);
    case COMMAND_PURGE:
        return with_volume(command, apply_purge);
    case COMMAND_RELEASE:
        return with_volume(command, apply_release);
    case COMMAND_RELOCATE:
        return with_volume(command, apply_relocate);
    case COMMAND_CHOOSE:
        return with_volume(command, apply_choose);
    case COMMAND_LEAVE:
        return apply_leave(command);
    default:
        INVARIANT(command->kind == COMMAND_CANCEL_LEAVE);
        return apply_cancel_leave(command);
    }
}

static enum err make(struct edit *edit)
{
    struct cell_command *command = (struct cell_command *)edit;
    INVARIANT(edit->caller[0] && edit->plane->catalog.known); /* ED3 */
    command->why.text[0] = '\0';
    enum err err = apply(command);
    INVARIANT((err == OK) == (command->why.text[0] == '\0'));
    return err;
}

enum err command_check_loss(struct cell_command *command)
{
    if (!command->loses.text[0] || command->accepts_loss)
        return OK;
    return err_say(&command->why, ERR_CONFLICT, "Nothing is changed without --yes. %.450s",
                   command->loses.text);
}

void *command_new(size_t size, struct plane *plane, enum command_kind kind,
                  void (*done)(struct edit *edit, enum err err))
{
    INVARIANT(size >= sizeof(struct cell_command) && kind < COMMAND_KINDS);
    struct cell_command *command = edit_new(size, plane, make, done);
    command->kind = kind;
    command->edit.repeatable = kind == COMMAND_LEAVE || kind == COMMAND_CHOOSE;
    return command;
}
