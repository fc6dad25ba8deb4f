/* SPDX-License-Identifier: MIT
 *
 * table.h: who holds which locks, and who waits for them. The law is in table.c.
 *
 * The primary of a volume has one with the locks of all sessions; each agent has one with its own,
 * in session 0.
 */
#ifndef PACTFS_LOCK_TABLE_H
#define PACTFS_LOCK_TABLE_H

#include "core/base/err.h"
#include "core/lock/lock.h"

struct lock_table;

/* Running out of memory ends the process, as in base/arena.h. */
struct lock_table *lock_table_new(void);
void lock_table_free(struct lock_table *table); /* NULL: nothing */

/* Now or not: the owner has `lock` on its range, and what it had there is replaced; or (LOCK_NONE)
 * has nothing there. OK; HELD: another's lock is in the way, nothing has changed; NOLCK: the
 * session has LOCKS_MAX. */
enum err lock_take(struct lock_table *table, uint64_t session, const struct lock *lock);
/* The same of what another table has granted: whoever seems to be in the way has given it back, and
 * the word of that is to come. OK or NOLCK. */
enum err lock_note(struct lock_table *table, uint64_t session, const struct lock *lock);

/* As lock_take, and when another's lock is in the way it waits: QUEUED. `number` (not 0) tells the
 * waits of a session apart. Asked again with the same number, it is the same wait; OK once it was
 * granted. DEADLOCK: whoever is in the way waits for this owner, directly or not; it does not wait
 * then. A lock on a whole file is given back before its owner waits for another type of it (as
 * flock(2) does). */
enum err lock_wait(struct lock_table *table, uint64_t session, const struct lock *lock,
                   uint64_t number);
/* Before a program's lock_take or lock_wait (`number`; else 0): may it have more? Each process may
 * hold twice as many locks as its session has left, so none takes the last (dynamic thresholds:
 * Choudhury, Hahne 1998). */
bool lock_has_room(const struct lock_table *table, uint64_t session, const struct lock *lock,
                   uint64_t number);
/* This wait of the lock's owner ends. False: there is none such; it may have been granted. */
bool lock_cancel(struct lock_table *table, uint64_t session, const struct lock *lock,
                 uint64_t number);
/* The next wait that was granted since: true, and which. */
bool lock_granted(struct lock_table *table, uint64_t *session, uint64_t *number);

/* The first lock that is in the way of this one: true, and which, and whose. Of several at the same
 * place, that of the smallest session and owner. */
bool lock_test(const struct lock_table *table, uint64_t session, const struct lock *lock,
               struct lock *found, uint64_t *found_session);
/* A lock of the session that is in the way of another session's wait: true, and which. */
bool lock_waited_for(const struct lock_table *table, uint64_t session, struct lock *found);
/* Exclusive locks of the owner in the range become shared. False: there are none. */
bool lock_soften(struct lock_table *table, uint64_t session, const struct lock *lock);
/* Does the owner hold anything on the inode, of this kind? */
bool lock_holds(const struct lock_table *table, uint64_t session, const struct lock *lock);
/* Does anybody hold anything on the inode? */
bool lock_any(const struct lock_table *table, uint64_t ino);
/* Of the lock's file and kind: does no other session hold anything, and nobody wait? */
bool lock_only_of(const struct lock_table *table, uint64_t session, const struct lock *lock);
/* Everything that the session holds and waits for goes. */
void lock_drop_session(struct lock_table *table, uint64_t session);
void lock_drop_waits(struct lock_table *table, uint64_t session);
/* The owner's locks on the file go, of both kinds. */
void lock_drop_owner(struct lock_table *table, uint64_t session, uint64_t ino, uint64_t owner);

/* Locks held by a session; and by all, waits not counted. */
uint32_t lock_count(const struct lock_table *table, uint64_t session);
uint32_t lock_count_all(const struct lock_table *table);
/* each(ctx, lock) for all that the session holds. They may not be changed meanwhile. */
void lock_each(const struct lock_table *table, uint64_t session,
               void (*each)(void *ctx, const struct lock *lock), void *ctx);

/* --- the same table on several machines, and on disks ---
 *
 * Two tables that were asked the same, with the same places, hold and answer the same. One that was
 * made from what lock_each and lock_each_wait say goes on as the other does. */

/* LOCKS_MAX otherwise: held and waited for by one session. */
void lock_most(struct lock_table *table, uint32_t most);
/* The waits that begin from now on stand behind all that began with a smaller place. */
void lock_place(struct lock_table *table, uint64_t place);
struct lock_waiting {
    struct lock lock;
    uint64_t number, place;
};
void lock_each_wait(const struct lock_table *table, uint64_t session,
                    void (*each)(void *ctx, const struct lock_waiting *waiting), void *ctx);
/* Again what it was; first all that is held (lock_note), then the waits in the order of places. */
void lock_wait_again(struct lock_table *table, uint64_t session,
                     const struct lock_waiting *waiting);

/* Asserts the law; slow; for tests. */
void lock_check(struct lock_table *table);

#endif
