/* SPDX-License-Identifier: MIT
 *
 * extension.c: the points at which other schemes add to a call. For a change under the default
 * contract they do nothing.
 */
#include "core/replica/clients/private.h"
#include "core/replica/reconcile/serving/told.h"
#include "core/store/recent.h"

bool conflicts_takes(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    if (request->op.ino != FS_TOLD_INO || request->op.code != FS_READDIR)
        return false;
    enum err err = ERR_NOTSUP;
    if (call->kind != CALL_GUEST && (c->contract.apart || contract_is_lazy(&c->contract))) {
        err = told_list(c->store, replica_volume(c->replica), &request->op, &request->ws.arena,
                        &request->result);
        request->seen = store_last_stamp(c->store);
    }
    call_answer_now(call, err);
    return true;
}

void extension_commit(struct call *call)
{
    struct clients *c = call->clients;
    INVARIANT(call->kind == CALL_LEADER && call->phase == CALL_EXECUTING);
    if (c->cache_hints)
        c->cache_hints->note(call, store_last_stamp(c->store));
    call->extension.undone = c->group->ops->undone ? c->group->ops->undone(c->group) : 0;
}

/* Others may have come meanwhile with what does not fit together with the change. */
static bool may_be_undone(const struct call *call)
{
    const struct group *group = call->clients->group;
    if (!call->change || !group->ops->parted)
        return false;
    return group->ops->parted(group) || group->ops->undone(group) != call->extension.undone;
}

/* client/cache/memo.c, ME7. */
static void tell_written(struct call *call, struct message *m)
{
    const struct stamp since = call->extension.cached;
    uint64_t inos[RECENT_MAX];
    uint32_t count = 0;
    if (!since.time || call->kind == CALL_GUEST ||
        !store_written_since(call->clients->store, since, inos, &count))
        return;
    m->reply.written = (struct message_written){
        since, arena_copy(&call->reply, inos, sizeof *inos * count), count};
}

void extension_reply(struct call *call, struct message *m)
{
    struct clients *c = call->clients;
    INVARIANT(m->kind == MESSAGE_REPLY && call->phase == CALL_COMMITTING);
    m->visit = (struct message_visit){.noted = c->answers.last, .asker = call->asker};
    if (call_is_near(call) && contract_reads_alone(&c->contract))
        m->reply.before = call->near.state; /* see core/client/cache/memo.c */
    if (call_is_near(call) && call->transaction)
        m->visit.txn_life = call->transaction->life; /* hosted.c, HO5 */
    if (call->change && c->cache_hints)
        c->cache_hints->tell(call, m);
    if (c->group->ops->past)
        m->body = c->group->ops->past(c->group);
    tell_written(call, m);
    m->reply.parted = may_be_undone(call);
}
