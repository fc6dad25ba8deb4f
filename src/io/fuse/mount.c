/* SPDX-License-Identifier: MIT
 *
 * mount.c: the life of a mount, and reading its requests; its end is in ending.c.
 *
 * Definitions
 *   mounted    the kernel has the mount and we read from the device
 *   severed    the device's descriptors are replaced: the kernel aborts whatever still waits for an
 *              answer
 *
 * States and what leads from one to the next
 *   mounted   - mount_close -> unmounting - umount returned, or too late -> severed -> freed
 *   mounted   - mount_leave -> unmounting - it is in use -> mounted; otherwise as above
 *   mounted   - the device says ENODEV (somebody unmounted) -> severed, on_unmounted
 *               - mount_close -> freed
 *
 * Law
 *   M1  umount(2) and whatever may wait for an answer of ours never runs on the loop.
 *   M2  Once severed nothing is read; calls under way still end, their answers go nowhere.
 *   M3  All references of the kernel are given back when the mount is severed.
 *   M4  Nothing is freed before all calls have ended, all handles are closed and the worker is
 *       back.
 */
#include "io/fuse/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* ours is meant */
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "io/fuse/block_device.h"
#include "io/fuse/private.h"
#include "io/os/mountinfo.h"
#include "io/uv/env_uv.h"

#define DRAIN_MOST      64u /* requests handled before the loop looks at something else */
#define SPIN_DEFAULT_US 50u
#define SPIN_READ_US    200u /* longer than that, while the disk reads for us */
#define READAHEAD_KB    1024u

/* --- reading requests --- */

static void readable(uv_poll_t *poll, int status, int events);

void mount_stop_reading(struct mount *mount)
{
    if (mount->polling)
        uv_poll_stop(&mount->poll);
    if (mount->spinning)
        uv_idle_stop(&mount->idle);
    mount->polling = mount->spinning = false;
}

static void start_reading(struct mount *mount)
{
    if (mount->severed || mount->polling || mount->resumable.held)
        return;
    int problem = uv_poll_start(&mount->poll, UV_READABLE, readable);
    INVARIANT(problem == 0);
    mount->polling = true;
}

void mount_resume_reading(void *ctx)
{
    struct mount *mount = ctx;
    if (!mount->paused)
        return;
    mount->paused = false;
    start_reading(mount);
}

static void pause_reading(struct mount *mount)
{
    mount->paused = true;
    mount->backlog.paused_ns = uv_hrtime();
    mount->status.pauses++;
    mount_stop_reading(mount);
    agent_on_ready(mount->agent, mount_resume_reading, mount);
    interrupts_watch(mount);
}

void mount_hold_requests(struct mount *mount, bool hold)
{
    mount->resumable.held = hold;
    if (hold)
        mount_stop_reading(mount);
    else if (!mount->paused)
        start_reading(mount);
}

static void device_gone(struct mount *mount)
{
    bool tell = !mount->closing && !mount->told && mount->options.on_unmounted;
    mount->told = true;
    mount_sever(mount);
    if (tell)
        mount->options.on_unmounted(mount->options.ctx);
}

bool mount_has_unread(const struct mount *mount)
{
    return mount->undispatched ||
           poll(&(struct pollfd){.fd = mount->fd, .events = POLLIN}, 1, 0) != 0;
}

/* False: there was no request. */
static bool dispatch(struct mount *mount, const struct received *request)
{
    resume_take(mount, request);
    if (mount->severed || request->size == -EAGAIN)
        return false;
    if (request->size >= (ssize_t)sizeof(struct fuse_in_header)) {
        mount->now_ns = uv_hrtime();
        if (!backlog_takes(mount, (size_t)request->size))
            wire_dispatch(mount, (size_t)request->size);
    } else if (request->size != -EINTR && request->size != -ENOENT) { /* or it was interrupted */
        device_gone(mount);
    }
    return true;
}

/* Reads once on some queues, and returns the number of requests. */
static uint32_t take_round(struct mount *mount)
{
    struct received requests[QUEUES_MOST];
    const uint32_t results = queues_receive(mount, requests);
    uint32_t count = 0;
    for (uint32_t i = 0; i < results; i++) {
        mount->undispatched = results - i - 1;
        count += dispatch(mount, &requests[i]);
    }
    return count;
}

/* How many requests there were. */
static uint32_t drain(struct mount *mount)
{
    uint32_t count = 0;
    while (count < DRAIN_MOST && !mount->severed) {
        if (!agent_ready(mount->agent) && !mount->backlog.open) {
            pause_reading(mount);
            break;
        }
        const uint32_t taken = take_round(mount);
        if (!taken)
            break;
        count += taken;
    }
    awake_note(&mount->awake, count, mount->status.bytes_read + mount->status.bytes_written);
    if (mount->ending.settling)
        mount_settle(mount);
    return count;
}

static void look_again(uv_idle_t *idle);

/* After a request or an answer the next request is often microseconds away; looking for it is
 * cheaper than going to sleep and being woken. */
static void look_for_more(struct mount *mount)
{
    if (!mount->options.spin_us)
        return;
    mount->spin_until = mount->now_ns + mount->options.spin_us * UINT64_C(1000);
    if (!mount->spinning)
        mount->spinning = uv_idle_start(&mount->idle, look_again) == 0;
}

/* So is what the disk was asked for, though not quite as near. */
static bool worth_looking(const struct mount *mount)
{
    uint64_t late = env_uv_reads_in_flight(mount->env) ? SPIN_READ_US * UINT64_C(1000) : 0;
    return uv_hrtime() < mount->spin_until + late;
}

static void look_again(uv_idle_t *idle)
{
    struct mount *mount = idle->data;
    if (drain(mount) > 0) {
        mount->status.spins_won++;
        if (mount->spinning)
            look_for_more(mount);
    } else if (mount->spinning && !worth_looking(mount)) {
        uv_idle_stop(idle);
        mount->spinning = false;
    } else {
        sched_yield(); /* the program whose next request is awaited may need this very processor */
    }
}

void mount_answers(struct mount *mount)
{
    mount->now_ns = uv_hrtime();
    if (mount->polling)
        look_for_more(mount);
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct mount *mount = poll->data;
    (void)events;
    if (status < 0)
        mount->polling = false; /* libuv has stopped it */
    if (mount->spinning)
        mount->status.spins_won++;
    else
        mount->status.wakeups++;
    uint32_t count = drain(mount);
    if (mount->severed || mount->paused)
        return;
    if (status < 0)
        start_reading(mount);
    if (count)
        look_for_more(mount);
}

/* --- the conversation's beginning --- */

static void op_init(void *userdata, struct fuse_conn_info *conn)
{
    struct mount *mount = userdata;
    unsigned want = FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO | FUSE_CAP_NO_OPEN_SUPPORT |
                    FUSE_CAP_NO_OPENDIR_SUPPORT | FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_POSIX_ACL |
                    FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO |
                    FUSE_CAP_DONT_MASK;
    if (mount->options.shared)
        want = FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO | FUSE_CAP_PARALLEL_DIROPS |
               FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK | FUSE_CAP_AUTO_INVAL_DATA |
               FUSE_CAP_READDIRPLUS;
    else if (!mount->options.no_writeback)
        want |= FUSE_CAP_WRITEBACK_CACHE;
    if (mount->options.caches_links)
        want |= FUSE_CAP_CACHE_SYMLINKS;
    if (mount->options.editions) /* else the kernel does not say through which open file */
        want |= FUSE_CAP_ATOMIC_O_TRUNC;
    if (mount_hears_opens(mount) && !mount->options.read_only && agent_has_locks(mount->agent))
        want |= FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS;
    conn->want = conn->capable & want;
    conn->max_write = FS_IO_MAX;
    conn->max_read = FS_IO_MAX; /* libfuse wants it here and among the options of the mount */
    conn->max_background = BACKGROUND;
    conn->congestion_threshold = BACKGROUND / 4 * 3;
    conn->time_gran = 1;
}

/* Locks, flush and release are for shared mounts; in others the kernel's own locks are enough. */
const struct fuse_lowlevel_ops mount_ops = {
    .init = op_init,
    .lookup = op_lookup,
    .forget = op_forget,
    .forget_multi = op_forget_multi,
    .getattr = op_getattr,
    .setattr = op_setattr,
    .readlink = op_readlink,
    .mknod = op_mknod,
    .create = op_create,
    .mkdir = op_mkdir,
    .unlink = op_unlink,
    .rmdir = op_rmdir,
    .symlink = op_symlink,
    .rename = op_rename,
    .link = op_link,
    .read = op_read,
    .write = op_write,
    .fsync = op_fsync,
    .fsyncdir = op_fsync,
    .open = op_open,
    .opendir = op_opendir,
    .releasedir = op_releasedir,
    .readdir = op_readdir,
    .readdirplus = op_readdirplus,
    .statfs = op_statfs,
    .setxattr = op_setxattr,
    .getxattr = op_getxattr,
    .listxattr = op_listxattr,
    .removexattr = op_removexattr,
    .fallocate = op_fallocate,
    .lseek = op_lseek,
    .copy_file_range = op_copy,
    .getlk = op_getlk,
    .setlk = op_setlk,
    .flock = op_flock,
    .flush = op_flush,
    .release = op_release,
};

/* Asks the kernel for a number. A wish: without the right to it nothing happens. */
static void wish(const char *path, uint32_t number)
{
    char text[16];
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    int length = snprintf(text, sizeof text, "%u", number);
    ssize_t wrote = write(fd, text, (size_t)length);
    (void)wrote;
    close(fd);
}

/* Lets the kernel read further ahead than its 128 KiB. */
static void raise_readahead(struct mount *mount)
{
    char path[96];
    uint32_t kb = mount->options.readahead_kb ? mount->options.readahead_kb : READAHEAD_KB;
    snprintf(path, sizeof path, "/sys/class/bdi/%u:%u%s/read_ahead_kb", mount->major, mount->minor,
             mount->major ? "-fuseblk" : "");
    wish(path, kb);
}

/* Lets mounts made from now on have requests of `pages`, where the kernel's limit (from Linux 6.13
 * on) is lower. */
static void raise_pages(uint32_t pages)
{
    static const char path[] = "/proc/sys/fs/fuse/max_pages_limit";
    FILE *file = fopen(path, "re");
    uint32_t limit;
    if (!file)
        return;
    if (fscanf(file, "%u", &limit) == 1 && limit < pages)
        wish(path, pages);
    fclose(file);
}

/* --- mounting --- */

/* What libfuse said last: it explains itself only there. */
static char last_words[256];

static void listen_to_libfuse(enum fuse_log_level level, const char *format, va_list args)
{
    (void)level;
    vsnprintf(last_words, sizeof last_words, format, args);
    last_words[strcspn(last_words, "\n")] = 0;
}

/* Commas end an option. */
static void add_source(struct text *text, const char *source)
{
    text_add(text, "fsname=");
    for (; *source; source++)
        text_add(text, *source == ',' || *source == '\\' ? "\\%c" : "%c", *source);
}

static bool wants_syncfs(const struct mount_options *options)
{
    return options->flags && mount_option(options->flags, MOUNT_SYNCFS);
}

static bool is_flag(const char *word, size_t length, const char *flag)
{
    return length == strlen(flag) && strncmp(word, flag, length) == 0;
}

/* The kernel does not know the flags of mount.h. */
static void add_flags(struct text *text, const char *flags)
{
    for (const char *word = flags; word && *word; word += *word == ',') {
        const size_t length = strcspn(word, ",");
        if (is_flag(word, length, MOUNT_SYNCFS))
            text_add(text, ",blkdev,blksize=4096");
        else if (!is_flag(word, length, MOUNT_NOLOCK) && !is_flag(word, length, MOUNT_KEEPBINDS) &&
                 !is_flag(word, length, MOUNT_NOSNAPSHOT) && !is_flag(word, length, MOUNT_NOTIFY) &&
                 !is_flag(word, length, MOUNT_INO32))
            text_add(text, ",%.*s", (int)length, word);
        word += length;
    }
}

static struct fuse_session *new_session(const struct mount_options *options, struct mount *mount)
{
    struct text text = {0};
    bool root = geteuid() == 0;
    add_source(&text, options->fsname ? options->fsname : "pactfs");
    text_add(&text, ",subtype=pactfs,default_permissions,max_read=%u%s%s%s%s", FS_IO_MAX,
             options->shared ? ",noatime" : "", options->read_only ? ",ro" : "",
             options->allow_other ? ",allow_other" : "", root ? ",dev,suid" : "");
    add_flags(&text, options->flags);
    if (options->untrusted)
        text_add(&text, ",nosuid,nodev"); /* the last word counts */
    char *argv[] = {(char *)"pactfs", (char *)"-o", (char *)(uintptr_t)text_string(&text), NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, argv);
    struct fuse_session *session = fuse_session_new(&args, &mount_ops, sizeof mount_ops, mount);
    fuse_opt_free_args(&args);
    text_free(&text);
    return session;
}

/* fusermount3 says why only to a terminal, and libfuse not at all. */
static bool others_forbidden(void)
{
    char line[256];
    bool allowed = false;
    FILE *file = fopen("/etc/fuse.conf", "re");
    while (file && !allowed && fgets(line, sizeof line, file))
        allowed = strncmp(line + strspn(line, " \t"), "user_allow_other", 16) == 0;
    if (file)
        fclose(file);
    return geteuid() != 0 && !allowed;
}

static enum err mount_failed(struct store_error *error, const struct mount *mount)
{
    const char *dir = mount->dir;
    if (mount->options.allow_other && others_forbidden())
        return err_say(error, ERR_MOUNT,
                       "%.200s: a mount that is open to other users (--allow-other) needs the line "
                       "user_allow_other in /etc/fuse.conf. As root: echo user_allow_other >> "
                       "/etc/fuse.conf",
                       dir);
    return err_say(error, ERR_MOUNT, "%s: the mount failed: %s", dir,
                   last_words[0] ? last_words : strerror(errno));
}

static bool is_inherited(const struct mount_options *options)
{
    return options->keeping && options->keeping->device >= 0;
}

/* Lets one session mount and another, which reads and writes by wire.c, work on the same device. */
static enum err start_sessions(struct mount *mount, struct store_error *error)
{
    static const struct fuse_custom_io io = {.writev = wire_writev, .read = wire_read};
    last_words[0] = 0;
    fuse_set_log_func(listen_to_libfuse);
    if (mount->options.shared)
        raise_pages(shared_pages());
    mount->mounter = new_session(&mount->options, mount);
    mount->session = new_session(&mount->options, mount);
    if (!mount->mounter || !mount->session)
        return mount_failed(error, mount);
    const bool inherited = is_inherited(&mount->options);
    if (!inherited && fuse_session_mount(mount->mounter, mount->dir) != 0)
        return mount_failed(error, mount);
    const int device = inherited ? mount->options.keeping->device : fuse_session_fd(mount->mounter);
    int fd = fcntl(device, F_DUPFD_CLOEXEC, 3);
    if (fd < 0 || fcntl(fd, F_SETFL, O_RDWR | O_NONBLOCK) < 0 ||
        fuse_session_custom_io(mount->session, &io, fd) != 0) {
        if (fd >= 0)
            close(fd);
        enum err err = mount_failed(error, mount);
        fuse_session_unmount(mount->mounter);
        return err;
    }
    mount->fd = fd;
    if (!point_device(mount->dir, &mount->major, &mount->minor))
        mount->major = mount->minor = 0;
    return OK;
}

static enum err start_on_device(struct mount *mount, struct store_error *error)
{
    struct block_device device;
    if (!wants_syncfs(&mount->options) || is_inherited(&mount->options))
        return start_sessions(mount, error);
    enum err err = block_device_open(&device, error);
    if (err != OK)
        return err;
    mount->options.fsname = device.path;
    err = start_sessions(mount, error);
    mount->options.fsname = NULL;
    close(device.fd);
    return err;
}

static enum err start_replay(struct mount *mount, struct store_error *error)
{
    const int number = mount->options.feed ? replay_open(mount) : 0;
    return number ? err_say(error, err_from_errno(number),
                            "%.200s: there is no memory for the option notify: %s", mount->dir,
                            strerror(number))
                  : OK;
}

static enum err start_narrowing(struct mount *mount, struct store_error *error)
{
    const struct mount_options *options = &mount->options;
    if (!options->flags || !mount_option(options->flags, MOUNT_INO32))
        return OK;
    mount->narrow = narrow_open(options->keeping ? options->keeping->ledger : NULL);
    return mount->narrow ? OK
                         : err_say(error, ERR_NOMEM,
                                   "%.200s: there is no memory for the option ino32", mount->dir);
}

void mount_destroy_sessions(struct mount *mount)
{
    if (mount->session)
        fuse_session_destroy(mount->session);
    if (mount->mounter)
        fuse_session_destroy(mount->mounter);
    mount->session = mount->mounter = NULL;
}

/* The kernel's timeouts have stood still, and the leases behind them have not. */
static void woke(struct waking *waking)
{
    struct mount *mount = OWNER(waking, struct mount, waking);
    if (mount->options.shared && !mount->severed)
        mount_recall_all(mount);
}

static void start_handles(struct mount *mount)
{
    int problem = uv_poll_init(mount->loop, &mount->poll, mount->fd);
    if (problem == 0)
        problem = uv_idle_init(mount->loop, &mount->idle);
    if (problem == 0)
        problem = uv_timer_init(mount->loop, &mount->deadline);
    if (problem == 0)
        problem = uv_timer_init(mount->loop, &mount->interrupts);
    if (problem == 0)
        problem = uv_timer_init(mount->loop, &mount->job_fence.timer);
    INVARIANT(problem == 0);
    awake_open(&mount->awake, mount->loop);
    if (mount->options.shared)
        awake_watch(&mount->awake);
    mount->poll.data = mount->idle.data = mount->deadline.data = mount;
    mount->awake.timer.data = mount->interrupts.data = mount->job_fence.timer.data = mount;
    waking_watch(&mount->waking, mount->loop, woke);
    mount->waking.poll.data = mount;
    mount->handles = 7;
}

/* The kernel sends FUSE_INIT at once; with it answered, read-ahead can be set. */
static void greet(struct mount *mount)
{
    struct received init[QUEUES_MOST];
    const uint32_t count = queues_receive(mount, init);
    INVARIANT(count == 1);
    resume_take(mount, init);
    if (init->size >= (ssize_t)sizeof(struct fuse_in_header))
        wire_dispatch(mount, (size_t)init->size);
    if (mount->started && geteuid() == 0)
        raise_readahead(mount);
}

enum err mount_open(struct env *env, struct agent *agent, const struct mount_options *options,
                    struct mount **out, struct store_error *error)
{
    error->text[0] = 0;
    const bool inherited = is_inherited(options); /* then a look at `dir` would wait for us */
    enum err err =
        options->transacts || inherited ? OK : point_check(options->dir, options->hides, error);
    if (err != OK)
        return err;
    struct mount *mount = calloc(1, sizeof *mount);
    if (!mount)
        return ERR_NOMEM;
    mount->env = env;
    mount->loop = env_uv_loop(env);
    mount->agent = agent;
    mount->options = *options;
    mount->fd = -1;
    mount->top = FS_ROOT_INO;
    mount->dir = inherited ? strdup(options->dir) : realpath(options->dir, NULL);
    mount->options.dir = mount->dir;
    if (!mount->options.spin_us)
        mount->options.spin_us = SPIN_DEFAULT_US;
    else if (mount->options.spin_us == UINT32_MAX)
        mount->options.spin_us = 0;
    err = mount->dir ? start_replay(mount, error) : ERR_NOENT;
    err = err ? err : start_narrowing(mount, error);
    err = err ? err : start_on_device(mount, error);
    if (err != OK) {
        narrow_free(mount->narrow);
        replay_free(mount);
        mount_destroy_sessions(mount);
        free(mount->dir);
        free(mount);
        return err;
    }
    resume_begin(mount);
    mount->pool = pool_new(mount->resumable.ledger);
    mount->queues = queues_new();
    caches_init(mount);
    mount->ahead = options->shared ? ahead_new(mount) : NULL;
    mount->renewals = options->shared && options->renews ? renewals_new(mount) : NULL;
    start_handles(mount);
    if (inherited)
        resume_inherit(mount);
    else
        greet(mount);
    start_reading(mount);
    *out = mount;
    return OK;
}

void mount_rebound(struct mount *mount, const char *dir, const struct fs_attr *top)
{
    INVARIANT(dir[0] == '/' && top->ino != 0);
    free(mount->dir);
    mount->options.dir = mount->dir = allocated(strdup(dir));
    mount->top = top->ino;
    mount->root = *top;
    resume_note_root(mount);
}

/* --- asked about it --- */

void mount_status(const struct mount *mount, struct mount_status *out)
{
    *out = mount->status;
    out->in_flight = mount->calls;
    out->lost_histories = mount->stale.losses;
    out->buffers = pool_in_use(mount->pool);
    uint64_t now = uv_hrtime();
    for (const struct call *call = mount->live; call; call = call->live_next) {
        const struct fs_op *op = &call->request.op;
        bool locks = op->code == FS_LOCK && (op->flags & FS_LOCK_WAIT); /* another has it */
        out->awaits[call->request.waited.now]++;
        if (!locks && out->oldest_ns < now - call->since_ns)
            out->oldest_ns = now - call->since_ns;
    }
}

const char *mount_dir(const struct mount *mount)
{
    return mount->dir;
}
