/* SPDX-License-Identifier: MIT
 *
 * holder.c: see holder.h.
 */
#include "core/client/routing/holder.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"
#include "core/replica/pbft/read_lease.h"

#define BURST      3u                  /* HD1: so many changes, */
#define PAUSE_NS   UINT64_C(250000000) /* with less than this between two */
#define CONFIRM_NS (READ_LEASE_NS / 4)
#define GATHER_NS  UINT64_C(10000000) /* a change waits so long for others */
#define ENOUGH     (HOLDER_SLOTS * 3 / 4)

STATIC_ASSERT(HOLDER_SLOTS <= BUNDLE_CHANGES, "one bundle takes all");

enum holder_state { HOLDER_IDLE, HOLDER_OPEN, HOLDER_ENDING };

struct pending {
    bool busy;
    uint64_t since_ns;
    struct taken_request request;
};

/* All zero when it begins, but for `name`. */
struct term {
    enum holder_state state;
    uint64_t name, numbers;
    bool granted;  /* a reply has supplied objects */
    bool promised; /* the cache may be using them */
    bool stopped;  /* it has ceased to, and `last` is final */
    uint64_t confirm_ns;
    enum err refusal; /* of all changes from the turn on; OK: none has failed */
};

struct holder {
    struct holder_options options;
    struct env_timer timer;
    uint64_t timer_at;
    struct term term;
    uint64_t session, epoch; /* the session's; that of its cache */
    bool possible;
    uint32_t burst;
    uint64_t changed_ns, opens_from_ns;
    uint64_t turn, last; /* sequence numbers: the first that has not ended; the last given */
    uint64_t failed;     /* the latest first failure of a term; 0: there was none */
    enum err failed_err;
    uint64_t hurried;    /* somebody waits for all up to this one */
    bool asks, confirms; /* an ordered letter is under way; a LEASE_CONFIRM */
    struct arena bundle;
    struct pending pending[HOLDER_SLOTS];
};

static uint64_t now_ns(const struct holder *h)
{
    return h->options.env->ops->mono_ns(h->options.env);
}

static void wake(struct holder *h, uint64_t at_ns)
{
    const uint64_t now = now_ns(h);
    if (h->timer_at <= at_ns)
        return;
    h->timer_at = at_ns;
    h->options.env->ops->timer_start(h->options.env, &h->timer, at_ns > now ? at_ns - now : 0);
}

static const struct message_behind *behind_of(const struct pending *p)
{
    return &p->request.message.request.behind;
}

static bool is_change(const struct fs_op *op)
{
    return !fs_only_reads(op) && op->code != FS_LOCK && !op->txn;
}

/* --- terms --- */

static void new_term(struct holder *h)
{
    h->term = (struct term){.name = h->options.env->ops->random(h->options.env) | 1};
    h->burst = 0;
}

void holder_end_term(struct holder *h)
{
    if (h->term.state != HOLDER_OPEN)
        return;
    h->term.state = HOLDER_ENDING;
    h->epoch++;
    wake(h, 0);
}

/* Another client may want the same files, or the replicas are short of space. */
static void end_term_and_pause(struct holder *h)
{
    if (h->term.state == HOLDER_OPEN)
        h->opens_from_ns = now_ns(h) + h->options.failover_ns;
    holder_end_term(h);
}

enum lease_verb holder_verb(struct holder *h, const struct fs_op *op)
{
    const uint64_t now = now_ns(h);
    if (!is_change(op))
        return LEASE_NONE;
    h->burst = now - h->changed_ns < PAUSE_NS ? h->burst + 1 : 1;
    h->changed_ns = now;
    if (h->term.state == HOLDER_IDLE && h->possible && h->burst >= BURST &&
        now >= h->opens_from_ns) { /* HD1 */
        h->term.state = HOLDER_OPEN;
        h->term.refusal = OK;
        wake(h, now + PAUSE_NS);
    }
    return h->term.state == HOLDER_OPEN ? LEASE_TAKE : LEASE_NONE;
}

/* A new epoch empties the cache, and makes the session renew: see holder_hears. */
static void tell_lease(struct holder *h, uint64_t promised_ns)
{
    struct message m = {.kind = MESSAGE_RENEWED, .session = h->session};
    m.terms.sent_ns = promised_ns ? promised_ns : now_ns(h);
    m.terms.lease.epoch = h->epoch;
    if (promised_ns) {
        m.terms.lease.left_ns = READ_LEASE_TRUSTED_NS; /* WQ3 */
        m.terms.numbers =
            (struct message_numbers){h->term.numbers, h->term.numbers + WRITE_LEASE_NUMBERS};
    }
    h->options.ops->tell(h->options.ctx, &m);
}

void holder_replied(struct holder *h, struct message *reply)
{
    struct message_lease *lease = &reply->reply.lease;
    if (reply->err == ERR_AGAIN) /* a holder that waits for another must not keep that waiting */
        end_term_and_pause(h);
    if (h->term.state != HOLDER_OPEN || lease->epoch != h->term.name) {
        *lease = (struct message_lease){0};
        return;
    }
    lease->epoch = h->epoch;
    lease->left_ns = 0;
    h->changed_ns = now_ns(h);
    if (!h->term.granted)
        wake(h, 0);
    h->term.granted = true;
}

/* --- the session's requests --- */

static void drop(struct pending *p)
{
    free((void *)(uintptr_t)p->request.bytes.data);
    arena_free(&p->request.arena);
    p->busy = false;
}

static void reply(struct holder *h, struct pending *p, enum err err)
{
    const struct message *asked = &p->request.message;
    struct message m = {.kind = MESSAGE_REPLY,
                        .err = err,
                        .session = asked->session,
                        .slot = asked->slot,
                        .serial = asked->serial};
    drop(p);
    h->options.ops->tell(h->options.ctx, &m);
}

static bool owes(const struct holder *h)
{
    return h->turn <= h->last;
}

static void give_back(struct holder *h)
{
    const struct fs_op op = {.code = FS_REMOVEXATTR, .cred.checked = true};
    h->asks = h->options.ops->ask(h->options.ctx, &op, lease_body(LEASE_RETURN));
}

void holder_hears(struct holder *h, const struct message *m, bool possible)
{
    const bool renews = m->kind == MESSAGE_RENEW;
    const struct message_behind *behind = renews ? &m->renew.behind : &m->request.behind;
    if (m->kind == MESSAGE_CLOSE && h->term.state != HOLDER_IDLE && !owes(h) && !h->asks) {
        holder_end_term(h); /* the process may end before the next timer */
        h->term.stopped = true;
        give_back(h);
    }
    if (m->kind == MESSAGE_SYNC) {
        h->hurried = h->last;
        wake(h, 0);
    }
    if (!renews && m->kind != MESSAGE_REQUEST)
        return;
    h->session = m->session;
    h->possible = possible && behind->able;
    h->turn = behind->first > h->turn ? behind->first : h->turn;
    h->last = behind->sequence > h->last ? behind->sequence : h->last;
    if (!h->possible)
        holder_end_term(h);
    if (renews && h->term.state == HOLDER_ENDING &&
        (!h->term.promised || m->renew.epoch == h->epoch))
        h->term.stopped = true; /* HD4 */
    if (renews && (h->term.state == HOLDER_ENDING || owes(h)))
        wake(h, 0);
}

/* HD3 */
static enum err refusal_of(const struct holder *h, const struct message *m)
{
    const struct message_behind *behind = &m->request.behind;
    if (!behind->able || !is_change(&m->request.op))
        return OK;
    if (m->request.resume.replay == REPLAY_NEVER)
        return ERR_LOCK_LOST;
    return h->failed && behind->first <= h->failed && h->failed <= behind->after ? h->failed_err
                                                                                 : OK;
}

bool holder_takes(struct holder *h, struct taken_request *request)
{
    const struct message *m = &request->message;
    const struct message_behind *behind = &m->request.behind;
    struct pending *p = &h->pending[m->slot];
    const uint64_t now = now_ns(h);
    INVARIANT(m->slot < HOLDER_SLOTS);
    const bool again = p->busy && p->request.message.serial == m->serial;
    if (p->busy)
        drop(p);
    const bool waits = behind->after >= h->turn && !MUTANT(bundle_overtaken);
    if (!behind->sequence && !waits && refusal_of(h, m) == OK)
        return false;
    *p = (struct pending){true, again ? p->since_ns : now, *request};
    if (behind->sequence && !again)
        h->changed_ns = now;
    const uint64_t awaited =
        behind->sequence ? m->request.durable * behind->sequence : behind->after;
    h->hurried = awaited > h->hurried ? awaited : h->hurried;
    const bool due = !behind->sequence || h->hurried >= h->turn || h->last - h->turn >= ENOUGH ||
                     m->payload.len >= FS_IO_MAX / 4;
    if (!h->asks || !behind->sequence)
        wake(h, due ? 0 : now + GATHER_NS);
    return true;
}

bool holder_has(const struct holder *h, uint32_t slot)
{
    return h->pending[slot].busy;
}

static struct pending *find_change(struct holder *h, uint64_t sequence)
{
    for (struct pending *p = h->pending; p < h->pending + HOLDER_SLOTS; p++)
        if (p->busy && behind_of(p)->sequence == sequence)
            return p;
    return NULL;
}

/* An error such as EXIST would be a false answer to a later call. */
static void fail_term(struct holder *h, enum err err)
{
    h->term.refusal = err;
    h->failed = h->turn;
    h->failed_err = err == ERR_NOSPC ? err : ERR_LOCK_LOST;
    end_term_and_pause(h);
}

/* The session may send more from inside each reply. */
static void end_changes(struct holder *h)
{
    for (struct pending *p = h->pending; p < h->pending + HOLDER_SLOTS; p++)
        if (p->busy && behind_of(p)->sequence && behind_of(p)->sequence < h->turn)
            drop(p); /* the session has given it up */
    for (struct pending *p; !h->asks && (p = find_change(h, h->turn));) {
        const bool void_now =
            !h->term.numbers || p->request.message.request.resume.replay == REPLAY_NEVER;
        if (!h->term.refusal && void_now)
            fail_term(h, h->term.numbers ? ERR_LOCK_LOST : ERR_IO);
        if (!h->term.refusal || (h->term.promised && !h->term.stopped)) /* HD4 */
            return;
        reply(h, p, h->turn++ == h->failed ? h->term.refusal : h->failed_err);
    }
}

static void pass_requests(struct holder *h)
{
    for (struct pending *p = h->pending; p < h->pending + HOLDER_SLOTS; p++) {
        if (!p->busy || behind_of(p)->sequence || behind_of(p)->after >= h->turn)
            continue;
        const enum err err = refusal_of(h, &p->request.message);
        if (err) {
            reply(h, p, err);
            continue;
        }
        p->busy = false;
        h->options.ops->pass(h->options.ctx, &p->request);
    }
}

/* --- bundles: HD2 --- */

/* False: there was no room for all. */
static bool gather(struct holder *h, struct lease_bundle *bundle)
{
    size_t heads = 0, data = 0;
    *bundle = (struct lease_bundle){.numbers = h->term.numbers, .first = h->turn};
    for (const struct pending *p; (p = find_change(h, h->turn + bundle->count));) {
        const struct taken_request *r = &p->request;
        const struct bytes head = {r->bytes.data, r->bytes.len - r->message.payload.len};
        heads += head.len;
        data += r->message.payload.len;
        if (bundle->count && (heads > BUNDLE_HEADS || data > FS_IO_MAX ||
                              r->message.request.resume.replay == REPLAY_NEVER))
            return false;
        bundle->changes[bundle->count++] = (struct bundled){head, r->message.payload};
    }
    return data < FS_IO_MAX / 2;
}

static void send_bundle(struct holder *h, uint64_t now)
{
    const struct pending *first = find_change(h, h->turn);
    struct fs_op op = {.code = FS_WRITE, .cred.checked = true};
    struct lease_bundle bundle;
    struct bytes body;
    if (h->asks || !first || h->term.refusal)
        return;
    if (gather(h, &bundle) && bundle.count < ENOUGH && h->hurried < h->turn &&
        h->term.state == HOLDER_OPEN && now < first->since_ns + GATHER_NS) {
        wake(h, first->since_ns + GATHER_NS);
        return;
    }
    arena_reset(&h->bundle);
    lease_bundle_encode(&bundle, &h->bundle, &body, &op.value);
    h->asks = h->options.ops->ask(h->options.ctx, &op, body);
    INVARIANT(h->asks); /* the slot is the holder's alone */
}

static void bundle_answered(struct holder *h, const struct message *m)
{
    struct lease_outcome outcome;
    if (m->err != OK || lease_outcome_decode(m->reply.result.value, &outcome) != OK) {
        fail_term(h, ERR_IO);
        return;
    }
    for (uint32_t i = 0; i < outcome.orphan_count; i++)
        h->options.ops->removed(h->options.ctx, outcome.orphans[i]);
    for (struct pending *p; h->turn < outcome.turn && (p = find_change(h, h->turn));) {
        h->turn++;
        reply(h, p, OK);
    }
    if (outcome.failure && h->turn >= outcome.turn)
        fail_term(h, outcome.failure == FAILURE_NOSPC ? ERR_NOSPC : ERR_ABORTED);
}

/* --- promises --- */

static void confirm_answered(struct holder *h, const struct message *m, uint64_t promised_ns)
{
    struct lease_outcome outcome;
    if (h->term.state != HOLDER_OPEN || !h->term.confirm_ns)
        return; /* it was about an earlier term */
    if (!promised_ns || m->err != OK || lease_outcome_decode(m->reply.result.value, &outcome) ||
        !outcome.numbers || (h->term.numbers && h->term.numbers != outcome.numbers)) {
        end_term_and_pause(h);
        return;
    }
    if (!h->term.numbers) {
        h->term.numbers = outcome.numbers;
        h->options.ops->record(h->options.ctx); /* HD5 */
    }
    h->term.promised = true;
    tell_lease(h, promised_ns);
}

static void keep_open(struct holder *h, uint64_t now)
{
    const struct fs_op op = {.code = FS_GETATTR, .ino = FS_ROOT_INO};
    if (now - h->changed_ns >= PAUSE_NS && !owes(h)) {
        holder_end_term(h);
        return;
    }
    if (h->term.granted && !h->confirms && now >= h->term.confirm_ns) {
        h->confirms = h->options.ops->ask(h->options.ctx, &op, lease_body(LEASE_CONFIRM));
        h->term.confirm_ns = now + CONFIRM_NS;
    }
    wake(h, h->term.confirm_ns > now ? h->term.confirm_ns : now + CONFIRM_NS);
}

void holder_answered(struct holder *h, enum lease_verb verb, const struct message *m,
                     uint64_t promised_ns)
{
    if (verb == LEASE_CONFIRM) {
        h->confirms = false;
        confirm_answered(h, m, promised_ns);
        return;
    }
    if (verb == LEASE_BUNDLE) {
        bundle_answered(h, m);
    } else {
        new_term(h);
        h->options.ops->record(h->options.ctx);
    }
    h->asks = false;
    wake(h, 0);
}

/* --- time --- */

static void fire(struct env_timer *timer)
{
    struct holder *h = OWNER(timer, struct holder, timer);
    const uint64_t now = now_ns(h);
    h->timer_at = UINT64_MAX;
    if (h->term.state == HOLDER_OPEN)
        keep_open(h, now);
    if (h->term.state == HOLDER_ENDING && MUTANT(write_lease_returned_early))
        h->term.stopped = true;
    if (h->term.state == HOLDER_ENDING && !h->term.stopped && h->term.promised)
        tell_lease(h, 0);
    h->term.stopped |= h->term.state == HOLDER_ENDING && !h->term.numbers;
    end_changes(h);
    pass_requests(h);
    send_bundle(h, now);
    if (h->term.state == HOLDER_ENDING && h->term.stopped && !owes(h) && !h->asks && !h->confirms)
        give_back(h);
    else if (h->term.state == HOLDER_ENDING)
        wake(h, now + CONFIRM_NS);
}

/* --- making and ending --- */

struct holder *holder_new(const struct holder_options *options)
{
    struct holder *h = zalloc(sizeof *h);
    h->options = *options;
    h->timer.fire = fire;
    h->timer_at = UINT64_MAX;
    h->turn = h->epoch = 1;
    arena_init(&h->bundle);
    new_term(h);
    return h;
}

void holder_free(struct holder *h)
{
    h->options.env->ops->timer_stop(h->options.env, &h->timer);
    for (struct pending *p = h->pending; p < h->pending + HOLDER_SLOTS; p++)
        if (p->busy)
            drop(p);
    arena_free(&h->bundle);
    free(h);
}

struct holder_note holder_note(const struct holder *h)
{
    return (struct holder_note){h->term.state == HOLDER_IDLE ? 0 : h->term.name, h->term.numbers};
}

void holder_resume(struct holder *h, struct holder_note note)
{
    if (!note.term)
        return;
    h->term = (struct term){.state = HOLDER_ENDING, .name = note.term, .numbers = note.numbers};
    wake(h, 0);
}

uint64_t holder_term(const struct holder *h)
{
    return h->term.name;
}
