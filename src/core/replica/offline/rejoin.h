/* SPDX-License-Identifier: MIT
 *
 * rejoin.h: a machine's copy that has changes of the machine's own comes back to the records of the
 * primary, which has those changes by now: they are taken back, and come again with the others.
 *
 * Words
 *   base   the last record of the primary's that the copy has
 *   point  a snapshot of the copy's own (store/snapshots.h), of that state
 *
 *     GATHERS  the records behind the base come, and wait in memory; the copy is as it was, and may
 *              be in use
 *     UNDOES   each object that has changed since becomes what it was at the point
 *     FOLLOWS  the records that wait are taken, one after another
 *     FAILS    something cannot be undone: the point goes
 *
 * Law
 *   RJ1  The point is noted with the base before the machine first changes the copy.
 *   RJ2  Nothing is undone before the records are here with which the copy has all that programs
 *        have seen; unless they are too many. So from then on the copy needs nobody.
 *   RJ3  While it is undone the copy is torn, and says so. Whoever is interrupted goes on with it.
 *        The records that waited are lost then: the copy's owner does not use it before it has them
 *        (kept.level in client/offline/apart_private.h).
 *   RJ4  Where there is no point (the disk was full, or somebody has limits in the volume), or the
 *        primary's log does not reach back to the base, the copy is compared with the primary's
 *        (repair/copy.c), and the point goes before that.
 *   RJ5  While the primary is in reach, undoing begins only with the owner's consent: the volume
 *        may have lost the changes since it took them (P10 of client/offline/apart.h).
 */
#ifndef PACTFS_REPLICA_APART_REJOIN_H
#define PACTFS_REPLICA_APART_REJOIN_H

#include "core/replica/execute.h"
#include "core/store/replicate.h"

struct rejoin;

/* --- the point --- */

/* RJ1; when that fails there is none. */
void rejoin_mark(struct replica *replica);
/* The stamp at which the point is read. False: there is none. */
bool rejoin_point(struct store *store, struct stamp *point);
/* The disk needs the room: there is no point any more. */
void rejoin_forget(struct replica *replica);

/* --- the way back --- */

struct rejoin_options {
    struct env *env;
    struct store *store;
    void (*set_whole)(void *ctx, bool whole);
    /* OK: the copy follows the primary. Else it is to be compared, or the store has failed. It may
     * be freed in it. */
    void (*done)(void *ctx, enum err err);
    void *ctx;
};

enum rejoin_copy {
    REJOIN_IDLE,
    REJOIN_TORN, /* it is undone at once */
    REJOIN_USED, /* the machine still changes it: only so much is gathered as may wait */
};
/* NULL: there is no point. */
struct rejoin *rejoin_new(const struct rejoin_options *options, enum rejoin_copy copy);
/* The copy is not in use any more. False: there is no point any more, and it is to be freed. */
bool rejoin_let_go(struct rejoin *r);
/* What it has of the primary's records, in the copy or in memory. */
struct stamp rejoin_last(const struct rejoin *r);
/* False: so much waits that the next record had better come later. */
bool rejoin_has_room(const struct rejoin *r);
/* The next record; copied. */
void rejoin_take(struct rejoin *r, struct stamp stamp, const struct store_shipped *record);
/* RJ2: may undoing begin, if programs have seen nothing after `need`? */
bool rejoin_is_due(const struct rejoin *r, struct stamp need);
/* RJ3; only when it is due. */
void rejoin_undo(struct rejoin *r);
/* RJ4: there is no point any more; false: the store does not take that now. Only while it
 * gathers. */
bool rejoin_give_up(struct rejoin *r);
/* Is the store working for it? */
bool rejoin_busy(const struct rejoin *r);
/* From now on it begins nothing; it may be freed when it is not busy. */
void rejoin_stop(struct rejoin *r);
void rejoin_free(struct rejoin *r);
void rejoin_abandon(struct rejoin *r); /* as if the process had died; for tests */

#endif
