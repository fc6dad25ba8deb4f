/* SPDX-License-Identifier: MIT
 *
 * jury.c: see jury.h.
 *
 * Each slot of the agent has one question under way, as the agent has one request in it; the last
 * slots are the jury's own: one to see whether the replicas answer, for OPEN and RENEW, one to tell
 * them that a removed file is still open here, and one to keep locks. The write lease (holder.h)
 * has one for its ordered letters, and asks for its promises in the first.
 */
#include "core/client/routing/jury.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/routing/holder.h"
#include "core/client/routing/quorum_cache.h"
#include "core/env/transfer.h"

#define OWN_PING  JURY_SLOTS
#define OWN_TOUCH (JURY_SLOTS + 1)
#define OWN_RENEW (JURY_SLOTS + 2)
#define OWN_LEASE (JURY_SLOTS + 3)
#define QUESTIONS (JURY_SLOTS + 4)
#define RENEW_NS  UINT64_C(5000000000)  /* between two renewals of locks, */
#define KEPT_NS   (6 * RENEW_NS)        /* and so long after one they are said to be renewed */
#define CLOCK_US  (LETTER_AHEAD / 2)    /* by so much a clock may be wrong */
#define GRANTS    16u                   /* waits of which somebody says that they are over */
#define SWEEP_NS  UINT64_C(15000000000) /* between two sweeps: J12 */
#define EVICT_NS  UINT64_C(500000000)   /* for the kernel to forget what it has only cached */
#define REMOVED   256u                  /* own removals, which stand in for a listing that fails */
STATIC_ASSERT(REMOVED <= ORPHANS_PAGE && 4 * SWEEP_NS <= ORPHAN_NS, "J12");
STATIC_ASSERT(QUESTIONS <= LETTER_SLOTS,
              "each question has a slot of the client's at the replicas");
STATIC_ASSERT(JURY_SLOTS == HOLDER_SLOTS, "a request may wait in the holder");
STATIC_ASSERT(QUESTIONS <= QUORUM_CACHE_SLOTS, "and one in the cache");
STATIC_ASSERT(KEPT_NS + JURY_VISIT <= LOCKS_TRUSTED, "J4");
STATIC_ASSERT(LOCKS_TRUSTED + (LETTER_LIVES + 2 * LETTER_AHEAD) * 1000 < LOCKS_LAST,
              "a change that rests on a lock is void before the lock is");

struct question {
    bool busy;
    struct message asked; /* the agent's request; its memory is in `bytes` and `arena` */
    uint8_t *bytes;
    struct arena arena;
    uint64_t serial; /* of the slot's last letter: they grow for ever */
    uint64_t number; /* by which its answers are known */
    enum ask_how how;
    struct bytes body; /* of its letters: write_lease.h */
    struct written_letter letter;
    struct arena paper; /* of the letter */
    struct belief belief;
    bool whole; /* all were asked for the contents */
    bool split; /* what was answered does not count: to be asked anew */
    struct {
        bool hit; /* J10: nothing is sent, and the answer is due at once */
        enum err err;
        struct fs_attr attr;
    } cached;
    uint32_t tries;
    uint64_t due_ns;
    uint64_t sent_ns, wait_ns;            /* when it was sent last; how long an answer may take */
    struct transfer transfers[GROUP_MAX]; /* of the letter, to each member */
    uint64_t taken_ns, begun_ns;          /* when the agent asked; when the letter was written */
    bool inherited;                       /* J7: `serial` and asked.serial are the last process's */
    bool overtakes;                       /* J8: a lock request of that one may still take effect */
};

/* J7. Later versions may only add to its end. */
struct jury_note {
    uint64_t session, era, kept_ns, touch_ns;
    int64_t clock_us;
    uint64_t holds, locks_lost;
    uint64_t locking; /* bits: slots in which a lock request may still take effect */
    struct {
        uint64_t request, letter;
    } serials[LETTER_SLOTS];
    uint64_t removed_count, removed[REMOVED];
    struct holder_note lease; /* release 0.5 has none */
};

/* J5 */
struct grant {
    uint64_t number;
    uint32_t members; /* bits: who says so */
};

/* J12. It has at most one question under way, in OWN_TOUCH. */
struct sweep {
    enum { SWEEP_LISTS, SWEEP_EVICTS, SWEEP_TOUCHES } step; /* the next */
    uint64_t due_ns;
    uint64_t from; /* the next page; 0: the first, or there is no other */
    uint64_t inos[ORPHANS_PAGE];
    uint32_t count;
};

struct jury {
    struct net net; /* first: what the agent sees */
    struct jury_options options;
    struct env *env;
    struct pass pass;
    bool revoked; /* J9: `pass` holds no more */
    struct charter charter;
    struct env_timer timer;
    uint64_t timer_at;
    struct arena scratch;
    struct question questions[QUESTIONS];
    uint64_t numbers; /* of questions */
    int64_t clock_us; /* the replicas' clock is so far ahead of the own: 0 when it is about right */
    uint64_t era;     /* of the agent's locks */
    uint64_t kept_ns; /* when they were last asked for, or renewed, with success */
    bool locks_lost;
    bool holds; /* the agent has locks, or had some when it was last heard of */
    struct grant grants[GRANTS];
    uint32_t next_grant;
    struct view view;
    uint64_t totals[GROUP_MAX], lefts[GROUP_MAX]; /* for df, as each replica said last */
    /* asked by the agent, and to be answered when the replicas have answered something */
    bool where, open, renew;
    struct message opened, renewed;
    uint64_t removed[REMOVED];
    uint32_t removed_count;
    struct sweep sweep;
    uint64_t large_ns; /* how long the last large change took */
    bool answered;     /* the replicas have seen a signed letter of this process */
    struct quorum_cache cache;
    struct holder *holder;
    struct jury_status status;
};

static uint64_t now_ns(const struct jury *jury)
{
    return jury->env->ops->mono_ns(jury->env);
}

static void wake(struct jury *jury, uint64_t at_ns)
{
    uint64_t now = now_ns(jury);
    if (jury->timer_at <= at_ns)
        return;
    jury->timer_at = at_ns;
    jury->env->ops->timer_start(jury->env, &jury->timer, at_ns > now ? at_ns - now : 0);
}

static uint32_t slot_of(const struct jury *jury, const struct question *q)
{
    return (uint32_t)(q - jury->questions);
}

/* --- the journal: J7 --- */

static bool changes_locks(const struct fs_op *op)
{
    return op->code == FS_LOCK && !letter_only_reads(op) && !letter_renews(op);
}

static void record(const struct jury *jury)
{
    if (!jury->options.record)
        return;
    struct jury_note note = {.session = letter_session(jury->pass.key),
                             .era = jury->era,
                             .kept_ns = jury->kept_ns,
                             .touch_ns = jury->sweep.due_ns,
                             .clock_us = jury->clock_us,
                             .holds = jury->holds,
                             .locks_lost = jury->locks_lost,
                             .removed_count = jury->removed_count,
                             .lease = holder_note(jury->holder)};
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        const struct question *q = &jury->questions[i];
        note.serials[i].request = q->asked.serial;
        note.serials[i].letter = q->serial;
        if (q->overtakes || (q->busy && changes_locks(&q->asked.request.op)))
            note.locking |= UINT64_C(1) << i;
    }
    memcpy(note.removed, jury->removed, sizeof *note.removed * jury->removed_count);
    jury->options.record(jury->options.ctx, (struct bytes){(const uint8_t *)&note, sizeof note});
}

void jury_resume(struct jury *jury, struct bytes stored)
{
    struct jury_note note = {0};
    INVARIANT(jury->status.questions == 0);
    if (stored.len < offsetof(struct jury_note, lease))
        return;
    memcpy(&note, stored.data, stored.len < sizeof note ? stored.len : sizeof note);
    holder_resume(jury->holder, note.lease);
    if (note.session != letter_session(jury->pass.key) || note.removed_count > REMOVED)
        return;
    jury->era = note.era;
    jury->kept_ns = note.kept_ns;
    if (note.touch_ns && note.touch_ns < jury->sweep.due_ns)
        jury->sweep.due_ns = note.touch_ns;
    jury->clock_us = note.clock_us;
    jury->holds = note.holds != 0;
    jury->locks_lost = note.locks_lost != 0;
    jury->removed_count = (uint32_t)note.removed_count;
    memcpy(jury->removed, note.removed, sizeof jury->removed);
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        struct question *q = &jury->questions[i];
        q->asked.serial = note.serials[i].request;
        q->serial = note.serials[i].letter;
        quorum_cache_inherit(&jury->cache, q->serial);
        q->inherited = q->asked.serial != 0;
        q->overtakes = note.locking >> i & 1;
    }
    wake(jury, 0);
}

/* --- asking --- */

static void send_to(struct jury *jury, struct question *q, uint32_t member, bool whole)
{
    uint8_t mac[SIGN_DIGEST];
    struct message ask = {.kind = MESSAGE_PBFT_ASK,
                          .serial = q->number,
                          .body = letter_authenticator(jury->options.signer, &q->letter,
                                                       jury->charter.members[member].key, mac),
                          .pbft_ask.how = q->how,
                          .pbft_ask.whole = whole};
    struct env_iov letter = {(void *)(uintptr_t)q->letter.bytes.data, q->letter.bytes.len};
    memcpy(ask.volume, jury->options.volume, sizeof ask.volume);
    enum err err = wire_send(jury->options.net, jury->charter.members[member].node, &ask, &letter,
                             1, &jury->scratch);
    (void)err; /* as good as lost: it is asked again */
    arena_reset(&jury->scratch);
    q->transfers[member] = transfer_begin(jury->options.net, jury->charter.members[member].node);
}

/* J6. A large change waits behind others for the leader's link. */
static uint64_t timeout_of(const struct jury *jury, const struct question *q)
{
    const struct timing *timing = &jury->options.timing;
    uint64_t usual = timing->retry << (q->tries < LETTER_DOUBLINGS ? q->tries : LETTER_DOUBLINGS);
    uint64_t large = 2 * (jury->large_ns > timing->suspect ? jury->large_ns : timing->suspect);
    if (q->letter.bytes.len < LARGE_BYTES || large < usual)
        return usual;
    return large < LARGE_GRACE * timing->suspect ? large : LARGE_GRACE * timing->suspect;
}

/* Of a read, one replica is asked for the contents first, each time another. */
static void send_all(struct jury *jury, struct question *q)
{
    uint32_t count = jury->charter.count, chosen = (uint32_t)(q->number % count);
    bool all = q->whole || q->asked.request.op.code != FS_READ;
    if (jury->revoked) { /* the agent must not hear of it from inside its call */
        wake(jury, q->due_ns = 0);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        send_to(jury, q, i, all || i == chosen);
    q->sent_ns = now_ns(jury);
    q->wait_ns = timeout_of(jury, q);
    q->due_ns = q->sent_ns + q->wait_ns;
    q->tries++;
    wake(jury, q->due_ns);
}

static uint64_t clock_us(const struct jury *jury)
{
    return jury->env->ops->wall_ns(jury->env) / 1000;
}

/* J2: what was asked before is not asked any more. */
static void write_letter(struct jury *jury, struct question *q, enum ask_how how)
{
    uint64_t clock = clock_us(jury) + (uint64_t)jury->clock_us;
    struct message m = {
        .kind = MESSAGE_REQUEST, .slot = slot_of(jury, q), .request.op = q->asked.request.op};
    if (m.request.op.code == FS_LOCK) {
        m.request.holds_locks = jury->holds;
        m.visit.fence = q->asked.visit.fence;
    }
    if (!q->inherited) /* J7 */
        q->serial = clock > q->serial ? clock : q->serial + 1;
    q->inherited = false;
    q->begun_ns = now_ns(jury);
    q->how = how;
    m.serial = q->serial;
    m.session = letter_session(jury->pass.key);
    m.request.op.now = 0;
    m.request.op.new_ino = 0;
    m.request.op.owner = NULL;
    memcpy(m.volume, jury->options.volume, sizeof m.volume);
    m.body = q->body;
    m.request.epoch = holder_term(jury->holder);
    m.request.caches = m.slot != OWN_LEASE && quorum_cache_begin(&jury->cache, &m);
    arena_reset(&q->paper);
    q->letter = letter_write(jury->options.signer, &jury->pass, &m, &q->paper);
    if (how == ASK_ORDERED || !jury->answered) /* release 0.4 knows its readers by one signature */
        letter_sign(jury->options.signer, &q->letter);
}

static void begin(struct jury *jury, struct question *q, enum ask_how how)
{
    write_letter(jury, q, how);
    belief_forget(&q->belief);
    q->number = ++jury->numbers;
    q->whole = q->split = q->cached.hit = false;
    q->tries = 0;
    q->busy = true;
    jury->status.questions++;
    jury->status.ordered += how == ASK_ORDERED;
    record(jury);
    send_all(jury, q);
}

/* J10. A path may lead into the write lease and out of it, so name and inode can be in either
 * cache. */
static bool find_cached(const struct jury *jury, const struct fs_op *op, struct fs_attr *attr)
{
    const struct jury_options *o = &jury->options;
    const uint64_t now = now_ns(jury);
    uint64_t ino = op->ino;
    *attr = (struct fs_attr){0};
    if (jury->revoked || !quorum_cache_may_answer(&jury->cache, op))
        return false;
    if (op->code == FS_LOOKUP && !quorum_cache_name(&jury->cache, op, now, &ino) &&
        !(o->held_name && o->held_name(o->ctx, op, &ino)))
        return false;
    return (op->code == FS_LOOKUP && !ino) || quorum_cache_attr(&jury->cache, ino, now, attr) ||
           (o->held_attr && o->held_attr(o->ctx, ino, attr));
}

static void begin_cached(struct jury *jury, struct question *q, const struct fs_attr *attr)
{
    q->cached.attr = *attr;
    q->cached.err = attr->ino ? OK : ERR_NOENT;
    belief_forget(&q->belief);
    q->number = ++jury->numbers;
    q->serial++; /* J7: the next process must not take the slot's last letter for this request */
    q->letter.bytes = (struct bytes){NULL, 0};
    q->inherited = false;
    q->busy = q->cached.hit = true;
    wake(jury, q->due_ns = 0);
}

/* The same letter; what was answered so far does not count any more. */
static void ask_anew(struct jury *jury, struct question *q)
{
    belief_forget(&q->belief);
    q->number = ++jury->numbers;
    q->whole = true;
    q->split = false;
    send_all(jury, q);
}

static void begin_own(struct jury *jury, struct question *q, const struct fs_op *op, uint64_t era)
{
    q->asked = (struct message){.kind = MESSAGE_REQUEST, .request.op = *op};
    q->asked.visit.fence = era;
    q->inherited = false;
    q->taken_ns = now_ns(jury);
    begin(jury, q, letter_only_reads(op) ? ASK_NOW : ASK_ORDERED);
}

static void ask_own(struct jury *jury, uint32_t slot, const struct fs_op *op, uint64_t era)
{
    struct question *q = &jury->questions[slot];
    if (q->busy)
        return;
    q->body = lease_body(slot == OWN_PING ? LEASE_PING : LEASE_NONE);
    begin_own(jury, q, op, era);
}

/* --- locks: J4 --- */

static const struct fs_op renewal = {.code = FS_LOCK, .lock.last = LOCK_END, .cred.checked = true};

static void renew_locks(struct jury *jury)
{
    if (now_ns(jury) - jury->kept_ns >= RENEW_NS)
        ask_own(jury, OWN_RENEW, &renewal, jury->era);
}

/* J8. The replicas refuse a renewal in no era, and keep that answer. True: some are under way. */
static bool overtake_lock_requests(struct jury *jury)
{
    bool any = false;
    for (uint32_t i = 0; i < JURY_SLOTS; i++) {
        if (!jury->questions[i].overtakes)
            continue;
        ask_own(jury, i, &renewal, 0);
        any = true;
    }
    return any;
}

static void note_lock(struct jury *jury, const struct question *q, enum err err)
{
    if (q->asked.request.op.code != FS_LOCK || letter_only_reads(&q->asked.request.op) ||
        q->asked.visit.fence != jury->era)
        return;
    if (err == ERR_LOCK_LOST)
        jury->locks_lost = true;
    else if (err == OK && jury->kept_ns < q->begun_ns)
        jury->kept_ns = q->begun_ns;
    jury->holds |= err == OK && q->asked.request.op.lock.type != LOCK_NONE;
}

/* An era begins when the one before was lost. */
static void note_era(struct jury *jury, uint64_t era)
{
    if (era <= jury->era)
        return;
    jury->era = era;
    jury->kept_ns = 0;
    jury->locks_lost = jury->holds = false;
}

/* --- what the agent is told --- */

static void tell(struct jury *jury, struct message *message)
{
    message->number = jury->view.number;
    memcpy(message->volume, jury->options.volume, sizeof message->volume);
    jury->options.heard(jury->options.ctx, jury->view.primary, message);
}

/* The greatest number that f + 1 replicas reach, and so a correct one; 0 until they have spoken. */
static uint64_t vouched(const struct jury *jury, const uint64_t said[GROUP_MAX])
{
    uint64_t most = 0;
    for (uint32_t i = 0; i < jury->charter.count; i++) {
        uint32_t reach = 0;
        for (uint32_t k = 0; k < jury->charter.count; k++)
            reach += said[k] >= said[i];
        if (reach > charter_faults(&jury->charter) && said[i] > most)
            most = said[i];
    }
    return most;
}

static struct message_space space_of(const struct jury *jury)
{
    return (struct message_space){.total = vouched(jury, jury->totals),
                                  .left = vouched(jury, jury->lefts)};
}

static void tell_waiting(struct jury *jury)
{
    if (overtake_lock_requests(jury))
        return;
    if (jury->open) {
        struct message opened = jury->opened;
        jury->open = false;
        opened.kind = MESSAGE_OPENED;
        opened.session = letter_session(jury->pass.key);
        opened.terms.view = jury->view;
        opened.terms.space = space_of(jury);
        tell(jury, &opened);
    }
    if (jury->renew) {
        struct message renewed = jury->renewed;
        jury->renew = false;
        renewed.kind = MESSAGE_RENEWED;
        renewed.terms.view = jury->view;
        renewed.terms.space = space_of(jury);
        if (renewed.visit.fence) {
            renew_locks(jury);
            renewed.err = jury->locks_lost ? ERR_LOCK_LOST : OK;
            if (now_ns(jury) - jury->kept_ns > KEPT_NS)
                renewed.visit.fence = 0;
        }
        tell(jury, &renewed);
    }
}

/* --- removed files that are open here --- */

/* Leaves those that the kernel knows, and makes it forget the ones that are not in use. */
static uint32_t keep_known(const struct jury *jury, uint64_t *inos, uint32_t count)
{
    return jury->options.holds && count ? jury->options.holds(jury->options.ctx, inos, count)
                                        : count;
}

static void forget_closed(struct jury *jury)
{
    jury->removed_count = keep_known(jury, jury->removed, jury->removed_count);
}

static void note_orphan(void *ctx, uint64_t ino)
{
    struct jury *jury = ctx;
    if (jury->removed_count == REMOVED)
        forget_closed(jury);
    if (jury->removed_count == REMOVED)
        return;
    jury->removed[jury->removed_count++] = ino;
}

static void note_removed(struct jury *jury, const struct fs_attr *attr)
{
    if (attr->ino && !attr->nlink)
        note_orphan(jury, attr->ino);
}

static void note_result(struct jury *jury, const struct fs_op *op, const struct message *m)
{
    if (m->err != OK)
        return;
    if (op->code == FS_UNLINK || op->code == FS_RMDIR || op->code == FS_TMPFILE)
        note_removed(jury, &m->reply.result.attr);
    if (op->code == FS_RENAME)
        note_removed(jury, &m->reply.result.attr2);
}

static void sweep_after(struct jury *jury, uint64_t ns)
{
    jury->sweep.due_ns = now_ns(jury) + ns;
    wake(jury, jury->sweep.due_ns);
}

/* `page` NULL: the replicas give no listing. */
static void sweep_listed(struct jury *jury, const struct bytes *page)
{
    struct sweep *s = &jury->sweep;
    struct cursor c = page ? cursor_over(page->data, page->len) : (struct cursor){};
    forget_closed(jury);
    s->count = page ? 0 : jury->removed_count;
    memcpy(s->inos, jury->removed, s->count * sizeof *s->inos);
    while (s->count < ORPHANS_PAGE && cursor_left(&c) >= sizeof *s->inos)
        s->inos[s->count++] = get_u64(&c);
    s->from = s->count == ORPHANS_PAGE ? s->inos[s->count - 1] + 1 : 0;
    s->count = keep_known(jury, s->inos, s->count);
    s->step = SWEEP_EVICTS;
    sweep_after(jury, s->count ? EVICT_NS : 0);
}

/* A touch that fails, as when it recalls a write lease, is repeated in the next sweep. */
static void sweep_answered(struct jury *jury, const struct fs_op *op, const struct message *reply)
{
    if (letter_lists_orphans(op))
        sweep_listed(jury, reply->err == OK ? &reply->reply.result.value : NULL);
    else
        sweep_after(jury, 0);
}

static void sweep(struct jury *jury)
{
    struct sweep *s = &jury->sweep;
    const struct fs_op list = {.code = FS_READDIR, .ino = ORPHANS_INO, .offset = s->from};
    struct fs_op touch = {.code = FS_SETATTR, .set = FS_SET_ATIME_NOW, .cred.checked = true};
    INVARIANT(!jury->questions[OWN_TOUCH].busy);
    switch (s->step) {
    case SWEEP_LISTS:
        if (jury->options.holds)
            ask_own(jury, OWN_TOUCH, &list, jury->era);
        else
            sweep_listed(jury, NULL);
        break;
    case SWEEP_EVICTS:
        s->count = keep_known(jury, s->inos, s->count);
        s->step = SWEEP_TOUCHES;
        [[fallthrough]];
    case SWEEP_TOUCHES:
        if (s->count) {
            touch.ino = s->inos[--s->count];
            ask_own(jury, OWN_TOUCH, &touch, jury->era);
        } else {
            s->step = SWEEP_LISTS;
            sweep_after(jury, s->from ? 0 : SWEEP_NS);
        }
        break;
    }
}

/* Replicas of two releases never agree on a listing, and the own removals must not wait for it. */
static bool is_listing_in_vain(const struct jury *jury, const struct question *q)
{
    return slot_of(jury, q) == OWN_TOUCH && letter_lists_orphans(&q->asked.request.op) &&
           (q->split || now_ns(jury) - q->taken_ns > SWEEP_NS);
}

/* --- answers --- */

static void count_differing(struct jury *jury, const struct question *q)
{
    for (uint32_t i = 0; i < jury->charter.count; i++)
        jury->status.differed[i] += q->how == ASK_ORDERED && (q->belief.differs >> i & 1);
}

/* J9. A change that was sent may have taken effect. */
static enum err refusal_of(const struct question *q)
{
    return q->tries && !letter_only_reads(&q->asked.request.op) ? ERR_IO : ERR_ACCES;
}

static enum err read_reply(const struct jury *jury, const struct question *q, struct arena *arena,
                           struct message *reply)
{
    if (jury->revoked)
        return refusal_of(q);
    if (!q->cached.hit)
        return wire_decode(q->belief.contents, arena, reply);
    *reply = (struct message){
        .kind = MESSAGE_REPLY, .err = q->cached.err, .reply.result.attr = q->cached.attr};
    return OK;
}

/* The question is over before the agent hears of it: it may ask the next one from there. */
static void finish(struct jury *jury, struct question *q)
{
    struct message reply, asked = q->asked;
    struct bytes contents = q->belief.contents;
    struct arena memory = q->arena;
    uint8_t *bytes = q->bytes;
    uint64_t leased_ns = q->belief.leased ? q->begun_ns : 0;
    const enum lease_verb verb = lease_verb_of(&(struct message){.body = q->body});
    enum err err = read_reply(jury, q, &memory, &reply);
    jury->answered = true;
    note_lock(jury, q, err ? err : reply.err);
    count_differing(jury, q);
    if (q->letter.bytes.len >= LARGE_BYTES)
        jury->large_ns = now_ns(jury) - q->sent_ns;
    q->belief.contents = (struct bytes){NULL, 0};
    belief_forget(&q->belief);
    arena_init(&q->arena);
    q->bytes = NULL;
    q->busy = false;
    q->overtakes &= letter_only_reads(&asked.request.op);
    if (err != OK || reply.kind != MESSAGE_REPLY)
        reply = (struct message){.err = jury->revoked ? err : ERR_IO};
    if (reply.err == ERR_UNSURE) /* and it is void: J2 */
        reply.err = asked.visit.fence && asked.visit.fence < jury->era ? ERR_LOCK_LOST : ERR_IO;
    reply.kind = MESSAGE_REPLY;
    reply.session = asked.session;
    reply.slot = slot_of(jury, q);
    reply.serial = asked.serial;
    quorum_cache_end(&jury->cache, &asked.request.op, &reply, leased_ns);
    note_result(jury, &asked.request.op, &reply);
    if (reply.slot == OWN_TOUCH)
        sweep_answered(jury, &asked.request.op, &reply);
    if (verb == LEASE_CONFIRM || verb == LEASE_BUNDLE || verb == LEASE_RETURN)
        holder_answered(jury->holder, verb, &reply, leased_ns);
    else
        holder_replied(jury->holder, &reply);
    record(jury);
    if (asked.session) /* the jury's own questions have none */
        tell(jury, &reply);
    tell_waiting(jury);
    free((void *)(uintptr_t)contents.data);
    free(bytes);
    arena_free(&memory);
}

/* J2. Nobody waits for it any more, or it rests on a lock that is lost. */
static bool is_void(const struct jury *jury, const struct question *q)
{
    bool late = slot_of(jury, q) != OWN_LEASE && jury->options.patience_ns &&
                now_ns(jury) - q->taken_ns > jury->options.patience_ns;
    return late || (q->asked.visit.fence && q->asked.visit.fence < jury->era);
}

/* Nothing has happened, and nothing will: the letter came too late, or a clock is wrong, or was set
 * back. */
static bool was_passed_over(struct jury *jury, struct question *q)
{
    struct message m;
    enum err err = wire_decode(q->belief.contents, &jury->scratch, &m);
    uint64_t at = err == OK && m.err == ERR_UNSURE ? m.reply.result.last_serial : 0;
    arena_reset(&jury->scratch);
    if (!at || is_void(jury, q))
        return false;
    int64_t apart = (int64_t)(at - clock_us(jury));
    jury->clock_us = apart > (int64_t)CLOCK_US || apart < -(int64_t)CLOCK_US ? apart : 0;
    q->serial = at;
    return true;
}

/* LT5. A replica that lags has not pinned the state yet; asked in order, it has. */
static bool may_be_early(struct jury *jury, const struct question *q)
{
    struct message m;
    bool gone = q->belief.pinned && q->how == ASK_NOW &&
                wire_decode(q->belief.contents, &jury->scratch, &m) == OK &&
                m.err == ERR_SNAPSHOT_GONE;
    arena_reset(&jury->scratch);
    return gone;
}

/* J5 */
static void hear_granted(struct jury *jury, uint32_t from, uint64_t number)
{
    struct message granted = {.kind = MESSAGE_GRANTED, .granted.wait = number};
    uint32_t member = charter_find(&jury->charter, from), i = 0;
    if (member == CHARTER_NOBODY || !number)
        return;
    while (i < GRANTS && jury->grants[i].number != number)
        i++;
    if (i == GRANTS)
        jury->grants[i = jury->next_grant++ % GRANTS] = (struct grant){.number = number};
    jury->grants[i].members |= 1u << member;
    if ((uint32_t)__builtin_popcount(jury->grants[i].members) <= charter_faults(&jury->charter))
        return;
    jury->grants[i] = (struct grant){0};
    granted.session = letter_session(jury->pass.key);
    tell(jury, &granted);
}

void jury_deliver(struct jury *jury, uint32_t from, const struct message *message)
{
    struct question *q = jury->questions;
    if (message->kind != MESSAGE_PBFT_ANSWER)
        return;
    if (!message->serial) {
        hear_granted(jury, from, message->pbft_answer.granted);
        return;
    }
    uint32_t member = charter_find(&jury->charter, from);
    if (member != CHARTER_NOBODY) {
        jury->totals[member] = message->pbft_answer.space.total;
        jury->lefts[member] = message->pbft_answer.space.left;
    }
    while (q < jury->questions + QUESTIONS && (!q->busy || q->number != message->serial))
        q++;
    if (q == jury->questions + QUESTIONS)
        return; /* it is over */
    struct letter_name letter = {letter_session(jury->pass.key), q->serial, slot_of(jury, q)};
    q->belief.pinned = letter_reads_pinned(&q->asked.request.op);
    enum belief_state state =
        belief_take(&q->belief, jury->options.signer, &jury->charter, &letter, message);
    if (state == BELIEF_HELD && was_passed_over(jury, q)) {
        begin(jury, q, q->how);
    } else if (state == BELIEF_HELD && may_be_early(jury, q)) {
        begin(jury, q, ASK_ORDERED);
    } else if (state == BELIEF_HELD) {
        finish(jury, q);
    } else if (state == BELIEF_LACKS && !q->whole) {
        q->whole = true;
        send_all(jury, q);
    } else if (state == BELIEF_SPLIT && q->how == ASK_NOW) {
        begin(jury, q, ASK_ORDERED); /* J3 */
    } else if (state == BELIEF_SPLIT) {
        q->split = true;
        q->due_ns = now_ns(jury) + jury->options.timing.retry / 4;
        wake(jury, q->due_ns);
    }
}

/* --- time --- */

/* J6 */
static bool is_in_transit(struct jury *jury, struct question *q)
{
    bool moved = false;
    for (uint32_t i = 0; i < jury->charter.count; i++)
        moved |= transfer_progressed(&q->transfers[i], jury->options.net);
    return moved && now_ns(jury) - q->sent_ns < LARGE_GRACE * jury->options.timing.suspect;
}

static void late(struct jury *jury, struct question *q)
{
    if (jury->revoked || q->cached.hit) {
        finish(jury, q);
        return;
    }
    if (is_listing_in_vain(jury, q)) {
        belief_forget(&q->belief); /* J1 */
        finish(jury, q);
        return;
    }
    if (!q->split && is_in_transit(jury, q)) {
        q->due_ns = now_ns(jury) + q->wait_ns;
        return;
    }
    q->whole = true;
    if (q->how == ASK_NOW && q->tries > 1)
        begin(jury, q, ASK_ORDERED); /* J3 */
    else if (q->split)
        ask_anew(jury, q);
    else
        send_all(jury, q);
}

static void fire(struct env_timer *timer)
{
    struct jury *jury = OWNER(timer, struct jury, timer);
    uint64_t now = now_ns(jury);
    jury->timer_at = UINT64_MAX;
    if (jury->where) {
        struct message moved = {.kind = MESSAGE_MOVED, .moved.view = jury->view};
        jury->where = false;
        tell(jury, &moved);
    }
    if (!overtake_lock_requests(jury) && (jury->open || jury->renew))
        ask_own(jury, OWN_PING, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO}, jury->era);
    for (uint32_t i = 0; i < QUESTIONS; i++)
        if (jury->questions[i].busy && jury->questions[i].due_ns <= now)
            late(jury, &jury->questions[i]);
    if (jury->sweep.due_ns > now)
        wake(jury, jury->sweep.due_ns);
    else if (!jury->questions[OWN_TOUCH].busy)
        sweep(jury);
    for (uint32_t i = 0; i < QUESTIONS; i++)
        if (jury->questions[i].busy)
            wake(jury, jury->questions[i].due_ns);
}

/* --- what the agent says --- */

/* `cached`: its answer; or NULL. */
static void begin_request(struct jury *jury, struct taken_request *request,
                          const struct fs_attr *cached)
{
    const struct message *message = &request->message;
    struct question *q = &jury->questions[message->slot];
    free(q->bytes); /* nobody waits for that any more */
    arena_free(&q->arena);
    q->inherited &= q->asked.serial == message->serial;
    q->asked = *message;
    q->bytes = (uint8_t *)(uintptr_t)request->bytes.data;
    q->arena = request->arena;
    q->taken_ns = now_ns(jury);
    q->body = lease_body(holder_verb(jury->holder, &q->asked.request.op));
    if (cached)
        begin_cached(jury, q, cached);
    else
        begin(jury, q, letter_only_reads(&q->asked.request.op) ? ASK_NOW : ASK_ORDERED);
}

/* The same request again is the same question: it is asked again in its own time. */
static void take_request(struct jury *jury, struct taken_request *request)
{
    struct message *message = &request->message;
    struct fs_attr attr;
    INVARIANT(message->slot < JURY_SLOTS);
    const struct question *q = &jury->questions[message->slot];
    if (q->busy && q->asked.serial == message->serial && q->asked.session == message->session) {
        free((void *)(uintptr_t)request->bytes.data);
        arena_free(&request->arena);
        return;
    }
    if (q->busy && q->how == ASK_ORDERED)
        holder_end_term(jury->holder);
    note_era(jury, message->visit.fence);
    fs_forget_atime(&message->request.op); /* a note of each read would be a change */
    if (!holder_has(jury->holder, message->slot) && find_cached(jury, &message->request.op, &attr))
        begin_request(jury, request, &attr);
    else if (!holder_takes(jury->holder, request))
        begin_request(jury, request, NULL);
}

static enum err take(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct jury *jury = (struct jury *)(void *)net;
    struct message message;
    struct arena memory;
    size_t len = 0;
    (void)to;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    uint8_t *bytes = allocated(malloc(len)), *at = bytes;
    for (int i = 0; i < count; i++)
        bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
    arena_init(&memory);
    enum err err = wire_decode((struct bytes){bytes, len}, &memory, &message);
    INVARIANT(err == OK); /* the agent made it */
    holder_hears(jury->holder, &message, !jury->revoked);
    if (message.kind == MESSAGE_REQUEST) {
        take_request(jury, &(struct taken_request){message, {bytes, len}, memory});
        return OK;
    }
    jury->where = jury->where || message.kind == MESSAGE_WHERE;
    if (message.kind == MESSAGE_OPEN) {
        jury->open = true;
        jury->opened = (struct message){.serial = message.serial};
        if (message.open.writes_back) /* each write lease brings the real ones */
            jury->opened.terms.numbers = (struct message_numbers){FS_ROOT_INO, FS_ROOT_INO + 1};
    } else if (message.kind == MESSAGE_RENEW) {
        jury->renew = true;
        jury->renewed =
            (struct message){.terms.sent_ns = message.renew.sent_ns, .session = message.session};
        jury->renewed.visit.fence = message.visit.fence;
        note_era(jury, message.visit.fence);
        if (!message.visit.fence) /* it has no locks */
            jury->locks_lost = jury->holds = false;
    }
    if (jury->where || jury->open || jury->renew)
        wake(jury, 0);
    free(bytes);
    arena_free(&memory);
    return OK;
}

/* What arrives comes by jury_deliver. */
static void listen(struct net *net, void (*deliver)(void *ctx, uint32_t from, struct bytes message),
                   void *ctx)
{
    (void)net;
    (void)deliver;
    (void)ctx;
}

static const struct net_ops net_ops = {.send = take, .listen = listen};

/* --- for the holder --- */

static void tell_session(void *ctx, struct message *message)
{
    const struct jury *jury = ctx;
    if (message->kind == MESSAGE_RENEWED) {
        message->terms.view = jury->view;
        message->terms.space = space_of(jury);
    }
    tell(ctx, message);
}

static void pass_request(void *ctx, struct taken_request *request)
{
    begin_request(ctx, request, NULL);
}

static bool ask_for_holder(void *ctx, const struct fs_op *op, struct bytes body)
{
    struct jury *jury = ctx;
    struct question *q = &jury->questions[letter_only_reads(op) ? OWN_PING : OWN_LEASE];
    if (q->busy)
        return false;
    q->body = body;
    begin_own(jury, q, op, 0);
    return true;
}

static void record_for_holder(void *ctx)
{
    record(ctx);
}

static const struct holder_ops holder_ops = {.tell = tell_session,
                                             .pass = pass_request,
                                             .ask = ask_for_holder,
                                             .removed = note_orphan,
                                             .record = record_for_holder};

/* --- amendments: J9 --- */

static void forget_member(struct jury *jury, uint32_t member)
{
    jury->totals[member] = jury->lefts[member] = jury->status.differed[member] = 0;
    for (uint32_t i = 0; i < GRANTS; i++)
        jury->grants[i].members &= ~(1u << member);
}

/* The agent's view stays: it stands for the jury, and nothing is sent by it. */
void jury_amend(struct jury *jury, const struct charter *charter, const struct pass *pass)
{
    INVARIANT(charter->count == jury->charter.count);
    for (uint32_t i = 0; i < charter->count; i++)
        if (!charter_same_member(&charter->members[i], &jury->charter.members[i]))
            forget_member(jury, i);
    jury->charter = *charter;
    quorum_cache_drop(&jury->cache);
    holder_end_term(jury->holder);
    jury->revoked = !pass;
    if (pass)
        jury->pass = *pass;
    for (struct question *q = jury->questions; q < jury->questions + QUESTIONS; q++) {
        if (!q->busy || q->cached.hit)
            continue;
        q->letter.bytes = letter_with_pass(q->letter.bytes, &jury->pass, &q->paper);
        ask_anew(jury, q);
    }
}

/* --- making and ending --- */

struct jury *jury_new(const struct jury_options *options)
{
    struct jury *jury = zalloc(sizeof *jury);
    jury->net = (struct net){.ops = &net_ops, .self = options->net->self};
    jury->options = *options;
    jury->env = options->env;
    jury->pass = *options->pass;
    jury->charter = *options->charter;
    jury->options.pass = NULL;
    jury->options.charter = NULL;
    jury->timer.fire = fire;
    jury->timer_at = UINT64_MAX;
    jury->numbers = options->env->ops->random(options->env) >> 1;
    jury->view = (struct view){.number = 1, .primary = jury->charter.members[0].node};
    for (uint32_t i = 0; i < jury->charter.count; i++)
        view_add(&jury->view, jury->charter.members[i].node);
    arena_init(&jury->scratch);
    jury->holder = holder_new(
        &(struct holder_options){options->env, &holder_ops, jury, options->timing.failover});
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        arena_init(&jury->questions[i].arena);
        arena_init(&jury->questions[i].paper);
    }
    sweep_after(jury, SWEEP_NS);
    return jury;
}

void jury_free(struct jury *jury)
{
    if (!jury)
        return;
    jury->env->ops->timer_stop(jury->env, &jury->timer);
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        belief_forget(&jury->questions[i].belief);
        arena_free(&jury->questions[i].arena);
        arena_free(&jury->questions[i].paper);
        free(jury->questions[i].bytes);
    }
    holder_free(jury->holder);
    arena_free(&jury->scratch);
    free(jury);
}

struct net *jury_net(struct jury *jury)
{
    return &jury->net;
}

void jury_status(const struct jury *jury, struct jury_status *out)
{
    *out = jury->status;
}
