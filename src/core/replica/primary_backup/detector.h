/* SPDX-License-Identifier: MIT
 *
 * detector.h: the failure detector's adaptive part, and its check of this node itself. The
 * invariants are in detector.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_DETECTOR_H
#define PACTFS_REPLICA_PRIMARY_DETECTOR_H

#include "core/membership/delays.h"
#include "core/wire/message.h"

struct primary;
struct peer;

struct detector {
    struct delays delays;
    uint64_t primary_margin;  /* FD6: as its last heartbeat said */
    uint32_t told_by;         /* the node that sent that heartbeat */
    uint64_t received;        /* when any message arrived last, from a replica or a client */
    uint64_t moved, moved_at; /* bytes of data on all links of this node; when they last grew */
    uint64_t may_stand; /* FD5: from then on, if it hears somebody; 0: it has not stepped down */
};

/* A message has arrived; `peer` is NULL for a client. */
void detector_received(struct primary *p, struct peer *peer, const struct message *m);
/* The connection to the peer broke. */
void detector_lost(struct peer *peer);
/* This node has another role, or follows in another view. */
void detector_reset(struct primary *p);
/* Nanoseconds to add to a timeout: of any kind / for the silence of this peer (or NULL). */
uint64_t detector_margin(const struct primary *p);
uint64_t detector_margin_for(const struct primary *p, const struct peer *peer);
/* FD7: the primary may still be running, and nobody has reached this candidate in its silence. */
bool detector_is_isolated(struct primary *p);
/* FD6: puts the margin into the heartbeat. */
void detector_tell(const struct primary *p, struct message *heartbeat);
/* As group_ops.grace. */
uint64_t detector_grace(const struct primary *p);
/* Has data moved on any link of this node within so long? To be asked every tick. */
bool detector_links_loaded(struct primary *p, uint64_t within_ns);
/* The primary is about to propose a view without silent members. True: it has stepped down instead
 * (FD4), or waits for the registry to do so. */
bool detector_steps_down(struct primary *p);

#endif
