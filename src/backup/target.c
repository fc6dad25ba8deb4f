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
#include "core/base/hex.h"
#include "io/fuse/mount.h"
#include "io/nofollow.h"

#define ABOUT "READ-ME.txt"
#define DRAFT ".pactfs-new" /* begins the name of one of these two while it is written */

#define ABOUT_SAME 25u /* letters of it that later versions begin with, too */

static const char about[] =
    "Backups of PactFS volumes, one folder for each volume. With PactFS:\n"
    "\n"
    "    pactfs backup list THIS-FOLDER\n"
    "    pactfs backup restore THIS-FOLDER NEW-FOLDER\n"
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

struct bytes target_script(void)
{
    return bytes_from(script);
}

static enum err fail(struct store_error *error, const char *path, const char *what)
{
    int number = errno;
    return err_say(error, err_from_errno(number), "%.300s cannot be %s: %s.", path, what,
                   open_error(number));
}

/* Makes the name of a file unique among backups that run at once. */
static uint32_t random_tag(void)
{
    uint32_t number;
    INVARIANT(getrandom(&number, sizeof number, 0) == sizeof number);
    return number;
}

/* --- a directory for backups, and nothing else --- */

static bool is_draft(const char *name)
{
    return strncmp(name, DRAFT, strlen(DRAFT)) == 0;
}

/* What is in the root of a disk of its own. */
static bool comes_with_disk(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0 ||
           strncmp(name, ".Trash", 6) == 0 || strcmp(name, "System Volume Information") == 0 ||
           strcmp(name, TARGET_SCRIPT) == 0 || is_draft(name); /* ABOUT was to follow */
}

/* Others call files so, too. Ours may have been cut short when it was written. */
static bool is_about(int dir, const char *name)
{
    char text[ABOUT_SAME];
    int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    ssize_t got = fd < 0 ? -1 : read(fd, text, sizeof text);
    if (fd >= 0)
        close(fd);
    return got >= 0 && memcmp(text, about, (size_t)got) == 0;
}

static DIR *list(int dir)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fdopendir(fd) : NULL;
}

static void remove_matching(int dir, bool (*matches)(const char *name))
{
    DIR *folder = list(dir);
    for (const struct dirent *entry; folder && (entry = readdir(folder));)
        if (matches(entry->d_name))
            unlinkat(dir, entry->d_name, 0);
    if (folder)
        closedir(folder);
}

static enum err look_at(int top, const char *path, bool *is_target, struct store_error *error)
{
    char found[256] = "";
    DIR *folder = list(top);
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

/* SH4: renaming replaces a link that has the name. A draft vanishes only when another backup has
 * prepared the target meanwhile (target_open). False with errno. */
static bool write_text(int top, const char *name, struct bytes text)
{
    char draft[sizeof DRAFT + 9];
    snprintf(draft, sizeof draft, DRAFT "-%08x", random_tag());
    int fd = create_anew(top, draft, 0644);
    if (fd < 0)
        return false;
    errno = ENOSPC; /* of a short write */
    bool good = write(fd, text.data, text.len) == (ssize_t)text.len && fsync(fd) == 0 &&
                (renameat(top, draft, top, name) == 0 || errno == ENOENT);
    int number = errno;
    close(fd);
    if (!good)
        unlinkat(top, draft, 0);
    errno = number;
    return good;
}

/* The script of an earlier version may restore less. A full or shared target keeps that one. */
static void update_script(int top)
{
    char *there = zalloc(sizeof script);
    int fd = openat(top, TARGET_SCRIPT, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || read(fd, there, sizeof script) < 0 || memcmp(there, script, sizeof script) != 0)
        write_text(top, TARGET_SCRIPT, bytes_from(script));
    if (fd >= 0)
        close(fd);
    free(there);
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

static enum err check_top(int top, const char *path, struct target *target,
                          struct store_error *error)
{
    bool is_target = false;
    if (!realpath(path, target->top))
        return fail(error, path, "used");
    enum err err = look_at(top, target->top, &is_target, error);
    if (err != OK || is_target)
        return err;
    if (is_about(top, "../" ABOUT))
        return err_say(error, ERR_NOT_A_STORE,
                       "%.300s lies in a directory for backups; name that one itself.",
                       target->top);
    err = look_for_disk(target->top, error);
    if (err == OK && !(write_text(top, TARGET_SCRIPT, bytes_from(script)) &&
                       write_text(top, ABOUT, bytes_from(about))))
        err = fail(error, target->top, "written");
    return err;
}

/* --- the folder of the volume --- */

/* Names of volumes may differ in case alone, and hold what some file systems do not like. */
static void name_folder(struct target *target, const char *volume, const uint8_t uuid[16])
{
    char name[64], digits[9];
    size_t len = 0;
    for (; volume[len] && len < sizeof name - 1; len++) {
        char c = volume[len];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                     c == '-' || c == '_';
        name[len] = plain ? c : '_';
    }
    name[len] = 0;
    snprintf(target->dir, sizeof target->dir, "%.4000s/%s-%s", target->top, name,
             hex_print(uuid, 4, digits));
}

/* Of a volume that was renamed meanwhile, the folder keeps its name. */
static void find_folder(struct target *target, int top, const uint8_t uuid[16])
{
    char end[10] = "-";
    hex_print(uuid, 4, end + 1);
    DIR *folder = list(top);
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        size_t len = strlen(entry->d_name);
        if (len > 9 && strcmp(entry->d_name + len - 9, end) == 0)
            snprintf(target->dir, sizeof target->dir, "%.3800s/%s", target->top, entry->d_name);
    }
    if (folder)
        closedir(folder);
}

static const char *last_name(const char *path)
{
    return strrchr(path, '/') + 1;
}

static enum err open_folder(struct target *target, int top, struct store_error *error)
{
    const char *name = last_name(target->dir);
    struct stat st;
    if (mkdirat(top, name, 0700) != 0 && errno != EEXIST)
        return fail(error, target->dir, "made");
    target->dir_fd = openat(top, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (target->dir_fd >= 0)
        return OK;
    if (errno == ENOTDIR && fstatat(top, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        errno = S_ISLNK(st.st_mode) ? ELOOP : ENOTDIR;
    return fail(error, target->dir, "used");
}

/* Where the file system has no locks, people have to see to it. */
static enum err lock(struct target *target, struct store_error *error)
{
    char path[HOME_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/lock", target->dir);
    target->lock_fd = openat(target->dir_fd, "lock",
                             O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (target->lock_fd < 0)
        return fail(error, path, "made");
    if (flock(target->lock_fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return OK;
    return err_say(error, ERR_LOCKED, "another backup is being written to %.300s; wait for it.",
                   target->dir);
}

static bool is_part(const char *name)
{
    size_t len = strlen(name);
    return len > 5 && strcmp(name + len - 5, ".part") == 0;
}

enum err target_open(const char *path, const char *volume, const uint8_t uuid[16],
                     struct target *target, struct store_error *error)
{
    bool made;
    target->dir_fd = target->lock_fd = target->fd = -1;
    int top = open_named_directory(path, &made);
    if (top < 0)
        return fail(error, path, errno == ENOENT ? "made" : "used");
    enum err err = check_top(top, path, target, error);
    if (err != OK && made)
        rmdir(path);
    if (err == OK) {
        update_script(top);
        remove_matching(top, is_draft);
        name_folder(target, volume, uuid);
        find_folder(target, top, uuid);
        err = open_folder(target, top, error);
    }
    close(top);
    if (err == OK)
        err = lock(target, error);
    if (err != OK)
        return err;
    remove_matching(target->dir_fd, is_part); /* SH1 */
    verified_load(target->dir_fd, &target->verified);
    return OK;
}

/* Every unfinished file of the folder is named here, so a signal's handler knows what to remove.
 * Two machines that no lock keeps apart write into files of their own: at least one of them fails
 * when it is to have its name, and neither spoils the other's. */
static const char *name_part(struct target *target)
{
    INVARIANT(target->fd < 0);
    snprintf(target->part, sizeof target->part, "%08x.part", random_tag());
    return target->part;
}

void target_close(struct target *target)
{
    target_abort(target);
    if (target->verified.confirmed.count)
        verified_save(target->dir_fd, name_part(target), &target->verified);
    if (target->lock_fd >= 0)
        close(target->lock_fd);
    if (target->dir_fd >= 0)
        close(target->dir_fd);
    target->dir_fd = target->lock_fd = -1;
}

/* --- one backup --- */

enum err target_begin(struct target *target, struct store_error *error)
{
    target_abort(target);
    target->fd = create_anew(target->dir_fd, name_part(target), 0600);
    return target->fd < 0 ? fail(error, target->dir, "written") : OK;
}

/* What was just written and synced needs no reading. */
static void note_intact(struct target *target, const struct backup_begin *begin)
{
    uint8_t head[SEAL_HEAD];
    struct stat st;
    if (fstat(target->fd, &st) == 0)
        verified_add(&target->verified, begin, &st);
    if (pread(target->fd, head, sizeof head, 0) == sizeof head && seal_is_head(head))
        memcpy(target->verified.head, head, sizeof head);
}

enum err target_finish(struct target *target, const struct backup_begin *begin, const char *as,
                       struct store_error *error)
{
    char name[64], when[32];
    struct tm tm;
    time_t made = (time_t)(begin->made / 1000000000);
    gmtime_r(&made, &tm);
    strftime(when, sizeof when, "%Y-%m-%dT%H%M%SZ", &tm);
    snprintf(name, sizeof name, "%06u-%s.pactfs", begin->number, when);
    if (fsync(target->fd) != 0 ||
        renameat(target->dir_fd, target->part, target->dir_fd, as ? last_name(as) : name) != 0) {
        enum err err = fail(error, target->dir, "written");
        target_abort(target);
        return err;
    }
    note_intact(target, begin);
    close(target->fd);
    target->fd = -1;
    if (fsync(target->dir_fd) != 0 && errno != EINVAL)
        return err_say(error, ERR_IO, "%.300s cannot be written: %s.", target->dir,
                       strerror(errno));
    return OK;
}

void target_abort(struct target *target)
{
    if (target->fd < 0)
        return;
    close(target->fd);
    unlinkat(target->dir_fd, target->part, 0);
    target->fd = -1;
}

enum err target_remove(struct target *target, const struct shelved *backup,
                       struct store_error *error)
{
    if (unlinkat(target->dir_fd, last_name(backup->path), 0) == 0)
        return OK;
    return fail(error, backup->path, "removed");
}

const char *target_err_text(enum err err)
{
    if (err == ERR_NOSPC)
        return "its file system is full, or a quota is used up";
    return err == ERR_IO ? "input/output error" : err_text(err);
}
