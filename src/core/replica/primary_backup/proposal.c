/* SPDX-License-Identifier: MIT
 *
 * proposal.c: a replica reads the view from the registry, and proposes the next one there by
 * compare-and-swap (primary.c, L1, L2, L10).
 */
#include "core/replica/primary_backup/private.h"

/* --- reading --- */

static void view_seen(struct primary *p, const struct view *view, struct view_proposer by,
                      uint64_t revision)
{
    p->proposal.standing = by;
    if (p->found.active && view->number == 1 && view->primary == p->self)
        p->found.revision = revision; /* the answer will say who made it */
    else
        p->agreement->learn(p, view, revision);
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct primary *p = watch->ctx;
    struct view view;
    struct view_proposer by;
    if (strcmp(item->key, p->view_key) != 0 || !item->value.data)
        return;
    if (record_decode_proposal(item->value, &view, &by) != OK) {
        tell(&p->group, "the registry's view of this volume cannot be read");
        return;
    }
    p->view_read = true;
    p->fence.appointed_in = view.number;
    view_seen(p, &view, by, item->revision);
}

void view_watch(struct primary *p)
{
    p->watch = (struct registry_watch){.prefix = p->view_key, .changed = changed, .ctx = p};
    p->watching = true;
    p->registry->ops->watch(p->registry, &p->watch);
}

void view_unwatch(struct primary *p)
{
    if (p->watching)
        p->registry->ops->unwatch(p->registry, &p->watch);
    p->watching = false;
    p->registry->ops->forget(p->registry, p);
}

static void delay_next_try(struct primary *p)
{
    p->proposal.next_try = now_ns(p) + p->timing.retry;
}

static void read_done(struct registry_read *read)
{
    struct primary *p = read->ctx;
    struct view view;
    struct view_proposer by;
    p->proposal.reading = false;
    if (read->err == OK && p->proposal.read_at >= p->fence.view_unread_since)
        p->fence.view_unread_since = 0; /* FC12 */
    if (read->err == OK && read->count == 1 &&
        record_decode_proposal(read->items[0].value, &view, &by) == OK) {
        p->view_read = true;
        if (is_candidate(p))
            as_candidate(p)->registry_answered = true;
        p->proposal.answered = now_ns(p);
        view_seen(p, &view, by, read->items[0].revision);
        if (view.number == p->group.view.number)
            p->proposal.confirmed_at = p->proposal.read_at;
        if (is_primary(p) && view_is_replaceable(p))
            commit_advance(p);
    }
    delay_next_try(p);
    if (read->err == OK && is_primary(p))
        lease_tick(p); /* it may have waited for that */
}

static void read_view(struct primary *p)
{
    if (p->proposal.reading)
        return;
    p->proposal.reading = true;
    p->proposal.read_at = now_ns(p);
    p->proposal.read = (struct registry_read){.key = p->view_key, .done = read_done, .ctx = p};
    p->registry->ops->read(p->registry, &p->proposal.read);
}

void view_ask_registry(struct primary *p)
{
    if (now_ns(p) >= p->proposal.next_try)
        read_view(p);
}

bool view_registry_answers(struct primary *p)
{
    bool answers = p->proposal.answered && now_ns(p) - p->proposal.answered < p->timing.heartbeat;
    if (!answers)
        view_ask_registry(p);
    return answers || MUTANT(deaf_primary_proposes);
}

bool view_is_replaceable(const struct primary *p)
{
    return p->group.view.count < p->contract.least && !MUTANT(replaced_primary_reads_on);
}

/* A proposal without a result reads the view anyway. */
void view_confirm(struct primary *p)
{
    const struct proposal *proposal = &p->proposal;
    if (view_is_replaceable(p) && !proposal->active &&
        now_ns(p) - proposal->read_at >= p->timing.heartbeat)
        read_view(p);
}

/* --- proposing --- */

/* The proposal certainly has not happened. */
static void withdraw(struct primary *p)
{
    p->proposal.active = false;
    p->group.yielded = p->export.stage == EXPORT_FROZEN;
    adopt_members(p);
}

static void change_done(struct registry_change *change)
{
    struct primary *p = change->ctx;
    const struct view view = p->proposal.view;
    p->proposal.sending = false;
    delay_next_try(p);
    if (!p->proposal.active)
        return;
    if (change->err == OK) {
        p->proposal.standing = p->proposal.by;
        view_learn(p, &view, change->revision);
        hand_over_tick(p);
    } else if (change->err == ERR_CONFLICT) {
        MARK(proposal_lost);
        read_view(p); /* a later view stands, or soon will be seen to */
    } else if ((change->err == ERR_REGISTRY && !p->proposal.unsure) ||
               MUTANT(unsure_proposal_dropped)) {
        withdraw(p);
    } else {
        MARK(proposal_unsure);
        p->proposal.unsure = true;
        read_view(p);
    }
}

/* SP1: the write depends on the revision of the view that it replaces. */
static void send_proposal(struct primary *p)
{
    const struct registry_condition conditions[] = {{p->view_key, p->revision}, fence_condition(p)};
    INVARIANT(p->proposal.proposed_at >= p->fence.since || MUTANT(proposal_outlives_fence) ||
              MUTANT(backup_repeats_proposal)); /* FC10 */
    p->proposal.fence_revision = conditions[1].revision;
    arena_reset(&p->group.arena);
    struct registry_write write = {
        p->view_key, record_encode_proposal(&p->proposal.view, p->proposal.by, &p->group.arena),
        false};
    p->proposal.sending = true;
    p->proposal.change =
        (struct registry_change){.conditions = conditions,
                                 .condition_count = MUTANT(view_without_condition) ? 0 : 2,
                                 .writes = &write,
                                 .write_count = 1,
                                 .done = change_done,
                                 .ctx = p};
    p->registry->ops->change(p->registry, &p->proposal.change);
}

/* L2. A new member can become a candidate only from now on, so its lease counts from now. */
static void count_proposed(struct primary *p, const struct view *view)
{
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        if (!view_has(view, peer->node) || peer_counts(p, peer) || MUTANT(join_before_has_all))
            continue;
        progress_event(p, peer, PEER_IS_PROPOSED);
        progress_of(p, peer)->lease = now_ns(p);
    }
}

void view_propose(struct primary *p, const struct view *view)
{
    if (p->revision == 0) {
        view_ask_registry(p);
        return;
    }
    if (p->proposal.sending || p->proposal.reading || !fence_lets_propose(p, view))
        return;
    assert_proposal(p, view);
    p->proposal.active = true;
    p->proposal.unsure = false;
    p->proposal.view = *view;
    p->proposal.made_as = p->role.kind;
    p->proposal.by = (struct view_proposer){p->self, p->env->ops->random(p->env) | 1};
    p->proposal.proposed_at = now_ns(p);
    if (is_primary(p))
        count_proposed(p, view);
    send_proposal(p);
}

void view_tick(struct primary *p)
{
    /* The node's own next incarnation may have overtaken it. */
    bool overtaken = p->proposal.active && p->proposal.fence_revision != p->fence.standing.revision;
    if (p->proposal.sending || p->proposal.reading ||
        (now_ns(p) < p->proposal.next_try && !overtaken))
        return;
    if (p->proposal.active && !(p->proposal.unsure && MUTANT(proposal_not_repeated)))
        send_proposal(p); /* the same again: whichever wins, the revision moves on */
    else if (!p->view_read || (p->revision == 0 && p->group.view.number) ||
             p->fence.view_unread_since)
        read_view(p);
}
