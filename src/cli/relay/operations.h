/* SPDX-License-Identifier: MIT
 *
 * operations.h: runs another user's operations on root's errand.
 *
 * Invariants
 *   RO1  Each runs as on a client that is bound to the user. So the replica checks the permissions
 *        of its inodes, and of the directories above them (core/replica/clients/paths.c).
 *   RO2  The earlier states of a file are listed only if the user owns it now, or has it in the
 *        trash. A state is read only if the user owned the file then, too. The right to read is not
 *        enough, because the file may have been in a private directory then.
 *   RO3  Any operation that the commands do not need is refused.
 */
#ifndef PACTFS_CLI_RELAY_OPERATIONS_H
#define PACTFS_CLI_RELAY_OPERATIONS_H

#include "core/base/hash_table.h"
#include "core/wire/message.h"
#include "node/client/errand.h"

struct relay_user {
    struct fs_cred cred;
    bool may_change; /* RY3 */
    struct errand *errand;
    struct hash_table admitted; /* RO2: inode numbers */
};

/* The reply is valid until the next call. */
struct message relay_operate(struct relay_user *user, const struct fs_op *asked);

#endif
