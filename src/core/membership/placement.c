/* SPDX-License-Identifier: MIT
 *
 * placement.c: see placement.h for the law.
 */
#include "core/membership/placement.h"

#include <string.h>

#include "core/base/assert.h"

static const struct placement_node *node_of(const struct placement *p, uint32_t number)
{
    for (uint32_t i = 0; i < p->node_count; i++)
        if (p->nodes[i].number == number)
            return &p->nodes[i];
    return NULL;
}

static bool has_replica(const struct placement *p, uint32_t number)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (p->replicas[i] == number)
            return true;
    return false;
}

/* A node that is not known any more has left. */
static bool stays(const struct placement *p, uint32_t number)
{
    const struct placement_node *node = node_of(p, number);
    return node && !node->leaving;
}

static bool better(const struct placement_node *a, const struct placement_node *b)
{
    if (!b || a->named != b->named)
        return !b || a->named;
    if (a->replicas != b->replicas)
        return a->replicas < b->replicas;
    if (a->available != b->available)
        return a->available > b->available;
    return a->number < b->number;
}

bool placement_allows(const struct placement_on *on, uint32_t node)
{
    for (uint32_t i = 0; i < on->count; i++)
        if (on->nodes[i] == node)
            return true;
    return on->count == 0;
}

uint32_t placement_keep(const struct placement_on *on, struct placement_node *nodes, uint32_t count,
                        uint32_t wanted)
{
    for (uint32_t i = 0; i < count; i++)
        nodes[i].leaving = nodes[i].leaving || !placement_allows(on, nodes[i].number);
    return on->count && on->count < wanted ? on->count : wanted;
}

/* 0: the node is not for this volume. */
static uint32_t merit(const struct placement *p, uint32_t i, bool matches,
                      const struct placement_on *before)
{
    const struct placement_node *node = &p->nodes[i];
    if (node->leaving || !(matches || node->named))
        return 0;
    return 1u + (before->count && placement_allows(before, node->number)) + 2u * node->alive +
           4u * has_replica(p, node->number) + 8u * node->named;
}

static bool is_listed(const struct placement_on *on, uint32_t node)
{
    return on->count && placement_allows(on, node);
}

static void add_sorted(struct placement_on *on, uint32_t node)
{
    uint32_t at = on->count++;
    INVARIANT(on->count <= GROUP_MAX);
    for (; at > 0 && on->nodes[at - 1] > node; at--)
        on->nodes[at] = on->nodes[at - 1];
    on->nodes[at] = node;
}

void placement_select(const struct placement *p, const bool *matches, struct placement_on *on)
{
    const struct placement_on before = *on;
    on->count = 0;
    while (on->count < GROUP_MAX) {
        const struct placement_node *best = NULL;
        uint32_t best_merit = 0;
        for (uint32_t i = 0; i < p->node_count; i++) {
            uint32_t m = is_listed(on, p->nodes[i].number) ? 0 : merit(p, i, matches[i], &before);
            if (m > best_merit || (m && m == best_merit && better(&p->nodes[i], best))) {
                best = &p->nodes[i];
                best_merit = m;
            }
        }
        if (!best)
            break;
        add_sorted(on, best->number);
    }
    for (uint32_t pass = 0; pass < 2; pass++) /* P8; nodes that leave come last */
        for (uint32_t i = 0; i < p->count && on->count < p->wanted; i++)
            if (!is_listed(on, p->replicas[i]) && (pass || stays(p, p->replicas[i])))
                add_sorted(on, p->replicas[i]);
    INVARIANT(on->count >= (p->count < p->wanted ? p->count : p->wanted));
}

uint32_t placement_missing(const struct placement_node *nodes, uint32_t count, uint32_t wanted)
{
    uint32_t stay = 0;
    for (uint32_t i = 0; i < count; i++)
        stay += !nodes[i].leaving;
    return stay < wanted ? wanted - stay : 0;
}

/* P9: does its rack have another replica, which stays and is not lost? */
static bool shares_rack(const struct placement *p, const struct placement_node *node)
{
    for (uint32_t i = 0; node->rack && i < p->count; i++) {
        const struct placement_node *other = node_of(p, p->replicas[i]);
        if (other && other != node && other->rack == node->rack && !other->leaving &&
            !(p->lost >> i & 1))
            return true;
    }
    return false;
}

/* Should the replica at `at` give way to one in another rack? */
static bool is_crowded(const struct placement *p, uint32_t at)
{
    const struct placement_node *node = node_of(p, p->replicas[at]);
    return node && !node->leaving && !node->named && shares_rack(p, node);
}

static bool any_crowded(const struct placement *p)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (is_crowded(p, i))
            return true;
    return false;
}

static bool better_spare(const struct placement *p, const struct placement_node *a,
                         const struct placement_node *b)
{
    if (b && a->named == b->named && shares_rack(p, a) != shares_rack(p, b))
        return shares_rack(p, b);
    return better(a, b);
}

uint32_t placement_spare(const struct placement *p)
{
    const struct placement_node *best = NULL;
    for (uint32_t i = 0; i < p->node_count; i++) {
        const struct placement_node *node = &p->nodes[i];
        if (node->alive && !node->leaving && !node->full && node->available >= p->room &&
            !has_replica(p, node->number) && better_spare(p, node, best))
            best = node;
    }
    return best ? best->number : 0;
}

void placement_begin(struct placement *p)
{
    uint32_t spare;
    INVARIANT(p->wanted <= GROUP_MAX);
    p->count = 0;
    for (uint32_t i = 0; i < p->node_count && p->count < p->wanted; i++)
        if (p->nodes[i].named && !p->nodes[i].leaving)
            p->replicas[p->count++] = p->nodes[i].number; /* P6 */
    while (p->count < p->wanted && (spare = placement_spare(p)) != 0)
        p->replicas[p->count++] = spare;
}

static void take_away(struct placement *p, uint32_t at)
{
    p->count--;
    memmove(&p->replicas[at], &p->replicas[at + 1], (p->count - at) * sizeof *p->replicas);
}

/* Replicas on nodes that stay; `in_view`: only those that are members. */
static uint32_t staying(const struct placement *p, bool in_view)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++)
        if (stays(p, p->replicas[i]) && (!in_view || view_has(&p->view, p->replicas[i])))
            count++;
    return count;
}

/* A replica that is lost gives its place to a spare. */
static bool exchange_lost(struct placement *p)
{
    uint32_t spare = placement_spare(p);
    for (uint32_t i = 0; spare && i < p->count; i++)
        if ((p->lost >> i & 1) && !view_has(&p->view, p->replicas[i])) {
            p->replicas[i] = spare;
            return true;
        }
    return false;
}

static bool add_missing(struct placement *p)
{
    uint32_t spare = placement_spare(p);
    if (!spare || p->count == GROUP_MAX)
        return false;
    bool spreads =
        staying(p, false) == p->wanted && any_crowded(p) && !shares_rack(p, node_of(p, spare));
    if (staying(p, false) >= p->wanted && !node_of(p, spare)->named && !spreads)
        return false;
    p->replicas[p->count++] = spare;
    return true;
}

/* Is the replica at `at` one that can be spared now (P2), but for its being the primary? */
static bool spared(const struct placement *p, uint32_t at)
{
    bool stay = stays(p, p->replicas[at]), member = view_has(&p->view, p->replicas[at]);
    if (stay && (staying(p, false) <= p->wanted || node_of(p, p->replicas[at])->named))
        return false; /* P6 */
    if (stay && !is_crowded(p, at) && any_crowded(p))
        return false; /* P9 */
    return staying(p, true) >= p->wanted + (stay && member ? 1 : 0);
}

/* What to take away first: who leaves, then who is out of the view, then the last of the list. */
static uint32_t rank(const struct placement *p, uint32_t at)
{
    return (stays(p, p->replicas[at]) ? 0 : 4) | (view_has(&p->view, p->replicas[at]) ? 0 : 2) |
           (p->replicas[at] == p->view.primary ? 0 : 1);
}

static bool surplus(const struct placement *p, uint32_t *at)
{
    bool found = false;
    for (uint32_t i = 0; i < p->count; i++)
        if (spared(p, i) && (!found || rank(p, i) >= rank(p, *at))) {
            *at = i;
            found = true;
        }
    return found;
}

/* A member with data on a node that stays, other than the primary; 0: none. */
static uint32_t successor(const struct placement *p)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (p->replicas[i] != p->view.primary && stays(p, p->replicas[i]) &&
            view_has(&p->view, p->replicas[i]) && !node_of(p, p->replicas[i])->witness) /* P7 */
            return p->replicas[i];
    return 0;
}

static enum placement_step next_step(struct placement *p)
{
    uint32_t at = 0;
    if (p->view.number == 0)
        return PLACEMENT_STAY;
    if (exchange_lost(p) || add_missing(p))
        return PLACEMENT_CHANGE;
    if (!surplus(p, &at))
        return PLACEMENT_STAY;
    if (p->replicas[at] == p->view.primary) {
        p->to = successor(p);
        return p->to ? PLACEMENT_HAND_OVER : PLACEMENT_STAY;
    }
    take_away(p, at);
    return PLACEMENT_CHANGE;
}

enum placement_step placement_next(struct placement *p)
{
    bool had = has_replica(p, p->view.primary);
    enum placement_step step = next_step(p);
    INVARIANT(!had || has_replica(p, p->view.primary)); /* P3 */
    return step;
}
