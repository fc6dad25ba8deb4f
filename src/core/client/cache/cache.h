/* SPDX-License-Identifier: MIT
 *
 * cache.h: objects that an agent was supplied with, by inode. Whether they may be used is for
 * leases.c to know.
 *
 * Definitions
 *   order   of a request: its number among all that the agent was asked; answers come in any order
 *   doubt   a change is under way that may write the inode
 *   range   objects of one kind whose place is in it are here, or there are none
 *
 * Law
 *   K1  An object does not take the place of a newer one.
 *   K2  Nothing is taken from the answer to a request that was asked before something of the inode
 *       was dropped, for whatever reason.
 *   K3  Nothing is given of an inode in doubt.
 *   K4  At most `limit` bytes are kept, or what the memory budget allows; the inodes that were not
 *       used for longest go first. Dropped ones go before they outnumber the others.
 *   K5  What was answered here is newer than the answer to anything that was asked for before, and
 *       to all changes but itself: of that, only what nothing is here of is taken (write_back.c,
 *       D3).
 *   K6  Bytes of files are not kept, but for headers (leased_reads.c). A change that goes on in a
 *       page is given zeros for it: what the change comes to, but for the bytes, is the same.
 *   K7  An inode says by itself which blocks there are of a file without holes, and whether it has
 *       extended attributes at all: none of these has to be here.
 *   K8  A block map is taken only with the version of the inode that it came with. The blocks of a
 *       change that was under way meanwhile are forgotten when that ends.
 */
#ifndef PACTFS_AGENT_CACHE_H
#define PACTFS_AGENT_CACHE_H

#include <bsd/sys/tree.h>

#include "core/base/hash_table.h"
#include "core/env/memory.h"
#include "core/txn/workspace.h"

#define CACHE_RANGES       4u    /* of one inode */
#define CACHE_BLOCK_RANGES 1024u /* of a sparse file */

struct message_block_map;

struct cached_object {
    RB_ENTRY(cached_object) link;
    uint64_t sub;
    struct stamp stamp;
    uint32_t length, room; /* of the value */
    uint32_t pages;        /* of a block */
    uint8_t kind;
    bool present;
    uint8_t value[];
};
RB_HEAD(cached_objects, cached_object);

/* A ws_range of the inode that has it. */
struct cached_range {
    uint64_t from, to; /* both inclusive */
    uint8_t kind;
};

/* A change that was answered here: the order of the request for it, and its number. */
struct led {
    uint64_t order, sequence;
};

struct cached {
    struct cached *older, *newer; /* by use */
    uint64_t ino;
    uint64_t after;               /* K2: only answers to requests of a greater order count */
    struct cached_object *inode;  /* or NULL */
    struct cached_objects others; /* by kind and sub */
    struct cached_range *ranges;  /* `few`, or allocated */
    struct cached_range few[CACHE_RANGES];
    uint32_t range_count, range_room, doubts;
    uint32_t ahead;  /* changes that were answered here and have yet to be made */
    struct led led;  /* the last of them */
    bool ours;       /* nobody else has a lease on it */
    bool unexecuted; /* nor has had one since: PC1 of session/programs.h */
    uint64_t used;   /* the order of the last request that has used that lease */
    uint8_t *header;
    uint32_t header_len;
    struct stamp token; /* of its open files, or ZERO: grantor.c, GR5 */
    size_t bytes;
};

struct cache {
    struct hash_table inodes; /* by number */
    struct cached *oldest, *newest;
    size_t bytes, limit;
    struct memory_part memory;
    uint32_t drops;      /* since dropped inodes were last removed */
    uint64_t after;      /* K2, for inodes that are not here */
    uint64_t owned_from; /* an inode that was used before this order is ours no more */
};

void cache_init(struct cache *cache, size_t limit);
void cache_free(struct cache *cache);

enum cache_taken {
    CACHE_TAKEN,
    CACHE_OLDER,   /* K1: what is here is newer */
    CACHE_REFUSED, /* K2 */
};
/* `order`: of the request that is answered. */
enum cache_taken cache_take(struct cache *cache, const struct ws_found *object, uint64_t order);
/* The same of an inode that is ours, of which there may be newer objects here: K5. */
void cache_fill(struct cache *cache, const struct ws_found *object, uint64_t order);
/* After all objects in it were taken. */
void cache_take_range(struct cache *cache, const struct ws_range *range, uint64_t order);
/* K8. `inode` is the file's inode in the same answer, and has been offered to cache_take. */
void cache_take_blocks(struct cache *cache, const struct ws_found *inode,
                       const struct message_block_map *map, uint64_t order);
/* K4. `now`: the order of the last request that was asked. */
void cache_shrink(struct cache *cache, uint64_t now);
void cache_drop(struct cache *cache, uint64_t ino, uint64_t now);
void cache_clear(struct cache *cache, uint64_t now);
/* Is the inode here, and has it not been dropped since that request was asked? */
bool cache_is_kept_since(const struct cache *cache, uint64_t ino, uint64_t order);

void cache_doubt(struct cache *cache, uint64_t ino);
void cache_trust(struct cache *cache, uint64_t ino); /* takes one doubt back */
bool cache_in_doubt(const struct cache *cache, uint64_t ino);

/* A token is dropped with its inode's objects. ZERO: none is known. */
struct stamp cache_token(const struct cache *cache, uint64_t ino);
void cache_set_token(struct cache *cache, uint64_t ino, struct stamp token);

/* --- changes that are answered here: write_back.c --- */

/* Nobody else has a lease on it. / Has this session alone one? */
void cache_own(struct cache *cache, uint64_t ino, uint64_t order);
void cache_own_since(struct cache *cache, uint64_t ino, uint64_t order); /* unless K2 forbids it */
bool cache_was_used_as_ours(const struct cache *cache, uint64_t ino, uint64_t from_order);
bool cache_is_ours(const struct cache *cache, uint64_t ino);
/* No other client executes it. That holds for as long as it stays ours. */
void cache_set_unexecuted(struct cache *cache, uint64_t ino);
bool cache_is_unexecuted(const struct cache *cache, uint64_t ino);
/* The encoded inode, until the cache changes; empty: it is not here. */
struct bytes cache_inode(const struct cache *cache, uint64_t ino);
/* It has just been made, and is ours: all that there is of it will be written here. */
void cache_make(struct cache *cache, uint64_t ino);
/* A change that was answered writes it / has been made, or will never be. */
void cache_lead(struct cache *cache, uint64_t ino, struct led led);
void cache_follow(struct cache *cache, uint64_t ino);
/* Has such a change yet to be made? */
bool cache_is_ahead(const struct cache *cache, uint64_t ino);
/* K5: is what is here as new as the answer to this request? sequence 0: it is no change that was
 * answered here. */
bool cache_is_newer(const struct cache *cache, uint64_t ino, struct led asked);
void cache_write(struct cache *cache, const struct ws_found *object);
/* Its data are about to be changed elsewhere: which pages the blocks `from` to `to` have is not
 * known any more. */
void cache_forget_data(struct cache *cache, uint64_t ino, uint64_t from, uint64_t to);

/* Is it known which pages these blocks have, apart from K7? */
bool cache_has_blocks(const struct cache *cache, uint64_t ino, uint64_t from, uint64_t to);

/* The first bytes of a file that is ours; empty: none are kept. Setting them copies them. They go
 * with the inode's objects, and with cache_forget_data. */
struct bytes cache_header(const struct cache *cache, uint64_t ino);
void cache_set_header(struct cache *cache, uint64_t ino, struct bytes header);

/* Supplies all that the workspace needs and clears its needs. False: something is not here. */
bool cache_give(struct cache *cache, struct workspace *ws);

/* Each object that may be given, until it answers false; for tests. */
bool cache_each(const struct cache *cache, bool (*each)(void *ctx, const struct ws_found *object),
                void *ctx);
void cache_check(const struct cache *cache); /* asserts what it can of the law; slow; for tests */

#endif
