/* SPDX-License-Identifier: MIT
 *
 * migrate.c: the jobs that fill chunks. A job takes pages of one file, from the log (migration),
 * from a sparse chunk (compaction), or from small extents (defragmentation, defrag.h).
 *
 *     allocate and read -> the allocation is stable -> append to each copy -> commit the extents
 *
 * The allocation gives the chunk a tombstone, which the last commit removes. So a job that ends
 * early, for whatever reason, leaves a dead chunk for the collector.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"
#include "core/fs/call.h"

#define RUNS_MOST    1024u /* bounds the record that commits them */
#define SPAN_CHUNKS  16u   /* bounds the scan of a compaction */
#define SKIPPED_MOST 4096u /* bounds the scan over blocks that stay */
#define APPEND_TRIES 3u

static uint64_t block_of(const struct run *run)
{
    return run->extent.first / BLOCK_PAGES;
}

static void enter_state(struct job *job, enum job_state state)
{
    job->state = state;
    job->since_ns = keeper_now(job->keeper);
}

/* --- the end of a job --- */

static void job_free(struct job *job)
{
    for (uint32_t i = 0; i < job->record.copy_count; i++)
        chunk_call_cancel(&job->keeper->client, &job->uploads[i].call);
    free(job->runs);
    free(job->buffer);
    free(job->ranges);
    *job = (struct job){.state = JOB_FREE};
}

/* The file's blocks are looked at again: some may have changed, or all stay. */
static void job_end(struct job *job, bool failed)
{
    struct chunk_keeper *k = job->keeper;
    struct candidate *file =
        job->kind == JOB_MIGRATES ? queue_find(&k->queue, job->record.ino) : NULL;
    INVARIANT(job->run_count > 0);
    if (file)
        queue_rewind(file, block_of(job->runs));
    if (file && failed) {
        file->backlog += job->backlog;
        k->queue.backlog += job->backlog;
        file->blocked_ns = keeper_now(k) + k->options.failover_ns / 4;
    }
    job_free(job);
}

void migrate_give_up(struct chunk_keeper *k)
{
    for (struct job *job = k->jobs; job < k->jobs + JOBS; job++) {
        if (job->state == JOB_READING)
            job->given_up = true;
        else
            job_free(job);
    }
}

void migrate_free(struct chunk_keeper *k)
{
    for (struct job *job = k->jobs; job < k->jobs + JOBS; job++)
        job_free(job);
}

/* --- committing the extents --- */

/* K4. Every write to a block or an extent gives its object a new stamp. */
static enum err is_unchanged(const struct job *job, const struct run *run, bool *same)
{
    const struct extent *e = &run->extent;
    struct object_key key = job->kind == JOB_MIGRATES ? key_block(e->ino, block_of(run))
                                                      : key_extent(e->ino, extent_end(e) - 1);
    struct object_version now;
    enum err err = store_get(job->keeper->options.store, key, STAMP_MAX, &now);
    *same = err == OK && now.present &&
            (stamp_compare(now.stamp, run->stamp) == 0 || MUTANT(chunk_overwrites_newer));
    return err;
}

/* Appends to *open if both are contiguous in the file and in the chunk. */
static void add_extent(struct chunk_writes *writes, struct extent *open, const struct extent *next)
{
    if (open->pages && extent_end(open) == next->first &&
        open->offset + open->pages * PAGE_BYTES == next->offset) {
        open->pages += next->pages;
        if (stamp_compare(next->written, open->written) > 0)
            open->written = next->written;
        return;
    }
    if (open->pages)
        chunk_writes_extent(writes, open);
    *open = *next;
}

/* Compacted extents keep their keys and stamps, so they are not joined. */
static enum err replace_runs(const struct job *job, struct chunk_writes *writes, uint32_t *live)
{
    struct extent open = {0};
    uint32_t offset = 0;
    for (const struct run *run = job->runs; run < job->runs + job->run_count; run++) {
        struct extent extent = run->extent;
        bool same;
        extent.chunk = job->record.id;
        extent.offset = offset;
        offset += extent.pages * PAGE_BYTES;
        enum err err = is_unchanged(job, run, &same);
        if (err != OK)
            return err;
        if (!same)
            continue;
        *live += extent.pages;
        if (job->kind == JOB_COMPACTS) {
            chunk_writes_extent(writes, &extent);
            continue;
        }
        if (job->kind == JOB_MIGRATES && (run == job->runs || block_of(run - 1) != block_of(run)) &&
            !MUTANT(chunk_keeps_log_pages))
            chunk_writes_delete(writes, key_block(extent.ino, block_of(run)));
        add_extent(writes, &open, &extent);
    }
    if (open.pages)
        chunk_writes_extent(writes, &open);
    return OK;
}

static enum err commit_extents(struct job *job)
{
    struct chunk_keeper *k = job->keeper;
    struct chunk_writes writes = keeper_writes(k);
    struct chunk_record closed = job->record;
    for (uint32_t i = 0; i < closed.copy_count; i++) /* K2 */
        INVARIANT(job->uploads[i].done == job->pages || MUTANT(chunk_one_copy_suffices));
    closed.open = false;
    closed.length = job->pages * PAGE_BYTES;
    enum err err = replace_runs(job, &writes, &closed.live);
    if (err == OK && closed.live && job->kind == JOB_DEFRAGMENTS)
        err = defrag_cut_old(k->options.store, &writes);
    if (err != OK || !closed.live)
        return err;
    chunk_writes_record(&writes, &job->record, &closed);
    if (job->kind == JOB_COMPACTS)
        err = chunk_writes_release(&writes, k->options.store, job->source, closed.live);
    if (err == OK)
        err = k->options.owner->commit(k->options.ctx, &writes.set);
    if (err != OK)
        return err;
    ++*(job->kind == JOB_MIGRATES ? &k->status.migrated : &k->status.compacted);
    for (uint32_t i = 0; job->kind == JOB_MIGRATES && i < job->run_count; i++)
        defrag_note(k, closed.ino, job->runs[i].extent.first);
    census_resize(k, closed.id, closed.length);
    return OK;
}

static void try_commit(struct job *job)
{
    struct chunk_keeper *k = job->keeper;
    if (job->kind != JOB_MIGRATES && k->replica_away) { /* K10 */
        job_end(job, true);
        return;
    }
    bool locked = k->options.owner->is_locked(k->options.ctx, job->record.ino);
    enum err err = locked ? ERR_AGAIN : commit_extents(job);
    if (err == OK)
        k->progress_ns = keeper_now(k);
    if (err != ERR_AGAIN || keeper_now(k) - job->since_ns > k->options.failover_ns)
        job_end(job, err != OK);
}

/* --- appending --- */

static uint32_t next_pages(const struct upload *upload)
{
    uint32_t left = upload->job->pages - upload->done;
    uint32_t most = upload->job->keeper->options.site.limits.append_pages;
    return left < most ? left : most;
}

static void append(struct upload *upload)
{
    const struct job *job = upload->job;
    struct chunk_keeper *k = job->keeper;
    const struct chunk_copy *copy = &job->record.copies[upload - job->uploads];
    struct chunk_packet request = {.op = CHUNK_APPEND,
                                   .disk = copy->disk,
                                   .name = {job->record.id, copy->id},
                                   .ino = job->record.ino,
                                   .page = upload->done,
                                   .pages = next_pages(upload)};
    INVARIANT(job->state == JOB_APPENDING && request.pages > 0);
    request.payload = (struct bytes){job->buffer + (size_t)request.page * CHUNK_FRAME,
                                     (size_t)request.pages * CHUNK_FRAME};
    upload->call.node = copy->node;
    upload->call.timeout_ns = k->options.failover_ns / 2 << upload->tries++;
    chunk_call(&k->client, &upload->call, &request);
}

static uint32_t pages_everywhere(const struct job *job)
{
    uint32_t least = job->pages;
    for (uint32_t i = 0; i < job->record.copy_count; i++)
        if (job->uploads[i].done < least)
            least = job->uploads[i].done;
    return least;
}

static void append_failed(struct upload *upload, enum err err)
{
    struct chunk_keeper *k = upload->job->keeper;
    char line[200];
    snprintf(line, sizeof line,
             "chunk %016" PRIx64 " cannot be written to node %u: %s; its data stays where it is",
             upload->job->record.id, upload->call.node, err_text(err));
    k->options.owner->say(k->options.ctx, line);
    placement_avoid(k, &upload->call);
    job_end(upload->job, true);
}

static void appended(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct upload *upload = OWNER(call, struct upload, call);
    struct job *job = upload->job;
    struct chunk_keeper *k = job->keeper;
    (void)answer;
    if (job->state != JOB_APPENDING)
        return;
    if (err == OK) {
        upload->done += next_pages(upload);
        upload->tries = 0;
        k->progress_ns = keeper_now(k);
    } else if (err != ERR_TIMEOUT || upload->tries == APPEND_TRIES) {
        append_failed(upload, err);
        return;
    }
    if (upload->done < job->pages) {
        append(upload);
    } else if (pages_everywhere(job) == job->pages || MUTANT(chunk_one_copy_suffices)) {
        enter_state(job, JOB_WRITTEN);
        keeper_wake(k);
    }
}

static void begin_appends(struct job *job)
{
    INVARIANT(keeper_is_stable(job->keeper, job->allocated)); /* K1 */
    enter_state(job, JOB_APPENDING);
    for (uint32_t i = 0; i < job->record.copy_count; i++) {
        job->uploads[i] = (struct upload){.call = {.done = appended}, .job = job};
        append(&job->uploads[i]);
    }
}

/* --- allocating and reading --- */

static void read_ended(struct job *job)
{
    struct chunk_place place = {job->keeper->client.volume, job->record.id, 0};
    if (job->given_up) {
        job_free(job);
    } else if (job->read.err != OK) {
        job_end(job, true);
    } else {
        chunk_frames_make(&place, job->buffer, job->pages);
        enter_state(job, JOB_ALLOCATED);
    }
}

static void read_done(struct store_read *read)
{
    struct job *job = OWNER(read, struct job, read);
    keeper_wake(job->keeper);
    read_ended(job);
}

/* In the turn of the loop in which the runs were found, so the bytes are those of their stamps. */
static void read_runs(struct job *job)
{
    uint32_t count = 0, room = 0;
    uint8_t *into = job->buffer = allocated(malloc((size_t)job->pages * CHUNK_FRAME));
    for (const struct run *run = job->runs; run < job->runs + job->run_count; run++)
        for (uint64_t page = run->extent.first, end = extent_end(&run->extent); page < end;) {
            uint64_t in = page % BLOCK_PAGES;
            uint64_t pages = BLOCK_PAGES - in < end - page ? BLOCK_PAGES - in : end - page;
            job->ranges = grow(job->ranges, count, &room, sizeof *job->ranges);
            job->ranges[count++] =
                (struct store_range){.block = key_block(run->extent.ino, page / BLOCK_PAGES),
                                     .offset = (uint32_t)in * PAGE_BYTES,
                                     .length = (uint32_t)pages * PAGE_BYTES,
                                     .into = into};
            into += pages * PAGE_BYTES;
            page += pages;
        }
    job->read = (struct store_read){
        .at = STAMP_MAX, .ranges = job->ranges, .count = count, .done = read_done};
    enter_state(job, JOB_READING);
    if (chunk_read(job->keeper->options.store, &job->read, false))
        read_ended(job);
}

static void note_placement(struct chunk_keeper *k, bool placed)
{
    char line[160];
    if (k->unplaced != placed)
        return;
    k->unplaced = !placed;
    snprintf(line, sizeof line,
             "fewer than %u nodes (or racks) answer and have space for a chunk: new data stays in "
             "the log",
             k->copies);
    k->options.owner->say(k->options.ctx, placed ? "chunks can be placed again" : line);
}

static enum err allocate(struct job *job)
{
    struct chunk_keeper *k = job->keeper;
    struct chunk_record *record = &job->record;
    note_placement(k, placement_choose(k, (uint64_t)job->pages * CHUNK_FRAME, record));
    if (k->unplaced)
        return ERR_NOSPC;
    record->id = k->options.owner->new_id(k->options.ctx);
    if (MUTANT(chunk_ids_restart))
        record->id = 1 + k->status.migrated * JOBS + (uint64_t)(job - k->jobs);
    record->first_page = job->runs[0].extent.first;
    record->last_page = extent_end(&job->runs[job->run_count - 1].extent) - 1;
    enum err err = keeper_commit_new(k, record);
    job->allocated = store_last_stamp(k->options.store);
    return err;
}

/* False: it could not begin, and has ended. */
static bool begin(struct job *job)
{
    INVARIANT(job->pages > 0 && job->pages <= CHUNK_PAGES_MAX);
    if (allocate(job) != OK) {
        job_end(job, true);
        return false;
    }
    read_runs(job);
    return true;
}

static void add_run(struct job *job, struct run run)
{
    job->runs = grow(job->runs, job->run_count, &job->run_room, sizeof run);
    job->runs[job->run_count++] = run;
    job->pages += run.extent.pages;
}

/* --- pages of the log --- */

/* Does a job have this block? UINT64_MAX: any of the file. */
static bool is_taken(const struct chunk_keeper *k, uint64_t ino, uint64_t block)
{
    for (const struct job *job = k->jobs; job < k->jobs + JOBS; job++)
        if (job->state != JOB_FREE && job->kind == JOB_MIGRATES && !job->given_up &&
            job->record.ino == ino &&
            (block == UINT64_MAX ||
             (block_of(job->runs) <= block && block <= block_of(&job->runs[job->run_count - 1]))))
            return true;
    return false;
}

static bool take_block(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct job *job = ctx;
    uint32_t most = job->keeper->options.site.limits.chunk_pages;
    if (is_taken(job->keeper, key->ino, key->sub))
        return job->run_count == 0;
    if (queue_leaves(job->keeper, version->stamp)) {
        job->resume = ++job->skipped == SKIPPED_MOST ? key->sub + 1 : 0;
        return !job->resume;
    }
    if (job->run_count &&
        (job->pages + ws_count_pages(version->pages) > most || job->run_count >= RUNS_MOST ||
         (key->sub - block_of(job->runs)) * BLOCK_PAGES >= (uint64_t)SPAN_CHUNKS * most))
        return false;
    for (uint32_t page = 0, end; page < BLOCK_PAGES; page = end + 1) {
        for (end = page; end < BLOCK_PAGES && (version->pages >> end & 1);)
            end++;
        struct extent extent = {.ino = key->ino,
                                .first = key->sub * BLOCK_PAGES + page,
                                .pages = end - page,
                                .written = version->stamp};
        if (extent.pages)
            add_run(job, (struct run){extent, version->stamp});
    }
    return true;
}

/* The search has found no block to take. */
static void search_ended(struct chunk_keeper *k, struct candidate *file, uint64_t resume)
{
    uint64_t behind = file->behind;
    file->skips = resume != 0;
    if (resume) { /* in a later turn of the loop */
        file->from = resume;
        file->blocked_ns = keeper_now(k) + k->options.failover_ns / 64;
        return;
    }
    file->from = behind;
    file->behind = UINT64_MAX;
    if (behind == UINT64_MAX && !is_taken(k, file->ino, UINT64_MAX))
        queue_remove(&k->queue, file);
}

/* False: no other job need try now. */
static bool migrate_file(struct job *job, struct candidate *file)
{
    struct chunk_keeper *k = job->keeper;
    job->record.ino = file->ino;
    enum err err = store_scan(k->options.store, OBJECT_BLOCK, file->ino, file->from, UINT64_MAX,
                              STAMP_MAX, take_block, job);
    if (err != OK || !job->run_count) {
        uint64_t resume = job->resume;
        job_free(job);
        if (err != OK)
            file->blocked_ns = keeper_now(k) + k->options.site.limits.rest_ns;
        else
            search_ended(k, file, resume);
        return true;
    }
    file->from = block_of(&job->runs[job->run_count - 1]) + 1;
    job->backlog = job->pages < file->backlog ? job->pages : file->backlog;
    file->backlog -= job->backlog;
    k->queue.backlog -= job->backlog;
    return begin(job);
}

/* The first free job, if at least so many are free. */
static struct job *free_job(struct chunk_keeper *k, uint32_t least)
{
    struct job *found = NULL;
    uint32_t count = 0;
    for (uint32_t i = JOBS; i-- > 0;)
        if (k->jobs[i].state == JOB_FREE) {
            found = &k->jobs[i];
            found->keeper = k;
            count++;
        }
    return keeper_fills(k) && keeper_now(k) >= k->probed_ns && count >= least ? found : NULL;
}

bool migrate_advance(struct chunk_keeper *k)
{
    struct candidate *file;
    struct job *job;
    bool waits = false;
    for (job = k->jobs; job < k->jobs + JOBS; job++)
        if (job->state == JOB_WRITTEN && keeper_acts(k))
            try_commit(job);
    while (keeper_acts(k) && (job = free_job(k, 1)) && (file = queue_next(k)) &&
           migrate_file(job, file))
        ;
    for (job = k->jobs; job < k->jobs + JOBS; job++) {
        if (job->state == JOB_ALLOCATED && keeper_is_stable(k, job->allocated))
            begin_appends(job);
        waits |= job->state == JOB_ALLOCATED || job->state == JOB_WRITTEN;
    }
    return waits;
}

/* --- pages of other chunks --- */

/* Half of the jobs stay free for migration, which writers may be waiting for. */
static struct job *spare_job(struct chunk_keeper *k)
{
    return free_job(k, JOBS / 2 + 1);
}

bool migrate_has_spare_job(struct chunk_keeper *k)
{
    return spare_job(k) != NULL;
}

void migrate_defragment(struct chunk_keeper *k, const struct run *runs, uint32_t count)
{
    struct job *job = spare_job(k);
    INVARIANT(job && count > 0);
    job->kind = JOB_DEFRAGMENTS;
    job->record.ino = runs->extent.ino;
    for (uint32_t i = 0; i < count; i++)
        add_run(job, runs[i]);
    if (begin(job))
        keeper_wake(k);
}

static bool take_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct job *job = ctx;
    if (extent->chunk == job->source && job->pages + extent->pages <= CHUNK_PAGES_MAX)
        add_run(job, (struct run){*extent, stamp});
    return true;
}

bool migrate_compact(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct extent_range range = {record->ino, record->first_page, record->last_page, STAMP_MAX};
    struct job *job = spare_job(k);
    INVARIANT(chunk_is_sparse(record));
    if (!job)
        return false;
    job->kind = JOB_COMPACTS;
    job->source = record->id;
    job->record.ino = record->ino;
    if (extents_scan(k->options.store, &range, take_extent, job) != OK || !job->run_count)
        job_free(job);
    else if (begin(job))
        keeper_wake(k);
    return true;
}

bool migrate_uses(const struct chunk_keeper *k, uint64_t chunk)
{
    for (const struct job *job = k->jobs; job < k->jobs + JOBS; job++)
        if (job->state != JOB_FREE && (job->record.id == chunk || job->source == chunk))
            return true;
    return false;
}

uint64_t migrate_backlog(const struct chunk_keeper *k)
{
    uint64_t pages = 0;
    for (const struct job *job = k->jobs; job < k->jobs + JOBS; job++) {
        uint64_t left = job->state == JOB_FREE ? 0 : job->pages - pages_everywhere(job);
        pages += left < job->backlog ? left : job->backlog;
    }
    return pages;
}
