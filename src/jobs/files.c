/* SPDX-License-Identifier: MIT
 *
 * files.c: see files.h.
 */
#include "jobs/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"

#define PIECE    (256u << 10)
#define NO_GROUP 65534

/* --- directories and files --- */

int dir_open(int dir, const char *name)
{
    return openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

int dir_make(int dir, const char *name, mode_t mode)
{
    mode_t mask = umask(0);
    bool there = mkdirat(dir, name, mode) == 0 || errno == EEXIST;
    umask(mask);
    return there ? dir_open(dir, name) : -1;
}

static int by_value(const void *a, const void *b)
{
    return strcmp(((const struct field *)a)->value, ((const struct field *)b)->value);
}

bool dir_names(int dir, struct fields *names)
{
    int fd = dir_open(dir, ".");
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);
    if (!stream) {
        file_close(&fd);
        return false;
    }
    for (struct dirent *entry; errno = 0, (entry = readdir(stream));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            fields_add(names, "name", entry->d_name);
    int number = errno;
    closedir(stream);
    if (names->count)
        qsort(names->list, names->count, sizeof *names->list, by_value);
    errno = number;
    return number == 0;
}

int file_open(int dir, const char *name, int flags)
{
    struct stat st;
    int fd = openat(dir, name, flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600);
    if (fd >= 0 && (fstat(fd, &st) != 0 || (errno = EINVAL, !S_ISREG(st.st_mode))))
        file_close(&fd);
    return fd;
}

void file_close(int *fd)
{
    int number = errno;
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
    errno = number;
}

bool file_exists(int dir, const char *name)
{
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

bool file_write(int fd, const void *data, size_t len)
{
    for (size_t at = 0; at < len;) {
        ssize_t written = write(fd, (const char *)data + at, len - at);
        if (written < 0 && errno != EINTR)
            return false;
        at += written > 0 ? (size_t)written : 0;
    }
    return true;
}

bool file_copy(int from, int to)
{
    static char piece[PIECE];
    ssize_t len;
    while ((len = read(from, piece, sizeof piece)) > 0)
        if (!file_write(to, piece, (size_t)len))
            return false;
    return len == 0;
}

uint64_t file_digest(const char *path)
{
    static uint8_t piece[PIECE];
    struct stat st;
    uint64_t digest = 0;
    ssize_t len = -1;
    int fd = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    while (fd >= 0 && (len = read(fd, piece, sizeof piece)) > 0)
        digest = checksum64(piece, (size_t)len, digest);
    file_close(&fd);
    return len == 0 ? digest | 1 : 0;
}

bool rename_new(int dir, const char *name, int to_dir, const char *to_name)
{
    return renameat2(dir, name, to_dir, to_name, RENAME_NOREPLACE) == 0;
}

/* --- files of fields --- */

bool fields_read(int fd, struct fields *out)
{
    struct text text = {0};
    char piece[16384];
    ssize_t len = 0;
    *out = (struct fields){0};
    while (text.len <= FIELDS_BYTES_MAX &&
           (len = pread(fd, piece, sizeof piece, (off_t)text.len)) > 0)
        text_add_bytes(&text, piece, (size_t)len);
    int number = len < 0 ? errno : EBADMSG;
    bool good = len >= 0 && fields_decode((struct bytes){(uint8_t *)text.data, text.len}, out);
    text_free(&text);
    errno = number;
    return good;
}

bool fields_load(int dir, const char *name, struct fields *out)
{
    int fd = file_open(dir, name, O_RDONLY);
    *out = (struct fields){0};
    bool good = fd >= 0 && fields_read(fd, out);
    file_close(&fd);
    return good;
}

bool fields_write(int fd, const struct fields *fields)
{
    struct text text = {0};
    fields_encode(fields, &text);
    errno = E2BIG;
    bool good = text.len <= FIELDS_BYTES_MAX && file_write(fd, text.data, text.len);
    text_free(&text);
    return good;
}

bool fields_store(int dir, const char *name, const struct fields *fields)
{
    int fd = file_open(dir, name, O_WRONLY | O_CREAT | O_TRUNC);
    bool good = fd >= 0 && fields_write(fd, fields) && fsync(fd) == 0;
    file_close(&fd);
    return good;
}

/* --- trees --- */

struct copying {
    int from, to; /* directories */
    bool durable;
    int depth;
};

static bool copy_entries(struct copying copying);

/* In place of whatever has the name, unless both are directories. */
static int open_target(int dir, const char *name, bool is_dir, bool *was_there)
{
    struct stat st;
    bool exists = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
    *was_there = exists && is_dir && S_ISDIR(st.st_mode);
    if (exists && !*was_there && !tree_remove(dir, name))
        return -1;
    return is_dir ? dir_make(dir, name, 0700) : file_open(dir, name, O_WRONLY | O_CREAT | O_EXCL);
}

/* `source` is an open file or directory. */
static bool copy_open(int source, struct copying into, const char *name)
{
    struct stat st;
    if (source < 0 || fstat(source, &st) != 0)
        return false;
    bool is_dir = S_ISDIR(st.st_mode), was_there;
    int target = open_target(into.to, name, is_dir, &was_there);
    bool good = target >= 0 &&
                (is_dir ? copy_entries((struct copying){source, target, into.durable, into.depth})
                        : file_copy(source, target));
    /* One that was there may lead to a mount point of the sandbox, and not be the user's. */
    good =
        good && (was_there || (fchmod(target, st.st_mode & 07777) == 0 &&
                               futimens(target, (struct timespec[]){st.st_atim, st.st_mtim}) == 0));
    good = good && (!into.durable || fsync(target) == 0);
    file_close(&target);
    return good;
}

static bool copy_link(struct copying copying, const char *name)
{
    char link[PATH_MAX] = "", there[PATH_MAX] = "";
    if (readlinkat(copying.from, name, link, sizeof link - 1) <= 0)
        return false;
    /* The sandbox may have made it, as another user. */
    if (readlinkat(copying.to, name, there, sizeof there - 1) > 0 && strcmp(link, there) == 0)
        return true;
    return tree_remove(copying.to, name) && symlinkat(link, copying.to, name) == 0;
}

static bool copy_entry(struct copying copying, const char *name)
{
    struct stat st;
    if (fstatat(copying.from, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    if (S_ISLNK(st.st_mode))
        return copy_link(copying, name);
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode))
        return true;
    int source = S_ISDIR(st.st_mode) ? dir_open(copying.from, name)
                                     : file_open(copying.from, name, O_RDONLY);
    bool good = copy_open(source, copying, name);
    file_close(&source);
    return good;
}

static bool copy_entries(struct copying copying)
{
    struct fields names = {0};
    errno = ENAMETOOLONG;
    bool good = ++copying.depth <= TREE_DEPTH_MAX && dir_names(copying.from, &names);
    for (uint32_t i = 0; good && i < names.count; i++)
        good = copy_entry(copying, names.list[i].value);
    fields_free(&names);
    return good;
}

bool tree_copy(int from, int to, bool durable)
{
    return from >= 0 && to >= 0 && copy_entries((struct copying){from, to, durable, 0}) &&
           (!durable || fsync(to) == 0);
}

bool tree_copy_named(const char *path, int to, const char *name)
{
    int source = open(path, O_RDONLY | O_CLOEXEC);
    bool good = copy_open(source, (struct copying){.to = to, .durable = true}, name);
    file_close(&source);
    return good;
}

static bool remove_at_depth(int dir, const char *name, int depth)
{
    struct fields names = {0};
    if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
        return true;
    if (errno != EISDIR || depth > 2 * TREE_DEPTH_MAX)
        return false;
    int inner = dir_open(dir, name);
    if (inner < 0 && errno == EACCES && fchmodat(dir, name, 0700, AT_SYMLINK_NOFOLLOW) == 0)
        inner = dir_open(dir, name);
    bool good = inner >= 0 && dir_names(inner, &names);
    if (names.count && faccessat(inner, ".", W_OK | X_OK, AT_EACCESS) != 0)
        (void)fchmod(inner, 0700);
    for (uint32_t i = 0; good && i < names.count; i++)
        good = remove_at_depth(inner, names.list[i].value, depth + 1);
    fields_free(&names);
    file_close(&inner);
    return good && (unlinkat(dir, name, AT_REMOVEDIR) == 0 || errno == ENOENT);
}

bool tree_remove(int dir, const char *name)
{
    return remove_at_depth(dir, name, 0);
}

/* --- users --- */

gid_t become_user(uid_t user)
{
    int number = errno;
    if (geteuid() != 0)
        return getegid();
    const struct passwd *entry = user ? getpwuid(user) : NULL;
    gid_t group = entry ? entry->pw_gid : user ? NO_GROUP : 0;
    /* This fails in a user namespace that maps one user, who is then the only one. */
    bool changed = (entry ? initgroups(entry->pw_name, group) : setgroups(0, NULL)) == 0;
    setfsgid(group);
    setfsuid(user);
    INVARIANT((changed || !user) && (uid_t)setfsuid(user) == user); /* J4 */
    errno = number;
    return group;
}
