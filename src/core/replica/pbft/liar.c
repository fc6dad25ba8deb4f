/* SPDX-License-Identifier: MIT
 *
 * liar.c: see liar.h. What is to be changed is decoded, changed, and encoded again; each of the
 * lies is one that an honest replica would have to notice, or to survive.
 */
#include "core/replica/pbft/liar.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/copying.h"
#include "core/replica/pbft/letter.h"
#include "core/replica/pbft/vote.h"

#define OLD 16u /* messages, and answers, that it remembers */

struct liar {
    struct net net; /* comes first */
    struct liar_options options;
    struct voters voters;
    struct arena arena;
    struct old {
        uint32_t to;
        uint8_t *bytes;
        size_t len;
    } old[OLD];
    uint32_t next;
    struct bytes answers[OLD]; /* contents */
    uint32_t next_answer;
};

static struct liar *of(struct net *net)
{
    return (struct liar *)(void *)net;
}

static uint32_t chance(struct liar *l, uint32_t n)
{
    return (uint32_t)(l->options.env->ops->random(l->options.env) % n);
}

static enum err pass_on(struct liar *l, uint32_t to, const struct message *m)
{
    struct env_iov piece = {(void *)(uintptr_t)m->payload.data, m->payload.len};
    return wire_send(l->options.net, to, m, &piece, piece.len ? 1 : 0, &l->arena);
}

/* --- lies --- */

static void other_bytes(struct liar *l, struct bytes *bytes)
{
    if (!bytes->len)
        return;
    uint8_t *copy = arena_copy(&l->arena, bytes->data, bytes->len);
    copy[bytes->len - 1 - chance(l, bytes->len < 8 ? (uint32_t)bytes->len : 8)] ^= 1;
    bytes->data = copy;
}

static void other_answer(struct liar *l, struct message *m)
{
    struct testimony t;
    uint8_t *body = arena_alloc(&l->arena, TESTIMONY_BYTES);
    if (testimony_read(m->body, &t) != OK)
        return;
    other_bytes(l, &m->payload);
    t.digest[0] ^= 1;
    if (m->payload.len)
        contents_digest(l->options.signer, m->payload, (struct bytes){NULL, 0}, t.digest);
    m->body = testimony_give(l->options.signer, l->options.volume, NULL, &t, body);
}

/* The same of all others, with the only key that it has. */
static void forge(struct liar *l, uint32_t to, struct message *m)
{
    const struct charter *charter = l->voters.charter;
    struct message forged = *m;
    struct testimony t;
    other_answer(l, &forged);
    if (testimony_read(forged.body, &t) != OK)
        return;
    for (uint32_t i = 0; i < charter->count; i++) {
        uint8_t *body = arena_alloc(&l->arena, TESTIMONY_BYTES);
        t.node = charter->members[i].node;
        forged.body = testimony_give(l->options.signer, l->options.volume, NULL, &t, body);
        pass_on(l, to, &forged);
    }
}

/* Contents of the same length that it gave before, to whatever question. */
static void old_answer(struct liar *l, struct message *m)
{
    struct bytes *place = &l->answers[l->next_answer++ % OLD];
    struct bytes now = m->payload;
    struct testimony t;
    uint8_t *body = arena_alloc(&l->arena, TESTIMONY_BYTES);
    for (uint32_t i = 0; i < OLD && now.len; i++)
        if (l->answers[i].len == now.len)
            m->payload.data = arena_copy(&l->arena, l->answers[i].data, now.len);
    free((void *)(uintptr_t)place->data);
    uint8_t *copy = allocated(malloc(now.len + 1));
    if (now.len)
        memcpy(copy, now.data, now.len);
    *place = (struct bytes){copy, now.len};
    if (!now.len || testimony_read(m->body, &t) != OK)
        return;
    contents_digest(l->options.signer, m->payload, (struct bytes){NULL, 0}, t.digest);
    m->body = testimony_give(l->options.signer, l->options.volume, NULL, &t, body);
}

/* The vote in front of the body, signed anew. */
static void put_vote(struct liar *l, struct message *m, struct vote *vote)
{
    uint8_t *body = arena_copy(&l->arena, m->body.data, m->body.len);
    struct cursor c = cursor_over(body, m->body.len);
    vote_sign(&l->voters, vote);
    vote_put(&c, vote);
    m->body.data = body;
}

static void other_vote(struct liar *l, struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct vote vote;
    if (!vote_get(&c, &vote))
        return;
    vote.digest[0] ^= 1;
    put_vote(l, m, &vote);
}

/* The same batch a little later: as good as the first. */
static void other_proposal(struct liar *l, struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct batch *batch = zalloc(sizeof *batch);
    struct sheet *sheet = sheet_new(l->options.signer, m->payload);
    struct vote vote;
    if (vote_get(&c, &vote) && batch_read(sheet, batch) == OK) {
        batch->time++;
        struct sheet *other = sheet_of(l->options.signer, batch);
        m->payload = (struct bytes){arena_copy(&l->arena, other->bytes, other->len), other->len};
        memcpy(vote.digest, other->digest, SIGN_DIGEST);
        put_vote(l, m, &vote);
        sheet_unref(other);
    }
    sheet_unref(sheet);
    free(batch);
}

static void lie_about(struct liar *l, uint32_t to, struct message *m)
{
    uint32_t lies = l->options.lies;
    bool odd = to % 2;
    switch (m->kind) {
    case MESSAGE_PBFT_ANSWER:
        if (!m->serial) /* somebody has his lock, it says */
            break;
        if (lies & LIE_OLD)
            old_answer(l, m);
        if (lies & LIE_FORGED)
            forge(l, to, m);
        if (lies & LIE_ANSWERS)
            other_answer(l, m);
        break;
    case MESSAGE_PBFT_PROPOSE:
        if ((lies & LIE_PROPOSALS) && odd)
            other_proposal(l, m);
        break;
    case MESSAGE_PBFT_VOTE:
        if ((lies & LIE_VOTES) && odd)
            other_vote(l, m);
        break;
    case MESSAGE_PBFT_STATE:
        if ((lies & LIE_STATE) && m->pbft_state.step >= STATE_ANSWERS && m->payload.len)
            other_bytes(l, &m->payload);
        break;
    default:
        break;
    }
}

/* --- the net --- */

static void replay(struct liar *l, uint32_t to, struct bytes bytes)
{
    struct old *old = &l->old[l->next++ % OLD];
    if (old->bytes && chance(l, 4) == 0) {
        struct env_iov piece = {old->bytes, old->len};
        l->options.net->ops->send(l->options.net, old->to, &piece, 1);
    }
    free(old->bytes);
    *old = (struct old){to, allocated(malloc(bytes.len)), bytes.len};
    memcpy(old->bytes, bytes.data, bytes.len);
}

static enum err send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct liar *l = of(net);
    uint32_t member = charter_find(l->voters.charter, to);
    struct message m;
    size_t len = 0;
    if ((l->options.lies & LIE_SILENCE) && member != CHARTER_NOBODY && member % 3 == 0)
        return OK;
    arena_reset(&l->arena);
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    uint8_t *all = arena_alloc(&l->arena, len + 1), *at = all;
    for (int i = 0; i < count; i++)
        bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
    if (l->options.lies & LIE_REPLAY)
        replay(l, to, (struct bytes){all, len});
    if (wire_decode((struct bytes){all, len}, &l->arena, &m) != OK)
        return l->options.net->ops->send(l->options.net, to, pieces, count);
    lie_about(l, to, &m);
    return pass_on(l, to, &m);
}

static void listen(struct net *net, void (*deliver)(void *ctx, uint32_t from, struct bytes message),
                   void *ctx)
{
    struct liar *l = of(net);
    l->options.net->ops->listen(l->options.net, deliver, ctx);
}

/* Without it, a replica of a demo would repeat what is still in transit: progress.c. */
static struct net_flow flow(struct net *net, uint32_t peer)
{
    return net_flow_of(of(net)->options.net, peer);
}

static const struct net_ops ops = {.send = send, .listen = listen, .flow = flow};

struct net *liar_new(const struct liar_options *options)
{
    struct liar *l = zalloc(sizeof *l);
    l->net = (struct net){&ops, options->net->self};
    l->options = *options;
    l->voters = (struct voters){options->charter, options->signer, l->options.volume};
    arena_init(&l->arena);
    return &l->net;
}

void liar_set(struct net *liar, uint32_t lies)
{
    of(liar)->options.lies = lies;
}

void liar_free(struct net *liar)
{
    struct liar *l = liar ? of(liar) : NULL;
    if (!l)
        return;
    for (uint32_t i = 0; i < OLD; i++)
        free(l->old[i].bytes);
    for (uint32_t i = 0; i < OLD; i++)
        free((void *)(uintptr_t)l->answers[i].data);
    arena_free(&l->arena);
    free(l);
}
