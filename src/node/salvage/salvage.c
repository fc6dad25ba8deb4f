/* SPDX-License-Identifier: MIT
 *
 * salvage.c: see salvage.h.
 */
#include "node/salvage/salvage.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/local.h"
#include "core/client/snapshots.h"
#include "core/replica/gossip/stored.h"
#include "core/store/start.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/mountinfo.h"
#include "io/s3/client.h"
#include "node/salvage/read_only_env.h"
#include "node/salvage/report.h"

#define SOURCE "pactfs-salvage-" /* and the process's ID: the mount's source in the mount table */
#define END_MS 20000

struct salvage {
    uv_loop_t loop;
    uv_signal_t signals[2];
    struct findings found;
    struct salvaged_volume volume;
    struct s3 *s3;
    struct {
        char name[COLD_STORE_MAX];
        struct s3_store store;
    } last_s3;
    struct local_chunks chunks;
    struct replica *replica;
    struct replica_rules rules;
    struct local_executor executor;
    struct snapshots_view snapshots;
    struct agent *agent;
    struct mount *mount; /* NULL once it is being closed */
};

/* --- reading --- */

static enum err apply(void *ctx, struct request *request)
{
    struct salvage *s = ctx;
    struct fs_op *op = &request->op;
    if (!fs_only_reads(op))
        return ERR_READ_ONLY;
    fs_forget_atime(op);
    if (s->volume.best->about.multi_site && op->ino == FS_SNAPSHOTS_INO &&
        (op->code == FS_LOOKUP || op->code == FS_READDIR))
        return lazy_snapshots_read(request);
    return fs_apply(&request->ws, replica_volume(s->replica), op, &request->result);
}

static enum err find_s3_store(void *ctx, const char *name, struct s3_store *out)
{
    struct salvage *s = ctx;
    if (strcmp(name, s->last_s3.name) != 0 &&
        findings_s3_store(&s->found, name, &s->last_s3.store) != OK)
        return ERR_NOENT;
    snprintf(s->last_s3.name, sizeof s->last_s3.name, "%s", name);
    *out = s->last_s3.store;
    return OK;
}

static void assemble(struct salvage *s)
{
    struct env *env = s->volume.env;
    struct store *store = s->volume.best->store;
    const struct agent_limits limits = agent_limits_default();
    store_start(store);
    s->s3 = s3_open(&(struct s3_options){.loop = &s->loop,
                                         .env = env,
                                         .limits = s3_limits_default(),
                                         .find = find_s3_store,
                                         .ctx = s});
    s->chunks.disks = (const char *const *)s->found.disks.items;
    s->chunks.disk_count = s->found.disks.count;
    s->chunks.buckets = s3_buckets(s->s3);
    local_chunks_begin(&s->chunks, env, store);
    INVARIANT(replica_new_member(env, store, 1, NULL, &s->replica) == OK);
    s->rules = (struct replica_rules){.apply = apply, .ctx = s};
    replica_set_rules(s->replica, &s->rules);
    struct executor *local = local_executor_init(&s->executor, s->replica);
    local->reclaims = true; /* so the agent never asks for it */
    INVARIANT(agent_new(env, snapshots_view_init(&s->snapshots, local, env->ops->wall_ns(env)),
                        &limits, &s->agent) == OK);
}

/* --- ending --- */

static void s3_closed(void *ctx)
{
    struct salvage *s = ctx;
    s->s3 = NULL;
}

static void drained(void *ctx)
{
    struct salvage *s = ctx;
    uv_stop(&s->loop);
}

static void unmounted(void *ctx, const struct mount_closed *how)
{
    struct salvage *s = ctx;
    (void)how;
    agent_forget_all(s->agent);
    agent_drain(s->agent, drained, s);
}

static void stop(void *ctx)
{
    struct salvage *s = ctx;
    struct mount *mount = s->mount;
    s->mount = NULL;
    if (mount)
        mount_close(mount, unmounted, s);
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    stop(handle->data);
}

static void take_apart(struct salvage *s)
{
    s3_close(s->s3, s3_closed, s);
    while (s->s3 || s->chunks.jobs)
        uv_run(&s->loop, UV_RUN_ONCE);
    agent_free(s->agent);
    replica_free(s->replica);
    local_chunks_end(&s->chunks);
}

/* --- beginning --- */

static enum err open_volume(struct salvage *s, const struct salvage_options *options,
                            struct text *why)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        const char *dir = options->dirs[i];
        if (access(dir, R_OK) != 0) {
            text_add(why, "%s cannot be read: %s.", dir, strerror(errno));
            return ERR_NOENT;
        }
        if (!findings_add(&s->found, dir)) {
            text_add(why, "%s holds no PactFS data. Name a home, a data disk or a replica.", dir);
            return ERR_NOT_A_STORE;
        }
    }
    s->volume.wanted = options->volume;
    s->volume.rebuild_index = options->rebuild_index;
    return salvaged_open(&s->volume, &s->found.stores, why);
}

static void serve(struct salvage *s, const struct salvage_options *options, json_t *report)
{
    for (int i = 0; i < 2; i++) {
        INVARIANT(uv_signal_init(&s->loop, &s->signals[i]) == 0);
        s->signals[i].data = s;
        INVARIANT(uv_signal_start(&s->signals[i], on_signal, i ? SIGINT : SIGTERM) == 0);
    }
    json_object_set_new(report, "mount", json_name(options->mount));
    json_object_set_new(report, "pid", json_integer(getpid()));
    options->ready(options->ctx, report);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    for (int i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&s->signals[i], NULL);
}

static enum err mount_and_serve(struct salvage *s, const struct salvage_options *options,
                                struct text *why)
{
    char source[48];
    struct store_error error = {""};
    snprintf(source, sizeof source, SOURCE "%ld", (long)getpid());
    const struct mount_options mount = {.dir = options->mount,
                                        .fsname = source,
                                        .read_only = true,
                                        .untrusted = true,
                                        .on_unmounted = stop,
                                        .ctx = s};
    assemble(s);
    json_t *report = salvage_report(&s->volume, &s->found, &s->chunks);
    enum err err = mount_open(s->volume.env, s->agent, &mount, &s->mount, &error);
    if (err == OK)
        serve(s, options, report);
    else
        json_decref(report);
    text_add(why, "%s", error.text);
    take_apart(s);
    return err;
}

void salvage_run(const struct salvage_options *options)
{
    struct salvage *s = zalloc(sizeof *s);
    struct text why = {0}, shown = {0};
    signal(SIGPIPE, SIG_IGN);
    INVARIANT(uv_loop_init(&s->loop) == 0);
    s->volume.env = read_only_env_new(&s->loop, false);
    enum err err = open_volume(s, options, &why);
    if (err == OK)
        err = mount_and_serve(s, options, &why);
    salvaged_close(&s->volume);
    text_add_shown(&shown, bytes_from(text_string(&why)));
    if (err != OK)
        options->ready(options->ctx, json_refusal(err, text_string(&shown)));
    read_only_env_free(s->volume.env);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&s->loop) == 0);
    findings_free(&s->found);
    text_free(&why);
    text_free(&shown);
    free(s);
}

/* --- from another process --- */

/* 0: the mount on top is none of these. */
static long process_behind(const char *dir)
{
    struct mount_table table;
    struct mount_entry entry;
    long pid = 0;
    if (!mount_table_open(&table, 0))
        return 0;
    while (mount_table_next(&table, &entry))
        if (strcmp(entry.dir, dir) == 0)
            pid = strncmp(entry.source, SOURCE, strlen(SOURCE)) == 0
                      ? strtol(entry.source + strlen(SOURCE), NULL, 10)
                      : 0;
    mount_table_close(&table);
    return pid;
}

int salvage_unmount(const char *dir, bool force)
{
    long pid = process_behind(dir);
    if (pid <= 0)
        return ENOENT;
    struct pollfd process = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
    int error = mounted_release(dir, UMOUNT_NOFOLLOW | (force ? MNT_FORCE | MNT_DETACH : 0));
    if (process.fd < 0)
        return error;
    if (!error)
        (void)poll(&process, 1, END_MS);
    close(process.fd);
    return error;
}
