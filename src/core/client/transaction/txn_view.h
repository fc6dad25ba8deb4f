/* SPDX-License-Identifier: MIT
 *
 * txn_view.h: a transaction as the programs on its mount see it: an executor over isolated.h that
 * adds file locks and `.snapshots`.
 *
 * Invariants
 *   TV1  A program's lock is an ordinary lock of the session, which all machines respect.
 *   TV2  The programs' changes take effect at the commit, after they have unlocked. So the
 *        transaction locks those ranges again for its commit, and aborts if one is held. No commit
 *        falls into another program's critical section.
 *   TV3  Locks are local on a file that only the transaction has, or that it has locked whole by
 *        core/lock/attribute.h.
 *   TV4  Snapshots are read outside the transaction. None is taken or deleted.
 */
#ifndef PACTFS_CLIENT_TXN_VIEW_H
#define PACTFS_CLIENT_TXN_VIEW_H

#include "core/base/hash_table.h"
#include "core/client/snapshots.h"
#include "core/client/transaction/isolated.h"

struct txn_view {
    struct executor executor; /* comes first; its inner one is the session's */
    struct isolated *isolated;
    struct snapshots_view snapshots;
    struct local_locks local;
    struct hash_table files; /* that programs have locked */
    /* txn_view_relock */
    struct request request;
    uint32_t relocked;
    void (*done)(void *ctx);
    void *ctx;
};

/* The mount uses view->snapshots.executor. `now`: nanoseconds since 1970. */
void txn_view_init(struct txn_view *view, struct isolated *isolated, uint64_t now);
/* TV2, when the programs have ended. A failure breaks the transaction. `done` runs once, maybe
 * before it returns. */
void txn_view_relock(struct txn_view *view, void (*done)(void *ctx), void *ctx);
/* No request may be under way. */
void txn_view_free(struct txn_view *view);

#endif
