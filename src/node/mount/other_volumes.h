/* SPDX-License-Identifier: MIT
 *
 * other_volumes.h: the other volumes of a transaction over several. Each has a session, an agent
 * and a mount of its own, in the process of the first, and lives as long:
 *
 *   reached -> (the transaction begins) -> mounted -> ... -> unmounted -> drained -> (it is
 *   decided) -> closed
 *
 * Each of the steps that ends runs next(mounting) once, maybe before it returns.
 */
#ifndef PACTFS_NODE_MOUNT_OTHER_VOLUMES_H
#define PACTFS_NODE_MOUNT_OTHER_VOLUMES_H

#include "core/client/transaction/joint.h"

struct mounting;
struct other_volumes;

/* For the places that the options name. Problems go to mounting_fail; then `next` does not run. */
void other_volumes_reach(struct mounting *mounting, void (*next)(struct mounting *mounting));
/* All take part in the transaction. */
void other_volumes_join(struct other_volumes *others, struct joint *joint);
/* NOTSUP, with the cause: the contract of one of them rules out a transaction over several. */
enum err other_volumes_offer(const struct other_volumes *others, struct store_error *why);
/* False: mounting_fail was told. */
bool other_volumes_mount(struct other_volumes *others);

/* Where there are none, `next` runs at once. */
void other_volumes_unmount(struct mounting *mounting, void (*next)(struct mounting *mounting));
void other_volumes_drain(struct mounting *mounting, void (*next)(struct mounting *mounting));
void other_volumes_close(struct mounting *mounting, void (*next)(struct mounting *mounting));

void other_volumes_tick(struct other_volumes *others, uint64_t now); /* NULL: nothing */
/* What waits for a volume that is out of reach ends. */
void other_volumes_give_up(struct other_volumes *others);
void other_volumes_free(struct other_volumes *others); /* closed, and the loop has ended */

#endif
