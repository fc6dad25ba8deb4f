/* SPDX-License-Identifier: MIT
 *
 * direct.c: see direct.h.
 *
 * Invariants
 *   DC1  A refusal leaves no trace: neither a failure in the slot, nor a turn of write-back. The
 *        client sends the same request again with all its bytes, and it takes effect once in
 *        whichever form comes first (session.c, I2).
 *   DC2  Only an unconfined client whose kernel is trusted gets or gives references.
 */
#include "core/replica/clients/direct.h"

#include <stdlib.h>
#include <string.h>

#include "core/replica/clients/private.h"

/* DC1 */
static void refuse(struct call *call)
{
    struct clients *c = call->clients;
    struct message m = message_new(c->group, MESSAGE_REPLY);
    INVARIANT(stamp_equal(call->request.stamp, STAMP_ZERO));
    m.session = call->session;
    m.slot = call->slot;
    m.serial = call->serial;
    m.err = ERR_AGAIN;
    m.body = chunk_references_encode(&(struct chunk_references){.length = 1}, &call->reply);
    if (!call->dropped)
        send_message(c->group, call->from, &m);
    call_free(call);
}

static void release(struct shared *shared)
{
    free(shared);
}

/* The operation gets its full length; the bytes between its edges are never stored. */
static bool take_write(struct call *call, const struct chunk_references *all)
{
    struct fs_op *op = &call->request.op;
    const struct bytes edges = op->value;
    if (all->count != 1 || (op->flags & FS_WRITE_CHANGES) || edges.len < all->head ||
        edges.len > all->head + PAGE_BYTES || edges.len > all->length)
        return false;
    uint32_t tail = (uint32_t)edges.len - all->head;
    struct shared *owner = zalloc(sizeof *owner + all->length);
    uint8_t *bytes = (uint8_t *)(owner + 1);
    *owner = (struct shared){.refs = 1, .release = release};
    memcpy(bytes, edges.data, all->head);
    memcpy(bytes + all->length - tail, edges.data + all->head, tail);
    shared_unref(call->payload);
    op->owner = call->payload = owner;
    op->value = (struct bytes){bytes, all->length};
    call->direct = (struct chunk_direct){
        .session = call->session, .reference = all->items[0], .head = all->head, .tail = tail};
    return true;
}

bool direct_call_begin(struct call *call, const struct message *m)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    struct chunk_references all;
    if (!m->body.len || !replica_chunks(c->replica)) /* for gossip the body is a vector clock */
        return true;
    bool may = op->cred.checked && !call_is_confined(call) && !op->txn && !call->asker && /* DC2 */
               chunk_direct_least(replica_chunks(c->replica)) &&
               chunk_references_decode(m->body, &call->reply, &all) == OK;
    if (op->code == FS_WRITE && (!may || !take_write(call, &all))) {
        refuse(call);
        return false;
    }
    if (may && (op->code == FS_WRITE || op->code == FS_READ))
        call->request.direct = &call->direct;
    return true;
}

bool direct_call_refused(struct call *call)
{
    if (!call->direct.refused || call->request.err != ERR_AGAIN)
        return false;
    refuse(call);
    return true;
}

void direct_call_reply(const struct call *call, struct message *m)
{
    if (m->err != OK || !call->direct.references.len)
        return;
    INVARIANT(call->request.op.code == FS_READ && !m->body.len);
    m->body = call->direct.references;
    m->reply.result.length = call->direct.inline_bytes;
}
