/* SPDX-License-Identifier: MIT
 *
 * world.h: one replica with its keeper, and chunk servers on simulated disks. The test plays the
 * replica manager: it says what is stable, and which servers hear.
 */
#ifndef PACTFS_TESTS_UNIT_CHUNK_WORLD_H
#define PACTFS_TESTS_UNIT_CHUNK_WORLD_H

#include "core/chunk/copy_file.h"
#include "core/chunk/keeper.h"
#include "core/chunk/server.h"
#include "core/replica/execute.h"
#include "sim/buckets.h"
#include "sim/sim.h"

#define MS           UINT64_C(1000000)
#define FAILOVER     (400 * MS)
#define INVENTORY_NS (2 * FAILOVER)
#define SERVERS      4u /* the nodes 1 to 4 */
#define COPIES       3u
#define SERVERS_MOST 200u

struct server {
    struct world *world;
    struct sim_disk *disk;
    struct env *env;
    struct chunk_server *server;
    bool deaf;
    bool leaves; /* the node does not list it */
    uint64_t rack;
};

struct world {
    struct sim *sim;
    struct sim_disk *disk;
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct chunk_keeper *keeper;
    struct env_timer tick;
    struct arena arena;
    struct server servers[SERVERS_MOST];
    uint32_t count, copies; /* SERVERS and COPIES at first */
    uint32_t least;         /* 0, as at first: as many as `copies` */
    uint64_t replace_ns;
    struct rate_limit repair_rate;
    bool holds, replica_away;
    struct cold_policy cold;
    struct sim_s3 s3;
    struct sim_buckets buckets;
    uint32_t kept_objects; /* that the last listing has put into quarantine */
    uint64_t reign;
    struct stamp stable;      /* ZERO: every commit is stable at once */
    bool logs;                /* data = log */
    bool returns;             /* to it */
    bool moved, origin_keeps; /* see world_move */
    struct net *net;
    struct request request;
    struct chunk_direct *direct; /* of the next one */
};

void world_new(struct world *w);
/* See chunk_limits. */
void world_new_timed(struct world *w, uint64_t marker_ns, uint64_t inventory_ns);
/* The next node joins, with a disk of so many bytes; 0: a large one. */
struct server *world_add_server(struct world *w, uint64_t bytes);
/* Its process starts anew. */
void world_restart(struct server *server);
/* The volume has moved here. The servers get empty disks; the next SERVERS ones are the origin. */
void world_move(struct world *w);
void world_free(struct world *w);
/* Long enough for migration, compaction, collection and an inventory. */
void world_settle(struct world *w);
/* The power of every server fails, and comes back. */
void world_crash_servers(struct world *w, uint64_t seed);

/* Runs an operation to its end; w->request has the result until the next. A read goes to `into`. */
enum err world_do(struct world *w, struct fs_op op, uint8_t *into);
uint64_t world_file(struct world *w, const char *name);
void world_write(struct world *w, uint64_t ino, uint64_t offset, struct bytes bytes);
void world_truncate(struct world *w, uint64_t ino, uint64_t size);

/* The structural check finds nothing. Returns how many blocks the log has. */
uint64_t world_check(struct world *w);
/* Copies on the servers' disks, outside quarantine; *bytes, unless NULL: their size. */
uint32_t world_copies(const struct world *w, uint64_t *bytes);
uint32_t world_quarantined(const struct world *w);
/* The record of the chunk that has the file's page. */
struct chunk_record world_chunk(struct world *w, uint64_t ino, uint64_t page);
struct copy_files world_files(struct world *w, uint32_t node);

#endif
