/* SPDX-License-Identifier: MIT
 *
 * distant.h: real clients and a real primary in simulated time, with latency between them.
 */
#ifndef PACTFS_TESTS_UNIT_CLIENT_DISTANT_H
#define PACTFS_TESTS_UNIT_CLIENT_DISTANT_H

#include "core/client/session/remote.h"
#include "manager.h"

#define CLIENTS 3u

struct client {
    struct net net;
    struct remote *remote;
    struct request request;
    bool busy;
    uint32_t waits;      /* calls that the client could not answer by itself */
    uint32_t recalled;   /* inodes that its kernel had to drop */
    uint32_t prefetched; /* objects */
};

extern struct distant {
    struct manager primary;
    struct client clients[CLIENTS];
    uint64_t round_trip_ns;
    bool unreliable;       /* messages are reordered, duplicated and lost */
    uint32_t direct_least; /* that the primary seems to offer, as with data = chunks */
    uint64_t stalled;      /* changes of this inode do not reach the primary; 0: none */
    uint64_t random;
} distant;

void distant_begin(enum contract_preset preset, uint64_t round_trip_ns);
int distant_end(void **state);
uint64_t distant_now(void);
void distant_pass(uint64_t ns);
uint32_t distant_below(uint32_t bound);

/* An operation without a code is an fsync. */
void client_start(struct client *client, struct fs_op op);
/* Waits for the result, which lasts until the client's next call. */
const struct request *client_call(struct client *client, struct fs_op op);

#endif
