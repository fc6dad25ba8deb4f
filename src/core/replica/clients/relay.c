/* SPDX-License-Identifier: MIT
 *
 * relay.c: what a client says to any replica reaches the primary, where replicas remember nothing
 * of clients, or vote. So it is enough that a machine reaches one of them.
 *
 * Law
 *   Z9  A backup passes on what a client says, with the client's number (`asker`), to a primary
 *       that it has just heard of. What comes from another replica it passes on to nobody.
 *   Z10  An answer goes the way of its question: the replica in between is told the number again,
 *       and has nothing to remember.
 */
#include "core/replica/clients/private.h"

static void pass(struct clients *c, uint32_t to, const struct message *m, struct bytes payload)
{
    struct env_iov piece = {(void *)(uintptr_t)payload.data, payload.len};
    arena_reset(&c->group->arena);
    wire_send(c->group->net, to, m, &piece, payload.len ? 1 : 0, &c->group->arena);
}

bool relay_passes(struct clients *c, uint32_t from, const struct message *m)
{
    if (m->visit.asker || !c->group->ops->knows_leader(c->group))
        return false;
    struct message copy = *m;
    copy.visit.asker = from;
    MARK(relay_passed);
    bool writes = m->kind == MESSAGE_REQUEST && m->request.op.code == FS_WRITE;
    pass(c, c->group->view.primary, &copy, writes ? m->request.op.value : (struct bytes){NULL, 0});
    return true;
}

static bool is_answer(enum message_kind kind)
{
    return kind == MESSAGE_REPLY || kind == MESSAGE_RENEWED || kind == MESSAGE_MOVED ||
           kind == MESSAGE_HOLDS || kind == MESSAGE_CLAIM || kind == MESSAGE_GRANTED ||
           kind == MESSAGE_OPENED || kind == MESSAGE_RECALL || kind == MESSAGE_EVENTS ||
           kind == MESSAGE_CLOSES_NOTED;
}

bool clients_pass_answer(struct clients *c, const struct message *m)
{
    if (!m->visit.asker || !is_answer(m->kind))
        return false;
    if (c->host)
        c->host->answered(c->hosting, m);
    struct message copy = *m;
    copy.visit.asker = 0;
    pass(c, m->visit.asker, &copy, m->payload);
    return true;
}
