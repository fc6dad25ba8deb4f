/* SPDX-License-Identifier: MIT
 *
 * votes.c: counting.
 *
 * Sources: Gifford, "Weighted voting for replicated data" (1979); Ongaro and Ousterhout, "In search
 * of an understandable consensus algorithm" (2014), sections 5.2 to 5.4, for tips and promises;
 * Howard, Malkhi and Spiegelman, "Flexible Paxos" (2016), for quorums of different sizes.
 */
#include "core/replica/primary_backup/quorum/votes.h"

#include "core/base/assert.h"
#include "core/base/mark.h"

uint32_t seats_votes(const struct seats *seats)
{
    uint32_t votes = 0;
    for (uint32_t i = 0; i < seats->count; i++)
        votes += seats->of[i].votes;
    return votes;
}

uint32_t seats_elect(const struct seats *seats)
{
    uint32_t half = seats_votes(seats) / 2 + 1;
    return seats->read > half ? seats->read : half;
}

uint32_t seats_hold(const struct seats *seats)
{
    return seats_votes(seats) - seats_elect(seats) + 1;
}

const struct seat *seats_find(const struct seats *seats, uint32_t node)
{
    for (uint32_t i = 0; i < seats->count; i++)
        if (seats->of[i].node == node)
            return &seats->of[i];
    return NULL;
}

bool seats_sound(const struct seats *seats)
{
    uint32_t all = seats_votes(seats);
    bool data = false;
    if (seats->count == 0 || seats->count > GROUP_MAX)
        return false;
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct seat *seat = &seats->of[i];
        if (seat->votes > VOTES_MAX || (i && seat[-1].node >= seat->node))
            return false;
        data = data || !seat->witness;
    }
    return data && seats->write <= all && seats->read <= all && 2 * seats->write > all &&
           seats->read + seats->write > all;
}

uint64_t seats_reach(const struct seats *seats, const uint64_t held[GROUP_MAX], uint32_t need)
{
    uint64_t best = 0;
    for (uint32_t i = 0; i < seats->count; i++) {
        uint32_t votes = 0;
        for (uint32_t j = 0; j < seats->count; j++)
            if (held[j] >= held[i])
                votes += seats->of[j].votes;
        if (votes >= need && held[i] > best)
            best = held[i];
    }
    return best;
}

/* One view has one primary, so its records are in the order of their timestamps. */
int tip_compare(struct tip a, struct tip b)
{
    if (a.view != b.view)
        return a.view < b.view ? -1 : 1;
    return stamp_compare(a.last, b.last);
}

bool promise_vote(struct promise *promise, uint64_t view, uint32_t candidate)
{
    INVARIANT(candidate != 0);
    if (view < promise->view && !MUTANT(votes_in_old_view))
        return false;
    if (view == promise->view && promise->voted && !MUTANT(votes_twice))
        return promise->voted == candidate;
    *promise = (struct promise){view, candidate};
    return true;
}

bool promise_follow(struct promise *promise, uint64_t view)
{
    if (view < promise->view && !MUTANT(follows_old_view))
        return false;
    if (view > promise->view)
        *promise = (struct promise){view, 0};
    return true;
}
