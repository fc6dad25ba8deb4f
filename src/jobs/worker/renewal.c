/* SPDX-License-Identifier: MIT
 *
 * renewal.c: renews an attempt's lease (J14). It has a thread of its own, because the attempt's
 * other work can wait for a kernel lock that a call of the job holds while it waits for the lease.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>

#include "core/base/assert.h"
#include "jobs/worker/worker.h"

#define RENEW_MS ((int)JOB_LEASE_MS / 5)

/* A process has one attempt. The thread is never joined, since it may wait for the volume. */
static struct {
    pthread_mutex_t mutex;
    struct job_lease *lease; /* NULL: it is not renewed */
    int error;
    int job_dir;
    char attempt[JOB_NAME_MAX];
} renewal = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* False: there is nothing more to do. */
static bool renew_once(void)
{
    const uint64_t checked_ms = job_lease_now_ms();
    const bool has_name = file_exists(renewal.job_dir, renewal.attempt);
    const bool is_fenced = !has_name && (errno == ENOENT || errno == ESTALE);
    pthread_mutex_lock(&renewal.mutex);
    if (renewal.lease && has_name && !job_lease_renew(renewal.lease, checked_ms))
        renewal.error = errno;
    if (renewal.lease && (is_fenced || renewal.error)) {
        job_lease_end(renewal.lease);
        renewal.lease = NULL;
    }
    const bool goes_on = renewal.lease != NULL;
    pthread_mutex_unlock(&renewal.mutex);
    return goes_on;
}

static void *keep_renewing(void *unused)
{
    while (renew_once())
        poll(NULL, 0, RENEW_MS);
    return unused;
}

bool renewal_start(struct job_lease *lease, const struct job *job, const char *attempt)
{
    pthread_t thread;
    INVARIANT(!renewal.attempt[0]);
    renewal.job_dir = fcntl(job->dir, F_DUPFD_CLOEXEC, 0);
    if (renewal.job_dir < 0)
        return false;
    snprintf(renewal.attempt, sizeof renewal.attempt, "%s", attempt);
    renewal.lease = lease;
    errno = pthread_create(&thread, NULL, keep_renewing, NULL);
    return errno == 0 && pthread_detach(thread) == 0;
}

int renewal_error(void)
{
    pthread_mutex_lock(&renewal.mutex);
    const bool lapsed =
        renewal.lease && job_lease_now_ms() >= renewal.lease->term.renewable_until_ms;
    const int error = lapsed ? ETIMEDOUT : renewal.error;
    pthread_mutex_unlock(&renewal.mutex);
    return error;
}

void renewal_stop(void)
{
    pthread_mutex_lock(&renewal.mutex);
    renewal.lease = NULL;
    pthread_mutex_unlock(&renewal.mutex);
}
