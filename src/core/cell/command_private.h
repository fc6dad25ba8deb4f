/* SPDX-License-Identifier: MIT
 *
 * command_private.h: the functions behind enum command_kind.
 */
#ifndef PACTFS_CORE_CELL_COMMAND_PRIVATE_H
#define PACTFS_CORE_CELL_COMMAND_PRIVATE_H

#include "core/base/assert.h"
#include "core/cell/command.h"

typedef enum err command_apply(struct cell_command *command);
/* The same for an existing volume. command->record has its record, to be changed. */
typedef enum err volume_apply(struct cell_command *command, const struct cell_volume *volume);

command_apply apply_create, apply_leave, apply_cancel_leave;
volume_apply apply_set, apply_rename, apply_delete, apply_restore, apply_purge, apply_release,
    apply_relocate, apply_choose;

/* CM3, for a volume with this record, contract and pins. With a sentence. */
enum err departure_allows(const struct catalog *catalog, const struct record_volume *record,
                          const struct contract *contract, const struct placement_on *on,
                          struct store_error *why);

/* CM6: the refusal, if the command has set `loses` and does not accept that. */
enum err command_check_loss(struct cell_command *command);

#endif
