/* SPDX-License-Identifier: MIT
 *
 * keeper.c: the keeper's life and its reigns; see keeper.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/chunk/direct.h"
#include "core/chunk/private.h"

#define SECOND         UINT64_C(1000000000)
#define POLL_NS        UINT64_C(2000000)
#define DISK_SHARE     16u
#define THROTTLED_FROM (32u << 10) /* bytes of a change: a database's small ones do not wait */

struct chunk_limits chunk_limits_default(void)
{
    return (struct chunk_limits){.chunk_pages = CHUNK_PAGES_MAX,
                                 .append_pages = CHUNK_IO_PAGES - 1,
                                 .first_block = 1,
                                 .backlog_bytes = UINT64_C(64) << 20,
                                 .rest_ns = 60 * SECOND,
                                 .small_pages = 256,
                                 .inventory_ns = 86400 * SECOND,
                                 .scrub_ns = 86400 * SECOND * 30,
                                 .scrub_slices = 30 * 24,
                                 .direct_bytes = 64u << 10,
                                 .marker_ns = 600 * SECOND};
}

/* --- for the parts --- */

bool keeper_acts(const struct chunk_keeper *k)
{
    const struct chunk_keeper_options *o = &k->options;
    return k->reign && o->owner->reign(o->ctx) == k->reign && o->owner->may_commit(o->ctx);
}

bool keeper_is_stable(const struct chunk_keeper *k, struct stamp stamp)
{
    return stamp_compare(stamp, k->options.owner->stable(k->options.ctx)) <= 0;
}

void keeper_wake(struct chunk_keeper *k)
{
    k->options.env->ops->timer_start(k->options.env, &k->timer, 0);
}

struct chunk_writes keeper_writes(struct chunk_keeper *k)
{
    arena_reset(&k->arena);
    return (struct chunk_writes){.arena = &k->arena};
}

bool keeper_has_rested(const struct chunk_keeper *k, struct stamp stamp)
{
    struct env *env = k->options.env;
    return stamp_wall_ns(stamp) + k->options.site.limits.rest_ns <= env->ops->wall_ns(env);
}

bool keeper_uses(const struct chunk_keeper *k, uint64_t chunk)
{
    return migrate_uses(k, chunk) || clones_use(k, chunk) || cold_uses(k->cold, chunk) ||
           loans_use(k, chunk);
}

enum err keeper_commit_new(struct chunk_keeper *k, struct chunk_record *record)
{
    struct chunk_writes writes = keeper_writes(k);
    struct object_key head = chunk_key(CHUNK_HEAD_INO, 0);
    struct object_version there;
    INVARIANT(record->id && record->copy_count && !record->live);
    record->open = true;
    for (uint32_t i = 0; i < record->copy_count; i++)
        record->copies[i].id = record->id;
    chunk_writes_record(&writes, NULL, record);
    issued_note(k, &writes, record->id);
    if (store_get(k->options.store, head, STAMP_MAX, &there) != OK || !there.present)
        chunk_writes_put(&writes, head, bytes_from(""));
    return k->options.owner->commit(k->options.ctx, &writes.set);
}

enum err keeper_commit_record(struct chunk_keeper *k, const struct chunk_record *before,
                              const struct chunk_record *after)
{
    struct chunk_writes writes = keeper_writes(k);
    chunk_writes_record(&writes, before, after);
    if (before->encoding != after->encoding || before->object != after->object)
        issued_claim(k, &writes, before);
    for (uint32_t i = 0; i < after->copy_count; i++)
        if (after->copies[i].pending && !health_bit(before, &after->copies[i])) /* Q1, Q6 */
            issued_note(k, &writes, after->copies[i].id);
    enum err err = k->options.owner->commit(k->options.ctx, &writes.set);
    for (uint32_t i = 0; err == OK && i < before->copy_count; i++)
        if (!health_bit(after, &before->copies[i]))
            collect_doom(k, &before->copies[i], before->id);
    return err;
}

void keeper_say(const struct chunk_keeper *k, const char *format, ...)
{
    char line[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    k->options.owner->say(k->options.ctx, line);
}

/* --- time --- */

/* K3: nothing that was begun in one reign goes on in another. */
void keeper_follow_reign(struct chunk_keeper *k)
{
    uint64_t reign = k->options.owner->reign(k->options.ctx);
    if (reign == k->reign)
        return;
    returning_follow(k, false);
    migrate_give_up(k);
    defrag_end(k);
    loans_end(k);
    cold_end(k->cold);
    planner_end(k);
    collect_end(k);
    placement_end(k);
    queue_clear(&k->queue);
    k->reign = reign;
    k->first_id = 0;
}

static void advance(struct env_timer *timer)
{
    struct chunk_keeper *k = OWNER(timer, struct chunk_keeper, timer);
    bool waits = keeper_acts(k) && migrate_advance(k);
    waits |= keeper_acts(k) && returning_advance(k);
    waits |= keeper_acts(k) && loans_advance(k);
    waits |= keeper_acts(k) && cold_advance(k->cold);
    if ((keeper_acts(k) && planner_advance(k)) || waits)
        k->options.env->ops->timer_start(k->options.env, &k->timer, POLL_NS);
}

static void fit_backlog(struct chunk_keeper *k)
{
    struct env_space disk;
    uint64_t bytes = k->options.site.limits.backlog_bytes;
    store_left(k->options.store, &disk);
    if (disk.total && disk.total / DISK_SHARE < bytes)
        bytes = disk.total / DISK_SHARE;
    k->backlog_pages = bytes / PAGE_BYTES + 1;
}

void chunk_keeper_tick(struct chunk_keeper *k)
{
    keeper_follow_reign(k);
    chunk_client_tick(&k->client);
    chunk_client_tick(&k->origin.client);
    chunk_reader_tick(&k->reader);
    if (!k->reign)
        return;
    placement_tick(k);
    loans_tick(k);
    if (!k->copies && !store_has_chunks(k->options.store))
        return;
    fit_backlog(k);
    if (!keeper_acts(k))
        return;
    queue_sweep(k);
    returning_tick(k);
    planner_tick(k);
    advance(&k->timer);
    collect_tick(k);
    defrag_tick(k);
    cold_tick(k->cold);
}

/* --- what the replica manager tells and asks --- */

void chunk_keeper_answered(struct chunk_keeper *k, uint32_t from, const struct message *message)
{
    keeper_follow_reign(k);
    chunk_client_answered(&k->client, from, message);
}

void chunk_keeper_asked(struct chunk_keeper *k, uint32_t from, const struct message *message)
{
    keeper_follow_reign(k);
    loans_asked(k, from, message);
}

void chunk_keeper_lost(struct chunk_keeper *k, uint32_t node)
{
    chunk_client_lost(&k->client, node);
}

void chunk_keeper_interrupt(struct chunk_keeper *k)
{
    chunk_reader_interrupt(&k->reader);
}

bool chunk_keeper_busy(const struct chunk_keeper *k)
{
    bool reads = !LIST_EMPTY(&k->reader.fetches);
    for (uint32_t i = 0; i < JOBS; i++)
        reads |= k->jobs[i].state == JOB_READING;
    return reads;
}

void chunk_keeper_note(struct chunk_keeper *k, const struct write_set *writes)
{
    if (!k || !keeper_fills(k))
        return;
    uint64_t before = k->queue.backlog;
    for (size_t i = 0; i < writes->count; i++) {
        const struct write *write = &writes->items[i];
        if (write->key.kind == OBJECT_BLOCK && write->action == WRITE_PAGES)
            queue_note(k, write);
        else if (write->key.kind == OBJECT_BLOCK && write->action == WRITE_PUNCH) /* or direct */
            defrag_note(k, write->key.ino, write->key.sub * BLOCK_PAGES + write->first_page);
        else if (object_is_snapshot(&write->key))
            queue_note_snapshot(&k->queue, write);
    }
    if (before < k->backlog_pages && k->queue.backlog >= k->backlog_pages)
        keeper_wake(k);
}

enum store_space chunk_keeper_space(const struct chunk_keeper *k, enum store_space space,
                                    uint64_t bytes)
{
    if (!k || !k->copies || k->unplaced || !k->queue.count)
        return space;
    if (space != SPACE_THERE)
        return SPACE_AWAITED;
    /* A migration that does not get on holds nobody up: the log takes the data. */
    bool moves = k->progress_ns && keeper_now(k) - k->progress_ns < k->options.failover_ns;
    bool behind = k->queue.backlog + migrate_backlog(k) > 2 * k->backlog_pages;
    return moves && behind && bytes >= THROTTLED_FROM ? SPACE_AWAITED : SPACE_THERE;
}

void chunk_keeper_left(struct chunk_keeper *k, struct env_space *space)
{
    if (!k || !keeper_fills(k))
        return;
    struct env_space chunks = placement_space(k);
    uint64_t backlog = (k->queue.backlog + migrate_backlog(k)) * PAGE_BYTES;
    chunks.available -= backlog < chunks.available ? backlog : chunks.available;
    if (chunks.total > space->total)
        space->total = chunks.total;
    /* Every byte passes through the log, and stays there if no chunk can be placed. */
    if (space->available && chunks.available > space->available)
        space->available = chunks.available;
    store_cap_space(k->options.store, space);
}

void chunk_keeper_status(const struct chunk_keeper *k, struct chunk_status *out)
{
    *out = k->status;
    out->files = k->queue.count;
    out->jobs = cold_jobs(k->cold) + k->loans.count;
    for (uint32_t i = 0; i < JOBS; i++)
        out->jobs += k->jobs[i].state != JOB_FREE;
}

/* --- making and ending --- */

static bool leads(void *ctx)
{
    const struct chunk_keeper *k = ctx;
    return k->options.owner->reign(k->options.ctx) != 0;
}

static void say(void *ctx, const char *line)
{
    const struct chunk_keeper *k = ctx;
    k->options.owner->say(k->options.ctx, line);
}

static void report(void *ctx, uint64_t chunk, const struct chunk_copy *copy, enum err err)
{
    struct chunk_keeper *k = ctx;
    if (k->reign && audit_report(k, chunk, copy, err) && err == ERR_NOENT)
        keeper_disk(k, copy)->check_due = true; /* others may be missing, too */
}

static void store_failed(void *ctx, uint64_t chunk, const char *why)
{
    struct chunk_keeper *k = ctx;
    struct chunk_record record;
    if (k->reign && chunk_record_get(k->options.store, chunk, &record) == OK &&
        record.encoding == CHUNK_IN_S3)
        cold_store_failed(k->cold, record.store, why);
}

static void object_failed(void *ctx, struct chunk_name name)
{
    struct chunk_keeper *k = ctx;
    if (k->reign)
        cold_object_lost(k->cold, name);
}

/* The loss is marked, then counted, and then the search begins. */
static bool may_find(void *ctx, const struct chunk_record *record)
{
    const struct chunk_keeper *k = ctx;
    return k->reign && k->copies &&
           (!record->object_lost || !k->repair.census.current || search_is_pending(k));
}

struct chunk_keeper *chunk_keeper_new(const struct chunk_keeper_options *options)
{
    const struct chunk_limits *limits = &options->site.limits;
    struct chunk_keeper *k = zalloc(sizeof *k);
    INVARIANT(limits->chunk_pages >= BLOCK_PAGES && limits->chunk_pages <= CHUNK_PAGES_MAX);
    INVARIANT(limits->append_pages > 0 && limits->append_pages <= CHUNK_IO_PAGES);
    INVARIANT(!limits->scrub_ns ||
              (limits->scrub_slices && limits->scrub_slices <= limits->scrub_ns));
    k->options = *options;
    k->timer.fire = advance;
    k->cold = cold_new(k);
    arena_init(&k->arena);
    chunk_client_init(&k->client, options->env, options->net, store_identity(options->store)->uuid);
    origin_begin(k);
    k->reader = (struct chunk_reader){.client = &k->client,
                                      .origin = &k->origin,
                                      .buckets = options->site.buckets,
                                      .failover_ns = options->failover_ns,
                                      .leads = leads,
                                      .say = say,
                                      .report = report,
                                      .store_failed = store_failed,
                                      .object_failed = object_failed,
                                      .may_find = may_find,
                                      .ctx = k};
    store_set_chunk_reader(options->store, &k->reader);
    return k;
}

void chunk_keeper_free(struct chunk_keeper *k)
{
    k->options.env->ops->timer_stop(k->options.env, &k->timer);
    store_set_chunk_reader(k->options.store, NULL);
    chunk_reader_free(&k->reader);
    returning_free(k);
    migrate_free(k);
    defrag_end(k);
    loans_end(k);
    cold_free(k->cold);
    planner_end(k);
    collect_end(k);
    placement_end(k);
    queue_clear(&k->queue);
    chunk_client_free(&k->client);
    chunk_client_free(&k->origin.client);
    arena_free(&k->arena);
    free(k);
}
