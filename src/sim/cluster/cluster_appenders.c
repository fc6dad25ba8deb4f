/* SPDX-License-Identifier: MIT
 *
 * cluster_appenders.c: see cluster_appenders.h. Records are numbered as they are begun, and all
 * bytes of one follow from its number, with which it starts.
 */
#include "sim/cluster/cluster_appenders.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"

#define MS           UINT64_C(1000000)
#define RECORD_MOST  (24u << 10)
#define RECORDS_MOST 1024u

struct appender {
    struct request request;
    struct env_timer timer;
    struct appenders *all;
    struct cluster_agent *agent;
    uint32_t record;
    bool asks;
    uint8_t bytes[RECORD_MOST];
};

struct appenders {
    struct cluster *cluster;
    struct request request;
    uint64_t ino;
    struct record_fate {
        uint32_t length;
        bool acknowledged, found;
    } records[RECORDS_MOST];
    uint32_t record_count, count;
    uint8_t wanted[RECORD_MOST], got[2 * RECORD_MOST];
    struct appender list[];
};

static void fill(uint8_t *bytes, uint32_t record, uint32_t length)
{
    INVARIANT(length >= sizeof record && length <= RECORD_MOST);
    for (uint32_t i = 0; i < length; i++)
        bytes[i] = (uint8_t)(1 + (record * 7 + i + i / 251) % 255);
    memcpy(bytes, &record, sizeof record);
}

static void later(struct appender *a)
{
    struct env *env = a->agent->env;
    env->ops->timer_start(env, &a->timer, run_below(cluster_run(a->all->cluster), 600) * MS);
}

static void answered(struct request *request)
{
    struct appender *a = OWNER(request, struct appender, request);
    struct cluster_client stranger = {.cluster = a->all->cluster, .agent = a->agent};
    enum err err = request->err;
    /* Where sessions may be ended, write-back loses what it has acknowledged. */
    a->all->records[a->record].acknowledged = err == OK && !stranger.cluster->fences;
    if (err != OK && !client_expects(&stranger, err) && !stranger.cluster->gave_up)
        run_broken(cluster_run(stranger.cluster), "error", "an append was answered with %s",
                   err_name(err));
    request_end(request);
    a->asks = false;
    later(a);
}

static void due(struct env_timer *timer)
{
    struct appender *a = OWNER(timer, struct appender, timer);
    struct appenders *all = a->all;
    struct run *run = cluster_run(all->cluster);
    struct executor *executor = remote_executor(a->agent->stack.remote);
    if (run->healed || all->cluster->gave_up || all->record_count == RECORDS_MOST)
        return;
    uint32_t length = RECORD_MOST - run_below(run, RECORD_MOST - 8);
    a->record = all->record_count++;
    all->records[a->record].length = length;
    fill(a->bytes, a->record, length);
    request_begin(&a->request);
    a->request.op = (struct fs_op){.code = FS_WRITE,
                                   .cred = {.checked = true},
                                   .ino = all->ino,
                                   .flags = FS_WRITE_APPEND,
                                   .value = {a->bytes, length}};
    a->request.done = answered;
    a->asks = true;
    if (executor->ops->execute(executor, &a->request))
        answered(&a->request);
}

static enum err perform(struct appenders *all, struct fs_op op)
{
    request_end(&all->request);
    request_begin(&all->request);
    all->request.op = op;
    all->request.op.cred.checked = true;
    all->request.into = all->got;
    all->request.durable = op.code != FS_READ;
    return cluster_do(all->cluster, &all->request);
}

struct appenders *appenders_new(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    uint32_t count = (uint32_t)scenario_option_number(run->scenario, "appenders", 0);
    if (!count)
        return NULL;
    struct appenders *all = zalloc(sizeof *all + count * sizeof *all->list);
    all->cluster = cluster;
    enum err err = perform(all, (struct fs_op){.code = FS_MKNOD,
                                               .ino = FS_ROOT_INO,
                                               .name = bytes_from("records"),
                                               .mode = 0100644});
    all->ino = all->request.result.attr.ino;
    if (err != OK)
        run_broken(run, "start", "the appenders have no file: %s", err_name(err));
    for (; err == OK && all->count < count; all->count++) {
        struct appender *a = &all->list[all->count];
        a->all = all;
        a->agent = &cluster->agents[all->count % cluster->agent_count];
        a->timer.fire = due;
        later(a);
    }
    return all;
}

/* Reads the record at *offset, and moves behind it. False: that was the end, or *fault is set. */
static bool read_record(struct appenders *all, uint64_t *offset, const char **fault)
{
    uint32_t number = 0;
    enum err err = perform(
        all,
        (struct fs_op){.code = FS_READ, .ino = all->ino, .offset = *offset, .length = RECORD_MOST});
    uint64_t length = all->request.result.length;
    *fault = err == OK ? NULL : "the read fails";
    if (err != OK || !length)
        return false;
    memcpy(&number, all->got, sizeof number);
    struct record_fate *record = number < all->record_count ? &all->records[number] : NULL;
    if (record)
        fill(all->wanted, number, record->length);
    if (!record || length < record->length || memcmp(all->got, all->wanted, record->length) != 0)
        *fault = "there is no whole record";
    else if (record->found)
        *fault = "a record comes a second time";
    if (*fault)
        return false;
    record->found = true;
    *offset += record->length;
    return true;
}

void appenders_inspect(struct appenders *all)
{
    const char *fault = NULL;
    uint64_t offset = 0;
    if (!all)
        return;
    struct run *run = cluster_run(all->cluster);
    for (uint32_t i = 0; i < all->count; i++)
        if (all->list[i].asks)
            fault = "an append is never answered";
    while (!fault && read_record(all, &offset, &fault))
        ;
    for (uint32_t i = 0; !fault && i < all->record_count; i++)
        if (all->records[i].acknowledged && !all->records[i].found)
            fault = "the file ends without an acknowledged record";
    if (fault)
        run_broken(run, "chunks", "at byte %" PRIu64 " of the appenders' file %s", offset, fault);
    run_say(run, "appenders", "%u records, %" PRIu64 " bytes", all->record_count, offset);
}

void appenders_free(struct appenders *all)
{
    if (!all)
        return;
    for (struct appender *a = all->list; a < all->list + all->count; a++) {
        if (a->agent->env)
            a->agent->env->ops->timer_stop(a->agent->env, &a->timer);
        request_abandon(&a->request);
    }
    request_abandon(&all->request);
    free(all);
}
