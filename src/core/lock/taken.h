/* SPDX-License-Identifier: MIT
 *
 * taken.h: the list of locks that others have taken from a silent client, as its session's record
 * and the answer to its renewal hold it.
 */
#ifndef PACTFS_LOCK_TAKEN_H
#define PACTFS_LOCK_TAKEN_H

#include "core/base/bytes.h"

#define TAKEN_BYTES 17u  /* of an entry */
#define TAKEN_MAX   400u /* entries; a client that loses more loses all its locks */

/* All locks of one owner on one file. */
struct taken_lock {
    uint64_t ino, owner;
    bool every_owner; /* the primary did not know the file's locks */
};

static inline bool taken_sound(struct bytes list)
{
    return list.len % TAKEN_BYTES == 0 && list.len / TAKEN_BYTES <= TAKEN_MAX;
}

void taken_put(struct cursor *list, const struct taken_lock *lock);
bool taken_next(struct bytes *rest, struct taken_lock *out); /* false: the list has ended */
/* Does the list have all that `lock` stands for? */
bool taken_has(struct bytes list, const struct taken_lock *lock);

#endif
