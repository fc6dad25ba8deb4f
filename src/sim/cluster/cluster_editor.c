/* SPDX-License-Identifier: MIT
 *
 * cluster_editor.c: see cluster_editor.h.
 */
#include "sim/cluster/cluster_editor.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"

#define MS         UINT64_C(1000000)
#define FILE_MOST  (3u << 17) /* three blocks */
#define WRITE_MOST (64u << 10)
#define PUNCH      3u /* FALLOC_FL_PUNCH_HOLE and FALLOC_FL_KEEP_SIZE */

struct editor {
    struct request request;
    struct env_timer timer;
    struct cluster *cluster;
    uint64_t ino, size;
    bool asks;
    bool unsure;     /* a change has failed and may have been made: the file is emptied next */
    uint32_t losses; /* of its agent, when the file was last emptied */
    uint64_t changes, reads;
    uint8_t file[FILE_MOST], buffer[FILE_MOST];
};

static void later(struct editor *e)
{
    struct run *run = cluster_run(e->cluster);
    struct env *env = e->cluster->agents[0].env;
    uint32_t most_ms = run_below(run, 6) ? 40 : 700; /* now and then the file rests */
    env->ops->timer_start(env, &e->timer, (1 + run_below(run, most_ms)) * MS);
}

/* --- what an answer means --- */

/* A write that the agent has answered can still fail, as on a full disk. */
static bool knows_file(const struct editor *e)
{
    return !e->unsure && e->losses == e->cluster->agents[0].losses;
}

static void judge_read(struct editor *e)
{
    const struct fs_op *op = &e->request.op;
    uint64_t left = op->offset < e->size ? e->size - op->offset : 0;
    uint64_t length = op->length < left ? op->length : left;
    e->reads++;
    if (!knows_file(e))
        return;
    if (e->request.result.length != length || memcmp(e->buffer, e->file + op->offset, length) != 0)
        run_broken(cluster_run(e->cluster), "chunks",
                   "the editor reads other bytes than it wrote: %" PRIu64 " at %" PRIu64,
                   op->length, op->offset);
}

static void put(struct editor *e, uint64_t offset, const uint8_t *bytes, uint64_t length)
{
    INVARIANT(offset + length <= FILE_MOST);
    memmove(e->file + offset, bytes, length);
    if (length && offset + length > e->size)
        e->size = offset + length;
}

static void note_change(struct editor *e)
{
    const struct fs_op *op = &e->request.op;
    e->changes++;
    if (op->code == FS_WRITE) {
        put(e, op->offset, op->value.data, op->value.len);
    } else if (op->code == FS_COPY) {
        put(e, op->offset2, e->file + op->offset, e->request.result.length);
    } else if (op->code == FS_FALLOCATE) {
        memset(e->file + op->offset, 0, op->length);
    } else {
        e->size = op->attr.size;
        memset(e->file + e->size, 0, FILE_MOST - e->size);
    }
    if (op->code == FS_SETATTR && !e->size) {
        e->unsure = false;
        e->losses = e->cluster->agents[0].losses;
    }
}

static void note_answer(struct editor *e)
{
    const struct request *request = &e->request;
    struct cluster_client stranger = {.cluster = e->cluster, .agent = e->cluster->agents};
    enum err err = request->err;
    if (err == OK && request->op.code == FS_READ)
        judge_read(e);
    else if (err == OK)
        note_change(e);
    else if (err != ERR_IO && err != ERR_TIMEOUT && !client_expects(&stranger, err))
        run_broken(cluster_run(e->cluster), "error", "the editor's %s was answered with %s",
                   fs_code_name(request->op.code), err_name(err));
    e->unsure |= err != OK && request->op.code != FS_READ;
}

static void answered(struct request *request)
{
    struct editor *e = OWNER(request, struct editor, request);
    note_answer(e);
    request_end(request);
    e->asks = false;
    later(e);
}

/* --- what it does next --- */

/* Half of them are the start of a page. */
static uint32_t draw_place(struct run *run, uint32_t below)
{
    uint32_t place = run_below(run, below);
    return run_below(run, 2) ? place : place - place % PAGE_BYTES;
}

static void draw_write(struct editor *e, struct fs_op *op)
{
    struct run *run = cluster_run(e->cluster);
    uint64_t word = run_random(run);
    for (uint64_t at = 0; at < op->length; at += sizeof word, word += 0x0101010101010101u)
        memcpy(e->buffer + at, &word, sizeof word);
    op->code = FS_WRITE;
    op->value = (struct bytes){e->buffer, op->length};
    op->length = 0;
}

static void draw(struct editor *e, struct fs_op *op)
{
    struct run *run = cluster_run(e->cluster);
    uint32_t what = run_below(run, 20);
    op->offset = draw_place(run, FILE_MOST - WRITE_MOST);
    op->length = WRITE_MOST - draw_place(run, WRITE_MOST);
    if (!knows_file(e) || what == 0) {
        op->code = FS_SETATTR;
        op->set = FS_SET_SIZE;
        op->attr.size = knows_file(e) ? draw_place(run, FILE_MOST) : 0;
    } else if (what < 3) {
        op->code = FS_FALLOCATE;
        op->flags = PUNCH;
    } else if (what < 5) {
        op->code = FS_COPY;
        op->flags = scenario_option_number(run->scenario, "sharing", 0) ? FS_COPY_SHARE : 0;
        op->ino2 = op->ino;
        op->offset2 = (op->offset + FILE_MOST / 3) % (FILE_MOST - WRITE_MOST);
    } else if (what < 12) {
        op->length = what < 8 ? 1 + op->length / 8 : op->length;
        draw_write(e, op);
    } else {
        op->code = FS_READ;
        op->length *= 2;
    }
}

static void begin_request(struct editor *e)
{
    request_begin(&e->request);
    e->request.op.cred.checked = true;
    e->request.op.ino = e->ino;
    e->request.into = e->buffer;
}

static void due(struct env_timer *timer)
{
    struct editor *e = OWNER(timer, struct editor, timer);
    struct executor *executor = remote_executor(e->cluster->agents[0].stack.remote);
    if (cluster_run(e->cluster)->healed || e->cluster->gave_up)
        return;
    begin_request(e);
    draw(e, &e->request.op);
    e->request.done = answered;
    e->request.durable = e->request.op.code != FS_READ;
    e->asks = true;
    if (executor->ops->execute(executor, &e->request))
        answered(&e->request);
}

/* --- all --- */

struct editor *editor_new(struct cluster *cluster)
{
    struct editor *e = zalloc(sizeof *e);
    e->cluster = cluster;
    e->timer.fire = due;
    e->ino = FS_ROOT_INO;
    begin_request(e);
    e->request.op.code = FS_MKNOD;
    e->request.op.name = bytes_from("edited");
    e->request.op.mode = 0100644;
    e->request.durable = true;
    enum err err = cluster_do(cluster, &e->request);
    e->ino = e->request.result.attr.ino;
    if (err != OK) {
        run_broken(cluster_run(cluster), "start", "the editor has no file: %s", err_name(err));
        return e;
    }
    request_end(&e->request);
    later(e);
    return e;
}

void editor_inspect(struct editor *e)
{
    struct run *run = cluster_run(e->cluster);
    if (e->asks)
        run_broken(run, "progress", "the editor's %s is never answered",
                   fs_code_name(e->request.op.code));
    if (e->asks || e->unsure)
        return;
    begin_request(e);
    e->request.op.code = FS_READ;
    e->request.op.length = FILE_MOST;
    enum err err = cluster_do(e->cluster, &e->request);
    if (err == OK)
        judge_read(e);
    else if (err != ERR_CORRUPT || !e->cluster->ever_rotted)
        run_broken(run, "chunks", "after all faults the editor's read fails: %s", err_name(err));
    run_say(run, "editor", "%" PRIu64 " changes, %" PRIu64 " reads", e->changes, e->reads);
}

void editor_free(struct editor *e)
{
    struct env *env = e->cluster->agents[0].env;
    if (env)
        env->ops->timer_stop(env, &e->timer);
    request_abandon(&e->request);
    free(e);
}
