/* SPDX-License-Identifier: MIT
 *
 * direct.c: see direct.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/client/direct/private.h"
#include "core/client/routing/locate.h"
#include "core/fs/snapshots.h"

#define DOUBLINGS    6u  /* of the backoff, which begins at F/2 */
#define FADES_IN     16u /* calls */
#define TIMEOUT_MOST 4u  /* failover times */

/* --- for the parts --- */

bool window_has_room(const struct direct *d, const struct window *window)
{
    return window->bytes < drain_dirty_limit(&window->drain, direct_failover(d) / 2);
}

void window_enter(const struct direct *d, struct window *window, uint64_t bytes)
{
    drain_account(&window->drain, window->bytes, direct_now(d));
    window->bytes += bytes;
}

void window_leave(struct direct *d, struct window *window, uint64_t bytes,
                  const struct chunk_call *passed)
{
    INVARIANT(window->bytes >= bytes);
    drain_answered(&window->drain, window->bytes, passed ? bytes : 0, direct_now(d));
    window->bytes -= bytes;
    if (!passed)
        return;
    uint64_t took = direct_now(d) - passed->sent_ns;
    uint64_t faded = window->latency_ns - window->latency_ns / FADES_IN;
    window->latency_ns = took > faded ? took : faded;
    /* The requests that wait do not wait for the primary; but its silence has to be noticed. */
    if (d->remote->asked_ns < d->remote->route.heard_ns)
        d->remote->asked_ns = d->remote->route.heard_ns;
    d->remote->drain.moved_ns = direct_now(d);
}

uint64_t window_timeout_ns(const struct direct *d, const struct window *window)
{
    uint64_t least = direct_failover(d), wanted = 4 * window->latency_ns;
    return wanted < least ? least : wanted > TIMEOUT_MOST * least ? TIMEOUT_MOST * least : wanted;
}

uint64_t direct_backoff_ns(const struct direct *d, uint32_t strikes)
{
    return direct_failover(d) / 2 << (strikes < DOUBLINGS ? strikes : DOUBLINGS);
}

void direct_fall_back(struct direct *d, struct slot *slot)
{
    INVARIANT(slot->direct.state == DIRECT_NONE);
    slot_take_back(d->remote, slot);
    slot->direct.state = DIRECT_FALLBACK;
    slot_outdate(slot);
    d->remote->status.direct_fallbacks++;
    remote_wake(d->remote, direct_now(d));
}

void direct_tell(struct direct *d, const struct chunk_packet *packet, enum err err)
{
    struct remote *remote = d->remote;
    struct message message = remote_message(remote, MESSAGE_CHUNK_LOAN);
    message.session = remote->session;
    message.err = err;
    if (remote->route.view
            .number) /* if it is lost, the loan expires and the scrub finds the copy */
        (void)chunk_packet_send(remote->net, locate_primary(remote), &message, packet,
                                &d->client.out);
}

/* --- its life --- */

/* An offer is not withdrawn: a volume that returns to data = log refuses loans instead. */
void direct_offered(struct remote *remote, const struct message *message)
{
    if (remote->direct || !remote->options.direct || message->terms.direct_least < 2 * PAGE_BYTES)
        return;
    struct direct *d = remote->direct = zalloc(sizeof *d);
    d->remote = remote;
    d->least = message->terms.direct_least;
    d->view = remote->route.view.number;
    TAILQ_INIT(&d->reads);
    TAILQ_INIT(&d->waiting);
    chunk_client_init(&d->client, remote->env, remote->net, remote->options.volume);
}

bool direct_is_offered(const struct remote *remote)
{
    return remote->direct != NULL;
}

void direct_close(struct remote *remote)
{
    if (remote->direct)
        direct_streams_end(remote->direct, true);
}

void direct_free(struct remote *remote)
{
    struct direct *d = remote->direct;
    if (!d)
        return;
    remote->timer_at = 0; /* nothing starts the timer any more */
    for (uint32_t i = 0; i < remote->slot_count; i++)
        direct_release(remote, &remote->slots[i]);
    direct_streams_end(d, false);
    INVARIANT(!d->in.bytes && !d->out.bytes && TAILQ_EMPTY(&d->client.calls));
    chunk_client_free(&d->client);
    free(d);
    remote->direct = NULL;
}

void direct_tick(struct remote *remote)
{
    struct direct *d = remote->direct;
    if (!d)
        return;
    chunk_client_tick(&d->client);
    direct_writes_tick(d);
    direct_reads_go_on(d);
}

void direct_lost(struct remote *remote, uint32_t node)
{
    if (!remote->direct || TAILQ_EMPTY(&remote->direct->client.calls))
        return;
    chunk_client_lost(&remote->direct->client, node);
    remote_wake(remote, remote_now(remote));
}

void direct_relocate(struct remote *remote)
{
    if (!remote->direct)
        return;
    struct chunk_client *client = &remote->direct->client;
    client->net = remote->net;
    for (uint32_t i = 0; i < client->peer_count; i++)
        chunk_client_lost(client, client->peers[i].node);
}

bool direct_deliver(struct remote *remote, uint32_t from, const struct message *message)
{
    uint32_t kind = message->kind;
    if (kind != MESSAGE_CHUNK_ANSWER && kind != MESSAGE_CHUNK_LENT)
        return false;
    if (remote->direct)
        chunk_client_answered(&remote->direct->client, from, message);
    return true;
}

/* --- a slot's request --- */

/* Transactions and snapshots see other states, and the primary judges an unchecked operation. */
static bool is_plain(const struct fs_op *op)
{
    return op->cred.checked && !op->txn && op->ino < FS_VERSIONS_INO;
}

bool direct_holds(struct remote *remote, struct slot *slot)
{
    struct direct *d = remote->direct;
    const struct fs_op *op = &slot->asked.request->op;
    if (!d)
        return false;
    if (slot->direct.state == DIRECT_NONE && !slot->attempts.count && slot->phase == SLOT_NEW &&
        is_plain(op) && direct_write_suits(d, op))
        direct_write_begin(d, slot);
    return slot->direct.state == DIRECT_DOWNLOAD ||
           (slot->direct.state == DIRECT_UPLOAD && !direct_write_is_ready(slot));
}

void direct_encode(struct remote *remote, struct slot *slot, struct message *m)
{
    const struct fs_op *op = &m->request.op;
    const struct direct *d = remote->direct;
    if (slot->direct.state == DIRECT_UPLOAD)
        direct_write_encode(slot, m);
    else if (d && op->code == FS_READ && op->length >= d->least && is_plain(op) &&
             slot->direct.state != DIRECT_FALLBACK)
        m->body =
            chunk_references_encode(&(struct chunk_references){.length = FS_IO_MAX}, &slot->arena);
}

/* One that comes twice, or after the fallback, is dropped. */
bool direct_takes_reply(struct remote *remote, struct slot *slot, uint32_t from,
                        const struct message *reply)
{
    struct direct *d = remote->direct;
    if (!d || !reply->body.len)
        return false;
    if (slot->direct.state == DIRECT_UPLOAD)
        direct_write_refused(d, slot);
    else if (slot->asked.request->op.code == FS_READ && slot->direct.state == DIRECT_NONE)
        direct_read_begin(d, slot, from, reply);
    return true;
}

void direct_release(struct remote *remote, struct slot *slot)
{
    if (slot->direct.state == DIRECT_DOWNLOAD)
        direct_read_end(remote->direct, slot);
    if (slot->direct.state == DIRECT_UPLOAD)
        direct_write_end(remote->direct, slot);
}

uint64_t direct_dirty_limit(const struct remote *remote, const struct fs_op *op)
{
    const struct direct *d = remote->direct;
    if (!d || !is_plain(op) || !direct_write_suits(d, op))
        return 0;
    return drain_dirty_limit(&d->out.drain, direct_failover(d) / 2);
}
