/* SPDX-License-Identifier: MIT
 *
 * restore.c: see restore.h. Directories first; then files, in the order in which their data lies in
 * the backup; then their other names; and at last what making them has changed in directories.
 */
#include "backup/restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"

#define PERMISSIONS 07777u
#define SET_ID      06000u
#define DEPTH_MAX   4096u
#define ACL         "system.posix_acl_access"
#define ACL_OF_NEW  "system.posix_acl_default"

/* --- telling --- */

static void print_path(const struct tree_node *node, char *out, size_t size)
{
    const char *names[DEPTH_MAX];
    uint32_t count = 0;
    size_t len = 0;
    for (; node && count < DEPTH_MAX; node = node->dir)
        names[count++] = (const char *)node->name.data;
    out[0] = 0;
    while (count-- > 0 && len < size)
        len += (size_t)snprintf(out + len, size - len, "%s%s", len ? "/" : "", names[count]);
    if (!len)
        snprintf(out, size, ".");
}

static void tell(struct restore *r, const struct tree_node *node, const char *what)
{
    char path[HOME_PATH_MAX];
    print_path(node, path, sizeof path);
    r->troubles++;
    r->trouble(r->ctx, path, what);
}

/* --- where --- */

static const char *name_of(const struct tree_node *node)
{
    return (const char *)node->name.data;
}

/* The directory's descriptor, valid until the next call; -1 with errno. No link is followed
 * (RS1). */
static int open_dir(struct restore *r, const struct tree_node *dir)
{
    const struct tree_node *way[DEPTH_MAX];
    uint32_t count = 0;
    if (!dir)
        return r->top;
    if (dir == r->at)
        return r->fd;
    if (r->fd >= 0)
        close(r->fd);
    r->at = NULL;
    r->fd = -1;
    for (const struct tree_node *node = dir; node; node = node->dir) {
        if (count == DEPTH_MAX) {
            errno = ENAMETOOLONG;
            return -1;
        }
        if (node->name.len)
            way[count++] = node;
    }
    r->fd = openat(r->top, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (count-- > 0 && r->fd >= 0) {
        int inner =
            openat(r->fd, name_of(way[count]), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        int number = errno;
        close(r->fd);
        r->fd = inner;
        errno = number;
    }
    r->at = r->fd >= 0 ? dir : NULL;
    return r->fd;
}

/* The directory that it belongs into; -1: that is not there, which has been told (RS2). */
static int open_parent(struct restore *r, const struct tree_node *node)
{
    if (node->dir && node->dir->left_out)
        return -1;
    int dir = open_dir(r, node->dir);
    if (dir < 0)
        tell(r, node, strerror(errno));
    return dir;
}

/* --- owners, modes, times, attributes --- */

static void set_attributes(struct restore *r, const struct tree_node *node, int fd, bool of_users)
{
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        const char *name = (const char *)one->name.data;
        if ((strncmp(name, "user.", 5) == 0) == of_users &&
            fsetxattr(fd, name, one->value.data, one->value.len, 0) != 0)
            r->attributes++;
    }
}

static void times_of(const struct tree_node *node, struct timespec out[2])
{
    const int64_t ns[] = {node->item.attr.atime, node->item.attr.mtime};
    for (int i = 0; i < 2; i++) {
        int64_t rest = ns[i] % 1000000000;
        out[i].tv_sec = ns[i] / 1000000000 - (rest < 0);
        out[i].tv_nsec = rest + (rest < 0 ? 1000000000 : 0);
    }
}

static void note_acl(struct restore *r, int dir)
{
    r->handed_on |= fgetxattr(dir, ACL_OF_NEW, NULL, 0) > 0;
}

/* What was made in a directory that hands on an ACL. Its own comes after its mode. */
static void forget_acl(const struct restore *r, int fd)
{
    if (!r->handed_on)
        return;
    fremovexattr(fd, ACL);
    fremovexattr(fd, ACL_OF_NEW);
}

/* Writing attributes of users needs the right to write, which the mode may take away; owners take
 * set-id bits and capabilities away, which come last. */
static void finish(struct restore *r, const struct tree_node *node, int fd)
{
    struct timespec times[2];
    const struct fs_attr *attr = &node->item.attr;
    uint32_t mode = attr->mode & PERMISSIONS;
    set_attributes(r, node, fd, true);
    if (fchown(fd, attr->uid, attr->gid) != 0) {
        r->strangers++;
        if (!bt_is_dir(node))
            mode &= ~SET_ID; /* others would become who restores it */
    }
    forget_acl(r, fd);
    if (fchmod(fd, mode) != 0)
        tell(r, node, strerror(errno));
    set_attributes(r, node, fd, false);
    times_of(node, times);
    if (futimens(fd, times) != 0)
        tell(r, node, strerror(errno));
}

/* The same of what cannot be opened. */
static void finish_name(struct restore *r, const struct tree_node *node, int dir, const char *name)
{
    struct timespec times[2];
    char path[64 + FS_NAME_MAX];
    const struct fs_attr *attr = &node->item.attr;
    bool link = (attr->mode & S_IFMT) == S_IFLNK;
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, name);
    if (fchownat(dir, name, attr->uid, attr->gid, AT_SYMLINK_NOFOLLOW) != 0)
        r->strangers++;
    if (!link && r->handed_on)
        removexattr(path, ACL);
    if (!link && fchmodat(dir, name, attr->mode & PERMISSIONS, 0) != 0)
        tell(r, node, strerror(errno));
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        if (lsetxattr(path, (const char *)one->name.data, one->value.data, one->value.len, 0) != 0)
            r->attributes++;
    }
    times_of(node, times);
    if (utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) != 0)
        tell(r, node, strerror(errno));
}

/* --- directories --- */

static bool is_empty(int fd)
{
    int copy = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = copy >= 0 ? fdopendir(copy) : NULL;
    bool empty = folder != NULL;
    for (const struct dirent *entry; empty && (entry = readdir(folder));)
        empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                strcmp(entry->d_name, "lost+found") == 0;
    if (folder)
        closedir(folder);
    return empty;
}

/* One that was there. */
static void use_dir(struct restore *r, int fd, bool *fresh)
{
    *fresh = r->replace || is_empty(fd);
    note_acl(r, fd);
}

/* RS1: one that holds something keeps what it is; its time stays 0 in the tree. */
static void make_dir(struct restore *r, struct tree_node *node, bool *fresh)
{
    int dir = open_parent(r, node);
    *fresh = true;
    node->left_out = dir < 0;
    if (dir >= 0 && !node->name.len)
        use_dir(r, dir, fresh);
    if (dir < 0 || !node->name.len)
        return;
    if (mkdirat(dir, name_of(node), 0700) == 0)
        return;
    int number = errno;
    int there = number == EEXIST ? open_dir(r, node) : -1;
    if (there >= 0)
        use_dir(r, there, fresh);
    node->left_out = there < 0;
    if (there < 0)
        tell(r, node, number == EEXIST ? "something else is there already" : strerror(number));
}

/* --- files --- */

struct writing {
    struct restore *r;
    int fd;
    int number; /* errno */
};

static enum err write_part(void *ctx, uint64_t offset, struct bytes bytes)
{
    struct writing *w = ctx;
    while (bytes.len) {
        ssize_t n = pwrite(w->fd, bytes.data, bytes.len, (off_t)offset);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            w->number = errno;
            return err_from_errno(errno);
        }
        w->r->bytes += (uint64_t)n;
        offset += (uint64_t)n;
        bytes = (struct bytes){bytes.data + n, bytes.len - (size_t)n};
    }
    return OK;
}

static enum err fill_file(struct restore *r, struct tree_node *node, int fd, bool *whole)
{
    struct writing w = {.r = r, .fd = fd};
    const struct chain_reader reader = {write_part, &w};
    if (ftruncate(fd, (off_t)node->item.attr.size) != 0)
        w.number = errno;
    enum err err = w.number ? err_from_errno(w.number) : chain_data(r->chain, node, &reader);
    if (err != OK && w.number)
        tell(r, node, strerror(w.number));
    else if (err != OK)
        tell(r, node, "the backup does not have all of its data, or it is damaged there");
    finish(r, node, fd);
    if (close(fd) != 0 && err == OK) {
        tell(r, node, strerror(errno));
        err = err_from_errno(errno);
    }
    *whole = err == OK;
    return err == ERR_NOSPC ? err : OK;
}

/* -1 with errno. */
static int make_file(const struct tree_node *node, int dir, const char *name)
{
    const struct fs_attr *attr = &node->item.attr;
    if (S_ISREG(attr->mode))
        return openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (S_ISLNK(attr->mode))
        return symlinkat((const char *)node->item.target.data, dir, name);
    return mknodat(dir, name, (attr->mode & S_IFMT) | 0600, attr->rdev);
}

/* What is called r->draft has this name from now on. False with errno: it is gone. */
static bool take_place(const struct restore *r, int dir, const char *name)
{
    bool good = renameat(dir, r->draft, dir, name) == 0;
    int number = errno;
    unlinkat(dir, r->draft, 0); /* two names of one file both stay, too */
    errno = number;
    return good;
}

static enum err restore_file(struct restore *r, struct tree_node *node)
{
    int dir = open_parent(r, node);
    const char *name = name_of(node);
    bool whole = true;
    enum err err = OK;
    node->left_out = true;
    if (dir < 0)
        return OK;
    int made = make_file(node, dir, name);
    if (made < 0 && errno == EEXIST && r->replace) {
        name = r->draft;
        made = make_file(node, dir, name);
    }
    if (made < 0) {
        err = err_from_errno(errno);
        tell(r, node,
             errno == EEXIST ? "it is there already, and was left alone" : strerror(errno));
        return err == ERR_NOSPC ? err : OK;
    }
    if (S_ISREG(node->item.attr.mode))
        err = fill_file(r, node, made, &whole);
    else
        finish_name(r, node, dir, name);
    if (name == r->draft && !whole) { /* RS1 */
        unlinkat(dir, name, 0);
        return err;
    }
    if (name == r->draft && !take_place(r, dir, name_of(node))) {
        tell(r, node, strerror(errno));
        return err;
    }
    node->left_out = false;
    r->files++;
    return err;
}

static void restore_link(struct restore *r, const struct tree_link *link)
{
    struct tree_node shown = {.dir = (struct tree_node *)(uintptr_t)link->dir, .name = link->name};
    const char *name = (const char *)link->name.data;
    if (link->node->left_out || link->dir->left_out) {
        tell(r, &shown, "its other name was not restored");
        return;
    }
    int from = dup(open_dir(r, link->node->dir)), to = open_dir(r, link->dir);
    bool good = linkat(from, name_of(link->node), to, name, 0) == 0;
    if (!good && errno == EEXIST && r->replace)
        good = linkat(from, name_of(link->node), to, r->draft, 0) == 0 && take_place(r, to, name);
    if (!good)
        tell(r, &shown,
             errno == EEXIST ? "it is there already, and was left alone" : strerror(errno));
    close(from);
}

/* --- --- */

static enum err restore_all(struct restore *r)
{
    struct tree *tree = &r->chain->tree;
    bool *fresh = zarray(tree->dir_count, sizeof *fresh);
    enum err err = OK;
    for (uint32_t i = 0; i < tree->dir_count; i++) {
        make_dir(r, tree->dirs[i], &fresh[i]);
        if (tree->dirs[i]->torn && !tree->dirs[i]->left_out)
            tell(r, tree->dirs[i], "the backup does not have all that was in it");
    }
    for (uint32_t i = 0; i < tree->file_count && err == OK; i++) {
        err = restore_file(r, tree->files[i]);
        r->progress(r->ctx, r);
    }
    for (uint32_t i = 0; i < tree->link_count && err == OK; i++)
        restore_link(r, &tree->links[i]);
    for (uint32_t i = tree->dir_count; i-- > 0;) {
        int dir = fresh[i] && !tree->dirs[i]->left_out ? open_dir(r, tree->dirs[i]) : -1;
        if (dir >= 0)
            finish(r, tree->dirs[i], dir);
    }
    free(fresh);
    return err;
}

enum err restore_run(struct restore *r, struct store_error *error)
{
    r->fd = -1;
    r->at = NULL;
    snprintf(r->draft, sizeof r->draft, ".pactfs-restore-%d", (int)getpid());
    if (mkdir(r->dir, 0700) != 0 && errno != EEXIST)
        return err_say(error, err_from_errno(errno), "%.300s cannot be made: %s.", r->dir,
                       strerror(errno));
    r->top = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (r->top < 0)
        return err_say(error, err_from_errno(errno), "%.300s cannot be used: %s.", r->dir,
                       strerror(errno));
    note_acl(r, r->top);
    enum err err = restore_all(r);
    if (r->fd >= 0)
        close(r->fd);
    if (syncfs(r->top) != 0 && err == OK)
        err = err_from_errno(errno);
    close(r->top);
    return err == OK
               ? OK
               : err_say(error, err, "%.300s could not be written: %s.", r->dir, err_text(err));
}
