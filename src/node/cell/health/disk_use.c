/* SPDX-License-Identifier: MIT
 *
 * disk_use.c: see disk_use.h.
 */
#include "node/cell/health/disk_use.h"

#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "io/json.h"
#include "node/cell/quarantined.h"

#define REST_TICKS 4u

/* The stores of deleted volumes are closed, so a worker thread measures their files, and etcd's. */
struct count {
    struct env_job job;
    struct disk_use *disk;
    struct space_use use;
    uint64_t used;
    char registry[HOME_PATH_MAX + 16];
    uint32_t dir_count;
    char *dirs[CELL_VOLUMES_MAX + 1]; /* ended by NULL */
};

static uint64_t bytes_below(char *const *dirs)
{
    uint64_t bytes = 0;
    FTS *walk = dirs[0] ? fts_open(dirs, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    for (const FTSENT *at; walk && (at = fts_read(walk));)
        if (at->fts_info == FTS_F)
            bytes += (uint64_t)at->fts_statp->st_blocks * 512;
    if (walk)
        fts_close(walk);
    return bytes;
}

static void measure(struct env_job *job)
{
    struct count *count = OWNER(job, struct count, job);
    count->use.bytes[HOLDER_DELETED_VOLUMES] = bytes_below(count->dirs);
    count->use.bytes[HOLDER_REGISTRY] = bytes_below((char *[]){count->registry, NULL});
}

static void measured(struct env_job *job)
{
    struct count *count = OWNER(job, struct count, job);
    INVARIANT(count->disk->counts);
    space_add_rest(&count->use, count->used);
    count->disk->use = count->use;
    count->disk->counts = false;
    for (uint32_t i = 0; i < count->dir_count; i++)
        free(count->dirs[i]);
    free(count);
}

static void add_volume(const struct cell *cell, struct count *count,
                       const struct cell_volume *volume)
{
    struct store *store = host_store(volume);
    char uuid[33], dir[HOME_PATH_MAX + 64];
    if (volume->record.deleted && count->dir_count < CELL_VOLUMES_MAX) {
        record_uuid_print(volume->record.identity.uuid, uuid);
        snprintf(dir, sizeof dir, "%s/volumes/%s", cell->home.path, uuid);
        count->dirs[count->dir_count++] = allocated(strdup(dir));
    } else if (store) {
        space_add_store(&count->use, store, &volume->contract);
    }
}

/* What the env hides of the free space. */
static uint64_t reserved_bytes(const struct cell *cell, uint64_t available)
{
    struct statvfs fs;
    uint64_t unused = fstatvfs(cell->home.fd, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
    return unused > available ? unused - available : 0;
}

void disk_use_tick(struct cell *cell, struct disk_use *disk, bool full)
{
    struct env_space space = {0, 0};
    cell->env->ops->dir_space(cell->env, cell->home.path, &space);
    disk->is_short = full || space_is_scarce(space.total, space.available);
    disk->rest_ticks = disk->is_short && disk->rest_ticks ? disk->rest_ticks - 1 : 0;
    if (!disk->is_short || disk->rest_ticks || disk->counts)
        return;
    struct count *count = zalloc(sizeof *count);
    json_t *quarantine = quarantined_report(cell);
    count->job = (struct env_job){.run = measure, .done = measured};
    count->disk = disk;
    (void)snprintf(count->registry, sizeof count->registry, "%s/registry", cell->home.path);
    count->used = space.total - space.available;
    count->use.bytes[HOLDER_QUARANTINE] = (uint64_t)json_get_integer(quarantine, "bytes");
    json_decref(quarantine);
    count->use.bytes[HOLDER_RESERVE] = reserved_bytes(cell, space.available);
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        add_volume(cell, count, v);
    disk->counts = true;
    disk->rest_ticks = REST_TICKS;
    cell->env->ops->submit(cell->env, &count->job);
}
