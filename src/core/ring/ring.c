/* SPDX-License-Identifier: MIT
 *
 * ring.c: joining, stabilising and rectifying; see ring.h.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/ring/private.h"

/* The pause between stabilisations doubles while nothing changes. */
#define PAUSE_MIN_MS 250u
#define PAUSE_MAX_MS 8000u
#define EXPLORE_MS   2000u /* after a change */

struct ring *ring_new(const struct ring_record *self, ring_send *send, void *ctx, uint64_t seed)
{
    struct ring *ring = zalloc(sizeof *ring);
    INVARIANT(self->of_cell);
    ring->self = *self;
    ring->send = send;
    ring->ctx = ctx;
    ring->pause_ms = PAUSE_MIN_MS;
    chance_seed(&ring->chance, seed);
    return ring;
}

void ring_free(struct ring *ring)
{
    if (ring)
        free(ring->stored);
    free(ring);
}

void ring_call(struct ring *ring, enum ring_task task, const struct ring_record *to,
               const struct ring_message *request)
{
    struct ring_call *call = &ring->calls[task];
    INVARIANT(!call->waiting && to->of_cell && to->member != ring->self.member); /* RG6 */
    *call = (struct ring_call){true, *to};
    routing_learn(ring, &call->to);
    ring->send(ring->ctx, task, &call->to, request);
}

void ring_call_as_self(struct ring *ring, enum ring_task task, const struct ring_record *to,
                       enum ring_kind kind)
{
    struct ring_message request;
    ring_message_init(&request, kind);
    request.record = ring->self;
    ring_call(ring, task, to, &request);
}

uint64_t ring_after(struct ring *ring, uint64_t pause_ms)
{
    return ring->now_ms + pause_ms * 3 / 4 +
           chance_below(&ring->chance, (uint32_t)pause_ms / 2 + 1);
}

void ring_hasten(struct ring *ring, uint64_t *due_ms, uint64_t pause_ms)
{
    uint64_t due = ring_after(ring, pause_ms);
    if (due < *due_ms)
        *due_ms = due;
}

static void neighbours_changed(struct ring *ring)
{
    ring->pause_ms = PAUSE_MIN_MS;
    ring_hasten(ring, &ring->stabilise_ms, PAUSE_MIN_MS);
    ring_hasten(ring, &ring->explore_ms, EXPLORE_MS);
    storage_recheck(ring);
}

void ring_renew(struct ring *ring, const struct ring_record *self)
{
    if (self->key != ring->self.key || !self->of_cell || self->number <= ring->self.number)
        return;
    ring->self = *self;
    ring->replicas = 0;
    ring->publish_ms = 0;
    ring->prompt = true;
    neighbours_changed(ring);
}

/* --- the successor list --- */

static bool is_other(const struct ring *ring, const struct ring_record *member)
{
    return member->of_cell && member->member != ring->self.member;
}

bool ring_improves(const struct ring *ring, const struct ring_record *member)
{
    return is_other(ring, member) &&
           (!ring->successor_count ||
            ring_between(ring->self.member, member->member, ring->successors[0].member));
}

static void check_list(const struct ring *ring)
{
    uint64_t last = ring->self.member;
    for (uint32_t i = 0; i < ring->successor_count; last = ring->successors[i++].member)
        INVARIANT(ring_between(last, ring->successors[i].member, ring->self.member)); /* RG1 */
}

/* The list becomes `head`, and as much of `rest` as fits before it comes round to this member. */
static void adopt(struct ring *ring, const struct ring_record *head, const struct ring_record *rest,
                  uint32_t rest_count)
{
    struct ring_record list[RING_SUCCESSORS];
    uint32_t count = 0;
    bool changed = false;
    for (uint64_t last = ring->self.member; count < RING_SUCCESSORS && count <= rest_count;) {
        struct ring_record *next = &list[count];
        *next = count ? rest[count - 1] : *head;
        if (!ring_between(last, next->member, ring->self.member))
            break;
        changed = changed || count >= ring->successor_count ||
                  ring->successors[count].member != next->member ||
                  ring->successors[count].number < next->number;
        routing_learn(ring, next);
        last = list[count++].member;
    }
    changed = changed || count != ring->successor_count;
    memcpy(ring->successors, list, count * sizeof *list);
    ring->successor_count = count;
    INVARIANT(count > 0);
    check_list(ring);
    if (changed) {
        ring->prompt = true;
        neighbours_changed(ring);
    }
}

static void drop_head(struct ring *ring)
{
    INVARIANT(ring->successor_count > 0);
    ring->successor_count--;
    memmove(ring->successors, ring->successors + 1,
            ring->successor_count * sizeof *ring->successors);
    check_list(ring);
    ring->prompt = true;
    neighbours_changed(ring);
}

static void begin_step(struct ring *ring, enum ring_step step, const struct ring_record *to,
                       enum ring_kind kind)
{
    INVARIANT(step != RING_RESTING && ring->joined == (step > RING_JOIN_STATE));
    ring->step = step;
    ring_call_as_self(ring, RING_STABILISING, to, kind);
}

/* --- joining --- */

static void joined(struct ring *ring)
{
    INVARIANT(!ring->joined && !ring->calls[RING_STABILISING].waiting); /* RG6 */
    ring->joined = true;
    ring->step = RING_RESTING;
    ring->stabilise_ms = ring->publish_ms = 0;
}

static void continue_join(struct ring *ring)
{
    struct ring_message request;
    const struct ring_record *to = ring_lookup_next(&ring->exploring, &request);
    if (to)
        ring_call(ring, RING_STABILISING, to, &request);
    else if (ring->exploring.predecessor.len)
        begin_step(ring, RING_JOIN_STATE, &ring->exploring.predecessor, RING_STATE);
    else
        joined(ring);
}

static void begin_join(struct ring *ring)
{
    ring->step = RING_JOIN_LOOKUP;
    ring_lookup_begin(&ring->exploring, RING_FIND, ring->self.member);
    ring_lookup_skip(&ring->exploring, ring->self.member); /* others may still list it */
    for (uint32_t i = 0; i < ring->contact_count; i++)
        ring_lookup_add(&ring->exploring, &ring->contacts[i].record);
    continue_join(ring);
}

/* Takes over the part of the predecessor's list that comes after this member. */
static void finish_join(struct ring *ring, const struct ring_record *from,
                        const struct ring_message *state)
{
    uint32_t at = 0, count = state->successor_count;
    while (at < count &&
           !ring_between(ring->self.member, state->successors[at].member, from->member))
        at++;
    bool comes_round = count == 0 || state->successors[count - 1].member == state->record.member;
    if (at == count && !comes_round) /* the list does not reach this member's place */
        return;
    if (at < count)
        adopt(ring, &state->successors[at], state->successors + at + 1, count - at - 1);
    else
        adopt(ring, from, NULL, 0);
    ring->predecessor = *from;
    joined(ring);
}

/* --- stabilising --- */

/* If all successors have failed, the nearest member that is still known takes their place. */
static const struct ring_record *last_resort(const struct ring *ring)
{
    for (uint32_t i = RING_FINGERS; i-- > 0;)
        if (ring->fingers[i].len)
            return &ring->fingers[i];
    return ring->predecessor.len ? &ring->predecessor : NULL;
}

static void begin_stabilise(struct ring *ring)
{
    if (ring_improves(ring, &ring->candidate))
        begin_step(ring, RING_FROM_CANDIDATE, &ring->candidate, RING_STATE);
    else if (ring->successor_count)
        begin_step(ring, RING_FROM_SUCCESSOR, &ring->successors[0], RING_STATE);
    else if (last_resort(ring))
        begin_step(ring, RING_FROM_CANDIDATE, last_resort(ring), RING_STATE);
    ring->candidate = (struct ring_record){0};
}

/* A ping makes the predecessor stabilise now, so a change spreads without waiting for pauses. */
static void prompt_predecessor(struct ring *ring)
{
    if (ring->prompt && ring->predecessor.len)
        begin_step(ring, RING_PROMPTING, &ring->predecessor, RING_PING);
    ring->prompt = false;
}

static void stabilised(struct ring *ring, const struct ring_record *from,
                       const struct ring_message *state)
{
    const struct ring_record *before = &state->record;
    INVARIANT(state->kind == RING_OK && is_other(ring, from));    /* RG2 */
    adopt(ring, from, state->successors, state->successor_count); /* RG2 */
    if (ring_improves(ring, before))
        begin_step(ring, RING_FROM_CANDIDATE, before, RING_STATE);
    else if (before->key != ring->self.key || before->number < ring->self.number)
        begin_step(ring, RING_NOTIFYING, from, RING_NOTIFY);
    else
        prompt_predecessor(ring);
}

static void candidate_failed(struct ring *ring, const struct ring_record *candidate)
{
    if (ring->successor_count) {
        begin_step(ring, RING_NOTIFYING, &ring->successors[0], RING_NOTIFY);
        return;
    }
    if (ring->predecessor.member == candidate->member)
        ring->predecessor = (struct ring_record){0}; /* RG4 */
    ring->stabilise_ms = 0;
}

static void step_replied(struct ring *ring, const struct ring_record *from,
                         const struct ring_message *reply)
{
    enum ring_step step = ring->step;
    bool ok = reply && reply->kind == RING_OK;
    INVARIANT(step != RING_RESTING);
    INVARIANT(step != RING_FROM_SUCCESSOR || from->member == ring->successors[0].member); /* RG3 */
    if (step == RING_JOIN_LOOKUP) {
        ring_lookup_reply(&ring->exploring, reply);
        continue_join(ring);
        return;
    }
    ring->step = RING_RESTING;
    if (step == RING_NOTIFYING) {
        prompt_predecessor(ring);
    } else if (step == RING_PROMPTING) {
        return;
    } else if (reply && reply->kind == RING_BUSY) {
        ring_hasten(ring, &ring->stabilise_ms, PAUSE_MIN_MS);
    } else if (step == RING_JOIN_STATE) {
        if (ok)
            finish_join(ring, from, reply);
    } else if (ok) {
        stabilised(ring, from, reply);
    } else if (step == RING_FROM_SUCCESSOR) {
        drop_head(ring); /* RG2 */
        ring->stabilise_ms = 0;
    } else {
        candidate_failed(ring, from);
    }
}

/* --- rectifying --- */

static void set_predecessor(struct ring *ring, const struct ring_record *member)
{
    INVARIANT(is_other(ring, member)); /* RG4 */
    ring->predecessor = *member;
    neighbours_changed(ring);
}

static void rectify(struct ring *ring, const struct ring_record *member)
{
    if (!ring->predecessor.len ||
        ring_between(ring->predecessor.member, member->member, ring->self.member)) {
        set_predecessor(ring, member); /* RG4 */
    } else if (member->member != ring->predecessor.member &&
               !ring->calls[RING_RECTIFYING].waiting) {
        ring->rival = *member;
        ring_call_as_self(ring, RING_RECTIFYING, &ring->predecessor, RING_PING);
    }
}

/* --- events --- */

void ring_tick(struct ring *ring, uint64_t now_ms, int64_t wall_s)
{
    ring->now_ms = now_ms;
    ring->wall_s = wall_s;
    if (ring->step == RING_RESTING && now_ms >= ring->stabilise_ms) {
        ring->stabilise_ms = ring_after(ring, ring->pause_ms);
        ring->pause_ms = 2 * ring->pause_ms < PAUSE_MAX_MS ? 2 * ring->pause_ms : PAUSE_MAX_MS;
        if (ring->joined)
            begin_stabilise(ring);
        else
            begin_join(ring);
    }
    if (ring->joined) {
        routing_tick(ring);
        storage_tick(ring);
    }
}

void ring_reply(struct ring *ring, enum ring_task task, const struct ring_message *reply)
{
    const struct ring_record from = ring->calls[task].to;
    bool answered = reply && reply->kind != RING_REFUSED;
    INVARIANT(ring->calls[task].waiting); /* RG6 */
    ring->calls[task].waiting = false;
    routing_heard(ring, &from, answered);
    if (task == RING_STABILISING)
        step_replied(ring, &from, reply);
    else if (task == RING_EXPLORING)
        routing_reply(ring, reply);
    else if (task == RING_PUBLISHING)
        storage_reply(ring, reply);
    else if (!answered && ring->predecessor.member == from.member)
        set_predecessor(ring, &ring->rival); /* RG4 */
}

static enum ring_kind answer_member(struct ring *ring, const struct ring_message *request,
                                    struct ring_message *reply)
{
    struct ring_record from = request->record;
    if (!is_other(ring, &from))
        return RING_REFUSED;
    routing_learn(ring, &from);
    routing_heard(ring, &from, true);
    if (request->kind == RING_NOTIFY) {
        rectify(ring, &from);
    } else if (request->kind == RING_PING) {
        if (ring_improves(ring, &from) || from.member == ring->successors[0].member)
            ring->stabilise_ms = 0;
    } else if (ring->step == RING_FROM_SUCCESSOR || ring->step == RING_FROM_CANDIDATE) {
        return RING_BUSY; /* RG3 */
    } else {
        ring->reached = true;
        reply->record = ring->predecessor;
        reply->successor_count = ring->successor_count;
        memcpy(reply->successors, ring->successors, ring->successor_count * sizeof from);
    }
    return RING_OK;
}

void ring_answer(struct ring *ring, const struct ring_message *request, struct ring_message *reply)
{
    ring_message_init(reply, RING_OK);
    if (!ring->joined || request->kind >= RING_OK) {
        reply->kind = RING_REFUSED;
    } else if (request->kind == RING_FIND) {
        routing_answer(ring, request->key, reply);
    } else if (request->kind == RING_GET) {
        const struct ring_record *record = storage_get(ring, request->key);
        if (record)
            reply->record = *record;
    } else if (request->kind == RING_PUT) {
        reply->kind = storage_put(ring, &request->record) ? RING_OK : RING_REFUSED;
    } else {
        reply->kind = answer_member(ring, request, reply);
    }
}
