/* SPDX-License-Identifier: MIT
 *
 * scrubber.c: has the servers verify every page of their copies; see repair.h. A requested scrub
 * also downloads all objects in S3. Providers charge for that, so the periodic one downloads one
 * object of each slice, and draws anew in each period.
 *
 * The periodic scrub needs no stored position. A hash of its id puts each chunk into one slice, and
 * the wall clock says whose turn it is, so a new primary goes on where the last one was.
 */
#include <stdlib.h>
#include <string.h>

#include "core/chunk/cold/read.h"
#include "core/chunk/private.h"

#define VERIFY_TRIES 3u

static void verify(struct scrub_slot *slot);

/* --- one copy --- */

static uint32_t next_pages(const struct scrub_slot *slot)
{
    uint32_t left = slot->pages - slot->done;
    return left < CHUNK_IO_PAGES - 1 ? left : CHUNK_IO_PAGES - 1;
}

static void fill_slots(struct chunk_keeper *k);

static void verified(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct scrub_slot *slot = OWNER(call, struct scrub_slot, call);
    struct chunk_keeper *k = slot->keeper;
    struct chunk_scrub periodic = {0};
    struct chunk_scrub *status = k->repair.scrubber.all ? &k->repair.scrubber.status : &periodic;
    bool final = err == ERR_NOENT || err == ERR_CORRUPT;
    if (err == OK) {
        status->bytes += (uint64_t)next_pages(slot) * PAGE_BYTES;
        slot->done += next_pages(slot);
        slot->tries = 0;
    }
    if (err == OK ? slot->done < slot->pages : !final && ++slot->tries < VERIFY_TRIES) {
        verify(slot);
        return;
    }
    if (err == OK)
        status->copies++;
    else if (final || (err == ERR_IO && answer->total))
        status->damaged += audit_report(k, slot->about.chunk, &slot->about.copy, err);
    else
        status->skipped++;
    slot->about.chunk = 0;
    fill_slots(k);
}

static void verify(struct scrub_slot *slot)
{
    struct chunk_keeper *k = slot->keeper;
    struct chunk_packet request = {.op = CHUNK_VERIFY,
                                   .disk = slot->about.copy.disk,
                                   .name = {slot->about.chunk, slot->about.copy.id},
                                   .page = slot->base + slot->done,
                                   .pages = next_pages(slot)};
    INVARIANT(request.pages > 0);
    slot->call = (struct chunk_call){.node = slot->about.copy.node,
                                     .timeout_ns = k->options.failover_ns << slot->tries,
                                     .done = verified};
    chunk_call(&k->client, &slot->call, &request);
}

/* --- one object --- */

static void verify_object(struct scrub_slot *slot);

static void object_failed(void *ctx, const struct chunk_copy *copy, enum err err, const char *why)
{
    struct scrub_slot *slot = ctx;
    (void)copy;
    slot->object.failure = err;
    if (err != ERR_NOENT && err != ERR_CORRUPT)
        cold_store_failed(slot->keeper->cold, slot->object.record.store, why);
}

static void end_object(struct scrub_slot *slot)
{
    cold_read_cancel(slot->object.read);
    free(slot->object.pages);
    slot->object = (struct scrub_object){0};
    slot->about.chunk = 0;
}

/* The census counts a lost object, so it adds nothing to `damaged`. */
static void object_verified(void *ctx, enum err err, const struct chunk_record *record)
{
    struct scrub_slot *slot = ctx;
    struct chunk_keeper *k = slot->keeper;
    struct chunk_scrub periodic = {0};
    struct chunk_scrub *status = k->repair.scrubber.all ? &k->repair.scrubber.status : &periodic;
    slot->object.read = NULL;
    if (err == OK) {
        status->bytes += (uint64_t)next_pages(slot) * PAGE_BYTES;
        slot->done += next_pages(slot);
    }
    if (err == OK && slot->done < slot->pages) {
        verify_object(slot);
        return;
    }
    if (err == OK)
        status->copies++;
    else if (slot->object.failure == ERR_NOENT || slot->object.failure == ERR_CORRUPT)
        cold_object_lost(k->cold, (struct chunk_name){record->id, record->object});
    else
        status->skipped++;
    end_object(slot);
    fill_slots(k);
}

static void verify_object(struct scrub_slot *slot)
{
    struct chunk_keeper *k = slot->keeper;
    struct scrub_object *object = &slot->object;
    if (!object->pages)
        object->pages = allocated(malloc((size_t)next_pages(slot) * PAGE_BYTES));
    const struct cold_request request = {.client = &k->client,
                                         .buckets = k->options.site.buckets,
                                         .offset = slot->done * PAGE_BYTES,
                                         .length = next_pages(slot) * PAGE_BYTES,
                                         .into = object->pages,
                                         .failed = object_failed,
                                         .done = object_verified,
                                         .ctx = slot};
    object->read = cold_read_begin(&request, &object->record);
}

/* --- the pass --- */

/* The copies that a record lists, or its object. */
static uint32_t places_of(const struct chunk_record *record)
{
    return record->encoding == CHUNK_IN_S3 ? 1 : record->copy_count;
}

/* The object with the lowest lot is the sample. */
static uint64_t lot_of(const struct scrubber *s, uint64_t chunk)
{
    return checksum64(&chunk, sizeof chunk, s->slice);
}

static bool take_record(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct scrubber *s = ctx;
    uint32_t slices = k->options.site.limits.scrub_slices;
    uint64_t hash = record->id * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    const bool has_object = record->encoding == CHUNK_IN_S3 && !record->object_lost;
    if ((!health_judges(record) && !has_object) || (!s->all && hash % slices != s->slice % slices))
        return true;
    if (has_object && !s->all) {
        if (!s->sample.id || lot_of(s, record->id) < lot_of(s, s->sample.id))
            s->sample = *record;
        return true;
    }
    s->record = *record;
    s->next = 0;
    return false;
}

/* False: there is none in this step. */
static bool next_copy(struct chunk_keeper *k, struct scrub_slot *slot)
{
    struct scrubber *s = &k->repair.scrubber;
    for (uint32_t steps = 0; steps < SCAN_STEP; steps++) {
        if (s->next == places_of(&s->record) && s->scan.runs)
            record_scan_step(k, &s->scan, take_record, s);
        if (s->next == places_of(&s->record) && !s->scan.runs && s->sample.id) {
            s->record = s->sample;
            s->sample.id = 0;
            s->next = 0;
        }
        if (s->next == places_of(&s->record))
            return false;
        const struct chunk_copy *copy = &s->record.copies[s->next++];
        if (s->record.encoding == CHUNK_IN_S3 && s->all && s->status.skipped &&
            cold_store_failure(k->cold)) {
            s->status.skipped++; /* each would wait for the store's timeout */
            continue;
        }
        if (s->record.encoding == CHUNK_IN_S3) {
            *slot = (struct scrub_slot){.keeper = k,
                                        .about.chunk = s->record.id,
                                        .pages = chunk_copy_pages(&s->record),
                                        .object.record = s->record};
            return true;
        }
        bool up = keeper_disk(k, copy)->reach == DISK_UP;
        if (up && !copy->pending && !copy->damaged) {
            *slot = (struct scrub_slot){.keeper = k,
                                        .about = {s->record.id, *copy},
                                        .base = chunk_copy_base(&s->record, s->next - 1),
                                        .pages = health_pages(&s->record)};
            return true;
        }
        if (s->all && !copy->pending)
            ++*(copy->damaged ? &s->status.damaged : &s->status.skipped);
    }
    return false;
}

/* The periodic scrub reads one copy at a time. */
static void fill_slots(struct chunk_keeper *k)
{
    struct scrubber *s = &k->repair.scrubber;
    for (uint32_t i = 0; i < (s->all ? SCRUB_SLOTS : 1); i++) {
        if (s->slots[i].about.chunk)
            continue;
        if (!next_copy(k, &s->slots[i]))
            return;
        if (s->slots[i].object.record.id)
            verify_object(&s->slots[i]);
        else
            verify(&s->slots[i]);
    }
}

static bool reads(const struct scrubber *s)
{
    bool busy = s->scan.runs || s->sample.id || s->next < places_of(&s->record);
    for (uint32_t i = 0; i < SCRUB_SLOTS; i++)
        busy |= s->slots[i].about.chunk != 0;
    return busy;
}

/* Slices that took longer than their time are caught up with, for one period at most. */
static void begin_slice(struct chunk_keeper *k)
{
    const struct chunk_limits *limits = &k->options.site.limits;
    struct scrubber *s = &k->repair.scrubber;
    struct env *env = k->options.env;
    uint64_t now = env->ops->wall_ns(env) / (limits->scrub_ns / limits->scrub_slices);
    INVARIANT(!reads(s));
    if (now == s->slice)
        return;
    s->slice = s->slice < now && now - s->slice <= limits->scrub_slices ? s->slice + 1 : now;
    s->scan = (struct record_scan){.runs = true};
}

/* A requested scrub ends with a census that follows its repairs. */
static void await_repairs(struct chunk_keeper *k)
{
    struct scrubber *s = &k->repair.scrubber;
    const struct chunk_census *census = &k->repair.census;
    if (k->repair.audit.count || !planner_rests(k, RANK_SALVAGE) || cold_is_listing(k->cold) ||
        search_is_pending(k))
        s->rested_ns = 0;
    else if (!s->rested_ns)
        s->rested_ns = keeper_now(k);
    else if (census->began_ns < s->rested_ns)
        census_now(k);
    else if (!census->scan.runs)
        s->all = s->status.running = false;
}

void scrubber_tick(struct chunk_keeper *k)
{
    struct scrubber *s = &k->repair.scrubber;
    if (!k->repair.census.current && !s->all)
        return;
    if (!reads(s) && s->all)
        await_repairs(k);
    else if (!reads(s) && k->options.site.limits.scrub_ns)
        begin_slice(k);
    fill_slots(k);
}

void scrubber_end(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < SCRUB_SLOTS; i++) {
        chunk_call_cancel(&k->client, &k->repair.scrubber.slots[i].call);
        end_object(&k->repair.scrubber.slots[i]);
    }
    memset(&k->repair.scrubber, 0, sizeof k->repair.scrubber);
}

bool chunk_keeper_scrub(struct chunk_keeper *k)
{
    struct scrubber *s = &k->repair.scrubber;
    if (!k->copies || !keeper_acts(k) || !k->repair.census.current)
        return false;
    if (s->all)
        return true;
    scrubber_end(k);
    cold_list_again(k->cold);
    if (k->search)
        search_again(k);
    s->all = s->scan.runs = true;
    s->status =
        (struct chunk_scrub){.id = k->options.owner->new_id(k->options.ctx), .running = true};
    return true;
}

struct chunk_scrub chunk_keeper_scrubbed(const struct chunk_keeper *k)
{
    return k->repair.scrubber.status;
}
