/* SPDX-License-Identifier: MIT
 *
 * suspicions.c: tells a silent worker from a dead one (J12). Each suspicion has a random name, and
 * each worker times it by its own clock. So clocks need not agree, and two short silences do not
 * add up to a long one.
 *
 * A stopped worker keeps its locks. There the suspicion is that its pulse stands still (pulse.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "core/base/assert.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "jobs/worker/worker.h"

/* A link has its content from the start. Where none can be made, as at a quota, the name stays
 * "". */
static void suspect(const struct job *job, const char *entry, char name[JOB_ID_LEN + 1])
{
    char fresh[JOB_ID_LEN + 1];
    become_user(job->owner);
    int attempt = dir_open(job->dir, entry);
    queue_new_id(fresh);
    if (symlinkat(fresh, attempt, JOB_SUSPECTED) == 0)
        worker_log("job %s: its worker is silent", job->id);
    ssize_t len = readlinkat(attempt, JOB_SUSPECTED, name, JOB_ID_LEN);
    name[len > 0 ? len : 0] = 0;
    file_close(&attempt);
    become_user(0);
}

/* For how long the job has been noted with this key. */
static uint64_t age_ms(json_t *notes, const struct job *job, const char *key)
{
    if (strcmp(answer_text(json_object_get(notes, job->id), "key"), key) != 0)
        json_object_set_new(
            notes, job->id,
            json_pack("{s:s, s:o}", "key", key, "since", json_number(monotonic_ms())));
    const uint64_t since = answer_number(json_object_get(notes, job->id), "since");
    INVARIANT(since <= monotonic_ms());
    return monotonic_ms() - since;
}

bool suspicion_is_young(json_t *suspicions, const struct job *job, uint64_t lost_after_ms)
{
    char entry[JOB_NAME_MAX], name[JOB_ID_LEN + 1], key[sizeof entry + sizeof name];
    if (job_next_step(&job->state) != STEP_FENCE)
        return false;
    suspect(job, job_entry_name(ENTRY_ATTEMPT, job->state.newest[ENTRY_ATTEMPT], entry), name);
    snprintf(key, sizeof key, "%s %s", entry, job_id_valid(name) ? name : "");
    return age_ms(suspicions, job, key) < lost_after_ms;
}

/* J3. Of several workers that try it, one succeeds. */
static bool fence_silent(const struct job *job, const char *worker)
{
    char from[JOB_NAME_MAX], to[JOB_NAME_MAX];
    job_entry_name(ENTRY_ATTEMPT, job->state.newest[ENTRY_ATTEMPT], from);
    job_entry_name(ENTRY_LOST, job_fence_number(&job->state), to);
    become_user(job->owner);
    const bool fenced = rename_new(job->dir, from, job->dir, to);
    become_user(0);
    if (fenced)
        worker_log("job %s: its worker %s is silent, and has lost it", job->id, worker);
    return fenced;
}

/* A holder that lives after all takes the new lock, as after a partition. */
static bool replace_lock(const struct job *job)
{
    become_user(job->owner);
    int fd = file_open(job->dir, "lock.new", O_WRONLY | O_CREAT);
    const bool replaced = fd >= 0 && renameat(job->dir, "lock.new", job->dir, "lock") == 0;
    file_close(&fd);
    become_user(0);
    return replaced;
}

/* A worker can also stop between two attempts, or while it tries the lock. Nothing names it then,
 * but one that works would not hold the lock for long. */
static bool is_blocked(json_t *blocked, const struct job *job, uint64_t lost_after_ms)
{
    char key[32];
    snprintf(key, sizeof key, "%u %u", job->state.last, job->state.newest[ENTRY_ATTEMPT]);
    return age_ms(blocked, job, key) > lost_after_ms;
}

bool suspicion_break_lock(json_t *blocked, const struct job *job, const struct pulse_watch *pulses)
{
    struct fields status;
    if (job->state.finished || !pulse_watch_is_silent(pulses, NULL)) {
        json_object_del(blocked, job->id);
        return false;
    }
    job_attempt_status(job, &status);
    const char *worker = fields_get(&status, "worker");
    const bool breaks = pulse_watch_is_silent(pulses, worker)
                            ? fence_silent(job, worker)
                            : !file_exists(job->queue->workers, worker) &&
                                  is_blocked(blocked, job, pulses->lost_after_ms);
    fields_free(&status);
    return breaks && replace_lock(job);
}

/* An attempt that has noted its error has ended by itself. Clocks may differ by a tenth. */
void suspicion_outwait_lease(const struct job *job)
{
    char name[JOB_NAME_MAX];
    struct fields status;
    const uint64_t end_ms = monotonic_ms() + JOB_LEASE_MS + JOB_LEASE_MS / 10;
    const uint32_t lost = job->state.newest[ENTRY_LOST];
    if (!lost || lost != job->state.last)
        return;
    job_status(job, job_entry_name(ENTRY_LOST, lost, name), &status);
    for (uint64_t now; !fields_get(&status, "error")[0] && (now = monotonic_ms()) < end_ms;)
        poll(NULL, 0, (int)(end_ms - now));
    fields_free(&status);
}

void suspicion_refute(const struct job *job, int attempt, int *lock)
{
    if (*lock < 0 || file_exists(attempt, JOB_SUSPECTED) || !job_is_locked(job)) {
        file_close(lock);
        *lock = job_lock(job, LOCK_EX);
        unlinkat(attempt, JOB_SUSPECTED, 0);
    }
}
