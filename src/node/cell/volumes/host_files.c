/* SPDX-License-Identifier: MIT
 *
 * host_files.c: the directory of one replica, see host.h.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/store/gaps.h"
#include "core/store/salvage.h"
#include "core/store/snapshots.h"
#include "core/store/start.h"
#include "io/whole_file.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/volumes/flags.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/loop.h"
#include "node/quarantine.h"

#define PLACE_MAX (HOME_PATH_MAX + 128)

/* --- the store --- */

static enum err sync_dir(struct host *host, const char *path)
{
    return host->cell->env->ops->dir_sync(host->cell->env, path);
}

static struct store_limits limits_of(const struct host *host)
{
    return host->hosting.small ? store_limits_small() : store_limits_default();
}

/* A new, empty store: it appears whole or not at all. */
static enum err make_store(struct host *host, const char *path)
{
    char fresh[PLACE_MAX];
    struct env *env = host->cell->env;
    snprintf(fresh, sizeof fresh, "%s/store.new", host->dir);
    quarantine_erase(fresh, ERASE_UNFINISHED);
    if (mkdir(fresh, 0700) != 0)
        return err_from_errno(errno);
    struct store_options options = {.path = fresh,
                                    .node = host->cell->file.node,
                                    .limits = limits_of(host),
                                    .identity = &host->identity};
    enum err err = store_format(env, &options, &host->error);
    if (err == OK)
        err = env->ops->file_rename(env, fresh, path);
    return err == OK ? sync_dir(host, host->dir) : err;
}

static enum err put_aside(struct host *host, const char *path)
{
    char record[PLACE_MAX], kept[QUARANTINE_PATH_MAX + 8];
    struct quarantine_entry entry;
    const struct quarantine_item item = {QUARANTINE_REPLICA, host->identity.uuid, host->name,
                                         "it is damaged, and was replaced",
                                         host->hosting.is_redundant};
    if (access(path, F_OK) != 0)
        return OK;
    enum err err = quarantine_begin(host->cell->home.path, &item, &entry, &host->error);
    if (err != OK)
        return err;
    snprintf(record, sizeof record, "%s/record", host->dir);
    snprintf(kept, sizeof kept, "%s/record", entry.data);
    (void)!link(record, kept); /* the store can be read without it */
    return quarantine_move(&entry, path, "store", &host->error);
}

static bool log_has_everything(struct host *host, const char *path)
{
    const struct log_files log = {host_env(host), path, host->identity.uuid};
    struct record_gap gaps[GAPS_MAX];
    return !store_has_snapshots(host->store) && !store_keeps_old(host->store) &&
           log_find_gaps(&log, UINT64_MAX, gaps) == 0;
}

static enum err load_store(struct host *host, struct store_options options)
{
    struct env *env = host_env(host);
    char line[PLACE_MAX + 160];
    if (host->hosting.recovery == RECOVER_SKIP_DAMAGE)
        return store_load_damaged(env, &options, &host->store, &host->error);
    enum err err = store_load(env, &options, &host->store, &host->error);
    if (err != OK || host->hosting.recovery != RECOVER_REBUILD_SAFE)
        return err;
    options.rebuild_index = log_has_everything(host, options.path);
    snprintf(line, sizeof line, "the index of %s %s", options.path,
             options.rebuild_index ? "is rebuilt from the log"
                                   : "is intact and is kept: a rebuilt one would lack snapshots, "
                                     "versions or damaged records");
    env->ops->log(env, line);
    if (!options.rebuild_index)
        return OK;
    store_abandon(host->store);
    return store_load(env, &options, &host->store, &host->error);
}

static enum err recover_snapshots(struct host *host)
{
    enum err err =
        replica_flag(host, FLAG_SNAPSHOTS_WHOLE) ? store_snapshots_were_whole(host->store) : OK;
    if (err != OK)
        store_abandon(host->store);
    return err;
}

void host_open_job(struct env_job *job)
{
    struct host *host = OWNER(job, struct host, job);
    char path[PLACE_MAX];
    enum err err = OK;
    snprintf(path, sizeof path, "%s/store", host->dir);
    if (mkdir(host->dir, 0700) != 0 && errno != EEXIST)
        err = err_from_errno(errno);
    if (err == OK && host->hosting.put_aside)
        err = put_aside(host, path);
    if (err == OK && access(path, F_OK) != 0)
        err = make_store(host, path);
    else if (err == OK && !host->hosting.fits)
        host->hosting.small =
            store_segment_bytes(host->cell->env, path) == store_limits_small().segment_bytes;
    struct store_options options = {.path = path,
                                    .node = host->cell->file.node,
                                    .limits = limits_of(host),
                                    .resize = host->hosting.fits,
                                    .policy = host->policy,
                                    .rebuild_index = host->hosting.recovery == RECOVER_REBUILD};
    if (err == OK)
        err = load_store(host, options);
    if (err == OK)
        err = recover_snapshots(host);
    if (err != OK)
        host->store = NULL;
    host->job_err = err;
}

/* --- the record --- */

enum err host_save_record(struct host *host)
{
    char path[PLACE_MAX];
    struct arena arena;
    struct store_error error;
    snprintf(path, sizeof path, "%s/record", host->dir);
    mkdir(host->dir, 0700); /* what fails here is told by the write */
    arena_init(&arena);
    enum err err =
        whole_file_write(path, record_encode_volume(&host->volume->record, &arena), 0600, &error);
    arena_free(&arena);
    if (err != OK)
        journal_error("volume %s: %s", host->volume->record.name, error.text);
    return err;
}

static bool load_record(struct cell *cell, const char *name)
{
    char path[PLACE_MAX];
    uint8_t uuid[16];
    size_t len = 0;
    snprintf(path, sizeof path, "%s/volumes/%.40s/record", cell->home.path, name);
    if (!record_uuid(name, uuid))
        return false;
    char *value = whole_file_read(path, &len);
    const struct bytes record = {(uint8_t *)value, len};
    struct cell_volume *volume = len ? catalog_volume_restore(cell->catalog, uuid, record) : NULL;
    if (volume)
        host_new(cell, volume);
    free(value);
    return volume != NULL;
}

/* --- removal --- */

struct removal {
    struct env_job job;
    char path[PLACE_MAX];
};

static void remove_now(struct env_job *job)
{
    quarantine_erase(((struct removal *)job)->path, ERASE_REDUNDANT);
}

static void removed(struct env_job *job)
{
    free(job);
}

static void remove_in_background(struct cell *cell, const char *path)
{
    struct removal *removal = zalloc(sizeof *removal);
    removal->job = (struct env_job){.run = remove_now, .done = removed};
    snprintf(removal->path, sizeof removal->path, "%s", path);
    cell->env->ops->submit(cell->env, &removal->job);
}

void host_remove_later(struct cell *cell, const char *dir)
{
    char path[PLACE_MAX];
    snprintf(path, sizeof path, "%s.gone", dir);
    if (rename(dir, path) == 0)
        remove_in_background(cell, path);
    else
        journal_error("cannot remove %s: %s", dir, strerror(errno));
}

bool host_dispose(struct host *host, enum replica_fate fate)
{
    const struct record_volume *record = &host->volume->record;
    const struct quarantine_item item = {
        QUARANTINE_REPLICA, record->identity.uuid, record->name,
        fate == REPLICA_UNKNOWN ? "the registry does not know this volume"
                                : "it was replaced, and may have changes that the others lack",
        false};
    struct store_error error;
    INVARIANT(host->state == HOST_CLOSED && fate != REPLICA_STAYS);
    if (fate == REPLICA_PURGED)
        (void)replica_flag_set(host, FLAG_USED, false);
    if (fate == REPLICA_PURGED || fate == REPLICA_REDUNDANT) {
        journal("volume %s: removing a replica that is not needed any more", record->name);
        host_remove_later(host->cell, host->dir);
        return true;
    }
    enum err err = quarantine_put(host->cell->home.path, &item, host->dir, "", &error);
    if (err == OK)
        journal_error("volume %s: its replica is in quarantine: %s", record->name, item.reason);
    else
        journal_error("volume %s: %s", record->name, error.text);
    return err == OK || err == ERR_NOENT;
}

static void note_registered(void *ctx, const struct registry_item *item)
{
    uint8_t uuid[16];
    const struct cell_volume *volume =
        record_uuid(item->key + strlen("volume/"), uuid) ? volume_of(ctx, uuid) : NULL;
    if (volume && volume->host)
        volume->host->was_registered = true;
}

static bool ends_in(const char *name, const char *end)
{
    size_t len = strlen(name), tail = strlen(end);
    return len > tail && strcmp(name + len - tail, end) == 0;
}

void hosts_load(struct cell *cell)
{
    char path[PLACE_MAX];
    snprintf(path, sizeof path, "%s/volumes", cell->home.path);
    mkdir(path, 0700);
    DIR *dir = opendir(path);
    for (struct dirent *entry; dir && (entry = readdir(dir));) {
        char inner[PLACE_MAX];
        snprintf(inner, sizeof inner, "%.4000s/%.64s", path, entry->d_name);
        if (ends_in(entry->d_name, ".gone"))
            remove_in_background(cell, inner);
        else if (entry->d_name[0] != '.' && !load_record(cell, entry->d_name))
            journal("%s is not a replica of this version; it is left alone", inner);
    }
    if (dir)
        closedir(dir);
    local_copy_restore(cell, "volume/", note_registered, cell);
    for (struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        host_follow(cell, v);
}
