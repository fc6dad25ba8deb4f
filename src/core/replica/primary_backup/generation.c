/* SPDX-License-Identifier: MIT
 *
 * generation.c: keeps the replica's lineage (core/replica/lineage.h), and acts on it.
 *
 * Invariants
 *   GN1  The generation enters the log before the sync that acknowledges a record of its view.
 *   GN2  A replica that starts follows no view of the registry that it is ahead of.
 *   GN3  A candidate that is not current lets a member with a longer log go first, once in a view.
 *        Any candidate does so whenever it may form no view itself (durability.c, M7 and M8),
 *        because its flushes would hold that member for ever.
 */
#include "core/replica/lineage.h"
#include "core/replica/primary_backup/private.h"

static bool has_data(const struct primary *p)
{
    return p->group.whole && (!p->agreement->has_copy || p->agreement->has_copy(p, p->self));
}

static void follow_view(struct primary *p)
{
    bool member = p->role.kind != ROLE_JOINING && view_has(&p->group.view, p->self);
    bool follows =
        member && view_sound(&p->group.view) && (is_primary(p) || p->agreement->counts(p));
    INVARIANT(p->role.kind != ROLE_STARTING);
    p->lineage->current &= member && (!p->durability.fenced || is_primary(p));
    lineage_follow(p->lineage, follows ? &p->group.view : NULL);
    if (is_settled(p))
        lineage_confirm(p->lineage, p->group.committed);
}

/* GN1 */
void generation_note(struct primary *p)
{
    if (p->broken)
        return;
    if (!oplog_equal(p->log, oplog_at(p->log, p->lineage->last), oplog_last(p->log))) {
        p->lineage->last = store_last_stamp(p->store); /* a state transfer ends without a record */
        p->lineage->written = (struct log_position){.last = p->lineage->last};
    }
    if (!has_data(p))
        lineage_clear(p->lineage, p->lineage->last);
    else if (p->role.kind != ROLE_STARTING)
        follow_view(p);
    lineage_save(p->lineage, p->store, now_ns(p));
}

void generation_confirm(struct primary *p, struct log_pos committed)
{
    if (!has_data(p) || p->role.kind != ROLE_BACKUP)
        return;
    follow_view(p);
    lineage_confirm(p->lineage, log_pos_stamp(committed));
}

/* GN2 */
bool generation_refuses(const struct primary *p, const struct view *view)
{
    return p->role.kind == ROLE_STARTING && p->group.whole && lineage_is_ahead(p->lineage, view);
}

/* GN3: this store may come from an old disk image. The other member may not reach the registry,
 * so it gets one turn. */
bool generation_defers(struct primary *p)
{
    const bool is_withheld = p->durability.awaited_in == p->group.view.number;
    INVARIANT(is_candidate(p));
    if ((p->lineage->current && !is_withheld) || p->proposal.active ||
        p->deferred_in == p->group.view.number)
        return false;
    p->deferred_in = p->group.view.number;
    return true;
}
