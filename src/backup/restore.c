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
#include "io/nofollow.h"
#include "io/os/process.h"

#define PERMISSIONS 07777u
#define SET_ID      06000u
#define DRAFT       ".pactfs-restore-"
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

static void tell_torn(void *ctx, struct tree_node *node)
{
    if (!node->left_out)
        tell(ctx, node,
             bt_is_dir(node) ? "the backup does not have all that was in it"
                             : "it could not be read completely when the backup was made");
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
    return dir_cursor_open(&r->cursor, dir);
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

/* Did the call fail for another reason than a missing privilege or feature? */
static bool is_of_disk(void)
{
    return errno == ENOSPC || errno == EDQUOT || errno == EIO || errno == E2BIG || errno == ERANGE;
}

static void lose_attribute(struct restore *r, const struct tree_node *node)
{
    r->attributes++;
    if (is_of_disk())
        tell(r, node, "the file system has no space for one of its extended attributes");
}

static void lose_owner(struct restore *r, const struct tree_node *node)
{
    if (is_of_disk())
        tell(r, node, strerror(errno));
    else
        r->strangers++;
}

static void set_attributes(struct restore *r, const struct tree_node *node, int fd, bool of_users)
{
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        const char *name = (const char *)one->name.data;
        if ((strncmp(name, "user.", 5) == 0) == of_users &&
            fsetxattr(fd, name, one->value.data, one->value.len, 0) != 0)
            lose_attribute(r, node);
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
        lose_owner(r, node);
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
        lose_owner(r, node);
    if (!link && r->handed_on)
        lremovexattr(path, ACL);
    if (!link && fchmodat(dir, name, attr->mode & PERMISSIONS, AT_SYMLINK_NOFOLLOW) != 0)
        tell(r, node, strerror(errno));
    for (uint32_t i = 0; i < node->item.attribute_count; i++) {
        const struct backup_attribute *one = &node->item.attributes[i];
        if (lsetxattr(path, (const char *)one->name.data, one->value.data, one->value.len, 0) != 0)
            lose_attribute(r, node);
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

/* RS3: a process that was killed has left its draft. */
static void remove_drafts(int fd)
{
    int copy = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = copy >= 0 ? fdopendir(copy) : NULL;
    for (const struct dirent *entry; folder && (entry = readdir(folder));) {
        char *end = NULL;
        bool ours = strncmp(entry->d_name, DRAFT, strlen(DRAFT)) == 0;
        long pid = ours ? strtol(entry->d_name + strlen(DRAFT), &end, 10) : 0;
        if (pid > 0 && pid <= INT32_MAX && !*end &&
            (pid == getpid() || process_has_exited((pid_t)pid)))
            unlinkat(fd, entry->d_name, 0);
    }
    if (folder)
        closedir(folder);
}

/* One that was there. */
static void use_dir(struct restore *r, int fd, bool *fresh)
{
    if (r->replace || r->resumes)
        remove_drafts(fd);
    *fresh = r->replace || r->marked || is_empty(fd);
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
    r->full |= there < 0 && err_from_errno(number) == ERR_NOSPC;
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
        w->r->progress(w->r->ctx, w->r);
        offset += (uint64_t)n;
        bytes = (struct bytes){bytes.data + n, bytes.len - (size_t)n};
    }
    return OK;
}

/* CORRUPT: the backup lacks some of it. FAILED: see OF1. Other errors are those of the disk. */
static enum err fill_file(struct restore *r, struct tree_node *node, int fd)
{
    struct writing w = {.r = r, .fd = fd};
    const struct chain_reader reader = {write_part, &w};
    if (ftruncate(fd, (off_t)node->item.attr.size) != 0)
        w.number = errno;
    bool whole = !w.number && chain_data(r->chain, node, &reader) == OK;
    if (whole)
        finish(r, node, fd);
    if (close(fd) != 0 && !w.number)
        w.number = errno;
    if (offsite_failure(r->chain->offsite))
        return ERR_FAILED;
    if (w.number)
        tell(r, node, strerror(w.number));
    else if (!whole)
        tell(r, node, "the backup does not have all of its data, or it is damaged there");
    return w.number ? err_from_errno(w.number) : whole ? OK : ERR_CORRUPT;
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

static bool exists(int dir, const char *name)
{
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* What is called r->draft has this name from now on. False with errno: it is gone. */
static bool take_place(const struct restore *r, int dir, const char *name, bool replaces)
{
    bool good = renameat2(dir, r->draft, dir, name, replaces ? 0 : RENAME_NOREPLACE) == 0;
    if (!good && errno == EINVAL) { /* NFS has no such flag */
        bool taken = exists(dir, name);
        errno = EEXIST;
        good = !taken && renameat(dir, r->draft, dir, name) == 0;
    }
    int number = errno;
    if (!good || replaces)
        unlinkat(dir, r->draft, 0); /* two names of one file both stay, too */
    errno = number;
    return good;
}

/* RS1, RS4. A file of the earlier run is written anew, because a crash may have lost its data. */
static bool may_replace(const struct restore *r, const struct tree_node *node, int dir,
                        const char *name)
{
    const struct fs_attr *attr = &node->item.attr;
    struct timespec times[2];
    struct stat st;
    times_of(node, times);
    return r->replace || (r->resumes && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                          (st.st_mode & S_IFMT) == (attr->mode & S_IFMT) &&
                          (!S_ISREG(st.st_mode) || (uint64_t)st.st_size == attr->size) &&
                          st.st_mtim.tv_sec == times[1].tv_sec &&
                          (st.st_mtim.tv_nsec == times[1].tv_nsec || st.st_mtim.tv_nsec == 0));
}

static void tell_errno(struct restore *r, const struct tree_node *node)
{
    tell(r, node, errno == EEXIST ? "it is there already, and was left alone" : strerror(errno));
}

static bool backup_has(const struct tree *tree, const struct tree_node *dir, const char *name)
{
    for (uint32_t i = 0; i < tree->dir_count; i++)
        if (tree->dirs[i]->dir == dir && strcmp(name_of(tree->dirs[i]), name) == 0)
            return true;
    for (uint32_t i = 0; i < tree->file_count; i++)
        if (tree->files[i]->dir == dir && strcmp(name_of(tree->files[i]), name) == 0)
            return true;
    for (uint32_t i = 0; i < tree->link_count; i++)
        if (tree->links[i].dir == dir && strcmp((const char *)tree->links[i].name.data, name) == 0)
            return true;
    return false;
}

/* RS3 */
static void salvage(const struct restore *r, const struct tree_node *node, int dir)
{
    char name[FS_NAME_MAX + 1];
    snprintf(name, sizeof name, "%.247s.damaged", name_of(node));
    for (unsigned number = 2; backup_has(&r->chain->tree, node->dir, name); number++)
        snprintf(name, sizeof name, "%.236s.damaged.%u", name_of(node), number);
    take_place(r, dir, name, false);
}

/* NOSPC and FAILED end the restore; other troubles are told. */
static enum err restore_file(struct restore *r, struct tree_node *node)
{
    int dir = open_parent(r, node);
    const char *name = name_of(node);
    uint64_t bytes = r->bytes;
    enum err err = OK;
    node->left_out = true;
    if (dir < 0)
        return OK;
    bool replaces = may_replace(r, node, dir, name);
    if (!replaces && exists(dir, name)) {
        errno = EEXIST;
        tell_errno(r, node);
        return OK;
    }
    int made = make_file(node, dir, r->draft);
    if (made < 0) {
        err = err_from_errno(errno);
        tell(r, node, strerror(errno));
        return err == ERR_NOSPC ? err : OK;
    }
    if (S_ISREG(node->item.attr.mode))
        err = fill_file(r, node, made);
    else
        finish_name(r, node, dir, r->draft);
    if (err == ERR_CORRUPT && r->bytes > bytes && !exists(dir, name)) {
        salvage(r, node, dir);
    } else if (err != OK) {
        unlinkat(dir, r->draft, 0);
    } else if (!take_place(r, dir, name, replaces)) {
        err = err_from_errno(errno);
        tell_errno(r, node);
    } else {
        node->left_out = false;
        r->files++;
        if (node->torn && !S_ISREG(node->item.attr.mode))
            tell_torn(r, node);
    }
    return err == ERR_NOSPC || err == ERR_FAILED ? err : OK;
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
    int number = errno;
    if (!good && number == EEXIST && may_replace(r, link->node, to, name)) {
        good = linkat(from, name_of(link->node), to, r->draft, 0) == 0 &&
               take_place(r, to, name, true);
        number = errno;
    }
    errno = number;
    r->full |= !good && err_from_errno(number) == ERR_NOSPC;
    if (!good)
        tell_errno(r, &shown);
    close(from);
}

/* --- --- */

/* RS4. The marker names the backup and what was asked for of it. */
static void name_marker(struct restore *r)
{
    const struct chain *goal = r->goal ? r->goal : r->chain;
    const struct tree *tree = &goal->tree;
    const struct tree_node *top = tree->dir_count    ? tree->dirs[0]
                                  : tree->file_count ? tree->files[0]
                                                     : NULL;
    const uint8_t *id = archive_begin(goal->archives[0])->id;
    snprintf(r->marker, sizeof r->marker, DRAFT "unfinished-%016llx",
             (unsigned long long)checksum64(id, BACKUP_ID, top ? top->item.attr.ino : 0));
}

static void set_marker(struct restore *r)
{
    name_marker(r);
    r->marked = r->resumes = exists(r->top, r->marker);
    if (r->resumes || !is_empty(r->top))
        return;
    int fd = create_anew(r->top, r->marker, 0600);
    r->marked = fd >= 0 && close(fd) == 0;
}

static enum err restore_files(struct restore *r)
{
    struct tree *tree = &r->chain->tree;
    enum err err = OK;
    for (uint32_t i = 0; i < tree->file_count && err == OK; i++) {
        err = restore_file(r, tree->files[i]);
        r->progress(r->ctx, r);
    }
    for (uint32_t i = 0; i < tree->link_count && err == OK; i++)
        restore_link(r, &tree->links[i]);
    return r->full ? ERR_NOSPC : err;
}

static enum err restore_all(struct restore *r)
{
    struct tree *tree = &r->chain->tree;
    bool *fresh = zarray(tree->dir_count, sizeof *fresh);
    for (uint32_t i = 0; i < tree->dir_count; i++) {
        make_dir(r, tree->dirs[i], &fresh[i]);
        if (tree->dirs[i]->torn)
            tell_torn(r, tree->dirs[i]);
    }
    enum err err = restore_files(r);
    if (err == OK && syncfs(r->top) != 0)
        err = err_from_errno(errno);
    if (err == OK && r->marked)
        unlinkat(r->top, r->marker, 0);
    /* Until the next run, the directories of an unfinished restore stay writable. */
    for (uint32_t i = err != OK && r->marked ? 0 : tree->dir_count; i-- > 0;) {
        int dir = fresh[i] && !tree->dirs[i]->left_out ? open_dir(r, tree->dirs[i]) : -1;
        if (dir >= 0)
            finish(r, tree->dirs[i], dir);
    }
    free(fresh);
    return err;
}

enum err restore_run(struct restore *r, struct store_error *error)
{
    bool made;
    snprintf(r->draft, sizeof r->draft, DRAFT "%d", (int)getpid());
    r->top = open_named_directory(r->dir, &made);
    if (r->top < 0) {
        int number = errno;
        return err_say(error, err_from_errno(number), "%.300s cannot be %s: %s.", r->dir,
                       number == ENOENT ? "made" : "used", open_error(number));
    }
    r->cursor = (struct dir_cursor){.top = r->top};
    note_acl(r, r->top);
    set_marker(r);
    enum err err = restore_all(r);
    dir_cursor_free(&r->cursor);
    if (syncfs(r->top) != 0 && err == OK)
        err = err_from_errno(errno);
    close(r->top);
    if (err != OK)
        return err_say(error, err,
                       "%.300s could not be written: %s. The restore is incomplete; make space "
                       "there and run the command again%s.",
                       r->dir, target_err_text(err),
                       r->marked || r->replace ? "" : " with --overwrite");
    return restore_finish_pipe(r, error);
}

/* --- for replay.c --- */

enum err restore_finish_pipe(struct restore *r, struct store_error *error)
{
    return r->piped ? chain_finish_pipe(r->chain, tell_torn, r, error) : OK;
}

void restore_tell(struct restore *r, const struct tree_node *node, const char *what)
{
    tell(r, node, what);
}

enum err restore_inode(struct restore *r, struct tree_node *node, int dir, const char *name)
{
    const int made = make_file(node, dir, name);
    if (made < 0)
        return err_from_errno(errno);
    if (S_ISREG(node->item.attr.mode))
        return fill_file(r, node, made);
    finish_name(r, node, dir, name);
    return OK;
}

void restore_metadata(struct restore *r, const struct tree_node *node, int fd)
{
    finish(r, node, fd);
}

void restore_metadata_at(struct restore *r, const struct tree_node *node, int dir, const char *name)
{
    finish_name(r, node, dir, name);
}

/* --- looking only --- */

uint64_t restore_total(const struct tree *tree)
{
    struct spans spans = {0};
    uint64_t total = 0;
    for (uint32_t i = 0; i < tree->file_count; i++) {
        spans_clear(&spans);
        if (S_ISREG(tree->files[i]->item.attr.mode))
            bt_spans(tree->files[i], &spans);
        for (uint32_t k = 0; k < spans.count; k++)
            total += spans.list[k].to - spans.list[k].from;
    }
    spans_free(&spans);
    return total;
}

bool restore_is_into_empty(struct restore *r)
{
    int top = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (top < 0)
        return false;
    name_marker(r);
    bool empty = is_empty(top) || exists(top, r->marker);
    close(top);
    return empty;
}

void restore_each_existing(struct restore *r, void (*each)(void *ctx, const char *path), void *ctx)
{
    const struct tree *tree = &r->chain->tree;
    struct dir_cursor look = {.top = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    char path[HOME_PATH_MAX];
    if (look.top < 0)
        return;
    for (uint32_t i = 0; i < tree->file_count + tree->link_count; i++) {
        struct tree_node node = {0};
        if (i < tree->file_count) {
            node = *tree->files[i];
        } else {
            node.dir = (struct tree_node *)(uintptr_t)tree->links[i - tree->file_count].dir;
            node.name = tree->links[i - tree->file_count].name;
        }
        int dir = dir_cursor_open(&look, node.dir);
        if (dir < 0 || !exists(dir, name_of(&node)))
            continue;
        print_path(&node, path, sizeof path);
        each(ctx, path);
    }
    dir_cursor_free(&look);
    close(look.top);
}
