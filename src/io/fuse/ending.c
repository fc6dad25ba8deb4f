/* SPDX-License-Identifier: MIT
 *
 * ending.c: the end of a mount.
 *
 * syncfs(2) makes the kernel send all that programs have written, but on FUSE it does not wait
 * until that has been taken; and whoever detaches the mount by force, or closes the device, loses
 * what is still on its way. So the end has steps:
 *
 *   sending   another thread calls syncfs, while the loop goes on answering
 *   arriving  what the kernel has sent waits in the device; it hands out at most BACKGROUND such
 *             requests at once, the next with the answer to one of them
 *   writing   all of it is here, and is under way
 *   leaving   another thread unmounts
 *
 * Law
 *   E1  When the device has nothing for us and fewer than BACKGROUND calls are under way, all that
 *       was sent before has arrived.
 *   E2  Writes that arrive later are not waited for: a program that writes on and on does not keep
 *       the mount.
 *   E3  A mount that is left only when nobody uses it (mount_leave) is whole until umount(2) has
 *       taken it away. The search for its users depends on the machine's other processes, so its
 *       duration does not count against the volume.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* ours is meant */
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"
#include "io/fuse/triggers.h"
#include "io/fuse/users.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"

#define SILENT_MOST_MS 10000u /* the kernel's writes may take longer, but not stand still */
#define CALLS_MOST_MS  2000u  /* what is under way when the kernel has let go */
#define TRIES          20u    /* to unmount what is in use by nobody who can be seen */
#define TRY_NS         50000000

static void try_free(struct mount *mount);

/* --- the device --- */

/* The descriptor becomes one on which nothing ever arrives and poll says POLLERR, as on a device
 * that was unmounted. */
static void replace_descriptor(int fd)
{
    int ends[2];
    if (fd < 0 || pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0)
        return;
    close(ends[0]);
    dup3(ends[1], fd, O_CLOEXEC);
    close(ends[1]);
}

static void calls_late(uv_timer_t *timer)
{
    struct mount *mount = timer->data;
    if (mount->calls && mount->options.give_up)
        mount->options.give_up(mount->options.ctx);
    interrupt_all_locks(mount);
}

/* Nobody waits for their answers any more. */
static void await_calls(struct mount *mount)
{
    if (mount->calls)
        uv_timer_start(&mount->deadline, calls_late, CALLS_MOST_MS, 0);
}

void mount_sever(struct mount *mount)
{
    if (mount->severed)
        return;
    mount->severed = true;
    mount_stop_reading(mount);
    if (mount->options.keeping)
        mount->options.keeping->severed(mount->options.keeping->ctx);
    replace_descriptor(mount->fd);
    replace_descriptor(fuse_session_fd(mount->mounter));
    agent_on_ready(mount->agent, NULL, NULL);
    backlog_drop(mount);
    replay_stop(mount);
    agent_forget_all(mount->agent);
    caches_sever(mount);
    await_calls(mount);
    try_free(mount);
}

static void free_calls(struct mount *mount)
{
    while (mount->free_calls) {
        struct call *call = mount->free_calls;
        mount->free_calls = call->next;
        request_free(&call->request);
        free(call);
    }
}

static void handle_closed(uv_handle_t *handle)
{
    struct mount *mount = handle->data;
    if (--mount->handles)
        return;
    void (*closed)(void *ctx, const struct mount_closed *how) = mount->closed;
    void *ctx = mount->closed_ctx;
    queues_free(mount->queues);
    fuse_session_unmount(mount->mounter); /* finds it unmounted; frees what it remembers */
    mount_destroy_sessions(mount);
    free_calls(mount);
    lock_users_free(mount);
    opened_free(mount);
    hash_free(&mount->executions);
    if (mount->current)
        shared_unref(&mount->current->shared);
    replay_free(mount);
    narrow_free(mount->narrow);
    kernel_free(&mount->cache);
    twins_free(&mount->order.twins);
    hash_free(&mount->overlay.former);
    ahead_free(mount->ahead);
    read_order_free(&mount->read_order);
    renewals_free(mount->renewals);
    pool_free(mount->pool);
    resume_free(mount);
    const struct mount_closed how = mount->how;
    free(mount->dir);
    free(mount);
    closed(ctx, &how);
}

static void try_free(struct mount *mount)
{
    if (!mount->closing || !mount->severed || mount->unmounting || mount->calls || mount->recalls ||
        mount->freeing)
        return;
    mount->freeing = true;
    uv_close((uv_handle_t *)&mount->poll, handle_closed);
    uv_close((uv_handle_t *)&mount->idle, handle_closed);
    uv_close((uv_handle_t *)&mount->deadline, handle_closed);
    uv_close((uv_handle_t *)&mount->interrupts, handle_closed);
    uv_close((uv_handle_t *)&mount->job_fence.timer, handle_closed);
    waking_close(&mount->waking, handle_closed);
    awake_close(&mount->awake, handle_closed);
}

/* --- taking it away, on another thread: the loop answers what this makes the kernel ask --- */

static bool is_ours(const struct mount *mount)
{
    uint32_t major, minor;
    return point_device(mount->dir, &major, &minor) && major == mount->major &&
           minor == mount->minor;
}

static bool look_for_users(struct mount *mount)
{
    char inside[MOUNT_PATH_MAX];
    struct users users;
    atomic_store(&mount->ending.search, SEARCH_RUNS);
    users_find(mount->major, mount->minor, &users);
    atomic_store(&mount->ending.search, SEARCH_ENDED);
    memcpy(mount->how.users, users.text, sizeof users.text);
    if (users.count || !is_ours(mount) || !point_inside(mount->dir, inside))
        return users.count > 0;
    snprintf(mount->how.users, sizeof mount->how.users, "something is mounted at %.800s", inside);
    users_make_legible(mount->how.users);
    return true;
}

/* Somebody may have detached it (umount -l): then those who use it lead there. */
static void send_written(const struct mount *mount)
{
    struct users users = {.way = ""};
    bool ours = is_ours(mount);
    if (!ours)
        users_find(mount->major, mount->minor, &users);
    const char *way = ours ? mount->dir : users.way;
    int fd = way[0] ? open(way, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    syncfs(fd);
    close(fd);
}

static bool keeps_binds(const struct mount *mount)
{
    return mount->options.flags && mount_option(mount->options.flags, MOUNT_KEEPBINDS);
}

/* From everywhere: what is mounted elsewhere too (mount --bind) would be dead there. */
static int unmount_plainly(const struct mount *mount)
{
    char other[MOUNT_PATH_MAX];
    int error = 0;
    while (!error && point_elsewhere(mount->dir, mount->major, mount->minor, other))
        error = keeps_binds(mount) ? EBUSY : point_unmount(other, false);
    return error || !is_ours(mount) ? error : point_unmount(mount->dir, false);
}

/* A program that ends may hold on to it for a moment, after others have seen it end. */
static int unmount_patiently(struct mount *mount)
{
    const struct timespec moment = {.tv_nsec = TRY_NS};
    int error = unmount_plainly(mount);
    for (unsigned i = 0; i < TRIES && error == EBUSY && !look_for_users(mount); i++) {
        nanosleep(&moment, NULL);
        triggers_remove(mount->major, mount->minor);
        error = unmount_plainly(mount);
    }
    return error;
}

static void detach(struct mount *mount)
{
    char other[MOUNT_PATH_MAX];
    while (!keeps_binds(mount) && point_elsewhere(mount->dir, mount->major, mount->minor, other) &&
           point_unmount(other, true) == 0)
        ;
    mount->work_error = is_ours(mount) ? point_unmount(mount->dir, true) : 0;
}

static struct mount *mount_of(struct env_wait *work)
{
    return OWNER(work, struct mount, work);
}

static void send_all(void *ctx)
{
    struct mount *mount = ctx;
    if (mount->ending.polite && look_for_users(mount)) {
        mount->work_error = EBUSY;
        return;
    }
    /* One that is shared may be out of reach: it is asked only when there is something to write. */
    mount->work_error = mount->options.shared ? unmount_patiently(mount) : EAGAIN;
    if (mount->work_error == EAGAIN || (mount->work_error == EBUSY && !mount->ending.polite)) {
        send_written(mount);
        mount->work_error = EAGAIN;
    }
}

static void leave(void *ctx)
{
    struct mount *mount = ctx;
    mount->work_error = unmount_patiently(mount);
    if (mount->ending.polite || mount->work_error != EBUSY)
        return;
    mount->how.was_busy = true;
    detach(mount);
}

static void send_work(struct env_wait *work)
{
    replay_await_stop(mount_of(work));
    process_call_without_files(send_all, mount_of(work));
}

static void leave_work(struct env_wait *work)
{
    process_call_without_files(leave, mount_of(work));
}

/* --- its steps, on the loop --- */

static void run(struct mount *mount, void (*work)(struct env_wait *work),
                void (*done)(struct env_wait *work))
{
    mount->work.run = work;
    mount->work.done = done;
    env_uv_wait(mount->env, &mount->work);
}

/* E3. */
static void refuse(struct mount *mount)
{
    struct mount_closed how = mount->how;
    how.refused = true;
    mount->closing = false;
    mount->how = (struct mount_closed){.pages_lost = how.pages_lost};
    mount_notify(mount);
    mount->closed(mount->closed_ctx, &how);
}

static void say(struct mount *mount)
{
    char line[MOUNT_USERS_TEXT + 512];
    if (mount->how.was_busy)
        snprintf(line, sizeof line, "%.400s was in use, and is detached: %s", mount->dir,
                 mount->how.users[0] ? mount->how.users : "its users cannot be determined");
    else if (mount->work_error)
        snprintf(line, sizeof line, "%.400s could not be unmounted: %s", mount->dir,
                 strerror(mount->work_error));
    else
        return;
    mount->env->ops->log(mount->env, line);
}

static void left(struct env_wait *work)
{
    struct mount *mount = mount_of(work);
    mount->unmounting = false;
    uv_timer_stop(&mount->deadline);
    if (mount->work_error && mount->ending.polite && !mount->severed) {
        refuse(mount);
        return;
    }
    say(mount);
    mount_sever(mount);
    await_calls(mount); /* should it have been severed before */
    try_free(mount);
}

/* E1. */
static bool has_arrived(const struct mount *mount)
{
    return mount->calls < BACKGROUND && !mount->backlog.open && !mount_has_unread(mount);
}

void mount_settle(struct mount *mount)
{
    if (mount->severed)
        mount->ending.settling = SETTLING_WRITES;
    else if (mount->ending.settling == SETTLING_ARRIVALS && has_arrived(mount)) {
        mount->ending.settling = SETTLING_WRITES;
        mount->ending.turn = !mount->ending.turn; /* E2 */
    }
    if (mount->ending.settling != SETTLING_WRITES ||
        (mount->ending.writes[!mount->ending.turn] && !mount->severed))
        return;
    mount->ending.settling = SETTLING_NOT;
    run(mount, leave_work, left);
}

static void sent(struct env_wait *work)
{
    struct mount *mount = mount_of(work);
    if (mount->work_error != EAGAIN) {
        left(work);
        return;
    }
    mount->ending.settling = SETTLING_ARRIVALS;
    mount_settle(mount);
}

static void restart_timeout(struct mount *mount)
{
    mount->ending.seen = mount->ending.done;
    mount->ending.until = uv_now(mount->loop) + MOUNT_CLOSE_MS - SILENT_MOST_MS;
}

/* Has the other thread searched for users since the last call? */
static bool has_searched(struct ending *ending)
{
    enum user_search found = SEARCH_ENDED;
    atomic_compare_exchange_strong(&ending->search, &found, SEARCH_NONE);
    return found != SEARCH_NONE;
}

/* Whoever waits for an answer gets an error then, that thread too. */
static void late(uv_timer_t *timer)
{
    struct mount *mount = timer->data;
    if (mount->ending.polite && has_searched(&mount->ending)) { /* E3 */
        restart_timeout(mount);
        return;
    }
    if (mount->ending.done != mount->ending.seen && uv_now(mount->loop) < mount->ending.until) {
        mount->ending.seen = mount->ending.done;
        return;
    }
    uv_timer_stop(timer);
    mount->how.timed_out = true;
    if (is_ours(mount))
        umount2(mount->dir, UMOUNT_NOFOLLOW | MNT_DETACH | MNT_FORCE);
    mount_sever(mount);
    if (mount->ending.settling)
        mount_settle(mount);
}

static void close_mount(struct mount *mount, bool polite)
{
    INVARIANT(!mount->closing);
    mount->closing = true;
    mount->ending.polite = polite;
    if (mount->severed) {
        try_free(mount);
        return;
    }
    mount->unmounting = true;
    replay_stop(mount);
    restart_timeout(mount);
    uv_timer_start(&mount->deadline, late, SILENT_MOST_MS, SILENT_MOST_MS);
    run(mount, send_work, sent);
}

void mount_close(struct mount *mount, void (*done)(void *ctx, const struct mount_closed *how),
                 void *ctx)
{
    mount->closed = done;
    mount->closed_ctx = ctx;
    close_mount(mount, false);
}

void mount_leave(struct mount *mount, void (*done)(void *ctx, const struct mount_closed *how),
                 void *ctx)
{
    mount->closed = done;
    mount->closed_ctx = ctx;
    close_mount(mount, true);
}

void mount_ended_call(struct mount *mount)
{
    if (mount->ending.settling)
        mount_settle(mount);
    try_free(mount);
}

void mount_refusal(const char *dir, const struct mount_closed *how, char text[MOUNT_REFUSAL_MAX])
{
    if (!how->users[0] && geteuid() != 0 && access("/etc/mtab", F_OK) != 0) {
        snprintf(text, MOUNT_REFUSAL_MAX,
                 "%.900s cannot be unmounted, because fusermount3 needs /etc/mtab. As root: "
                 "ln -s /proc/self/mounts /etc/mtab",
                 dir);
        users_make_legible(text);
        return;
    }
    snprintf(text, MOUNT_REFUSAL_MAX,
             "%.900s is in use%s%s. Stop those programs; or unmount it with --force, and they "
             "get errors. Their writes reach the volume, unless it publishes only at close.",
             dir,
             how->users[0] ? ": "
                           : ", by programs that this user cannot see (as root: fuser -vm DIR)",
             how->users);
    users_make_legible(text);
}
