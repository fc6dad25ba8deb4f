/* SPDX-License-Identifier: MIT
 *
 * job_lease.h: the lease under which the processes of a job may change volumes. A worker renews it
 * while the attempt is its own, and every mount of the machine enforces it (io/fuse/job_fence.h).
 *
 * It is a file in /dev/shm, named after the job's user and PID namespace. So it outlives a mount's
 * process, and a mount needs to know no worker.
 *
 * Invariants
 *   JL1  A lease ends JOB_LEASE_MS after the start of the check that renewed it.
 *   JL2  A lease that has ended for good is never renewed.
 *   JL3  Only the job's user or root can put a process under a lease. A file that no worker has
 *        locked means nothing, since Linux reuses the numbers of namespaces.
 *   JL4  A job gets only mounts that have the same outlook on its worker as the worker itself.
 */
#ifndef PACTFS_IO_OS_JOB_LEASE_H
#define PACTFS_IO_OS_JOB_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#define JOB_WORKER_NAME "pactfs-worker" /* of its processes: io/fuse/lock_fence.h, LF5 */

#define JOB_LEASE_MS       2000u
#define JOB_LEASE_LAPSE_MS 600000u /* for so long after its end it can still be renewed */

struct job_lease_name {
    uint64_t pid_namespace; /* its inode; 0: there is no lease */
    uint32_t uid;
};

struct job_lease_term {
    uint64_t valid_until_ms, renewable_until_ms;
};

/* The clock of all terms. It also runs while the machine is suspended. */
uint64_t job_lease_now_ms(void);

/* What this process would find a thread's lease by: its /dev/shm, and the thread's PID namespace
 * if it can see that. Returns `out`. */
#define JOB_LEASE_OUTLOOK_MAX 64u
const char *job_lease_outlook(uint32_t thread, char out[JOB_LEASE_OUTLOOK_MAX]);

/* --- the worker --- */

/* Zeroed: there is none, and ending or removing it does nothing. */
struct job_lease {
    struct job_lease_name name;
    struct job_lease_term term;
    int fd;
};

/* It is not valid until it is renewed. False: with errno. */
bool job_lease_create(struct job_lease *lease, struct job_lease_name name);
/* `checked_ms`: when the check began. False: with errno, which is ETIMEDOUT for JL2. */
bool job_lease_renew(struct job_lease *lease, uint64_t checked_ms);
/* It will not be renewed, so nothing need wait for that. */
void job_lease_end(struct job_lease *lease);
/* After the job's last process has ended. */
void job_lease_remove(struct job_lease *lease);

/* --- mounts --- */

/* The lease of a thread's PID namespace, or of one around it. */
struct job_lease_name job_lease_find(uint32_t thread);
/* Zeros if the lease is gone. */
struct job_lease_term job_lease_read(struct job_lease_name name);

#endif
