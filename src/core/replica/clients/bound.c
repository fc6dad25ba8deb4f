/* SPDX-License-Identifier: MIT
 *
 * bound.c: see bound.h.
 */
#include "core/replica/clients/bound.h"

#include "core/base/mutants_bound.h"
#include "core/fs/perm.h"
#include "core/replica/clients/private.h"
#include "core/wire/binding.h"

#define BOUND_MARK UINT64_C(0xfffffff1) /* the slot that says that a session is bound */

uint64_t bound_hold_ns(const struct clients *c)
{
    return BOUND_HOLD * c->timing.failover + grace(c);
}

struct session *bound_session_of(const struct call *call)
{
    if (!bound_call_is(&call->bound) || call->kind != CALL_LEADER)
        return NULL;
    struct session *session = session_find(call->clients, call->session);
    return session && session->bound.user.digest ? session : NULL;
}

static void forget_user(struct bound_user *user)
{
    binding_free(&user->cred);
    user->digest = 0;
}

/* --- withdrawals --- */

static bool has_leases(const struct session *session)
{
    return session->held_grants.oldest || session->recalled_grants.oldest;
}

void bound_withdraw(struct clients *c, struct session *session)
{
    struct bound_session *bound = &session->bound;
    INVARIANT(bound->is_bound);
    if (bound->is_withdrawing)
        return;
    bound->is_withdrawing = true;
    bound->withdrawn_ns = now_ns(c);
    bound->withdrawals++;
    c->withdrawing++;
}

static void end_withdrawal(struct clients *c, struct session *session)
{
    passes_clear(c, session);
    forget_user(&session->bound.former);
    c->withdrawing -= session->bound.is_withdrawing;
    session->bound.is_withdrawing = false;
}

void bound_go_on(struct clients *c, struct session *session)
{
    if (!session->bound.is_withdrawing || session->recalled_grants.oldest)
        return;
    if (has_leases(session))
        client_leases_recall_more(c, session);
    else
        end_withdrawal(c, session);
}

/* BO5. It could return each lease in time, and take others meanwhile. */
void bound_hinders(struct session *session, struct call *call)
{
    penalties_note_wait(call, session);
    if (bound_has_held(call->clients, session, call->began_ns))
        bound_withdraw(call->clients, session);
}

bool bound_holds(const struct clients *c, const struct session *session)
{
    return session->exclusive_count || (has_leases(session) && now_ns(c) < session->promised_until);
}

bool bound_has_held(const struct clients *c, const struct session *session, uint64_t since)
{
    return session->bound.is_bound && now_ns(c) >= since + bound_hold_ns(c) &&
           !MUTANT(bound_holds_for_ever);
}

static bool withdrawal_is_overdue(const struct clients *c, const struct session *session)
{
    return session->bound.is_withdrawing && session->exclusive_count &&
           bound_has_held(c, session, session->bound.withdrawn_ns);
}

bool bound_is_overdue(const struct clients *c, const struct session *session)
{
    const struct grant *recalled = session->recalled_grants.oldest;
    const bool is_away = session->write_back.presence != PRESENT && c->away_until;
    return withdrawal_is_overdue(c, session) ||
           (is_away && bound_has_held(c, session, c->away_until)) ||
           (session->exclusive_count && recalled && bound_has_held(c, session, recalled->since));
}

void bound_tick(struct clients *c)
{
    struct session *session, *overdue = NULL;
    if (!c->withdrawing)
        return;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        bound_go_on(c, session);
        if (withdrawal_is_overdue(c, session) && now_ns(c) >= session->promised_until)
            overdue = session;
    }
    if (overdue && clients_may_record(c)) /* one a tick: it is a commit */
        (void)write_back_end(c, overdue);
}

/* --- users --- */

static bool loses_group(const struct fs_cred *was, const struct fs_cred *is)
{
    for (uint32_t i = 0; i < was->group_count; i++)
        if (!perm_in_group(is, was->groups[i]))
            return true;
    return !perm_in_group(is, was->gid);
}

/* BO2. A commit does not check the operations of its transaction again. */
static void follow(struct clients *c, struct session *session, const struct fs_cred *user)
{
    struct bound_session *bound = &session->bound;
    const uint64_t digest = binding_digest(user);
    struct bound_user was = bound->user;
    if (digest == was.digest)
        return;
    bound->is_bound = true;
    bound->user = (struct bound_user){binding_copy(user), digest};
    if (!was.digest)
        return;
    const bool loses = loses_group(&was.cred, user);
    if (!bound->former.digest && !MUTANT(groups_keep_leases)) {
        bound->former = was;
        bound_withdraw(c, session);
        bound_go_on(c, session);
    } else {
        forget_user(&was);
    }
    if (loses)
        transactions_end(c, session->id);
}

bool bound_is_its_own(const struct session *session, const struct message *m)
{
    return !session || !m->user.bound || !session->bound.user.digest ||
           session->bound.user.cred.uid == m->user.uid;
}

void bound_heard(struct clients *c, struct session *session, const struct message *m)
{
    INVARIANT(bound_is_its_own(session, m));
    if (m->user.bound)
        follow(c, session, &m->user);
}

void bound_tell(const struct clients *c, const struct session *session, struct message *answer)
{
    const struct bound_session *bound = &session->bound;
    if (!bound->user.digest || !passes_apply(c))
        return;
    answer->user = bound->former.digest ? bound->former.cred : bound->user.cred; /* BO2 */
    answer->terms.wall_ns = c->env->ops->wall_ns(c->env);
}

static void give_groups(struct call *call, const struct fs_cred *user, uint64_t digest)
{
    struct fs_cred own = *user;
    if (call->bound.digest == digest || !call->request.op.cred.bound ||
        MUTANT(waiting_call_keeps_groups))
        return;
    if (own.group_count)
        own.groups = arena_copy(&call->reply, own.groups, sizeof *own.groups * own.group_count);
    binding_apply(&own, &call->request.op.cred);
    call->bound.digest = digest;
    call->caches &= call->sequence != 0; /* WD1 */
}

void bound_renew_groups(struct call *call)
{
    const struct session *session = bound_session_of(call);
    if (!session)
        return;
    const struct bound_session *bound = &session->bound;
    const bool was_answered =
        bound->former.digest && call_is_written_back(call) && session->exclusive_count;
    const struct bound_user *user = was_answered ? &bound->former : &bound->user;
    give_groups(call, &user->cred, user->digest);
}

/* BO3. False: its client may still use the former groups. */
static bool follow_session(struct clients *c, struct session *session, const struct fs_cred *user)
{
    follow(c, session, user);
    if (!bound_holds(c, session) && !MUTANT(former_groups_linger))
        forget_user(&session->bound.former);
    return !session->bound.former.digest || !bound_holds(c, session);
}

/* BO3. False: it is being executed with other groups. */
static bool follow_call(struct call *call, const struct fs_cred *user)
{
    const uint64_t digest = binding_digest(user);
    if (call->phase == CALL_BLOCKED && !bound_session_of(call)) /* as with `server = stateless` */
        give_groups(call, user, digest);
    return call->phase != CALL_EXECUTING || call->bound.digest == digest;
}

bool clients_follow_users(struct clients *c, bound_user_fn *user_of, void *ctx)
{
    struct session *session;
    if (!leads(c))
        return now_ns(c) >= c->leases.horizon.granted;
    bool done = !clients_owe_leases(c);
    RB_FOREACH(session, sessions, &c->sessions)
    if (session->bound.user.digest) {
        const struct fs_cred user = user_of(ctx, session->bound.user.cred.uid);
        done &= follow_session(c, session, &user);
    }
    for (struct call *call = c->calls; call; call = call->next)
        if (bound_call_is(&call->bound) && call->request.op.cred.bound) {
            const struct fs_cred user = user_of(ctx, call->request.op.cred.uid);
            done &= follow_call(call, &user);
        }
    watchers_follow_users(c, user_of, ctx);
    return done;
}

/* --- the session's objects --- */

bool bound_record(struct clients *c, struct session *session)
{
    static const uint8_t mark[] = {1};
    return !session->bound.is_bound ||
           session_put(c, session->id, BOUND_MARK, (struct bytes){mark, sizeof mark}, false) == OK;
}

void bound_load(struct session *session, uint64_t slot)
{
    session->bound.is_bound |= slot == BOUND_MARK;
}

void bound_free(struct clients *c, struct session *session)
{
    end_withdrawal(c, session);
    forget_user(&session->bound.user);
}
