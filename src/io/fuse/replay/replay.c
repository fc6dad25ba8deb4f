/* SPDX-License-Identifier: MIT
 *
 * replay.c: see replay.h. It takes one event at a time from the feed or from a rescan, and gives
 * the steps of its plan to the replayer.
 *
 * Invariants
 *   RY1  The replayer gets no job but GREET until the gate has recognised it by that. A mount that
 *        cannot see its process ID therefore replays nothing.
 *   RY2  `memory` has a position that is no later than the event under way. So the next process
 *        may replay an event twice, but skips none.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/client/snapshots.h"
#include "io/fuse/handles.h"
#include "io/fuse/replay/private.h"

#define MS          UINT64_C(1000000)
#define RETRY_NS    (1000 * MS)
#define STOP_TRIES  600u
#define STOP_TRY_US 5000u
#define TURN_EVENTS 256u /* that need no replay, before the loop does something else */

struct replay_channel {
    uv_poll_t poll; /* first */
    int fd;
};

static void later(struct replay *replay, uint64_t after_ns)
{
    replay->mount->env->ops->timer_start(replay->mount->env, &replay->timer, after_ns);
}

const char *mount_notify_problem(const struct mount *mount)
{
    switch (mount->replay->complained) {
    case ESRCH:
        return "the mount's process cannot recognise its replayer's requests";
    case EROFS:
        return "the file system has been remounted read-only";
    case ENOBUFS:
        return "the volume has too many watchers";
    default:
        return strerror(mount->replay->complained);
    }
}

void replay_complain(struct replay *replay, int error)
{
    char line[MOUNT_PATH_MAX];
    if (replay->complained == error)
        return;
    replay->complained = error;
    snprintf(line, sizeof line, "other machines' changes raise no inotify events in %.900s: %s",
             replay->mount->dir, mount_notify_problem(replay->mount));
    replay->mount->env->ops->log(replay->mount->env, line);
}

/* --- the replayer --- */

static void free_channel(uv_handle_t *handle)
{
    free(handle);
}

/* The step stays on the stack for the next replayer. */
static void disconnect(struct replay *replay)
{
    if (replay->channel) {
        uv_close((uv_handle_t *)&replay->channel->poll, free_channel);
        close(replay->channel->fd);
    }
    if (replay->plan.count && replay->plan.steps[replay->plan.count - 1].call == REPLAY_GREET)
        replay->plan.count--;
    replay->channel = NULL;
    replay->sitting = (struct sitting){0};
    replay->aside = (struct aside){0};
}

static void send_job(struct replay *replay, const struct replay_job *job)
{
    if (send(replay->channel->fd, job, sizeof *job, MSG_NOSIGNAL) < 0)
        shutdown(replay->channel->fd, SHUT_RDWR);
}

/* RY1 */
static void greet(struct replay *replay)
{
    struct replay_job job;
    gate_identify(replay);
    INVARIANT(replay->plan.count < PLAN_STEPS);
    replay->plan.steps[replay->plan.count++] = (struct step){.call = REPLAY_GREET};
    plan_job(replay, &job);
    send_job(replay, &job);
}

static void give_up(struct replay *replay, int error)
{
    disconnect(replay);
    replay->state = REPLAY_STARTING;
    if (error)
        replay_complain(replay, error);
    later(replay, error ? RETRY_NS : 0);
}

static void take_result(struct replay *replay, const struct replay_result *result)
{
    if (!replay->sitting.step) {
        greet(replay);
    } else if (replay->state == REPLAY_STARTING && !replay->sitting.greeted) {
        give_up(replay, result->unreached ? ENOENT : ESRCH);
    } else {
        replay->state = REPLAY_RUNS;
        plan_result(replay, result);
        replay_advance(replay);
    }
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct replay *replay = poll->data;
    struct replay_result result;
    (void)events;
    const ssize_t got = recv(replay->channel->fd, &result, sizeof result, MSG_DONTWAIT);
    if (got == (ssize_t)sizeof result && status == 0)
        take_result(replay, &result);
    else if (got >= 0 || errno != EAGAIN || status != 0)
        give_up(replay, replay->state == REPLAY_RUNS ? 0 : EPIPE);
}

static void start_replayer(struct replay *replay)
{
    const struct mount *mount = replay->mount;
    struct entrance entrance = {.major = mount->major, .minor = mount->minor};
    int fd = -1;
    snprintf(entrance.path, sizeof entrance.path, "%s", mount->dir);
    const int error = replayer_start(replay->lock, &entrance, &fd);
    if (error) {
        give_up(replay, error);
        return;
    }
    replay->channel = zalloc(sizeof *replay->channel);
    replay->channel->fd = fd;
    int problem = uv_poll_init(mount->loop, &replay->channel->poll, fd);
    replay->channel->poll.data = replay;
    if (problem == 0)
        problem = uv_poll_start(&replay->channel->poll, UV_READABLE, readable);
    INVARIANT(problem == 0);
}

/* --- the feed --- */

static void feed_ready(void *ctx)
{
    replay_advance(ctx);
}

static void start_watcher(struct replay *replay)
{
    const struct watcher_options options = {.dir = replay->mount->top,
                                            .cred.checked = true,
                                            .position = replay->memory->position,
                                            .ready = feed_ready,
                                            .ctx = replay};
    replay->watcher = watcher_new(replay->mount->options.feed, &options);
}

/* Programs may have looked before the primary's first answer. */
static void note_position(struct replay *replay)
{
    const struct feed_position position = watcher_position(replay->watcher);
    if (!replay->memory->position.epoch && position.epoch && shadow_next(replay->shadow, NULL) &&
        replay_wall_ns(replay) - replay->began_ns > RETRY_NS)
        rescan_want(replay, 0, replay->began_ns);
    replay->memory->position = position; /* RY2 */
}

/* False: there is none now. */
static bool next_from_feed(struct replay *replay, struct event *event)
{
    if (!replay->watcher)
        return false;
    const bool found = watcher_next(replay->watcher, event);
    const enum err state = watcher_state(replay->watcher);
    if (found && event->kind == EVENT_RESCAN && event->is_dir)
        rescan_want(replay, 0, event->time_ns ? event->time_ns : replay->began_ns);
    note_position(replay);
    if (found || state == OK || state == ERR_AGAIN)
        return found;
    watcher_free(replay->watcher);
    replay->watcher = NULL;
    replay_complain(replay, err_errno(state));
    later(replay, RETRY_NS);
    return false;
}

/* False: there is none now. */
static bool begin_event(struct replay *replay)
{
    struct event event;
    if (arrivals_next(replay, &event)) {
        replay_plan(replay, &event);
        return true;
    }
    enum rescan_state rescan = rescan_next(replay, false, &event);
    if (rescan == RESCAN_IDLE && next_from_feed(replay, &event)) {
        if (event.kind != EVENT_RESCAN || !event.is_dir)
            replay_plan(replay, &event);
        return true;
    }
    if (rescan == RESCAN_IDLE)
        rescan = rescan_next(replay, true, &event);
    if (rescan == RESCAN_EVENT)
        replay_plan(replay, &event);
    return rescan == RESCAN_EVENT;
}

void replay_advance(struct replay *replay)
{
    struct replay_job job;
    if (replay->state != REPLAY_RUNS || replay->sitting.step)
        return;
    for (uint32_t i = 0; i < TURN_EVENTS; i++) {
        if (plan_job(replay, &job)) {
            send_job(replay, &job);
            return;
        }
        if (!begin_event(replay))
            return;
    }
    later(replay, 0);
}

static void due(struct env_timer *timer)
{
    struct replay *replay = OWNER(timer, struct replay, timer);
    INVARIANT(replay->state != REPLAY_STOPPED);
    if (!replay->watcher)
        start_watcher(replay);
    if (!replay->channel)
        start_replayer(replay);
    replay_advance(replay);
}

/* --- for the mount --- */

void mount_notify(struct mount *mount)
{
    struct replay *replay = mount->replay;
    if (!replay || mount->severed || replay->state != REPLAY_STOPPED)
        return;
    replay->state = REPLAY_STARTING;
    if (!replay->plan.count)
        plan_restore(replay);
    if (replay->memory->rescan_since_ns)
        rescan_want(replay, 0, replay->memory->rescan_since_ns);
    arrivals_schedule(replay); /* an earlier process may have left some */
    due(&replay->timer);
}

enum err mount_notify_state(const struct mount *mount)
{
    const struct replay *replay = mount->replay;
    if (!replay || (replay->state == REPLAY_RUNS && replay->memory->position.epoch))
        return OK;
    return replay->complained ? err_from_errno(replay->complained) : ERR_AGAIN;
}

void replay_lose_history(struct mount *mount)
{
    struct replay *replay = mount->replay;
    if (!replay)
        return;
    rescan_restart(replay);
    if (replay->state == REPLAY_RUNS)
        later(replay, 0);
}

void replay_shown(struct mount *mount, uint64_t dir, struct bytes name, const struct fs_attr *attr,
                  bool cached)
{
    struct replay *replay = mount->replay;
    const bool is_list =
        name.len == strlen(SNAPSHOTS_NAME) && memcmp(name.data, SNAPSHOTS_NAME, name.len) == 0;
    if (!replay || !attr->ino || (is_list && attr->ino >> SNAPSHOTS_SHIFT))
        return;
    struct shadow_name *entry = shadow_add(replay->shadow, dir, name);
    if (entry->shown != attr->ino)
        entry->shown_ns = replay_wall_ns(replay);
    if (cached)
        entry->cached = attr->ino;
    if (attr->nlink) /* a plain listing has no attributes */
        entry->generation = handle_generation(attr);
    shadow_show(replay->shadow, entry, attr->ino, S_ISDIR(attr->mode));
}

void replay_missing(struct mount *mount, uint64_t dir, struct bytes name)
{
    struct replay *replay = mount->replay;
    if (replay && arrivals_disturb(replay, dir, name) && replay->state == REPLAY_RUNS)
        later(replay, 0);
}

/* A mount without one ends with its process. */
static struct ledger *ledger_of(const struct mount *mount)
{
    return mount->options.keeping ? mount->options.keeping->ledger : NULL;
}

static int open_file(const struct mount *mount, off_t *offset)
{
    struct ledger *ledger = ledger_of(mount);
    *offset = ledger ? (off_t)LEDGER_REPLAY_AT : 0;
    if (ledger) {
        ledger_require_replay(ledger);
        return ledger_descriptor(ledger);
    }
    const int fd = memfd_create("pactfs-shadow", MFD_CLOEXEC);
    if (fd < 0 || ftruncate(fd, SHADOW_BYTES) == 0)
        return fd;
    close(fd);
    return -1;
}

int replay_open(struct mount *mount)
{
    off_t offset;
    const int fd = open_file(mount, &offset);
    struct shadow *shadow = fd < 0 ? NULL : shadow_open(fd, offset, mount->agent);
    if (!shadow)
        return errno;
    struct replay *replay = mount->replay = zalloc(sizeof *replay);
    replay->mount = mount;
    replay->shadow = shadow;
    replay->memory = shadow_memory(shadow);
    replay->lock = fd;
    replay->timer.fire = due;
    replay->began_ns = replay_wall_ns(replay);
    while (!replay->memory->secret[0])
        (void)!getrandom(replay->memory->secret, sizeof replay->memory->secret, 0);
    gate_identify(replay); /* RG2 of gate.c */
    return 0;
}

void replay_stop(struct mount *mount)
{
    struct replay *replay = mount->replay;
    if (!replay)
        return;
    replay->state = REPLAY_STOPPED;
    disconnect(replay);
    mount->env->ops->timer_stop(mount->env, &replay->timer);
    watcher_free(replay->watcher);
    replay->watcher = NULL;
    gate_identify(replay);
    if (replay->replayer > 0) /* it may be waiting for an unreachable volume */
        kill(replay->replayer, SIGKILL);
}

void replay_await_stop(const struct mount *mount)
{
    for (uint32_t i = 0; mount->replay && i < STOP_TRIES && replayer_find(mount->replay->lock); i++)
        usleep(STOP_TRY_US);
}

void replay_free(struct mount *mount)
{
    struct replay *replay = mount->replay;
    if (!replay)
        return;
    INVARIANT(replay->state == REPLAY_STOPPED);
    rescan_free(replay);
    hash_free(&replay->scans);
    shadow_close(replay->shadow);
    if (!ledger_of(mount))
        close(replay->lock);
    free(replay);
    mount->replay = NULL;
}
