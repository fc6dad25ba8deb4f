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

#include "core/replica/clients/private.h"
#include "core/replica/primary_backup/active/hosted.h"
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

void work_tell(struct transaction *t, uint64_t at)
{
    struct clients *c = t->clients;
    const struct carried what = {
        .numbers = t->numbers, .made = t->made, .made_count = t->made_count};
    uint8_t bytes[HEAD_BYTES];
    if (!t->carried.data)
        t->carried = carried_pack(&what, &t->ws);
    uint64_t left = t->carried.len - at, most = c->record_bytes < PIECE ? c->record_bytes : PIECE;
    struct work_head head = {t->id, t->carried.len, at, t->asked.flags};
    struct env_iov piece = {(void *)(uintptr_t)(t->carried.data + at), left < most ? left : most};
    struct message m = message_new(c->group, MESSAGE_WORK);
    m.session = t->session;
    m.life = t->life;
    m.slot = t->asked.slot;
    m.serial = t->asked.serial;
    m.number = t->asked.number; /* as its client said it: I3 of session.c */
    m.visit = (struct message_visit){.noted = t->asked.noted, .asker = t->asked.from};
    m.body = put_head(&head, bytes);
    arena_reset(&c->group->arena);
    wire_send(c->group->net, c->group->view.primary, &m, &piece, 1, &c->group->arena);
}

void work_wanted(struct clients *c, uint32_t from, const struct message *m)
{
    struct work_head head;
    if (from != c->group->view.primary || !get_head(m->body, &head))
        return;
    struct transaction *t = hosted_find(c, m);
    if (t && t->closing && t->asked.serial == m->serial && head.total == t->carried.len)
        work_tell(t, head.at);
}

/* --- at who leads --- */

static struct work_coming **find(struct clients *c, const struct message *m)
{
    struct work_coming **at = &c->hosting.coming;
    while (*at && ((*at)->session != m->session || (*at)->life != m->life))
        at = &(*at)->next;
    return at;
}

bool work_comes(struct clients *c, const struct message *m)
{
    return m->life && *find(c, m) != NULL;
}

/* Its bytes are the caller's then. */
static void take_away(struct clients *c, struct work_coming **at)
{
    struct work_coming *one = *at;
    *at = one->next;
    c->transactions.bytes -= one->total;
    free(one);
}

static struct work_coming **expect(struct clients *c, const struct message *m,
                                   const struct work_head *head)
{
    uint64_t taken = c->transactions.bytes;
    if (taken > c->transaction_bytes || head->total > c->transaction_bytes - taken)
        return NULL;
    struct work_coming *one = zalloc(sizeof *one);
    *one = (struct work_coming){.next = c->hosting.coming,
                                .session = m->session,
                                .life = m->life,
                                .bytes = allocated(malloc(head->total)),
                                .total = head->total};
    c->hosting.coming = one;
    c->transactions.bytes += one->total;
    return &c->hosting.coming;
}

/* False: it cannot be. */
static bool unpack(struct transaction *t, struct bytes bytes)
{
    struct carried what;
    t->carried = bytes;
    t->bytes = bytes.len; /* WO3 */
    t->clients->transactions.bytes += bytes.len;
    enum err err = carried_unpack(bytes, &t->ws, &what);
    t->numbers = what.numbers;
    t->made = what.made;
    t->made_count = t->made_room = what.made_count;
    return err == OK;
}

/* WO1 */
static void commit(struct clients *c, uint32_t from, const struct message *m,
                   const struct work_head *head, struct bytes bytes)
{
    struct message request = *m;
    request.kind = MESSAGE_REQUEST;
    request.op = (struct fs_op){
        .code = FS_COMMIT, .txn = head->txn, .flags = head->flags, .cred = {.checked = true}};
    request.body = request.payload = (struct bytes){NULL, 0};
    if (hosted_find(c, m)) { /* its commit is under way */
        free((void *)(uintptr_t)bytes.data);
        serve_request(c, from, &request);
        return;
    }
    struct transaction *t = transaction_make(c, m->session, &request.op);
    t->heard_ns = now_ns(c);
    t->life = m->life;
    t->refs++;
    if (unpack(t, bytes))
        serve_request(c, from, &request);
    else
        serve_refuse(c, from, &request, ERR_INVAL);
    if (t->refs == 2 && !t->ended) /* nobody has taken it up */
        transaction_end(t);
    transaction_unref(t);
}

static void want_more(struct clients *c, uint32_t from, const struct message *m,
                      const struct work_coming *one, uint64_t txn)
{
    uint8_t bytes[HEAD_BYTES];
    struct work_head head = {txn, one->total, one->have, 0};
    struct message wanted = message_new(c->group, MESSAGE_WANTED);
    wanted.session = m->session;
    wanted.serial = m->serial;
    wanted.life = m->life;
    wanted.body = put_head(&head, bytes);
    send_message(c->group, from, &wanted);
}

void work_arrived(struct clients *c, uint32_t from, const struct message *m)
{
    struct work_head head;
    if (!m->life || !get_head(m->body, &head) || m->payload.len == 0 ||
        m->payload.len > head.total - head.at || !contract_certifies(&c->contract))
        return;
    if (!serves(c)) {
        clients_moved(c, from, m);
        return;
    }
    struct work_coming **at = find(c, m);
    if (*at && (*at)->total != head.total) {
        free((*at)->bytes);
        take_away(c, at);
    }
    at = find(c, m);
    if (!*at && head.at == 0)
        at = expect(c, m, &head);
    if (!at) {
        serve_refuse(c, from, m, ERR_LIMIT);
        return;
    }
    struct work_coming *one = *at;
    if (!one || (one->have != head.at && head.at != 0)) /* WO2 */
        return;
    one->since = now_ns(c);
    if (one->have == head.at) {
        memcpy(one->bytes + one->have, m->payload.data, m->payload.len);
        one->have += m->payload.len;
    }
    if (one->have < one->total) {
        want_more(c, from, m, one, head.txn);
        return;
    }
    struct bytes bytes = {one->bytes, one->total};
    take_away(c, at);
    commit(c, from, m, &head, bytes);
}

void work_tick(struct clients *c)
{
    struct work_coming **at = &c->hosting.coming;
    while (*at)
        if (now_ns(c) - (*at)->since > 2 * c->timing.failover) {
            free((*at)->bytes);
            take_away(c, at);
        } else {
            at = &(*at)->next;
        }
}

void work_forget_all(struct clients *c)
{
    while (c->hosting.coming) {
        free(c->hosting.coming->bytes);
        take_away(c, &c->hosting.coming);
    }
}
