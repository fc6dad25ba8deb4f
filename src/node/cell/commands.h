/* SPDX-License-Identifier: MIT
 *
 * commands.h: questions that change the cell. They run as commands (core/cell/edit.h, ED3), and are
 * logged with their caller.
 */
#ifndef PACTFS_NODE_CELL_COMMANDS_H
#define PACTFS_NODE_CELL_COMMANDS_H

#include "core/cell/command.h"
#include "node/cell/ask.h"

/* Sets ask->caller. */
void ask_identify(struct ask *ask);

/* As edit_new and command_new, for a command of this caller about the question's "volume". The
 * second also takes over ask->dry_run. */
void *ask_edit(size_t size, struct ask *ask, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err));
void *ask_command(size_t size, struct ask *ask, enum command_kind kind,
                  void (*done)(struct edit *edit, enum err err));
/* With the command's refusal, or else as ask_fail_registry. */
void ask_fail_command(struct ask *ask, const struct cell_command *command, enum err code);

#endif
