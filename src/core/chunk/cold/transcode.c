/* SPDX-License-Identifier: MIT
 *
 * transcode.c: the jobs that write a chunk in another encoding, or some of its fragments anew.
 *
 *     place, issue an id, read the chunk -> encode -> the id is stable -> write -> commit
 *
 * The reader reads every encoding, so any can become any other. See CC1 to CC3 of cold.h.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/chunk/cold/erasure.h"
#include "core/chunk/cold/private.h"

#define APPEND_TRIES 3u

static struct chunk_place place_of(const struct transcode *job, uint32_t page)
{
    return (struct chunk_place){job->cold->k->client.volume, job->to.id, page};
}

/* Replicas, and the object, share one image. */
static uint8_t *frames_of(const struct transcode *job, uint32_t copy)
{
    size_t before = job->to.encoding == CHUNK_CODED ? copy : 0;
    return job->buffer + before * chunk_copy_pages(&job->to) * CHUNK_FRAME;
}

/* --- the end of a job --- */

static void job_free(struct transcode *job)
{
    struct chunk_keeper *k = job->cold->k;
    for (uint32_t i = 0; i < job->to.copy_count; i++)
        chunk_call_cancel(&k->client, &job->outputs[i].call);
    bucket_cancel(k->options.site.buckets, &job->object);
    free(job->buffer);
    *job = (struct transcode){.state = TRANSCODE_FREE};
}

static void job_end(struct transcode *job, enum transcode_end end)
{
    if (!job->rebuilds)
        cooling_note(job->cold, job->to.id, end);
    census_again(job->cold->k, false);
    job_free(job);
}

/* No commit was tried, so nothing lists what it has written. */
static void job_discard(struct transcode *job, enum transcode_end end)
{
    INVARIANT(job->state >= TRANSCODE_WRITING);
    for (uint32_t i = 0; i < job->to.copy_count; i++)
        if (job->fresh >> i & 1)
            collect_doom(job->cold->k, &job->to.copies[i], job->to.id);
    cold_doom(job->cold, &job->to);
    job_end(job, end);
}

void transcode_give_up(struct cold *cold, bool forced)
{
    for (struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++) {
        if (job->state == TRANSCODE_READING && !forced)
            job->given_up = true;
        else if (job->state != TRANSCODE_FREE)
            job_free(job);
    }
}

/* --- committing --- */

static void count(const struct transcode *job, const struct chunk_record *before)
{
    struct chunk_keeper *k = job->cold->k;
    if (!job->rebuilds) {
        k->status.transcoded++;
        return;
    }
    uint32_t moved = bits_in(job->fresh & health_of(k, before, 0).readable);
    k->status.moved += moved;
    k->status.repaired += bits_in(job->fresh) - moved;
    k->status.cloned_bytes += (uint64_t)bits_in(job->fresh) * chunk_copy_pages(before) * PAGE_BYTES;
}

static void try_commit(struct transcode *job)
{
    struct chunk_keeper *k = job->cold->k;
    struct chunk_record now;
    INVARIANT(!job->unwritten || MUTANT(cold_commits_early)); /* CC2 */
    if (chunk_record_get(k->options.store, job->to.id, &now) != OK ||
        !chunk_same_copies(&now, &job->from)) { /* CC3 */
        job_discard(job, TRANSCODE_SKIPPED);
        return;
    }
    struct chunk_record after = job->to;
    after.live = MUTANT(cold_commits_stale_record) ? after.live : now.live;
    for (uint32_t i = 0; i < after.copy_count; i++)
        if (!(job->fresh >> i & 1))
            after.copies[i] = now.copies[i]; /* it may have been found damaged meanwhile */
    enum err err = keeper_commit_record(k, &now, &after);
    if (err == OK) {
        cold_doom(job->cold, &now);
        count(job, &now);
        import_note(job, IMPORT_UNOBSTRUCTED);
    }
    job_end(job, err == OK ? TRANSCODE_DONE : TRANSCODE_SKIPPED);
}

static void written(struct transcode *job)
{
    job->state = TRANSCODE_WRITTEN;
    keeper_wake(job->cold->k);
}

/* --- writing to chunk servers --- */

static uint32_t next_pages(const struct output *output)
{
    uint32_t left = chunk_copy_pages(&output->job->to) - output->done;
    uint32_t most = output->job->cold->k->options.site.limits.append_pages;
    return left < most ? left : most;
}

static void append(struct output *output)
{
    const struct transcode *job = output->job;
    struct chunk_keeper *k = job->cold->k;
    uint32_t i = (uint32_t)(output - job->outputs), pages = next_pages(output);
    struct chunk_packet request = {
        .op = CHUNK_APPEND,
        .disk = job->to.copies[i].disk,
        .name = {job->to.id, job->id},
        .ino = job->to.ino,
        .page = chunk_copy_base(&job->to, i) + output->done,
        .pages = pages,
        .payload = {frames_of(job, i) + (size_t)output->done * CHUNK_FRAME,
                    (size_t)pages * CHUNK_FRAME}};
    if (job->to.encoding == CHUNK_CODED)
        request.form = (struct chunk_form){chunk_pages_over(0, job->to.length), job->to.data, i};
    INVARIANT(pages > 0 && job->to.copies[i].id == job->id);
    output->call.node = job->to.copies[i].node;
    output->call.timeout_ns = k->options.failover_ns / 2 << output->tries++;
    chunk_call(&k->client, &output->call, &request);
}

static void append_failed(struct transcode *job, const struct chunk_call *call, enum err err)
{
    cold_say(job->cold, "chunk %016" PRIx64 " cannot be written to node %u: %s; it stays as it is",
             job->to.id, call->node, err_text(err));
    placement_avoid(job->cold->k, call);
    import_note(job, IMPORT_NO_PLACE);
    job_discard(job, TRANSCODE_SKIPPED);
}

static void appended(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct output *output = OWNER(call, struct output, call);
    struct transcode *job = output->job;
    uint32_t i = (uint32_t)(output - job->outputs);
    (void)answer;
    if (err == OK) {
        output->done += next_pages(output);
        output->tries = 0;
    } else if (err != ERR_TIMEOUT || output->tries == APPEND_TRIES) {
        append_failed(job, call, err);
        return;
    }
    if (output->done < chunk_copy_pages(&job->to)) {
        append(output);
        return;
    }
    job->unwritten &= ~(1u << i);
    if (!job->unwritten || MUTANT(cold_commits_early))
        written(job);
}

/* --- writing to S3 --- */

/* The last frame is read back: the copies are about to go, and a store that takes objects but does
 * not give them out would lose the chunk. */
static void stored(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct transcode *job = OWNER(call, struct transcode, object);
    struct buckets *buckets = job->cold->k->options.site.buckets;
    const char *why = answer->why;
    if (err == OK && call->op == BUCKET_PUT && !MUTANT(cold_not_read_back)) {
        call->op = BUCKET_GET;
        call->offset = (uint32_t)call->body.len - CHUNK_FRAME;
        call->length = CHUNK_FRAME;
        buckets->begin(buckets, call);
        return;
    }
    if (err == OK && call->op == BUCKET_GET &&
        memcmp(answer->bytes.data, job->buffer + call->offset, CHUNK_FRAME) != 0)
        why = err_text(err = ERR_CORRUPT);
    if (err == OK) {
        written(job);
        return;
    }
    cooling_obstructed(job->cold,
                       "chunk %016" PRIx64 " cannot be written to s3(%s): %s; it stays as it is",
                       job->to.id, call->store, why);
    import_note(job, IMPORT_S3_FAILS);
    job_discard(job, TRANSCODE_UNWRITABLE);
}

static void put(struct transcode *job)
{
    struct chunk_keeper *k = job->cold->k;
    size_t len = (size_t)chunk_copy_pages(&job->to) * CHUNK_FRAME;
    job->object =
        (struct bucket_call){.op = BUCKET_PUT, .body = {job->buffer, len}, .done = stored};
    memcpy(job->object.store, job->to.store, sizeof job->object.store);
    bucket_key(k->client.volume, (struct chunk_name){job->to.id, job->id}, job->object.key);
    k->options.site.buckets->begin(k->options.site.buckets, &job->object);
}

static void begin_writing(struct transcode *job)
{
    INVARIANT(job->state == TRANSCODE_ENCODED);
    job->state = TRANSCODE_WRITING;
    job->unwritten = job->fresh;
    if (job->to.encoding == CHUNK_IN_S3)
        put(job);
    for (uint32_t i = 0; i < job->to.copy_count; i++) {
        job->outputs[i] = (struct output){.call = {.done = appended}, .job = job};
        if (job->fresh >> i & 1)
            append(&job->outputs[i]);
    }
}

bool cold_advance(struct cold *cold)
{
    bool waits = false;
    for (struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++) {
        if (job->state == TRANSCODE_WRITTEN && keeper_acts(cold->k))
            try_commit(job);
        if (job->state == TRANSCODE_ENCODED &&
            (keeper_is_stable(cold->k, job->issued) || MUTANT(cold_id_not_stable))) /* CC2 */
            begin_writing(job);
        waits |= job->state == TRANSCODE_ENCODED || job->state == TRANSCODE_WRITTEN;
    }
    import_advance(cold);
    return waits;
}

/* --- reading and encoding --- */

/* The buffer begins with the chunk's pages; zeros fill the last data fragment. */
static void make_fragments(struct transcode *job)
{
    const struct chunk_record *to = &job->to;
    uint32_t pages = chunk_copy_pages(to);
    struct stripe stripe = {
        .data = to->data, .parity = to->copy_count - to->data, .len = (size_t)pages * PAGE_BYTES};
    for (uint32_t i = 0; i < to->copy_count; i++)
        stripe.fragments[i] = job->buffer + i * stripe.len;
    erasure_encode(&stripe);
    for (uint32_t i = to->copy_count; i-- > 0;) { /* frames are longer, so from the end */
        struct chunk_place place = place_of(job, chunk_copy_base(to, i));
        if (!(job->fresh >> i & 1))
            continue;
        memmove(frames_of(job, i), stripe.fragments[i], stripe.len);
        chunk_frames_make(&place, frames_of(job, i), pages);
    }
}

static void read_done(struct store_read *read)
{
    struct transcode *job = OWNER(read, struct transcode, read);
    struct chunk_place place = place_of(job, 0);
    INVARIANT(job->state == TRANSCODE_READING);
    if (job->given_up) {
        job_free(job);
        return;
    }
    if (read->err != OK) {
        import_note(job, IMPORT_UNREADABLE);
        job_end(job, TRANSCODE_SKIPPED);
        return;
    }
    if (job->to.encoding == CHUNK_CODED)
        make_fragments(job);
    else
        chunk_frames_make(&place, job->buffer, chunk_copy_pages(&job->to));
    job->state = TRANSCODE_ENCODED;
    keeper_wake(job->cold->k);
}

/* --- beginning --- */

/* Gives copy i a new place, outside the failure domains of the fresh ones and those in `apart`. */
static bool place(struct transcode *job, uint32_t i, uint32_t apart)
{
    struct chunk_record *to = &job->to, taken = {.copy_count = 0};
    INVARIANT(i < to->copy_count && !(job->fresh >> i & 1));
    for (uint32_t j = 0; j < to->copy_count && !MUTANT(cold_same_domain); j++)
        if (j != i && ((apart | job->fresh) >> j & 1))
            taken.copies[taken.copy_count++] = to->copies[j];
    if (!placement_add(job->cold->k, (uint64_t)chunk_copy_pages(to) * CHUNK_FRAME, &taken))
        return false;
    to->copies[i] = taken.copies[taken.copy_count - 1];
    job->fresh |= 1u << i;
    return true;
}

/* K1 needs a commit after the id. */
static enum err issue_id(struct transcode *job)
{
    struct chunk_keeper *k = job->cold->k;
    struct chunk_writes writes = keeper_writes(k);
    job->id = k->options.owner->new_id(k->options.ctx);
    issued_note(k, &writes, job->id);
    enum err err = k->options.owner->commit(k->options.ctx, &writes.set);
    job->issued = store_last_stamp(k->options.store);
    return err;
}

/* `plan` has cold, from, to and fresh. */
static enum cold_start begin(const struct transcode *plan)
{
    struct transcode *job = plan->cold->jobs;
    INVARIANT(!plan->from.open && plan->from.length > 0 && cold_jobs(plan->cold) < TRANSCODES);
    while (job->state != TRANSCODE_FREE)
        job++;
    *job = *plan;
    if (issue_id(job) != OK)
        return COLD_BUSY;
    for (uint32_t i = 0; i < job->to.copy_count; i++)
        if (job->fresh >> i & 1)
            job->to.copies[i].id = job->id;
    job->to.object = job->to.encoding == CHUNK_IN_S3 ? job->id : 0;
    size_t images = job->to.encoding == CHUNK_CODED ? job->to.copy_count : 1;
    job->buffer = zalloc(images * chunk_copy_pages(&job->to) * CHUNK_FRAME);
    job->read = (struct store_read){.at = STAMP_MAX, .done = read_done};
    job->state = TRANSCODE_READING;
    if (chunk_read_all(job->cold->k->options.store, &job->read, &job->from, job->buffer))
        read_done(&job->read);
    return COLD_STARTED;
}

enum cold_start transcode_begin(struct cold *cold, const struct chunk_record *record,
                                const struct cold_policy *policy)
{
    static const uint32_t encodings[] = {
        [COLD_NONE] = CHUNK_REPLICATED, [COLD_RS] = CHUNK_CODED, [COLD_S3] = CHUNK_IN_S3};
    struct transcode plan = {.cold = cold, .from = *record, .to = *record};
    if (cold_jobs(cold) >= COOLING_JOBS)
        return COLD_BUSY;
    plan.to.encoding = encodings[policy->kind];
    plan.to.data = policy->data;
    plan.to.object_lost = false;
    plan.to.copy_count =
        policy->kind == COLD_NONE ? cold->k->copies : policy->data + policy->parity;
    memcpy(plan.to.store, policy->store, sizeof plan.to.store);
    for (uint32_t i = 0; i < plan.to.copy_count; i++) {
        if (place(&plan, i, 0))
            continue;
        cooling_obstructed(
            cold,
            "fewer than %u failure domains answer and have space: old chunks stay as they are",
            plan.to.copy_count);
        import_note(&plan, IMPORT_NO_PLACE);
        return COLD_NO_PLACE;
    }
    return begin(&plan);
}

enum cold_start cold_rebuild(struct cold *cold, const struct chunk_record *record,
                             const struct rebuild *rebuild)
{
    struct transcode plan = {
        .cold = cold, .rebuilds = true, .from = *record, .to = *record, .fresh = rebuild->first};
    INVARIANT(record->encoding == CHUNK_CODED && bits_in(rebuild->first) == 1);
    if (cold_jobs(cold) == TRANSCODES)
        return COLD_BUSY;
    plan.to.copies[__builtin_ctz(rebuild->first)] =
        (struct chunk_copy){.node = rebuild->target.node, .disk = rebuild->target.disk};
    for (uint32_t i = 0; i < record->copy_count; i++)
        if ((rebuild->others & ~plan.fresh) >> i & 1)
            place(&plan, i, rebuild->apart);
    return begin(&plan);
}

uint32_t cold_jobs(const struct cold *cold)
{
    uint32_t count = 0;
    for (const struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++)
        count += job->state != TRANSCODE_FREE;
    return count;
}

uint32_t cold_rebuilds(const struct cold *cold)
{
    uint32_t count = 0;
    for (const struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++)
        count += job->state != TRANSCODE_FREE && job->rebuilds;
    return count;
}

bool cold_uses(const struct cold *cold, uint64_t chunk)
{
    for (const struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++)
        if (job->state != TRANSCODE_FREE && job->to.id == chunk)
            return true;
    return false;
}

bool cold_writes(const struct cold *cold, struct chunk_name name)
{
    for (const struct transcode *job = cold->jobs; job < cold->jobs + TRANSCODES; job++)
        if (job->state != TRANSCODE_FREE && job->to.id == name.chunk && job->id == name.copy)
            return !MUTANT(cold_inventory_takes_new);
    return false;
}
