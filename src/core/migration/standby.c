/* SPDX-License-Identifier: MIT
 *
 * standby.c: the recovery points of one replica of a standby; see standby.h.
 */
#include "core/migration/standby.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/migration/arrival_private.h"
#include "core/replica/ancestry.h"
#include "core/replica/group.h"
#include "core/replica/lineage.h"
#include "core/replica/offline/follower.h"
#include "core/store/own.h"

#define RECORD_BYTES (UINT64_C(1) << 20) /* of a large write */

/* --- where the store is from --- */

/* A store that has served in this cell has a lineage, which may be the later of the two. */
void standby_load(struct arrival *a)
{
    struct standby *s = &a->standby;
    struct lineage lineage;
    struct bytes saved = {NULL, 0};
    s->provenance = (struct provenance){0};
    if (store_get_own(a->store, OWN_STANDBY_PROVENANCE, &saved) == OK && saved.len) {
        struct cursor cursor = cursor_over(saved.data, saved.len);
        s->provenance.serial = get_u64(&cursor);
        s->provenance.lapse = get_u64(&cursor);
    }
    lineage_load(&lineage, a->store);
    if (s->provenance.serial != a->record.serial && s->provenance.lapse < lineage.view.lapse)
        s->provenance.lapse = lineage.view.lapse;
    s->follows_view = 0;
    s->as_of = 0;
    anchor_moved(a);
}

static void save_provenance(struct arrival *a)
{
    const struct provenance next = {a->record.serial, a->standby.source.lapse};
    uint8_t bytes[2 * sizeof(uint64_t)] = {0};
    struct cursor cursor = cursor_over(bytes, sizeof bytes);
    put_u64(&cursor, next.serial);
    put_u64(&cursor, next.lapse);
    if (store_set_own(a->store, OWN_STANDBY_PROVENANCE, (struct bytes){bytes, sizeof bytes}) != OK)
        return; /* the next step tries again */
    a->standby.provenance = next;
    arrival_forget_durable(a); /* SB1 */
}

/* --- recovery points --- */

static bool is_confirmed(const struct arrival *a)
{
    return a->standby.provenance.serial == a->record.serial;
}

bool standby_has_point(const struct arrival *a)
{
    return a->store && arrival_is_whole(a) && !stamp_equal(a->durable, STAMP_ZERO);
}

struct recovery_point standby_point(const struct arrival *a)
{
    const struct standby *s = &a->standby;
    struct recovery_point point = {is_confirmed(a) ? s->provenance.lapse + 1 : 0, a->durable,
                                   s->as_of};
    INVARIANT(standby_has_point(a));
    if (!point.as_of && !anchor_is_ahead(a, &point)) /* as after a restart */
        point.as_of = a->record.anchor.point.as_of;
    return point;
}

int64_t standby_as_of(const struct arrival *a)
{
    return standby_has_point(a) ? standby_point(a).as_of : 0;
}

/* --- the source's position --- */

static struct timeline_position source_position(const struct standby *s)
{
    return (struct timeline_position){&s->source_ancestry, s->source_committed.time};
}

uint64_t standby_source_timeline(const struct arrival *a)
{
    const struct ancestry *ancestry = &a->standby.source_ancestry;
    return ancestry->count ? ancestry->timelines[0].id : 0;
}

/* What the durable state is to the source's last commit. */
static enum timeline_relation relation_to_source(const struct arrival *a)
{
    struct ancestry own;
    INVARIANT(standby_has_point(a));
    ancestry_of_store(a->store, &own);
    return timeline_compare((struct timeline_position){&own, a->durable.time},
                            source_position(&a->standby));
}

/* False: the order is late. A source that was restored from images uses its view numbers again, so
 * a primary on another branch counts if it answers a report that was sent after the last order. */
static bool take_position(struct arrival *a, const struct view *view,
                          const struct migration_packet *order)
{
    struct standby *s = &a->standby;
    struct ancestry told = s->source_ancestry;
    if (order->serial <= s->answered || order->serial > a->serial)
        return false;
    if (order->timeline != standby_source_timeline(a))
        (void)ancestry_decode(order->ancestry, &told); /* else it is empty */
    const struct timeline_position position = {&told, order->stamp.time};
    const bool forks = timeline_compare(source_position(s), position) == TIMELINE_FORKED;
    if (forks && view->number <= s->source.number) {
        if (order->serial <= s->heard_serial || !arrival_forget_views(a))
            return false;
    } else if (view->number < s->source.number) {
        return false;
    }
    if (forks) {
        s->follows_view = 0;
        anchor_moved(a);
    }
    if (forks || view->lapse != s->source.lapse) /* SB8 */
        s->milestone_count = 0;
    s->source = *view;
    s->source_ancestry = told;
    s->source_committed = order->stamp;
    s->answered = order->serial;
    s->heard_serial = a->serial;
    return true;
}

/* --- milestones --- */

/* The milestones stay spread over the whole lag, however long that is. */
static void drop_closest_milestone(struct standby *s)
{
    struct milestone *all = s->milestones;
    uint32_t closest = 1;
    for (uint32_t i = 2; i + 1 < s->milestone_count; i++)
        if (all[i + 1].time - all[i - 1].time < all[closest + 1].time - all[closest - 1].time)
            closest = i;
    memmove(all + closest, all + closest + 1, (--s->milestone_count - closest) * sizeof *all);
}

/* SB10. Release 0.5 does not tell its size. */
static bool needs_to_shrink(const struct arrival *a, const struct migration_packet *order)
{
    return order->live_bytes && order->live_bytes < store_live_bytes(a->store) &&
           stamp_less(store_last_stamp(a->store), order->stamp) &&
           store_space_told(a->store, RECORD_BYTES) == SPACE_NONE;
}

void standby_hear(struct arrival *a, const struct view *view, const struct migration_packet *order)
{
    struct standby *s = &a->standby;
    INVARIANT(order->standby);
    if (order->word != MIGRATION_ORDER_WAIT || order->promotes) {
        s->source_time = order->as_of;
        s->served = now_of(a);
    }
    if (order->word != MIGRATION_ORDER_COPY || !take_position(a, view, order))
        return;
    if (s->milestone_count == MILESTONES)
        drop_closest_milestone(s);
    s->milestones[s->milestone_count++] =
        (struct milestone){view->number, order->stamp, order->as_of};
    s->source_switches = order->promotes;
    if (a->follower)
        follower_skip_log(a->follower, needs_to_shrink(a, order));
}

/* SB1. A later stamp alone proves nothing, since it may be of a diverged log. */
static bool has_reached(const struct arrival *a, const struct milestone *milestone)
{
    const bool is_beyond =
        stamp_less(milestone->committed, a->durable) || MUTANT(standby_claims_unsynced);
    return stamp_equal(a->durable, milestone->committed) ||
           (is_beyond && a->standby.follows_view >= milestone->view);
}

static void pass_milestones(struct arrival *a)
{
    struct standby *s = &a->standby;
    uint32_t passed = s->milestone_count;
    while (passed > 0 && !has_reached(a, &s->milestones[passed - 1]))
        passed--;
    if (passed == 0 || relation_to_source(a) == TIMELINE_FORKED)
        return;
    if (!is_confirmed(a) || s->provenance.lapse != s->source.lapse) {
        save_provenance(a);
        return;
    }
    s->as_of = s->milestones[passed - 1].time;
    s->milestone_count -= passed;
    memmove(s->milestones, s->milestones + passed, s->milestone_count * sizeof *s->milestones);
}

void standby_took(struct arrival *a, uint64_t view)
{
    struct standby *s = &a->standby;
    anchor_moved(a);
    if (view == s->source.number)
        s->follows_view = view;
}

void standby_step(struct arrival *a)
{
    if (!migration_stands_by(&a->record) || !a->store || a->releasing || a->vote)
        return;
    if (standby_has_point(a))
        pass_milestones(a);
    anchor_step(a);
}

/* --- state transfers --- */

/* SB3. The source's position must have been told after the store's last change. */
static bool has_what_source_lacks(const struct arrival *a)
{
    switch (relation_to_source(a)) {
    case TIMELINE_EQUAL:
    case TIMELINE_ANCESTOR:
        return false;
    case TIMELINE_DESCENDANT:
    case TIMELINE_FORKED:
        return true;
    case TIMELINE_UNKNOWN:
        break;
    }
    return a->standby.provenance.lapse != a->standby.source.lapse; /* SB8 */
}

bool standby_may_tear(struct arrival *a, uint64_t view)
{
    const struct standby *s = &a->standby;
    if (a->held || view != s->source.number)
        return false;
    if (!arrival_is_whole(a))
        return true;
    anchor_offered(a);
    if (!standby_has_point(a) || !stamp_equal(a->durable, store_last_stamp(a->store)) ||
        s->answered <= s->anchoring.offer_serial)
        return false;
    if (has_what_source_lacks(a) && !a->options.preserve(a->options.ctx)) /* SB3 */
        return false;
    const struct recovery_point own = standby_point(a);
    return (anchor_tear_state(a) == TEAR_PERMITTED && anchor_covers(a, &own)) || /* SB2 */
           MUTANT(standby_tears_anchor);
}

/* --- promotion --- */

void standby_promote(struct arrival *a)
{
    INVARIANT(migration_stands_by(&a->record));
    a->standby.promotes_until = now_of(a) + STANDBY_REQUEST_NS;
}

/* A former primary's replica may have later stamps than the source, so it ranks last. */
bool standby_is_eligible(const struct arrival *a, struct stamp *rank)
{
    const bool confirmed = a->store && is_confirmed(a);
    INVARIANT(migration_stands_by(&a->record));
    *rank = confirmed ? store_last_stamp(a->store) : STAMP_ZERO;
    return a->store && arrival_is_whole(a) && anchor_tear_state(a) < TEAR_ASKED &&
           (confirmed || anchor_is_here(a));
}

struct standby_state standby_state(const struct arrival *a)
{
    const struct standby *s = &a->standby;
    const int64_t own = standby_as_of(a), anchor = a->record.anchor.point.as_of;
    const uint64_t unserved = now_of(a) - s->served;
    struct store_status status = {.full = false};
    INVARIANT(migration_stands_by(&a->record));
    if (a->store)
        store_status(a->store, &status);
    return (struct standby_state){
        .as_of = own > anchor ? own : anchor,
        .source_now = s->source_time ? s->source_time + (int64_t)unserved : 0,
        .unserved_ns = unserved,
        .catches_up = a->store && (!arrival_is_whole(a) || anchor_tear_state(a) != TEAR_UNNEEDED),
        .full = status.full};
}
