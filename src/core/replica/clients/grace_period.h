/* SPDX-License-Identifier: MIT
 *
 * grace_period.h: a silent client that may hold acknowledged changes keeps its exclusive leases and
 * its locks for the contract's `grace`. The invariants are in grace_period.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_GRACE_PERIOD_H
#define PACTFS_REPLICA_CLIENTS_GRACE_PERIOD_H

#include <stdbool.h>
#include <stdint.h>

struct clients;
struct session;

/* Of a session; zero while its client responds. */
struct absence {
    uint64_t ns; /* GP2 */
    bool evicted;
    bool succeeded; /* GP5: an OPEN has named it, and none of its messages has come since */
};

/* In nanoseconds; 0: the session has none. */
uint64_t grace_period_of(const struct clients *c, const struct session *session);
/* GP1: must its exclusive leases and locks stay, however silent it is? */
bool grace_protects(const struct clients *c, const struct session *session);
/* It had one, which is used up, or which an eviction has ended. */
bool grace_has_run_out(const struct clients *c, const struct session *session);
void grace_tick(struct clients *c);

/* A silent client that holds something under its grace period. */
struct silent_client {
    uint64_t session;
    const char *machine; /* empty: unknown */
    uint64_t silent_ns, left_ns;
    bool has_changes, has_locks; /* possibly */
};
/* `each` returns true to evict the client, which ends its grace period. */
typedef bool silent_client_fn(void *ctx, const struct silent_client *client);
void grace_each_silent(struct clients *c, silent_client_fn *each, void *ctx);

#endif
