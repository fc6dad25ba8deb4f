/* SPDX-License-Identifier: MIT
 *
 * pinned.h: the states that backups read. The invariants are in pinned.c.
 */
#ifndef PACTFS_BYZANTINE_PINNED_H
#define PACTFS_BYZANTINE_PINNED_H

#include "core/replica/request.h"
#include "core/store/store.h"
#include "core/wire/message.h"

#define PINNED_MOST 16u

struct byzantine;

struct pinned {
    uint64_t session, txn; /* txn 0: unused */
    struct store_pin pin;
    uint64_t pinned_ns, used_ns;
};

/* Does the operation pin a state, read it or release it? */
bool pinned_takes(const struct fs_op *op);
/* As replica_execute, for such an operation of that client. */
bool pinned_execute(struct byzantine *b, uint64_t session, struct request *request);
void pinned_tick(struct byzantine *b);
void pinned_release_all(struct byzantine *b);

#endif
