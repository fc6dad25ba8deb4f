/* SPDX-License-Identifier: MIT
 *
 * originals.c: see originals.h.
 */
#include "cli/txn/originals.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/mountinfo.h"
#include "io/whole_file.h"

#define SPARE_DESCRIPTORS 256 /* for the process's other work */
#define COPY_BYTES        (1u << 30)
#define OTHER_NAMES       1000u
#define DELETED           " (deleted)"

struct original {
    uint64_t device, ino; /* the key */
    int fd;               /* O_PATH */
    char *path;
};
static const struct hash_shape shape = {2 * sizeof(uint64_t), sizeof(struct original)};

void txn_originals_add_view(struct txn_originals *originals, const char *point)
{
    INVARIANT(originals->count <= MOUNTING_OTHERS);
    originals->points[originals->count++] = point;
    clock_gettime(CLOCK_REALTIME_COARSE, &originals->began);
}

/* --- holding --- */

/* The command runs by now, so its own limit stays. The view is the last mount at its point. */
static void prepare(struct txn_originals *originals)
{
    struct mount_table table;
    struct rlimit limit;
    originals->knows_views = true;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
    if (!mount_table_open(&table, 0))
        return;
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        for (uint32_t i = 0; i < originals->count; i++)
            if (strcmp(entry.dir, originals->points[i]) == 0)
                originals->views[i] = makedev(entry.major, entry.minor);
    mount_table_close(&table);
}

static bool is_view(const struct txn_originals *originals, dev_t device)
{
    for (uint32_t i = 0; i < originals->count; i++)
        if (originals->views[i] == device)
            return true;
    return false;
}

static bool is_new(const struct txn_originals *originals, const struct statx *st)
{
    const struct timespec *began = &originals->began;
    return (st->stx_mask & STATX_BTIME) &&
           (st->stx_btime.tv_sec != began->tv_sec ? st->stx_btime.tv_sec > began->tv_sec
                                                  : st->stx_btime.tv_nsec > began->tv_nsec);
}

static bool is_mv(uint32_t thread)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/%u/comm", thread);
    char *name = whole_file_read(path, NULL);
    const bool found = name && strcmp(name, "mv\n") == 0;
    free(name);
    return found;
}

/* A link in /proc/PID/fd has the descriptor's access mode as its permissions. */
static bool is_for_reading(int dir, const char *name)
{
    struct stat link;
    return fstatat(dir, name, &link, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(link.st_mode) &&
           (link.st_mode & S_IRUSR);
}

/* False: it is an original, and no descriptor is left for it. */
static bool hold(struct txn_originals *originals, uint32_t thread, int dir, const char *name)
{
    char path[PATH_MAX] = "";
    struct statx st;
    struct rlimit limit;
    if (!is_for_reading(dir, name) ||
        statx(dir, name, AT_STATX_DONT_SYNC, STATX_BASIC_STATS | STATX_BTIME, &st) != 0)
        return true;
    struct original file = {makedev(st.stx_dev_major, st.stx_dev_minor), st.stx_ino, -1, NULL};
    if (!S_ISREG(st.stx_mode) || !st.stx_nlink || is_view(originals, file.device) ||
        hash_find(&originals->files, shape, &file) ||
        (is_new(originals, &st) && !is_mv(thread)) || /* TO2 */
        readlinkat(dir, name, path, sizeof path - 1) <= 0)
        return true;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 ||
        originals->files.count + SPARE_DESCRIPTORS >= limit.rlim_cur)
        return false;
    file.fd = openat(dir, name, O_PATH | O_CLOEXEC);
    if (file.fd < 0)
        return errno == ENOENT;
    file.path = allocated(strdup(path));
    *(struct original *)hash_add(&originals->files, shape, &file, NULL) = file;
    return true;
}

bool txn_originals_hold(void *ctx, uint32_t thread)
{
    struct txn_originals *originals = ctx;
    char path[32];
    bool held = true;
    if (!originals->knows_views)
        prepare(originals);
    snprintf(path, sizeof path, "/proc/%u/fd", thread);
    DIR *dir = opendir(path);
    if (!dir)
        return true;
    for (const struct dirent *entry; (entry = readdir(dir));)
        held &= hold(originals, thread, dirfd(dir), entry->d_name);
    closedir(dir);
    return held || !is_mv(thread);
}

/* --- putting back --- */

/* NFS renames a deleted file that is in use. */
static bool is_deleted(const struct original *file, const char *link)
{
    char now[PATH_MAX + sizeof DELETED] = "";
    const ssize_t length = readlink(link, now, sizeof now - 1), mark = sizeof DELETED - 1;
    return strcmp(now, file->path) != 0 &&
           ((length > mark && strcmp(now + length - mark, DELETED) == 0) || strstr(now, "/.nfs"));
}

/* TO3. The permissions of a deleted directory are unknown, so its successor is private. Returns a
 * descriptor or -1, and cuts `path` into its components; *name is the last. */
static int make_parents(char *path, const struct stat *file, char **name, uint32_t *directories)
{
    int dir = open("/", O_PATH | O_CLOEXEC);
    *name = path + 1;
    for (char *slash; dir >= 0 && (slash = strchr(*name, '/')); *name = slash + 1) {
        *slash = 0;
        const bool made = mkdirat(dir, *name, 0700) == 0;
        const int next =
            openat(dir, *name, (made ? O_RDONLY : O_PATH) | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (made && next >= 0)
            (void)!fchown(next, file->st_uid, file->st_gid);
        *directories += made;
        close(dir);
        dir = next;
    }
    return dir;
}

/* If another file has taken the name, this one gets NAME.~N~, as mv --backup would give it. */
static int create(int dir, const char *wanted)
{
    char name[NAME_MAX + 1];
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    int fd = openat(dir, wanted, flags, 0600);
    for (unsigned number = 1; fd < 0 && errno == EEXIST && number < OTHER_NAMES; number++) {
        snprintf(name, sizeof name, "%.240s.~%u~", wanted, number);
        fd = openat(dir, name, flags, 0600);
    }
    return fd;
}

/* As far as this user may set them. */
static void copy_attributes(int from, int to, const struct stat *st)
{
    char *names = allocated(malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX)),
         *value = names + XATTR_LIST_MAX;
    const bool owned = fchown(to, st->st_uid, st->st_gid) == 0;
    const ssize_t length = flistxattr(from, names, XATTR_LIST_MAX);
    for (ssize_t at = 0; at < length; at += (ssize_t)strlen(names + at) + 1) {
        const ssize_t size = fgetxattr(from, names + at, value, XATTR_SIZE_MAX);
        if (size >= 0)
            (void)fsetxattr(to, names + at, value, (size_t)size, 0);
    }
    (void)fchmod(to, st->st_mode & (owned ? 07777 : 0777));
    (void)futimens(to, (const struct timespec[]){st->st_atim, st->st_mtim});
    free(names);
}

/* 0 or an errno. */
static int put_back(const struct original *file, const char *link, uint32_t *directories)
{
    char *path = allocated(strdup(file->path)), *name = NULL;
    struct stat st;
    ssize_t copied = -1;
    const int from = open(link, O_RDONLY | O_CLOEXEC);
    const int dir =
        from >= 0 && fstat(from, &st) == 0 ? make_parents(path, &st, &name, directories) : -1;
    const int to = dir >= 0 ? create(dir, name) : -1;
    while (to >= 0 && (copied = sendfile(to, from, NULL, COPY_BYTES)) > 0)
        ;
    if (copied == 0)
        copy_attributes(from, to, &st);
    const int failure = copied == 0 && fsync(to) == 0 ? 0 : errno;
    const int opened[] = {from, dir, to};
    for (size_t i = 0; i < sizeof opened / sizeof *opened; i++)
        if (opened[i] >= 0)
            close(opened[i]);
    free(path);
    return failure;
}

void txn_originals_restore(const struct txn_originals *originals, struct txn_returned *out)
{
    const struct original *files = originals->files.entries;
    for (uint32_t i = 0; i < originals->files.count; i++) {
        char link[32];
        snprintf(link, sizeof link, "/proc/self/fd/%d", files[i].fd);
        if (!is_deleted(&files[i], link))
            continue;
        const int failure = put_back(&files[i], link, &out->directories);
        if (!out->failed && (failure || !out->restored)) {
            snprintf(out->first, sizeof out->first, "%s", files[i].path);
            out->failure = failure;
        }
        out->failed += failure != 0;
        out->restored += failure == 0;
    }
}
