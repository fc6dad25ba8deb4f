/* SPDX-License-Identifier: MIT
 *
 * delegation.h: how a client and its primary name a lock delegation in messages. The invariants are
 * in client/session/delegations.c and replica/clients/delegations.c.
 *
 *   request   FS_LOCK. op.offset2 numbers the client's lock requests; with FS_LOCK_DELEGATE it asks
 *             for a delegation, which gets that number
 *   grant     its reply has the number in result.offset
 *   recall    CLAIM; `from` is delegation_key
 *   return    CLAIMED; `from` likewise, and `locks` are all that the client holds on the file
 *
 * In an ordinary CLAIMED, from.ino is 0 and from.sub the number of the last request. Release 0.2
 * ignores all of this: it neither asks for delegations nor grants them, and takes no CLAIMED whose
 * `serial` is 0.
 */
#ifndef PACTFS_LOCK_DELEGATION_H
#define PACTFS_LOCK_DELEGATION_H

#include "core/lock/table.h"
#include "core/store/object.h"

#define FS_LOCK_DELEGATE 4u /* beside FS_LOCK_WAIT and FS_LOCK_TEST */

static inline struct object_key delegation_key(uint64_t ino, uint64_t number)
{
    return (struct object_key){.kind = OBJECT_INODE, .ino = ino, .sub = number};
}

/* The session's locks on one file, of both kinds. The caller frees them. */
struct lock *delegation_locks(const struct lock_table *table, uint64_t session, uint64_t ino,
                              uint32_t *count);

#endif
