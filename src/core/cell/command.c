/* SPDX-License-Identifier: MIT
 *
 * command.c: see command.h.
 */
#include "core/cell/command_private.h"

/* CM4 */
static bool is_barred_by_export(const struct cell_command *command)
{
    const struct plane *plane = command->edit.plane;
    enum command_kind kind = command->kind;
    return (kind == COMMAND_SET || kind == COMMAND_DELETE || kind == COMMAND_RELOCATE) &&
           plane->ops->export_state(plane, command->identity.uuid) == EXPORT_COPYING;
}

static enum err with_volume(struct cell_command *command, volume_apply *apply)
{
    const struct cell_volume *volume = edit_read_volume(&command->edit, command->identity.uuid);
    if (!volume)
        return err_say(&command->why, ERR_NO_VOLUME, "The volume is gone.");
    if (is_barred_by_export(command))
        return err_say(
            &command->why, ERR_BUSY,
            "The volume '%s' is moving to another cell. Wait for that, or: pactfs volume "
            "move %s --cancel",
            volume->record.name, volume->record.name);
    command->record = volume->record;
    return apply(command, volume);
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

void *command_new(size_t size, struct plane *plane, enum command_kind kind,
                  void (*done)(struct edit *edit, enum err err))
{
    INVARIANT(size >= sizeof(struct cell_command) && kind < COMMAND_KINDS);
    struct cell_command *command = edit_new(size, plane, make, done);
    command->kind = kind;
    command->edit.repeatable = kind == COMMAND_LEAVE || kind == COMMAND_CHOOSE;
    return command;
}
