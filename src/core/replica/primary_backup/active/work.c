/* SPDX-License-Identifier: MIT
 *
 * work.c: what a transaction has done goes from its host to the replica that orders all changes
 * (hosted.c, HO2).
 *
 *     host -- WORK: the first piece, with whose commit it is --> leads
 *     host <-- WANTED: from byte n on -- leads           as long as there is more
 *     host <-- REPLY, for the client -- leads
 *
 * Law
 *   WO1  When all of it is there, who leads does as if the client had asked for the commit of a
 *        transaction that ran here.
 *   WO2  A piece is taken behind the one that it follows. One that comes twice is asked for no
 *        further; the first says that it all begins anew.
 *   WO3  All that comes counts as memory of transactions (T6).
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/primary_backup/active/private.h"
#include "core/txn/carried.h"

#define PIECE 1048576u /* bytes, at most */

struct work_coming {
    struct work_coming *next;
    uint64_t session, life, since;
    uint8_t *bytes;
    uint64_t total, have;
};

/* In `body`. */
struct work_head {
    uint64_t txn, total, at;
    uint32_t flags;
};
#define HEAD_BYTES 28u

static struct bytes put_head(const struct work_head *head, uint8_t out[HEAD_BYTES])
{
    struct cursor cur = cursor_over(out, HEAD_BYTES);
    put_u64(&cur, head->txn);
    put_u64(&cur, head->total);
    put_u64(&cur, head->at);
    put_u32(&cur, head->flags);
    INVARIANT(!cur.bad);
    return (struct bytes){out, HEAD_BYTES};
}

static bool get_head(struct bytes body, struct work_head *out)
{
    struct cursor cur = cursor_over(body.data, body.len);
    out->txn = get_u64(&cur);
    out->total = get_u64(&cur);
    out->at = get_u64(&cur);
    out->flags = get_u32(&cur);
    return !cur.bad && out->txn && !(out->txn >> 63) && out->at < out->total;
}

/* --- at the host --- */

void work_tell(struct hosting *h, struct transaction *t, uint64_t at)
{
    const struct carried what = {
        .numbers = t->numbers, .made = t->made, .made_count = t->made_count};
    uint8_t bytes[HEAD_BYTES];
    if (!t->carried.data)
        t->carried = carried_pack(&what, &t->ws);
    uint64_t left = t->carried.len - at,
             most = h->in.record_bytes < PIECE ? h->in.record_bytes : PIECE;
    struct work_head head = {t->id, t->carried.len, at, t->asked.flags};
    struct env_iov piece = {(void *)(uintptr_t)(t->carried.data + at), left < most ? left : most};
    struct message m = message_new(h->in.group, MESSAGE_WORK);
    m.session = t->session;
    m.slot = t->asked.slot;
    m.serial = t->asked.serial;
    m.number = t->asked.number; /* as its client said it: I3 of session.c */
    m.visit = (struct message_visit){
        .noted = t->asked.noted, .asker = t->asked.from, .txn_life = t->life};
    m.body = put_head(&head, bytes);
    arena_reset(&h->in.group->arena);
    wire_send(h->in.group->net, h->in.group->view.primary, &m, &piece, 1, &h->in.group->arena);
}

void work_wanted(struct hosting *h, uint32_t from, const struct message *m)
{
    struct work_head head;
    if (from != h->in.group->view.primary || !get_head(m->body, &head))
        return;
    struct transaction *t = hosted_find(h, m);
    if (t && t->closing && t->asked.serial == m->serial && head.total == t->carried.len)
        work_tell(h, t, head.at);
}

/* --- at who leads --- */

static struct work_coming **find(struct hosting *h, const struct message *m)
{
    struct work_coming **at = &h->coming;
    while (*at && ((*at)->session != m->session || (*at)->life != m->visit.txn_life))
        at = &(*at)->next;
    return at;
}

bool work_comes(struct hosting *h, const struct message *m)
{
    return m->visit.txn_life && *find(h, m) != NULL;
}

/* Its bytes are the caller's then. */
static void take_away(struct hosting *h, struct work_coming **at)
{
    struct work_coming *one = *at;
    *at = one->next;
    h->in.transactions->bytes -= one->total;
    free(one);
}

static struct work_coming **expect(struct hosting *h, const struct message *m,
                                   const struct work_head *head)
{
    uint64_t taken = h->in.transactions->bytes;
    if (taken > h->in.transaction_bytes || head->total > h->in.transaction_bytes - taken)
        return NULL;
    struct work_coming *one = zalloc(sizeof *one);
    *one = (struct work_coming){.next = h->coming,
                                .session = m->session,
                                .life = m->visit.txn_life,
                                .bytes = allocated(malloc(head->total)),
                                .total = head->total};
    h->coming = one;
    h->in.transactions->bytes += one->total;
    return &h->coming;
}

/* False: it cannot be. */
static bool unpack(struct hosting *h, struct transaction *t, struct bytes bytes)
{
    struct carried what;
    t->carried = bytes;
    t->bytes = bytes.len; /* WO3 */
    h->in.transactions->bytes += bytes.len;
    enum err err = carried_unpack(bytes, &t->ws, &what);
    t->numbers = what.numbers;
    t->made = what.made;
    t->made_count = t->made_room = what.made_count;
    return err == OK;
}

/* WO1 */
static void commit(struct hosting *h, uint32_t from, const struct message *m,
                   const struct work_head *head, struct bytes bytes)
{
    struct message request = *m;
    request.kind = MESSAGE_REQUEST;
    request.request = (struct message_request){0};
    request.request.op = (struct fs_op){
        .code = FS_COMMIT, .txn = head->txn, .flags = head->flags, .cred = {.checked = true}};
    request.body = request.payload = (struct bytes){NULL, 0};
    if (hosted_find(h, m)) { /* its commit is under way */
        free((void *)(uintptr_t)bytes.data);
        serve_request(h->in.clients, from, &request);
        return;
    }
    struct transaction *t = transaction_make(h->in.clients, m->session, &request.request.op);
    t->heard_ns = now_ns(h);
    t->life = m->visit.txn_life;
    t->refs++;
    if (unpack(h, t, bytes))
        serve_request(h->in.clients, from, &request);
    else
        serve_refuse(h->in.clients, from, &request, ERR_INVAL);
    if (t->refs == 2 && !t->ended) /* nobody has taken it up */
        transaction_end(t);
    transaction_unref(t);
}

static void want_more(struct hosting *h, uint32_t from, const struct message *m,
                      const struct work_coming *one, uint64_t txn)
{
    uint8_t bytes[HEAD_BYTES];
    struct work_head head = {txn, one->total, one->have, 0};
    struct message wanted = message_new(h->in.group, MESSAGE_WANTED);
    wanted.session = m->session;
    wanted.serial = m->serial;
    wanted.visit.txn_life = m->visit.txn_life;
    wanted.body = put_head(&head, bytes);
    send_message(h->in.group, from, &wanted);
}

void work_arrived(struct hosting *h, uint32_t from, const struct message *m)
{
    struct work_head head;
    if (!m->visit.txn_life || !get_head(m->body, &head) || m->payload.len == 0 ||
        m->payload.len > head.total - head.at)
        return;
    if (!serves(h)) {
        clients_moved(h->in.clients, from, m);
        return;
    }
    struct work_coming **at = find(h, m);
    if (*at && (*at)->total != head.total) {
        free((*at)->bytes);
        take_away(h, at);
    }
    at = find(h, m);
    if (!*at && head.at == 0)
        at = expect(h, m, &head);
    if (!at) {
        serve_refuse(h->in.clients, from, m, ERR_LIMIT);
        return;
    }
    struct work_coming *one = *at;
    if (!one || (one->have != head.at && head.at != 0)) /* WO2 */
        return;
    one->since = now_ns(h);
    if (one->have == head.at) {
        memcpy(one->bytes + one->have, m->payload.data, m->payload.len);
        one->have += m->payload.len;
    }
    if (one->have < one->total) {
        want_more(h, from, m, one, head.txn);
        return;
    }
    struct bytes bytes = {one->bytes, one->total};
    take_away(h, at);
    commit(h, from, m, &head, bytes);
}

void work_tick(struct hosting *h)
{
    struct work_coming **at = &h->coming;
    while (*at)
        if (now_ns(h) - (*at)->since > 2 * h->in.timing->failover) {
            free((*at)->bytes);
            take_away(h, at);
        } else {
            at = &(*at)->next;
        }
}

void work_forget_all(struct hosting *h)
{
    while (h->coming) {
        free(h->coming->bytes);
        take_away(h, &h->coming);
    }
}
