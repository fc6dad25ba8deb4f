/* SPDX-License-Identifier: MIT
 *
 * succession.c: see succession.h.
 */
#include "core/replica/succession.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/mutants_strong.h"
#include "core/replica/group.h"

static const struct lineage *primary_lineage(const struct succession *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        if (s->peers[i].node == s->view.primary)
            return &s->peers[i].lineage;
    return NULL;
}

/* SU1 */
static bool is_covered(const struct succession *s)
{
    bool covered = false;
    for (const struct succession_peer *peer = s->peers; peer < s->peers + s->count; peer++) {
        bool follows = peer->lineage.current && peer->lineage.view.number >= s->view.number;
        INVARIANT(peer->node != s->self);
        if (peer->node != s->view.primary && !follows)
            continue;
        if (lineage_in_gap(&peer->lineage, lineage_contents(s->own)))
            return false;
        covered = covered || lineage_covers(&peer->lineage, s->own, s->view.lapse);
    }
    return covered;
}

static bool is_later(const struct lineage *a, const struct lineage *b)
{
    return stamp_less(lineage_contents(b), lineage_contents(a));
}

/* SU2, SU7 */
static bool may_save_tail(const struct succession *s, const struct lineage *candidate,
                          const struct lineage *primary)
{
    return !s->writable && !lineage_lacks(candidate, primary, primary->last) &&
           !lineage_outlived(primary, candidate, s->view.lapse);
}

/* SU2, SU3 */
static bool may_take_over(const struct succession *s, const struct lineage *candidate,
                          const struct lineage *primary)
{
    return candidate->view.number && primary->view.number &&
           s->view.lapse <= candidate->view.number && !primary->changed &&
           is_later(candidate, primary) && !lineage_covers(primary, candidate, s->view.lapse) &&
           lineage_covers(candidate, primary, UINT64_MAX) &&
           (lineage_lacks(primary, candidate, candidate->committed) ||
            may_save_tail(s, candidate, primary));
}

enum succession_verdict succession_superseded(const struct succession *s, struct view *next)
{
    const struct lineage *primary = primary_lineage(s);
    if (!primary)
        return SUCCESSION_WAIT;
    if (is_covered(s))
        return SUCCESSION_REDUNDANT;
    if (s->fenced && !lineage_lacks(primary, s->own, s->own->committed) &&
        !MUTANT(fenced_takes_over_alone))
        return SUCCESSION_PRESERVE; /* SU5. It must not wait: a peer may be waiting for it. */
    bool may = may_take_over(s, s->own, primary);
    for (const struct succession_peer *peer = s->peers; peer < s->peers + s->count; peer++)
        if (may_take_over(s, &peer->lineage, primary) && (!may || is_later(&peer->lineage, s->own)))
            return SUCCESSION_WAIT;
    if (!may)
        return SUCCESSION_PRESERVE; /* SU4 */
    if (s->unsynced)
        return SUCCESSION_WAIT; /* SU6 */
    uint64_t number = 1 + (s->own->view.number > s->view.number ? s->own->view : s->view).number;
    *next = (struct view){.number = number,
                          .lapse = s->writable ? number : s->view.lapse,
                          .primary = s->self,
                          .count = 1,
                          .members = {s->self}};
    INVARIANT(view_sound(next));
    return SUCCESSION_NEW_VIEW;
}

enum succession_verdict succession_without_views(const struct succession *s)
{
    if (s->own->diverged)
        return SUCCESSION_PRESERVE;
    enum succession_verdict verdict = s->count ? SUCCESSION_PRESERVE : SUCCESSION_WAIT;
    for (const struct succession_peer *peer = s->peers; peer < s->peers + s->count; peer++) {
        if (stamp_less(peer->lineage.last, s->own->last))
            continue;
        if (lineage_in_gap(&peer->lineage, s->own->last))
            return SUCCESSION_PRESERVE;
        verdict = SUCCESSION_REDUNDANT;
    }
    return verdict;
}

bool succession_is_outvoted(const struct succession *s)
{
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < s->count; i++)
        lacking += lineage_in_gap(&s->peers[i].lineage, s->own->last);
    return 2 * lacking > s->view.count;
}

/* SU4: the registry's history has the latest change. With a greater number this replica follows
 * it, and is then judged as superseded. */
static struct view yield_to(const struct succession *s, uint32_t member)
{
    struct view view = s->view;
    view.number = s->own->view.number + 1;
    view.primary = view.primary == s->self ? member : view.primary;
    view_remove(&view, s->self);
    return view;
}

enum succession_verdict succession_ahead(const struct succession *s, struct view *next)
{
    INVARIANT(lineage_is_ahead(s->own, &s->view));
    *next = s->own->view;
    next->number += next->number == s->view.number;
    for (const struct succession_peer *peer = s->peers; peer < s->peers + s->count; peer++) {
        const struct lineage *other = &peer->lineage;
        if (other->view.number > s->own->view.number)
            return SUCCESSION_WAIT;
        if (view_has(&s->view, peer->node) && !lineage_is_ahead(other, &s->view) &&
            is_later(other, s->own) && !lineage_covers(s->own, other, 0))
            *next = yield_to(s, peer->node);
    }
    INVARIANT(view_sound(next) && next->number > s->view.number);
    return SUCCESSION_NEW_VIEW;
}
