/* SPDX-License-Identifier: MIT
 *
 * planned.c: see planned.h; hand_over_tick does the rest.
 */
#include "core/replica/primary_backup/planned.h"

#include "core/replica/primary_backup/private.h"

static bool may_yield_to(const struct primary *p, uint32_t to)
{
    return is_primary(p) && !p->group.yields && to != p->self && view_has(&p->group.view, to);
}

void planned_hand_over(struct replica_manager *rm, uint32_t to, enum successor_history successor,
                       rm_done *done, void *ctx)
{
    struct primary *p = rm->ops == &primary_scheme ? primary_of(rm) : NULL;
    if (p && may_yield_to(p, to) && !planned_move_begin(p->clients, successor))
        done(ctx, ERR_HELD);
    else
        rm_hand_over(rm, to, done, ctx);
}

uint64_t planned_blockers(struct replica_manager *rm,
                          void (*each)(void *ctx, const struct move_blocker *blocker), void *ctx)
{
    bool plans = rm->ops == &primary_scheme;
    return plans ? planned_move_blockers(primary_of(rm)->clients, each, ctx) : 0;
}
