/* SPDX-License-Identifier: MIT
 *
 * transaction.h: a mount's process that carries out one command as a transaction: the mount covers
 * the volume's ordinary one, and shows the transaction's view (core/client/transaction/isolated.h).
 * It may go over several volumes (core/client/transaction/joint.h); the others are in
 * other_volumes.h.
 *
 * Start: ... sessions at the primaries -> the transaction begun -> mounted -> the command runs
 * Stop:  ... unmounted, all written back -> agent drained -> committed or rolled back -> ...
 */
#ifndef PACTFS_NODE_MOUNT_TRANSACTION_H
#define PACTFS_NODE_MOUNT_TRANSACTION_H

#include "core/client/executor.h"
#include "node/mount/mounting.h"

struct joint_part;
struct mount_options;
struct mounting;
struct transacting;

/* After the session was begun. Problems go to mounting_fail. */
void transacting_begin(struct mounting *mounting);
/* The executor that the agent of this process uses: the transaction's, or the remote one. */
struct executor *transacting_executor(struct mounting *mounting);
/* The same for one of its volumes. */
struct executor *transacting_view(struct mounting *mounting, const struct joint_part *part);
/* True: the signal has been dealt with. */
bool transacting_signal(struct mounting *mounting, int number);
/* The mount may not have been written back. */
void transacting_broken(struct mounting *mounting);
/* The kernel has let go of everything: `next` runs once when it is decided. */
void transacting_end(struct mounting *mounting, void (*next)(void *mounting));
/* With the loop's other handles / when the loop has ended. */
void transacting_close(struct mounting *mounting);
void transacting_free(struct mounting *mounting);
/* Makes them those of a view's mount. */
void transacting_options(const struct mounting *mounting, struct mount_options *options);

#endif
