/* SPDX-License-Identifier: MIT
 *
 * retention.c: see retention.h.
 */
#include "core/replica/gossip/retention.h"

#include "core/contract/traits.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/omitted.h"

#define CAPACITY_PART 4u
#define UPDATES_MAX   500000u      /* each takes memory */
#define WORTH_BYTES   (256u << 10) /* less is not worth a state transfer */

enum { REPORT_PARTED = 1, REPORT_MAJORITY = 2, REPORT_ALLOWED = 4, REPORT_ABSTAINS = 8 };

/* --- on the wire --- */

size_t retention_report_bytes(const struct retention_report *report)
{
    return 25 + PAST_BYTES(report->omitted.count) + PAST_BYTES(report->unbased.count) +
           4 * (size_t)report->absent.count;
}

void put_retention_report(struct cursor *c, const struct retention_report *report)
{
    put_u8(c, (uint8_t)((report->parted ? REPORT_PARTED : 0) |
                        (report->majority ? REPORT_MAJORITY : 0) |
                        REPORT_ALLOWED /* release 0.6 omits nothing without it */ |
                        (report->abstains ? REPORT_ABSTAINS : 0)));
    put_u64(c, report->time);
    put_u64(c, report->decided);
    put_u32(c, report->guest);
    put_past(c, &report->omitted);
    put_past(c, &report->unbased);
    put_node_list(c, &report->absent);
}

struct retention_report get_retention_report(struct cursor *c, struct arena *arena)
{
    uint32_t flags = get_u8(c);
    struct retention_report report = {.present = true,
                                      .parted = flags & REPORT_PARTED,
                                      .majority = flags & REPORT_MAJORITY,
                                      .abstains = flags & REPORT_ABSTAINS};
    report.time = get_u64(c);
    report.decided = get_u64(c);
    report.guest = get_u32(c);
    report.omitted = get_past(c, arena);
    report.unbased = get_past(c, arena);
    report.absent = get_node_list(c);
    return report;
}

/* --- peers --- */

static bool is_silent(const struct lazy *l, const struct neighbour *n)
{
    uint64_t last = n->heard > l->retention.since_ns ? n->heard : l->retention.since_ns;
    return now_ns(l) - last > 2 * l->timing.failover;
}

static bool lacks_omitted(const struct lazy *l, const struct neighbour *n)
{
    return !past_covers(&n->has, &journal_omitted(l->journal)->clock);
}

/* RT2 */
static bool is_in_step(const struct lazy *l, const struct neighbour *n)
{
    return n->known && n->whole && !is_silent(l, n) && !n->retention.parted && !lacks_omitted(l, n);
}

/* It copies the volume, and then has what its donor had. */
static bool copies(const struct lazy *l, const struct neighbour *n)
{
    return n->known && !n->whole && !n->rebuilding && !is_silent(l, n);
}

/* RT7 */
static bool abstains(const struct lazy *l)
{
    return contract_traits(&l->contract)->commit_order && !council_is_seated(&l->deciding.council);
}

static bool votes(const struct lazy *l, const struct neighbour *n)
{
    return n ? is_in_step(l, n) && !n->retention.abstains : !abstains(l);
}

/* RT6 */
static bool has_this_state(const struct lazy *l, const struct neighbour *n)
{
    return !n || is_in_step(l, n) || (copies(l, n) && repair_offers(l->repair, n->node));
}

/* `counts` gets NULL for this replica. Of two halves, that with the lowest node is the
 * majority, as in LG6 of gossip.c. */
static bool has_majority(const struct lazy *l,
                         bool (*counts)(const struct lazy *l, const struct neighbour *n))
{
    bool has_lowest = counts(l, NULL);
    uint32_t reached = has_lowest, lowest = l->group.net->self;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        reached += counts(l, n);
        has_lowest = n->node < lowest ? counts(l, n) : has_lowest;
        lowest = n->node < lowest ? n->node : lowest;
    }
    return 2 * reached + has_lowest > l->neighbour_count + 1;
}

bool retention_needs_transfer(const struct lazy *l, const struct neighbour *n)
{
    if (n->known && n->whole)
        return n->retention.parted || lacks_omitted(l, n);
    return n->rebuilding || node_list_has(&journal_omitted(l->journal)->absent, n->node);
}

/* --- excusing: RT1 --- */

bool retention_is_bounded(const struct lazy *l)
{
    /* A salvage merges file by file, so it could neither keep nor undo a transaction whole. */
    return !l->orderer && !MUTANT(lazy_retains_all);
}

static bool exceeds_bound(struct lazy *l)
{
    struct journal_status status;
    struct env_space space;
    journal_status(l->journal, &status);
    if (!status.updates)
        return false;
    store_left(l->store, &space);
    uint64_t retained = journal_bytes(l->journal) + lazy_space_removed(l);
    return status.updates > UPDATES_MAX || l->space.since_ns ||
           (space.total && retained >= WORTH_BYTES &&
            (retained > space.total / CAPACITY_PART || retained > space.available));
}

/* How many of the peers that are in step would excuse the node, and (*all) how many there are. */
static uint32_t peers_excusing(const struct lazy *l, uint32_t node, uint32_t *all)
{
    uint32_t count = *all = 0;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        *all += is_in_step(l, n);
        count += is_in_step(l, n) && node_list_has(&n->retention.absent, node);
    }
    return count;
}

/* A peer that copies the volume is waited for as long as there is space: else its copy would be too
 * old when it is complete. */
static void consider(struct lazy *l, struct neighbour *n, bool exceeds)
{
    struct node_list *absent = &l->retention.absent;
    uint32_t all, excusing = peers_excusing(l, n->node, &all);
    bool given_up = excusing || node_list_has(&journal_omitted(l->journal)->absent, n->node);
    if ((!is_silent(l, n) && !n->known) || (copies(l, n) && !l->space.since_ns))
        return;
    if (is_in_step(l, n) || (!exceeds && !given_up))
        return;
    absent->nodes[absent->count++] = n->node;
    n->retention.excused = exceeds || excusing == all;
    if (n->retention.excused && !node_list_has(&journal_omitted(l->journal)->absent, n->node) &&
        !n->retention.told)
        tell(&l->group,
             "the updates for node %u take too much space, and are no longer kept: it will need a "
             "state transfer, and its own changes are merged then",
             n->node);
    n->retention.told |= n->retention.excused;
}

/* RT8. The peer is away or has chosen another donor. If it asks again, it gets a new snapshot. */
static void withdraw_unused_snapshots(struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        uint32_t node = l->neighbours[i].node;
        if (repair_offers(l->repair, node) &&
            repair_unused_ns(l->repair, node) > 2 * l->timing.failover)
            repair_withdraw(l->repair, node);
    }
}

void retention_tick(struct lazy *l)
{
    struct retention *r = &l->retention;
    bool all_in_step = true;
    r->absent.count = 0;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        struct neighbour *n = &l->neighbours[i];
        n->retention.excused = false;
        n->retention.told &= !is_in_step(l, n);
        all_in_step &= is_in_step(l, n);
    }
    if (all_in_step || rebuild_isolates(l))
        return;
    bool exceeds = exceeds_bound(l);
    if (exceeds || l->space.since_ns)
        withdraw_unused_snapshots(l);
    for (uint32_t i = 0; i < l->neighbour_count && retention_is_bounded(l); i++)
        consider(l, &l->neighbours[i], exceeds);
}

void retention_scope(const struct lazy *l, struct journal_floor *floor)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (!n->retention.excused && (is_in_step(l, n) || copies(l, n)))
            floor->present.nodes[floor->present.count++] = n->node;
        if (!n->retention.excused)
            continue;
        floor->absent.nodes[floor->absent.count++] = n->node;
        if (floor->absent_time < n->retention.time)
            floor->absent_time = n->retention.time;
    }
    floor->given_time = l->retention.given_time;
    floor->among = !floor->absent.count     ? AMONG_ALL
                   : has_majority(l, votes) ? AMONG_MAJORITY
                                            : AMONG_MINORITY;
}

uint64_t retention_time(const struct lazy *l)
{
    /* A minority cannot finish a ballot, and OM1 lets a mere order come late. */
    return has_majority(l, votes) ? decide_floor(l, l->durable_time)
                                  : decide_floor_of_changes(l, l->durable_time);
}

/* --- parted replicas: RT4 --- */

struct retention_report retention_report(const struct lazy *l, const struct neighbour *to)
{
    const struct omitted *omitted = journal_omitted(l->journal);
    return (struct retention_report){.present = true,
                                     .parted = to && to->retention.cannot_follow,
                                     .majority = has_majority(l, has_this_state),
                                     .abstains = abstains(l),
                                     .time = retention_time(l),
                                     .decided = journal_decided(l->journal),
                                     .guest = l->retention.guest,
                                     .omitted = omitted->clock,
                                     .unbased = omitted->unbased,
                                     .absent = l->retention.absent};
}

struct party {
    uint32_t node;
    const struct past *has;
    const struct retention_report *report;
};

#define MERITS 6u

/* The reasons why `a` should keep its state, the weightiest first. */
static void merits_of(const struct party *a, const struct party *b, bool out[MERITS])
{
    out[0] = past_covers(a->has, b->has); /* the other has nothing to salvage */
    out[1] = a->report->decided > b->report->decided;
    out[2] = !past_covers(b->has, &a->report->unbased); /* it has no base to salvage with */
    out[3] = a->report->majority;
    out[4] = !past_covers(b->has, &a->report->omitted); /* it has probably more to salvage */
    out[5] = a->node < b->node;
}

static bool yields(const struct party *self, const struct party *peer)
{
    bool mine[MERITS], theirs[MERITS];
    uint32_t i = 0;
    merits_of(self, peer, mine);
    merits_of(peer, self, theirs);
    INVARIANT(mine[MERITS - 1] != theirs[MERITS - 1]);
    while (mine[i] == theirs[i])
        i++;
    return theirs[i];
}

/* RT6 */
static bool knows_its_side(const struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        if (!l->neighbours[i].known && !is_silent(l, &l->neighbours[i]))
            return has_majority(l, has_this_state);
    return true;
}

/* RT5 */
static void choose_guest(struct lazy *l)
{
    struct retention *r = &l->retention;
    const struct neighbour *guest = neighbour_find(l, r->guest);
    if (guest && guest->rebuilding && !is_silent(l, guest))
        return;
    r->guest = 0;
    for (uint32_t i = 0; i < l->neighbour_count && !r->guest; i++)
        if (l->neighbours[i].rebuilding && !is_silent(l, &l->neighbours[i]))
            r->guest = l->neighbours[i].node;
    if (r->guest)
        gossip_tell(l, r->guest, false);
}

void retention_heard(struct lazy *l, struct neighbour *n, const struct have *have, bool echoes)
{
    struct retention_peer *peer = &n->retention;
    const struct retention_report *report = &have->retention;
    const struct past *past = journal_past(l->journal);
    bool followed = !peer->cannot_follow;
    peer->abstains = report->abstains;
    peer->time = report->time;
    peer->absent = report->absent;
    peer->guest = report->guest;
    peer->refuses = !past_covers(past, &report->omitted);
    if (!l->serves || l->broken || rebuild_isolates(l))
        return;
    choose_guest(l);
    peer->cannot_follow = n->whole && (peer->refused || peer->refuses);
    peer->parted = peer->cannot_follow || (n->whole && report->parted && echoes);
    peer->excused &= !is_in_step(l, n) && (!copies(l, n) || l->space.since_ns);
    if (!peer->parted || !report->present || l->leaves || l->retention.guest ||
        (report->guest && report->guest != l->group.net->self))
        return;
    const struct retention_report own = retention_report(l, n);
    if (yields(&(struct party){l->group.net->self, past, &own},
               &(struct party){n->node, &n->has, report}) &&
        knows_its_side(l))
        rebuild_yield(l, n);
    else if (followed && peer->cannot_follow)
        gossip_tell(l, n->node, false);
}

void retention_refused(struct lazy *l, struct neighbour *n)
{
    n->retention.refused = n->retention.cannot_follow = n->retention.parted = true;
    gossip_tell(l, n->node, true);
}
