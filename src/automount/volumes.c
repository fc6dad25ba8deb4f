/* SPDX-License-Identifier: MIT
 *
 * volumes.c: the life of a mount in the name space, in a thread of its own: it starts the mount's
 * process and waits for its end. A volume that nobody uses any more is unmounted.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "automount/space.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/os/mount_place.h"

#define LOOK_MS   10000  /* between two looks at what a mount does */
#define IDLE_MS   600000 /* a mount that did nothing for so long is taken away */
#define BOOT_MS   5000u  /* before a volume that has to be mounted is tried again; */
#define BOOT_MOST 12u    /* after each failure so much later, up to so many times that */
#define SETTLE_MS 200u   /* after a change of the mount table: an unmount removes triggers first */
#define COVER_MS  60000u /* between two tries to put a missing trigger, at most */
#define STATUS_MS 2000
#define STACK     (1u << 20)
#define PIN_LEAST 1024 /* low descriptors are for what is handed to other processes */

/* Its directory, under the names that are mounted nowhere if there are such. */
static int open_dir(const struct space_node *node, int tree)
{
    char path[HOME_PATH_MAX];
    struct statx found;
    space_path(node, PLACE_MOUNT, path);
    const char *name = tree < 0 ? path : path + strlen(node->cell->space->dir) + 1;
    int low = openat(tree, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    bool is_it = low >= 0 &&
                 statx(low, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &found) == 0 &&
                 found.stx_ino == node->ino;
    int fd = is_it ? fcntl(low, F_DUPFD_CLOEXEC, PIN_LEAST) : -1;
    if (is_it && fd < 0) /* the limit of open files is lower */
        return low;
    if (low >= 0)
        close(low);
    return fd;
}

bool space_pin(struct space_node *node)
{
    struct space *space = node->cell->space;
    pthread_mutex_lock(&space->lock);
    bool pinned = node->pin >= 0 || space->ending;
    int tree = pinned || space->tree < 0 ? -1 : fcntl(space->tree, F_DUPFD_CLOEXEC, 0);
    pthread_mutex_unlock(&space->lock);
    if (pinned)
        return true;
    int fd = open_dir(node, tree);
    pinned = fd >= 0;
    if (tree >= 0)
        close(tree);
    pthread_mutex_lock(&space->lock);
    if (node->pin < 0 && !space->ending && node->standing != NODE_RETIRED) {
        node->pin = fd;
        fd = -1;
    }
    pthread_mutex_unlock(&space->lock);
    if (fd >= 0)
        close(fd);
    return pinned;
}

bool space_failed(const struct space_node *node)
{
    return node->failed_ms && monotonic_ms() - node->failed_ms < SPACE_AGAIN_MS;
}

void space_wake(const struct space_node *node)
{
    if (node->wake >= 0)
        eventfd_write(node->wake, 1);
}

/* What programs did on the mount so far; UINT64_MAX: it does not say. */
static uint64_t deeds(const struct space_node *volume, const struct mount_entry *entry)
{
    static const char *const counts[] = {"requests", "answered_here", "bytes_read",
                                         "bytes_written"};
    struct client client;
    uint64_t sum = UINT64_MAX;
    if (!mounts_open(volume->cell->home, entry, &client))
        return sum;
    json_t *status = client_ask(&client, "status", STATUS_MS);
    if (answer_ok(status)) {
        sum = 0;
        for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
            sum += answer_number(status, counts[i]);
    }
    json_decref(status);
    client_close(&client);
    return sum;
}

/* What a mount's thread knows. Times are 0 when nothing is due. */
struct attendant {
    struct space_node *node;
    struct mount_entry entry;
    uint64_t deeds, idle_since_ms, look_ms;
    uint64_t cover_ms, cover_pause_ms;
    uint64_t detach_ms;
    bool is_retired, has_inner;
};

/* Refused while programs use it, unless `force`. Whoever comes meanwhile waits. */
static void leave(struct attendant *a, bool force)
{
    struct space *space = a->node->cell->space;
    pthread_mutex_lock(&space->lock);
    a->node->state = SPACE_LEAVING;
    pthread_mutex_unlock(&space->lock);
    json_t *answer = mounts_stop(a->node->cell->home, &a->entry, force);
    if (!answer_ok(answer)) {
        pthread_mutex_lock(&space->lock);
        a->node->state = SPACE_MOUNTED;
        space_answer(space);
        pthread_mutex_unlock(&space->lock);
    }
    json_decref(answer);
}

static void look(struct attendant *a)
{
    struct space *space = a->node->cell->space;
    const uint64_t sum = deeds(a->node, &a->entry), now = monotonic_ms();
    a->look_ms = now + LOOK_MS;
    if (sum != a->deeds) {
        a->deeds = sum;
        a->idle_since_ms = now;
    }
    pthread_mutex_lock(&space->lock);
    const bool is_over =
        now - a->idle_since_ms >= IDLE_MS && !a->node->boot && !space_is_inner(a->node);
    pthread_mutex_unlock(&space->lock);
    if (is_over && !a->is_retired)
        leave(a, false);
}

static void cover(struct attendant *a)
{
    const uint64_t pause = a->cover_pause_ms ? 2 * a->cover_pause_ms : SETTLE_MS;
    a->cover_pause_ms = space_cover(a->node) ? 0 : pause < COVER_MS ? pause : COVER_MS;
    a->cover_ms = a->cover_pause_ms ? monotonic_ms() + a->cover_pause_ms : 0;
}

/* N4: the kernel detaches the mount when it next looks at the name. */
static void detach(struct attendant *a)
{
    struct mount_place place;
    a->detach_ms = 0;
    if (mount_place_open(a->entry.dir, &place) == 0)
        close(place.fd);
}

static bool has_inner(const struct space_node *node)
{
    for (uint32_t i = 0; i < node->cell->count; i++)
        if (node->cell->nodes[i]->outer == node)
            return true;
    return false;
}

/* Does what space_wake has announced. */
static void follow_node(struct attendant *a)
{
    struct space_node *node = a->node;
    struct space *space = node->cell->space;
    eventfd_t count;
    eventfd_read(node->wake, &count);
    pthread_mutex_lock(&space->lock);
    const uint64_t due = node->grafts_due;
    const bool retired = node->standing == NODE_RETIRED, grafts = due > node->grafts_done;
    a->has_inner = !retired && has_inner(node);
    pthread_mutex_unlock(&space->lock);
    if (retired && !a->is_retired)
        a->detach_ms = monotonic_ms() + SPACE_CACHE_MS + SETTLE_MS;
    a->is_retired = retired;
    const int error = grafts && !retired ? space_graft(node) : 0;
    a->cover_pause_ms = 0;
    if (a->has_inner)
        cover(a);
    pthread_mutex_lock(&space->lock);
    node->grafts_done = due;
    if (grafts)
        node->shown_ms = monotonic_ms();
    if (error) {
        node->failed_ms = monotonic_ms();
        space_note_trouble(node, strerror(error));
    }
    space_answer(space);
    pthread_mutex_unlock(&space->lock);
}

static int pause_of(const struct attendant *a)
{
    const uint64_t now = monotonic_ms();
    uint64_t next = a->look_ms;
    next = a->cover_ms && a->cover_ms < next ? a->cover_ms : next;
    next = a->detach_ms && a->detach_ms < next ? a->detach_ms : next;
    return next > now ? (int)(next - now) : 0;
}

static void do_what_is_due(struct attendant *a)
{
    const uint64_t now = monotonic_ms();
    if (a->cover_ms && now >= a->cover_ms)
        cover(a);
    if (a->detach_ms && now >= a->detach_ms)
        detach(a);
    if (now >= a->look_ms)
        look(a);
}

/* Until its process has ended. After a restart that is no child. */
static void attend(struct attendant *a)
{
    enum { PROCESS, END, WAKE, TABLE, EVENTS };
    const pid_t pid = (pid_t)a->entry.pid;
    const int table = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
    struct pollfd on[EVENTS] = {[PROCESS] = {(int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0},
                                [END] = {a->node->cell->space->end[0], POLLIN, 0},
                                [WAKE] = {a->node->wake, POLLIN, 0},
                                [TABLE] = {-1, POLLPRI, 0}};
    while (waitpid(pid, NULL, WNOHANG) == 0 || (on[PROCESS].fd >= 0 && !on[PROCESS].revents)) {
        on[TABLE].fd = a->has_inner ? table : -1;
        poll(on, EVENTS, pause_of(a));
        if (on[PROCESS].revents)
            continue;
        if (on[END].revents) {
            on[END].fd = -1;
            leave(a, true);
            continue;
        }
        if (on[WAKE].revents)
            follow_node(a);
        if (on[TABLE].revents && !a->cover_ms)
            a->cover_ms = monotonic_ms() + SETTLE_MS;
        do_what_is_due(a);
    }
    if (on[PROCESS].fd >= 0)
        close(on[PROCESS].fd);
    if (table >= 0)
        close(table);
}

/* False: the mount has ended with its process. */
static bool follow_restart(const char *home, struct mount_entry *entry)
{
    const long ended = entry->pid;
    entry->pid = mounts_process(home, entry->id);
    if (entry->pid == ended) /* the next one has not written the entry yet */
        sleep(1);
    return entry->pid != 0;
}

/* The kernel forgets the name of a predecessor after SPACE_CACHE_MS. */
static bool await_pin(struct space_node *node)
{
    const uint64_t until = monotonic_ms() + 2 * (uint64_t)SPACE_CACHE_MS;
    while (!space_pin(node)) {
        if (monotonic_ms() >= until)
            return false;
        poll(NULL, 0, 50);
    }
    return true;
}

/* The answer of the mount's process; NULL: there was none. */
static json_t *start_mount(struct attendant *a)
{
    struct space *space = a->node->cell->space;
    struct mount_place place;
    pid_t pid = 0;
    pthread_mutex_lock(&space->lock);
    const struct volume_id volume = a->node->volume;
    pthread_mutex_unlock(&space->lock);
    if (!await_pin(a->node))
        return json_refusal(ERR_MOUNT, "its directory cannot be opened");
    const struct mount_start start = {.home = a->node->cell->home,
                                      .volume = volume.name,
                                      .uuid = volume.uuid[0] ? volume.uuid : NULL,
                                      .dir = a->entry.dir,
                                      .flags = space->flags,
                                      .allow_other = space->allow_other};
    json_t *answer = mounts_start(&start, &pid);
    a->entry.pid = pid;
    snprintf(a->entry.id, sizeof a->entry.id, "%s", answer_text(answer, "id"));
    if (answer_ok(answer) && mount_place_open(a->entry.dir, &place) == 0) {
        a->node->device = place.device;
        close(place.fd);
    }
    return answer;
}

/* False: it is not mounted. Programs enter only when its triggers are in place. */
static bool begin(struct attendant *a)
{
    struct space_node *node = a->node;
    struct space *space = node->cell->space;
    json_auto_t *answer = start_mount(a);
    const bool mounted = answer_ok(answer);
    if (mounted && !node->outer)
        space_cover(node);
    pthread_mutex_lock(&space->lock);
    space_note_trouble(node, mounted  ? NULL
                             : answer ? answer_text(answer, "error")
                                      : "its process exited, or timed out");
    memcpy(node->mount, a->entry.id, sizeof node->mount);
    node->state = mounted ? SPACE_MOUNTED : SPACE_LEAVING;
    node->failed_ms = mounted ? 0 : monotonic_ms();
    node->failures = mounted ? 0 : node->failures + (node->failures < BOOT_MOST);
    node->wanted_ms = 0;
    node->shown_ms = monotonic_ms();
    node->grafts_due += mounted && node->covered;
    if (node->cell->deferred)
        space_arrange(node->cell);
    space_mount_due(space);
    space_answer(space);
    pthread_mutex_unlock(&space->lock);
    return mounted;
}

/* They have gone with its mount. */
static void forget_triggers(const struct space_node *node)
{
    for (uint32_t i = 0; i < node->cell->count; i++)
        for (const struct space_node *up = node->cell->nodes[i]->outer; up; up = up->outer)
            if (up == node)
                node->cell->nodes[i]->covered = node->cell->nodes[i]->follows = false;
}

static void *live(void *ctx)
{
    struct space_node *node = ctx;
    struct space *space = node->cell->space;
    const char *home = node->cell->home;
    struct attendant a = {.node = node,
                          .entry.runs = true,
                          .deeds = UINT64_MAX,
                          .idle_since_ms = monotonic_ms(),
                          .look_ms = monotonic_ms() + LOOK_MS};
    space_path(node, PLACE_MOUNT, a.entry.dir);
    memcpy(a.entry.id, node->mount, sizeof a.entry.id);
    if (node->mount[0] ? follow_restart(home, &a.entry) : begin(&a)) {
        do
            attend(&a);
        while (follow_restart(home, &a.entry));
        if (!a.is_retired)
            mount_clear_stale(a.entry.dir); /* it may have been killed */
        if (node->outer)
            space_ungraft(node);
    }
    pthread_mutex_lock(&space->lock);
    forget_triggers(node);
    close(node->wake);
    node->wake = -1;
    node->mount[0] = '\0';
    node->state = SPACE_IDLE;
    node->boot_ms = monotonic_ms() + BOOT_MS * (node->failures ? node->failures : 1);
    space->threads--;
    space_answer(space);
    pthread_mutex_unlock(&space->lock);
    return NULL;
}

void space_mount(struct space_node *node)
{
    struct space *space = node->cell->space;
    pthread_t thread;
    pthread_attr_t how;
    pthread_attr_init(&how);
    pthread_attr_setstacksize(&how, STACK);
    pthread_attr_setdetachstate(&how, PTHREAD_CREATE_DETACHED);
    node->follows = false;
    node->wake = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
    if (node->wake >= 0 && pthread_create(&thread, &how, live, node) == 0) {
        node->state = node->mount[0] ? SPACE_MOUNTED : SPACE_STARTING;
        space->threads++;
    } else {
        if (node->wake >= 0)
            close(node->wake);
        node->wake = -1;
        node->failed_ms = monotonic_ms();
    }
    pthread_attr_destroy(&how);
}

static bool is_due(const struct space_node *node, uint64_t now)
{
    return node->standing == NODE_CURRENT && node->state == SPACE_IDLE &&
           (node->follows || (node->boot && now >= node->boot_ms && !node->cell->silent));
}

void space_mount_due(struct space *space)
{
    const uint64_t now = monotonic_ms();
    for (uint32_t i = 0; i < space->cell_count && !space->ending; i++) {
        const struct space_cell *cell = &space->cells[i];
        uint32_t starting = 0;
        for (uint32_t j = 0; j < cell->count; j++)
            starting += cell->nodes[j]->state == SPACE_STARTING;
        for (uint32_t j = 0; j < cell->count && starting < SPACE_STARTS; j++)
            if (is_due(cell->nodes[j], now)) {
                space_mount(cell->nodes[j]);
                starting++;
            }
    }
}
