/* SPDX-License-Identifier: MIT
 *
 * peer.h: another replica, as far as this one knows it in every role. What only a primary knows is
 * in progress.h.
 *
 * Invariants
 *   PE1  A node with which data moves is alive, though the network delays its heartbeats. The data
 *        may be another volume's, so this excuses silence only for a few MiB and two `failover`.
 *   PE2  Guests take no place from replicas, nor replicas from guests.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_PEER_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_PEER_H

#include "core/registry/records.h"
#include "core/replica/primary_backup/stream.h"

/* PE1 */
struct link_watch {
    uint64_t looked, moved; /* when; bytes that had moved in both directions by then */
    uint64_t moved_when_heard;
    uint64_t alive; /* data has moved since then; 0: none has */
};

/* Times are on the monotonic clock; 0 is never. */
struct peer {
    uint32_t node;
    uint32_t version;        /* of the wire, that it spoke last */
    uint64_t incarnation;    /* durability.c, M2 */
    uint64_t incarnation_at; /* when the last heartbeat was sent that this incarnation answered */
    struct stream *stream;   /* never NULL */

    /* failure detection */
    uint64_t heard;
    uint64_t lost;     /* when the connection broke */
    uint64_t received; /* detector.c: its last message while heartbeats were due */
    bool disconnected; /* likewise: no message since the connection broke */
    struct link_watch link;

    /* shutdown.h, SD1 */
    struct log_pos stopped_with; /* LOG_START: it may run */
    uint64_t stopped_in;         /* the view in which it said so */

    /* room.c */
    struct message_space space; /* as it said last; total 0: it did not */
    uint64_t had_room_at;       /* E7 */
    bool full;                  /* E4 */

    /* where replicas vote */
    bool witness;       /* it has no data: quorum/witness.c */
    uint32_t answer_us; /* so long others took to answer it, as primary */
    uint64_t answer_at; /* when that was heard */

    uint64_t repair_began, repaired_bytes, repaired_objects; /* metrics */
};

/* A hoard, or a replica in another cell: it is sent the records, and counts for nothing. */
static inline bool is_guest(uint32_t node)
{
    return node > RECORD_NODE_LAST;
}

struct peer *peer_find(const struct primary *p, uint32_t node); /* NULL: there is none */
struct peer *peer_need(struct primary *p, uint32_t node);       /* NULL: too many, or itself */
/* PE1. Every tick: notes with whom data moves. */
void peers_watch_links(struct primary *p);
/* PE1: the last sign of life of a node (NULL: none is known) whose last message came at `heard`. */
uint64_t peer_alive_at(const struct primary *p, const struct peer *peer, uint64_t heard);

#endif
