/* SPDX-License-Identifier: MIT
 *
 * rollback_inode.c: see rollback_inode.h.
 */
#include "backup/rollback_inode.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/bytes.h"
#include "io/os/volume_inode.h"

#define BLOCK ((size_t)128 << 10) /* the unit in which contents are compared */

static void close_quietly(int fd)
{
    int number = errno;
    if (fd >= 0)
        close(fd);
    errno = number;
}

bool inode_hold(int fd, struct held_inode *out)
{
    out->fd = fd;
    if (fd < 0)
        return false;
    snprintf(out->path, sizeof out->path, "/proc/self/fd/%d", fd);
    if (volume_fstat(fd, &out->st) == 0)
        return true;
    inode_release(out);
    return false;
}

void inode_release(struct held_inode *inode)
{
    close_quietly(inode->fd);
    inode->fd = -1;
}

/* --- contents --- */

/* Two open files of the same size. */
struct pair {
    struct rollback *r;
    int from, to;
    off_t size;
    bool writes; /* false: the first difference ends the comparison */
};

static bool read_fully(int fd, uint8_t *out, size_t len, off_t at)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = pread(fd, out + done, len - done, at + (off_t)done);
        if (n == 0)
            errno = EIO;
        if (n <= 0)
            return false;
        done += (size_t)n;
    }
    return true;
}

static bool write_fully(int fd, const uint8_t *data, size_t len, off_t at)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = pwrite(fd, data + done, len - done, at + (off_t)done);
        if (n < 0)
            return false;
        done += (size_t)n;
    }
    return true;
}

static off_t next_data(const struct pair *p, int fd, off_t at)
{
    off_t data = lseek(fd, at, SEEK_DATA);
    return data < 0 && errno == ENXIO ? p->size : data;
}

static bool match_chunk(const struct pair *p, off_t at, size_t len)
{
    uint8_t *then = p->r->buffer, *now = then + ROLLBACK_CHUNK;
    off_t data = next_data(p, p->to, at);
    if (data < 0 || !read_fully(p->from, then, len, at))
        return false;
    if (p->writes && data >= at + (off_t)len)
        return write_fully(p->to, then, len, at);
    if (!read_fully(p->to, now, len, at))
        return false;
    for (size_t i = 0; i < len; i += BLOCK) {
        size_t part = len - i < BLOCK ? len - i : BLOCK;
        if (memcmp(then + i, now + i, part) != 0 &&
            !(p->writes && write_fully(p->to, then + i, part, at + (off_t)i)))
            return false;
    }
    return true;
}

static bool share_data(const struct pair *p, off_t at, off_t end)
{
    if (p->r->sharing == SHARING_REFUSED) {
        p->r->must_share = true;
        errno = ENOTSUP;
        return false;
    }
    for (off_t into = at; at < end;) {
        errno = EINTR;
        if (*p->r->stop)
            return false;
        ssize_t n = copy_file_range(p->from, &at, p->to, &into, (size_t)(end - at), 0);
        if (n == 0)
            errno = EIO;
        if (n <= 0)
            return false;
    }
    return true;
}

static bool match_data(const struct pair *p, off_t at, off_t end)
{
    if (p->writes && p->r->sharing != SHARING_NONE &&
        p->size > (off_t)BLOCK) /* a smaller file has no chunks */
        return share_data(p, at, end);
    for (; at < end; at += (off_t)ROLLBACK_CHUNK) {
        size_t left = (size_t)(end - at);
        errno = EINTR;
        if (*p->r->stop || !match_chunk(p, at, left < ROLLBACK_CHUNK ? left : ROLLBACK_CHUNK))
            return false;
    }
    return true;
}

static bool match_hole(const struct pair *p, off_t at, off_t end)
{
    off_t data = at < end ? next_data(p, p->to, at) : end;
    if (data < 0 || data >= end)
        return data >= 0;
    return p->writes &&
           fallocate(p->to, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, end - at) == 0;
}

static bool match(const struct pair *p)
{
    for (off_t at = 0; at < p->size;) {
        off_t data = next_data(p, p->from, at);
        off_t hole = data >= 0 && data < p->size ? lseek(p->from, data, SEEK_HOLE) : data;
        if (hole < 0 || !match_hole(p, at, data) || !match_data(p, data, hole))
            return false;
        at = hole;
    }
    return true;
}

static bool same_target(const struct held_inode *source, const struct held_inode *link)
{
    char then[PATH_MAX], now[PATH_MAX];
    const ssize_t len = readlinkat(source->fd, "", then, sizeof then);
    return len >= 0 && readlinkat(link->fd, "", now, sizeof now) == len &&
           memcmp(then, now, (size_t)len) == 0;
}

bool inode_same_contents(struct rollback *r, const struct held_inode *source,
                         const struct held_inode *file)
{
    if (source->st.st_size != file->st.st_size)
        return false;
    if (!S_ISREG(source->st.st_mode))
        return S_ISLNK(source->st.st_mode) ? same_target(source, file)
                                           : source->st.st_rdev == file->st.st_rdev;
    struct pair p = {.r = r,
                     .from = open(source->path, O_RDONLY | O_CLOEXEC),
                     .to = open(file->path, O_RDONLY | O_CLOEXEC),
                     .size = source->st.st_size};
    bool same = p.from >= 0 && p.to >= 0 && match(&p);
    close_quietly(p.from);
    close_quietly(p.to);
    return same;
}

bool inode_copy_contents(struct rollback *r, const struct held_inode *source, int fd)
{
    struct pair p = {.r = r,
                     .from = open(source->path, O_RDONLY | O_CLOEXEC),
                     .to = fd,
                     .size = source->st.st_size,
                     .writes = true};
    bool good = p.from >= 0 && ftruncate(fd, p.size) == 0 && match(&p);
    close_quietly(p.from);
    if (good)
        return close(fd) == 0;
    close_quietly(fd);
    return false;
}

/* --- metadata --- */

/* Only root sets trusted.* and security.*, and only the owner sets ACLs. */
static bool needs_privilege(const char *name)
{
    return (errno == EPERM || errno == EACCES || errno == ENOTSUP) &&
           (strncmp(name, "trusted.", 8) == 0 || strncmp(name, "security.", 9) == 0);
}

/* `value` NULL removes the attribute. The owner of a read-only file may make it writable for this;
 * the mode is set afterwards. */
static bool change_attribute(struct rollback *r, const struct held_inode *inode, const char *name,
                             const struct bytes *value)
{
    for (bool retried = false;; retried = true) {
        int result = value ? setxattr(inode->path, name, value->data, value->len, 0)
                           : removexattr(inode->path, name);
        if (result == 0 || needs_privilege(name)) {
            r->attributes_lost += result != 0;
            return true;
        }
        if (errno != EACCES || retried || chmod(inode->path, (inode->st.st_mode & 0777) | 0600))
            return false;
    }
}

static ssize_t list_attributes(const struct held_inode *inode, char *names)
{
    ssize_t len = listxattr(inode->path, names, XATTR_LIST_MAX);
    return len < 0 && errno == ENOTSUP ? 0 : len;
}

static bool copy_attributes(struct rollback *r, const struct held_inode *source,
                            const struct held_inode *inode)
{
    char *names = (char *)r->buffer, *then = names + XATTR_LIST_MAX, *now = then + XATTR_SIZE_MAX;
    ssize_t len = list_attributes(inode, names);
    for (const char *name = names; name - names < len; name += strlen(name) + 1)
        if (getxattr(source->path, name, NULL, 0) < 0 &&
            (errno != ENODATA || !change_attribute(r, inode, name, NULL)))
            return false;
    len = len < 0 ? len : list_attributes(source, names);
    for (const char *name = names; name - names < len; name += strlen(name) + 1) {
        ssize_t size = getxattr(source->path, name, then, XATTR_SIZE_MAX);
        if (size < 0)
            return false;
        bool same = getxattr(inode->path, name, now, XATTR_SIZE_MAX) == size &&
                    memcmp(then, now, (size_t)size) == 0;
        const struct bytes value = {(const uint8_t *)then, (size_t)size};
        if (!same && !change_attribute(r, inode, name, &value))
            return false;
    }
    return len >= 0;
}

static bool same_attributes(struct rollback *r, const struct held_inode *source,
                            const struct held_inode *inode)
{
    char *names = (char *)r->buffer, *then = names + XATTR_LIST_MAX, *now = then + XATTR_SIZE_MAX;
    const ssize_t other = list_attributes(inode, names), len = list_attributes(source, names);
    for (const char *name = names; name - names < len; name += strlen(name) + 1) {
        const ssize_t size = getxattr(source->path, name, then, XATTR_SIZE_MAX);
        if (size < 0 || getxattr(inode->path, name, now, XATTR_SIZE_MAX) != size ||
            memcmp(then, now, (size_t)size) != 0)
            return false;
    }
    return len >= 0 && len == other;
}

bool inode_same_metadata(struct rollback *r, const struct held_inode *source,
                         const struct held_inode *inode)
{
    const struct stat *then = &source->st, *now = &inode->st;
    return then->st_mode == now->st_mode && then->st_uid == now->st_uid &&
           then->st_gid == now->st_gid &&
           (S_ISDIR(then->st_mode) || (then->st_mtim.tv_sec == now->st_mtim.tv_sec &&
                                       then->st_mtim.tv_nsec == now->st_mtim.tv_nsec)) &&
           same_attributes(r, source, inode);
}

bool inode_copy_metadata(struct rollback *r, const struct held_inode *source,
                         struct held_inode *inode)
{
    const struct stat *then = &source->st, *now = &inode->st;
    const struct timespec times[] = {then->st_atim, then->st_mtim};
    mode_t mode = then->st_mode & 07777;
    if ((now->st_uid != then->st_uid || now->st_gid != then->st_gid) &&
        fchownat(inode->fd, "", then->st_uid, then->st_gid, AT_EMPTY_PATH) != 0) {
        if (errno != EPERM)
            return false;
        r->not_chowned++;
        fchownat(inode->fd, "", (uid_t)-1, then->st_gid, AT_EMPTY_PATH);
        if (!S_ISDIR(then->st_mode))
            mode &= 01777; /* or others could run programs as the caller */
    }
    if (!copy_attributes(r, source, inode) || volume_fstat(inode->fd, &inode->st) != 0)
        return false;
    if (!S_ISLNK(now->st_mode) && (now->st_mode & 07777) != mode && chmod(inode->path, mode) != 0)
        return false;
    if (now->st_mtim.tv_sec == then->st_mtim.tv_sec &&
        now->st_mtim.tv_nsec == then->st_mtim.tv_nsec)
        return true;
    /* Members of a group restore files in a shared directory, whose time only its owner sets. */
    return utimensat(AT_FDCWD, inode->path, times, 0) == 0 ||
           (errno == EPERM && S_ISDIR(now->st_mode));
}

/* --- locks --- */

/* Of a lock call's result. Where a mount has no locks, no other program holds one. */
static bool granted(int result)
{
    if (result != 0 && errno == EACCES)
        errno = EWOULDBLOCK;
    return result == 0 || errno == ENOSYS || errno == EOPNOTSUPP;
}

/* Closing alone would free the locks only a little later. Keeps errno. */
static void unlock_and_close(int fd, bool has_range)
{
    int number = errno;
    if (has_range)
        fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
    flock(fd, LOCK_UN);
    close(fd);
    errno = number;
}

bool inode_check_unlocked(const struct held_inode *file)
{
    struct flock range = {.l_type = F_WRLCK};
    int fd = open(file->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        fd = open(file->path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) /* it is not overwritten either, but gets a new inode */
        return true;
    int result = fcntl(fd, F_OFD_GETLK, &range);
    if (result == 0 && range.l_type != F_UNLCK) {
        result = -1;
        errno = EWOULDBLOCK;
    }
    bool unlocked = granted(result) && granted(flock(fd, LOCK_EX | LOCK_NB));
    unlock_and_close(fd, false);
    return unlocked;
}

bool inode_overwrite(struct rollback *r, const struct held_inode *source,
                     const struct held_inode *file)
{
    int fd = open(file->path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool locked = granted(fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK})) &&
                  granted(flock(fd, LOCK_EX | LOCK_NB));
    int copy = locked ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    bool good = copy >= 0 && inode_copy_contents(r, source, copy);
    unlock_and_close(fd, true);
    return good;
}
