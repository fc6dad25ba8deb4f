/* SPDX-License-Identifier: MIT
 *
 * versions.h: nodes of two versions in one cell: a net.h around another that hears which version
 * each node speaks, and sends nothing that an older one would not understand.
 *
 * A cell is upgraded node by node while it works. So a kind of message that came with version v and
 * has SCOPE_CELL is for a cell of which every node speaks v; whoever wants to send it asks
 * versions_common, or tries and is told NOTSUP.
 *
 * Law
 *   V1  The common version is the least of what the nodes of the cell said last, this one's
 *       included; a node that never said any counts as WIRE_OLDEST.
 *   V2  A kind that came with version v goes to a node only while the common version is v or more,
 *       and that node has said v on the connection that stands: it may have been restored from an
 *       older image.
 *   V3  What the registry says of a node counts until the node says something itself.
 *   V4  Any other kind asks only of its receiver to be new, and of that what is known: the
 *       replicas of a volume have nothing older to say first.
 */
#ifndef PACTFS_WIRE_VERSIONS_H
#define PACTFS_WIRE_VERSIONS_H

#include "core/env/net.h"

#define VERSIONS_NODES 256u /* of more, the cell speaks as WIRE_OLDEST */

struct versions_node {
    uint32_t number;
    uint32_t last; /* what it said last */
    uint32_t now;  /* since its connection stands; 0: nothing yet */
};

struct versions {
    struct net net; /* what its users see */
    struct net *inner;
    uint32_t own;
    bool overflow; /* there are more nodes than are known */
    uint32_t count;
    struct versions_node nodes[VERSIONS_NODES]; /* the others; in the order of numbers */
    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *ctx;
};

/* `own` is the version that this node speaks. `inner` must outlive it. Nothing to free. */
void versions_open(struct versions *versions, struct net *inner, uint32_t own);
/* The registry has the node, with this version (V3). */
void versions_recorded(struct versions *versions, uint32_t node, uint32_t version);
/* The node belongs to the cell no more. */
void versions_left(struct versions *versions, uint32_t node);
/* Its connection ended (V2). */
void versions_lost(struct versions *versions, uint32_t node);

/* The version of a node, for wire_has (V3); 0: the node is unknown. */
uint32_t versions_of(const struct versions *versions, uint32_t node);
uint32_t versions_common(const struct versions *versions);
/* What came with version `since` may be sent to the node (V2); a scheme's own kinds see to V4. */
bool versions_may(const struct versions *versions, uint32_t node, uint32_t since);

#endif
