/* SPDX-License-Identifier: MIT
 *
 * lost.c: marks the objects that their store has lost. See CC6 of cold.h.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/chunk/cold/private.h"

#define REPORTS_MOST (2 * SCAN_STEP)
#define MARKS_STEP   256u /* commits of one tick */

void cold_object_lost(struct cold *cold, struct chunk_name name)
{
    struct losses *l = &cold->objects.losses;
    INVARIANT(name.copy != 0);
    if (l->count == REPORTS_MOST)
        return;
    l->reports = grow(l->reports, l->count, &l->room, sizeof name);
    l->reports[l->count++] = name;
}

static enum err mark(struct cold *cold, struct chunk_name name)
{
    struct chunk_record before;
    if (chunk_record_get(cold->k->options.store, name.chunk, &before) != OK ||
        before.object != name.copy || before.object_lost)
        return OK;
    struct chunk_record after = before;
    INVARIANT(after.encoding == CHUNK_IN_S3);
    after.object_lost = true;
    cold_say(cold, "the object of chunk %016" PRIx64 " in s3(%s) is missing or damaged", after.id,
             after.store);
    census_again(cold->k, true);
    return keeper_commit_record(cold->k, &before, &after);
}

void losses_listing_begins(struct cold *cold)
{
    struct losses *l = &cold->objects.losses;
    INVARIANT(!l->scan.runs);
    l->present.count = 0;
    l->stored_before = store_last_stamp(cold->k->options.store).time;
    for (const struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++)
        if (job->state != TRANSCODE_FREE && job->id < l->stored_before)
            l->stored_before = job->id;
}

void losses_note_present(struct cold *cold, uint64_t chunk)
{
    struct chunk_ids *present = &cold->objects.losses.present;
    present->ids = grow(present->ids, present->count, &present->room, sizeof chunk);
    present->ids[present->count++] = chunk;
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

void losses_listing_ended(struct cold *cold)
{
    struct losses *l = &cold->objects.losses;
    INVARIANT(!cold->objects.listing.impl);
    if (l->present.count)
        qsort(l->present.ids, l->present.count, sizeof *l->present.ids, ascending);
    l->scan = (struct record_scan){.runs = true};
}

static bool compare(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    const struct objects *o = ctx;
    const struct chunk_ids *present = &o->losses.present;
    if (record->encoding != CHUNK_IN_S3 || record->object_lost ||
        record->object >= o->losses.stored_before || strcmp(record->store, o->listing.store) != 0)
        return true;
    if (!present->count ||
        !bsearch(&record->id, present->ids, present->count, sizeof record->id, ascending))
        cold_object_lost(k->cold, (struct chunk_name){record->id, record->object});
    return true;
}

void losses_tick(struct cold *cold)
{
    struct losses *l = &cold->objects.losses;
    if (l->scan.runs && !l->count)
        record_scan_step(cold->k, &l->scan, compare, &cold->objects);
    for (uint32_t i = 0; i < MARKS_STEP && l->count && keeper_acts(cold->k); i++, l->count--)
        if (mark(cold, l->reports[l->count - 1]) != OK)
            return;
}
