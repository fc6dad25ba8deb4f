/* SPDX-License-Identifier: MIT
 *
 * clone.c: gives a chunk one new copy; see repair.h. The data does not pass through the primary.
 *
 *     commit a pending copy -> that is stable -> the target pulls each piece -> commit it again
 *
 * Each piece may come from another source, so copies that are damaged in different places still
 * yield a whole one. A clone that ends early leaves a pending copy, which the next one drops.
 */
#include <inttypes.h>

#include "core/chunk/private.h"

#define MS         UINT64_C(1000000)
#define PULL_TRIES 4u /* of one piece that time out */

static uint64_t bytes_left(const struct clone *clone)
{
    return clone->verifies ? 0 : (uint64_t)(clone->pages - clone->done) * CHUNK_FRAME;
}

static void set_source(struct clone *clone, struct chunk_copy source)
{
    if (clone->source.node)
        keeper_disk(clone->keeper, &clone->source)->gives--;
    clone->source = source;
    if (source.node)
        keeper_disk(clone->keeper, &source)->gives++;
}

static void clone_free(struct clone *clone)
{
    struct chunk_keeper *k = clone->keeper;
    INVARIANT(clone->state != CLONE_FREE && k->repair.running > 0);
    chunk_call_cancel(&k->client, &clone->call);
    set_source(clone, (struct chunk_copy){0});
    keeper_disk(k, &clone->target)->pulls--;
    keeper_disk(k, &clone->target)->incoming -= bytes_left(clone);
    if (clone->replaces.node)
        keeper_disk(k, &clone->replaces)->sheds--;
    k->repair.running--;
    *clone = (struct clone){.state = CLONE_FREE};
    census_again(k, false);
}

static void fail(struct clone *clone, enum err err)
{
    keeper_say(clone->keeper, "chunk %016" PRIx64 " cannot be %s node %u: %s", clone->chunk,
               clone->verifies ? "verified on" : "copied to", clone->target.node, err_text(err));
    clone_free(clone);
}

int clone_source(struct chunk_keeper *k, const struct chunk_record *record, uint32_t refused)
{
    uint32_t sources = health_of(k, record, refused).sources;
    uint64_t least = UINT64_MAX;
    int best = -1;
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct chunk_copy *copy = &record->copies[i];
        uint64_t cost = (uint64_t)copy->damaged << 32 | keeper_disk(k, copy)->gives;
        if ((sources >> i & 1) && cost < least) {
            least = cost;
            best = (int)i;
        }
    }
    return best;
}

/* --- the pieces --- */

static uint32_t next_pages(const struct clone *clone)
{
    uint32_t left = clone->pages - clone->done;
    uint32_t most = clone->keeper->options.site.limits.append_pages;
    return left < most ? left : most;
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer);

static void ask(struct clone *clone)
{
    struct chunk_keeper *k = clone->keeper;
    struct chunk_record record;
    enum err err = chunk_record_get(k->options.store, clone->chunk, &record);
    INVARIANT(clone->state == CLONE_RUNNING && clone->done < clone->pages);
    set_source(clone, (struct chunk_copy){0});
    int source = err == OK ? clone_source(k, &record, clone->refused) : -1;
    if (source < 0) {
        fail(clone, err == OK ? ERR_CHUNK : err);
        return;
    }
    set_source(clone, clone->verifies ? clone->target : record.copies[source]);
    struct rate_limit *rate =
        clone->verifies || MUTANT(repair_ignores_rate) ? NULL : k->options.repair_rate;
    if (!rate_has_spare(rate, keeper_now(k))) {
        clone->state = CLONE_THROTTLED;
        return;
    }
    rate_spend(rate, (uint64_t)next_pages(clone) * CHUNK_FRAME, keeper_now(k));
    uint64_t wait_ns = k->options.failover_ns / 2 << clone->tries;
    struct chunk_packet request = {.op = clone->verifies ? CHUNK_VERIFY : CHUNK_PULL,
                                   .disk = clone->target.disk,
                                   .name = {clone->chunk, clone->target.id},
                                   .ino = record.ino,
                                   .page = clone->done,
                                   .pages = next_pages(clone),
                                   .source = clone->source,
                                   .wait_ms = (uint32_t)(wait_ns / MS) + 1};
    clone->call = (struct chunk_call){
        .node = clone->target.node, .timeout_ns = 2 * wait_ns, .done = answered};
    chunk_call(&k->client, &clone->call, &request);
}

static void piece_done(struct clone *clone)
{
    struct chunk_keeper *k = clone->keeper;
    uint64_t before = bytes_left(clone);
    clone->done += next_pages(clone);
    clone->tries = clone->refused = 0;
    keeper_disk(k, &clone->target)->incoming -= before - bytes_left(clone);
    k->status.cloned_bytes += (before - bytes_left(clone)) / CHUNK_FRAME * PAGE_BYTES;
    if (clone->done < clone->pages) {
        ask(clone);
        return;
    }
    clone->state = CLONE_DONE;
    keeper_wake(k);
}

/* A silent source is asked again only when there is no other. */
static void source_failed(struct clone *clone, enum err err)
{
    struct chunk_keeper *k = clone->keeper;
    struct chunk_record record;
    bool silent = err == ERR_TIMEOUT || err == ERR_AGAIN;
    if (chunk_record_get(k->options.store, clone->chunk, &record) != OK ||
        (silent && ++clone->tries == PULL_TRIES)) {
        fail(clone, err);
        return;
    }
    uint32_t refused = clone->refused | health_bit(&record, &clone->source);
    audit_report(k, clone->chunk, &clone->source, err);
    if (!silent || clone_source(k, &record, refused) >= 0)
        clone->refused = refused;
    ask(clone);
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct clone *clone = OWNER(call, struct clone, call);
    if (err == OK) {
        piece_done(clone);
    } else if (answer && answer->source_failed) {
        source_failed(clone, err);
    } else if (err == ERR_TIMEOUT && ++clone->tries < PULL_TRIES &&
               keeper_callee(clone->keeper, call)->reach == DISK_UP) {
        ask(clone);
    } else {
        if (!clone->verifies)
            placement_avoid(clone->keeper, call);
        else if (answer && answer->total)
            audit_report(clone->keeper, clone->chunk, &clone->target, err);
        fail(clone, err);
    }
}

/* --- the commits --- */

/* Q2. The copy that was to be replaced goes even if its disk has returned meanwhile. */
static void drop_others(const struct clone *clone, struct chunk_record *record)
{
    struct chunk_keeper *k = clone->keeper;
    struct health health = health_of(k, record, health_bit(record, &clone->replaces));
    if (health.lacking)
        health = health_of(k, record, 0);
    uint32_t fresh = health_bit(record, &clone->target);
    if (!health.lacking || MUTANT(chunk_drops_when_short))
        health_keep(record, health.counted | fresh);
}

static void finish(struct clone *clone)
{
    struct chunk_keeper *k = clone->keeper;
    struct chunk_record before, after;
    INVARIANT(clone->done == clone->pages);
    enum err err = chunk_record_get(k->options.store, clone->chunk, &before);
    uint32_t bit = err == OK ? health_bit(&before, &clone->target) : 0;
    if (!bit) {
        fail(clone, err == OK ? ERR_CONFLICT : err);
        return;
    }
    after = before;
    after.copies[__builtin_ctz(bit)].pending = false;
    drop_others(clone, &after);
    if (keeper_commit_record(k, &before, &after) != OK) {
        clone_free(clone);
        return;
    }
    bool moved = clone->verifies || clone->rank == RANK_MOVE || clone->rank == RANK_BALANCE;
    ++*(moved ? &k->status.moved : &k->status.repaired);
    clone_free(clone);
    if (health_of(k, &after, 0).lacking)
        planner_offer(k, &after, k->repair.queue);
}

/* The record without the pending copies of earlier clones, and with this one's. */
static struct chunk_record with_target(struct clone *clone, const struct chunk_record *record)
{
    struct chunk_keeper *k = clone->keeper;
    struct chunk_record after = *record;
    struct health health = health_of(k, record, 0);
    uint32_t dropped = health.pending;
    if (!dropped && record->copy_count == CHUNK_COPIES_MAX && !clone->verifies) { /* Q2 */
        uint32_t others = ((1u << CHUNK_COPIES_MAX) - 1) & ~health.counted;
        others = others & ~health.readable ? others & ~health.readable : others;
        dropped = others & -others;
    }
    if (MUTANT(chunk_drops_while_pending) && !clone->verifies)
        dropped |= health_bit(record, &clone->replaces);
    health_keep(&after, ~dropped);
    if (!clone->verifies && after.copy_count < CHUNK_COPIES_MAX) {
        clone->target.id = k->options.owner->new_id(k->options.ctx);
        after.copies[after.copy_count++] = clone->target;
    }
    return after;
}

void clone_begin(struct chunk_keeper *k, const struct chunk_record *record,
                 const struct clone *plan)
{
    struct clone *clone = k->repair.clones;
    INVARIANT(k->repair.running < CLONES && !clones_use(k, record->id)); /* Q6 */
    while (clone->state != CLONE_FREE)
        clone++;
    *clone = *plan;
    clone->keeper = k;
    clone->state = CLONE_PENDING;
    clone->chunk = record->id;
    clone->pages = health_pages(record);
    k->repair.running++;
    set_source(clone, record->copies[clone_source(k, record, 0)]);
    keeper_disk(k, &clone->target)->pulls++;
    keeper_disk(k, &clone->target)->incoming += bytes_left(clone);
    if (clone->replaces.node)
        keeper_disk(k, &clone->replaces)->sheds++;
    struct chunk_record after = with_target(clone, record);
    bool changes = !clone->verifies || after.copy_count != record->copy_count;
    if (!clone->target.id || (changes && keeper_commit_record(k, record, &after) != OK)) {
        clone_free(clone);
        return;
    }
    clone->allocated = store_last_stamp(k->options.store);
    if (clone->verifies && MUTANT(chunk_trims_unverified)) {
        clone->done = clone->pages;
        clone->state = CLONE_DONE;
    }
}

bool clones_advance(struct chunk_keeper *k)
{
    bool waits = false;
    for (uint32_t i = 0; i < CLONES && k->repair.running; i++) {
        struct clone *clone = &k->repair.clones[i];
        if (clone->state == CLONE_DONE && keeper_acts(k))
            finish(clone);
        if ((clone->state == CLONE_PENDING && keeper_is_stable(k, clone->allocated)) || /* Q1 */
            (clone->state == CLONE_THROTTLED &&
             rate_has_spare(k->options.repair_rate, keeper_now(k)))) {
            clone->state = CLONE_RUNNING;
            ask(clone);
        }
        waits |= clone->state == CLONE_PENDING || clone->state == CLONE_DONE;
    }
    return waits;
}

bool clones_use(const struct chunk_keeper *k, uint64_t chunk)
{
    for (uint32_t i = 0; i < CLONES && k->repair.running; i++)
        if (k->repair.clones[i].state != CLONE_FREE && k->repair.clones[i].chunk == chunk)
            return true;
    return false;
}

void clones_end(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < CLONES && k->repair.running; i++)
        if (k->repair.clones[i].state != CLONE_FREE)
            clone_free(&k->repair.clones[i]);
}
