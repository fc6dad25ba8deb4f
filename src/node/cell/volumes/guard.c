/* SPDX-License-Identifier: MIT
 *
 * guard.c: see guard.h.
 */
#include "node/cell/volumes/guard.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/base/hex.h"
#include "core/cell/writeback.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/machines/clones.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/clone.h"
#include "node/cell/volumes/flags.h"
#include "node/cell/volumes/loop.h"
#include "node/quarantine.h"

struct guard_facts host_facts(const struct host *host)
{
    struct cell *cell = host->cell;
    const struct cell_volume *volume = host->volume;
    const struct cell_volume *namesake =
        volume->gone ? volume_named(cell, volume->record.name) : NULL;
    return (struct guard_facts){
        .self = cell->file.node,
        .stopping = cell->stopping,
        .knows_views = cell->catalog->known && !registry_trouble(cell)[0],
        .knows_volumes = volume->gone && cell->catalog->known,
        .record = &volume->record,
        .contract = &volume->contract,
        .view = &volume->view,
        .revision = volume->revision,
        .view_revision = volume->view_revision,
        .sound = volume->sound,
        .gone = volume->gone,
        .may_have_lost =
            volume->gone && (host->was_registered || writeback_has_happened(&cell->catalog->keys)),
        .name_is_taken = namesake && !namesake->record.deleted,
        .state = host->state == HOST_OPEN     ? REPLICA_OPEN
                 : host->state == HOST_CLOSED ? REPLICA_CLOSED
                                              : REPLICA_CHANGING,
        .store = host->state == HOST_OPEN ? host->store : NULL,
        .manager = host->manager,
        .contents = host->contents,
        .examined = host->examined};
}

/* --- preserving --- */

struct preserving {
    struct env_job job;
    struct host *host; /* the job reads only what never changes */
    struct record_volume record;
    enum preserve_cause cause;
    char reason[160];
    char clone[QUARANTINE_PATH_MAX];
    const char *home; /* of a loss that a client has reported; its job may outlive the host */
    enum err err;
    struct store_error error;
};

static void file_clone(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    const struct quarantine_item item = {p->cause == PRESERVE_WITNESS ? QUARANTINE_WITNESS
                                                                      : QUARANTINE_REPLICA,
                                         p->record.identity.uuid, p->record.name, p->reason, false};
    if (p->err == OK)
        p->err = quarantine_put(p->host->cell->home.path, &item, p->clone, "", &p->error);
    if (p->err != OK)
        quarantine_erase(p->clone, ERASE_UNFINISHED);
}

static void clone_filed(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    if (p->err == OK && p->cause == PRESERVE_WITNESS)
        journal_error("volume %s has lost committed changes: %s; see: pactfs doctor",
                      p->record.name, p->reason);
    else if (p->err == OK)
        journal_error("volume %s: this replica may have changes that the others lack. It is "
                      "repaired, and its former state is kept; see: pactfs quarantine list",
                      p->record.name);
    guard_preserved(p->host->guard, p->err, p->error.text);
    free(p);
}

static void make_clone(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    quarantine_erase(p->clone, ERASE_UNFINISHED);
    p->err = replica_clone(p->host->dir, p->clone, &p->error);
}

static void clone_made(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    struct env *env = p->host->cell->env;
    if (!guard_copy_is_current(p->host->guard))
        p->err = ERR_AGAIN;
    p->job = (struct env_job){.run = file_clone, .done = clone_filed};
    env->ops->submit(env, &p->job);
}

static void describe_loss(struct preserving *p, const char *who, uint64_t time)
{
    struct tm parts = {.tm_mday = 1};
    char moment[32];
    const time_t seconds = (time_t)(stamp_wall_ns((struct stamp){.time = time}) / (1000 * CELL_MS));
    gmtime_r(&seconds, &parts);
    strftime(moment, sizeof moment, "%Y-%m-%dT%H:%M:%SZ", &parts);
    snprintf(
        p->reason, sizeof p->reason,
        "%s knew of changes up to %s, but the replicas went on from an older state, as after a "
        "restore",
        who, moment);
}

static void describe_witness(struct preserving *p)
{
    struct rm_status status;
    rm_status(p->host->manager, &status);
    describe_loss(p, "the witness", status.last.time);
}

static void preserve(void *ctx, enum preserve_cause cause)
{
    struct preserving *p = zalloc(sizeof *p);
    p->host = ctx;
    p->cause = cause;
    if (cause == PRESERVE_WITNESS)
        describe_witness(p);
    else
        snprintf(p->reason, sizeof p->reason, "it may have changes that the other replicas lack");
    p->record = p->host->volume->record;
    p->job = (struct env_job){.run = make_clone, .done = clone_made};
    snprintf(p->clone, sizeof p->clone, "%s/clone.new", p->host->dir);
    p->host->cell->env->ops->submit(p->host->cell->env, &p->job);
}

static void file_loss(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    const struct quarantine_item item = {QUARANTINE_WITNESS, p->record.identity.uuid,
                                         p->record.name, p->reason, false};
    struct quarantine_entry entry;
    p->err = quarantine_begin(p->home, &item, &entry, &p->error);
}

static void loss_filed(struct env_job *job)
{
    struct preserving *p = OWNER(job, struct preserving, job);
    journal_error("volume %s has lost committed changes: %s; %s", p->record.name, p->reason,
                  p->err == OK ? "see: pactfs doctor" : p->error.text);
    free(p);
}

static void note_loss(void *ctx, uint64_t time)
{
    const struct host *host = ctx;
    struct preserving *p = zalloc(sizeof *p);
    describe_loss(p, "a client", time);
    p->home = host->cell->home.path;
    p->record = host->volume->record;
    p->job = (struct env_job){.run = file_loss, .done = loss_filed};
    host->cell->env->ops->submit(host->cell->env, &p->job);
}

/* --- asking --- */

void request_replica_lineage(struct ask *ask)
{
    uint8_t bytes[LINEAGE_BYTES];
    char text[2 * LINEAGE_BYTES + 1];
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct bytes encoded =
        volume->host ? guard_answer(volume->host->guard, bytes) : (struct bytes){NULL, 0};
    ask_finish(ask, json_pack("{s:b, s:b, s:s*}", "ok", 1, "whole", encoded.data != NULL, "lineage",
                              encoded.data ? hex_print(encoded.data, encoded.len, text) : NULL));
}

static void answered(void *ctx, enum err err, json_t *answer)
{
    uint8_t bytes[LINEAGE_BYTES];
    bool whole = err == OK && json_get_true(answer, "whole");
    const char *text = whole ? json_get_string(answer, "lineage") : NULL;
    size_t len = text ? strlen(text) / 2 : 0;
    if (len > sizeof bytes || (len && !hex_read(text, bytes, len)))
        len = 0;
    guard_answered(ctx, (struct bytes){whole ? bytes : NULL, len});
}

static bool ask_replica(void *ctx, struct guard_question *question)
{
    const struct host *host = ctx;
    struct cell *cell = host->cell;
    char uuid[33];
    bool dead = cell->catalog->known && !node_alive(cell, question->node);
    if (dead && !question->is_member)
        return false;
    record_uuid_print(host->volume->record.identity.uuid, uuid);
    call_node(cell, question->node,
              &(struct call_options){
                  .json = json_pack("{s:s, s:s}", "request", "replica-lineage", "volume", uuid),
                  .timeout_ms = dead ? CELL_ANSWER_MS / 5 : CELL_ANSWER_MS,
                  .done = answered,
                  .ctx = question});
    return true;
}

/* --- the other effects --- */

static struct guard_facts look(void *ctx)
{
    return host_facts(ctx);
}

static void enter(void *ctx, void (*run)(void *argument), void *argument)
{
    host_call(ctx, run, argument);
}

static void recall(void *ctx)
{
    host_recall(ctx);
}

static bool keep_fenced(void *ctx, enum fence_cause cause)
{
    return replica_flag_set(ctx, FLAG_FENCED, cause != FENCE_NONE) == OK &&
           replica_flag_set(ctx, FLAG_OLD_HOME, cause == FENCE_OLD_HOME) == OK;
}

static enum fence_cause kept_fence(const struct host *host)
{
    if (!replica_flag(host, FLAG_FENCED))
        return FENCE_NONE;
    return replica_flag(host, FLAG_OLD_HOME) ? FENCE_OLD_HOME : FENCE_CLONE;
}

/* GU5 of core/cell/guard.h: HOME/progress/UUID */
struct progress {
    struct env_job job;
    char folder[HOME_PATH_MAX + 16], path[HOME_PATH_MAX + 64];
    uint64_t time;
};

static void name_progress(const struct host *host, struct progress *p)
{
    char uuid[33];
    record_uuid_print(host->volume->record.identity.uuid, uuid);
    snprintf(p->folder, sizeof p->folder, "%s/progress", host->cell->home.path);
    snprintf(p->path, sizeof p->path, "%s/%s", p->folder, uuid);
}

/* If this fails, the file has an earlier time, which only hides a restore. */
static void write_progress(struct env_job *job)
{
    const struct progress *p = OWNER(job, struct progress, job);
    if (!p->time) {
        (void)quarantine_erase(p->path, ERASE_REDUNDANT);
        return;
    }
    (void)mkdir(p->folder, 0700);
    const int fd = open(p->path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    (void)dprintf(fd, "%020" PRIu64 "\n", p->time);
    close(fd);
}

static void progress_written(struct env_job *job)
{
    free(OWNER(job, struct progress, job));
}

static void keep_progress(void *ctx, uint64_t time)
{
    const struct host *host = ctx;
    struct progress *p = zalloc(sizeof *p);
    name_progress(host, p);
    p->time = time;
    p->job = (struct env_job){.run = write_progress, .done = progress_written};
    host->cell->env->ops->submit(host->cell->env, &p->job);
}

static uint64_t kept_progress(const struct host *host)
{
    struct progress p;
    name_progress(host, &p);
    char *text = whole_file_read(p.path, NULL);
    const uint64_t time = text ? strtoull(text, NULL, 10) : 0;
    free(text);
    return time;
}

static void restart(void *ctx)
{
    struct host *host = ctx;
    hosting_restart(&host->hosting);
}

static void say(void *ctx, const char *line)
{
    const struct host *host = ctx;
    journal("volume %s: %s", host->volume->record.name, line);
}

static void trouble(void *ctx, const char *sentence)
{
    struct host *host = ctx;
    snprintf(host->trouble, sizeof host->trouble, "%s", sentence);
    if (sentence[0])
        journal_error("volume %s: %s", host->volume->record.name, sentence);
}

struct guard *host_guard_new(struct host *host)
{
    static const struct guard_ops ops = {.look = look,
                                         .enter = enter,
                                         .recall = recall,
                                         .ask = ask_replica,
                                         .preserve = preserve,
                                         .note_loss = note_loss,
                                         .keep_progress = keep_progress,
                                         .keep_fenced = keep_fenced,
                                         .restart = restart,
                                         .say = say,
                                         .trouble = trouble};
    struct cell *cell = host->cell;
    return guard_new(&(struct guard_options){.ops = &ops,
                                             .ctx = host,
                                             .env = cell->env,
                                             .registry = cell->registry,
                                             .incarnation = clones_incarnation(cell),
                                             .lineage = &host->lineage,
                                             .node_name = cell->file.self,
                                             .fenced = kept_fence(host),
                                             .progress = kept_progress(host),
                                             .keep_ns = (uint64_t)CELL_LEFT_S * 1000 * CELL_MS});
}
