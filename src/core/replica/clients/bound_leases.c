/* SPDX-License-Identifier: MIT
 *
 * bound_leases.c: see bound_leases.h.
 */
#include "core/replica/clients/bound_leases.h"

#include "core/base/mutants_bound.h"
#include "core/fs/perm.h"
#include "core/fs/xattr_bucket.h"
#include "core/replica/clients/private.h"

static const struct fs_cred *cred_of(const struct call *call)
{
    return &call->request.op.cred;
}

static bool owns(const struct call *call, const struct inode *inode)
{
    return cred_of(call)->uid == 0 || cred_of(call)->uid == inode->uid;
}

static bool may_read(const struct call *call, const struct inode *inode)
{
    return owns(call, inode) || perm_evaluate(cred_of(call), inode, PERM_R) == OK;
}

/* A delegation would let it lock a file in ways that its user may not. */
bool bound_may_cache(const struct clients *c, const struct session *session,
                     const struct message *m)
{
    const struct message_request *request = &m->request;
    return passes_apply(c) && request->op.cred.bound && request->op.code != FS_LOCK &&
           (request->behind.sequence || request->user_digest == session->bound.user.digest);
}

/* --- changes that are written back --- */

static int64_t wall_ns(const struct clients *c)
{
    return (int64_t)c->env->ops->wall_ns(c->env);
}

/* WD5 */
static bool is_plausible(const struct clients *c, int64_t time)
{
    return passes_apply(c) && time > 0 && time <= wall_ns(c) + (int64_t)c->timing.failover;
}

void bound_arrived(struct call *call)
{
    if (!bound_call_is(&call->bound))
        return;
    if (call->clients->lessees.soft) { /* it gets no lease there, so it has no turn to wait for */
        call->able = false;
        call->sequence = call->after = call->first = 0;
    }
    if (cred_of(call)->bound && !is_plausible(call->clients, call->now) &&
        !MUTANT(bound_time_believed))
        call->request.op.now = call->now = 0;
    call->bound.has_other_time = !call->now;
}

static bool writes_own(void *ctx, const struct ws_found *object)
{
    struct call *call = ctx;
    struct inode inode;
    if (object->key.kind != OBJECT_INODE || !object->version.present)
        return true;
    return inode_decode(&call->request.ws.arena, object->key.ino, object->version.value, &inode) ==
               OK &&
           owns(call, &inode);
}

/* Another call may have taken the number since this one came. */
static bool has_unused_number(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    struct object_version there;
    return !fs_takes_number(op) || MUTANT(bound_number_used_again) ||
           (store_get(call->clients->store, key_inode(op->new_ino), STAMP_MAX, &there) == OK &&
            stamp_equal(there.stamp, STAMP_ZERO));
}

enum err bound_permits(struct call *call)
{
    if (!bound_call_is(&call->bound) || !call->sequence)
        return OK;
    for (const struct call *one = call; one; one = batch_next(one))
        if (!has_unused_number(one))
            return ERR_PERM;
    return ws_each_object(&call->request.ws, true, writes_own, call) ? OK : ERR_PERM;
}

static bool raise_to(int64_t *time, int64_t least)
{
    const bool is_lower = *time < least;
    if (is_lower)
        *time = least;
    return is_lower;
}

/* `was` has the mode 0 if the inode is new. False: it stays as it is. */
static bool raise_times(struct inode *is, const struct inode *was, int64_t oldest)
{
    const bool is_changed = !was->mode || is->version != was->version || is->ctime != was->ctime;
    const bool follows = was->mode && was->ctime >= oldest && was->ctime < INT64_MAX;
    bool raised = is_changed && raise_to(&is->ctime, follows ? was->ctime + 1 : oldest);
    if (!was->mode)
        raised |= raise_to(&is->btime, oldest);
    if (is->closed.number != was->closed.number)
        raised |= raise_to(&is->closed.at, oldest);
    return raised;
}

static void correct_attr(struct fs_attr *attr, const struct inode *inode)
{
    if (attr->ino != inode->ino)
        return;
    attr->ctime = inode->ctime;
    attr->btime = inode->btime;
}

static bool raise_times_of(void *ctx, const struct ws_found *object)
{
    struct call *call = ctx;
    struct workspace *ws = &call->request.ws;
    const int64_t oldest = wall_ns(call->clients) - (int64_t)call->clients->timing.failover;
    struct object_version before;
    struct inode is, was = {};
    if (object->key.kind != OBJECT_INODE || !object->version.present ||
        inode_decode(&ws->arena, object->key.ino, object->version.value, &is) != OK ||
        (ws_supplied(ws, object->key, &before) &&
         inode_decode(&ws->arena, is.ino, before.value, &was) != OK) ||
        !raise_times(&is, &was, oldest))
        return true;
    ws_put(ws, object->key, inode_encode(&ws->arena, &is));
    correct_attr(&call->request.result.attr, &is);
    correct_attr(&call->request.result.attr2, &is);
    call->bound.has_other_time = true;
    return true;
}

/* The version and the mtime stay as the client has answered them. So its later changes still meet
 * their preconditions (core/fs/precondition.h), however late they come. */
void bound_raise_times(struct call *call)
{
    if (bound_call_is(&call->bound) && call->change && !call->request.op.txn &&
        passes_apply(call->clients) && !MUTANT(bound_ctime_believed))
        ws_each_object(&call->request.ws, true, raise_times_of, call);
}

/* It is checked against the state before the batch. That is enough, because a batch changes only
 * what its user owns, and an owner passes a directory whatever its mode. A directory's new parent
 * has to be in the store, for PP1 of passes.h. */
bool bound_may_follow(const struct call *head, struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (bound_call_is(&head->bound) != bound_call_is(&call->bound))
        return false;
    if (!bound_call_is(&call->bound))
        return true;
    if (op->code == FS_RENAME && op->ino != op->ino2 &&
        (batch_makes(head, op->ino) || batch_makes(head, op->ino2)))
        return false;
    return paths_admit(call) && call->bound.has_passes;
}

/* --- leases --- */

/* WD3. Nothing can be found in a directory that is removed, or that the user cannot search. */
static bool takes_pass(struct call *call, uint64_t ino)
{
    struct inode inode;
    const enum err err = paths_read_inode(call, STAMP_MAX, ino, &inode);
    if (err != OK)
        return err == ERR_NOENT;
    return !inode_is_dir(&inode) || !inode.nlink || !passes_may_search(cred_of(call), &inode) ||
           passes_take(call, ino);
}

/* Its client relies on the leases of what it has written back. So it gets them in any case. */
static bool or_withdraws(struct call *call, bool covered)
{
    struct session *session = covered || !call->sequence ? NULL : bound_session_of(call);
    if (session)
        bound_withdraw(call->clients, session);
    return covered || session;
}

bool bound_has_answered(const struct call *call, const struct session *session)
{
    return call->sequence && (!session->bound.is_bound || session->exclusive_count ||
                              session->write_back.presence != PRESENT);
}

bool bound_leases_supply(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (!bound_call_is(&call->bound))
        return true;
    const struct session *session = bound_session_of(call);
    const bool is_plain = call->change || lease_is_plain_read(&call->request) ||
                          op->code == FS_LISTXATTR; /* bound_leases_show judges the values */
    if (!session || op->ino >= FS_VERSIONS_INO || !is_plain)
        return false;
    if (penalty_applies(call->clients, session)) /* PN2 of penalties.h */
        return bound_has_answered(call, session) && or_withdraws(call, false);
    const bool joins = op->code == FS_LINK || op->code == FS_RENAME;
    return or_withdraws(call, !session->bound.is_withdrawing && call->bound.has_passes &&
                                  call->bound.withdrawals == session->bound.withdrawals &&
                                  takes_pass(call, op->ino) &&
                                  (!joins || takes_pass(call, op->ino2)));
}

bool bound_leases_cover(struct call *call, uint64_t ino)
{
    return !bound_call_is(&call->bound) || or_withdraws(call, takes_pass(call, ino));
}

static bool begins_with(struct bytes name, const char *prefix)
{
    return name.len >= strlen(prefix) && memcmp(name.data, prefix, strlen(prefix)) == 0;
}

/* A bucket has all names with one hash, and the client knows the salt. Of a directory that reveals
 * only a name that it has guessed; of extended attributes it would reveal the value. */
bool bound_leases_show(struct call *call, const struct ws_found *object)
{
    struct xattr_bucket bucket;
    struct inode inode;
    if (!bound_call_is(&call->bound) || object->key.kind != OBJECT_XATTR ||
        !object->version.present || cred_of(call)->uid == 0 || MUTANT(bound_gets_any_attribute))
        return true;
    if (xattr_bucket_decode(&call->request.ws.arena, object->version.value, &bucket) != OK ||
        paths_read_inode(call, STAMP_MAX, object->key.ino, &inode) != OK)
        return false;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (begins_with(bucket.list[i].name, "trusted.") ||
            (begins_with(bucket.list[i].name, "user.") && !may_read(call, &inode)))
            return false;
    return true;
}

bool bound_leases_list(struct call *call, uint64_t dir)
{
    struct inode inode;
    if (!bound_call_is(&call->bound) || MUTANT(bound_lists_any_directory))
        return true;
    return paths_read_inode(call, STAMP_MAX, dir, &inode) == OK && may_read(call, &inode) &&
           passes_take(call, dir);
}

bool bound_leases_exclude(struct call *call, uint64_t ino)
{
    struct inode inode;
    if (!bound_call_is(&call->bound) || MUTANT(bound_excludes_any_inode))
        return true;
    return paths_read_inode(call, STAMP_MAX, ino, &inode) == OK && owns(call, &inode);
}
