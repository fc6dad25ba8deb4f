/* SPDX-License-Identifier: MIT
 *
 * log_repair.c: see log_repair.h.
 */
#include "node/cell/volumes/log_repair.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/hex.h"
#include "core/contract/traits.h"
#include "core/store/gaps.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/ask.h"
#include "node/cell/calls.h"
#include "node/cell/volumes/host.h"

#define PART_BYTES  (256u << 10) /* twice that fits a call */
#define CALL_MS     10000u
#define STAMP_BYTES 12u

/* What a job needs of a host. */
struct host_log {
    struct log_files files;
    char path[HOME_PATH_MAX + 80];
    uint8_t uuid[16];
};

static void find_log(const struct host *host, struct host_log *log)
{
    snprintf(log->path, sizeof log->path, "%s/store", host->dir);
    memcpy(log->uuid, host->volume->record.identity.uuid, sizeof log->uuid);
    log->files = (struct log_files){host->cell->env, log->path, log->uuid};
}

static json_t *hex_json(const void *data, size_t len)
{
    char *text = allocated(malloc(2 * len + 1));
    json_t *json = json_string(hex_print(data, len, text));
    free(text);
    return json;
}

static json_t *stamp_json(struct stamp stamp)
{
    uint8_t bytes[STAMP_BYTES] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u64(&c, stamp.time);
    put_u32(&c, stamp.node);
    return hex_json(bytes, sizeof bytes);
}

static bool read_stamp(const char *text, struct stamp *out)
{
    uint8_t bytes[STAMP_BYTES] = {0};
    bool sound = text && hex_read(text, bytes, sizeof bytes);
    struct cursor c = cursor_over(bytes, sizeof bytes);
    out->time = get_u64(&c);
    out->node = get_u32(&c);
    return sound;
}

/* --- the node that is asked --- */

struct collecting {
    struct env_job job;
    struct cell *cell;
    struct ask *ask;
    struct host_log log;
    struct log_span span;
    struct text records;
    enum err err;
};

static void collect(struct env_job *job)
{
    struct collecting *c = OWNER(job, struct collecting, job);
    c->err = log_collect(&c->log.files, &c->span, &c->records);
}

static void answer_part(const struct collecting *c)
{
    size_t offset = (size_t)json_get_integer(c->ask->json, "offset");
    if (c->err != OK || offset >= c->records.len) {
        ask_fail(c->ask, ERR_LOG_GONE, "This node's log does not have those records.");
        return;
    }
    size_t len = c->records.len - offset < PART_BYTES ? c->records.len - offset : PART_BYTES;
    ask_finish(c->ask, json_pack("{s:b, s:o, s:o}", "ok", 1, "total", json_number(c->records.len),
                                 "records", hex_json(c->records.data + offset, len)));
}

static void collected(struct env_job *job)
{
    struct collecting *c = OWNER(job, struct collecting, job);
    if (!c->cell->stopping)
        answer_part(c);
    text_free(&c->records);
    free(c);
}

void request_log_records(struct ask *ask)
{
    struct log_span span = {.inclusive = json_get_true(ask->json, "inclusive")};
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!read_stamp(json_get_string(ask->json, "after"), &span.after) ||
        !read_stamp(json_get_string(ask->json, "until"), &span.until)) {
        ask_fail(ask, ERR_USAGE, "'after' and 'until' are timestamps of 24 hexadecimal digits.");
        return;
    }
    if (!volume->host || ask->cell->stopping) {
        ask_fail(ask, ERR_NOENT, "This node serves no replica of the volume.");
        return;
    }
    struct collecting *c = zalloc(sizeof *c);
    c->job = (struct env_job){.run = collect, .done = collected};
    c->cell = ask->cell;
    c->ask = ask;
    c->span = span;
    find_log(volume->host, &c->log);
    c->cell->env->ops->submit(c->cell->env, &c->job);
}

/* --- the damaged node: each gap, from each node in turn --- */

struct repairing {
    struct env_job job;
    struct host *host;
    void (*done)(struct host *host, bool repaired);
    struct host_log log;
    struct record_gap gaps[GAPS_MAX];
    uint32_t gap_count, gap, filled;
    uint32_t nodes[GROUP_MAX], node_count, node;
    struct text records;
    enum err err;
};

static void advance(struct repairing *r);

static void submit(struct repairing *r, void (*run)(struct env_job *job),
                   void (*done)(struct env_job *job))
{
    INVARIANT(r->host->state == HOST_OPENING && !r->host->store); /* LR1 */
    r->job = (struct env_job){.run = run, .done = done};
    r->log.files.env->ops->submit(r->log.files.env, &r->job);
}

static void end_attempt(struct repairing *r, bool filled)
{
    text_clear(&r->records);
    r->filled += filled;
    if (filled || ++r->node >= r->node_count) {
        r->node = 0;
        r->gap++;
    }
    advance(r);
}

static enum err save_segment(struct env *env, const char *path, struct bytes contents)
{
    struct store_error error;
    enum err err = whole_file_write(path, contents, 0600, &error);
    if (err != OK)
        env->ops->log(env, error.text);
    return err;
}

static void fill(struct env_job *job)
{
    struct repairing *r = OWNER(job, struct repairing, job);
    const struct bytes records = {(const uint8_t *)text_string(&r->records), r->records.len};
    r->err = log_fill(&r->log.files, &r->gaps[r->gap], records, save_segment);
}

static void fill_done(struct env_job *job)
{
    struct repairing *r = OWNER(job, struct repairing, job);
    const struct record_gap *gap = &r->gaps[r->gap];
    if (r->err == OK)
        journal("volume %s: segment %08x is repaired; %llu records came from another replica",
                r->host->volume->record.name, gap->to.segment, (unsigned long long)gap->count);
    end_attempt(r, r->err == OK);
}

static bool take_part(struct repairing *r, const char *hex)
{
    size_t len = hex ? strlen(hex) / 2 : 0;
    uint8_t *bytes = allocated(malloc(len + 1));
    bool taken = len && r->records.len + len <= GAP_BYTES_MAX && hex_read(hex, bytes, len);
    if (taken)
        text_add_bytes(&r->records, bytes, len);
    free(bytes);
    return taken;
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct repairing *r = ctx;
    if (err != OK || !take_part(r, json_get_string(answer, "records")))
        end_attempt(r, false);
    else if (r->records.len < (size_t)json_get_integer(answer, "total"))
        advance(r);
    else
        submit(r, fill, fill_done);
}

static void ask_for_part(struct repairing *r)
{
    const struct log_span *span = &r->gaps[r->gap].span;
    INVARIANT(r->node < r->node_count);
    json_t *json = json_pack("{s:s, s:o, s:o, s:o, s:b, s:o}", "request", "log-records", "volume",
                             hex_json(r->log.uuid, 16), "after", stamp_json(span->after), "until",
                             stamp_json(span->until), "inclusive", span->inclusive, "offset",
                             json_number(r->records.len));
    call_node(
        r->host->cell, r->nodes[r->node],
        &(struct call_options){.json = json, .timeout_ms = CALL_MS, .done = answered, .ctx = r});
}

static void advance(struct repairing *r)
{
    if (r->gap == r->gap_count || r->host->cell->stopping) {
        r->done(r->host, r->filled > 0);
        text_free(&r->records);
        free(r);
    } else if (!r->gaps[r->gap].count) {
        submit(r, fill, fill_done);
    } else if (r->node_count) {
        ask_for_part(r);
    } else {
        end_attempt(r, false);
    }
}

static void search(struct env_job *job)
{
    struct repairing *r = OWNER(job, struct repairing, job);
    r->gap_count = log_find_gaps(&r->log.files, GAPS_REPLAYED, r->gaps);
}

static void searched(struct env_job *job)
{
    advance(OWNER(job, struct repairing, job));
}

void log_repair(struct host *host, void (*done)(struct host *host, bool repaired))
{
    const struct record_volume *record = &host->volume->record;
    struct repairing *r = zalloc(sizeof *r);
    INVARIANT(!contract_is_lazy(&host->volume->contract) && !trusts_nobody(host->volume)); /* LR2 */
    r->host = host;
    r->done = done;
    find_log(host, &r->log);
    for (uint32_t i = 0; i < record->replica_count; i++)
        if (record->replicas[i] != host->cell->file.node)
            r->nodes[r->node_count++] = record->replicas[i];
    submit(r, search, searched);
}
