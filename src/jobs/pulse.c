/* SPDX-License-Identifier: MIT
 *
 * pulse.c: see pulse.h.
 */
#include "jobs/pulse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/clock.h"

#define BEAT_MS          1000
#define OVERDUE_MS       1500u
#define SILENCE_LEAST_MS 3000u /* whatever --lost-after says: a beat may be late */
#define OUTAGE_MS        2000u /* a look that takes so long has met one */

struct watched_worker {
    char name[NAME_MAX + 1];
    int advertisement; /* holds the mark */
    off_t pulse;
    uint64_t quiet_ms;
    bool silent;
};

static struct flock range(short type, off_t start, off_t len)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = start, .l_len = len};
}

static bool set_lock(int fd, struct flock lock)
{
    return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

/* --- the worker --- */

/* Never 0, which as a length would mean the whole file. */
static off_t pulse_now(void)
{
    return (off_t)monotonic_ms() + 1;
}

void pulse_attach(int advertisement)
{
    set_lock(advertisement, range(F_WRLCK, pulse_now(), 0));
}

/* It allocates nothing, since the other thread forks. */
static void *beat(void *advertisement)
{
    for (;;) {
        poll(NULL, 0, BEAT_MS);
        set_lock(*(const int *)advertisement, range(F_UNLCK, 0, pulse_now()));
    }
    return NULL;
}

bool pulse_start(int advertisement)
{
    static int beating = -1;
    pthread_t thread;
    INVARIANT(beating < 0 && advertisement >= 0);
    beating = advertisement;
    errno = pthread_create(&thread, NULL, beat, &beating);
    return errno == 0 && pthread_detach(thread) == 0;
}

/* --- those who look once --- */

/* 0: it has none, or the volume does not say. */
static off_t pulse_of(int advertisement)
{
    struct flock lock = range(F_RDLCK, 0, 0);
    return fcntl(advertisement, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_WRLCK ? lock.l_start
                                                                                   : 0;
}

/* The name may come from a job's owner. */
static int open_advertisement(const struct queue *queue, const char *worker)
{
    return !worker[0] || worker[0] == '.' || strchr(worker, '/')
               ? -1
               : file_open(queue->workers, worker, O_RDONLY);
}

bool pulse_is_marked(int advertisement)
{
    const off_t pulse = pulse_of(advertisement);
    struct flock mark = range(F_WRLCK, pulse - 1, 1);
    return pulse && fcntl(advertisement, F_OFD_GETLK, &mark) == 0 && mark.l_type == F_RDLCK;
}

bool pulse_worker_is_marked(const struct queue *queue, const char *worker)
{
    int fd = open_advertisement(queue, worker);
    const bool marked = fd >= 0 && pulse_is_marked(fd);
    file_close(&fd);
    return marked;
}

/* --- watchers --- */

/* Takes over what the last look has found, if there was no beat since. False: HB1. */
static bool observe(struct pulse_watch *watch, const char *name, uint64_t passed_ms,
                    struct watched_worker *out)
{
    *out = (struct watched_worker){.advertisement = open_advertisement(watch->queue, name)};
    snprintf(out->name, sizeof out->name, "%s", name);
    out->pulse = pulse_of(out->advertisement);
    if (!out->pulse) {
        file_close(&out->advertisement);
        return false;
    }
    for (uint32_t i = 0; i < watch->count; i++) {
        struct watched_worker *before = &watch->list[i];
        if (before->pulse != out->pulse || strcmp(before->name, name) != 0) /* HB2 */
            continue;
        out->quiet_ms = before->quiet_ms + passed_ms;
        out->silent = before->silent;
        if (before->silent) {
            file_close(&out->advertisement);
            out->advertisement = before->advertisement;
            before->advertisement = -1;
        }
    }
    return true;
}

static uint64_t patience_ms(const struct pulse_watch *watch, const struct watched_worker *worker)
{
    struct fields advertised = {0};
    uint64_t ms = watch->lost_after_ms;
    if (watch->as_advertised)
        ms = fields_read(worker->advertisement, &advertised)
                 ? fields_number(&advertised, "patience")
                 : UINT64_MAX;
    fields_free(&advertised);
    return ms > SILENCE_LEAST_MS ? ms : SILENCE_LEAST_MS;
}

static bool is_overdue(const struct watched_worker *worker)
{
    return !worker->silent && worker->quiet_ms >= OVERDUE_MS;
}

/* HB3. A beat waits for its mount's earlier changes, so it is not enough that locks answer. */
static bool volume_works(const struct pulse_watch *watch, int own)
{
    bool doubts = false;
    for (uint32_t i = 0; i < watch->count; i++)
        doubts |= is_overdue(&watch->list[i]);
    return (!doubts || (futimens(own, NULL) == 0 && fsync(own) == 0)) &&
           monotonic_ms() - watch->looked_ms < OUTAGE_MS;
}

static void judge(const struct pulse_watch *watch, struct watched_worker *worker)
{
    INVARIANT(worker->pulse > 0); /* HB1 */
    if (is_overdue(worker) && worker->quiet_ms >= patience_ms(watch, worker)) {
        worker->silent = true;
        set_lock(worker->advertisement, range(F_RDLCK, worker->pulse - 1, 1));
    }
    if (!worker->silent)
        file_close(&worker->advertisement);
}

void pulse_watch_look(struct pulse_watch *watch, const char *only, int own)
{
    struct fields names = {0};
    const uint64_t now = monotonic_ms(), passed_ms = now - watch->looked_ms;
    const uint64_t most_ms = watch->interval_ms + watch->interval_ms / 2; /* HB3 */
    if (passed_ms < watch->interval_ms)
        return;
    watch->looked_ms = now;
    if (only[0])
        fields_add(&names, "name", only);
    else
        dir_names(watch->queue->workers, &names);
    struct watched_worker *list = zarray(names.count, sizeof *list);
    uint32_t count = 0;
    for (uint32_t i = 0; i < names.count; i++)
        count += observe(watch, names.list[i].value, passed_ms < most_ms ? passed_ms : most_ms,
                         &list[count]);
    fields_free(&names);
    pulse_watch_clear(watch);
    watch->list = list;
    watch->count = count;
    const bool works = volume_works(watch, own);
    for (uint32_t i = 0; i < count; i++) {
        if (!works)
            list[i].quiet_ms = 0;
        judge(watch, &list[i]);
    }
    if (!works)
        watch->looked_ms = monotonic_ms();
}

bool pulse_watch_is_silent(const struct pulse_watch *watch, const char *worker)
{
    for (uint32_t i = 0; i < watch->count; i++) {
        const struct watched_worker *one = &watch->list[i];
        if (one->silent && (!worker || strcmp(one->name, worker) == 0) &&
            pulse_of(one->advertisement) == one->pulse)
            return true;
    }
    return false;
}

void pulse_watch_clear(struct pulse_watch *watch)
{
    for (uint32_t i = 0; i < watch->count; i++)
        file_close(&watch->list[i].advertisement);
    free(watch->list);
    watch->list = NULL;
    watch->count = 0;
}
