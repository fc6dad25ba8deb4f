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
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "automount/space.h"
#include "core/base/assert.h"
#include "io/fuse/mount.h"
#include "node/journal.h"

#define LOOK_MS   10000  /* between two looks at what a mount does */
#define IDLE_MS   600000 /* a mount that did nothing for so long is taken away */
#define BOOT_MS   5000u  /* before a volume that has to be mounted is tried again; */
#define BOOT_MOST 12u    /* after each failure so much later, up to so many times that */
#define STATUS_MS 2000
#define STACK     (1u << 20)
#define PIN_LEAST 1024 /* low descriptors are for what is handed to other processes */

static void path_of(const struct space_volume *volume, char path[HOME_PATH_MAX])
{
    const struct space_cell *cell = volume->cell;
    snprintf(path, HOME_PATH_MAX, "%.*s/%s/%s", (int)(HOME_PATH_MAX - 2 * RECORD_NAME_MAX - 3),
             cell->space->dir, cell->name, volume->name);
}

/* Its directory, under the names that are mounted nowhere if there are such. */
static int open_dir(const struct space_volume *volume, int tree)
{
    char path[HOME_PATH_MAX];
    path_of(volume, path);
    const char *name = tree < 0 ? path : path + strlen(volume->cell->space->dir) + 1;
    int low = openat(tree, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int fd = low < 0 ? -1 : fcntl(low, F_DUPFD_CLOEXEC, PIN_LEAST);
    if (low >= 0)
        close(low);
    return fd;
}

void space_pin(struct space_volume *volume)
{
    struct space *space = volume->cell->space;
    pthread_mutex_lock(&space->lock);
    bool pinned = volume->pin >= 0 || space->ending;
    int tree = pinned || space->tree < 0 ? -1 : fcntl(space->tree, F_DUPFD_CLOEXEC, 0);
    pthread_mutex_unlock(&space->lock);
    if (pinned)
        return;
    int fd = open_dir(volume, tree);
    if (tree >= 0)
        close(tree);
    pthread_mutex_lock(&space->lock);
    if (volume->pin < 0 && !space->ending) {
        volume->pin = fd;
        fd = -1;
    }
    pthread_mutex_unlock(&space->lock);
    if (fd >= 0)
        close(fd);
}

bool space_failed(const struct space_volume *volume)
{
    return volume->failed_ms && monotonic_ms() - volume->failed_ms < SPACE_AGAIN_MS;
}

/* What programs did on the mount so far; UINT64_MAX: it does not say. */
static uint64_t deeds(const struct space_volume *volume, const struct mount_entry *entry)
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

struct idleness {
    uint64_t deeds, since_ms;
};

/* Has it done nothing for long, or is it not the cell's any more? */
static bool is_over(struct space_volume *volume, const struct mount_entry *entry,
                    struct idleness *idle)
{
    struct space *space = volume->cell->space;
    uint64_t sum = deeds(volume, entry), now = monotonic_ms();
    if (sum != idle->deeds) {
        idle->deeds = sum;
        idle->since_ms = now;
    }
    pthread_mutex_lock(&space->lock);
    bool over = !volume->listed || (!volume->boot && now - idle->since_ms >= IDLE_MS);
    pthread_mutex_unlock(&space->lock);
    return over;
}

/* Refused while programs use it, unless `force`. Whoever comes meanwhile waits. */
static void leave(struct space_volume *volume, const struct mount_entry *entry, bool force)
{
    struct space *space = volume->cell->space;
    pthread_mutex_lock(&space->lock);
    volume->state = SPACE_LEAVING;
    pthread_mutex_unlock(&space->lock);
    json_t *answer = mounts_stop(volume->cell->home, entry, force);
    if (!answer_ok(answer)) {
        pthread_mutex_lock(&space->lock);
        volume->state = SPACE_MOUNTED;
        space_answer_volume(volume);
        pthread_mutex_unlock(&space->lock);
    }
    json_decref(answer);
}

/* Until its process has ended. After a restart that is no child. */
static void attend(struct space_volume *volume, const struct mount_entry *entry)
{
    struct space *space = volume->cell->space;
    struct idleness idle = {.deeds = UINT64_MAX, .since_ms = monotonic_ms()};
    struct pollfd until[] = {
        {.fd = (int)syscall(SYS_pidfd_open, (pid_t)entry->pid, 0), .events = POLLIN},
        {.fd = space->end[0], .events = POLLIN}};
    while (waitpid((pid_t)entry->pid, NULL, WNOHANG) == 0 ||
           (until[0].fd >= 0 && !until[0].revents)) {
        poll(until, 2, LOOK_MS);
        if (until[0].revents)
            continue;
        bool ends = until[1].revents != 0;
        if (ends || is_over(volume, entry, &idle))
            leave(volume, entry, ends);
        if (ends)
            until[1].fd = -1;
    }
    if (until[0].fd >= 0)
        close(until[0].fd);
}

/* A program may try again every second: the log has each reason once, until there is another, or
 * the volume was mounted (NULL). */
static void note_trouble(struct space_volume *volume, const char *trouble)
{
    if (trouble && volume->trouble && strcmp(trouble, volume->trouble) == 0)
        return;
    free(volume->trouble);
    volume->trouble = trouble ? allocated(strdup(trouble)) : NULL;
    if (trouble)
        journal_error("%s/%s cannot be mounted: %s", volume->cell->name, volume->name, trouble);
}

static void began(struct space_volume *volume, const json_t *answer)
{
    struct space *space = volume->cell->space;
    bool mounted = answer_ok(answer);
    note_trouble(volume, mounted  ? NULL
                         : answer ? answer_text(answer, "error")
                                  : "its process exited, or timed out");
    pthread_mutex_lock(&space->lock);
    volume->state = mounted ? SPACE_MOUNTED : SPACE_IDLE;
    volume->failed_ms = mounted ? 0 : monotonic_ms();
    volume->failures = mounted ? 0 : volume->failures + (volume->failures < BOOT_MOST);
    volume->wanted_ms = 0;
    space_answer_volume(volume);
    pthread_mutex_unlock(&space->lock);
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

static void *live(void *ctx)
{
    struct space_volume *volume = ctx;
    struct space *space = volume->cell->space;
    struct mount_entry entry = {.runs = true};
    pid_t pid = 0;
    path_of(volume, entry.dir);
    space_pin(volume);
    struct mount_start start = {.home = volume->cell->home,
                                .volume = volume->name,
                                .dir = entry.dir,
                                .flags = space->flags,
                                .allow_other = space->allow_other};
    json_t *answer = mounts_start(&start, &pid);
    entry.pid = pid;
    snprintf(entry.id, sizeof entry.id, "%s", answer_text(answer, "id"));
    began(volume, answer);
    if (answer_ok(answer)) {
        do
            attend(volume, &entry);
        while (follow_restart(start.home, &entry));
        mount_clear_stale(entry.dir); /* it may have been killed */
    }
    json_decref(answer);
    pthread_mutex_lock(&space->lock);
    volume->state = SPACE_IDLE;
    volume->boot_ms = monotonic_ms() + BOOT_MS * (volume->failures ? volume->failures : 1);
    space->threads--;
    if (space_is_awaited(volume))
        space_mount(volume);
    pthread_mutex_unlock(&space->lock);
    return NULL;
}

void space_mount(struct space_volume *volume)
{
    struct space *space = volume->cell->space;
    pthread_t thread;
    pthread_attr_t how;
    pthread_attr_init(&how);
    pthread_attr_setstacksize(&how, STACK);
    pthread_attr_setdetachstate(&how, PTHREAD_CREATE_DETACHED);
    volume->state = SPACE_STARTING;
    space->threads++;
    if (pthread_create(&thread, &how, live, volume) != 0) {
        volume->state = SPACE_IDLE;
        volume->failed_ms = monotonic_ms();
        space->threads--;
        space_answer_volume(volume);
    }
    pthread_attr_destroy(&how);
}

void space_mount_boot(struct space *space)
{
    uint64_t now = monotonic_ms();
    for (uint32_t i = 0; i < space->cell_count; i++)
        for (uint32_t j = 0; j < space->cells[i].count && !space->cells[i].silent; j++) {
            struct space_volume *volume = space->cells[i].volumes[j];
            if (volume->boot && volume->listed && volume->state == SPACE_IDLE &&
                now >= volume->boot_ms)
                space_mount(volume);
        }
}
