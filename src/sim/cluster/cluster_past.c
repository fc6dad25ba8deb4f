/* SPDX-License-Identifier: MIT
 *
 * cluster_past.c: machines that read the volume as it was a moment ago, twice, with some seconds
 * between: whatever others have changed meanwhile, and whoever is the primary then, it has to be
 * the same. A replica that was damaged may not have it any more, and says so. In the end every
 * other replica has those states, however often it was copied. After that, objects are falsified on
 * purpose (cluster_inspect.c): then nothing is judged any more.
 *
 * With the option snapshots they also take snapshots, read them again and again, and delete them. A
 * snapshot has to be there, and the same, for as long as it is listed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/moment.h"
#include "core/fs/snapshots.h"
#include "sim/acts/look.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_past.h"

#define MS           UINT64_C(1000000)
#define READERS      3u
#define FILES        12u   /* of the root directory, whose ends are read */
#define END          2048u /* bytes */
#define SAMPLE_EVERY 3u
#define AGO_MS       2000u /* at most */
#define SAMPLES      8u    /* states that are compared in the end */
#define NAMED        8u    /* snapshots at once */

struct named {
    char name[16];
    bool taken, busy;    /* busy: somebody reads or changes it */
    bool read;           /* `hash` is what it was when it was read first */
    uint64_t time, hash; /* time: names its state */
};

struct reader {
    struct request request; /* comes first */
    struct cluster *cluster;
    struct cluster_agent *agent;
    struct moment moment;
    struct named *named;    /* that it works on, or NULL */
    struct env_timer timer; /* of the clients' env */
    bool reads;             /* the moment is there */
    uint32_t pass;
    uint64_t hash, first; /* of what was read; in the first pass */
    uint64_t inos[FILES], sizes[FILES];
    uint32_t count, next;
    uint8_t bytes[END];
};

struct cluster_past {
    uint64_t least_ns;
    uint64_t looks, gone;
    uint64_t samples[SAMPLES]; /* times of some that were read twice, or 0 */
    uint32_t named_most;
    uint64_t taken, named_looks, serial;
    struct named named[NAMED];
    struct reader readers[READERS];
};

static void ask(struct reader *reader);

static void later(struct reader *reader, void (*fire)(struct env_timer *timer))
{
    struct env *env = cluster_env(reader->cluster);
    uint64_t least = reader->cluster->past->least_ns;
    reader->timer.fire = fire;
    if (!reader->cluster->gave_up)
        env->ops->timer_start(env, &reader->timer,
                              least + run_random(cluster_run(reader->cluster)) % least);
}

static struct reader *of_timer(struct env_timer *timer)
{
    return OWNER(timer, struct reader, timer);
}

static void due(struct env_timer *timer);

/* --- the end --- */

static void let_go(struct reader *reader)
{
    if (reader->named)
        reader->named->busy = false;
    reader->named = NULL;
    later(reader, due);
}

static void ended(void *ctx, enum err err)
{
    struct reader *reader = ctx;
    (void)err;
    moment_free(&reader->moment);
    reader->reads = false;
    let_go(reader);
}

static void stop(struct reader *reader, enum err err)
{
    struct cluster *cluster = reader->cluster;
    bool explained = cluster->gave_up || cluster->patience_ns || cluster->ever_erred ||
                     cluster->ever_rotted || cluster_run(cluster)->healed;
    if (err == ERR_SNAPSHOT_GONE && reader->named && !cluster->ever_rotted &&
        !cluster_run(cluster)->healed) {
        run_broken(cluster_run(cluster), "error", "the snapshot '%s' is gone", reader->named->name);
    } else if (err == ERR_SNAPSHOT_GONE) {
        MARK(past_gone);
        cluster->past->gone++;
    } else if (err != OK && !explained) {
        run_broken(cluster_run(cluster), "error", "who reads an earlier state gets %s",
                   err_name(err));
    }
    moment_end(&reader->moment, ended, reader);
}

/* --- reading --- */

static void add(struct reader *reader, const void *data, size_t len)
{
    reader->hash = checksum64(data, len, reader->hash);
}

static void take_names(struct reader *reader)
{
    const struct fs_result *result = &reader->request.result;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        add(reader, entry->name.data, entry->name.len);
        add(reader, &entry->attr, sizeof entry->attr);
        if ((entry->attr.mode & 0170000) != 0100000 || reader->count == FILES)
            continue;
        reader->inos[reader->count] = entry->attr.ino;
        reader->sizes[reader->count++] = entry->attr.size;
    }
}

static void again(struct env_timer *timer)
{
    struct reader *reader = of_timer(timer);
    reader->hash = reader->count = reader->next = 0;
    reader->pass++;
    ask(reader);
}

/* Of a snapshot one pass will do: there will be others. */
static void snapshot_read_over(struct reader *reader)
{
    struct named *named = reader->named;
    struct cluster *cluster = reader->cluster;
    cluster->past->named_looks += named->read;
    if (named->read && named->hash != reader->hash && !cluster_run(cluster)->healed)
        run_broken(cluster_run(cluster), "error", "the snapshot '%s' is not what it was",
                   named->name);
    named->read = true;
    named->hash = reader->hash;
    stop(reader, OK);
}

static void pass_over(struct reader *reader)
{
    struct cluster *cluster = reader->cluster;
    if (reader->named) {
        snapshot_read_over(reader);
        return;
    }
    if (reader->pass == 0) {
        reader->first = reader->hash;
        later(reader, again);
        return;
    }
    if (cluster->past->looks / SAMPLE_EVERY < SAMPLES && !cluster_run(cluster)->healed)
        cluster->past->samples[cluster->past->looks / SAMPLE_EVERY] = reader->moment.time;
    cluster->past->looks++;
    if (reader->hash != reader->first && !cluster_run(cluster)->healed)
        run_broken(cluster_run(cluster), "error", "an earlier state is not what it was");
    stop(reader, OK);
}

static void answered(struct request *request)
{
    struct reader *reader = (struct reader *)(void *)request;
    enum err err = request->err;
    if (err == OK && request->op.code == FS_READDIR)
        take_names(reader);
    else if (err == OK)
        add(reader, reader->bytes, request->result.length);
    request_end(request);
    if (err != OK)
        stop(reader, err);
    else if (reader->next == reader->count)
        pass_over(reader);
    else
        ask(reader);
}

/* The names first, then one file after another. */
static void ask(struct reader *reader)
{
    struct request *request = &reader->request;
    struct executor *executor = &reader->moment.executor;
    request_begin(request);
    request->done = answered;
    request->op.cred = (struct fs_cred){.checked = true};
    if (reader->count == 0) {
        request->op.code = FS_READDIR;
        request->op.ino = FS_ROOT_INO;
        request->op.flags = FS_READDIR_PLUS;
        request->op.length = 64;
    } else {
        uint64_t size = reader->sizes[reader->next];
        request->op.code = FS_READ;
        request->op.ino = reader->inos[reader->next++];
        request->op.offset = size > END ? size - END : 0;
        request->op.length = END;
        request->into = reader->bytes;
    }
    if (executor->ops->execute(executor, request))
        answered(request);
}

/* --- beginning --- */

static void begun(void *ctx, enum err err)
{
    struct reader *reader = ctx;
    if (err == OK)
        ask(reader);
    else
        stop(reader, err);
}

static void look(struct reader *reader, uint64_t time)
{
    struct cluster *cluster = reader->cluster;
    reader->hash = reader->count = reader->next = reader->pass = 0;
    reader->reads = true;
    moment_init(&reader->moment, remote_executor(reader->agent->stack.remote), ++cluster->isolated);
    moment_begin_state(&reader->moment, time, begun, reader);
}

/* --- snapshots --- */

static void say_named(struct reader *reader, enum fs_code code,
                      void (*answered_then)(struct request *request))
{
    struct request *request = &reader->request;
    struct executor *executor = remote_executor(reader->agent->stack.remote);
    request_begin(request);
    request->done = answered_then;
    request->op.code = code;
    request->op.ino = FS_SNAPSHOTS_INO;
    request->op.flags = code == FS_MKDIR ? FS_SNAPSHOT_SKIPS_SITES : 0;
    request->op.name = bytes_from(reader->named->name);
    if (executor->ops->execute(executor, request))
        answered_then(request);
}

static void found(struct request *request)
{
    struct reader *reader = (struct reader *)(void *)request;
    enum err err = request->err;
    reader->named->time = request->result.attr.ino;
    request_end(request);
    reader->named->taken = err == OK;
    if (err == OK)
        look(reader, reader->named->time);
    else
        let_go(reader);
}

static void taken(struct request *request)
{
    struct reader *reader = (struct reader *)(void *)request;
    enum err err = request->err;
    request_end(request);
    reader->cluster->past->taken += err == OK;
    if (err == OK)
        say_named(reader, FS_LOOKUP, found);
    else
        let_go(reader); /* it may be there all the same: nobody comes back to it */
}

static void deleted(struct request *request)
{
    struct reader *reader = (struct reader *)(void *)request;
    request_end(request);
    reader->named->taken = false;
    let_go(reader);
}

/* False: there is none that nobody works on. */
static bool turn_to_named(struct reader *reader)
{
    struct cluster_past *past = reader->cluster->past;
    struct run *run = cluster_run(reader->cluster);
    struct named *named = &past->named[run_below(run, past->named_most)];
    bool over = run->healed; /* what stores have is compared then: nothing changes any more */
    if (named->busy || (over && !named->taken))
        return false;
    reader->named = named;
    named->busy = true;
    if (!named->taken) {
        *named = (struct named){.busy = true};
        snprintf(named->name, sizeof named->name, "s%llu", (unsigned long long)++past->serial);
        say_named(reader, FS_MKDIR, taken);
    } else if (!over && named->read && run_below(run, 6) == 0) {
        say_named(reader, FS_RMDIR, deleted);
    } else {
        look(reader, named->time);
    }
    return true;
}

static void due(struct env_timer *timer)
{
    struct reader *reader = of_timer(timer);
    struct cluster *cluster = reader->cluster;
    struct run *run = cluster_run(cluster);
    struct env *env = cluster_env(cluster);
    reader->agent = &cluster->agents[run_below(run, cluster->agent_count)];
    if (!cluster->past->named_most)
        look(reader, stamp_time(env->ops->wall_ns(env) - run_below(run, AGO_MS) * MS));
    else if (!turn_to_named(reader))
        later(reader, due);
}

void past_begin_all(struct cluster *cluster)
{
    uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "look-back-ms", 0);
    if (!ms)
        return;
    cluster->past = zalloc(sizeof *cluster->past);
    cluster->past->least_ns = ms * MS;
    cluster->past->named_most =
        (uint32_t)scenario_option_number(cluster_run(cluster)->scenario, "snapshots", 0);
    if (cluster->past->named_most > NAMED)
        cluster->past->named_most = NAMED;
    for (uint32_t i = 0; i < READERS; i++) {
        cluster->past->readers[i].cluster = cluster;
        later(&cluster->past->readers[i], due);
    }
}

static bool compare_state(struct cluster *cluster, struct stamp at)
{
    struct run *run = cluster_run(cluster);
    uint64_t first = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        uint64_t digest;
        if (cluster->nodes[i].witness)
            continue;
        enum err err = look_at_snapshot(run, cluster->nodes[i].base.store, at, &digest);
        if (err == ERR_SNAPSHOT_GONE && cluster->ever_rotted)
            continue;
        if (err || (first && digest != first)) {
            run_broken(run, "convergence", "node %u: the state of %llu: %s", i,
                       (unsigned long long)at.time,
                       err ? err_name(err) : "it is not what others have");
            return false;
        }
        first = digest;
    }
    return true;
}

bool past_inspect(struct cluster *cluster)
{
    const struct cluster_past *past = cluster->past;
    for (uint32_t i = 0; past && i < SAMPLES && past->samples[i]; i++)
        if (!compare_state(cluster, (struct stamp){past->samples[i], UINT32_MAX}))
            return false;
    return true;
}

void past_end_all(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    if (!cluster->past)
        return;
    run_say(cluster_run(cluster), "past", "%llu states were read twice, %llu were gone",
            (unsigned long long)cluster->past->looks, (unsigned long long)cluster->past->gone);
    if (cluster->past->named_most)
        run_say(cluster_run(cluster), "past",
                "%llu snapshots were taken, and read again %llu times",
                (unsigned long long)cluster->past->taken,
                (unsigned long long)cluster->past->named_looks);
    for (uint32_t i = 0; i < READERS; i++) {
        struct reader *reader = &cluster->past->readers[i];
        env->ops->timer_stop(env, &reader->timer);
        request_abandon(&reader->request);
        if (reader->reads)
            request_abandon(&reader->moment.request);
    }
    free(cluster->past);
    cluster->past = NULL;
}
