/* SPDX-License-Identifier: MIT
 *
 * planner.c: decides what a chunk needs, and which disk gets the new copy; see repair.h. A queue
 * has only ids: the plan is made again from the current record when a clone can begin.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"

#define SECOND       UINT64_C(1000000000)
#define QUEUE_MOST   (1u << 20) /* ids of one rank; the next census finds the others */
#define BALANCE_MOST 4096u
#define BALANCE_TO   (FULL / 20) /* a smaller difference in fullness moves nothing */
#define LOOKAHEAD    64u         /* chunks of a queue that may wait for busy disks */
#define TRIES_MOST   256u        /* plans in one turn of the loop */
#define PULLS_MOST   2u          /* of a disk: one writes while the other is on the wire */
#define GIVES_MOST   3u

enum verdict {
    NOTHING, /* is needed, or can be done */
    LATER,   /* the disks are busy */
    NOW,
};

static struct chunk_copy first_of(const struct chunk_record *record, uint32_t bits)
{
    return bits ? record->copies[__builtin_ctz(bits)] : (struct chunk_copy){0};
}

static enum verdict aim(struct clone *plan, const struct chunk_peer *peer, bool busy)
{
    plan->target = (struct chunk_copy){.node = peer->node, .disk = peer->disk, .pending = true};
    return busy ? LATER : NOW;
}

static enum verdict plan_copy(struct chunk_keeper *k, struct chunk_wish wish, struct clone *plan)
{
    wish.pulls_most = PULLS_MOST - 1;
    const struct chunk_peer *peer = placement_find(k, &wish);
    if (peer)
        return aim(plan, peer, false);
    wish.pulls_most = UINT32_MAX;
    peer = placement_find(k, &wish);
    return peer ? aim(plan, peer, true) : NOTHING;
}

/* The emptiest disk that may take this copy; NULL if the move would gain little. */
static const struct chunk_peer *better_disk(struct chunk_keeper *k, struct chunk_wish wish,
                                            uint32_t copy)
{
    const struct chunk_peer *from = keeper_disk(k, &wish.record->copies[copy]);
    wish.apart &= ~(1u << copy);
    wish.emptiest = true;
    wish.pulls_most = UINT32_MAX;
    const struct chunk_peer *to = placement_find(k, &wish);
    int64_t most = (int64_t)wish.bytes / 4 * 3; /* a smaller difference only changes its sign */
    bool gains = to && disk_fullness(from, 0) > disk_fullness(to, 0) + BALANCE_TO &&
                 disk_fullness(from, -most) > disk_fullness(to, most);
    return gains ? to : NULL;
}

/* From the fullest disk that has a better one. A disk sheds one copy at a time, because its size
 * tells of a move only after the deletion. */
static enum verdict plan_balance(struct chunk_keeper *k, struct chunk_wish wish, struct clone *plan)
{
    const struct chunk_peer *from = NULL, *to = NULL;
    for (uint32_t i = 0; i < wish.record->copy_count; i++) {
        const struct chunk_peer *peer = keeper_disk(k, &wish.record->copies[i]);
        bool fuller = !from || disk_fullness(peer, 0) > disk_fullness(from, 0);
        const struct chunk_peer *better =
            fuller && !peer->condition.read_only ? better_disk(k, wish, i) : NULL;
        if (better) {
            from = peer;
            to = better;
            plan->replaces = wish.record->copies[i];
        }
    }
    if (!from || !to)
        return NOTHING;
    plan->rank = RANK_BALANCE;
    return aim(plan, to, to->pulls >= PULLS_MOST || from->sheds || collect_frees(k, from));
}

static enum repair_rank rank_of(const struct chunk_keeper *k, const struct chunk_record *record,
                                const struct health *health)
{
    uint32_t readable = bits_in(health->readable), needed = health_needed(record);
    if (readable < needed)
        return RANK_SALVAGE;
    if (readable >= health_wanted(k, record))
        return RANK_MOVE;
    return (enum repair_rank)(MUTANT(chunk_repairs_in_order) ? 0 : readable - needed); /* Q5 */
}

/* The first fragment that has to go and finds a place; those that cannot be read come first. */
static enum verdict plan_fragment(struct chunk_keeper *k, struct chunk_wish wish,
                                  const struct health *health, struct clone *plan)
{
    const struct chunk_record *record = wish.record;
    enum verdict verdict = NOTHING;
    if (bits_in(health->sources) < health_needed(record))
        return NOTHING;
    for (int readable = 0; readable < 2; readable++) {
        uint32_t going = ~health->counted & (readable ? health->readable : ~health->readable);
        for (uint32_t i = 0; i < record->copy_count && verdict == NOTHING; i++) {
            if (!(going >> i & 1))
                continue;
            wish.apart = (health->counted | health->readable) & ~(1u << i);
            plan->replaces = record->copies[i];
            verdict = plan_copy(k, wish, plan);
        }
    }
    return verdict;
}

static enum verdict make_plan(struct chunk_keeper *k, const struct chunk_record *record,
                              struct clone *plan)
{
    struct health health = health_of(k, record, 0);
    uint32_t others = ((1u << record->copy_count) - 1) & ~health.counted;
    struct chunk_wish wish = {.bytes = (uint64_t)health_pages(record) * CHUNK_FRAME,
                              .record = record,
                              .apart = health.counted};
    *plan = (struct clone){.rank = rank_of(k, record, &health),
                           .replaces = first_of(record, others & ~health.pending)};
    if (record->encoding == CHUNK_CODED && health.lacking)
        return plan_fragment(k, wish, &health, plan);
    enum verdict verdict = health.lacking && health.sources ? plan_copy(k, wish, plan) : NOTHING;
    if (verdict != NOTHING)
        return verdict;
    if (health.pending || (others && !health.lacking)) { /* Q2 */
        plan->verifies = true;
        plan->target = first_of(record, health.readable & health.counted);
        return plan->target.node ? NOW : NOTHING;
    }
    bool whole = !health.lacking && health.readable == health.counted;
    return whole && k->repair.balancer.balances ? plan_balance(k, wish, plan) : NOTHING;
}

bool planner_offer(struct chunk_keeper *k, const struct chunk_record *record,
                   struct chunk_ids queues[RANKS])
{
    struct clone plan;
    if (clones_use(k, record->id) || cold_uses(k->cold, record->id))
        return true;
    if (make_plan(k, record, &plan) == NOTHING)
        return false;
    struct chunk_ids *queue = &queues[plan.rank];
    if (queue->count < (plan.rank == RANK_BALANCE ? BALANCE_MOST : QUEUE_MOST)) {
        queue->ids = grow(queue->ids, queue->count, &queue->room, sizeof *queue->ids);
        queue->ids[queue->count++] = record->id;
    }
    return true;
}

/* --- beginning clones --- */

/* Clients go first: while their data migrates, rebalancing has one clone. */
static bool may_begin(const struct chunk_keeper *k, uint32_t rank)
{
    bool yields = rank == RANK_BALANCE && k->repair.running && migrate_backlog(k);
    return k->repair.running < CLONES && !yields && keeper_acts(k);
}

/* A rebuild passes through the primary, so rebalancing waits until no other cold job runs. */
static enum verdict rebuild(struct chunk_keeper *k, const struct chunk_record *record,
                            const struct clone *plan)
{
    struct health health = health_of(k, record, 0);
    const struct rebuild wish = {.first = health_bit(record, &plan->replaces),
                                 .target = plan->target,
                                 .others = ~health.counted,
                                 .apart = health.counted | health.readable};
    const uint64_t fragments = health_needed(record) + 1; /* that are read, and written */
    if ((plan->rank == RANK_BALANCE && cold_jobs(k->cold)) ||
        !rate_has_spare(k->options.repair_rate, keeper_now(k)) ||
        cold_rebuild(k->cold, record, &wish) != COLD_STARTED)
        return LATER;
    rate_spend(k->options.repair_rate, fragments * health_pages(record) * CHUNK_FRAME,
               keeper_now(k));
    return NOW;
}

static enum verdict try_chunk(struct chunk_keeper *k, uint64_t chunk)
{
    struct chunk_record record;
    struct clone plan;
    if (keeper_uses(k, chunk) || chunk_record_get(k->options.store, chunk, &record) != OK ||
        !health_judges(&record))
        return NOTHING;
    enum verdict verdict = make_plan(k, &record, &plan);
    if (verdict != NOW)
        return verdict;
    if (record.encoding == CHUNK_CODED)
        return rebuild(k, &record, &plan);
    int source = clone_source(k, &record, 0);
    INVARIANT(source >= 0);
    if (keeper_disk(k, &record.copies[source])->gives >= GIVES_MOST)
        return LATER;
    clone_begin(k, &record, &plan);
    return NOW;
}

/* Q5: a rank begins when the more urgent ones are empty. True: there is more to try. */
static bool begin_clones(struct chunk_keeper *k)
{
    uint32_t tries = 0;
    for (uint32_t rank = 0; rank < RANKS; rank++) {
        struct chunk_ids *queue = &k->repair.queue[rank];
        for (uint32_t waiting = 0; waiting < queue->count && waiting < LOOKAHEAD;) {
            uint64_t *id = &queue->ids[queue->count - 1 - waiting];
            if (!may_begin(k, rank) || tries++ == TRIES_MOST)
                return tries > TRIES_MOST;
            if (try_chunk(k, *id) == LATER)
                waiting++;
            else
                *id = queue->ids[--queue->count];
        }
        if (queue->count)
            break;
    }
    return false;
}

bool planner_advance(struct chunk_keeper *k)
{
    if (!k->copies)
        return false;
    clones_advance(k);
    bool more = census_advance(k, false);
    more |= begin_clones(k);
    return clones_advance(k) || more;
}

bool planner_rests(const struct chunk_keeper *k, enum repair_rank upto)
{
    const struct chunk_repair *r = &k->repair;
    for (uint32_t rank = 0; rank <= (uint32_t)upto; rank++)
        if (r->queue[rank].count)
            return false;
    for (const struct clone *clone = r->clones; clone < r->clones + CLONES; clone++)
        if (clone->state != CLONE_FREE && clone->rank <= upto)
            return false;
    return !cold_rebuilds(k->cold);
}

/* A moving average over the times in which clones ran. */
static void measure(struct chunk_keeper *k)
{
    struct chunk_repair *r = &k->repair;
    uint64_t passed = keeper_now(k) - r->rate_ns, bytes = k->status.cloned_bytes - r->rate_bytes;
    if ((r->running || cold_rebuilds(k->cold)) && passed < SECOND / 2)
        return;
    if (bytes && r->rate_ns) {
        uint64_t rate = bytes * 1000 / (passed / (SECOND / 1000) + 1);
        r->rate = r->rate ? (3 * r->rate + rate) / 4 : rate;
    }
    r->rate_ns = keeper_now(k);
    r->rate_bytes = k->status.cloned_bytes;
}

void planner_tick(struct chunk_keeper *k)
{
    if (!k->copies) {
        clones_end(k);
        search_end(k);
        return;
    }
    measure(k);
    audit_tick(k);
    census_advance(k, true);
    balancer_tick(k);
    search_tick(k);
    scrubber_tick(k);
}

void planner_end(struct chunk_keeper *k)
{
    clones_end(k);
    census_end(k);
    k->repair.balancer = (struct balancer){0};
    audit_end(k);
    search_end(k);
    scrubber_end(k);
    for (uint32_t rank = 0; rank < RANKS; rank++)
        free(k->repair.queue[rank].ids);
    memset(k->repair.queue, 0, sizeof k->repair.queue);
}
