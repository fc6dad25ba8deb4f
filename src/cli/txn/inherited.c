/* SPDX-License-Identifier: MIT
 *
 * inherited.c: see inherited.h. A descriptor is of a volume in the transaction if its file system's
 * mount point shows another device in the command's namespace.
 */
#include "cli/txn/inherited.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "admin/path_mount.h"
#include "cli/txn/attributes.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/snapshots.h"
#include "io/fuse/volume_attribute.h"
#include "io/os/volume_inode.h"

#define KEPT_FLAGS \
    (O_ACCMODE | O_APPEND | O_NONBLOCK | O_SYNC | O_DSYNC | O_DIRECT | O_NOATIME | O_PATH)

struct txn_descriptor {
    int fd, flags;
    int shares; /* an earlier descriptor of the same open file, or -1 */
    uint64_t device, ino;
    off_t start, end;
    bool published_at_close;
    bool reopened;
    char path[HOME_PATH_MAX];
    char point[HOME_PATH_MAX]; /* where its file system is mounted; "": nowhere in sight */
};

static bool writes(const struct txn_descriptor *one)
{
    return !(one->flags & O_PATH) && (one->flags & O_ACCMODE) != O_RDONLY;
}

/* --- finding --- */

static bool take_point(void *ctx, const struct path_mount *mount)
{
    struct txn_descriptor *one = ctx;
    memcpy(one->point, mount->point, sizeof one->point);
    return true;
}

/* False: it leads to nothing that has a name in a volume. A pipe or a device is the kernel's. */
static bool describe(int fd, struct txn_descriptor *one)
{
    struct fields state = {0};
    struct statx st;
    char link[32];
    if (fcntl(fd, F_GETFD) != 0 ||
        statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_BASIC_STATS, &st) != 0 ||
        !(S_ISDIR(st.stx_mode) || (S_ISREG(st.stx_mode) && st.stx_nlink > 0)))
        return false;
    *one = (struct txn_descriptor){.fd = fd,
                                   .flags = fcntl(fd, F_GETFL) & KEPT_FLAGS,
                                   .shares = -1,
                                   .device = makedev(st.stx_dev_major, st.stx_dev_minor),
                                   .ino = volume_inode(fd, "", AT_EMPTY_PATH, st.stx_ino),
                                   .start = lseek(fd, 0, SEEK_CUR)};
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, one->path, sizeof one->path - 1) < 0)
        one->path[0] = 0;
    txn_attribute_read(link, STATE_ATTRIBUTE, &state);
    const bool on_volume = path_mount_each(one->device, take_point, one) || state.count > 0;
    one->published_at_close = fields_number(&state, "editions") != 0;
    fields_free(&state);
    return on_volume;
}

/* TD2. Without kcmp(2), `>out 2>&1` is far more likely than `>out 2>out`. */
static bool share_offset(const struct txn_descriptor *a, const struct txn_descriptor *b)
{
    if (a->device != b->device || a->ino != b->ino || a->flags != b->flags || a->start != b->start)
        return false;
    return syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, a->fd, b->fd) <= 0;
}

static void find_sharers(const struct txn_inherited *inherited)
{
    for (struct txn_descriptor *one = inherited->all; one < inherited->all + inherited->count;
         one++)
        for (const struct txn_descriptor *other = inherited->all; other < one; other++)
            if (share_offset(one, other))
                one->shares = other->fd;
}

enum err txn_inherited_find(struct txn_inherited *inherited, struct store_error *error)
{
    struct txn_descriptor *found = NULL;
    uint32_t count = 0, room = 0;
    INVARIANT(inherited->count == 0);
    DIR *dir = opendir("/proc/self/fd");
    if (!dir)
        return err_say(error, ERR_IO, "cannot list the open files. Mount /proc.");
    for (const struct dirent *entry; (entry = readdir(dir));) {
        found = grow(found, count, &room, sizeof *found);
        if (entry->d_name[0] != '.')
            count += describe((int)strtol(entry->d_name, NULL, 10), &found[count]);
    }
    closedir(dir);
    void *shared = count ? mmap(NULL, count * sizeof *found, PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0)
                         : NULL;
    if (count && shared != MAP_FAILED) {
        *inherited = (struct txn_inherited){memcpy(shared, found, count * sizeof *found), count};
        find_sharers(inherited);
    }
    free(found);
    return shared == MAP_FAILED ? err_say(error, ERR_NOMEM, "out of memory.") : OK;
}

/* --- an attempt --- */

static bool is_covered(const struct txn_descriptor *one)
{
    struct path_mount now;
    return path_mount_find(one->point, &now) != PATH_IN_VOLUME || now.device != one->device;
}

/* NULL, or the reason for which it failed. The inodes of snapshots have no lasting numbers. */
static const char *reopen(const struct txn_descriptor *one)
{
    struct stat st;
    if (!one->point[0])
        return "its mount is detached, or in another namespace";
    if (one->published_at_close && writes(one))
        return "with session semantics its close would replace the transaction's version";
    if (one->shares >= 0)
        return dup2(one->shares, one->fd) < 0 ? strerror(errno) : NULL;
    const int fd = open(one->path, one->flags | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return strerror(errno);
    const char *why = NULL;
    if (volume_fstat(fd, &st) != 0 || st.st_dev == one->device ||
        (st.st_ino != one->ino && one->ino < FS_VERSIONS_INO))
        why = "that name belongs to another file now";
    else if ((one->start > 0 && lseek(fd, one->start, SEEK_SET) < 0) || dup2(fd, one->fd) < 0)
        why = strerror(errno);
    close(fd);
    return why;
}

/* TD1 */
enum err txn_inherited_reopen(const struct txn_inherited *inherited, struct store_error *error)
{
    for (struct txn_descriptor *one = inherited->all; one < inherited->all + inherited->count;
         one++) {
        if (one->point[0] && !is_covered(one))
            continue;
        const char *why = reopen(one);
        if (why)
            return err_say(error, ERR_NOTSUP,
                           "descriptor %d, %.200s, cannot be opened in the transaction: %s. Close "
                           "it, or redirect inside the command, as in: sh -c 'COMMAND > FILE'",
                           one->fd, one->path, why);
        one->reopened = true;
        one->end = one->start;
    }
    return OK;
}

void txn_inherited_note_offsets(const struct txn_inherited *inherited)
{
    for (struct txn_descriptor *one = inherited->all; one < inherited->all + inherited->count;
         one++)
        if (one->reopened)
            one->end = lseek(one->fd, 0, SEEK_CUR);
}

/* --- the end --- */

/* TD3 */
void txn_inherited_finish(const struct txn_inherited *inherited, bool committed)
{
    for (struct txn_descriptor *one = inherited->all; one < inherited->all + inherited->count;
         one++)
        if (one->reopened && one->end != one->start && (committed || !writes(one)))
            (void)lseek(one->fd, one->end, SEEK_SET);
}

bool txn_inherited_was_reopened(const struct txn_inherited *inherited, int fd)
{
    for (uint32_t i = 0; i < inherited->count; i++)
        if (inherited->all[i].fd == fd)
            return inherited->all[i].reopened;
    return false;
}
