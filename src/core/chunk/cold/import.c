/* SPDX-License-Identifier: MIT
 *
 * import.c: passes over the records, which give each chunk that is still in the origin to a job of
 * transcode.c. The invariants are in ../origin.h.
 */
#include "core/chunk/cold/private.h"

static bool take_next(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    if (record->encoding != CHUNK_IN_ORIGIN || !record->length || keeper_uses(k, record->id))
        return true;
    *(struct chunk_record *)ctx = *record;
    return false;
}

static bool may_go_on(const struct cold *cold)
{
    const struct chunk_keeper *k = cold->k;
    return k->repair.census.counting.origin_bytes && k->origin.keeps && k->copies &&
           keeper_acts(k) && cold_jobs(cold) < COOLING_JOBS &&
           keeper_now(k) >= cold->import.next_ns && keeper_now(k) >= cold->cooling.write.until_ns;
}

/* A cold chunk gets its encoding at once, so it needs no space for replicas. */
static void begin(struct cold *cold, const struct chunk_record *record)
{
    static const struct cold_policy replicated = {.kind = COLD_NONE};
    const struct cold_policy *policy =
        cooling_is_young(cold, record->id) ? &replicated : &cold->policy;
    INVARIANT(!record->copy_count && !record->object); /* OG2: its commit dooms nothing */
    if (transcode_begin(cold, record, policy) == COLD_NO_PLACE)
        cooling_note(cold, record->id, TRANSCODE_UNWRITABLE);
}

void import_note(const struct transcode *job, enum import_obstacle obstacle)
{
    if (job->from.encoding == CHUNK_IN_ORIGIN)
        job->cold->import.obstacle = obstacle;
}

enum import_obstacle chunk_keeper_import_obstacle(const struct chunk_keeper *k)
{
    return k->repair.census.counting.origin_bytes ? k->cold->import.obstacle : IMPORT_UNOBSTRUCTED;
}

void import_advance(struct cold *cold)
{
    struct chunk_keeper *k = cold->k;
    for (uint32_t i = 0; i < COOLING_JOBS && may_go_on(cold); i++) {
        struct chunk_record record = {.id = 0};
        cold->import.scan.runs = true;
        if (record_scan_step(k, &cold->import.scan, take_next, &record))
            cold->import.next_ns = keeper_now(k) + k->options.failover_ns;
        if (record.id)
            begin(cold, &record);
    }
}
