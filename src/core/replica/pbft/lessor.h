/* SPDX-License-Identifier: MIT
 *
 * lessor.h: the read leases that one replica has granted (read_lease.h). They are in memory only,
 * and are never recalled: a change waits for their end, and so does the rest of its batch.
 *
 * Invariants
 *   QG1  No change of an inode is executed while a lease on it lasts, except by QL2.
 *   QG2  A replica that restarts executes no change for one term: it has forgotten its leases.
 *   QG3  A state transfer skips changes, so no client is answered until the leases have ended.
 *   QG4  After a change has waited, no lease is granted for LESSOR_REST_NS. Leases therefore take
 *        at most a 26th of the volume's time, whatever clients do.
 *
 * Times are those of the monotonic clock. A zeroed lessor has granted nothing.
 */
#ifndef PACTFS_BYZANTINE_LESSOR_H
#define PACTFS_BYZANTINE_LESSOR_H

#include "core/replica/pbft/read_lease.h"
#include "core/store/write_set.h"
#include "core/wire/message.h"

#define LESSOR_INODES  2048u
#define LESSOR_REST_NS (25 * READ_LEASE_NS)

struct lessor {
    struct read_lease {
        uint64_t ino, until_ns;
        uint64_t session;    /* of the holder; 0: there are several */
        uint64_t serial;     /* of the holder's latest read */
    } leases[LESSOR_INODES]; /* by inode number */
    uint64_t all_end_ns;     /* also those of the previous process */
    uint64_t executes_from_ns, answers_from_ns, grants_from_ns; /* QG2, QG3, QG4 */
};

void lessor_restarted(struct lessor *lessor, uint64_t now_ns);
void lessor_transfer_begins(struct lessor *lessor);

/* True: the answer to the request has a lease. The result must be of the store's present state. */
bool lessor_grant(struct lessor *lessor, const struct message *request,
                  const struct fs_result *result, uint64_t now_ns);

/* False: the writes have to wait. `request` made them, with `result`; NULL: no client did. */
bool lessor_may_write(struct lessor *lessor, const struct write_set *writes,
                      const struct message *request, const struct fs_result *result,
                      uint64_t now_ns);

/* For a write lease's promise, which QG2 and QG3 then cover too. Returns when it ends. */
uint64_t lessor_promise(struct lessor *lessor, uint64_t now_ns);
/* QG2: those of the previous process have ended. */
bool lessor_has_no_earlier_promises(const struct lessor *lessor, uint64_t now_ns);

bool lessor_may_answer(const struct lessor *lessor, uint64_t now_ns);

#endif
