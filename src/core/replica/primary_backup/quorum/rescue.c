/* SPDX-License-Identifier: MIT
 *
 * rescue.c: too few replicas are left to elect one that has everything, and a person has named one
 * that goes on alone. The registry says so with a view that is a lapse (node/cell/volumes).
 *
 * Invariants
 *   VR1  The named replica begins a view in which it is the only voter. That view is later than
 *        every view that it has promised, so the others join it as replicas that diverged do.
 *   VR2  A log that ends before the lapse gives its replica no seat. So the voters of before, if
 *        they come back, elect nobody once they have heard of the lapse.
 *   VR3  Later views carry the lapse, by which clients and backups know that changes were lost.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

void rescue_note(struct primary *p, const struct view *view, uint64_t revision)
{
    struct votes *v = p->votes;
    if (view->lapse > v->lapse)
        v->lapse = view->lapse;
    if (revision)
        v->rescues = view->lapse == view->number && view->count == 1 && view->primary == p->self;
    if (v->lapse <= p->group.view.number)
        p->group.view.lapse = v->lapse; /* VR3 */
}

void rescue_tick(struct primary *p)
{
    struct votes *v = p->votes;
    if (!v->rescues || p->durability.fenced) /* the rescue may have been another home's */
        return;
    poll_load(p);
    v->rescues = v->poll.view < v->lapse && !v->witness;
    if (!v->rescues || !p->group.whole || p->broken || p->group.stopping || v->syncing)
        return;
    uint64_t number = v->promise.view > v->lapse ? v->promise.view + 1 : v->lapse;
    struct seats former = v->poll.seats;
    promise_follow(&v->promise, number);
    if (votes_note(p) != OK)
        return; /* another time */
    become_follower(p, false);
    p->group.view = (struct view){
        .number = number, .lapse = number, .primary = p->self, .count = 1, .members = {p->self}};
    replica_succeed(p->replica);
    if (poll_found(p) != OK)
        return;
    v->lapse = number;
    v->former = former;
    v->rescues = false;
    INVARIANT(poll_has_us(p) && v->promise.view == v->poll.view); /* VR1 */
    tell(&p->group, "rescue: this replica continues alone; changes that only others had are lost");
    p->rescued = true;
    inherit_begin_term(p);
    become_primary(p);
}
