/* SPDX-License-Identifier: MIT
 *
 * target.c: the folder of one volume in a target, to write into; see shelf.h. It asks of the file
 * system under it no more than files, folders and renaming.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "admin/admin.h"
#include "backup/shelf.h"
#include "core/base/assert.h"
#include "io/fuse/mount.h"

#define ABOUT  "READ-ME.txt"
#define SCRIPT "unpack.py"

#define ABOUT_SAME 25u /* letters of it that later versions begin with, too */

static const char about[] =
    "Backups of PactFS volumes, one folder for each volume. With PactFS:\n"
    "\n"
    "    pactfs backup --list THIS-FOLDER\n"
    "    pactfs backup --restore THIS-FOLDER NEW-FOLDER\n"
    "\n"
    "Without PactFS, with Python 3 and zstd:\n"
    "\n"
    "    python3 unpack.py VOLUME-FOLDER NEW-FOLDER\n"
    "\n"
    "Each file is a backup; one goes on from the one before it, so keep them together.\n";

/* The script without PactFS. */
static const char script[] =
#include "backup/unpack.h"
    ;

static enum err fail(struct store_error *error, const char *path, const char *what)
{
    int number = errno;
    return err_say(error, err_from_errno(number), "%.300s cannot be %s: %s.", path, what,
                   strerror(number));
}

/* --- a directory for backups, and nothing else --- */

/* What is in the root of a disk of its own. */
static bool comes_with_disk(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0 ||
           strncmp(name, ".Trash", 6) == 0 || strcmp(name, "System Volume Information") == 0 ||
           strcmp(name, SCRIPT) == 0; /* ABOUT was to follow */
}

/* Others call files so, too. Ours may have been cut short when it was written. */
static bool is_about(int dir, const char *name)
{
    char text[ABOUT_SAME];
    int fd = openat(dir, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t got = fd < 0 ? -1 : read(fd, text, sizeof text);
    if (fd >= 0)
        close(fd);
    return got >= 0 && memcmp(text, about, (size_t)got) == 0;
}

static enum err look_at(const char *path, bool *is_target, struct store_error *error)
{
    char found[256] = "";
    DIR *folder = opendir(path);
    if (!folder)
        return fail(error, path, "read");
    *is_target = false;
    for (const struct dirent *entry; (entry = readdir(folder));) {
        *is_target |= strcmp(entry->d_name, ABOUT) == 0 && is_about(dirfd(folder), ABOUT);
        if (!comes_with_disk(entry->d_name))
            snprintf(found, sizeof found, "%s", entry->d_name);
    }
    closedir(folder);
    if (*is_target || !found[0])
        return OK;
    return err_say(error, ERR_NOT_A_STORE,
                   "%.200s holds something else ('%.60s'); name an empty or a new directory, like "
                   "%.100s/backups",
                   path, found, path);
}

/* Some file systems for USB disks let nobody choose a mode. */
static enum err write_text(const char *top, const char *name, struct bytes text,
                           struct store_error *error)
{
    char path[HOME_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/%s", top, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    bool good = fd >= 0 && write(fd, text.data, text.len) == (ssize_t)text.len && fsync(fd) == 0;
    enum err err = good ? OK : fail(error, path, "written");
    if (fd >= 0)
        close(fd);
    return err;
}

static enum err write_about(const char *top, struct store_error *error)
{
    enum err err = write_text(top, SCRIPT, bytes_from(script), error);
    return err ? err : write_text(top, ABOUT, bytes_from(about), error);
}

/* The one that was meant. */
static bool lies_in_target(const char *path)
{
    char above[HOME_PATH_MAX + 32];
    snprintf(above, sizeof above, "%.4000s/../" ABOUT, path);
    return is_about(AT_FDCWD, above);
}

/* Is the path to be on what is mounted on `dir`, and is not, because nothing is? */
static bool lacks_disk(const char *path, const char *dir)
{
    struct stat here, there;
    return dir[0] == '/' && dir[1] && path_inside(path, dir) && !mount_is_point(dir) &&
           stat(path, &here) == 0 && stat(dir, &there) == 0 && here.st_dev == there.st_dev;
}

/* A new target on a disk that is away would fill the one below it. */
static enum err look_for_disk(const char *path, struct store_error *error)
{
    const struct mntent *entry;
    char dir[HOME_PATH_MAX];
    bool lacks = false;
    FILE *table = setmntent("/etc/fstab", "re");
    while (table && !lacks && (entry = getmntent(table))) {
        snprintf(dir, sizeof dir, "%s", entry->mnt_dir);
        for (size_t len = strlen(dir); len > 1 && dir[len - 1] == '/'; len--)
            dir[len - 1] = 0;
        lacks = lacks_disk(path, dir);
    }
    if (table)
        endmntent(table);
    if (!lacks)
        return OK;
    return err_say(error, ERR_UNREACHABLE,
                   "nothing is mounted on %.300s, though /etc/fstab has a disk for it. Mount that "
                   "first, or name another directory.",
                   dir);
}

static enum err make_top(const char *path, struct target *target, struct store_error *error)
{
    bool is_target = false, made = mkdir(path, 0700) == 0;
    if (!made && errno != EEXIST)
        return fail(error, path, "made");
    if (!realpath(path, target->top))
        return fail(error, path, "used");
    enum err err = look_at(target->top, &is_target, error);
    if (err == OK && !is_target && lies_in_target(target->top))
        err = err_say(error, ERR_NOT_A_STORE,
                      "%.300s lies in a directory for backups; name that one itself.", target->top);
    if (err == OK && !is_target)
        err = look_for_disk(target->top, error);
    if (err != OK && made)
        rmdir(path);
    return err || is_target ? err : write_about(target->top, error);
}

/* --- the folder of the volume --- */

/* Names of volumes may differ in case alone, and hold what some file systems do not like. */
static void name_folder(struct target *target, const char *volume, const uint8_t uuid[16])
{
    char name[64];
    size_t len = 0;
    for (; volume[len] && len < sizeof name - 1; len++) {
        char c = volume[len];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                     c == '-' || c == '_';
        name[len] = plain ? c : '_';
    }
    name[len] = 0;
    snprintf(target->dir, sizeof target->dir, "%.4000s/%s-%02x%02x%02x%02x", target->top, name,
             uuid[0], uuid[1], uuid[2], uuid[3]);
}

/* Of a volume that was renamed meanwhile, the folder keeps its name. */
static void find_folder(struct target *target, const uint8_t uuid[16])
{
    char end[10];
    snprintf(end, sizeof end, "-%02x%02x%02x%02x", uuid[0], uuid[1], uuid[2], uuid[3]);
    DIR *folder = opendir(target->top);
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        size_t len = strlen(entry->d_name);
        if (len > 9 && strcmp(entry->d_name + len - 9, end) == 0)
            snprintf(target->dir, sizeof target->dir, "%.3800s/%s", target->top, entry->d_name);
    }
    if (folder)
        closedir(folder);
}

/* Where the file system has no locks, people have to see to it. */
static enum err lock(struct target *target, struct store_error *error)
{
    char path[HOME_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/lock", target->dir);
    target->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (target->lock_fd < 0)
        return fail(error, path, "made");
    if (flock(target->lock_fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return OK;
    return err_say(error, ERR_LOCKED, "another backup is being written to %.300s; wait for it.",
                   target->dir);
}

/* SH1 */
static void remove_parts(const struct target *target)
{
    DIR *folder = opendir(target->dir);
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        size_t len = strlen(entry->d_name);
        if (len > 5 && strcmp(entry->d_name + len - 5, ".part") == 0)
            unlinkat(dirfd(folder), entry->d_name, 0);
    }
    if (folder)
        closedir(folder);
}

enum err target_open(const char *path, const char *volume, const uint8_t uuid[16],
                     struct target *target, struct store_error *error)
{
    target->lock_fd = target->fd = -1;
    enum err err = make_top(path, target, error);
    if (err != OK)
        return err;
    name_folder(target, volume, uuid);
    find_folder(target, uuid);
    if (mkdir(target->dir, 0700) != 0 && errno != EEXIST)
        return fail(error, target->dir, "made");
    err = lock(target, error);
    if (err == OK)
        remove_parts(target);
    return err;
}

void target_close(struct target *target)
{
    target_abort(target);
    if (target->lock_fd >= 0)
        close(target->lock_fd);
    target->lock_fd = -1;
}

/* --- one backup --- */

/* Two machines that no lock keeps apart write into files of their own: at least one of them fails
 * when it is to have its name, and neither spoils the other's. */
enum err target_begin(struct target *target, struct store_error *error)
{
    uint32_t number;
    target_abort(target);
    INVARIANT(getrandom(&number, sizeof number, 0) == sizeof number);
    snprintf(target->part, sizeof target->part, "%.4060s/%08x.part", target->dir, number);
    target->fd = open(target->part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return target->fd < 0 ? fail(error, target->part, "made") : OK;
}

static enum err sync_folder(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool good = fd >= 0 && (fsync(fd) == 0 || errno == EINVAL);
    if (fd >= 0)
        close(fd);
    return good ? OK : ERR_IO;
}

enum err target_finish(struct target *target, const struct backup_begin *begin, const char *as,
                       struct store_error *error)
{
    char path[HOME_PATH_MAX], when[32];
    struct tm tm;
    time_t made = (time_t)(begin->made / 1000000000);
    gmtime_r(&made, &tm);
    strftime(when, sizeof when, "%Y-%m-%dT%H%M%SZ", &tm);
    snprintf(path, sizeof path, "%.4000s/%06u-%s.pactfs", target->dir, begin->number, when);
    if (fsync(target->fd) != 0)
        return fail(error, target->part, "written");
    if (rename(target->part, as ? as : path) != 0)
        return fail(error, as ? as : path, "written");
    close(target->fd);
    target->fd = -1;
    if (sync_folder(target->dir) != OK)
        return err_say(error, ERR_IO, "%.300s cannot be written: %s.", target->dir,
                       strerror(errno));
    return OK;
}

void target_abort(struct target *target)
{
    if (target->fd < 0)
        return;
    close(target->fd);
    unlink(target->part);
    target->fd = -1;
}
