/* SPDX-License-Identifier: MIT
 *
 * manager_private.h: what manager.c, members.c and member_repair.c share.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_MANAGER_PRIVATE_H
#define PACTFS_NODE_CELL_REGISTRY_MANAGER_PRIVATE_H

#include "io/etcd/child.h"
#include "io/etcd/etcd.h"
#include "io/registry/embedded.h"
#include "io/registry/switch.h"
#include "node/cell/registry/manager.h"

#define REGISTRY_WAITERS 16u

struct registry_waiter {
    void (*done)(void *ctx, enum err err, const struct store_error *error);
    void *ctx;
};

struct registry_manager {
    struct cell *cell;
    struct registry *board, *embedded, *etcd; /* embedded: until it has grown */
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
    /* members: one question to etcd at a time */
    struct etcd_members members;
    bool asking, marking;
    uint64_t own_id; /* of this node's member, once it is known */
    uint64_t listed_ns;
    uint64_t listed_revision; /* members_revision() when the list was last asked for */
    uint64_t place_ns; /* since when a place is free for this node (membership.h); 0: none is */
    char peer_url[CELL_URL_MAX];
    uint32_t moves; /* that etcd was told this member's address */
    uint32_t expelled;
    uint64_t expelled_id; /* of its member, when that is being removed */
    struct registry_waiter expeller;
    /* mending (member_repair.c) */
    uint64_t child_ns;    /* when the child was started last */
    unsigned falls;       /* of the child, in a row */
    bool ending;          /* the child is ended, then its data goes */
    uint64_t gone_ns;     /* since when etcd does not know this node's member; 0: it does */
    uint64_t replaced_ns; /* when a member that fell and fell was taken out last; 0: never */
    uint64_t blocker;     /* a member that keeps this node's out, and since when */
    uint64_t blocker_ns;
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

/* --- members.c --- */
void members_tick(struct cell *cell);
void members_ask(struct registry_manager *manager, enum etcd_members_what what, uint64_t id);
/* Without the member of `node`, do most of the others run (E3 of etcd.h)? */
bool members_suffice_without(const struct registry_manager *manager, uint32_t node);
/* The node whose member it is; 0: not known. */
uint32_t member_owner(const struct registry_manager *manager, const struct etcd_member *member);

/* --- member_repair.c --- */
void member_changed(struct registry_manager *manager, bool up);
/* Does the child stay up, as far as is known? */
bool member_stays(const struct registry_manager *manager);
/* Looks at this node's member in the list (NULL: there is none). True: it is being made anew, or
 * the registry has not said yet who is in the cell; everything else waits. */
bool member_repair(struct registry_manager *manager, const struct etcd_member *own);
/* Another one's member that does not come keeps this node's out; it is taken out in the end. */
bool member_blocked(struct registry_manager *manager);
/* What an unfinished try has left in etcd's directory goes. */
void member_forget_data(struct registry_manager *manager);
/* etcd has a list of revoked certificates from its start, and the newest later. */
void revoked_list_begin(struct registry_manager *manager);
void revoked_list_tick(struct registry_manager *manager);

#endif
