/* SPDX-License-Identifier: MIT
 *
 * appends.c: see appends.h.
 */
#include "core/replica/gossip/rebuild/appends.h"

#include "core/replica/gossip/gossip.h"
#include "core/wire/notices.h"

#define MARKER_BITS 24u /* of an identity; far fewer than those of an epoch (LG6 of gossip.c) */

/* The time of the author's last update that the clock names, or 0. */
static uint64_t last_named(const struct past *clock, uint32_t author)
{
    for (uint32_t i = 0; i < clock->count; i++)
        if (clock->last[i].node == author)
            return clock->last[i].time;
    return 0;
}

/* --- claims --- */

static uint32_t node_of(struct stamp id)
{
    return id.node >> 16;
}

static struct stamp marker_in(const struct past *clock, uint32_t node)
{
    return (struct stamp){last_named(clock, node << 16), node << 16};
}

/* Any other clock with a marker also names the peer that took the claim, with a later time. */
static bool is_claim(const struct past *clock)
{
    return clock->count && clock->last[0].node == node_of(clock->last[clock->count - 1]) << 16;
}

/* SA3 */
static bool contradicts(const struct past *has, const struct past *claim)
{
    INVARIANT(is_claim(claim));
    const struct stamp marker = claim->last[0], known = marker_in(has, node_of(marker));
    if (known.time == marker.time)
        return false;
    for (uint32_t i = 0; i < has->count; i++)
        if (node_of(has->last[i]) == node_of(marker) && !past_has(claim, has->last[i]))
            return true;
    return known.time > claim->floor || has->floor >= marker.time;
}

bool appends_refuses_claim(const struct past *has, const struct fs_op *op, struct arena *arena)
{
    struct merge_notice notice;
    if (!merge_notice_decode(op, &notice))
        return false;
    struct cursor c = cursor_over(notice.clock.data, notice.clock.len);
    const struct past clock = get_past(&c, arena);
    return !c.bad && is_claim(&clock) && contradicts(has, &clock);
}

bool appends_refuses_update(const struct past *has, const struct update *update)
{
    return !past_has(&update->past, marker_in(has, node_of(update->id)));
}

static struct past claim_of(const struct lazy *l, const struct past *shared,
                            struct stamp room[PAST_MOST])
{
    const uint32_t self = l->group.net->self;
    struct stamp marker = marker_in(journal_past(l->journal), self);
    struct past claim = {marker.time > shared->floor ? marker.time : shared->floor, 1, room};
    marker.time =
        journal_time(l->journal) + 1 + (appends_identity(l, shared) >> (64 - MARKER_BITS));
    room[0] = marker;
    for (uint32_t i = 0; i < shared->count && claim.count < PAST_MOST; i++)
        if (node_of(shared->last[i]) == self && shared->last[i].node != marker.node)
            room[claim.count++] = shared->last[i];
    return claim;
}

/* --- the sender --- */

/* SA1 */
static bool is_sole_author(const struct lazy *l, const struct past *shared)
{
    const struct past *own = journal_past(l->journal);
    for (uint32_t i = 0; i < own->count; i++)
        if (!past_has(shared, own->last[i]) && node_of(own->last[i]) != l->group.net->self)
            return false;
    return true;
}

/* Has `n` an unshared update of the author whose last update here is `last`? */
static bool has_unshared(const struct neighbour *n, const struct past *shared, struct stamp last)
{
    const struct stamp theirs = {last_named(&n->has, last.node), last.node};
    return past_has(&n->has, last) || !past_has(shared, theirs);
}

/* Is `n->has` all that it can have of this author's unshared updates? */
static bool is_accounted_for(const struct lazy *l, const struct neighbour *n, uint32_t author)
{
    if (!n->known) /* this incarnation has sent it nothing */
        return author == journal_author(l->journal);
    return n->heard >= l->rebuild.frozen_ns && !n->rebuilding;
}

enum appends_verdict appends_verdict(const struct lazy *l, const struct neighbour *peer,
                                     const struct past *shared)
{
    struct stamp room[PAST_MOST];
    const struct past *own = journal_past(l->journal), claim = claim_of(l, shared, room);
    /* A peer that would take the updates from a third replica is not parted from it needlessly. */
    const bool asks_all = !peer->retention.refuses;
    enum appends_verdict verdict = APPENDS_ALLOWED;
    INVARIANT(rebuild_is_frozen(l));
    if (!is_sole_author(l, shared))
        return APPENDS_FORBIDDEN;
    for (uint32_t k = 0; k < l->neighbour_count; k++) {
        const struct neighbour *n = &l->neighbours[k];
        if (contradicts(&n->has, &claim))
            return APPENDS_FORBIDDEN;
        for (uint32_t i = 0; i < own->count; i++) {
            if (past_has(shared, own->last[i]))
                continue;
            if (has_unshared(n, shared, own->last[i]))
                return APPENDS_FORBIDDEN;
            if (n != peer && asks_all && !is_accounted_for(l, n, own->last[i].node))
                verdict = APPENDS_UNKNOWN;
        }
    }
    return verdict;
}

uint64_t appends_identity(const struct lazy *l, const struct past *shared)
{
    const struct past *own = journal_past(l->journal);
    uint64_t sum = l->group.net->self;
    for (uint32_t i = 0; i < own->count; i++) {
        const struct stamp last = own->last[i];
        uint64_t named = last_named(shared, last.node);
        uint64_t base = named > shared->floor ? named : shared->floor;
        const uint64_t words[] = {last.node, last.time, base < last.time ? base : last.time};
        sum = checksum64(words, sizeof words, sum);
    }
    return sum | 1;
}

struct fs_op appends_claim(const struct lazy *l, const struct past *shared, uint64_t identity,
                           struct arena *arena)
{
    struct stamp room[PAST_MOST];
    const struct past claim = claim_of(l, shared, room);
    INVARIANT(is_sole_author(l, shared));                    /* SA1 */
    INVARIANT(rebuild_is_frozen(l));                         /* SA2: it passes nothing on */
    INVARIANT(!past_has(journal_past(l->journal), room[0])); /* SA3: no update here knows it */
    INVARIANT(identity == appends_identity(l, shared));      /* SA4 */
    const size_t length = PAST_BYTES(claim.count);
    struct cursor c = cursor_over(arena_alloc(arena, length), length);
    const struct merge_notice notice = {{c.at, length}};
    put_past(&c, &claim);
    return merge_notice_encode(&notice);
}
