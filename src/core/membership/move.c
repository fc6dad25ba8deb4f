/* SPDX-License-Identifier: MIT
 *
 * move.c: see move.h.
 */
#include "core/membership/move.h"

#include <string.h>

#include "core/base/assert.h"

/* The node's index in p->replicas; p->count: it has no replica. */
static uint32_t index_of(const struct placement *p, uint32_t node)
{
    uint32_t at = 0;
    while (at < p->count && p->replicas[at] != node)
        at++;
    return at;
}

static bool has_replica(const struct placement *p, uint32_t node)
{
    return index_of(p, node) < p->count;
}

static bool is_complete(const struct placement *p, uint32_t node)
{
    return has_replica(p, node) && view_has(&p->view, node);
}

/* NULL: it has left the cell. */
static const struct placement_node *find_node(const struct placement *p, uint32_t number)
{
    for (uint32_t i = 0; i < p->node_count; i++)
        if (p->nodes[i].number == number)
            return &p->nodes[i];
    return NULL;
}

static uint32_t complete_except(const struct placement *p, uint32_t node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++)
        count += p->replicas[i] != node && view_has(&p->view, p->replicas[i]);
    return count;
}

static uint32_t count_staying(const struct placement *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        const struct placement_node *node = find_node(p, p->replicas[i]);
        count += node && !node->leaving;
    }
    return count;
}

static bool is_abandoned(const struct placement *p, const struct replica_move *move)
{
    const struct placement_node *from = find_node(p, move->from), *to = find_node(p, move->to);
    if (move->cancelled || !to || to->leaving || !has_replica(p, move->from) ||
        (from && from->named))
        return true;
    if (!has_replica(p, move->to))
        return p->count == GROUP_MAX;
    return (p->lost >> index_of(p, move->to) & 1) && !view_has(&p->view, move->to);
}

/* Who takes the primary's role back from the target: the source if it can; 0: nobody. */
static uint32_t successor(const struct placement *p, const struct replica_move *move)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        const struct placement_node *node = find_node(p, p->replicas[i]);
        if (node && node->number != move->to && !node->witness &&
            view_has(&p->view, node->number) && (!found || node->number == move->from))
            found = node->number;
    }
    return found;
}

static enum placement_step abandon(struct placement *p, struct replica_move *move)
{
    uint32_t at = index_of(p, move->to);
    bool needed = is_complete(p, move->to) && complete_except(p, move->to) < p->wanted; /* MV3 */
    if (!needed && p->view.primary == move->to && (p->to = successor(p, move)) != 0)
        return PLACEMENT_HAND_OVER;
    if (!needed && at < p->count && p->view.primary != move->to) {
        p->count--;
        memmove(&p->replicas[at], &p->replicas[at + 1], (p->count - at) * sizeof *p->replicas);
    }
    INVARIANT(p->count > 0);
    *move = (struct replica_move){0};
    return PLACEMENT_CHANGE;
}

/* Ordinary placement, as if the source's node were leaving the cell. */
static enum placement_step drain(struct placement *p, struct placement_node *nodes,
                                 struct replica_move *move)
{
    struct placement next = *p;
    for (uint32_t i = 0; i < p->node_count; i++)
        nodes[i].leaving = nodes[i].leaving || nodes[i].number == move->from;
    next.lost &= ~(1u << index_of(p, move->from)); /* the target is its replacement */
    enum placement_step step = placement_next(&next);
    if (!is_complete(p, move->to) && (step != PLACEMENT_CHANGE || next.count < p->count))
        return PLACEMENT_STAY; /* MV4 */
    if (step == PLACEMENT_STAY && count_staying(p) < p->wanted &&
        !placement_spare(p)) { /* the volume needs both */
        *move = (struct replica_move){0};
        return PLACEMENT_CHANGE;
    }
    *p = next;
    if (!has_replica(p, move->from)) {
        INVARIANT(is_complete(p, move->to) && complete_except(p, 0) >= p->wanted); /* MV1 */
        *move = (struct replica_move){0};                                          /* MV2 */
    }
    return step;
}

enum placement_step move_next(struct placement *p, struct placement_node *nodes,
                              struct replica_move *move)
{
    INVARIANT(nodes == p->nodes && move->from && move->to && move->from != move->to);
    if (p->view.number == 0)
        return PLACEMENT_STAY;
    if (is_abandoned(p, move))
        return abandon(p, move);
    if (!has_replica(p, move->to)) {
        p->replicas[p->count++] = move->to;
        return PLACEMENT_CHANGE;
    }
    bool leads = move->primary || p->view.primary == move->from;
    if (leads && p->view.primary != move->to && is_complete(p, move->to) &&
        !find_node(p, move->to)->witness) {
        p->to = move->to;
        return PLACEMENT_HAND_OVER;
    }
    return drain(p, nodes, move);
}
