/* SPDX-License-Identifier: MIT
 *
 * peer_barrier.h: the barrier between the replicas of a multi-site volume (core/replica/barrier.h).
 *
 * A replica puts a numbered *question* into its HAVE messages. The peer flushes its own clients,
 * and then repeats the number in a HAVE, whose vector clock has all that was finished there. The
 * asker waits until it has those updates on its disk.
 *
 * Invariants
 *   SB1  A barrier waits for a round of questions that began after it did.
 *   SB2  A round leaves out only unreachable sites, and names them: both sides of a partition
 *        work. It fails if a reachable site's updates stop arriving.
 *   SB3  A replica that is to be removed is asked twice. The second question *closes* it, so its
 *        answer covers all that it will ever have acknowledged. Its clients wait only that long.
 *   SB4  It stays closed while that question is repeated, and withdraws its answer when it opens.
 *   SB5  A silent replica is not removed while it is known to have changes that are missing here,
 *        unless it was silent already when the volume's record last changed.
 */
#ifndef PACTFS_REPLICA_GOSSIP_PEER_BARRIER_H
#define PACTFS_REPLICA_GOSSIP_PEER_BARRIER_H

#include "core/base/past.h"
#include "core/replica/barrier.h"

#define BARRIER_REPORT_BYTES 17u

struct lazy;
struct neighbour;
struct rm_removal;

/* Part of a HAVE. A number 0 means none. */
struct barrier_report {
    uint64_t question, answer;
    bool closes; /* of the question */
};

enum drain_stage { DRAIN_NONE, DRAIN_OPEN, DRAIN_CLOSED };

/* For each peer. All zero at first. */
struct peer_barrier {
    bool can_answer; /* it has WIRE_FEATURE_BARRIERS */
    /* This replica asks. */
    uint64_t question;
    bool has_answered;
    uint32_t awaited_count; /* the authors in the vector clock of its answer */
    struct stamp awaited[PAST_MOST];
    struct {
        enum drain_stage stage;
        uint64_t revision, renewed_ns;
        bool was_reachable; /* SB5 */
    } drain;
    /* The peer asks. */
    struct barrier_report asked; /* its `answer` is this replica's */
    uint64_t closed_until_ns;
    struct replica_barrier flush;
};

struct barrier_rounds {
    uint64_t questions;            /* so far */
    uint64_t begun, ended, wanted; /* numbers of rounds */
    uint64_t began_ns, moved_ns, repeated_ns;
    uint64_t lacked;             /* a measure of what the round still waits for */
    enum err err;                /* of the round that ended last */
    struct barrier_sites blamed; /* likewise */
};

/* As group_ops.gather, and rm_ops.drain. */
enum err peer_barrier_gather(struct lazy *l, struct replica_barrier *barrier,
                             struct barrier_sites *out);
bool peer_barrier_drain(struct lazy *l, const struct rm_removal *removal);

/* `to` may be NULL. */
struct barrier_report peer_barrier_report(const struct neighbour *to);
/* After the rest of the HAVE has been noted. */
void peer_barrier_heard(struct lazy *l, struct neighbour *from, struct barrier_report report,
                        uint32_t version);
void peer_barrier_tick(struct lazy *l);

#endif
