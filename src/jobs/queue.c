/* SPDX-License-Identifier: MIT
 *
 * queue.c: the directories of a queue and of its jobs. See queue.h.
 */
#include "jobs/queue.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "admin/hint.h"
#include "core/base/assert.h"
#include "core/lock/attribute.h"
#include "io/os/clock.h"
#include "jobs/pulse.h"

#define SHARED_MODE 01777

const char *const stream_names[2] = {"stdout", "stderr"};
const char *const area_names[AREAS] = {"out", "in", "tmp", "vartmp", "shm"};
const char *const area_paths[AREAS] = {JOB_OUT, JOB_IN, "/tmp", "/var/tmp", "/dev/shm"};

/* --- the queue --- */

static enum err check_locks(const struct queue *queue, struct store_error *error)
{
    char locks[512] = "";
    if (fgetxattr(queue->dir, LOCKS_ATTRIBUTE, locks, sizeof locks - 1) < 0)
        return err_say(error, ERR_IO, "its mount does not answer: %s", strerror(errno));
    if (strcmp(locks, LOCKS_HOLD) != 0)
        return err_say(error, ERR_NOTSUP, "a queue needs locks that hold across machines, but %s",
                       locks);
    if (volume_state_of(queue->dir).weak)
        return err_say(error, ERR_NOTSUP,
                       "other machines see changes of this volume only at locks, so a job could "
                       "get two results. Use a volume with sync = always");
    return OK;
}

enum err queue_check_mount(const struct queue *queue, struct store_error *error)
{
    enum err err = check_locks(queue, error);
    if (err == OK && volume_state_of(queue->dir).hoarded)
        return err_say(error, ERR_NOTSUP,
                       "this machine has an offline copy of the queue's volume, in which a job "
                       "could get a second result. Put the queue on another volume, or drop the "
                       "copy: pactfs hoard delete %.200s",
                       shell_word(queue->volume.dir));
    return err;
}

/* Others may be making the same queue, so its own names do not count. */
static bool may_become_queue(int dir)
{
    struct fields names = {0};
    bool may = dir_names(dir, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.list[i].value;
        may &= !strcmp(name, "new") || !strcmp(name, "done") || !strcmp(name, "workers") ||
               !strcmp(name, "waiting");
    }
    fields_free(&names);
    return may || file_exists(dir, "waiting");
}

static int open_part(const struct queue *queue, const char *name, bool make)
{
    int fd = dir_open(queue->dir, name);
    return fd < 0 && errno == ENOENT && make ? dir_make(queue->dir, name, SHARED_MODE) : fd;
}

static int no_queue(const struct queue *queue)
{
    return complain("there is no queue at %s. A worker creates one in a new or empty directory: "
                    "pactfs job serve QUEUE",
                    queue->name);
}

int queue_open(struct queue *queue, const char *name, enum queue_access access)
{
    struct store_error error = {""};
    bool make = access != QUEUE_LOOK;
    *queue = (struct queue){.name = name};
    enum err err = resolve_path(name, queue->path, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (!volume_holding(queue->path, &queue->volume))
        return complain("%s is not in a mounted volume. Name a directory in one; a snapshot or a "
                        "transaction cannot hold a queue",
                        name);
    bool created = access == QUEUE_SERVE && mkdir(queue->path, 0777) == 0;
    if (access == QUEUE_SERVE && !created && errno != EEXIST)
        return complain("%s cannot be created: %s", name, strerror(errno));
    queue->dir = dir_open(AT_FDCWD, queue->path);
    if (queue->dir >= 0 && make &&
        (access == QUEUE_SERVE ? queue_check_mount : check_locks)(queue, &error) != OK) {
        if (created)
            rmdir(queue->path);
        return complain("%s cannot be a queue here: %s", name, error.text);
    }
    if (queue->dir >= 0 && make && !may_become_queue(queue->dir))
        return no_queue(queue);
    if (queue->dir < 0 || (queue->fresh = open_part(queue, "new", make)) < 0 ||
        (queue->done = open_part(queue, "done", make)) < 0 ||
        (queue->workers = open_part(queue, "workers", make)) < 0 ||
        (queue->waiting = open_part(queue, "waiting", make)) < 0)
        return errno == ENOENT
                   ? no_queue(queue)
                   : complain("the queue %s cannot be opened: %s", name, strerror(errno));
    return EXIT_DONE;
}

void queue_new_id(char id[JOB_ID_LEN + 1])
{
    uint32_t noise;
    INVARIANT(getrandom(&noise, sizeof noise, 0) == sizeof noise);
    uint64_t ms = clock_ns(CLOCK_REALTIME) / 1000000;
    snprintf(id, JOB_ID_LEN + 1, "%016llx", (unsigned long long)(ms << 20 | (noise & 0xfffff)));
}

void add_machine_name(struct fields *fields, const char *key, const char *name)
{
    fields_add(fields, key, name);
    for (char *at = fields->list[fields->count - 1].value; *at; at++)
        *at = (char)tolower((unsigned char)*at);
}

static bool read_advertisement(int fd, struct fields *out)
{
    if (!fields_read(fd, out))
        return false;
    if (pulse_is_marked(fd)) {
        fields_add(out, "silent", "yes");
        fields_add(out, "paused", "it is silent");
    }
    return true;
}

void queue_workers(const struct queue *queue, bool tidy, struct queue_workers *out)
{
    struct fields names = {0};
    dir_names(queue->workers, &names);
    *out = (struct queue_workers){.list = zarray(names.count, sizeof *out->list)};
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.list[i].value;
        int fd = name[0] == '.' ? -1 : file_open(queue->workers, name, O_RDONLY);
        if (fd < 0)
            continue;
        struct stat st;
        bool unlocked = flock(fd, LOCK_SH | LOCK_NB) == 0;
        if (unlocked && fstat(fd, &st) == 0 && st.st_nlink == 0) { /* it was just replaced */
            file_close(&fd);
            fd = file_open(queue->workers, name, O_RDONLY);
            unlocked = false;
        }
        if (unlocked && tidy)
            unlinkat(queue->workers, name, 0);
        if (!unlocked && read_advertisement(fd, &out->list[out->count]))
            out->count++;
        file_close(&fd);
    }
    fields_free(&names);
}

void queue_workers_free(struct queue_workers *workers)
{
    for (uint32_t i = 0; i < workers->count; i++)
        fields_free(&workers->list[i]);
    free(workers->list);
    *workers = (struct queue_workers){0};
}

/* --- a job --- */

/* Whoever else could write the directory or the file could run commands as their owner (J4). */
static bool read_description(struct job *job, const struct stat *dir)
{
    struct stat st;
    int fd = file_open(job->dir, "job", O_RDONLY);
    bool read = fd >= 0 && fstat(fd, &st) == 0 && fields_read(fd, &job->fields);
    file_close(&fd);
    if (!read && errno != EBADMSG && errno != EINVAL && errno != ELOOP)
        return false;
    if (job_check(&job->fields, &job->damage) == OK && read &&
        (st.st_uid != job->owner || ((st.st_mode | dir->st_mode) & 022)))
        err_say(&job->damage, ERR_ACCES, "other users than its owner can change it");
    return true;
}

static bool open_in(int parent, struct job *job)
{
    struct stat st;
    if (fstatat(parent, job->id, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    job->owner = st.st_uid;
    if ((job->dir = dir_open(parent, job->id)) < 0 || fstat(job->dir, &st) != 0)
        return false;
    job->owner = st.st_uid;
    if (read_description(job, &st) && job_look(job))
        return true;
    /* On a machine that is bound to a user, root opens any directory, but cannot read it. */
    if (errno == EACCES)
        job_close(job);
    return false;
}

bool job_open(const struct queue *queue, const char *id, struct job *job)
{
    *job = (struct job){.queue = queue, .dir = -1};
    errno = ENOENT;
    if (!job_id_valid(id))
        return false;
    memcpy(job->id, id, JOB_ID_LEN);
    /* In the direction in which it moves. */
    return open_in(queue->waiting, job) ||
           (job->dir < 0 && errno == ENOENT && open_in(queue->done, job));
}

void job_close(struct job *job)
{
    file_close(&job->dir);
    fields_free(&job->fields);
}

bool job_look(struct job *job)
{
    struct fields names = {0};
    bool good = dir_names(job->dir, &names);
    job->state = (struct job_state){0};
    for (uint32_t i = 0; i < names.count; i++)
        job_state_add(&job->state, names.list[i].value);
    fields_free(&names);
    return good;
}

int job_lock(const struct job *job, int kind)
{
    int fd = file_open(job->dir, "lock", O_RDONLY);
    if (fd >= 0 && flock(fd, kind | LOCK_NB) != 0)
        file_close(&fd);
    return fd;
}

bool job_is_locked(const struct job *job)
{
    int fd = job_lock(job, LOCK_SH);
    bool held = fd < 0 && errno == EWOULDBLOCK;
    file_close(&fd);
    return held;
}

bool job_runs(const struct job *job)
{
    struct fields status;
    if (job->state.finished || !job->state.newest[ENTRY_ATTEMPT] || !job_is_locked(job))
        return false;
    job_attempt_status(job, &status);
    const bool silent = pulse_worker_is_marked(job->queue, fields_get(&status, "worker"));
    fields_free(&status);
    return !silent;
}

void job_status(const struct job *job, const char *entry, struct fields *status)
{
    int dir = entry ? dir_open(job->dir, entry) : -1;
    fields_load(dir, "status", status);
    file_close(&dir);
}

void job_attempt_status(const struct job *job, struct fields *status)
{
    char name[JOB_NAME_MAX];
    const uint32_t number = job->state.newest[ENTRY_ATTEMPT];
    job_status(job, number ? job_entry_name(ENTRY_ATTEMPT, number, name) : NULL, status);
}

const char *job_latest(const struct job *job, char name[JOB_NAME_MAX])
{
    if (job->state.finished)
        return JOB_RESULT;
    for (int kind = 0; kind < ENTRY_KINDS && job->state.last; kind++)
        if (job->state.newest[kind] == job->state.last)
            return job_entry_name((enum job_entry)kind, job->state.last, name);
    return NULL;
}

/* 0: the name is no attempt's. */
static uint32_t entry_number(const char *name)
{
    struct job_state one = {0};
    job_state_add(&one, name);
    return one.last;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = entry_number(((const struct field *)a)->value);
    uint32_t y = entry_number(((const struct field *)b)->value);
    return x < y ? -1 : x > y;
}

void job_entries(const struct job *job, struct fields *names)
{
    struct fields all = {0};
    if (job->state.last)
        dir_names(job->dir, &all);
    for (uint32_t i = 0; i < all.count; i++)
        if (entry_number(all.list[i].value))
            fields_add(names, "name", all.list[i].value);
    if (names->count)
        qsort(names->list, names->count, sizeof *names->list, by_number);
    fields_free(&all);
}

bool job_entry_has_output(const struct job *job, const char *entry)
{
    struct stat st;
    int dir = dir_open(job->dir, entry);
    bool has = (fstatat(dir, "stdout", &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_size > 0) ||
               (fstatat(dir, "stderr", &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_size > 0);
    file_close(&dir);
    return has;
}

bool job_entry_has_files(const struct job *job, const char *entry)
{
    struct fields notes = {0};
    job_locate_files(job, entry, &notes);
    bool has = notes.count > 0;
    fields_free(&notes);
    return has;
}

void job_returned_by(const struct job *job, struct fields *workers)
{
    struct fields names = {0}, status;
    if (job->state.newest[ENTRY_RETURNED])
        job_entries(job, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        struct job_state one = {0};
        job_state_add(&one, names.list[i].value);
        if (!one.newest[ENTRY_RETURNED])
            continue;
        job_status(job, names.list[i].value, &status);
        fields_add(workers, "from", fields_get(&status, "worker"));
        fields_free(&status);
    }
    fields_free(&names);
}

static bool conclude(const struct job *job, const struct fields *status)
{
    char name[JOB_ID_LEN + 1];
    queue_new_id(name);
    int dir = dir_make(job->dir, name, 0700);
    bool renamed = dir >= 0 && fields_store(dir, "status", status) &&
                   rename_new(job->dir, name, job->dir, JOB_RESULT); /* J2 */
    int number = errno;
    if (!renamed)
        tree_remove(job->dir, name);
    file_close(&dir);
    errno = number;
    return renamed && fsync(job->dir) == 0;
}

bool job_conclude(const struct job *job, const char *key, const char *value)
{
    struct fields status = {0};
    fields_add(&status, key, value);
    bool concluded = conclude(job, &status);
    fields_free(&status);
    return concluded;
}

static enum job_cancelling cancel_with(const struct job *job, const struct fields *status)
{
    if (!volume_state_of(job->dir).hoarded)
        return conclude(job, status) ? CANCEL_DONE : CANCEL_FAILED;
    if (file_exists(job->dir, JOB_RESULT)) {
        errno = EEXIST;
        return CANCEL_FAILED;
    }
    return fields_store(job->dir, JOB_CANCEL, status) ? CANCEL_ASKED : CANCEL_FAILED;
}

enum job_cancelling job_cancel(const struct job *job, const uint64_t *grace_ms)
{
    struct fields status = {0};
    fields_add(&status, "cancelled", "yes");
    if (grace_ms)
        fields_add_number(&status, "grace", *grace_ms);
    enum job_cancelling how = cancel_with(job, &status);
    fields_free(&status);
    return how;
}

static bool has_left_nothing(const struct job *job, const char *entry)
{
    struct text caches = {0};
    text_add(&caches, "%s/" JOB_CACHES, entry);
    bool nothing = !job_entry_has_output(job, entry) && !job_entry_has_files(job, entry) &&
                   !file_exists(job->dir, caches.data);
    text_free(&caches);
    return nothing;
}

void job_prune(const struct job *job, uint32_t below)
{
    struct fields names = {0};
    dir_names(job->dir, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.list[i].value;
        struct job_state one = {0};
        job_state_add(&one, name);
        if (one.last < below &&
            (one.newest[ENTRY_SAVED] || (one.newest[ENTRY_STOPPED] && has_left_nothing(job, name))))
            tree_remove(job->dir, name);
    }
    fields_free(&names);
}

void job_retire(struct job *job)
{
    struct fields status;
    if (!job_look(job) || !job->state.finished)
        return;
    if (job->state.newest[ENTRY_SAVED] || job->state.newest[ENTRY_STOPPED]) {
        /* The last checkpoint stays unless the result has continued it, and so has its files. */
        job_status(job, JOB_RESULT, &status);
        job_prune(job,
                  fields_number(&status, "moves") ? UINT32_MAX : job->state.newest[ENTRY_SAVED]);
        fields_free(&status);
    }
    rename_new(job->queue->waiting, job->id, job->queue->done, job->id);
}
