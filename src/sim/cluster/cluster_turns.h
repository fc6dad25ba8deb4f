/* SPDX-License-Identifier: MIT
 *
 * cluster_turns.h: what befalls one node after another, beside the faults of a run: it is away, or
 * shall have no replica. And what befalls one agent after another.
 */
#ifndef PACTFS_SIM_CLUSTER_TURNS_H
#define PACTFS_SIM_CLUSTER_TURNS_H

#include "core/replica/manager.h"

struct cluster;
struct cluster_agent;
struct cluster_node;

struct cluster_turns {
    struct env_timer timer; /* of the clients' env */
    uint64_t least_ns;      /* 0: there are none */
    uint32_t kind, away;    /* away: a node's number, 0: none */
};

struct cluster_places {
    struct env_timer timer; /* of the clients' env */
    uint64_t least_ns;      /* 0: they stay */
    uint32_t without;       /* a node's number: it shall have no replica; 0: all have one */
    bool unassigned;        /* the volume's record says so, too */
    uint32_t leaver;        /* multi-site: it is being drained; or 0 */
    uint64_t revision;
};

struct cluster_resize {
    struct env_timer timer; /* of the clients' env */
    uint64_t least_ns;      /* 0: the volume keeps its replicas */
    uint32_t only;          /* the number of the node that shall have the only replica; or 0 */
    uint32_t min_replicas;  /* of the volume with all its replicas */
};

struct cluster_away {
    struct env_timer timer; /* of the clients' env */
    uint64_t least_ns;      /* 0: nobody is in trouble */
    uint32_t kind;
    uint32_t node;               /* of a detour: the one that the agent does not reach */
    uint64_t since_ns;           /* of a suspend, by the agent's clock */
    struct cluster_agent *agent; /* or NULL */
};

/* --- cluster_away.c --- */

void away_begin(struct cluster *cluster);
void away_end(struct cluster *cluster);

/* --- cluster_turns.c --- */

void turns_begin(struct cluster *cluster);
void turns_end(struct cluster *cluster);

/* --- cluster_places.c --- */

/* The place of the node with this index. Nodes that the contract names are the last ones. */
struct rm_place places_at(const struct cluster *cluster, uint32_t index);
void places_begin(struct cluster *cluster);
void places_tell(struct cluster_node *node);    /* one that has started: who shall have a replica */
void places_removed(struct cluster_node *node); /* its replica is to be deleted now */
void places_end(struct cluster *cluster);       /* all shall */

/* --- cluster_resize.c --- */

void resize_begin(struct cluster *cluster);
void resize_end(struct cluster *cluster); /* all nodes shall have a replica */

#endif
