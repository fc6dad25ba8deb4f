/* SPDX-License-Identifier: MIT
 *
 * prefetch.h: leases ahead of a client that walks or changes a tree. The invariants are in
 * prefetch.c. All calls must pass extras_allowed.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PREFETCH_H
#define PACTFS_REPLICA_CLIENTS_PREFETCH_H

#include "core/replica/clients/grants.h"

struct call;
struct clients;

/* Consecutive cache misses of a session. */
#define BARRED_ROOTS 4u

struct scan {
    uint32_t number;   /* grows with each scan of the session */
    uint32_t evidence; /* that it will go on */
    uint64_t root;     /* the lowest directory above all misses; 0: there is no scan */
    bool recursive;    /* they were in several directories */
    struct tree_position last;
    uint64_t began_ns, active_ns;
    uint64_t paused_until;
};

/* All zero at first. */
struct prefetching {
    uint32_t hits; /* PF6: changes under prefetched leases, since some were last released unused */
    struct {
        uint64_t dir, until_ns;
    } barred[BARRED_ROOTS]; /* newest first */
    struct scan reads, changes;
    uint32_t scans;
};

/* Before the call gets its own leases. Returns the scan that is due for prefetching, or NULL. */
struct scan *prefetch_observe(struct call *call, struct session *session);
/* After it has got them. */
void prefetch_note_names(const struct call *call, const struct session *session);
void prefetch_supply(struct call *call, struct session *session, struct scan *scan);
/* This prefetched lease is about to be recalled. */
void prefetch_back_off(const struct clients *c, const struct grant *grant);
/* The client has released so many exclusive leases without using them. */
void prefetch_unused(const struct clients *c, struct session *session, uint32_t count);

#endif
