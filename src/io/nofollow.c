/* SPDX-License-Identifier: MIT
 *
 * nofollow.c: see nofollow.h.
 */
#include "io/nofollow.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define LINKS_MAX 40u /* in one path, as in Linux */

struct walk {
    char rest[PATH_MAX]; /* the components that remain */
    int dir;             /* in which the next one is looked up */
    unsigned links_left;
};

static void close_quietly(int fd)
{
    int number = errno;
    if (fd >= 0)
        close(fd);
    errno = number;
}

static int fail(int number)
{
    errno = number;
    return -1;
}

bool link_is_foreign(uid_t owner)
{
    const char *caller = getenv("SUDO_UID");
    return geteuid() == 0 && owner != 0 && !(caller && strtoul(caller, NULL, 10) == owner);
}

static bool enter(struct walk *walk, int dir)
{
    close_quietly(walk->dir);
    walk->dir = dir;
    return dir >= 0;
}

/* Removes the next component from walk->rest; "." when only slashes remain. */
static bool take_component(struct walk *walk, char name[NAME_MAX + 1])
{
    const char *start = walk->rest + strspn(walk->rest, "/");
    size_t len = strcspn(start, "/");
    if (len > NAME_MAX) {
        errno = ENAMETOOLONG;
        return false;
    }
    snprintf(name, NAME_MAX + 1, "%.*s", len ? (int)len : 1, len ? start : ".");
    const char *next = start + len + strspn(start + len, "/");
    memmove(walk->rest, next, strlen(next) + 1);
    return true;
}

/* Puts the target of the link `name` in front of the remaining components. If `name` is no link,
 * errno stays as it was. */
static bool expand_link(struct walk *walk, const char *name)
{
    char target[2 * PATH_MAX + 1];
    struct stat st;
    int number = errno, link = openat(walk->dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    bool is_link = link >= 0 && fstat(link, &st) == 0 && S_ISLNK(st.st_mode);
    ssize_t len = is_link ? readlinkat(link, "", target, PATH_MAX) : -1;
    close_quietly(link);
    errno = is_link ? ELOOP : number;
    if (len <= 0 || link_is_foreign(st.st_uid) || walk->links_left-- == 0)
        return false;
    snprintf(target + len, PATH_MAX + 1, "/%s", walk->rest);
    errno = ENAMETOOLONG;
    if (strlen(target) >= sizeof walk->rest)
        return false;
    memcpy(walk->rest, target, strlen(target) + 1);
    return target[0] != '/' || enter(walk, open("/", O_PATH | O_CLOEXEC));
}

/* The links in /proc, to which /dev/stdout leads, have no path as their target. */
static bool is_in_proc(int dir)
{
    struct statfs fs;
    return fstatfs(dir, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC;
}

int open_named(const char *path, int flags, mode_t mode)
{
    struct walk walk = {.links_left = LINKS_MAX};
    char name[NAME_MAX + 1];
    int fd = -1;
    if (geteuid() != 0 || !path[0] || strlen(path) >= sizeof walk.rest)
        return open(path, flags | O_CLOEXEC, mode);
    memcpy(walk.rest, path, strlen(path) + 1);
    walk.dir = open(path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC);
    while (walk.dir >= 0 && take_component(&walk, name)) {
        bool last = !walk.rest[0];
        int how = (last ? flags : O_PATH | O_DIRECTORY) | O_CLOEXEC;
        fd = openat(walk.dir, name, is_in_proc(walk.dir) ? how : how | O_NOFOLLOW, mode);
        if (fd >= 0 && last)
            break;
        if (fd >= 0 ? !enter(&walk, fd) : !expand_link(&walk, name))
            break;
        fd = -1;
    }
    close_quietly(walk.dir);
    return fd;
}

FILE *create_named(const char *path)
{
    int fd = open_named(path, O_WRONLY | O_CREAT | O_TRUNC, 0666);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!file)
        close_quietly(fd);
    return file;
}

int open_named_parent(const char *path, char name[256])
{
    char above[PATH_MAX];
    size_t end = strlen(path);
    while (end > 1 && path[end - 1] == '/')
        end--;
    size_t start = end;
    while (start > 0 && path[start - 1] != '/')
        start--;
    if (end - start > NAME_MAX || start >= sizeof above)
        return fail(ENAMETOOLONG);
    snprintf(name, NAME_MAX + 1, "%.*s", (int)(end - start), path + start);
    snprintf(above, sizeof above, "%.*s", (int)start, path);
    return open_named(start ? above : ".", O_PATH | O_DIRECTORY, 0);
}

int open_named_directory(const char *path, bool *created)
{
    char name[NAME_MAX + 1];
    int fd = open_named(path, O_RDONLY | O_DIRECTORY, 0);
    *created = false;
    if (fd >= 0 || errno != ENOENT)
        return fd;
    int above = open_named_parent(path, name);
    if (above < 0)
        return -1;
    *created = mkdirat(above, name, 0700) == 0;
    if (*created || errno == EEXIST)
        fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    close_quietly(above);
    return fd;
}

int open_without_links(int dir, const char *path)
{
    char name[NAME_MAX + 1];
    int fd = openat(dir, path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC);
    for (path += strspn(path, "/"); fd >= 0 && *path;) {
        size_t len = strcspn(path, "/");
        snprintf(name, sizeof name, "%.*s", (int)len, path);
        path += len + strspn(path + len, "/");
        int how = O_PATH | O_NOFOLLOW | O_CLOEXEC | (*path ? O_DIRECTORY : 0);
        int inner = len > NAME_MAX ? fail(ENAMETOOLONG) : openat(fd, name, how);
        close_quietly(fd);
        fd = inner;
    }
    return fd;
}

int create_anew(int dir, const char *name, mode_t mode)
{
    const int how = O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC;
    int fd = openat(dir, name, how, mode);
    if (fd < 0 && errno == EEXIST && unlinkat(dir, name, 0) == 0)
        fd = openat(dir, name, how, mode);
    return fd;
}

const char *open_error(int number)
{
    return number == ELOOP ? "a symbolic link is in the way, which another user may have put "
                             "there; remove it, or name the place to which it leads"
                           : strerror(number);
}
