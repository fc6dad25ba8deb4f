/* SPDX-License-Identifier: MIT
 *
 * delegation.h: how a client and its primary name a lock delegation in messages. The invariants are
 * in client/session/delegations.c and replica/clients/delegations.c.
 *
 *   request   FS_LOCK with FS_LOCK_DELEGATE; the delegation gets its lock_number
 *   grant     its reply has the number in result.delegation
 *   recall    CLAIM with delegated_ino
 *   return    CLAIMED likewise, with all locks that the client holds on the file
 */
#ifndef PACTFS_LOCK_DELEGATION_H
#define PACTFS_LOCK_DELEGATION_H

#include "core/lock/table.h"

/* The session's locks on one file, of both kinds. The caller frees them. */
struct lock *delegation_locks(const struct lock_table *table, uint64_t session, uint64_t ino,
                              uint32_t *count);

#endif
