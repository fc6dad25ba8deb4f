/* SPDX-License-Identifier: MIT
 *
 * invitations.h: listing and revoking invitations; invite.c creates them.
 *
 * An invitation's ID is derived from the hash of its secret, and is revoked like the serial of a
 * certificate. An old copy of the registry therefore cannot make it valid again (revoked.h).
 */
#ifndef PACTFS_NODE_CELL_INVITATIONS_H
#define PACTFS_NODE_CELL_INVITATIONS_H

#include "node/cell/ask.h"

/* {"invitations": [{"id", "name", "role", "reusable", "expires"}]}: those that admit somebody. */
void request_invitation_list(struct ask *ask);
/* Revokes the one with "id". Machines that have joined stay, except guests. */
void request_invitation_delete(struct ask *ask);

#endif
