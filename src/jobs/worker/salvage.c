/* SPDX-License-Identifier: MIT
 *
 * salvage.c: a job may have moved the only copy of a file into its private directories (J13).
 *
 *     $TMPDIR/pactfs-jobs-UID/NAME   a sandbox's directory, locked while its attempt lives
 * $TMPDIR/pactfs-kept-UID/NAME   the files of it that the queue could not take; the job's owner's
 *
 * The file `origin` in either names the queue, the job and its owner. A sandbox's directory that
 * has one is deleted only after a status in the queue says where its files are.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/volume_inode.h"
#include "jobs/worker/worker.h"

#define LOCKED_AFTER_S 10 /* a new directory is locked by then */

/* The same through every mount, and after a rename. */
static void name_queue(const struct queue *queue, struct text *name)
{
    struct stat st = {0};
    volume_fstat(queue->waiting, &st);
    text_add(name, "%s %llu", queue->volume.uuid, (unsigned long long)st.st_ino);
}

/* False also for another queue's, which has its own workers. */
static bool load_origin(const struct worker *worker, int dir, struct fields *origin)
{
    struct text queue = {0};
    name_queue(&worker->queue, &queue);
    bool ours =
        fields_load(dir, SANDBOX_ORIGIN, origin) && fields_have(origin, "queue", queue.data);
    text_free(&queue);
    return ours;
}

bool salvage_begin(struct sandbox *box, const struct job *job)
{
    struct fields origin = {0};
    struct text queue = {0};
    struct stat st;
    name_queue(job->queue, &queue);
    fields_add(&origin, "queue", queue.data);
    fields_add(&origin, "job", job->id);
    fields_add_number(&origin, "owner", job->owner);
    become_user(0);
    bool good = fields_store(box->dir, SANDBOX_ORIGIN, &origin) &&
                fstatat(box->dir, SANDBOX_ORIGIN, &st, 0) == 0;
    int number = errno;
    if (good)
        box->loaded = st.st_mtim;
    else
        unlinkat(box->dir, SANDBOX_ORIGIN, 0);
    become_user(job->owner);
    text_free(&queue);
    fields_free(&origin);
    errno = number;
    return good;
}

void salvage_end(const struct sandbox *box, const struct job *job)
{
    become_user(0);
    unlinkat(box->dir, SANDBOX_ORIGIN, 0);
    become_user(job->owner);
}

/* --- files that stay on the worker --- */

/* Another user could have made it, since it lies in /var/tmp. */
static int open_kept(const struct worker *worker, bool make)
{
    struct stat st;
    int dir =
        make ? dir_make(AT_FDCWD, worker->kept_path, 0711) : dir_open(AT_FDCWD, worker->kept_path);
    if (dir >= 0 &&
        (fstat(dir, &st) != 0 || (errno = EACCES, st.st_uid != geteuid() || (st.st_mode & 022))))
        file_close(&dir);
    return dir;
}

static bool move_to_kept(const struct sandbox *box, uid_t owner, int kept, int area,
                         const char *name)
{
    const char *area_name = area == AREA_IN ? JOB_WORKDIR : area_names[area];
    int to = dir_make(kept, area_name, 0755);
    struct fields names = {0};
    if (name)
        fields_add(&names, "name", name);
    fchmod(box->areas[area], 0755); /* the job may have locked itself out */
    bool good = to >= 0 && fchown(to, owner, (gid_t)-1) == 0 &&
                (name || dir_names(box->areas[area], &names));
    for (uint32_t i = 0; good && i < names.count; i++) {
        const char *one = names.list[i].value;
        /* Moving a directory needs the right to write it. */
        good =
            rename_new(box->areas[area], one, to, one) ||
            (errno == EACCES && fchmodat(box->areas[area], one, 0700, AT_SYMLINK_NOFOLLOW) == 0 &&
             rename_new(box->areas[area], one, to, one));
    }
    good = good && fsync(to) == 0;
    fields_free(&names);
    file_close(&to);
    return good;
}

static bool is_empty(int dir)
{
    struct fields names = {0};
    bool empty = dir_names(dir, &names) && !names.count;
    fields_free(&names);
    return empty;
}

/* As the worker. */
static bool keep(const struct sandbox *box, const struct job *job, int area, const char *name)
{
    if (is_empty(box->areas[area]))
        return true;
    int top = open_kept(box->worker, true);
    int kept = top < 0 ? -1 : dir_make(top, box->name, 0700);
    bool good = kept >= 0 && fchown(kept, job->owner, (gid_t)-1) == 0 &&
                move_to_kept(box, job->owner, kept, area, name);
    if (good)
        linkat(box->dir, SANDBOX_ORIGIN, kept, SANDBOX_ORIGIN, 0);
    file_close(&kept);
    file_close(&top);
    return good;
}

bool salvage_keep(const struct sandbox *box, const struct job *job, int area, const char *name)
{
    INVARIANT(box->bwrap <= 0);
    become_user(0);
    bool good = keep(box, job, area, name);
    become_user(job->owner);
    return good;
}

static bool keep_all(const struct sandbox *box, const struct job *job)
{
    for (int area = 0; area < AREAS; area++)
        if (!salvage_keep(box, job, area, NULL))
            return false;
    return true;
}

void salvage_note_kept(const struct sandbox *box, struct fields *status)
{
    struct text path = {0};
    text_add(&path, "%s/%s", box->worker->kept_path, box->name);
    if (access(path.data, F_OK) == 0) /* with the worker's own rights */
        fields_add(status, "kept", path.data);
    text_free(&path);
}

/* --- attempts without a result --- */

/* A queue that takes no status may take the files later, so they are not moved then. */
static bool make_safe(const struct sandbox *box, const struct job *job, int attempt,
                      struct fields *status)
{
    results_remove(attempt);
    if (results_store(box, job, attempt, status))
        return true;
    results_remove(attempt);
    if (!fields_store(attempt, "status", status) || !keep_all(box, job))
        return false;
    salvage_note_kept(box, status);
    fields_add(status, "stored", "yes");
    return true;
}

void salvage_attempt(const struct sandbox *box, const struct job *job, int attempt,
                     struct fields *status)
{
    INVARIANT(box->bwrap <= 0);
    if (!box->loaded.tv_sec) /* the command has not run */
        return;
    if ((fields_get(status, "stored")[0] || make_safe(box, job, attempt, status)) &&
        fields_store(attempt, "status", status))
        salvage_end(box, job);
}

/* --- the sweep --- */

/* Opens the attempt that had this sandbox, under whichever name. -1: with errno. */
static int find_attempt(const struct sandbox *box, const struct job *job, char entry[JOB_NAME_MAX],
                        struct fields *status)
{
    struct fields names = {0};
    int dir = -1, number = dir_names(job->dir, &names) ? ENOENT : errno;
    for (uint32_t i = 0; i < names.count && dir < 0; i++) {
        dir = dir_open(job->dir, names.list[i].value);
        if (dir < 0 ? errno != ENOTDIR
                    : !fields_load(dir, "status", status) && errno != ENOENT && errno != EBADMSG)
            number = errno == ENOENT ? EAGAIN : errno; /* it was just renamed */
        const char *sandbox = strrchr(fields_get(status, "scratch"), '/');
        snprintf(entry, JOB_NAME_MAX, "%s", names.list[i].value);
        if (sandbox && strcmp(sandbox + 1, box->name) == 0)
            break;
        file_close(&dir);
        fields_free(status);
    }
    fields_free(&names);
    errno = number;
    return dir;
}

/* The attempt is dead for certain, so the next need not wait for a suspicion (J12). */
static void fence(struct job *job, const char *entry)
{
    char name[JOB_NAME_MAX];
    if (job_look(job) && job_next_step(&job->state) == STEP_FENCE &&
        strcmp(entry, job_entry_name(ENTRY_ATTEMPT, job->state.newest[ENTRY_ATTEMPT], name)) == 0)
        rename_new(job->dir, entry, job->dir,
                   job_entry_name(ENTRY_LOST, job_fence_number(&job->state), name));
}

/* No status can say where the files are. Without an origin, no sweep removes them. */
static void keep_for_good(const struct sandbox *box, const struct job *job)
{
    struct fields status = {0};
    if (!keep_all(box, job))
        return;
    salvage_note_kept(box, &status);
    int kept = status.count ? dir_open(AT_FDCWD, fields_get(&status, "kept")) : -1;
    if (kept >= 0) {
        unlinkat(kept, SANDBOX_ORIGIN, 0);
        worker_log("job %s: the queue no longer has its dead attempt, whose files are in %s",
                   job->id, fields_get(&status, "kept"));
    }
    salvage_end(box, job);
    file_close(&kept);
    fields_free(&status);
}

static void salvage_dead(const struct sandbox *box, const struct fields *origin)
{
    char entry[JOB_NAME_MAX];
    struct fields status = {0};
    struct job job;
    const uid_t owner = (uid_t)fields_number(origin, "owner");
    become_user(owner);
    int attempt =
        job_open(&box->worker->queue, fields_get(origin, "job"), &job) && job.owner == owner
            ? find_attempt(box, &job, entry, &status)
            : -1;
    job.owner = owner;
    if (attempt >= 0 && fields_get(&status, "stored")[0] && fsync(attempt) == 0) {
        salvage_end(box, &job); /* a result's status never changes (J2) */
    } else if (attempt >= 0) {
        worker_log("job %s: stores the files of a dead attempt", job.id);
        salvage_attempt(box, &job, attempt, &status);
    } else if (errno == ENOENT) {
        keep_for_good(box, &job);
    }
    if (attempt >= 0)
        fence(&job, entry);
    become_user(0);
    file_close(&attempt);
    fields_free(&status);
    job_close(&job);
}

static void sweep_sandbox(const struct worker *worker, const char *name)
{
    struct sandbox box = {.worker = worker, .dir = dir_open(worker->scratch, name)};
    struct fields origin = {0};
    struct stat st;
    const bool begun = fstatat(box.dir, SANDBOX_ORIGIN, &st, 0) == 0;
    const bool dead =
        (begun || (fstat(box.dir, &st) == 0 && time(NULL) - st.st_mtime > LOCKED_AFTER_S)) &&
        flock(box.dir, LOCK_EX | LOCK_NB) == 0;
    if (dead && begun && load_origin(worker, box.dir, &origin)) {
        snprintf(box.name, sizeof box.name, "%s", name);
        box.loaded = st.st_mtim;
        for (int area = 0; area < AREAS; area++)
            box.areas[area] = dir_open(box.dir, area_names[area]);
        salvage_dead(&box, &origin);
        for (int area = 0; area < AREAS; area++)
            file_close(&box.areas[area]);
    }
    if (dead && !file_exists(box.dir, SANDBOX_ORIGIN) && errno == ENOENT)
        tree_remove(worker->scratch, name);
    fields_free(&origin);
    file_close(&box.dir);
}

/* In the direction in which a job moves. */
static bool is_deleted(const struct queue *queue, const char *id)
{
    return job_id_valid(id) && !file_exists(queue->waiting, id) && errno == ENOENT &&
           !file_exists(queue->done, id) && errno == ENOENT;
}

static void sweep_kept(const struct worker *worker)
{
    struct fields names = {0}, origin;
    int top = open_kept(worker, false);
    dir_names(top, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.list[i].value;
        int dir = dir_open(top, name);
        if (load_origin(worker, dir, &origin) && !file_exists(worker->scratch, name) &&
            is_deleted(&worker->queue, fields_get(&origin, "job")))
            tree_remove(top, name);
        fields_free(&origin);
        file_close(&dir);
    }
    fields_free(&names);
    file_close(&top);
}

void salvage_sweep(const struct worker *worker)
{
    struct fields names = {0};
    dir_names(worker->scratch, &names);
    for (uint32_t i = 0; i < names.count; i++)
        sweep_sandbox(worker, names.list[i].value);
    fields_free(&names);
    sweep_kept(worker);
}
