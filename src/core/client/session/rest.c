/* SPDX-License-Identifier: MIT
 *
 * rest.c: see rest.h.
 */
#include "core/base/mark.h"
#include "core/client/cache/policy.h"
#include "core/client/remote_private.h"

/* Both in times `failover`. */
#define UNUSED_FOR 5u
#define PAUSE      8u

static bool is_possible(const struct remote *remote)
{
    return remote->route.ops == &route_primary && remote->policy == &policy_primary &&
           remote->primary_version && remote->session && remote->route.serves;
}

static bool holds_nothing(const struct remote *remote)
{
    return !remote->busy && !remote->waiting_count && !remote->sync_count && !remote_owes(remote) &&
           !agent_locks_in_use(remote) && !remote->watchers && !remote_is_recovering(remote) &&
           remote->leaving.state == LEAVING_NOT;
}

bool rest_is_due(const struct remote *remote, uint64_t now)
{
    const uint64_t usual = UNUSED_FOR * remote->timing.failover;
    const uint64_t unused = usual > remote->timing.lease ? usual : remote->timing.lease;
    return is_possible(remote) && now - remote->rest.used_ns >= unused &&
           remote->rest.answered == remote->leases.answered && holds_nothing(remote);
}

/* RS3 */
static void break_silence(struct remote *remote, uint64_t now)
{
    if (remote->rest.is_quiet && !MUTANT(rest_counts_as_silence))
        remote->route.heard_ns = now;
    remote->rest.is_quiet = false;
}

uint64_t rest_renews(struct remote *remote, uint64_t now)
{
    break_silence(remote, now);
    return rest_is_due(remote, now) ? PAUSE * remote->timing.failover : 0;
}

void rest_renewed(struct remote *remote, const struct message_terms *terms)
{
    const bool rests = terms->pause_ns && rest_is_due(remote, remote_now(remote));
    remote->rest.pause_ns = rests ? terms->pause_ns : 0;
    remote->rest.is_quiet = rests;
}

static void end(struct remote *remote, uint64_t now)
{
    break_silence(remote, now);
    remote->rest.pause_ns = 0;
}

/* A hoard reports once a minute what it has, which is no use by a program. */
void rest_asks(struct remote *remote, const struct fs_op *op, uint64_t now)
{
    end(remote, now);
    if (op->code != FS_WRITE || !(op->flags & FS_WRITE_CHANGES))
        remote->rest.used_ns = now;
}

void rest_tick(struct remote *remote, uint64_t now)
{
    struct rest *rest = &remote->rest;
    if (rest->answered != remote->leases.answered || !rest->used_ns)
        rest->used_ns = now;
    rest->answered = remote->leases.answered;
    if (!rest->pause_ns)
        return;
    const bool unanswered =
        !rest->is_quiet && now - remote->route.heard_ns > remote->timing.failover;
    if (unanswered || !rest_is_due(remote, now))
        end(remote, now);
    else if (now < remote->renewed_ns + rest->pause_ns)
        remote_wake(remote, remote->renewed_ns + rest->pause_ns);
}
