/* SPDX-License-Identifier: MIT
 *
 * sites.h: production's replicas and clients of an edge volume, on a simulated network. The sites
 * are the nodes from 1 on, and the clients follow them.
 */
#ifndef PACTFS_TESTS_GOSSIP_SITES_H
#define PACTFS_TESTS_GOSSIP_SITES_H

#include "../lone_guard.h"
#include "core/client/options.h"
#include "core/replica/manager.h"
#include "sim/network.h"
#include "sim/registry/registry.h"

#define SITES_MAX   8u
#define CLIENTS_MAX 2u

struct site {
    struct sim_disk *disk;
    struct env *env;
    struct store *store;
    struct replica_manager *manager;
    struct lone_guard guard;
    struct rate_limit repair_rate;
};

extern struct cell {
    struct sim *sim;
    struct sim_registry *registry;
    struct contract contract;
    struct store_identity identity;
    struct site sites[SITES_MAX];
    struct remote *clients[CLIENTS_MAX];
    uint32_t client_count;
    struct arena arena;                     /* of the message that is delivered */
    void (*watch)(struct message *message); /* may change it before that; or NULL */
    /* What each site has got, by its number and the sender's. */
    uint64_t received[SITES_MAX + 1][SITES_MAX + CLIENTS_MAX + 1]; /* bytes */
    uint64_t messages[SITES_MAX + 1][SITES_MAX + CLIENTS_MAX + 1];
} cell;

struct site_answer {
    enum err err;
    uint64_t ino, keep_ns;
    bool at_once; /* the client has not waited for a replica */
};

/* `words` are contract keys, ended by NULL. The first may name another preset. */
void sites_begin(const char *const *words, uint64_t seed);
void sites_end(void);
/* `base` has the callbacks, and the sites that it knows; the first is on its machine. */
struct remote *sites_client(const struct remote_options *base);
void rounds(uint32_t count); /* of gossip */
void sites_serve(void);      /* asserts that all do */
bool site_has(uint32_t node, uint64_t ino);

/* These run the simulator until the answer is there. */
struct site_answer sites_ask(struct remote *client, struct fs_op op);
struct site_answer sites_create(struct remote *client, const char *name); /* in the root */

#endif
