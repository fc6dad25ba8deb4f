/* SPDX-License-Identifier: MIT
 *
 * staging.c: see staging.h.
 */
#include "csi/staging.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "admin/wait.h"
#include "core/base/assert.h"
#include "csi/points.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "node/mount/unsent_file.h"

#define FLAGS     "nosuid,nodev," MOUNT_NOSNAPSHOT "," MOUNT_KEEPBINDS /* SG3 */
#define LOOK_MS   50u
#define SETTLE_MS 30000u
#define STATUS_MS 2000

static json_t *done(void)
{
    return json_pack("{s:b}", "ok", 1);
}

/* SG1: one byte of a file stands for the directory. */
static json_t *with_lock(const struct staging *staging, json_t *(*work)(const struct staging *))
{
    char path[HOME_PATH_MAX + 16];
    const struct flock byte = {.l_type = F_WRLCK,
                               .l_start = checksum32(staging->dir, strlen(staging->dir)) >> 1,
                               .l_len = 1};
    snprintf(path, sizeof path, "%s/staging.lock", staging->home);
    const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    json_t *answer = fd >= 0 && fcntl(fd, F_OFD_SETLKW, &byte) == 0
                         ? work(staging)
                         : refusal_new(ERR_IO, "cannot lock %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return answer;
}

static enum mount_state process_at(const struct staging *staging, struct mount_entry *entry)
{
    return mounts_find(staging->home, staging->dir, entry) ? mounts_state(staging->home, entry)
                                                           : MOUNT_DEAD;
}

static bool is_mounted(const struct staging *staging)
{
    return point_look(staging->dir, staging->handle).kind == POINT_OURS;
}

bool staging_is_served(const struct staging *staging)
{
    struct mount_entry entry;
    return is_mounted(staging) && process_at(staging, &entry) == MOUNT_MOUNTED;
}

/* Waits for a process that an interrupted call has left starting or ending, or that restarts. Then
 * removes what a dead one has left. NULL: *state is MOUNT_MOUNTED or MOUNT_DEAD. */
static json_t *settle(const struct staging *staging, struct mount_entry *entry,
                      enum mount_state *state)
{
    struct wait wait = {.interval_ms = LOOK_MS, .deadline_ms = SETTLE_MS};
    *state = MOUNT_STARTING;
    while ((*state == MOUNT_STARTING || *state == MOUNT_ENDING) && wait_next(&wait))
        *state = process_at(staging, entry);
    if (*state == MOUNT_STARTING || *state == MOUNT_ENDING)
        return refusal_new(ERR_BUSY, "the mount's process is still %s; its log is %s/mounts/%s.log",
                           *state == MOUNT_STARTING ? "starting" : "ending", staging->home,
                           entry->id);
    if (*state == MOUNT_MOUNTED || !is_mounted(staging))
        return NULL;
    (void)mount_clear_stale(staging->dir); /* SG2 */
    if (is_mounted(staging))
        return refusal_new(ERR_NOTSUP,
                           "%s was not mounted from the home %s. The node plugin and the mount "
                           "service need the same home, which must outlive their pods",
                           staging->dir, staging->home);
    return NULL;
}

/* --- mounting --- */

static json_t *mount_locked(const struct staging *staging)
{
    char flags[256];
    struct mount_entry entry;
    enum mount_state state;
    json_t *refusal = settle(staging, &entry, &state);
    if (refusal)
        return refusal;
    const struct point point = point_look(staging->dir, staging->handle);
    if (point.kind == POINT_FOREIGN)
        return refusal_new(ERR_EXIST, "something else is mounted at %s", staging->dir);
    if (point.kind == POINT_OURS)
        return done();
    const char *directory = staging->handle->directory;
    snprintf(flags, sizeof flags, FLAGS "%s", staging->flags);
    const struct mount_start start = {.home = staging->home,
                                      .volume = handle_volume(staging->handle),
                                      .subdirectory = directory[0] ? directory : NULL,
                                      .dir = staging->dir,
                                      .source = staging->handle->text,
                                      .flags = flags};
    json_t *answer = mounts_start(&start, NULL);
    return answer
               ? answer
               : refusal_new(ERR_UNREACHABLE,
                             "the mount's process exited during start-up; its log is in %s/mounts",
                             staging->home);
}

json_t *staging_mount(const struct staging *staging)
{
    return with_lock(staging, mount_locked);
}

/* --- unmounting --- */

struct elsewhere {
    const char *dir;
    char found[PATH_MAX];
};

static bool is_elsewhere(void *ctx, const char *dir)
{
    struct elsewhere *search = ctx;
    snprintf(search->found, sizeof search->found, "%s", dir);
    return strcmp(dir, search->dir) != 0;
}

static json_t *unmount_locked(const struct staging *staging)
{
    struct elsewhere search = {.dir = staging->dir};
    struct mount_entry entry = {.id = ""};
    enum mount_state state;
    json_t *answer = settle(staging, &entry, &state);
    const struct point point = point_look(staging->dir, staging->handle);
    if (answer || !entry.id[0] || point.kind == POINT_FOREIGN)
        return answer ? answer : done();
    if (point.kind == POINT_OURS && point_search(point.device, is_elsewhere, &search))
        return refusal_new(ERR_NOTSUP, "the volume is still published at %s; unpublish it first",
                           search.found);
    if (entry.is_deaf)
        return refusal_new(ERR_TIMEOUT, "the mount's process %ld does not answer", entry.pid);
    answer = mounts_stop(staging->home, &entry, false);
    const bool gave_up = refusal_code(answer) == ERR_UNREACHABLE && staging_has_journal(staging);
    if (!gave_up && !json_get_true(answer, "lost") && !answer_number(answer, "unsent"))
        return answer;
    json_decref(answer);
    return refusal_new(ERR_UNREACHABLE,
                       "the volume has not taken the last changes. They stay in %s/" UNSENT_FOLDER
                       ", and the next attempt sends them; see: pactfs unsent list",
                       staging->home);
}

json_t *staging_unmount(const struct staging *staging)
{
    return with_lock(staging, unmount_locked);
}

/* A journal in use is locked. Taking the lock to find out could make a starting mount miss it. */
static bool is_left_journal(int folder, const char *file, const struct handle *handle)
{
    struct unsent_name name;
    struct volume_id id = {.by_name = false};
    struct flock lock = {.l_type = F_WRLCK};
    if (!unsent_name_parse(file, &name) || !name.is_journal)
        return false;
    const int fd = openat(folder, file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    if (fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_UNLCK)
        id = unsent_file_volume(fd, &name);
    close(fd);
    return id.uuid[0] && handle->uuid[0] ? strcmp(id.uuid, handle->uuid) == 0
                                         : strcmp(id.name, handle_volume(handle)) == 0;
}

bool staging_has_journal(const struct staging *staging)
{
    char path[HOME_PATH_MAX + 16];
    bool found = false;
    snprintf(path, sizeof path, "%s/" UNSENT_FOLDER, staging->home);
    DIR *folder = opendir(path);
    for (const struct dirent *one; folder && !found && (one = readdir(folder));)
        found = is_left_journal(dirfd(folder), one->d_name, staging->handle);
    if (folder)
        closedir(folder);
    return found;
}

/* --- asking --- */

struct process_search {
    const char *home;
    struct mount_entry entry;
};

static bool has_process(void *ctx, const char *dir)
{
    struct process_search *search = ctx;
    return mounts_find(search->home, dir, &search->entry) && search->entry.runs;
}

json_t *staging_status(const char *home, dev_t device)
{
    struct process_search search = {.home = home};
    struct client client;
    json_t *status = NULL;
    if (!point_search(device, has_process, &search))
        return refusal_new(ERR_UNREACHABLE, "the mount's process has ended, and programs get "
                                            "errors. Delete the pod; its successor mounts again");
    if (!search.entry.is_deaf && mounts_open(home, &search.entry, &client)) {
        status = client_ask(&client, "status", STATUS_MS);
        client_close(&client);
    }
    return status ? status
                  : refusal_new(ERR_UNREACHABLE, "the mount's process %ld does not answer",
                                search.entry.pid);
}
