/* SPDX-License-Identifier: MIT
 *
 * balancer.c: while the disks are unevenly full, passes over the records and queues the chunks that
 * could move; see repair.h. A pass takes one step in a tick, and pauses while its queue is long.
 */
#include "core/chunk/private.h"

#define BALANCE_FROM    (FULL / 10) /* of difference between the fullest disk and the emptiest */
#define PAUSE_DOUBLINGS 7u

static bool is_uneven(const struct chunk_keeper *k)
{
    uint64_t least = UINT64_MAX, most = 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (!peer->eligible || peer->reach != DISK_UP || peer->condition.read_only)
            continue;
        uint64_t fullness = disk_fullness(peer, 0);
        least = fullness < least ? fullness : least;
        most = fullness > most && peer->counted.copies ? fullness : most;
    }
    return most > least && most - least > BALANCE_FROM;
}

/* Without repairs: those go to the emptier disks by themselves. */
static uint64_t changes(const struct chunk_keeper *k)
{
    const struct chunk_status *s = &k->status;
    return s->migrated + s->compacted + s->collected + s->transcoded + s->loans + s->moved;
}

/* Disks of different sizes may never become even, so passes without effect get rarer. */
static bool is_due(struct chunk_keeper *k)
{
    struct balancer *b = &k->repair.balancer;
    if (changes(k) != b->changes)
        b->idle = 0;
    return k->repair.census.current && (b->balances || is_uneven(k)) &&
           keeper_now(k) >= b->rested_ns + (k->options.failover_ns / 4 << b->idle) &&
           planner_rests(k, RANK_BALANCE); /* Q5 */
}

static bool offer(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct balancer *b = ctx;
    if (health_judges(record) && health_is_whole(k, record) && !keeper_uses(k, record->id))
        b->found |= planner_offer(k, record, k->repair.queue);
    return true;
}

void balancer_tick(struct chunk_keeper *k)
{
    struct balancer *b = &k->repair.balancer;
    if (k->holds || placement_is_behind(k)) { /* a move would free no space */
        *b = (struct balancer){0};
        return;
    }
    if (!b->scan.runs && is_due(k))
        *b = (struct balancer){.scan.runs = true,
                               .balances = true,
                               .began_ns = keeper_now(k),
                               .changes = changes(k),
                               .idle = b->idle};
    if (!b->scan.runs || k->repair.queue[RANK_BALANCE].count >= SCAN_STEP ||
        !record_scan_step(k, &b->scan, offer, b))
        return;
    b->balances = b->found;
    b->rested_ns = keeper_now(k) + (keeper_now(k) - b->began_ns);
    b->idle += b->idle < PAUSE_DOUBLINGS;
}
