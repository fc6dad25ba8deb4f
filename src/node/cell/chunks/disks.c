/* SPDX-License-Identifier: MIT
 *
 * disks.c: see disks.h.
 */
#include "node/cell/chunks/disks.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/grow.h"
#include "core/cell/purge.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/inodes.h"
#include "io/uv/thread_pool.h"
#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/contents.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/chunks/label.h"
#include "node/cell/chunks/look.h"
#include "node/cell/volumes/chunks.h"

#define THREADS    (CHUNK_DISK_JOBS + 2) /* and one to look at it, and one to remove files */
#define STALLED_NS (10000 * CELL_MS)

/* Never freed: a thread of a disk that hangs may come back at any time. */
struct disk {
    struct disk *next;
    struct cell *cell;
    struct data_disk data;
    bool removed;
    bool successor; /* it has replaced another disk at its path, since the node started */
    struct thread_pool *workers;
    struct env_job look;
    uint64_t looks_ns;        /* since when that job runs; 0: it does not */
    struct disk_look looking; /* the job's */
    char path[];
};

struct cell_disks {
    struct disk *first; /* in the order in which they were added */
    struct thread_pool *home;
    bool adds;
};

static struct disk *next_listed(struct disk *disk)
{
    while (disk && disk->removed)
        disk = disk->next;
    return disk;
}

/* Declares the loop's variable `disk`. */
#define EACH_DISK(cell)                                               \
    for (struct disk *disk = next_listed((cell)->disks->first); disk; \
         disk = next_listed(disk->next))

static struct copy_files files_of(const struct disk *disk)
{
    return (struct copy_files){
        .env = disk->cell->env, .disk = disk->path, .number = disk->data.number};
}

static bool is_stalled(const struct disk *disk)
{
    return disk->looks_ns && cell_now(disk->cell) - disk->looks_ns > STALLED_NS;
}

/* --- jobs --- */

/* The server may still have jobs for a disk that was removed. */
static void submit(void *ctx, uint32_t number, struct env_job *job)
{
    const struct cell *cell = ctx;
    struct thread_pool *workers = number ? NULL : cell->disks->home;
    for (const struct disk *disk = cell->disks->first; disk; disk = disk->next)
        workers = disk->data.number == number ? disk->workers : workers;
    INVARIANT(workers);
    thread_pool_submit(workers, job);
}

static void look(struct env_job *job)
{
    disk_look(&OWNER(job, struct disk, look)->looking);
}

static void follow_look(struct disk *disk);

static void looked(struct env_job *job)
{
    struct disk *disk = OWNER(job, struct disk, look);
    const struct disk_seen was = disk->data.seen, *is = &disk->looking.seen;
    disk->looks_ns = 0;
    if (disk->removed)
        return;
    if (was.present && !is->present && !disk->data.drained)
        journal_error("the disk %s is not mounted, or fails", disk->path);
    if (is->read_only && !was.read_only)
        journal_error("the disk %s refuses writes, and gets no new chunks", disk->path);
    if (disk_is_ahead(is->generation) && !disk_is_ahead(was.generation))
        journal_error("the disk %s is ahead of this home: its deletions go into quarantine",
                      disk->path);
    disk->data.seen = *is;
    follow_look(disk);
}

static int by_purge(const void *a, const void *b, void *catalog)
{
    const struct cell_volume *x = catalog_volume(catalog, a), *y = catalog_volume(catalog, b);
    return purge_precedes(catalog, y, x) - purge_precedes(catalog, x, y);
}

static void list_deleted(struct catalog *catalog, struct disk_look *l)
{
    l->deleted_count = 0;
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        if (!cell_may_restore_chunks(v))
            continue;
        l->deleted = grow(l->deleted, l->deleted_count, &l->deleted_room, sizeof *l->deleted);
        memcpy(l->deleted[l->deleted_count++], v->record.identity.uuid, sizeof *l->deleted);
    }
    if (l->deleted_count)
        qsort_r(l->deleted, l->deleted_count, sizeof *l->deleted, by_purge, catalog);
}

static void look_later(struct disk *disk)
{
    struct disk_look *l = &disk->looking;
    if (disk->looks_ns)
        return;
    l->now_ns = disk->looks_ns = cell_now(disk->cell);
    l->clears = disk->data.drained;
    list_deleted(disk->cell->catalog, l);
    thread_pool_submit(disk->workers, &disk->look);
}

struct sweep {
    struct env_job job;
    const char *home;
    struct copy_files files;
};

static void sweep_now(struct env_job *job)
{
    const struct sweep *sweep = OWNER(job, struct sweep, job);
    disk_purge_volume(sweep->home, &sweep->files);
}

static void swept(struct env_job *job)
{
    free(OWNER(job, struct sweep, job));
}

void disks_purge(struct cell *cell, const uint8_t volume[16])
{
    EACH_DISK(cell)
    {
        struct sweep *sweep = zalloc(sizeof *sweep);
        *sweep = (struct sweep){{.run = sweep_now, .done = swept}, cell->home.path, files_of(disk)};
        memcpy(sweep->files.volume, volume, sizeof sweep->files.volume);
        thread_pool_submit(disk->workers, &sweep->job);
    }
}

static bool home_holds(const struct cell *cell, const struct cell_volume *volume)
{
    char uuid[33], path[HOME_PATH_MAX + 64];
    record_uuid_print(volume->record.identity.uuid, uuid);
    snprintf(path, sizeof path, "%s/chunks/%s", cell->home.path, uuid);
    return volume_names(volume, cell->file.node) ||
           (cell_has_chunks(volume) && access(path, F_OK) == 0);
}

struct env_space disks_fullest(const struct cell *cell, const struct cell_volume *volume)
{
    struct env_space fullest = {0, 0};
    if (!cell->home_disk.read_only && home_holds(cell, volume))
        cell->env->ops->dir_space(cell->env, cell->home.path, &fullest);
    EACH_DISK(cell)
    {
        const struct disk_seen *seen = &disk->data.seen;
        if (seen->present && !seen->read_only && !is_stalled(disk) &&
            data_disk_needed_by(&cell->plane, &disk->data) == volume &&
            (!fullest.total || seen->space.available < fullest.available))
            fullest = seen->space;
    }
    return fullest;
}

bool disks_are_ahead(const struct cell *cell)
{
    EACH_DISK(cell)
    {
        if (disk_is_ahead(disk->data.seen.generation))
            return true;
    }
    return false;
}

/* --- the list --- */

static void tell_server(const struct disk *disk)
{
    enum chunk_disk_state state = disk->data.draining ? CHUNK_DISK_DRAINING : CHUNK_DISK_IN_USE;
    chunk_server_set_disk(disk->cell->chunks, disk->data.number, disk->path,
                          disk->removed ? CHUNK_DISK_UNKNOWN : state);
    if (!disk->removed)
        chunk_server_set_condition(disk->cell->chunks, disk->data.number,
                                   data_disk_condition(&disk->data));
}

static struct disk *disk_new(struct cell *cell, uint32_t number, const char *path)
{
    size_t len = strlen(path);
    struct disk *disk = zalloc(sizeof *disk + len + 1), **link = &cell->disks->first;
    disk->cell = cell;
    disk->data.number = number;
    disk->workers = thread_pool_new(&cell->loop, THREADS);
    disk->look = (struct env_job){.run = look, .done = looked};
    memcpy(disk->path, path, len);
    disk->looking = (struct disk_look){
        .files = files_of(disk), .home = cell->home.path, .node = cell->file.node};
    record_uuid_print(cell->file.uuid, disk->looking.cell);
    while (*link)
        link = &(*link)->next;
    *link = disk;
    return disk;
}

/* By either; NULL and 0 match none. */
static struct disk *disk_find(const struct cell *cell, const char *path, uint32_t number)
{
    EACH_DISK(cell)
    {
        if (disk->data.number == number || (path && strcmp(disk->path, path) == 0))
            return disk;
    }
    return NULL;
}

static enum err save(const struct cell *cell, struct store_error *error)
{
    char path[HOME_PATH_MAX + 8];
    json_t *list = json_array();
    EACH_DISK(cell)
    {
        json_array_append_new(list,
                              json_pack("{s:o, s:s, s:b}", "number", json_number(disk->data.number),
                                        "path", disk->path, "draining", disk->data.draining));
    }
    char *text = allocated(json_dumps(list, JSON_INDENT(1)));
    snprintf(path, sizeof path, "%s/disks", cell->home.path);
    enum err err = whole_file_write(path, bytes_from(text), 0600, error);
    free(text);
    json_decref(list);
    return err;
}

static bool is_path(const char *path)
{
    return path && path[0] == '/' && strlen(path) < COPY_ROOT_MAX;
}

static bool load(struct cell *cell, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *row = json_array_get(list, i);
        json_int_t number = json_get_integer(row, "number");
        const char *path = json_get_string(row, "path");
        if (i == CHUNK_DISKS_MAX || number <= 0 || number >= DRAIN_NODE || !is_path(path) ||
            disk_find(cell, path, (uint32_t)number))
            return false;
        struct disk *disk = disk_new(cell, (uint32_t)number, path);
        disk->data.draining = json_get_true(row, "draining");
        tell_server(disk);
        look_later(disk);
    }
    return json_is_array(list);
}

enum err disks_open(struct cell *cell, struct store_error *error)
{
    char path[HOME_PATH_MAX + 8];
    cell->chunks = chunk_server_new(cell->env, &cell->versions.net, cell->home.path);
    cell->disks = zalloc(sizeof *cell->disks);
    cell->disks->home = thread_pool_new(&cell->loop, CHUNK_DISK_JOBS);
    chunk_server_set_workers(cell->chunks, submit, cell);
    chunk_server_read_home_on_loop(cell->chunks);
    chunk_server_set_quarantine(cell->chunks, &disk_quarantine_ops);
    snprintf(path, sizeof path, "%s/disks", cell->home.path);
    char *text = whole_file_read(path, NULL);
    if (!text && errno == ENOENT)
        return OK;
    json_t *list = text ? json_loads(text, 0, NULL) : NULL;
    bool loaded = load(cell, list);
    json_decref(list);
    free(text);
    return loaded ? OK
                  : err_say(error, ERR_CORRUPT,
                            "the list of disks, %.300s, cannot be read. Remove it, start the node, "
                            "and run pactfs disk add for each disk; their chunks are kept.",
                            path);
}

/* If the list cannot be saved, the next start comes to the same change. */
static void save_or_say(const struct cell *cell)
{
    struct store_error error = {""};
    if (save(cell, &error) != OK)
        journal_error("%s", error.text);
}

static void take_off(struct disk *disk)
{
    bool adopted = data_disk_is_adopted(&disk->cell->plane, &disk->data);
    INVARIANT(!disk->removed &&
              (disk->data.drained || disk->data.seen.cleared || adopted)); /* DK3 */
    disk->removed = true;
    tell_server(disk);
    drain_forget(&disk->cell->plane, disk->cell->file.node, disk->data.number);
    save_or_say(disk->cell);
    journal("the disk %s is %s, and removed", disk->path,
            adopted ? "adopted by another node" : "drained");
}

/* Jobs may still use the old path, so the disk gets a new entry. */
static void move_to(struct disk *old, const char *path)
{
    struct disk *disk = disk_new(old->cell, old->data.number, path);
    INVARIANT(!old->data.seen.present);
    disk->data.draining = old->data.draining;
    old->removed = true;
    tell_server(old);
    tell_server(disk);
    look_later(disk);
}

/* DK1. Exchanges of two paths resolve any permutation of the mount points. */
static void follow_label(struct disk *disk)
{
    struct disk *other = disk_find(disk->cell, NULL, disk->data.seen.instead);
    if (!other || other == disk || other->data.seen.present || other->looks_ns ||
        other->data.seen.instead == other->data.number)
        return;
    journal("the disk %s is mounted at %s now", other->path, disk->path);
    move_to(other, disk->path);
    move_to(disk, other->path);
    save_or_say(disk->cell);
}

static void follow_look(struct disk *disk)
{
    tell_server(disk);
    if (data_disk_looked(&disk->cell->plane, &disk->data, disk->looking.clears))
        take_off(disk);
}

static struct drained drain(struct disk *disk)
{
    struct drained drained;
    if (data_disk_drain(&disk->cell->plane, &disk->data, is_stalled(disk), &drained))
        take_off(disk);
    return drained;
}

void disks_tick(struct cell *cell)
{
    chunk_server_set_condition(
        cell->chunks, 0, (struct chunk_disk_condition){.read_only = cell->home_disk.read_only});
    EACH_DISK(cell)
    {
        if (disk->data.draining)
            drain(disk);
        if (!disk->removed && !disk->looks_ns)
            follow_label(disk);
    }
    EACH_DISK(cell)
    {
        look_later(disk);
    }
}

/* --- requests --- */

static const char *asked_path(struct ask *ask)
{
    const char *path = json_get_string(ask->json, "path");
    if (!is_path(path))
        ask_fail(ask, ERR_USAGE, "The request has no absolute 'path'.");
    else if (strcmp(path, ask->cell->home.path) == 0)
        ask_fail(
            ask, ERR_INVAL,
            "That is the node's home, which is always its first disk. To empty it: pactfs leave");
    else
        return path;
    return NULL;
}

/* False: the request has been failed. */
static bool set_draining(struct ask *ask, struct disk *disk, bool draining)
{
    struct store_error error = {""};
    bool was = disk->data.draining;
    disk->data.draining = draining;
    enum err err = was == draining ? OK : save(ask->cell, &error);
    disk->data.draining = was;
    if (err != OK) {
        ask_fail(ask, err, "%s", error.text);
        return false;
    }
    data_disk_set_draining(&ask->cell->plane, &disk->data, draining);
    disk->successor &= !draining;
    tell_server(disk);
    return true;
}

struct adding {
    struct env_job job;
    struct ask *ask;
    struct disk_label label;
    bool owner_asked;
    bool replaced; /* DK6 */
    const char *home;
    struct disk_generation generation;
    enum err err;
    struct store_error error;
};

static void label_now(struct env_job *job)
{
    struct adding *adding = OWNER(job, struct adding, job);
    adding->err = disk_label_make(&adding->label, &adding->error);
    if (adding->err != OK)
        return;
    const struct copy_files files = {.disk = adding->label.path, .number = adding->label.number};
    adding->generation = disk_generation_read(adding->home, &files);
    if (adding->label.previous == adding->label.node)
        return;
    adding->generation.of_home = adding->generation.of_disk;
    adding->err = disk_generation_accept(adding->home, files.number, adding->generation.of_disk,
                                         &adding->error);
}

/* A disk that is mounted elsewhere now keeps its number, and so its copies. DK6. */
static enum err list_labelled(struct cell *cell, struct adding *adding)
{
    struct disk *moved = disk_find(cell, NULL, adding->label.number);
    struct disk *former = disk_find(cell, adding->label.path, 0);
    if (moved && moved != former && (moved->data.seen.present || moved->data.drained))
        return err_say(&adding->error, ERR_EXIST, "That is a copy of the disk %.300s.",
                       moved->path);
    if (moved && former && moved != former) { /* `former` may be where `moved` was */
        former->data.seen.present = false;
        move_to(former, moved->path);
        former = NULL;
    }
    struct disk *old = moved ? moved : former;
    struct disk *disk = disk_new(cell, adding->label.number, adding->label.path);
    if (old)
        old->removed = true;
    enum err err = save(cell, &adding->error);
    disk->removed = err != OK;
    if (old) {
        old->removed = err == OK;
        tell_server(old);
    }
    if (err != OK)
        return err;
    adding->replaced = disk->successor = former && !moved;
    disk->data.seen = (struct disk_seen){
        .present = true, .device = adding->label.device, .generation = adding->generation};
    drain_forget(&cell->plane, cell->file.node, disk->data.number);
    tell_server(disk);
    look_later(disk);
    journal("the disk %s is added%s", disk->path,
            disk->successor ? ", in place of a failed one" : "");
    return OK;
}

static void end_adding(struct adding *adding)
{
    uint32_t previous = adding->label.previous;
    struct cell *cell = adding->ask->cell;
    enum err err = adding->err != OK ? adding->err : list_labelled(cell, adding);
    cell->disks->adds = false;
    bool adopted = previous && previous != cell->file.node;
    if (err == OK)
        ask_finish(adding->ask, json_pack("{s:b, s:o*, s:o*}", "ok", 1, "adopted_from",
                                          adopted ? json_number(previous) : NULL, "replaced",
                                          adding->replaced ? json_true() : NULL));
    else
        ask_fail(adding->ask, err, "%s", adding->error.text);
    free(adding);
}

/* DK5 */
static void owner_answered(void *ctx, enum err err, json_t *answer)
{
    struct adding *adding = ctx;
    struct env *env = adding->ask->cell->env;
    INVARIANT(adding->err == ERR_BUSY);
    if (err == OK && !json_is_false(json_object_get(answer, "present")))
        end_adding(adding);
    else
        env->ops->submit(env, &adding->job);
}

static void labelled(struct env_job *job)
{
    struct adding *adding = OWNER(job, struct adding, job);
    struct cell *cell = adding->ask->cell;
    if (adding->err != ERR_BUSY || !adding->label.previous || adding->owner_asked ||
        cell->stopping) {
        end_adding(adding);
        return;
    }
    adding->owner_asked = true;
    if (!cell_node(cell, adding->label.previous)) {
        owner_answered(adding, ERR_UNREACHABLE, NULL);
        return;
    }
    json_t *json = json_pack("{s:s, s:o}", "request", "disk-present", "number",
                             json_number(adding->label.number));
    call_node(
        cell, adding->label.previous,
        &(struct call_options){
            .json = json, .timeout_ms = CELL_ANSWER_MS, .done = owner_answered, .ctx = adding});
}

void request_disk_present(struct ask *ask)
{
    const struct disk *disk =
        disk_find(ask->cell, NULL, (uint32_t)json_get_integer(ask->json, "number"));
    ask_finish(ask, json_pack("{s:b, s:b}", "ok", 1, "present", disk && disk->data.seen.present));
}

/* DG2 */
static void accept_known(struct ask *ask, struct disk *disk)
{
    struct disk_generation *generation = &disk->data.seen.generation;
    struct store_error error = {""};
    bool ahead = disk_is_ahead(*generation);
    enum err err = ahead ? disk_generation_accept(ask->cell->home.path, disk->data.number,
                                                  generation->of_disk, &error)
                         : OK;
    if (err != OK) {
        ask_fail(ask, err, "%s", error.text);
        return;
    }
    generation->of_home = generation->of_disk;
    tell_server(disk);
    ask_finish(ask, json_pack("{s:b, s:b}", "ok", 1, "accepted", ahead));
}

static void add_new(struct ask *ask, const char *path)
{
    struct cell *cell = ask->cell;
    struct adding *adding = zalloc(sizeof *adding);
    struct disk_label *label = &adding->label;
    struct stat home = {0};
    adding->home = cell->home.path;
    adding->job = (struct env_job){.run = label_now, .done = labelled};
    adding->ask = ask;
    record_uuid_print(cell->file.uuid, label->cell);
    snprintf(label->path, sizeof label->path, "%s", path);
    label->node = cell->file.node;
    label->replaces = disk_find(cell, path, 0) != NULL;
    while (!label->number || disk_find(cell, NULL, label->number))
        label->number = (uint32_t)(cell->env->ops->random(cell->env) % DRAIN_NODE);
    fstat(cell->home.fd, &home);
    label->taken[label->taken_count++] = home.st_dev;
    EACH_DISK(cell)
    {
        if (disk->data.seen.present)
            label->taken[label->taken_count++] = disk->data.seen.device;
    }
    cell->disks->adds = true;
    cell->env->ops->submit(cell->env, &adding->job);
}

void request_disk_add(struct ask *ask)
{
    const char *path = asked_path(ask);
    uint32_t count = 0;
    if (!path)
        return;
    struct disk *known = disk_find(ask->cell, path, 0);
    EACH_DISK(ask->cell)
    {
        count++;
    }
    if (ask->cell->disks->adds || (known && known->data.drained))
        ask_fail(ask, ERR_BUSY, "Another disk is being added or removed. Try again.");
    else if (!known && count == CHUNK_DISKS_MAX)
        ask_fail(ask, ERR_LIMIT, "A node has at most %u disks beside its home.", CHUNK_DISKS_MAX);
    else if (!known || !known->data.seen.present)
        add_new(ask, path);
    else if (set_draining(ask, known, false))
        accept_known(ask, known);
}

void request_disk_keep(struct ask *ask)
{
    const char *path = asked_path(ask);
    if (!path)
        return;
    struct disk *disk = disk_find(ask->cell, path, 0);
    if (!disk)
        ask_fail(ask, ERR_NOENT, "%.300s is not a disk of this node. See: pactfs disk list", path);
    else if (!disk->data.draining)
        ask_fail(ask, ERR_INVAL, "%.300s is not being removed. See: pactfs disk list", path);
    else if (disk->data.drained)
        ask_fail(ask, ERR_BUSY,
                 "The disk is empty already, and its removal is ending. Add it again afterwards.");
    else if (set_draining(ask, disk, false))
        ask_done(ask);
}

static json_t *removal_of(const struct cell *cell, const char *path)
{
    bool keeps_data = false;
    for (const struct disk *disk = cell->disks->first; disk; disk = disk->next)
        if (strcmp(disk->path, path) == 0)
            keeps_data = disk->data.seen.present && !disk->data.seen.cleared;
    return json_pack("{s:b, s:b, s:b}", "ok", 1, "removed", 1, "keeps_data", keeps_data);
}

static void refuse_removal(struct ask *ask, struct disk *disk, const char *volume)
{
    if (ask->dry_run || set_draining(ask, disk, false))
        ask_fail(ask, ERR_NOTEMPTY,
                 "The disk stays: it has chunks of the deleted volume '%s', which can still be "
                 "restored. First run pactfs volume restore %s, so that they can move, or pactfs "
                 "volume purge %s",
                 volume, volume, volume);
}

void request_disk_remove(struct ask *ask)
{
    const char *path = asked_path(ask);
    if (!path)
        return;
    struct disk *disk = disk_find(ask->cell, path, 0);
    const struct cell_volume *restorable =
        disk ? data_disk_needed_by(&ask->cell->plane, &disk->data) : NULL;
    bool again = json_get_true(ask->json, "again");
    ask->only_plans = again;
    if (!disk && again) {
        ask_finish(ask, removal_of(ask->cell, path));
    } else if (!disk) {
        ask_fail(ask, ERR_NOENT, "%.300s is not a disk of this node. See: pactfs disk list", path);
    } else if (again && !disk->data.draining && disk->successor) {
        ask_finish(ask, json_pack("{s:b, s:b, s:b}", "ok", 1, "removed", 1, "replaced", 1));
    } else if (again && !disk->data.draining) {
        ask_fail(ask, ERR_CONFLICT,
                 "The removal was cancelled, or the disk was added again meanwhile. It stays.");
    } else if (restorable) {
        refuse_removal(ask, disk, restorable->record.name);
    } else if (ask->dry_run) {
        ask_finish(
            ask,
            json_pack("{s:b, s:b, s:o}", "ok", 1, "present", disk->data.seen.present, "used",
                      json_number(disk->data.seen.space.total - disk->data.seen.space.available)));
    } else if (set_draining(ask, disk, true)) {
        struct drained drained = drain(disk);
        ask_finish(ask, json_pack("{s:b, s:b, s:o}", "ok", 1, "removed", disk->removed, "progress",
                                  drain_progress(ask->cell, &drained)));
    }
}

/* --- reports --- */

static struct disk_report row_of(const char *path, const char *state, struct env_space space)
{
    return (struct disk_report){.path = path,
                                .state.text = state,
                                .total = count_of(space.total),
                                .available = count_of(space.available)};
}

void disks_report(struct cell *cell, struct arena *arena, struct status_report *status)
{
    struct env_space space = {0, 0};
    bool there = cell->env->ops->dir_space(cell->env, cell->home.path, &space) == OK;
    const char *state = cell->home_disk.read_only ? "read-only" : "ok";
    struct disk_report *row = ADD_ROW(arena, status->disks);
    *row = row_of(cell->home.path, there ? state : "unavailable", space);
    row->home = true;
    row->lacks_inodes = inodes_are_scarce(cell->home.path);
    EACH_DISK(cell)
    {
        row = ADD_ROW(arena, status->disks);
        *row = row_of(disk->path, data_disk_state(&disk->data, is_stalled(disk)),
                      disk->data.seen.space);
        row->lacks_inodes = disk->data.seen.lacks_inodes;
        row->number = count_of(disk->data.number);
        row->generation = count_of(disk->data.seen.generation.of_disk);
    }
}

static const struct figure disk_size = {"pactfs_node_disk_size_bytes", FIGURE_GAUGE,
                                        "Size of a disk of the node"};
static const struct figure disk_available = {"pactfs_node_disk_available_bytes", FIGURE_GAUGE,
                                             "Free space on a disk of the node"};
static const struct figure disk_usable = {
    "pactfs_node_disk_usable", FIGURE_GAUGE,
    "0 if the disk is draining, not mounted, failing or stalled"};

void disks_figures(struct cell *cell, struct figures *figures)
{
    LOCAL_ARENA(arena);
    struct status_report status = {.known = true};
    disks_report(cell, &arena, &status);
    report_complete(status_report_schema(), &status);
    EACH_ROW (row, status.disks) {
        const struct figure_label labels[] = {{"path", row->path}, {NULL, NULL}};
        figures_add(figures, &disk_size, labels, (double)row->total.n);
        figures_add(figures, &disk_available, labels, (double)row->available.n);
        figures_add(figures, &disk_usable, labels, row->state.is == DISK_IS_OK);
    }
}
