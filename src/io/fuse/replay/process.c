/* SPDX-License-Identifier: MIT
 *
 * process.c: see process.h.
 *
 * Invariants
 *   RP1  The replayer has one thread, and makes no call on the mount without its lock. So the
 *        process ID in a request tells any process of the mount who has sent it.
 *   RP2  Every call stays in the mount's file system: no path crosses a mount or follows a link,
 *        and a name is never given to a call that would. Nothing but a regular file is opened.
 *   RP3  Where it may, it works in a detached copy of the mount, which does not keep the original
 *        busy. It leaves the mount every VISIT_MS, and whenever it is idle.
 */
#include "io/fuse/replay/process.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/helper.h"
#include "io/os/clock.h"
#include "io/os/process.h"
#include "io/os/volume_inode.h"

#define TITLE            "pactfs-replayer"
#define VISIT_MS         100u
#define BUSY_IDLE_MS     2 /* without a detached copy */
#define FUSE_HANDLE_TYPE 0x81
#define TREE_CLONE       1u /* of open_tree(2), which C libraries before 2022 do not declare */
#define ATTRIBUTE_RDONLY 1u /* of mount_setattr(2), likewise */
#define GHOST_NAME       "ghost"

struct directory {
    uint64_t ino;
    int fd;
};

struct replayer {
    int channel, lock;
    struct entrance entrance;
    int top; /* of the mount; -1: it is not there */
    bool detached;
    uint64_t entered_ms;
    struct directory kept[2]; /* the last `at` and `from` */
};

/* --- RP3: entering and leaving --- */

static void close_directory(struct directory *directory)
{
    if (directory->ino)
        close(directory->fd);
    directory->ino = 0;
}

static void leave(struct replayer *replayer)
{
    close_directory(&replayer->kept[0]);
    close_directory(&replayer->kept[1]);
    (void)!chdir("/");
    if (replayer->top >= 0)
        close(replayer->top);
    replayer->top = -1;
}

/* The working directory names the mount for open_by_handle_at, which takes no O_PATH descriptor. */
static bool enter(struct replayer *replayer)
{
    if (replayer->top >= 0 && monotonic_ms() - replayer->entered_ms < VISIT_MS)
        return true;
    leave(replayer);
    replayer->top = entrance_open(&replayer->entrance);
    if (replayer->top < 0)
        return false;
    const int copy =
        (int)syscall(SYS_open_tree, replayer->top, "", TREE_CLONE | O_CLOEXEC | AT_EMPTY_PATH);
    replayer->detached = copy >= 0;
    if (copy >= 0) {
        const uint64_t writable[4] = {0, ATTRIBUTE_RDONLY}; /* set, clear, and two more */
        close(replayer->top);
        replayer->top = copy;
        syscall(SYS_mount_setattr, copy, "", AT_EMPTY_PATH, writable, sizeof writable);
    }
    replayer->entered_ms = monotonic_ms();
    return true;
}

/* --- RP2: reaching a name --- */

static int open_below(int dir, const char *path, int flags)
{
    const struct open_how how = {.flags = (unsigned)(flags | O_PATH | O_NOFOLLOW | O_CLOEXEC),
                                 .resolve =
                                     RESOLVE_BENEATH | RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS};
    return (int)syscall(SYS_openat2, dir, path[0] ? path : ".", &how, sizeof how);
}

/* It finds a directory wherever that has been moved, but needs CAP_DAC_READ_SEARCH. */
static int open_by_number(const struct replayer *replayer, const struct replay_place *place)
{
    const uint32_t words[3] = {(uint32_t)(place->nodeid >> 32), (uint32_t)place->nodeid,
                               place->generation};
    union {
        struct file_handle handle;
        uint8_t bytes[sizeof(struct file_handle) + sizeof words];
    } u = {.handle = {.handle_bytes = sizeof words, .handle_type = FUSE_HANDLE_TYPE}};
    if (!place->nodeid || !replayer->detached || fchdir(replayer->top) != 0)
        return -1;
    memcpy(u.bytes + offsetof(struct file_handle, f_handle), words, sizeof words);
    return open_by_handle_at(AT_FDCWD, &u.handle, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Takes `fd` over, and returns it if it is that inode; 0 stands for any. Else -1 with errno. */
static int verified(int fd, uint64_t ino, struct statx *found)
{
    if (fd < 0)
        return -1;
    const unsigned mask = STATX_INO | STATX_TYPE | STATX_MODE;
    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, mask, found) == 0 &&
        (!ino || volume_inode(fd, "", AT_EMPTY_PATH, found->stx_ino) == ino))
        return fd;
    close(fd);
    errno = ESTALE;
    return -1;
}

/* -1: it cannot be reached. The descriptor stays in `kept`. */
static int reach(struct replayer *replayer, const struct replay_place *place,
                 struct directory *kept)
{
    struct statx found;
    if (kept->ino == place->ino)
        return kept->fd;
    close_directory(kept);
    kept->fd = open_by_number(replayer, place);
    if (kept->fd < 0 && place->has_path)
        kept->fd =
            verified(open_below(replayer->top, place->path, O_DIRECTORY), place->ino, &found);
    kept->ino = kept->fd < 0 ? 0 : place->ino;
    return kept->fd;
}

/* --- the calls; each returns -1 with errno, or 0 --- */

static int look(int dir, const char *name)
{
    const int fd = open_below(dir, name, 0);
    return fd < 0 ? -1 : close(fd);
}

static int change_contents(const struct replay_job *job, int dir)
{
    static const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};
    char path[32];
    struct statx found;
    const int fd = verified(open_below(dir, job->at.name, 0), job->ino, &found);
    int result = 0;
    if (fd < 0)
        return -1;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (job->call == REPLAY_ATTRIB) {
        result = removexattr(path, REPLAY_ATTRIBUTE);
    } else if (job->call == REPLAY_MODIFY) {
        result = utimensat(fd, "", times, AT_EMPTY_PATH);
    } else if (S_ISREG(found.stx_mode) && !(found.stx_mode & 0111)) { /* exec would get ETXTBSY */
        const int file = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        result = file < 0 ? -1 : close(file);
    }
    const int error = errno;
    close(fd);
    errno = error;
    return result;
}

static int move(const struct replay_job *job, int from, int to)
{
    const int ghost = from < 0 || to < 0 ? open_below(from < 0 ? to : from, job->secret, 0) : -1;
    if ((from < 0 || to < 0) && ghost < 0)
        return -1;
    const int result =
        renameat2(from < 0 ? ghost : from, from < 0 ? GHOST_NAME : job->from.name,
                  to < 0 ? ghost : to, to < 0 ? GHOST_NAME : job->at.name, RENAME_NOREPLACE);
    const int error = errno;
    if (ghost >= 0)
        close(ghost);
    errno = error;
    return result;
}

static int make_call(const struct replay_job *job, int from, int dir)
{
    const char *name = job->at.name;
    switch (job->call) {
    case REPLAY_CREATE:
        return job->is_dir ? mkdirat(dir, name, 0700) : mknodat(dir, name, S_IFREG | 0600, 0);
    case REPLAY_REMOVE:
        return unlinkat(dir, name, job->is_dir ? AT_REMOVEDIR : 0);
    case REPLAY_RENAME:
        return move(job, from, dir);
    case REPLAY_MODIFY:
    case REPLAY_ATTRIB:
    case REPLAY_CLOSE:
        return change_contents(job, dir);
    case REPLAY_EXPIRE:
    case REPLAY_ASIDE: /* the gate lets the name exist */
        return mkdirat(dir, job->call == REPLAY_ASIDE ? job->secret : name, 0) == 0 ||
                       errno == EEXIST
                   ? 0
                   : -1;
    case REPLAY_FIND:
        return look(dir, name);
    case REPLAY_GREET:
    case REPLAY_DROP:
        (void)look(dir, job->secret);
        (void)look(dir, job->secret);
    }
    return 0;
}

static struct replay_result perform(struct replayer *replayer, const struct replay_job *job)
{
    const struct replay_result unreached = {.error = ENOENT, .unreached = true};
    int from = -1, dir = -1;
    if (!enter(replayer))
        return unreached;
    if (job->call == REPLAY_GREET || job->call == REPLAY_DROP)
        dir = replayer->top;
    if ((job->at.ino && (dir = reach(replayer, &job->at, &replayer->kept[0])) < 0) ||
        (job->from.ino && (from = reach(replayer, &job->from, &replayer->kept[1])) < 0))
        return unreached;
    return (struct replay_result){.error = make_call(job, from, dir) == 0 ? 0 : errno};
}

/* --- the process --- */

static bool await_job(struct replayer *replayer, struct replay_job *job)
{
    struct pollfd channel = {.fd = replayer->channel, .events = POLLIN};
    if (replayer->top >= 0 && poll(&channel, 1, replayer->detached ? VISIT_MS : BUSY_IDLE_MS) == 0)
        leave(replayer);
    return recv(replayer->channel, job, sizeof *job, 0) == (ssize_t)sizeof *job;
}

static void serve(void *ctx)
{
    struct replayer *replayer = ctx;
    struct flock first_byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    struct replay_result result = {0};
    struct replay_job job;
    process_keep_only((const int[]){replayer->channel, replayer->lock}, 2);
    if (fcntl(replayer->lock, F_SETLKW, &first_byte) != 0) /* RP1 */
        return;
    while (send(replayer->channel, &result, sizeof result, MSG_NOSIGNAL) > 0 &&
           await_job(replayer, &job))
        result = perform(replayer, &job);
}

int replayer_start(int lock, const struct entrance *entrance, int *channel)
{
    struct replayer replayer = {.lock = lock, .entrance = *entrance, .top = -1};
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return errno;
    replayer.channel = ends[1];
    const int error = helper_fork(TITLE, serve, &replayer);
    close(ends[1]);
    if (error)
        close(ends[0]);
    else
        *channel = ends[0];
    return error;
}

pid_t replayer_find(int lock)
{
    struct flock holder = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    const int result = fcntl(lock, F_GETLK, &holder);
    INVARIANT(result == 0);
    return holder.l_type == F_UNLCK ? 0 : holder.l_pid;
}
