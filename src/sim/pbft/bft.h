/* SPDX-License-Identifier: MIT
 *
 * bft.h: the system "byzantine": replicas of a volume some of which lie, and clients that believe
 * what enough of them say. The replica managers and the clients are those of the product.
 *
 *   system_byzantine.c  as a run sees it: options, faults, what is looked at in the end
 *   bft_node.c          the life of a replica
 *   bft_client.c        clients
 *   bft_owner.c         revoked keys and backups
 *
 * Law
 *   BFT1  No client ever believes what no order of all requests explains, whatever f replicas do.
 *   BFT2  In the end all replicas have the same volume, byte for byte.
 *   BFT3  Only replicas that lie are ever said to.
 */
#ifndef PACTFS_SIM_BFT_H
#define PACTFS_SIM_BFT_H

#include "core/client/routing/jury.h"
#include "core/client/stack.h"
#include "core/replica/pbft/byzantine.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/liar.h"
#include "sim/acts/acts.h"
#include "sim/acts/share.h"
#include "sim/cluster/home.h"
#include "sim/node.h"
#include "sim/registry/registry.h"
#include "sim/run/system.h"

#define BFT_FIRST 1u /* number of the first node */
#define BFT_PATH  "/volume"

struct bft;
struct bft_owner;

struct bft_node {
    struct sim_node base; /* first */
    struct bft *bft;
    uint32_t number;
    struct sim_home home;
    struct signer *signer;
    struct net *liar; /* or NULL */
    struct arena arena;
    bool lost; /* its disk was lost, and it has not been seen to have all since */
};

struct bft_client {
    struct deed deed; /* comes first */
    struct bft *bft;
    uint32_t number;
    struct env *env;
    struct net *net;
    struct signer *signer;
    struct client_stack stack;
    struct share *share;      /* or NULL */
    struct arena arena;       /* of the message that is delivered */
    uint64_t correct_answers; /* from replicas that do not lie */
};

struct bft {
    struct system system; /* comes first */
    struct acts acts;
    struct contract contract;
    struct volume_options options; /* as production derives them from it */
    struct charter charter;
    struct store_identity identity;
    uint8_t record[CHARTER_BYTES]; /* the charter */
    struct bytes record_bytes;
    uint64_t world; /* of signatures */
    uint32_t liars, lies;
    uint32_t node_count, client_count;
    struct bft_node nodes[GROUP_MAX];
    struct sim_homes homes;
    struct bft_client clients[SCENARIO_CLIENTS_MAX];
    struct bft_owner *owner; /* or NULL */
    uint64_t inos;           /* numbers given to trees */
    uint64_t newest;         /* the last stamp that all had */
    const char *unrest;
    bool gave_up;
    bool traced; /* a transcript is written, with the option `messages` */
};

static inline struct run *bft_run(const struct bft *bft)
{
    return bft->system.run;
}

static inline struct env *bft_env(const struct bft *bft)
{
    return sim_env(bft_run(bft)->sim);
}

/* --- bft_node.c --- */
void bft_homes_begin(struct bft *bft); /* before the nodes */
void bft_homes_end(struct bft *bft);   /* after them */
void bft_node_begin(struct bft *bft, uint32_t index);
void bft_node_start(struct bft_node *node);
void bft_node_die(struct bft_node *node, bool cut, const char *why);
void bft_node_end(struct bft_node *node);
void bft_node_lose(struct bft_node *node);
void bft_node_stepped(struct bft_node *node);
void bft_node_free(struct bft_node *node);
static inline bool bft_node_lies(const struct bft_node *node)
{
    return node->number - BFT_FIRST < node->bft->liars;
}

/* --- bft_client.c --- */
void bft_client_begin(struct bft *bft, struct bft_client *client, uint32_t index);
void bft_client_end(struct bft_client *client);
void bft_submit(struct system *system, uint32_t client, uint32_t txn, bool durable);
void bft_give_up(struct system *system);
/* Runs a request of the system's own to its end. */
enum err bft_do(void *bft, struct request *request);

/* --- bft_owner.c --- */
void bft_owner_begin(struct bft *bft);
void bft_owner_stop(struct bft *bft); /* it begins nothing new */
void bft_owner_inspect(struct bft *bft);
void bft_owner_end(struct bft *bft);
struct bytes bft_charter_for(const struct bft_node *node); /* as the registry shows it */

#endif
