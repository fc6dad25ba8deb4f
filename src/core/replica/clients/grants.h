/* SPDX-License-Identifier: MIT
 *
 * grants.h: which sessions have a lease on which inodes (Gray and Cheriton 1989). What a lease is
 * worth, and for how long, is in client_leases.c.
 *
 * Law
 *   B1  A session has at most one grant on an inode.
 *   B2  A grant is in the list of its inode and in one of its session's: `held`, the one
 *       first that was not used for longest; or, once it was asked back, `recalled`, oldest first.
 *   B3  An inode is in the table exactly while it has a grant or is wanted.
 */
#ifndef PACTFS_REPLICA_CLIENTS_GRANTS_H
#define PACTFS_REPLICA_CLIENTS_GRANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/hash_table.h"

#define GRANTS_FIXED 131072u    /* of one session, without a memory budget */
#define GRANTS_MAX   (1u << 20) /* with any: some work on them is done in one turn of the loop */
#define GRANT_BYTES  160u       /* with its inode's place in the table */

struct session;

/* Where a name is in a listing. */
struct tree_position {
    uint64_t dir, hash; /* dir 0: unknown */
};

struct grant {
    struct grant *next;          /* of the inode */
    struct grant *older, *newer; /* of the session */
    struct granted *inode;
    struct session *session;
    bool exclusive;   /* write_back.c */
    bool released;    /* it was exclusive until it fell idle */
    bool sliced;      /* time_slices.c: it was recalled when it was given */
    bool prefetched;  /* prefetch.c: no request has used it yet */
    uint64_t number;  /* of the recall that asked it back; 0: none has */
    uint64_t since;   /* when it was given, or asked back */
    uint64_t order;   /* of the last request that has used it: message_behind */
    uint64_t written; /* likewise, for a change */
    /* prefetch.c */
    uint32_t supplied_in, listed_in; /* the last scan that sent the inode, and all its names */
    struct tree_position name;       /* by which the session has found it */
};

struct granted {
    uint64_t ino;
    struct grant *first;
    uint32_t wanted; /* so many changes wait for it */
};

struct grant_list {
    struct grant *oldest, *newest;
    uint32_t count;
};

struct grants {
    struct hash_table table; /* by inode */
    uint32_t count, recalled, exclusive;
};

void grants_free(struct grants *grants); /* no grant is left */
/* NULL: nobody has a lease on it, and nobody wants it. */
struct granted *grants_find(const struct grants *grants, uint64_t ino);
/* The same, made when it is not there; then a grant or `wanted` has to follow, or grants_leave. */
struct granted *grants_need(struct grants *grants, uint64_t ino);
/* Takes it out of the table when B3 says so. */
void grants_leave(struct grants *grants, struct granted *inode);

/* NULL: it has none. */
struct grant *grant_find(const struct granted *inode, const struct session *session);
struct grant *grant_new(struct grants *grants, struct granted *inode, struct session *session);
/* The session has asked about the inode again. */
void grant_used(struct grant *grant);
/* The request with this order changes the inode, or gets the lease for a change. */
void grant_written(struct grant *grant, uint64_t order);
/* May the reply to a read say that the lease is exclusive? Then it stays so until that order is
 * released. Reads alone thus keep it only for a moment. */
bool grant_confirm(struct grant *grant, uint64_t order);
/* The session is asked to give it back. */
void grant_recall(struct grants *grants, struct grant *grant, uint64_t number);
void grant_exclude(struct grants *grants, struct grant *grant); /* it is the only one */
void grant_drop(struct grants *grants, struct grant *grant);    /* maybe the inode, too */
void grants_drop_all(struct grants *grants, struct session *session);
/* `each` may make the grant shared. */
void grants_each_exclusive(struct session *session, void (*each)(void *ctx, struct grant *grant),
                           void *ctx);
/* The session's exclusive leases that no request after this order has used become shared.
 * Returns how many of them were prefetched in vain. */
uint32_t grants_release(struct grants *grants, struct session *session, uint64_t order);

void grants_check(const struct grants *grants); /* asserts the law; slow; for tests */

#endif
