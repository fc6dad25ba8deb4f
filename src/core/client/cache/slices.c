/* SPDX-License-Identifier: MIT
 *
 * slices.c: see slices.h.
 *
 * Invariants
 *   SC1  The end of a slice is the arrival of its recall, as if the network had delayed it. If the
 *        slice is lost here, the primary's reminder ends it.
 *   SC2  It ends when programs have not changed the directory for about half a round trip. It lasts
 *        TRIPS_MAX round trips and F/40 at most, so that it is not late (client_leases.c, H4).
 */
#include "core/client/cache/slices.h"

#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define IDLE_NS   UINT64_C(3000000) /* enough for a shell to start its next program */
#define TRIPS_MAX 24u

static void wait_for_changes(struct slice *slice, uint64_t now)
{
    struct remote *remote = slice->remote;
    const uint64_t idle = IDLE_NS + remote->leases.round_trip.ns / 2, left = slice->ends_ns - now;
    INVARIANT(slice->ino && now <= slice->ends_ns); /* SC2 */
    slice->order = remote->order;
    remote->env->ops->timer_start(remote->env, &slice->timer, idle < left ? idle : left);
}

/* SC1 */
static void end(struct slice *slice)
{
    const uint64_t ino = slice->ino;
    struct message recall = remote_message(slice->remote, MESSAGE_RECALL);
    recall.session = slice->remote->session;
    recall.serial = slice->recall;
    recall.recall = (struct message_recall){.epoch = slice->epoch, .inos = &ino, .ino_count = 1};
    slice->ino = 0;
    leases_recall(slice->remote, slice->from, &recall);
}

static void check_use(struct env_timer *timer)
{
    struct slice *slice = OWNER(timer, struct slice, timer);
    const uint64_t now = remote_now(slice->remote);
    if (now < slice->ends_ns &&
        cache_is_newer(&slice->remote->leases.cache, slice->ino, (struct led){slice->order, 0}))
        wait_for_changes(slice, now);
    else
        end(slice);
}

void slice_begin(struct remote *remote, uint32_t from, const struct message_lease *lease)
{
    const uint64_t now = remote_now(remote), most = remote->timing.failover / 40;
    const uint64_t lasts = TRIPS_MAX * remote->leases.round_trip.ns;
    struct slice *slice = remote->leases.slices;
    INVARIANT(lease->prefetch->recall && lease->prefetch->exclusive_count == 1);
    while (slice < remote->leases.slices + SLICES_MAX && slice->ino)
        slice++;
    if (slice == remote->leases.slices + SLICES_MAX || !lease->prefetch->exclusive[0])
        return; /* SC1 */
    slice->timer.fire = check_use;
    slice->remote = remote;
    slice->ino = lease->prefetch->exclusive[0];
    slice->recall = lease->prefetch->recall;
    slice->epoch = lease->epoch;
    slice->from = from;
    slice->ends_ns = now + (lasts < most ? lasts : most);
    wait_for_changes(slice, now);
}

void slices_cancel(struct remote *remote, uint64_t ino)
{
    for (uint32_t i = 0; i < SLICES_MAX; i++) {
        struct slice *slice = &remote->leases.slices[i];
        if (!slice->remote || (ino && slice->ino != ino))
            continue;
        remote->env->ops->timer_stop(remote->env, &slice->timer);
        slice->ino = 0;
    }
}
