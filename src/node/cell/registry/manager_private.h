/* SPDX-License-Identifier: MIT
 *
 * manager_private.h: what manager.c, members.c and crl.c share.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_MANAGER_PRIVATE_H
#define PACTFS_NODE_CELL_REGISTRY_MANAGER_PRIVATE_H

#include "core/cell/members.h"
#include "core/cell/tracker.h"
#include "io/etcd/child.h"
#include "io/etcd/etcd.h"
#include "io/registry/embedded.h"
#include "io/registry/switch.h"
#include "node/cell/registry/manager.h"

#define REGISTRY_WAITERS 16u
#define CHILD_END_MS     3000u

struct registry_waiter {
    void (*done)(void *ctx, enum err err, const struct store_error *error);
    void *ctx;
};

struct registry_manager {
    struct cell *cell;
    struct registry *board, *embedded, *etcd; /* embedded: until it has grown */
    struct tracker *tracker;                  /* over the board; NULL once it is closed */
    struct etcd_child *child;
    /* growth */
    bool growing;
    struct registry_growth growth;
    struct registry_read look;
    struct env_timer timer; /* of the growth; then of the next step with the members */
    uint64_t until_ns;
    struct store_error error;
    struct registry_waiter waiters[REGISTRY_WAITERS];
    uint32_t waiter_count;
    /* members.c */
    struct members_state controller;
    struct members_action action; /* the last */
    bool acting;                  /* it is under way */
    struct etcd_members call, listed;
    struct registry_position probed_at; /* of this node's copy, when the call began */
    char peer_url[CELL_URL_MAX];
    uint32_t expelled;
    struct {
        void (*done)(void *ctx, enum err err, uint32_t absent);
        void *ctx;
    } expeller;
    struct env_job version_job;
    struct etcd_installed installed; /* the job's */
    bool checking_version;
    uint32_t installed_version, cluster_version;
    /* crl.c */
    int64_t revocations; /* of those that are known, on the list that etcd reads; -1: not looked */
    uint64_t list_tried_ns;
    struct moved *moved; /* moved.h */
    /* the space alarm */
    struct etcd_space space;
    uint64_t space_due_ns; /* of the next look; UINT64_MAX: one is under way */
    /* the end */
    void (*closed)(void *ctx);
    void *closed_ctx;
};

void member_ports(struct cell_file *file);
/* `cluster` NULL: the first member, or one that has its data. */
enum err member_start(struct cell *cell, const char *cluster, struct store_error *error);
/* cell->file.urls have changed. */
void registry_new_urls(struct cell *cell);

/* The embedded registry is an old one: the cell's is the etcd at cell->file.urls. */
void registry_leave_embedded(struct cell *cell);

/* --- tracking.c --- */
void tracking_begin(struct registry_manager *manager);

/* --- lost.c --- */
/* Adds a peer's addresses of the registry to cell->file; changes `found`. False: none is new. */
bool lost_add_urls(struct cell *cell, struct cell_file *found);

/* --- members.c --- */
void members_tick(struct cell *cell);
/* Learns which etcd is installed, in the background. */
void members_check_version(struct registry_manager *manager);
/* The node whose member it is; 0: not known. */
uint32_t member_owner(const struct registry_manager *manager, const struct etcd_member *member);
/* What an unfinished try has left in etcd's directory goes. */
void member_forget_data(struct registry_manager *manager);

/* --- crl.c --- */
/* etcd has a list of revoked certificates from its start, and the newest later. */
void revoked_list_begin(struct registry_manager *manager);
void revoked_list_tick(struct registry_manager *manager);

#endif
