/* SPDX-License-Identifier: MIT
 *
 * three_sites.h: three of production's gossip replicas on a simulated network, which can be killed
 * and partitioned. Each site has one client, which reaches only that site.
 */
#ifndef PACTFS_TESTS_GOSSIP_THREE_SITES_H
#define PACTFS_TESTS_GOSSIP_THREE_SITES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../lone_guard.h"
#include "core/client/options.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/replica/gossip/gossip.h"
#include "sim/network.h"
#include "sim/registry/registry.h"

#define SITES    3u
#define SOON     40u /* rounds of gossip */
#define LONG     200u
#define TEXT_MAX 2048u
#define MIB      (1u << 20)

struct site {
    uint32_t node;
    struct sim_disk *disk;
    struct env *env, *client_env;
    struct store *store;
    struct replica_manager *manager;
    struct lone_guard guard;
    struct remote *client;
    bool failed;
};

extern struct cell {
    struct sim *sim;
    struct sim_registry *registry;
    struct contract contract;
    struct store_identity identity;
    struct site sites[SITES];
    struct arena arena;
    struct request request; /* the last one */
    bool answered;
    uint64_t size;
    uint8_t data[MIB];
} cell;

extern struct site *const a, *const b, *const c;

void start(struct site *site);
void kill_site(struct site *site);
void start_client(struct site *site);
void kill_client(struct site *site);
void restore(struct site *site, struct sim_disk *copy); /* takes the copy */
void rounds(uint32_t count);
void isolate(const struct site *site, bool cut);
void begin(enum contract_preset preset, uint64_t size);
void begin_optimistic(void);
void end(void);
enum err ask(struct site *site, struct fs_op op);
enum err by_name(struct site *site, enum fs_code code, uint64_t dir, const char *name);
uint64_t must(struct site *site, enum fs_code code, uint64_t dir, const char *name);
enum err take_reachable(struct site *site, const char *name); /* a snapshot, also in a partition */
uint64_t put(struct site *site, const char *name, const char *text);
const char *files_in(struct site *site, uint64_t dir, uint64_t txn);
const char *files(struct site *site, uint64_t txn);
void all_have(const char *expected, uint64_t txn);
uint64_t unsent(const struct site *site);

#endif
