/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: snapshots of a volume whose replicas all take changes.
 *
 * Taking or deleting one is an update that changes nothing in the tree. A snapshot holds the
 * updates that its replica had then: the causal past of that update. Every other replica that
 * receives it keeps the same cut (causal_cut.h) as a snapshot of its own store.
 *
 * Invariants
 *   LS1  A snapshot has the same number on all replicas: the time at which it was taken. Its
 *        object in the store's list has that number as `sub`.
 *   LS2  No update is discarded while a snapshot that has arrived is not yet kept. By LG2 of
 *        gossip.c, the snapshot arrives before any update that it lacks can be discarded.
 *   LS3  Of snapshots with one name, the oldest is listed under it, and the others as NAME~2 and so
 *        on. Of scheduled ones, only the oldest is kept.
 *   LS4  No client is told that a snapshot is absent while one has arrived and is not yet kept: the
 *        client may have seen it at another replica.
 */
#ifndef PACTFS_REPLICA_GOSSIP_SNAPSHOTS_H
#define PACTFS_REPLICA_GOSSIP_SNAPSHOTS_H

#include "core/replica/gossip/update.h"
#include "core/replica/request.h"

struct lazy;

struct lazy_snapshots {
    uint64_t examined; /* the journal's records up to this `seq` */
    struct snapshot_order {
        uint64_t number, seq, since_ns;
        bool deletes;
    } * orders; /* of other replicas, not carried out yet */
    uint32_t count, room, failures;
    uint64_t retry_ns;
    bool awaited; /* a client waits for the orders: LS4 */
};

/* Before the replica serves, and at its end. */
void lazy_snapshots_reset(struct lazy *l);
void lazy_snapshots_tick(struct lazy *l);
/* LS2 */
bool lazy_snapshots_pending(struct lazy *l);
/* LS4. True: some are pending, and are now kept without waiting for further updates. */
bool lazy_snapshots_hasten(struct lazy *l);
/* As journal_apply, for an operation on FS_SNAPSHOTS_INO. */
enum err lazy_snapshots_apply(struct lazy *l, struct request *request,
                              const struct update_call *call);

#endif
