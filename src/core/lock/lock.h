/* SPDX-License-Identifier: MIT
 *
 * lock.h: one lock on a file, as a program asks for it and as it is held.
 *
 * Two kinds, which know nothing of each other, as on a local file system: of ranges of bytes
 * (fcntl(2): the owner is a process, or an open file for those of F_OFD_SETLK), and of the file as
 * a whole (flock(2): the owner is an open file).
 */
#ifndef PACTFS_LOCK_LOCK_H
#define PACTFS_LOCK_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#define LOCKS_MAX 16384u     /* held and waited for by one session: as many as a claim carries */
#define LOCK_END  UINT64_MAX /* the last byte of the longest range */
/* A mount's own lock on the byte LOCK_END of SQLite's shared memory: io/fuse/shm.c. */
#define LOCK_GUARD_OWNER UINT64_MAX

enum lock_type {
    LOCK_NONE, /* asked for: to give back */
    LOCK_SHARED,
    LOCK_EXCLUSIVE,
};

struct lock {
    uint64_t ino;
    uint64_t owner;       /* among those of one session */
    uint64_t first, last; /* bytes, both included */
    enum lock_type type;
    bool whole;   /* of the file as a whole; first is 0 and last LOCK_END */
    uint32_t pid; /* who took it, as its machine numbers processes; see lock_has_room */
};

/* What may be asked for, whoever asks: a known type, a range that is one. */
static inline bool lock_sound(const struct lock *lock)
{
    return lock->type <= LOCK_EXCLUSIVE && lock->first <= lock->last &&
           (!lock->whole || (lock->first == 0 && lock->last == LOCK_END));
}

#endif
