/* SPDX-License-Identifier: MIT
 *
 * local.c: see local.h.
 */
#include "core/chunk/local.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/copy_file.h"
#include "core/store/chunked.h"

#define SOURCES_MAX 32u
#define FAILOVER_NS UINT64_C(1000000000)

/* The files that can stand for one copy. */
struct sources {
    struct chunk_name wanted;
    struct copy_files disk; /* that is being searched */
    uint32_t count;
    struct source {
        struct copy_files disk;
        struct chunk_name name;
    } items[SOURCES_MAX];
};

static void add_source(struct sources *s, struct chunk_name name)
{
    if (s->count < SOURCES_MAX)
        s->items[s->count++] = (struct source){s->disk, name};
}

static bool add_other_copy(void *ctx, const char *text)
{
    struct sources *s = ctx;
    struct chunk_name name;
    if (copy_name_parse(text, &name) && name.chunk == s->wanted.chunk)
        add_source(s, name);
    return true;
}

/* CL1. `any`: other copies of the chunk count too, which costs a listing of directories. */
static bool find_sources(const struct local_chunks *local, struct chunk_name name, bool any,
                         struct sources *s)
{
    struct env *env = local->client.env;
    char path[COPY_PATH_MAX];
    *s = (struct sources){.wanted = name, .disk.env = env};
    memcpy(s->disk.volume, local->client.volume, sizeof s->disk.volume);
    for (uint32_t i = 0; i < local->disk_count; i++) {
        s->disk.disk = local->disks[i];
        if (any) {
            copy_path(&s->disk, name, path);
            *strrchr(path, '/') = '\0';
            (void)env->ops->dir_list(env, path, add_other_copy, s);
        } else if (copy_exists(&s->disk, name) == OK) {
            add_source(s, name);
        }
    }
    return s->count > 0;
}

static bool read_any(const struct sources *s, uint32_t page, uint32_t pages, uint8_t *into)
{
    for (uint32_t i = 0; i < s->count; i++) {
        const struct chunk_packet request = {
            .name = s->items[i].name, .page = page, .pages = pages};
        if (copy_read(&s->items[i].disk, &request, into) == OK)
            return true;
    }
    return false;
}

bool local_chunks_have(const struct local_chunks *local, const struct chunk_record *record)
{
    struct sources s;
    uint8_t frame[CHUNK_FRAME];
    uint32_t found = 0;
    bool coded = record->encoding == CHUNK_CODED;
    INVARIANT(record->encoding != CHUNK_IN_S3);
    for (uint32_t i = 0; i < record->copy_count; i++) {
        const struct chunk_name name = {record->id, record->copies[i].id};
        /* Fragments can share a name; only their checksums tell them apart. */
        found += find_sources(local, name, false, &s) &&
                 (!coded || read_any(&s, chunk_copy_base(record, i), 1, frame));
    }
    if (coded)
        return found >= record->data;
    return found || find_sources(local, (struct chunk_name){record->id, 0}, true, &s);
}

/* --- one read --- */

struct reading {
    struct env_job job;
    struct local_chunks *local;
    uint64_t serial;
    struct chunk_packet request;
    enum err err;
    uint8_t frames[];
};

static void read_frames(struct env_job *job)
{
    struct reading *r = OWNER(job, struct reading, job);
    const struct chunk_packet *request = &r->request;
    struct sources s;
    find_sources(r->local, request->name, false, &s);
    if (read_any(&s, request->page, request->pages, r->frames))
        return;
    if (request->page < CHUNK_PAGES_MAX) /* CL2 */
        find_sources(r->local, request->name, true, &s);
    for (uint32_t i = 0; i < request->pages && r->err == OK; i++)
        if (!read_any(&s, request->page + i, 1, r->frames + (size_t)i * CHUNK_FRAME))
            r->err = s.count ? ERR_CORRUPT : ERR_NOENT;
}

static void answer(struct env_job *job)
{
    struct reading *r = OWNER(job, struct reading, job);
    struct chunk_client *client = &r->local->client;
    struct chunk_call *call = TAILQ_FIRST(&client->calls);
    r->request.payload = (struct bytes){r->frames, (size_t)r->request.pages * CHUNK_FRAME};
    r->local->jobs--;
    while (call && call->serial != r->serial)
        call = TAILQ_NEXT(call, link);
    if (call) {
        chunk_call_cancel(client, call);
        call->done(call, r->err, &r->request);
    }
    free(r);
}

static void serve(struct chunk_client *client, uint64_t serial, const struct chunk_packet *request)
{
    INVARIANT(request->op == CHUNK_READ && request->pages <= CHUNK_IO_PAGES);
    struct reading *r = zalloc(sizeof *r + (size_t)request->pages * CHUNK_FRAME);
    r->job = (struct env_job){.run = read_frames, .done = answer};
    r->local = OWNER(client, struct local_chunks, client);
    r->local->jobs++;
    r->serial = serial;
    r->request = *request;
    client->env->ops->submit(client->env, &r->job);
}

/* --- the reader's owner: there is no other replica to ask, and nothing is repaired --- */

static bool leads(void *ctx)
{
    (void)ctx;
    return true;
}

static void say(void *ctx, const char *line)
{
    struct env *env = ctx;
    env->ops->log(env, line);
}

static void ignore_copy(void *ctx, uint64_t chunk, const struct chunk_copy *copy, enum err err)
{
    (void)ctx;
    (void)chunk;
    (void)copy;
    (void)err;
}

static void store_failed(void *ctx, uint64_t chunk, const char *why)
{
    (void)chunk;
    say(ctx, why);
}

void local_chunks_begin(struct local_chunks *local, struct env *env, struct store *store)
{
    INVARIANT(!store_chunk_reader(store));
    chunk_client_init(&local->client, env, &local->net, store_identity(store)->uuid);
    local->client.serve = serve;
    local->reader = (struct chunk_reader){.client = &local->client,
                                          .buckets = local->buckets,
                                          .failover_ns = FAILOVER_NS,
                                          .leads = leads,
                                          .say = say,
                                          .report = ignore_copy,
                                          .store_failed = store_failed,
                                          .ctx = env};
    store_set_chunk_reader(store, &local->reader);
}

void local_chunks_end(struct local_chunks *local)
{
    chunk_reader_free(&local->reader);
    chunk_client_free(&local->client);
}
