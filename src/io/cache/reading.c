/* SPDX-License-Identifier: MIT
 *
 * reading.c: a range of one version, piece by piece: from memory, the disk, or the volume.
 *
 * Invariants
 *   CR1  A fetched piece is used only if the reply carries the attributes of the version.
 *   CR2  A piece is fetched once for all readings. It serves them from memory until it is stored.
 *   CR3  At most FETCHES_MOST pieces are in memory. Further readings wait, so a slow disk slows the
 *        download and loses no piece.
 *   CR4  A disk that leaves a load or a store unanswered for HUNG_TICKS *hangs* until that job
 *        ends. Meanwhile readings that would wait for it fail, and so go to the volume (FC2).
 *   CR5  A load has memory of its own, because it may outlast its reading.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "io/cache/private.h"

#define FETCHES_MOST 16u
#define HUNG_TICKS   5u

struct load {
    struct env_job job;
    LIST_ENTRY(load) link;
    struct file_cache *cache;
    struct reading *reading; /* NULL: it has given up */
    struct piece_key key;
    uint32_t offset, length, ticks;
    enum err err;
    uint8_t data[];
};

struct fetch {
    struct fetch *next;
    struct file_cache *cache;
    struct request request;
    struct fs_attr attr;
    struct piece_key key;
    struct reading *waiting;
    bool arrived;
    struct env_job job;
    enum err stored;
    uint8_t data[];
};

static void wait_in(struct reading **list, struct reading *reading)
{
    while (*list)
        list = &(*list)->next;
    reading->next = NULL;
    *list = reading;
}

/* --- fetching and storing --- */

static struct fetch *find_fetch(const struct file_cache *cache, const struct piece_key *key)
{
    struct fetch *fetch = cache->fetches;
    while (fetch && (fetch->key.ino != key->ino || fetch->key.index != key->index ||
                     fetch->key.version != key->version))
        fetch = fetch->next;
    return fetch;
}

static void end_fetch(struct fetch *fetch)
{
    struct file_cache *cache = fetch->cache;
    struct reading *failed = fetch->waiting, *starved = cache->starved;
    struct fetch **link = &cache->fetches;
    while (*link != fetch)
        link = &(*link)->next;
    *link = fetch->next;
    cache->fetch_count--;
    cache->starved = NULL;
    request_free(&fetch->request);
    free(fetch);
    reading_resume(failed, false);
    reading_resume(starved, true);
}

static void store(struct env_job *job)
{
    struct fetch *fetch = OWNER(job, struct fetch, job);
    if (fetch->stored == OK)
        fetch->stored = disk_store(fetch->cache->options.disk, &fetch->key, fetch->data);
}

static void stored(struct env_job *job);

static struct fetch *oldest_arrived(const struct file_cache *cache)
{
    struct fetch *oldest = NULL;
    for (struct fetch *fetch = cache->fetches; fetch; fetch = fetch->next)
        oldest = fetch->arrived ? fetch : oldest;
    return oldest;
}

/* One at a time: they share a lock, and would only occupy the workers. */
static void store_next(struct file_cache *cache)
{
    struct fetch *fetch = cache->storing ? NULL : oldest_arrived(cache);
    if (!fetch)
        return;
    cache->storing = true;
    cache->store_ticks = 0;
    fetch->stored = cache->status.failure; /* a failing disk is not tried for each piece */
    cache_submit(cache, &fetch->job, store, stored);
}

static void stored(struct env_job *job)
{
    struct fetch *fetch = OWNER(job, struct fetch, job);
    struct file_cache *cache = fetch->cache;
    cache_job_done(cache);
    cache_note_store(cache, fetch->stored);
    cache->storing = false;
    cache->hung -= cache->store_ticks == HUNG_TICKS;
    fetch->arrived = false; /* it is stored, and ends now */
    store_next(cache);
    end_fetch(fetch);
}

static void fetched(struct request *request)
{
    struct fetch *fetch = OWNER(request, struct fetch, request);
    struct file_cache *cache = fetch->cache;
    struct reading *waiting = fetch->waiting;
    cache_answered(cache);
    if (request->err != OK || request->result.length != fetch->key.length ||
        !file_version_same(&request->result.attr, &fetch->attr)) { /* CR1 */
        end_fetch(fetch);
        return;
    }
    cache->status.fetched_bytes += fetch->key.length;
    fetch->arrived = true;
    fetch->waiting = NULL;
    reading_resume(waiting, true);
    store_next(cache);
}

static void start_fetch(struct reading *reading)
{
    struct file_cache *cache = reading->cache;
    const struct piece_key *key = &reading->key;
    struct fetch *fetch = allocated(malloc(sizeof *fetch + key->length));
    *fetch = (struct fetch){
        .next = cache->fetches, .cache = cache, .attr = reading->version->attr, .key = *key};
    cache->fetches = fetch;
    cache->fetch_count++;
    wait_in(&fetch->waiting, reading);
    const struct fs_op op = {.code = FS_READ,
                             .ino = key->ino,
                             .offset = key->index * PIECE_SIZE,
                             .length = key->length,
                             .txn = reading->source.txn,
                             .cred = reading->source.cred,
                             .handle = reading->source.handle};
    cache_ask(cache, &fetch->request, &op, fetch->data, fetched);
}

/* --- reading --- */

static uint32_t offset_in_piece(const struct reading *reading)
{
    return (uint32_t)(reading->range.from % PIECE_SIZE);
}

/* What is wanted of the present piece. */
static uint32_t length_in_piece(const struct reading *reading)
{
    uint64_t left = reading->range.to - reading->range.from;
    uint32_t there = reading->key.length - offset_in_piece(reading);
    return left < there ? (uint32_t)left : there;
}

static void advance(struct reading *reading)
{
    uint32_t length = length_in_piece(reading);
    reading->range.from += length;
    if (reading->goal == READING_DATA)
        reading->into += length;
}

static void load_run(struct env_job *job)
{
    struct load *load = OWNER(job, struct load, job);
    load->err = disk_load(load->cache->options.disk, &load->key, load->offset,
                          (struct env_iov){load->data, load->length});
}

static void missed(struct reading *reading, enum err why)
{
    struct file_cache *cache = reading->cache;
    reading->version->downloaded = false;
    if (find_fetch(cache, &reading->key)) { /* CR2 */
        reading_start(reading);
        return;
    }
    if (!cache_has_room(cache, disk_cost(reading->version->attr.size))) {
        reading->done(reading, false);
        return;
    }
    if (cache->fetch_count == FETCHES_MOST) { /* CR3 */
        wait_in(&cache->starved, reading);
        return;
    }
    if (why == ERR_CORRUPT && cache->status.damaged++ == 0)
        cache_log(cache, "a block in the cache is damaged, and is fetched again");
    start_fetch(reading);
}

static void loaded(struct env_job *job)
{
    struct load *load = OWNER(job, struct load, job);
    struct file_cache *cache = load->cache;
    struct reading *reading = load->reading;
    const enum err err = load->err;
    cache_job_done(cache);
    if (!reading) {
        cache->hung--;
        free(load);
        return;
    }
    LIST_REMOVE(load, link);
    if (err == OK && load->length) {
        memcpy(reading->into, load->data, load->length);
        cache->status.hit_bytes += load->length;
    }
    free(load);
    if (err != OK) {
        missed(reading, err);
        return;
    }
    advance(reading);
    reading_start(reading);
}

static void start_load(struct reading *reading)
{
    struct file_cache *cache = reading->cache;
    if (cache->hung) { /* CR4 */
        reading->done(reading, false);
        return;
    }
    const uint32_t length = reading->goal == READING_DATA ? length_in_piece(reading) : 0;
    struct load *load = allocated(malloc(sizeof *load + length));
    *load = (struct load){.cache = cache,
                          .reading = reading,
                          .key = reading->key,
                          .offset = offset_in_piece(reading),
                          .length = length};
    LIST_INSERT_HEAD(&cache->loads, load, link);
    cache_submit(cache, &load->job, load_run, loaded);
}

/* CR4 */
void reading_tick(struct file_cache *cache)
{
    const bool hung_before = cache->hung;
    if (cache->storing && cache->store_ticks < HUNG_TICKS) {
        cache->store_ticks++;
        cache->hung += cache->store_ticks == HUNG_TICKS;
    }
    struct load *load = LIST_FIRST(&cache->loads);
    bool overdue = false;
    for (; load; load = LIST_NEXT(load, link))
        overdue |= ++load->ticks == HUNG_TICKS;
    if (!overdue && !cache->hung)
        return;
    struct reading *waiting = cache->starved;
    cache->starved = NULL;
    for (load = LIST_FIRST(&cache->loads); load; load = LIST_NEXT(load, link)) {
        wait_in(&waiting, load->reading);
        load->reading = NULL;
        cache->hung++;
    }
    LIST_INIT(&cache->loads);
    if (!hung_before)
        cache_log(cache, "the cache in %.400s does not answer: files are read remotely",
                  disk_path(cache->options.disk));
    reading_resume(waiting, false);
}

void reading_start(struct reading *reading)
{
    bool copies = reading->goal == READING_DATA;
    while (reading->range.from < reading->range.to) {
        INVARIANT(reading->range.to <= reading->version->attr.size);
        if (!file_version_key(reading->version, reading->range.from / PIECE_SIZE, &reading->key)) {
            file_version_fetch_map(reading);
            return;
        }
        bool has_data = reading->key.version != 0 && reading->goal != READING_KEY;
        struct fetch *fetch = has_data ? find_fetch(reading->cache, &reading->key) : NULL;
        if (has_data && !fetch) {
            start_load(reading);
            return;
        }
        if (fetch && !fetch->arrived) {
            wait_in(&fetch->waiting, reading);
            return;
        }
        if (copies && fetch)
            memcpy(reading->into, fetch->data + offset_in_piece(reading), length_in_piece(reading));
        else if (copies)
            memset(reading->into, 0, length_in_piece(reading));
        advance(reading);
    }
    reading->done(reading, true);
}

void reading_resume(struct reading *list, bool ok)
{
    while (list) {
        struct reading *reading = list;
        list = reading->next;
        if (ok)
            reading_start(reading);
        else
            reading->done(reading, false);
    }
}
