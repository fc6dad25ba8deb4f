/* SPDX-License-Identifier: MIT
 *
 * moved.h: the etcd member of a node whose address has changed. Its peers may have moved too, and
 * then no majority exists that could record the new addresses. So the members keep using the old
 * ones, through io/etcd/proxy.h, until members.c has updated them.
 *
 * Invariants
 *   MV1  A member that starts with former addresses has a certificate for them too, and reaches its
 *        peers through the proxy.
 *   MV2  The former addresses are forgotten only when the registry has the node's new one, and
 *        etcd has those of all running members.
 *   MV3  A node that moved without the authority's key signs node.crt for its new address when it
 *        gets the key. Other members would refuse its member otherwise.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_MOVED_H
#define PACTFS_NODE_CELL_REGISTRY_MOVED_H

#include "io/etcd/child.h"
#include "node/cell/machines/former.h"

struct cell;

struct moved *moved_new(struct cell *cell);
/* MV1: completes the options of this node's member. */
void moved_prepare(struct moved *moved, struct etcd_child_options *options);
void moved_tick(struct moved *moved);
/* etcd has listed its members. */
void moved_listed(struct moved *moved, const struct etcd_members *list);

/* MV3: must this node get the authority's key before it can run a member? */
bool moved_needs_key(const struct cell *cell);
/* MV3: makes TLS/node.crt name the host of `listen`. CERTIFICATE, with a sentence: no key. */
enum err moved_certify(const char *tls, const char *listen, bool dry_run,
                       struct store_error *error);

/* This node's former addresses; none after MV2. */
const struct former *moved_from(const struct cell *cell);
/* Another node, whose member has this peer port, has moved to `address`. */
void moved_peer(struct cell *cell, const struct former *former, const char *address,
                uint16_t peer_port);

#endif
