/* SPDX-License-Identifier: MIT
 *
 * bindings.c: the worker's mounts that a job gets for its volumes, and making its writes there
 * durable (J9).
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "admin/wait.h"
#include "core/base/assert.h"
#include "jobs/worker/worker.h"

#define PUBLISH_MS 600000u /* as long as fsync waits for replicas */

/* --- choosing mounts --- */

static bool can_serve(const struct mounted_volume *mount, const struct job_volume *volume)
{
    return strcmp(mount->uuid, volume->uuid) == 0 && job_path_within(volume->subdir, mount->subdir);
}

/* What lies below a mount point is not for the job. */
static bool is_still_mounted(const struct mounted_volume *mount)
{
    struct mounted_volume now = *mount;
    return volume_ask_uuid(&now) && strcmp(now.uuid, mount->uuid) == 0;
}

/* The first that works, and a writable one if there is any. */
static const struct mounted_volume *choose(const struct mounted_volumes *mounts,
                                           const struct job_volume *volume)
{
    for (int read_only = 0; read_only < 2; read_only++)
        for (uint32_t i = 0; i < mounts->count; i++) {
            const struct mounted_volume *mount = &mounts->list[i];
            if (mount->read_only == read_only && can_serve(mount, volume) &&
                is_still_mounted(mount))
                return mount;
        }
    return NULL;
}

/* A job does not wait for a volume that it may never use. */
static void find_optional_mounts(const struct worker *worker, const struct job *job,
                                 struct mounted_volumes *out)
{
    struct job_volume volume;
    for (uint32_t i = 0; i < worker->mounts.count; i++) {
        bool wanted = false;
        for (uint32_t at = 0; job_next_volume(&job->fields, &at, &volume);)
            wanted |= volume.optional && can_serve(&worker->mounts.list[i], &volume);
        if (wanted)
            volumes_add(out, &worker->mounts.list[i]);
    }
    volumes_probe(out, PROBE_SERVICE);
}

/* The job's owner may control this path, so it is opened with the owner's rights, through no link,
 * and bubblewrap gets the descriptor. */
static int open_subdir(const struct job *job, const char *mount, const char *subdir)
{
    struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    INVARIANT(subdir[0] == '/');
    int top = open(mount, O_PATH | O_DIRECTORY | O_CLOEXEC);
    become_user(job->owner);
    int fd = (int)syscall(SYS_openat2, top, subdir + 1, &how, sizeof how);
    become_user(0);
    file_close(&top);
    return fd;
}

static void watch(struct bindings *bindings, const struct mounted_volume *mount)
{
    for (uint32_t i = 0; i < bindings->watched_count; i++)
        if (strcmp(bindings->watched[i].dir, mount->dir) == 0)
            return;
    bindings->watched = allocated(
        reallocarray(bindings->watched, bindings->watched_count + 1, sizeof *bindings->watched));
    bindings->watched[bindings->watched_count++] =
        (struct watched_mount){.dir = allocated(strdup(mount->dir)),
                               .fd = dir_open(AT_FDCWD, mount->dir),
                               .before = volume_state(mount->dir)};
}

/* A binding includes the mounts inside of it. */
static void watch_all_within(struct bindings *bindings, const struct worker *worker,
                             const char *dir)
{
    for (uint32_t i = 0; i < worker->mounts.count; i++)
        if (!worker->mounts.list[i].read_only && job_path_within(worker->mounts.list[i].dir, dir))
            watch(bindings, &worker->mounts.list[i]);
}

/* JL4 for those too. */
static enum err check_fences_within(const struct worker *worker, const char *dir,
                                    struct store_error *error)
{
    struct mounted_volumes all;
    enum err err = OK;
    volumes_list(&all);
    for (uint32_t i = 0; i < all.count && err == OK; i++)
        if (job_path_within(all.list[i].dir, dir) &&
            fields_have(&worker->unfenced, "mount", all.list[i].identity))
            err = volume_check_fence(all.list[i].dir, error);
    volumes_free(&all);
    return err;
}

static enum err bind_volume(struct sandbox *box, const struct job *job,
                            const struct job_volume *volume, const struct mounted_volume *mount,
                            struct store_error *error)
{
    struct bindings *bindings = &box->bindings;
    if (!mount)
        return err_say(error, ERR_IO, "the worker has lost its mount of one of the job's volumes");
    if (volume_state(mount->dir).disconnected)
        return err_say(error, ERR_IO, "the worker's mount %.300s is disconnected from its cell",
                       mount->dir);
    if (!volume->read_only && check_fences_within(box->worker, mount->dir, error) != OK)
        return ERR_IO;
    const char *subdir = volume->subdir + strlen(mount->subdir);
    int fd = subdir[0] ? open_subdir(job, mount->dir, subdir) : -1;
    if (subdir[0] && fd < 0)
        return err_say(error, errno == ENOSYS || errno == EIO ? ERR_IO : ERR_NOENT,
                       "the volume's directory %.300s cannot be opened: %s", volume->subdir,
                       strerror(errno));
    INVARIANT(bindings->count < JOB_PATHS_MAX);
    bindings->list[bindings->count++] = (struct binding){.path = volume->path,
                                                         .source = allocated(strdup(mount->dir)),
                                                         .subdir = fd,
                                                         .read_only = volume->read_only};
    if (!volume->read_only && !mount->read_only)
        watch_all_within(bindings, box->worker, mount->dir);
    return OK;
}

static void note_lack(struct bindings *bindings, const char *what, const char *path)
{
    struct text text = {0};
    text_add(&text, "the worker had %s of the volume at %s", what, path);
    fields_add(&bindings->lacks, "lack", text.data);
    text_free(&text);
}

enum err bindings_open(struct sandbox *box, const struct job *job, struct store_error *error)
{
    struct mounted_volumes optional = {0};
    struct job_volume volume;
    enum err err = OK;
    find_optional_mounts(box->worker, job, &optional);
    for (uint32_t at = 0; err == OK && job_next_volume(&job->fields, &at, &volume);) {
        const struct mounted_volume *mount =
            choose(volume.optional ? &optional : &box->worker->mounts, &volume);
        err = bind_volume(box, job, &volume, mount, volume.optional ? NULL : error);
        if (err != OK && volume.optional) {
            note_lack(&box->bindings, "no working mount", volume.path);
            err = OK;
        } else if (err == OK && mount->read_only && !volume.read_only) {
            note_lack(&box->bindings, "only a read-only mount", volume.path);
        }
    }
    volumes_free(&optional);
    return err;
}

/* --- for bubblewrap --- */

static bool meets_shown(const struct worker *worker, const char *path)
{
    for (uint32_t i = 0; i < worker->shown.count; i++)
        if (job_path_within(path, worker->shown.list[i].value) ||
            job_path_within(worker->shown.list[i].value, path))
            return true;
    return false;
}

void bindings_add(struct fields *line, const struct sandbox *box, const struct job *job)
{
    const char *path, *target;
    for (uint32_t i = 0; i < box->bindings.count; i++) {
        const struct binding *binding = &box->bindings.list[i];
        line_add_parents(line, binding->path);
        if (binding->subdir < 0) {
            LINE_ADD(line, binding->read_only ? "--ro-bind" : "--bind", binding->source);
        } else {
            LINE_ADD(line, binding->read_only ? "--ro-bind-fd" : "--bind-fd");
            fields_add_number(line, "word", INIT_FDS + i);
        }
        LINE_ADD(line, binding->path);
    }
    for (uint32_t at = 0; job_next_link(&job->fields, &at, &path, &target);) {
        if (meets_shown(box->worker, path))
            continue;
        line_add_parents(line, path);
        LINE_ADD(line, "--symlink", target, path);
    }
}

/* --- durability --- */

/* With session semantics, the last close may return before its file is published. */
static bool await_publishing(int fd)
{
    for (struct wait wait = {.interval_ms = 20, .deadline_ms = PUBLISH_MS}; wait_next(&wait);)
        if (!volume_state_of(fd).publishing)
            return true;
    errno = ETIMEDOUT;
    return false;
}

/* syncfs empties the kernel's cache; an fsync covers all earlier changes of a PactFS mount. Only
 * the first fsync after a failed write-back reports that, and it may have been another program's.
 * So the mount's count of failures is compared, too. */
static enum err sync_mount(const struct watched_mount *mount, struct store_error *error)
{
    if (!await_publishing(mount->fd) || syncfs(mount->fd) != 0 || fsync(mount->fd) != 0)
        return err_say(error, errno == EDQUOT || errno == ENOSPC ? ERR_NOSPC : ERR_IO,
                       "its writes to %.300s could not be made durable: %s", mount->dir,
                       strerror(errno));
    struct volume_state state = volume_state_of(mount->fd);
    if (state.disconnected)
        return err_say(error, ERR_IO, "the worker's mount %.300s is disconnected from its cell",
                       mount->dir);
    if (state.failures > mount->before.failures)
        return err_say(error, ERR_IO, "the worker's mount %.300s lost a write while the job ran",
                       mount->dir);
    return OK;
}

static enum err check_closes(const struct sandbox *box, const struct watched_mount *mount,
                             struct fields *status, struct store_error *error)
{
    enum close_outcome worst =
        volume_closes(mount->fd, mount->before.unpublished, box->pid_namespace);
    if (worst == CLOSE_REFUSED) /* the job may have tried again */
        status_warn(
            status,
            "closing a file in %s failed, because of a conflict or a quota, and the changes "
            "to it were discarded",
            mount->dir);
    if (worst != CLOSE_DROPPED)
        return OK;
    return err_say(error, ERR_ABORTED,
                   "its changes to a file in %.300s were discarded at the last close, because of a "
                   "conflict or a quota",
                   mount->dir);
}

enum err bindings_sync(const struct sandbox *box, struct fields *status, struct store_error *error)
{
    for (uint32_t i = 0; i < box->bindings.watched_count; i++) {
        const struct watched_mount *mount = &box->bindings.watched[i];
        enum err err = mount->fd >= 0 ? sync_mount(mount, error) : OK;
        if (err == OK && mount->fd >= 0)
            err = check_closes(box, mount, status, error);
        if (err != OK)
            return err;
        if (mount->fd < 0 && faccessat(AT_FDCWD, mount->dir, X_OK, AT_EACCESS) == 0)
            status_warn(status,
                        "writes to %s may not be durable yet: the worker cannot read that "
                        "directory, so it cannot sync it",
                        mount->dir);
    }
    return OK;
}

void bindings_close(struct bindings *bindings)
{
    for (uint32_t i = 0; i < bindings->count; i++) {
        file_close(&bindings->list[i].subdir);
        free(bindings->list[i].source);
    }
    for (uint32_t i = 0; i < bindings->watched_count; i++) {
        file_close(&bindings->watched[i].fd);
        free(bindings->watched[i].dir);
    }
    free(bindings->watched);
    fields_free(&bindings->lacks);
    *bindings = (struct bindings){0};
}
