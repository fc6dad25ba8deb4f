/* SPDX-License-Identifier: MIT
 *
 * census.c: a pass over chunk records. It counts the copies that are missing, and its end replaces
 * the planner's queues. See repair.h.
 *
 * The first of a reign reads all records, as does one after a change of `replicas`. The others read
 * the ledger's suspects and the chunks of the disks that have changed; the rest are whole (LG2).
 *
 * When the disks change, a census follows at once and runs quickly. Others take one step in a tick,
 * and pause between them.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/chunk/private.h"

#define SECOND          UINT64_C(1000000000)
#define PAUSE_DOUBLINGS 7u

void census_again(struct chunk_keeper *k, bool urgent)
{
    struct chunk_census *c = &k->repair.census;
    c->due = true;
    if (!urgent)
        return;
    c->urgent = true;
    c->current = false;
    c->idle = 0;
}

void census_anew(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    ledger_clear(k);
    c->scan = (struct record_scan){0};
    for (uint32_t rank = 0; rank < RANKS; rank++)
        c->found[rank].count = 0;
    census_again(k, true);
}

void census_now(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    c->due = true;
    c->next_ns = c->idle = 0;
}

void census_resize(struct chunk_keeper *k, uint64_t chunk, int64_t bytes)
{
    struct chunk_census *c = &k->repair.census;
    INVARIANT(chunk != 0);
    if (!c->upto.time) /* none has ended in this reign */
        return;
    c->counted.bytes += (uint64_t)bytes;
    store_set_chunk_bytes(k->options.store, c->counted.bytes);
}

static uint64_t successes(const struct chunk_keeper *k)
{
    return k->status.repaired + k->status.moved;
}

static uint64_t changes(const struct chunk_keeper *k)
{
    const struct chunk_status *s = &k->status;
    return s->migrated + s->compacted + s->collected + s->transcoded + s->loans + successes(k);
}

static void begin(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    c->scan = (struct record_scan){.runs = true};
    c->hurries = c->urgent;
    c->all = c->all_due || !k->repair.ledger.complete;
    c->due = c->urgent = c->all_due = false;
    c->began_ns = keeper_now(k);
    c->changes = changes(k);
    c->counting = (struct chunk_counts){.chunks = c->counting.chunks,
                                        .bytes = c->counting.bytes,
                                        .coded_bytes = c->counting.coded_bytes,
                                        .origin_bytes = c->counting.origin_bytes,
                                        .s3_bytes = c->counting.s3_bytes};
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        k->client.peers[i].reviewed = k->client.peers[i].changed;
        k->client.peers[i].changed = false;
    }
}

static void count_unreadable(struct chunk_counts *n, uint64_t ino)
{
    uint32_t at = 0;
    n->unreadable++;
    while (at < n->file_count && n->files[at] != ino)
        at++;
    if (at == n->file_count && at < CHUNK_FILES_TOLD)
        n->files[n->file_count++] = ino;
}

static uint64_t copy_bytes(const struct chunk_record *record)
{
    return (uint64_t)chunk_copy_pages(record) * PAGE_BYTES;
}

static void count_health(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct chunk_counts *n = &k->repair.census.counting;
    struct health health = health_of(k, record, 0);
    uint32_t readable = bits_in(health.readable);
    uint32_t wanted = health_wanted(k, record), missing = readable < wanted ? wanted - readable : 0;
    bool reads = readable >= health_needed(record);
    uint32_t spare = bits_in(health.readable & ~health.counted);
    uint32_t misplaced = spare < health.lacking ? spare : health.lacking;
    uint32_t apart = bits_in(health.readable & health.counted), needed = health_needed(record);
    uint32_t fatal = apart > needed ? apart - needed + 1 : 1;
    if (reads && (!n->fatal_failures || fatal < n->fatal_failures))
        n->fatal_failures = fatal;
    n->missing += missing;
    n->missing_bytes += missing * copy_bytes(record);
    n->misplaced += misplaced;
    n->misplaced_bytes += misplaced * copy_bytes(record);
    n->damaged += bits_in(health.damaged);
    if (!reads)
        count_unreadable(n, record->ino);
    if (planner_offer(k, record, k->repair.census.found) || !health.lacking || !reads)
        return;
    if (bits_in(health.counted) == record->copy_count && placement_awaits(k, record))
        n->awaiting++;
    else
        n->unplaceable++;
}

static bool count(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct chunk_counts *n = ctx;
    bool lacks = health_judges(record) && !health_is_whole(k, record);
    bool lost = !health_judges(record) && health_is_unreadable(k, record);
    k->status.reviewed++;
    if (!k->repair.ledger.complete)
        ledger_enter(k, record);
    if (lacks || lost) /* LG2 */
        id_set_add(&k->repair.ledger.suspects, record->id);
    else
        id_set_remove(&k->repair.ledger.suspects, record->id);
    if (lacks)
        count_health(k, record);
    if (record->encoding == CHUNK_IN_S3)
        cold_note_store(k->cold, record->store);
    n->lost_objects += record->object_lost;
    if (lost)
        count_unreadable(n, record->ino);
    return true;
}

/* Salvage mostly fails, so it is tried once after each change of the disks. */
static bool hand_over_queues(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    bool found = false;
    INVARIANT(!c->found[RANK_BALANCE].ids); /* only whole chunks move for that */
    for (uint32_t rank = 0; rank < RANK_BALANCE; rank++) {
        struct chunk_ids *queue = &k->repair.queue[rank], old = c->found[rank];
        if (rank != RANK_SALVAGE || c->hurries) {
            found |= old.count > 0;
            old = *queue;
            *queue = c->found[rank];
        }
        free(old.ids);
        c->found[rank] = (struct chunk_ids){0};
    }
    return found;
}

static void tell(const struct chunk_keeper *k, const struct chunk_counts *was,
                 const struct chunk_counts *is)
{
    if (is->unplaceable && !was->unplaceable)
        keeper_say(k,
                   "%" PRIu64
                   " chunks need a new replica, and no disk in another failure domain has space",
                   is->unplaceable);
    if (was->missing && !is->missing && k->status.repaired)
        keeper_say(k, "every chunk has all its replicas");
}

static void finish(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    uint64_t now = keeper_now(k);
    k->repair.ledger.complete = true;
    bool found = hand_over_queues(k);
    tell(k, &c->counted, &c->counting);
    if (!c->counting.unreadable)
        search_end(k);
    else if (c->hurries || c->counting.unreadable > c->counted.unreadable)
        search_again(k);
    if (!c->counting.missing && !c->counting.unreadable)
        collect_spared(k);
    c->counted = c->counting;
    store_set_chunk_bytes(k->options.store, c->counted.bytes);
    c->current = !c->urgent;
    c->upto = store_last_stamp(k->options.store);
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        k->client.peers[i].counted = k->client.peers[i].counting;
    c->due |= found || c->counted.unplaceable || c->counted.awaiting;
    if (successes(k) != c->successes || changes(k) != c->changes)
        c->idle = 0;
    else if (c->idle < PAUSE_DOUBLINGS && c->due && !k->repair.running)
        c->idle++;
    c->successes = successes(k);
    c->next_ns = now + (now - c->began_ns) + (k->options.failover_ns / 4 << c->idle);
}

static bool is_reviewed(const struct chunk_peer *peer)
{
    return peer->reviewed;
}

/* True: that was the last. */
static bool step(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    const struct record_choice choice = {is_reviewed, &k->repair.ledger.suspects};
    return c->all ? record_scan_step(k, &c->scan, count, &c->counting)
                  : record_choice_step(k, &c->scan, choice, count, &c->counting);
}

/* The first answers of the servers come before the first census. */
bool census_advance(struct chunk_keeper *k, bool ticks)
{
    struct chunk_census *c = &k->repair.census;
    INVARIANT(k->copies > 0);
    if (ticks && !c->scan.runs && keeper_now(k) >= k->probed_ns) {
        bool changed = changes(k) != c->changes;
        if (changed && c->idle)
            census_now(k);
        if (c->urgent || (keeper_now(k) >= c->next_ns && (c->due || changed)))
            begin(k);
    }
    bool hurries = c->hurries || c->urgent;
    if (c->scan.runs && (ticks || hurries) && step(k))
        finish(k);
    return c->scan.runs && hurries;
}

void census_end(struct chunk_keeper *k)
{
    struct chunk_census *c = &k->repair.census;
    for (uint32_t rank = 0; rank < RANKS; rank++)
        free(c->found[rank].ids);
    ledger_clear(k);
    memset(c, 0, sizeof *c);
}

/* --- the overview --- */

static uint64_t wait_for_disks(const struct chunk_keeper *k)
{
    uint64_t longest = 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        uint64_t away = peer->away_ns ? keeper_now(k) - peer->away_ns : 0;
        bool awaited = peer->eligible && k->repair.census.counted.awaiting;
        if (peer->reach != DISK_AWAY || (!peer->counted.copies && !awaited))
            continue;
        if (!k->replace_ns)
            return UINT64_MAX;
        if (away < k->replace_ns && k->replace_ns - away > longest)
            longest = k->replace_ns - away;
    }
    return longest;
}

static uint64_t time_left(const struct chunk_overview *o)
{
    uint64_t bytes = o->counts.missing_bytes + o->counts.misplaced_bytes;
    if (!bytes)
        return 0;
    if (!o->rate || o->wait_ns == UINT64_MAX || o->counts.unplaceable || o->counts.unreadable)
        return UINT64_MAX;
    return o->wait_ns + (bytes / o->rate + 1) * SECOND;
}

bool chunk_keeper_overview(const struct chunk_keeper *k, struct chunk_overview *out)
{
    const struct chunk_census *c = &k->repair.census;
    if (!k->copies || k->options.owner->reign(k->options.ctx) != k->reign)
        return false;
    *out = (struct chunk_overview){.current = c->current && keeper_is_stable(k, c->upto),
                                   .counted = c->current,
                                   .counts = c->counted,
                                   .clones = k->repair.running + cold_rebuilds(k->cold),
                                   .balances = k->repair.balancer.balances,
                                   .holds = k->holds,
                                   .searches = search_is_pending(k),
                                   .rate = k->repair.rate,
                                   .wait_ns = wait_for_disks(k),
                                   .disks = k->client.peers,
                                   .disk_count = k->client.peer_count,
                                   .s3_failure = cold_store_failure(k->cold),
                                   .cold_obstacle = cold_obstacle(k->cold)};
    out->left_ns = time_left(out);
    return true;
}
