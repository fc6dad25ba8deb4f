/* SPDX-License-Identifier: MIT
 *
 * suspicions.c: tells a silent worker from a dead one (J12). Each suspicion has a random name, and
 * each worker times it by its own clock. So clocks need not agree, and two short silences do not
 * add up to a long one.
 */
#include <errno.h>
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

bool suspicion_is_young(json_t *suspicions, const struct job *job, uint64_t lost_after_ms)
{
    char entry[JOB_NAME_MAX], name[JOB_ID_LEN + 1], key[sizeof entry + sizeof name];
    if (job_next_step(&job->state) != STEP_FENCE)
        return false;
    suspect(job, job_entry_name(ENTRY_ATTEMPT, job->state.newest[ENTRY_ATTEMPT], entry), name);
    snprintf(key, sizeof key, "%s %s", entry, job_id_valid(name) ? name : "");
    if (strcmp(answer_text(json_object_get(suspicions, job->id), "key"), key) != 0)
        json_object_set_new(
            suspicions, job->id,
            json_pack("{s:s, s:o}", "key", key, "since", json_number(monotonic_ms())));
    const uint64_t since = answer_number(json_object_get(suspicions, job->id), "since");
    INVARIANT(since <= monotonic_ms());
    return monotonic_ms() - since < lost_after_ms;
}

void suspicion_refute(const struct job *job, int attempt, int *lock)
{
    if (*lock < 0 || file_exists(attempt, JOB_SUSPECTED) || !job_is_locked(job)) {
        file_close(lock);
        *lock = job_lock(job, LOCK_EX);
        unlinkat(attempt, JOB_SUSPECTED, 0);
    }
}
