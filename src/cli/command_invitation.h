/* SPDX-License-Identifier: MIT
 *
 * command_invitation.h: pactfs invitation list, show and delete. Each returns an exit code.
 */
#ifndef PACTFS_CLI_COMMAND_INVITATION_H
#define PACTFS_CLI_COMMAND_INVITATION_H

#include "admin/admin.h"

/* With a word: only the invitations that have this ID or name. */
int command_invitation_list(const struct arguments *arguments);
/* Revokes every invitation that has the ID or name in the first word. */
int command_invitation_delete(const struct arguments *arguments);

#endif
