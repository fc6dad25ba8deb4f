/* SPDX-License-Identifier: MIT
 *
 * own_user.c: see own_user.h.
 */
#include "core/client/session/own_user.h"

#include "core/base/mark.h"
#include "core/base/mutants_bound.h"
#include "core/client/remote_private.h"
#include "core/wire/binding.h"

/* OU2. The answer was on its way for `trip_ns` at most. */
static void set_clock(struct remote *remote, uint64_t told_ns, uint64_t trip_ns)
{
    const uint64_t local = remote->env->ops->wall_ns(remote->env);
    const uint64_t margin = remote->timing.failover / 4;
    const bool agrees = local + margin >= told_ns && local <= told_ns + trip_ns + margin;
    remote->user.clock_ns = (agrees ? local : told_ns) - remote_now(remote);
    const int64_t now = own_user_time(remote);
    if (remote->write_back.time > now + 2 * (int64_t)margin) /* a clock has been set back */
        remote->write_back.time = now;
}

/* An answer without an epoch says nothing of leases, and a delayed one may be out of date. */
static bool is_newest(const struct remote *remote, const struct message_terms *terms)
{
    return terms->lease.epoch && terms->lease.epoch >= remote->leases.epoch &&
           terms->sent_ns >= remote->user.asked_ns && terms->sent_ns <= remote_now(remote);
}

void own_user_told(struct remote *remote, const struct message *answer)
{
    struct own_user *user = &remote->user;
    const bool renews = answer->kind == MESSAGE_RENEWED;
    if ((!answer->user.bound && !user->digest) || (renews && !is_newest(remote, &answer->terms)))
        return;
    const uint64_t digest = answer->user.bound ? binding_digest(&answer->user) : 0;
    if (digest != user->digest) {
        binding_free(&user->cred);
        user->cred = binding_copy(&answer->user);
        user->digest = digest;
    }
    user->asked_ns = renews ? answer->terms.sent_ns : remote_now(remote);
    if (digest)
        set_clock(remote, answer->terms.wall_ns, remote_now(remote) - user->asked_ns);
}

bool own_user_bind(const struct remote *remote, struct fs_op *op)
{
    if (!remote->user.digest || MUTANT(bound_cache_unchecked))
        return true;
    binding_apply(&remote->user.cred, &op->cred);
    return binding_permits(op);
}

bool own_user_is_refused(const struct remote *remote, enum err err)
{
    return remote->user.digest && (err == ERR_ACCES || err == ERR_PERM);
}

int64_t own_user_time(const struct remote *remote)
{
    return (int64_t)(remote->user.digest ? remote_now(remote) + remote->user.clock_ns
                                         : remote->env->ops->wall_ns(remote->env));
}

void own_user_free(struct remote *remote)
{
    binding_free(&remote->user.cred);
}
