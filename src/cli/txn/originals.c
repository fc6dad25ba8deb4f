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

#include "cli/dir_path.h"
#include "cli/txn/mv_operands.h"
#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "io/nofollow.h"
#include "io/os/mountinfo.h"

#define SPARE_DESCRIPTORS 256 /* for the process's other work */
#define COPY_BYTES        (1u << 30)
#define OTHER_NAMES       1000u
#define FD_PATH_MAX       32u
#define DELETED           " (deleted)"
#define ACCESS_ACL        "system.posix_acl_access"
#define DEFAULT_ACL       "system.posix_acl_default"

struct identity {
    uint64_t device, ino;
    uint64_t name; /* a hash of the path, for a file's further names; else 0 */
};

struct original {
    struct identity id;     /* the key */
    struct identity parent; /* its directory, if mv is moving it; else zero */
    int fd;                 /* O_PATH */
    bool is_new;            /* made during the attempt */
    bool tried;             /* to put it back */
    enum { SPARE_NONE, SPARE_LINK, SPARE_COPY } spare; /* TO5 */
    struct stat st; /* when it was held: emptying a directory changes its times */
    char *path;
    char *back; /* where it was put back; or NULL */
};
static const struct hash_shape shape = {sizeof(struct identity), sizeof(struct original)};
static const struct hash_shape run_shape = {sizeof(struct mv_run), sizeof(struct mv_run)};

static const char *fd_path(int fd, char out[FD_PATH_MAX])
{
    (void)snprintf(out, FD_PATH_MAX, "/proc/self/fd/%d", fd);
    return out;
}

void txn_originals_add_view(struct txn_originals *originals, const char *point)
{
    INVARIANT(originals->count <= MOUNTING_OTHERS);
    originals->points[originals->count++] = point;
    clock_gettime(CLOCK_REALTIME_COARSE, &originals->began);
}

/* --- holding --- */

/* For one creation. */
struct walk {
    struct txn_originals *originals;
    struct txn_returned *out;
    bool by_mv;
};

static bool make_spare(const struct walk *walk, struct original *file);

static bool is_view(const struct txn_originals *originals, dev_t device)
{
    for (uint32_t i = 0; i < originals->count; i++)
        if (originals->views[i] == device)
            return true;
    return false;
}

/* The view is the last mount at its point. */
static void prepare(struct txn_originals *originals, uint32_t attempt, uint32_t thread)
{
    struct mount_table table;
    struct rlimit limit;
    originals->knows_views = true;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
    for (uint32_t i = 0; i < originals->count; i++)
        text_add(&originals->view_points, "%s%c", originals->points[i], 0);
    (void)mount_table_open(&table, attempt);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        for (uint32_t i = 0; i < originals->count; i++)
            if (strcmp(entry.dir, originals->points[i]) == 0)
                originals->views[i] = makedev(entry.major, entry.minor);
    mount_table_close(&table);
    (void)mount_table_open(&table, thread);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        if (is_view(originals, makedev(entry.major, entry.minor)))
            text_add(&originals->view_points, "%s%c", entry.dir, 0);
    mount_table_close(&table);
}

static bool is_new(const struct txn_originals *originals, const struct statx *st)
{
    const struct timespec *began = &originals->began;
    return (st->stx_mask & STATX_BTIME) &&
           (st->stx_btime.tv_sec != began->tv_sec ? st->stx_btime.tv_sec > began->tv_sec
                                                  : st->stx_btime.tv_nsec > began->tv_nsec);
}

static bool examine(int dir, const char *name, int flags, struct statx *st)
{
    return statx(dir, name, flags | AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT,
                 STATX_BASIC_STATS | STATX_BTIME, st) == 0;
}

static struct identity inode_of(const struct statx *st)
{
    return (struct identity){makedev(st->stx_dev_major, st->stx_dev_minor), st->stx_ino, 0};
}

/* NFS renames a deleted file that is in use. */
static bool is_deleted(const struct original *file)
{
    char link[FD_PATH_MAX], now[PATH_MAX + sizeof DELETED] = "";
    const ssize_t length = readlink(fd_path(file->fd, link), now, sizeof now - 1);
    const ssize_t mark = sizeof DELETED - 1;
    return strcmp(now, file->path) != 0 &&
           ((length > mark && strcmp(now + length - mark, DELETED) == 0) || strstr(now, "/.nfs"));
}

/* Or has the file that is held been renamed to `path`? */
static bool is_other_name(const struct original *held, const struct statx *st, const char *path)
{
    return !S_ISDIR(st->stx_mode) && strcmp(held->path, path) != 0 &&
           (st->stx_nlink > 1u + (held->spare == SPARE_LINK) || is_deleted(held));
}

/* Takes `fd`, which may be -1 with errno. NULL with errno: EMFILE if no descriptor is left. */
static struct original *hold(struct txn_originals *originals, int fd, const struct statx *st,
                             const char *path)
{
    struct original file = {.id = inode_of(st), .fd = fd, .is_new = is_new(originals, st)};
    struct original *known = hash_find(&originals->files, shape, &file.id);
    struct rlimit limit;
    if (fd < 0)
        return NULL;
    if (known && is_other_name(known, st, path)) {
        file.id.name = checksum64(path, strlen(path), 0) | 1;
        known = hash_find(&originals->files, shape, &file.id);
    }
    if (known || fstat(fd, &file.st) != 0 || getrlimit(RLIMIT_NOFILE, &limit) != 0 ||
        originals->files.count + SPARE_DESCRIPTORS >= limit.rlim_cur) {
        close(fd);
        errno = EMFILE;
        return known;
    }
    file.path = allocated(strdup(path));
    known = hash_add(&originals->files, shape, &file.id, NULL);
    *known = file;
    return known;
}

/* A link in /proc/PID/fd has the descriptor's access mode as its permissions. */
static bool is_for_reading(int dir, const char *name)
{
    struct stat link;
    return fstatat(dir, name, &link, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(link.st_mode) &&
           (link.st_mode & S_IRUSR);
}

/* TO1, TO2, TO5. False: it is an original, and cannot be held. */
static bool hold_open_file(const struct walk *walk, int dir, const char *name)
{
    struct txn_originals *originals = walk->originals;
    char path[PATH_MAX] = "";
    struct statx st;
    if (!is_for_reading(dir, name) || !examine(dir, name, 0, &st) || !S_ISREG(st.stx_mode) ||
        !st.stx_nlink || is_view(originals, inode_of(&st).device) ||
        (is_new(originals, &st) && !walk->by_mv) ||
        readlinkat(dir, name, path, sizeof path - 1) <= 0)
        return true;
    struct original *file = hold(originals, openat(dir, name, O_PATH | O_CLOEXEC), &st, path);
    if (!file)
        return errno == ENOENT;
    return !walk->by_mv || strcmp(name, "0") == 0 || make_spare(walk, file); /* 0 is inherited */
}

static bool hold_open_files(const struct walk *walk, uint32_t thread)
{
    char path[32];
    bool held = true;
    snprintf(path, sizeof path, "/proc/%u/fd", thread);
    DIR *dir = opendir(path);
    if (!dir)
        return true;
    for (const struct dirent *entry; (entry = readdir(dir));)
        held &= hold_open_file(walk, dirfd(dir), entry->d_name);
    closedir(dir);
    return held;
}

static bool hold_tree(struct walk *walk, char path[PATH_MAX], struct identity parent);

/* mv cannot copy a directory that cannot be listed, and deletes nothing then. */
static bool hold_entries(struct walk *walk, char path[PATH_MAX], struct identity id)
{
    const size_t len = strlen(path);
    bool held = true;
    DIR *dir = opendir(path);
    if (!dir)
        return errno != EMFILE;
    for (const struct dirent *entry; held && (entry = readdir(dir)); path[len] = 0)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            held = (size_t)snprintf(path + len, PATH_MAX - len, "/%s", entry->d_name) <
                       PATH_MAX - len &&
                   hold_tree(walk, path, id);
    closedir(dir);
    return held;
}

/* TO4. One that was held before may have been renamed or changed since. */
static bool hold_tree(struct walk *walk, char path[PATH_MAX], struct identity parent)
{
    struct txn_originals *originals = walk->originals;
    struct statx st;
    if (path_in_views(&originals->view_points, path) ||
        !examine(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, &st))
        return true;
    struct original *file = hold(originals, open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC), &st, path);
    if (!file)
        return errno == ENOENT;
    free(file->path);
    file->path = allocated(strdup(path));
    file->parent = parent;
    (void)fstat(file->fd, &file->st);
    return S_ISDIR(st.stx_mode) ? hold_entries(walk, path, file->id) : make_spare(walk, file);
}

static bool hold_operand(void *ctx, char path[PATH_MAX])
{
    char above[PATH_MAX];
    struct statx st;
    (void)snprintf(above, sizeof above, "%.*s/", (int)(strrchr(path, '/') - path), path);
    return !examine(AT_FDCWD, above, 0, &st) || hold_tree(ctx, path, inode_of(&st));
}

bool txn_originals_hold(struct txn_originals *originals, uint32_t attempt, uint32_t thread,
                        struct txn_returned *out)
{
    struct mv_run run;
    if (!originals->knows_views)
        prepare(originals, attempt, thread);
    const bool by_mv = mv_run_of(thread, &run);
    struct walk walk = {originals, out, by_mv};
    if (by_mv && !hash_find(&originals->runs, run_shape, &run)) {
        if (!mv_each_operand(&run, &originals->view_points, hold_operand, &walk))
            return false;
        (void)hash_add(&originals->runs, run_shape, &run, NULL);
    }
    const bool held = hold_open_files(&walk, thread);
    return !by_mv || (held && txn_spares_sync(&originals->spares));
}

/* --- putting back --- */

/* TO3. The permissions of a directory that was not held are unknown, so its successor is private.
 * Returns a descriptor or -1, and cuts `path` into its components; *name is the last. */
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

/* Does it matter for access which group the file has? */
static bool group_matters(const struct original *file)
{
    char path[FD_PATH_MAX];
    return (file->st.st_mode >> 3 & 7) != (file->st.st_mode & 7) ||
           getxattr(fd_path(file->fd, path), ACCESS_ACL, NULL, 0) > 0;
}

/* Also removes one that `to` has inherited from its directory. */
static bool copy_acl(const char *from, const char *to, const char *name, char *value)
{
    const ssize_t size = getxattr(from, name, value, XATTR_SIZE_MAX);
    if (size > 0)
        return setxattr(to, name, value, (size_t)size, 0) == 0;
    return removexattr(to, name) == 0 || errno == ENODATA || errno == ENOTSUP;
}

/* As far as this user may set them. `to` is a descriptor with O_PATH. The access ACL comes last: it
 * may take the right to set the others. False: the copy stays private, or more users had access. */
static bool copy_attributes(const struct original *file, int to)
{
    char from[FD_PATH_MAX], path[FD_PATH_MAX];
    char *names = allocated(malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX)),
         *value = names + XATTR_LIST_MAX;
    const struct stat *st = &file->st;
    const bool owned = fchownat(to, "", st->st_uid, st->st_gid, AT_EMPTY_PATH) == 0;
    const bool grouped = owned || fchownat(to, "", (uid_t)-1, st->st_gid, AT_EMPTY_PATH) == 0;
    const ssize_t length = listxattr(fd_path(file->fd, from), names, XATTR_LIST_MAX);
    bool same_access = true;
    fd_path(to, path);
    for (ssize_t at = 0; at < length; at += (ssize_t)strlen(names + at) + 1) {
        const ssize_t size = getxattr(from, names + at, value, XATTR_SIZE_MAX);
        if (size >= 0 && strcmp(names + at, ACCESS_ACL) != 0)
            (void)setxattr(path, names + at, value, (size_t)size, 0);
    }
    if (!S_ISLNK(st->st_mode)) {
        const mode_t kept = owned || S_ISDIR(st->st_mode) ? 07777 : 0777;
        same_access = (grouped || !group_matters(file)) &&
                      (!S_ISDIR(st->st_mode) || copy_acl(from, path, DEFAULT_ACL, value)) &&
                      copy_acl(from, path, ACCESS_ACL, value);
        (void)chmod(path, same_access ? st->st_mode & kept : (st->st_mode & S_IRWXU) | S_IRUSR);
    }
    (void)utimensat(AT_FDCWD, path, (const struct timespec[]){st->st_atim, st->st_mtim}, 0);
    free(names);
    return same_access;
}

/* The command may have made the directory read-only after the move. True: restore `before`. */
static bool make_writable(int dir, struct stat *before)
{
    char link[FD_PATH_MAX];
    return fstat(dir, before) == 0 && !(before->st_mode & S_IWUSR) &&
           chmod(fd_path(dir, link), (before->st_mode & 07777) | S_IWUSR) == 0;
}

/* These return false with errno; EEXIST: the name is taken. */

static bool copy_file(const struct original *file, int dir, const char *name)
{
    char link[FD_PATH_MAX];
    ssize_t copied = -1;
    const int from = open(fd_path(file->fd, link), O_RDONLY | O_CLOEXEC);
    const int to = from < 0 ? -1 : openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    while (to >= 0 && (copied = sendfile(to, from, NULL, COPY_BYTES)) > 0)
        ;
    const bool good = copied == 0 && fsync(to) == 0;
    const int failure = errno;
    if (from >= 0)
        close(from);
    if (to >= 0)
        close(to);
    errno = failure;
    return good;
}

static bool make_copy(const struct original *file, int dir, const char *name)
{
    char target[PATH_MAX] = "";
    const mode_t type = file->st.st_mode & S_IFMT;
    if (type == S_IFREG)
        return copy_file(file, dir, name);
    if (type == S_IFDIR)
        return mkdirat(dir, name, 0700) == 0;
    if (type == S_IFLNK)
        return readlinkat(file->fd, "", target, sizeof target - 1) > 0 &&
               symlinkat(target, dir, name) == 0;
    return mknodat(dir, name, type | 0600, file->st.st_rdev) == 0;
}

static void finish(const struct original *file, struct txn_returned *out)
{
    const int made = open_without_links(AT_FDCWD, file->back);
    if (made < 0)
        return;
    if (!copy_attributes(file, made))
        (void)snprintf(out->narrowed, sizeof out->narrowed, "%s", file->back);
    close(made);
}

/* An inode that still has a name, or has one again, gets another. */
static bool make_link(const struct original *first, int dir, const char *name)
{
    char link[FD_PATH_MAX];
    return first->back
               ? linkat(AT_FDCWD, first->back, dir, name, 0) == 0
               : linkat(AT_FDCWD, fd_path(first->fd, link), dir, name, AT_SYMLINK_FOLLOW) == 0;
}

/* Where a file has got a name. */
struct placed {
    char name[NAME_MAX + 1];
    bool is_link;
};

/* If another file has taken its name in `dir`, it gets NAME.~N~, as mv --backup would give it. 0 or
 * an errno. */
static int place(const struct txn_originals *originals, const struct original *file, int dir,
                 struct placed *out)
{
    const struct original *first =
        hash_find(&originals->files, shape, &(struct identity){file->id.device, file->id.ino, 0});
    const char *wanted = strrchr(file->path, '/') + 1;
    int failure = EEXIST;
    for (unsigned number = 0; failure == EEXIST && number < OTHER_NAMES; number++) {
        if (number)
            (void)snprintf(out->name, sizeof out->name, "%.240s.~%u~", wanted, number);
        else
            (void)snprintf(out->name, sizeof out->name, "%s", wanted);
        out->is_link = !S_ISDIR(file->st.st_mode) && make_link(first, dir, out->name);
        failure = out->is_link || make_copy(file, dir, out->name) ? 0 : errno;
    }
    return failure;
}

static char *directory_of(const struct original *file)
{
    return allocated(strndup(file->path, (size_t)(strrchr(file->path, '/') - file->path)));
}

/* TO5. A file needs none if mv cannot delete it. */
static bool make_spare(const struct walk *walk, struct original *file)
{
    char *above = directory_of(file);
    struct placed placed = {0};
    int failure = 0;
    if (!file->spare && faccessat(AT_FDCWD, above[0] ? above : "/", W_OK, AT_EACCESS) == 0) {
        const int dir = txn_spares_open(&walk->originals->spares, above);
        failure = dir < 0 ? errno : place(walk->originals, file, dir, &placed);
        if (!failure)
            file->spare = placed.is_link ? SPARE_LINK : SPARE_COPY;
        if (dir >= 0)
            close(dir);
    }
    if (failure)
        (void)snprintf(walk->out->refused, sizeof walk->out->refused, "%.900s: %s", file->path,
                       strerror(failure));
    free(above);
    return !failure;
}

/* Into the directory `above`, and sets `back`. 0 or an errno. */
static int put_back(struct txn_originals *originals, struct original *file, const char *above,
                    struct txn_returned *out)
{
    const bool is_dir = S_ISDIR(file->st.st_mode);
    char *path = path_below(above, strrchr(file->path, '/') + 1), *wanted = NULL;
    char link[FD_PATH_MAX];
    struct stat before;
    struct placed placed = {0};
    const int dir = make_parents(path, &file->st, &wanted, &out->directories);
    int failure = dir < 0 ? errno : 0;
    const bool was_read_only = dir >= 0 && make_writable(dir, &before);
    if (!is_dir)
        (void)fstat(file->fd, &file->st);
    if (!failure)
        failure = place(originals, file, dir, &placed);
    if (!failure) {
        out->renamed += strcmp(placed.name, wanted) != 0 && !file->is_new;
        file->back = path_below(above, placed.name);
        txn_spares_note(&originals->spares, above);
    }
    if (!failure && !placed.is_link && !is_dir)
        finish(file, out);
    if (was_read_only)
        (void)chmod(fd_path(dir, link), before.st_mode & 07777);
    if (dir >= 0)
        close(dir);
    free(path);
    return failure;
}

/* After its directory, which may return under another name. */
static void restore(struct txn_originals *originals, struct original *file,
                    struct txn_returned *out)
{
    if (file->tried || !is_deleted(file))
        return;
    file->tried = true;
    char *above = directory_of(file);
    struct original *parent = hash_find(&originals->files, shape, &file->parent);
    if (parent && strcmp(parent->path, above) != 0)
        parent = NULL; /* it has only got the same number */
    if (parent)
        restore(originals, parent, out);
    const int failure =
        put_back(originals, file, parent && parent->back ? parent->back : above, out);
    if (!out->failed && (failure || !out->restored)) {
        (void)snprintf(out->first, sizeof out->first, "%s", failure ? file->path : file->back);
        out->failure = failure;
    }
    out->failed += failure != 0;
    out->restored += failure == 0;
    free(above);
}

/* Directories come first, and get their attributes last. */
void txn_originals_restore(struct txn_originals *originals, struct txn_returned *out)
{
    struct original *files = originals->files.entries;
    const uint32_t count = originals->files.count;
    for (uint32_t i = 0; i < count; i++)
        if (S_ISDIR(files[i].st.st_mode))
            restore(originals, &files[i], out);
    for (uint32_t i = 0; i < count; i++)
        restore(originals, &files[i], out);
    for (uint32_t i = count; i-- > 0;)
        if (S_ISDIR(files[i].st.st_mode) && files[i].back)
            finish(&files[i], out);
    if (txn_spares_sync(&originals->spares) && !out->failed) /* TO5 */
        txn_spares_remove(&originals->spares);
    else
        (void)snprintf(out->spares, sizeof out->spares, "%s",
                       fields_get(&originals->spares.roots, "root"));
}
