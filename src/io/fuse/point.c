/* SPDX-License-Identifier: MIT
 *
 * point.c: the directory to mount on: what can be wrong with it, what is mounted there, and
 * unmounting.
 *
 * Whether something is mounted is read from the kernel's table, never by looking into the
 * directory: a dead or slow file system there could keep us waiting.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>
#undef BLOCK_SIZE /* ours is meant */
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/fuse/mounted.h"
#include "io/fuse/private.h"
#include "io/fuse/triggers.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"

struct point {
    const char *dir; /* in the line */
    unsigned long id, parent;
    uint32_t major, minor;
    bool awaits;    /* autofs: what is to be mounted here is mounted on top */
    bool triggers;  /* see triggers.h */
    uint32_t owner; /* as in struct mounted */
    bool read_only;
};

static struct point point_of(const struct mount_entry *entry)
{
    const char *owner = mount_option(entry->fs_options, "user_id");
    return (struct point){.dir = entry->dir,
                          .id = entry->id,
                          .parent = entry->parent,
                          .major = entry->major,
                          .minor = entry->minor,
                          .awaits = strcmp(entry->type, "autofs") == 0,
                          .triggers = is_trigger(entry),
                          .read_only = mount_option(entry->options, "ro") != NULL,
                          .owner = owner ? (uint32_t)strtoul(owner, NULL, 10) : UINT32_MAX};
}

/* The last mount that fits; its directory goes to `path`, which may be NULL. */
static bool find_point(struct point *wanted, char *path,
                       bool (*fits)(const struct point *wanted, const struct point *point))
{
    struct mount_table table;
    struct point last = {0};
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        struct point point = point_of(&entry);
        if (!fits(wanted, &point) || strlen(point.dir) >= MOUNT_PATH_MAX)
            continue;
        if (path)
            memcpy(path, point.dir, strlen(point.dir) + 1);
        last = point;
    }
    mount_table_close(&table);
    last.dir = wanted->dir; /* the line is gone */
    if (last.id)
        *wanted = last;
    return last.id != 0;
}

static bool is_there(const struct point *wanted, const struct point *point)
{
    return strcmp(point->dir, wanted->dir) == 0;
}

/* `dir` is a path without links. */
bool point_device(const char *dir, uint32_t *major, uint32_t *minor)
{
    struct point point = {.dir = dir};
    if (!find_point(&point, NULL, is_there))
        return false;
    *major = point.major;
    *minor = point.minor;
    return true;
}

static bool is_elsewhere(const struct point *wanted, const struct point *point)
{
    return point->major == wanted->major && point->minor == wanted->minor &&
           strcmp(point->dir, wanted->dir) != 0;
}

bool point_elsewhere(const char *dir, uint32_t major, uint32_t minor, char path[MOUNT_PATH_MAX])
{
    struct point point = {.dir = dir, .major = major, .minor = minor};
    return find_point(&point, path, is_elsewhere);
}

static bool is_inside(const struct point *wanted, const struct point *point)
{
    return point->parent == wanted->id && !point->triggers;
}

bool point_inside(const char *dir, char path[MOUNT_PATH_MAX])
{
    struct point point = {.dir = dir};
    return find_point(&point, NULL, is_there) &&
           (triggers_in_use(point.major, point.minor, path) || find_point(&point, path, is_inside));
}

/* Where `dir` is without links; works on stale mounts, whose root no daemon is asked for. NULL and
 * errno. */
static char *resolve(const char *dir)
{
    return realpath(dir, NULL);
}

/* The last mount on `dir`. */
static bool look_up(const char *dir, struct point *point)
{
    char *path = resolve(dir);
    *point = (struct point){.dir = path};
    bool is = path && find_point(point, NULL, is_there);
    free(path);
    return is;
}

bool mount_is_point(const char *dir)
{
    struct point point;
    return look_up(dir, &point) && !point.awaits;
}

bool mounted_look(const char *dir, struct mounted *out)
{
    struct point point;
    bool is = look_up(dir, &point) && !point.awaits;
    *out = (struct mounted){.id = is ? point.id : 0,
                            .owner = is ? point.owner : UINT32_MAX,
                            .read_only = is && point.read_only};
    return is;
}

bool mounted_still(const char *dir, const struct mounted *mounted)
{
    struct mounted found;
    return mounted_look(dir, &found) && found.id == mounted->id;
}

static bool is_same(const struct point *wanted, const struct point *point)
{
    return point->major == wanted->major && point->minor == wanted->minor &&
           is_there(wanted, point);
}

uint64_t mounted_device(const struct mount *mount)
{
    return makedev(mount->major, mount->minor);
}

bool mounted_is(const struct mount *mount)
{
    struct point point = {.dir = mount->dir, .major = mount->major, .minor = mount->minor};
    return find_point(&point, NULL, is_same);
}

static bool is_awaited(const char *path)
{
    struct point point = {.dir = path};
    return find_point(&point, NULL, is_there) && point.awaits;
}

/* Of a map with names, the directory above is the mount point. */
bool mount_is_awaited(const char *dir)
{
    char *path = resolve(dir);
    bool is = path && is_awaited(path);
    char *slash = path ? strrchr(path, '/') : NULL;
    if (!is && slash && slash != path) {
        *slash = 0;
        is = is_awaited(path);
    }
    free(path);
    return is;
}

/* --- unmounting --- */

static int run_fusermount(const char *dir, bool lazy)
{
    const char *const words[] = {"fusermount3", "-u", lazy ? "-qz" : "-q", "--", dir, NULL};
    int status = process_run(words, (struct streams){PROCESS_KEEP, PROCESS_KEEP, PROCESS_KEEP});
    return status == -1 ? errno : status == 0 ? 0 : EBUSY;
}

int point_unmount(const char *dir, bool lazy)
{
    /* By force: whoever waits for an answer gets an error before the mount is detached. */
    if (umount2(dir, UMOUNT_NOFOLLOW | (lazy ? MNT_DETACH | MNT_FORCE : 0)) == 0)
        return 0;
    return errno == EPERM ? run_fusermount(dir, lazy) : errno;
}

int mounted_release(const char *dir, int flags)
{
    if (umount2(dir, flags) == 0)
        return 0;
    int error = errno;
    struct mounted mounted;
    return error == EPERM && mounted_look(dir, &mounted) && mounted.owner == getuid()
               ? run_fusermount(dir, flags & MNT_DETACH)
               : error;
}

static bool is_stale(const char *dir)
{
    struct statx st;
    /* Forced: the kernel would answer for a dead process from its cache. What autofs mounts when
     * somebody looks may be what is about to be mounted: that would wait for itself. */
    return statx(AT_FDCWD, dir, AT_STATX_FORCE_SYNC | AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &st) <
               0 &&
           (errno == ENOTCONN || errno == ECONNABORTED ||
            errno == ECONNREFUSED /* it died before it had said hello to the kernel */);
}

enum err mount_clear_stale(const char *dir)
{
    enum err err = OK;
    if (!is_stale(dir))
        return OK;
    char *path = resolve(dir);
    int error = point_unmount(path ? path : dir, true);
    if (error)
        err = error == EPERM || error == EACCES ? ERR_ACCES : ERR_MOUNT;
    free(path);
    return err;
}

/* --- what can be wrong --- */

static enum err complain(struct store_error *error, enum err err, const char *format,
                         const char *dir)
{
    int length = snprintf(error->text, sizeof error->text, "%s: ", dir);
    if (length > 0 && (size_t)length < sizeof error->text)
        snprintf(error->text + length, sizeof error->text - (size_t)length, "%s", format);
    return err;
}

static bool is_empty(const char *dir, int *problem)
{
    DIR *open = opendir(dir);
    struct dirent *entry;
    bool empty = true;
    *problem = 0;
    if (!open) {
        *problem = errno;
        return false;
    }
    while (empty && (entry = readdir(open)))
        empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
    closedir(open);
    return empty;
}

static bool in_path(const char *program)
{
    const char *path = getenv("PATH");
    char *copy = strdup(path ? path : "/usr/bin:/bin"), *rest = copy, *dir;
    bool found = false;
    while (copy && !found && (dir = strsep(&rest, ":"))) {
        char full[4096];
        snprintf(full, sizeof full, "%s/%s", dir, program);
        found = access(full, X_OK) == 0;
    }
    free(copy);
    return found;
}

static enum err check_fuse(const char *dir, struct store_error *error)
{
    if (access("/dev/fuse", F_OK) < 0)
        return complain(
            error, ERR_NOTSUP,
            "cannot mount: this kernel has no /dev/fuse. Load the module (modprobe fuse), or "
            "in a container start it with --device /dev/fuse --cap-add SYS_ADMIN.",
            dir);
    if (geteuid() == 0)
        return OK;
    if (!in_path("fusermount3"))
        return complain(error, ERR_ACCES,
                        "cannot mount: users other than root need fusermount3, which is not "
                        "installed. Install the package fuse3, or run this as root.",
                        dir);
    if (access("/dev/fuse", R_OK | W_OK) < 0)
        return complain(error, ERR_ACCES,
                        "cannot mount: you may not open /dev/fuse. As root: chmod 666 /dev/fuse.",
                        dir);
    if (access(dir, W_OK) < 0)
        return complain(error, ERR_ACCES, "cannot mount: you may not write to this directory.",
                        dir);
    return OK;
}

enum err point_check(const char *dir, bool hides, struct store_error *error)
{
    struct stat st;
    struct point point;
    int problem;
    if (mount_clear_stale(dir) != OK)
        return complain(error, ERR_ACCES,
                        "a dead file system of another user is still mounted here. As root: umount "
                        "-l on this directory.",
                        dir);
    if (stat(dir, &st) < 0)
        return errno == ENOENT
                   ? complain(error, ERR_NOENT,
                              "there is no such directory to mount on. Create it with mkdir -p.",
                              dir)
                   : complain(error, ERR_ACCES, strerror(errno), dir);
    if (!S_ISDIR(st.st_mode))
        return complain(error, ERR_NOTDIR,
                        "is not a directory; a volume is mounted on an empty directory.", dir);
    bool is_point = look_up(dir, &point);
    if (is_point && !point.awaits)
        return complain(
            error, ERR_BUSY,
            "something is mounted here already. Unmount it, or choose another directory.", dir);
    if (!hides && !is_point && !is_empty(dir, &problem))
        return problem ? complain(error, ERR_ACCES, strerror(problem), dir)
                       : complain(error, ERR_NOTEMPTY,
                                  "is not empty; mounting would hide what is in it. Choose an "
                                  "empty directory.",
                                  dir);
    return check_fuse(dir, error);
}
