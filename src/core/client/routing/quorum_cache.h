/* SPDX-License-Identifier: MIT
 *
 * quorum_cache.h: the names and attributes that a PBFT client holds under quorum read leases
 * (replica/pbft/read_lease.h). Most of a program's requests resolve the same few directories again.
 *
 * Invariants
 *   QC1  An entry was leased by 2f + 1 replicas, and is used for READ_LEASE_TRUSTED_NS from the
 *        moment before its request was first sent.
 *   QC2  While a change of this client is under way, nothing is used and no lease is requested.
 *        The result of a read that was under way when a change began is not kept.
 *   QC3  When a change ends, its returned inodes (QL2) are dropped with their names. If it failed,
 *        or its result will never be known, everything is dropped.
 *   QC4  A read asks for a lease only with a serial above those of all earlier changes. A change
 *        that was given up, also by an earlier process, therefore cannot pass that lease.
 *   QC5  Nothing is kept of an inode that the client's write lease holds: reply.inos names these.
 *
 * Times are those of the monotonic clock. A zeroed cache is empty.
 */
#ifndef PACTFS_CLIENT_QUORUM_CACHE_H
#define PACTFS_CLIENT_QUORUM_CACHE_H

#include "core/replica/pbft/read_lease.h"
#include "core/wire/message.h"

#define QUORUM_CACHE_ENTRIES 256u
#define QUORUM_CACHE_SLOTS   64u

struct quorum_cache {
    struct cached_inode {
        uint64_t ino;
        uint64_t generation; /* names of another one are void */
        uint64_t until_ns;   /* of `attr` */
        struct fs_attr attr;
    } inodes[QUORUM_CACHE_ENTRIES];
    struct cached_name {
        uint64_t generation, until_ns; /* the former is its directory's */
        uint64_t ino;                  /* 0: there is no such name */
        size_t len;
        uint8_t text[FS_NAME_MAX];
    } names[QUORUM_CACHE_ENTRIES];
    uint64_t generations;
    uint64_t changing, leasing; /* bits: slots with a change, or with a request for a lease */
    uint64_t last_change;       /* the greatest serial */
};

/* QC2: may this request be answered from a cache at all? */
bool quorum_cache_may_answer(const struct quorum_cache *cache, const struct fs_op *op);
/* False: it is not cached. `*ino` 0: there is no such name. */
bool quorum_cache_name(const struct quorum_cache *cache, const struct fs_op *lookup,
                       uint64_t now_ns, uint64_t *ino);
bool quorum_cache_attr(const struct quorum_cache *cache, uint64_t ino, uint64_t now_ns,
                       struct fs_attr *attr);

/* The request is about to be sent, in place of any other in its slot. True: it asks for a lease. */
bool quorum_cache_begin(struct quorum_cache *cache, const struct message *request);
/* The slot's request has ended. `leased_ns`: when it began, if a quorum has leased it; else 0. */
void quorum_cache_end(struct quorum_cache *cache, const struct fs_op *op,
                      const struct message *reply, uint64_t leased_ns);

/* QC4: an earlier process has sent a request with this serial. */
void quorum_cache_inherit(struct quorum_cache *cache, uint64_t serial);
/* Drops all entries, and the results of the reads that are under way. */
void quorum_cache_drop(struct quorum_cache *cache);

#endif
