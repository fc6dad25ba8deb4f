/* SPDX-License-Identifier: MIT
 *
 * rollback.c: see rollback.h. Three passes: the check notes the source's inodes; pruning removes
 * the names that the source lacks; the last pass gives each name of the source its inode, contents
 * and metadata. An inode that loses its name while the source has it under another one waits in the
 * hold directory, where its number is its name (RB2).
 */
#include "backup/rollback.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "backup/rollback_inode.h"
#include "core/base/assert.h"
#include "core/client/snapshots.h"
#include "io/nofollow.h"
#include "io/os/volume_inode.h"

#define PATH_LENGTH_MAX ((size_t)4 * PATH_MAX) /* bounds the recursion */

struct source_inode {
    uint64_t id;
    char *restored; /* with several names: the path of the first that was restored; or NULL */
};

/* A directory of the source and its counterpart. */
struct level {
    int source, destination;
    uint64_t *bytes; /* of the check */
    const struct rollback_viewer *viewer;
    bool is_closed; /* for the preview: the caller cannot change the destination's names */
};

typedef bool visit_name(struct rollback *r, const struct level *level, const char *name);

/* --- inodes and names --- */

/* Below `.snapshots` the high bits of an inode's number name the snapshot. */
static uint64_t id_of(const struct stat *st)
{
    return st->st_ino & ((UINT64_C(1) << SNAPSHOTS_SHIFT) - 1);
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t x = ((const struct source_inode *)a)->id, y = ((const struct source_inode *)b)->id;
    return (x > y) - (x < y);
}

static struct source_inode *in_source(const struct rollback *r, const struct stat *st)
{
    const struct source_inode key = {.id = id_of(st)};
    struct source_inode *const *found = tfind(&key, &r->inodes, compare_ids);
    return found ? *found : NULL;
}

static void free_source_inode(void *inode)
{
    free(((struct source_inode *)inode)->restored);
    free(inode);
}

uint64_t mount_id_of(int fd)
{
    struct statx st;
    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) != 0)
        return 0;
    /* Before Linux 5.8 only the device tells mounts apart. */
    return 1 + (st.stx_mask & STATX_MNT_ID ? st.stx_mnt_id
                                           : makedev(st.stx_dev_major, st.stx_dev_minor));
}

static bool open_source(struct entry_at at, struct held_inode *out)
{
    return inode_hold(openat(at.dir, at.name, O_PATH | O_NOFOLLOW | O_CLOEXEC), out);
}

/* RB1. A name that does not exist is no failure: out->fd is -1 then. */
static bool open_destination(const struct rollback *r, struct entry_at at, struct held_inode *out)
{
    int fd = openat(at.dir, at.name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    uint64_t mount = fd >= 0 ? mount_id_of(fd) : 0;
    out->fd = -1;
    if (fd < 0)
        return errno == ENOENT;
    if (mount == r->mount)
        return inode_hold(fd, out);
    int number = mount ? EXDEV : errno;
    close(fd);
    errno = number;
    return false;
}

/* Keeps the innermost failure. */
static bool fail(struct rollback *r)
{
    if (!r->error) {
        r->error = errno ? errno : EIO;
        text_add(&r->failed, "%s", text_string(&r->path));
    }
    return false;
}

/* The names of a directory, each ended by a NUL. They are read at once, because visiting them
 * changes the directory. */
static bool read_names(int dir, struct text *names)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = fd >= 0 ? fdopendir(fd) : NULL;
    if (!stream)
        return false;
    for (const struct dirent *entry; errno = 0, (entry = readdir(stream));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            text_add(names, "%s%c", entry->d_name, 0);
    int number = errno;
    closedir(stream);
    errno = number;
    return number == 0;
}

/* Is the directory that is being visited one of those that lead to r->only? */
static bool is_on_the_way(const struct rollback *r)
{
    return r->only && r->path.len < strlen(r->only);
}

static bool names_to_visit(const struct rollback *r, int dir, struct text *names)
{
    if (!is_on_the_way(r))
        return read_names(dir, names);
    const char *next = r->only + r->path.len + 1;
    text_add(names, "%.*s%c", (int)strcspn(next, "/"), next, 0);
    return true;
}

static bool each_name(struct rollback *r, int dir, const struct level *level, visit_name *visit)
{
    struct text names = {0};
    size_t len = r->path.len;
    errno = ENAMETOOLONG;
    bool good = (len < PATH_LENGTH_MAX && names_to_visit(r, dir, &names)) || fail(r);
    for (size_t at = 0; good && at < names.len; at += strlen(names.data + at) + 1) {
        text_add(&r->path, "/%s", names.data + at);
        errno = EINTR;
        good = (!*r->stop && visit(r, level, names.data + at)) || fail(r);
        r->path.len = len;
        r->path.data[len] = 0;
    }
    text_free(&names);
    return good;
}

/* With a write-back cache, errors of writes appear only here. */
static bool sync_mount(int dir)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno == EACCES; /* a directory that can be written and not listed */
    bool good = syncfs(fd) == 0 && fsync(fd) == 0;
    int number = errno;
    close(fd);
    errno = number;
    return good;
}

static void begin(struct rollback *r, struct entry_at destination)
{
    struct rlimit files;
    if (!r->buffer)
        r->buffer = zalloc(ROLLBACK_BUFFER);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* each level of a tree takes two descriptors */
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    r->top = destination;
    r->mount = mount_id_of(destination.dir);
    r->hold = -1;
    snprintf(r->hold_name, sizeof r->hold_name, ".restoring-%ld.hold", (long)getpid());
    snprintf(r->draft, sizeof r->draft, ".restoring-%ld.new", (long)getpid());
}

void rollback_free(struct rollback *r)
{
    tdestroy(r->inodes, free_source_inode);
    text_free(&r->path);
    text_free(&r->failed);
    free(r->buffer);
    *r = (struct rollback){.stop = r->stop};
}

/* --- the check --- */

static uint64_t bytes_of(const struct stat *st)
{
    return S_ISREG(st->st_mode) ? (uint64_t)st->st_blocks * 512 : 0;
}

static void note_ids(struct rollback *r, const struct held_inode *inode)
{
    if (geteuid() == 0)
        return;
    r->other_ids = r->other_ids || inode->st.st_uid != geteuid() || inode->st.st_gid != getegid() ||
                   getxattr(inode->path, "system.posix_acl_access", NULL, 0) > 0 ||
                   (S_ISDIR(inode->st.st_mode) &&
                    getxattr(inode->path, "system.posix_acl_default", NULL, 0) > 0);
}

/* Its names change unless a directory is restored over one. */
static void note_ids_above(struct rollback *r, struct entry_at source, struct entry_at destination)
{
    struct held_inode above;
    struct stat then, now;
    if (volume_stat_at(source.dir, source.name, &then, AT_SYMLINK_NOFOLLOW) == 0 &&
        S_ISDIR(then.st_mode) &&
        volume_stat_at(destination.dir, destination.name, &now, AT_SYMLINK_NOFOLLOW) == 0 &&
        S_ISDIR(now.st_mode))
        return;
    if (open_source((struct entry_at){destination.dir, "."}, &above))
        note_ids(r, &above);
    inode_release(&above);
}

/* RB6. A new directory may inherit a group of which the caller is no member. */
static bool can_own(struct rollback *r, const struct stat *then)
{
    struct stat above;
    const bool inherits =
        fstat(r->top.dir, &above) == 0 && (above.st_mode & S_ISGID) && above.st_gid == then->st_gid;
    r->foreign_parent =
        geteuid() != 0 && (then->st_uid != geteuid() ||
                           !(inherits || then->st_gid == getegid() || group_member(then->st_gid)));
    errno = EPERM;
    return !r->foreign_parent;
}

static bool check_source(struct rollback *r, const struct level *level, const char *name)
{
    struct held_inode then;
    if (!open_source((struct entry_at){level->source, name}, &then))
        return false;
    note_ids(r, &then);
    if (!in_source(r, &then.st)) {
        struct source_inode *inode = zalloc(sizeof *inode);
        inode->id = id_of(&then.st);
        allocated(tsearch(inode, &r->inodes, compare_ids));
        *level->bytes += bytes_of(&then.st);
    }
    const struct level inner = {.source = then.fd, .bytes = level->bytes};
    bool good = S_ISDIR(then.st.st_mode)
                    ? (!is_on_the_way(r) || can_own(r, &then.st)) &&
                          each_name(r, then.fd, &inner, check_source)
                    : !S_ISREG(then.st.st_mode) || geteuid() == 0 || access(then.path, R_OK) == 0;
    inode_release(&then);
    return good;
}

static bool check_destination(struct rollback *r, const struct level *level, const char *name)
{
    struct held_inode now;
    if (!open_destination(r, (struct entry_at){level->destination, name}, &now))
        return false;
    if (now.fd < 0)
        return true;
    const struct level inner = {.destination = now.fd, .bytes = level->bytes};
    note_ids(r, &now);
    *level->bytes += bytes_of(&now.st);
    bool good = S_ISDIR(now.st.st_mode)
                    ? each_name(r, now.fd, &inner, check_destination)
                    : !S_ISREG(now.st.st_mode) || inode_check_unlocked(&now); /* RB5 */
    inode_release(&now);
    return good;
}

/* For a directory under a quota, statvfs(3) reports what the quota leaves. */
static bool check_space(struct rollback *r, struct entry_at destination, uint64_t growth)
{
    struct held_inode now;
    struct statvfs space;
    if (!open_destination(r, destination, &now))
        return false;
    int dir = now.fd >= 0 && S_ISDIR(now.st.st_mode) ? now.fd : destination.dir;
    bool known = fstatvfs(dir, &space) == 0 && space.f_blocks > 0;
    inode_release(&now);
    if (known && growth > space.f_bavail * space.f_frsize)
        r->lacking = growth - space.f_bavail * space.f_frsize;
    errno = EDQUOT;
    return r->lacking == 0;
}

static bool can_change_names(int dir)
{
    return faccessat(dir, ".", W_OK | X_OK, AT_EACCESS) == 0;
}

static bool check_creatable(struct entry_at destination)
{
    struct stat st;
    return fstatat(destination.dir, destination.name, &st, AT_SYMLINK_NOFOLLOW) == 0 ||
           can_change_names(destination.dir);
}

bool rollback_check(struct rollback *r, struct entry_at source, struct entry_at destination)
{
    uint64_t then = 0, now = 0;
    begin(r, destination);
    sync_mount(destination.dir); /* sizes and holes are known when cached writes have arrived */
    note_ids_above(r, source, destination);
    return (check_creatable(destination) &&
            check_destination(r, &(struct level){.destination = destination.dir, .bytes = &now},
                              destination.name) &&
            check_source(r, &(struct level){.source = source.dir, .bytes = &then}, source.name) &&
            (then <= now || check_space(r, destination, then - now))) ||
           fail(r);
}

/* --- pruning --- */

/* The owner of a directory may have taken its own permissions away. */
static void make_writable(const struct held_inode *dir)
{
    if ((dir->st.st_mode & S_IRWXU) != S_IRWXU)
        chmod(dir->path, (dir->st.st_mode & 07777) | S_IRWXU);
}

static const char *held_name(const struct stat *st, char out[24])
{
    snprintf(out, 24, "%llu", (unsigned long long)id_of(st));
    return out;
}

/* Removes a name with all below it, but moves inodes of the source into the hold directory. */
static bool discard(struct rollback *r, const struct level *level, const char *name)
{
    struct held_inode now;
    char held[24];
    if (!open_destination(r, (struct entry_at){level->destination, name}, &now))
        return false;
    if (now.fd < 0)
        return true;
    bool is_dir = S_ISDIR(now.st.st_mode), good = true;
    if (is_dir)
        make_writable(&now);
    bool kept = r->hold >= 0 && in_source(r, &now.st) &&
                renameat2(level->destination, name, r->hold, held_name(&now.st, held),
                          RENAME_NOREPLACE) == 0;
    if (is_dir && !kept)
        good = each_name(r, now.fd, &(struct level){.destination = now.fd}, discard);
    inode_release(&now);
    return good && (kept || unlinkat(level->destination, name, is_dir ? AT_REMOVEDIR : 0) == 0);
}

static bool discard_at(struct rollback *r, struct entry_at at)
{
    return discard(r, &(struct level){.destination = at.dir}, at.name);
}

/* RB2. A different inode, as editors leave one, is overwritten only if no other name shows it and
 * nobody can have it open who may not read the source. */
static bool may_overwrite(const struct stat *then, const struct stat *now)
{
    if (id_of(then) == id_of(now))
        return now->st_nlink <= then->st_nlink;
    return now->st_nlink == 1 && now->st_uid == then->st_uid && now->st_gid == then->st_gid &&
           now->st_mode == then->st_mode;
}

/* A file that cannot be written is replaced later. */
static bool shorten(const struct held_inode *file, off_t size)
{
    return inode_check_unlocked(file) && (truncate(file->path, size) == 0 || errno != EIO);
}

static bool prune(struct rollback *r, const struct level *level, const char *name);

static bool prune_directory(struct rollback *r, const struct held_inode *then,
                            const struct held_inode *now)
{
    make_writable(now);
    return each_name(r, now->fd, &(struct level){.source = then->fd, .destination = now->fd},
                     prune);
}

static bool prune(struct rollback *r, const struct level *level, const char *name)
{
    struct held_inode then, now;
    if (r->hold >= 0 && strcmp(name, r->hold_name) == 0)
        return true;
    if (!open_source((struct entry_at){level->source, name}, &then))
        return errno == ENOENT && discard(r, level, name);
    bool good = open_destination(r, (struct entry_at){level->destination, name}, &now);
    if (good && now.fd >= 0) {
        bool belongs_elsewhere = id_of(&now.st) != id_of(&then.st) && in_source(r, &now.st);
        if (belongs_elsewhere || ((now.st.st_mode ^ then.st.st_mode) & S_IFMT))
            good = discard(r, level, name);
        else if (S_ISDIR(now.st.st_mode))
            good = prune_directory(r, &then, &now);
        else if (S_ISREG(now.st.st_mode) && now.st.st_size > then.st.st_size &&
                 may_overwrite(&then.st, &now.st))
            good = shorten(&now, then.st.st_size);
    }
    inode_release(&then);
    inode_release(&now);
    return good;
}

/* --- files --- */

static bool create_special(const struct held_inode *then, struct entry_at at)
{
    char target[PATH_MAX];
    if (!S_ISLNK(then->st.st_mode))
        return mknodat(at.dir, at.name, (then->st.st_mode & S_IFMT) | 0600, then->st.st_rdev) == 0;
    ssize_t len = readlinkat(then->fd, "", target, sizeof target - 1);
    if (len < 0)
        return false;
    target[len] = 0;
    return symlinkat(target, at.dir, at.name) == 0;
}

/* Anything but a directory. After a failure it does not exist. */
static bool create(struct rollback *r, const struct held_inode *then, struct entry_at at)
{
    struct held_inode made = {.fd = -1};
    bool regular = S_ISREG(then->st.st_mode);
    int fd = regular ? openat(at.dir, at.name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (regular ? fd < 0 : !create_special(then, at))
        return false;
    bool good = true;
    if (regular) { /* by its descriptor: the name may belong to another file by now */
        snprintf(made.path, sizeof made.path, "/proc/self/fd/%d", fd);
        good = inode_hold(open(made.path, O_PATH | O_CLOEXEC), &made);
        good = inode_copy_contents(r, then, fd) && good && volume_fstat(made.fd, &made.st) == 0;
    } else {
        good = open_destination(r, at, &made) && made.fd >= 0;
    }
    if (good && ((made.st.st_mode ^ then->st.st_mode) & S_IFMT)) {
        errno = EEXIST;
        good = false;
    }
    good = good && inode_copy_metadata(r, then, &made);
    inode_release(&made);
    int number = errno;
    if (!good)
        unlinkat(at.dir, at.name, 0);
    errno = number;
    return good;
}

/* With a new inode. The old one goes first only if both do not fit (RB3). */
static bool replace(struct rollback *r, const struct held_inode *then, struct entry_at at)
{
    if (!create(r, then, (struct entry_at){at.dir, r->draft}))
        return (errno == EDQUOT || errno == ENOSPC) && unlinkat(at.dir, at.name, 0) == 0 &&
               create(r, then, at);
    if (renameat(at.dir, r->draft, at.dir, at.name) == 0)
        return true;
    int number = errno;
    unlinkat(at.dir, r->draft, 0);
    errno = number;
    return false;
}

/* False with EPERM, EACCES or ETXTBSY: the inode cannot be kept. */
static bool update(struct rollback *r, const struct held_inode *then, struct held_inode *now)
{
    bool same_inode = id_of(&then->st) == id_of(&now->st);
    bool regular = S_ISREG(then->st.st_mode), writable = may_overwrite(&then->st, &now->st);
    errno = EPERM;
    if (!same_inode && !(regular && writable))
        return false;
    if (regular && !inode_same_contents(r, then, now)) {
        errno = EPERM;
        if (!writable || !inode_overwrite(r, then, now))
            return false;
    }
    return inode_copy_metadata(r, then, now);
}

/* Makes `at` another name of the file that was restored as `first`. */
static bool restore_link(struct rollback *r, const char *first, struct entry_at at,
                         const struct held_inode *now)
{
    struct text path = {0};
    struct held_inode file;
    text_add(&path, "%s%s", r->top.name, first);
    bool good = inode_hold(open_without_links(r->top.dir, text_string(&path)), &file);
    if (good && (now->fd < 0 || now->st.st_ino != file.st.st_ino))
        good = discard_at(r, at) &&
               linkat(AT_FDCWD, file.path, at.dir, at.name, AT_SYMLINK_FOLLOW) == 0;
    inode_release(&file);
    text_free(&path);
    return good;
}

static bool restore_file(struct rollback *r, const struct held_inode *then, struct entry_at at,
                         struct held_inode *now)
{
    struct source_inode *inode = then->st.st_nlink > 1 ? in_source(r, &then->st) : NULL;
    if (inode && inode->restored) /* EXDEV: no hard link crosses the border of a quota */
        return restore_link(r, inode->restored, at, now) || (errno == EXDEV && create(r, then, at));
    if (inode)
        inode->restored = allocated(strdup(text_string(&r->path)));
    if (now->fd < 0)
        return create(r, then, at);
    if (update(r, then, now))
        return true;
    return (errno == EPERM || errno == EACCES || errno == ETXTBSY) && replace(r, then, at);
}

/* --- directories --- */

static bool restore_name(struct rollback *r, const struct level *level, const char *name);

/* While it is filled, the directory is open to nobody to whom the source was closed. */
static void restrict_directory(const struct held_inode *then, struct held_inode *now)
{
    if (now->st.st_uid != then->st.st_uid || now->st.st_gid != then->st.st_gid)
        fchownat(now->fd, "", then->st.st_uid, then->st.st_gid, AT_EMPTY_PATH);
    if (now->st.st_mode & ~then->st.st_mode & 077)
        chmod(now->path, (now->st.st_mode & then->st.st_mode & 07777) | S_IRWXU);
}

static bool fill_directory(struct rollback *r, const struct held_inode *then,
                           struct held_inode *now)
{
    restrict_directory(then, now);
    return each_name(r, then->fd, &(struct level){.source = then->fd, .destination = now->fd},
                     restore_name);
}

static bool finish_directory(struct rollback *r, const struct held_inode *then,
                             struct held_inode *now)
{
    r->new_directories += id_of(&now->st) != id_of(&then->st);
    if (volume_fstat(now->fd, &now->st) != 0 || !inode_copy_metadata(r, then, now))
        return false;
    r->foreign_parent = is_on_the_way(r) && (now->st.st_uid != then->st.st_uid ||
                                             now->st.st_gid != then->st.st_gid); /* RB6 */
    errno = EPERM;
    return !r->foreign_parent;
}

static bool make_directory(struct rollback *r, struct entry_at at, struct held_inode *now)
{
    if (mkdirat(at.dir, at.name, 0700) != 0 || !open_destination(r, at, now))
        return false;
    errno = ENOTDIR;
    return now->fd >= 0 && S_ISDIR(now->st.st_mode);
}

/* RB2: moves the source's inode from the hold directory to `at`, unless it has that name. Where a
 * quota forbids the move, `at` is missing afterwards. */
static bool take_back(struct rollback *r, const struct held_inode *then, struct entry_at at,
                      struct held_inode *now)
{
    char held[24];
    struct stat st;
    if (r->hold < 0 ||
        volume_stat_at(r->hold, held_name(&then->st, held), &st, AT_SYMLINK_NOFOLLOW) != 0)
        return true;
    bool in_place = now->fd >= 0 && id_of(&now->st) == id_of(&then->st);
    inode_release(now);
    if (in_place)
        unlinkat(r->hold, held, 0); /* a hard link that the source lacks */
    else if (!discard_at(r, at))
        return false;
    else
        renameat2(r->hold, held, at.dir, at.name, RENAME_NOREPLACE);
    if (!open_destination(r, at, now))
        return false;
    return now->fd < 0 || !S_ISDIR(now->st.st_mode) || prune_directory(r, then, now);
}

/* Opens what is at `at` if it has the source's type; anything else is removed. */
static bool open_counterpart(struct rollback *r, const struct held_inode *then, struct entry_at at,
                             struct held_inode *now)
{
    if (!open_destination(r, at, now) || !take_back(r, then, at, now))
        return false;
    if (now->fd < 0 || !((now->st.st_mode ^ then->st.st_mode) & S_IFMT))
        return true;
    inode_release(now);
    return discard_at(r, at);
}

static bool restore_name(struct rollback *r, const struct level *level, const char *name)
{
    const struct entry_at at = {level->destination, name};
    struct held_inode then, now = {.fd = -1};
    bool good = open_source((struct entry_at){level->source, name}, &then) &&
                open_counterpart(r, &then, at, &now);
    if (good && S_ISDIR(then.st.st_mode))
        good = (now.fd >= 0 || make_directory(r, at, &now)) && fill_directory(r, &then, &now) &&
               finish_directory(r, &then, &now);
    else if (good)
        good = restore_file(r, &then, at, &now);
    inode_release(&then);
    inode_release(&now);
    return good;
}

/* --- the preview --- */

static bool preview_name(struct rollback *r, const struct level *level, const char *name);

static bool is_callers(const struct held_inode *inode)
{
    return geteuid() == 0 || inode->st.st_uid == geteuid();
}

static bool check_addition(struct rollback *, const struct level *level, const char *name)
{
    struct stat st;
    const bool exists = fstatat(level->destination, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
    errno = EACCES;
    return exists;
}

/* `source` -1: all in it is removed. */
static bool preview_directory(struct rollback *r, const struct level *level, int source,
                              const struct held_inode *now)
{
    const struct level inner = {.source = source,
                                .destination = now->fd,
                                .viewer = level->viewer,
                                .is_closed = !is_callers(now) && !can_change_names(now->fd)};
    return each_name(r, now->fd, &inner, preview_name) &&
           (!inner.is_closed || source < 0 || each_name(r, source, &inner, check_addition));
}

/* `then` may be missing. It compares as the run does: by contents, not by size and time. */
static bool preview_inode(struct rollback *r, const struct level *level,
                          const struct held_inode *then, const struct held_inode *now)
{
    const bool same_type = then->fd >= 0 && !((then->st.st_mode ^ now->st.st_mode) & S_IFMT);
    const bool is_dir = S_ISDIR(now->st.st_mode);
    const bool same = same_type && inode_same_metadata(r, then, now) &&
                      (is_dir || inode_same_contents(r, then, now));
    const bool in_place =
        same_type && (is_dir || (is_callers(now) && may_overwrite(&then->st, &now->st)));
    errno = EACCES;
    if (!same && !in_place && level->is_closed)
        return false;
    if (!same)
        level->viewer->each(level->viewer->ctx, text_string(&r->path), then->fd >= 0);
    return !is_dir || preview_directory(r, level, same_type ? then->fd : -1, now);
}

static bool preview_entry(struct rollback *r, const struct level *level, struct entry_at source,
                          struct entry_at destination)
{
    struct held_inode then = {.fd = -1}, now = {.fd = -1};
    const bool good = (source.dir < 0 || open_source(source, &then) || errno == ENOENT) &&
                      open_destination(r, destination, &now) &&
                      (now.fd < 0 || preview_inode(r, level, &then, &now));
    inode_release(&then);
    inode_release(&now);
    return good;
}

static bool preview_name(struct rollback *r, const struct level *level, const char *name)
{
    return preview_entry(r, level, (struct entry_at){level->source, name},
                         (struct entry_at){level->destination, name});
}

bool rollback_preview(struct rollback *r, struct entry_at source, struct entry_at destination,
                      const struct rollback_viewer *viewer)
{
    const struct level top = {.viewer = viewer, .is_closed = !can_change_names(destination.dir)};
    return preview_entry(r, &top, source, destination) || fail(r);
}

/* --- the whole tree --- */

/* Without a hold directory, as under an exhausted quota, renamed inodes are copied. */
static void open_hold(struct rollback *r, const struct held_inode *top)
{
    make_writable(top);
    if (mkdirat(top->fd, r->hold_name, 0700) == 0)
        r->hold = openat(top->fd, r->hold_name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* After a failure its inodes stay for the next run, which finds them by their numbers (RB4). */
static bool close_hold(struct rollback *r, const struct held_inode *top, bool done)
{
    if (r->hold < 0)
        return done;
    close(r->hold);
    r->hold = -1;
    if (done)
        return discard_at(r, (struct entry_at){top->fd, r->hold_name});
    unlinkat(top->fd, r->hold_name, AT_REMOVEDIR);
    return false;
}

static bool restore_tree(struct rollback *r, const struct held_inode *then, struct entry_at at,
                         struct held_inode *now)
{
    if (now->fd >= 0)
        open_hold(r, now);
    else if (!make_directory(r, at, now))
        return false;
    bool done = (r->only || prune_directory(r, then, now)) && fill_directory(r, then, now);
    return close_hold(r, now, done) && finish_directory(r, then, now);
}

bool rollback_run(struct rollback *r, struct entry_at source, struct entry_at destination)
{
    struct held_inode then, now = {.fd = -1};
    begin(r, destination);
    bool good = open_source(source, &then) && open_counterpart(r, &then, destination, &now);
    if (good)
        good = S_ISDIR(then.st.st_mode) ? restore_tree(r, &then, destination, &now)
                                        : restore_file(r, &then, destination, &now);
    inode_release(&then);
    inode_release(&now);
    return (good && sync_mount(destination.dir)) || fail(r);
}

bool rollback_remove(struct rollback *r, struct entry_at tree)
{
    static const volatile sig_atomic_t never = 0;
    const volatile sig_atomic_t *stop = r->stop;
    begin(r, tree);
    r->stop = &never;
    r->only = NULL;
    bool good = discard_at(r, tree) || fail(r);
    r->stop = stop;
    return good;
}
