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

struct job_lease_name job_fence_lease_of(struct mount *mount, uint32_t who)
{
    struct job_fence_caller *recent = &mount->job_fence.recent[who % RECENT_CALLERS];
    if (!who)
        return (struct job_lease_name){0};
    if (recent->who != who || mount->now_ns >= recent->until_ns)
        *recent = (struct job_fence_caller){who, mount->now_ns + RECENT_NS, job_lease_find(who)};
    return recent->lease;
}

/* JF4. With session semantics a page reaches the volume only when its file is published. */
static struct job_lease_name lease_of_call(const struct call *call)
{
    struct mount *mount = call->mount;
    if (!call->kernel.writes_page)
        return job_fence_lease_of(mount, call->who);
    const struct opened *opened = mount->options.editions ? NULL : opened_find(mount, call->file);
    return opened ? opened->lease : (struct job_lease_name){0};
}

void job_fence_identify(struct call *call)
{
    const struct job_lease_name lease = lease_of_call(call);
    if (lease.pid_namespace) /* a killed caller is gone, but its call keeps the lease */
        call->job_fence.lease = lease;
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
