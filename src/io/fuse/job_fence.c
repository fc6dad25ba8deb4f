/* SPDX-License-Identifier: MIT
 *
 * job_fence.c: see job_fence.h.
 */
#include "io/fuse/job_fence.h"

#include "core/base/assert.h"
#include "io/fuse/private.h"

#define EXAMINE_MS 20u
#define RECENT_NS  UINT64_C(50000000)

enum passage { PASSAGE_OPEN, PASSAGE_UNDECIDED, PASSAGE_CLOSED };

void job_fence_identify(struct call *call)
{
    struct job_fence_caller *recent = &call->mount->job_fence.recent[call->who % RECENT_CALLERS];
    if (!call->who)
        return;
    if (recent->who != call->who || call->since_ns >= recent->until_ns)
        *recent = (struct job_fence_caller){call->who, call->since_ns + RECENT_NS,
                                            job_lease_find(call->who)};
    if (recent->lease.pid_namespace) /* a killed caller is gone, but its call keeps the lease */
        call->job_fence.lease = recent->lease;
    call->request.by_job = call->job_fence.lease.pid_namespace != 0;
}

static enum passage passage_of(const struct call *call)
{
    INVARIANT(call->request.by_job);
    if (call->answered) /* its namespace's number may be another job's by now */
        return PASSAGE_CLOSED;
    const struct job_lease_term term = job_lease_read(call->job_fence.lease);
    const uint64_t now = job_lease_now_ms();
    if (now < term.valid_until_ms) /* JF1 */
        return PASSAGE_OPEN;
    const bool renewable = now < term.renewable_until_ms && !call->mount->severed; /* JF2 */
    return renewable ? PASSAGE_UNDECIDED : PASSAGE_CLOSED;
}

/* A verdict can end other calls, so the walk begins anew after each. */
static void examine(uv_timer_t *timer)
{
    const struct mount *mount = timer->data;
    bool waiting = false;
    for (struct call *call = mount->live; call;) {
        job_fence_verdict *decided = call->job_fence.decided;
        const enum passage passage = decided ? passage_of(call) : PASSAGE_UNDECIDED;
        if (!decided || passage == PASSAGE_UNDECIDED) {
            waiting |= decided != NULL;
            call = call->live_next;
            continue;
        }
        call->job_fence.decided = NULL;
        decided(call, passage == PASSAGE_OPEN);
        call = mount->live;
    }
    if (!waiting)
        uv_timer_stop(timer);
}

bool job_fence_delays(struct call *call, job_fence_verdict *decided)
{
    uv_timer_t *timer = &call->mount->job_fence.timer;
    INVARIANT(decided && !call->job_fence.decided);
    job_fence_identify(call);
    if (!call->request.by_job || passage_of(call) == PASSAGE_OPEN)
        return false;
    call->job_fence.decided = decided;
    if (!uv_is_active((uv_handle_t *)timer))
        uv_timer_start(timer, examine, EXAMINE_MS, EXAMINE_MS);
    return true;
}
