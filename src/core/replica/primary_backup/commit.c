/* SPDX-License-Identifier: MIT
 *
 * commit.c: the primary advances its commit point, and answers the clients that wait for it.
 *
 * Invariants
 *   CM1  The commit point is the last record that every replica holds which counts (progress.h,
 *        PG2): on its disk, or in memory (durability.c, M1). It never goes back within a term.
 *   CM2  A hoard is sent a committed record before any client gets an answer that rests on it.
 *   CM3  In a view that can be replaced unasked (primary.c, L10), the commit point advances only
 *        under the registry's lease. No member would refuse the records of a replaced primary.
 */
#include "core/replica/primary_backup/private.h"

/* CM1 */
void commit_count_all(const struct primary *p, struct log_pos *committed, struct log_pos *stable)
{
    *committed = durability_held_here(p);
    *stable = p->durable;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        if (!peer_counts(p, peer) || MUTANT(commit_without_all))
            continue;
        *committed = oplog_min(p->log, *committed, durability_held(p, peer));
        *stable = oplog_min(p->log, *stable, progress_of(p, peer)->durable);
    }
    /* An overtaken acknowledgement sets `received` back, so that the stream can be rewound. */
    *stable = oplog_min(p->log, *stable, *committed);
}

/* True: the commit point has advanced. */
static bool commit(struct primary *p, struct log_pos committed, struct log_pos stable)
{
    assert_commit(p, committed);
    oplog_stabilise(p->log, stable);
    const bool advanced = oplog_commit(p->log, committed);
    INVARIANT(oplog_includes(p->log, oplog_committed(p->log), oplog_stable(p->log))); /* M1 */
    for (struct peer *peer = p->peers; advanced && peer < p->peers + p->peer_count; peer++)
        if (is_guest(peer->node))
            stream_pump(p, peer); /* CM2 */
    return advanced;
}

/* L4 */
static void settle(struct primary *p, struct log_pos committed)
{
    struct term *term = as_primary(p);
    char view[256];
    if (term->settled || !oplog_includes(p->log, committed, term->inherited))
        return;
    assert_settled(p);
    term->settled = true;
    tell(&p->group, "primary in %s", view_print(&p->group.view, view, sizeof view));
}

void commit_advance(struct primary *p)
{
    struct log_pos committed, stable;
    if (!is_primary(p) || !lease_of_registry_held(p)) /* CM3 */
        return;
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (peer->witness) /* a disk may have more */
            stream_pump(p, peer);
    p->agreement->count(p, &committed, &stable);
    const bool advanced = commit(p, committed, stable);
    settle(p, committed);
    clients_release(p->clients);
    /* Backups that answer reads should know at once. */
    if (contract_reads_any(&p->contract) && advanced && is_primary(p) &&
        oplog_equal(p->log, oplog_committed(p->log), oplog_last(p->log)))
        lease_tell(p);
}
