/* SPDX-License-Identifier: MIT
 *
 * job_fence.h: keeps a lost attempt of a job from changing the volume (J14 of core/jobs/state.h).
 *
 * Invariants
 *   JF1  A job's change reaches the client only while its lease (io/os/job_lease.h) is valid.
 *   JF2  It waits while the lease can be renewed, so an outage gives the job no error.
 *   JF3  A change that the client has withdrawn after an outage passes the fence again.
 *   JF4  A page of a mapping is a change of the job that opened the file.
 */
#ifndef PACTFS_IO_FUSE_JOB_FENCE_H
#define PACTFS_IO_FUSE_JOB_FENCE_H

#include <uv.h>

#include "io/fuse/callers.h"
#include "io/os/job_lease.h"

struct call;
struct mount;

typedef void job_fence_verdict(struct call *call, bool passes);

/* Of a call. */
struct job_fence_wait {
    struct job_lease_name lease;
    job_fence_verdict *decided; /* NULL: it does not wait */
};

/* Of a mount, which opens and closes the timer. */
struct job_fence {
    uv_timer_t timer;
    struct job_fence_caller {
        uint32_t who;
        uint64_t until_ns;
        struct job_lease_name lease;
    } recent[RECENT_CALLERS];
};

/* Of the job that a thread belongs to; zeros if there is none. */
struct job_lease_name job_fence_lease_of(struct mount *mount, uint32_t who);
/* Sets request.by_job. */
void job_fence_identify(struct call *call);
/* The same, for a change. True: decided(call) runs once, later. False: it may go on. */
bool job_fence_delays(struct call *call, job_fence_verdict *decided);

#endif
