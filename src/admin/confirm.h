/* SPDX-License-Identifier: MIT
 *
 * confirm.h: the one rule for commands that destroy what may be the only copy of some data, or stop
 * a volume. They say what is lost, ask on a terminal, and elsewhere fail without --yes.
 *
 * The command's row in cli/commands/table.h declares it, in `asks`. The command calls confirmed()
 * after its checks, and before its first change.
 */
#ifndef PACTFS_ADMIN_CONFIRM_H
#define PACTFS_ADMIN_CONFIRM_H

#include "admin/admin.h"

/* True with --yes, and in a dry run: confirmed() then passes without a word. */
bool needs_no_question(const struct arguments *arguments);
/* `format` says what is lost, as a sentence without its full stop. False: it has said that nothing
 * is changed, and the command fails. */
__attribute__((format(printf, 2, 3))) bool confirmed(const struct arguments *arguments,
                                                     const char *format, ...);

#endif
