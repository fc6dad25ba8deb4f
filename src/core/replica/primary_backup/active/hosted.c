/* SPDX-License-Identifier: MIT
 *
 * hosted.c: transactions at any replica (`replicate = active`): each is completed in private space,
 * against the copy that its machine reads from, and then has its place in the order of all changes.
 *
 * Definitions
 *   host     of a transaction: the replica that carries out its operations, the one nearby. It need
 *            not lead
 *   work     what a transaction has read, at which versions, and what it would change
 *   numbers  of new inodes: whoever leads gives them to hosts, many at a time
 *
 * Law
 *   HO1  A transaction begins when the state that it reads is committed. That is no older than what
 *        its client has seen; with `read = latest`, than anything that was answered to anybody.
 *   HO2  Its commit is one change like any other: the host tells its work to the replica that
 *        orders all changes (work.c), and the verdict follows from its place in that order alone.
 *        It takes effect if nothing that it read has another version by then (certification:
 *        core/fs/commit.c). So there are no locks, and nobody votes.
 *   HO3  It takes effect once, whoever asks how often, and by way of whichever replica (answers.c).
 *        Who leads, and is asked for a commit of which it has no work, says that nothing has
 *        happened, and stays with that: work that comes later does nothing.
 *   HO4  Numbers count in the reign in which they were given. Whoever leads in another may have
 *        given the same ones.
 *   HO5  A client may have asked several replicas to begin the same one. It goes on with the first
 *        that answered, and names it by its life: whatever else has its number is another.
 *   HO6  A transaction ends with its commit or rollback; when its client is not heard of for
 *        PATIENCE; and when this replica's copy has to be made anew.
 *
 * Sources: Pedone, Guerraoui and Schiper, "The database state machine approach" (2003); Kemme and
 * Alonso, "A suite of database replication protocols based on group communication primitives"
 * (1998); Kung and Robinson (1981) for the test.
 */
#include "core/replica/primary_backup/active/hosted.h"

#include <stdlib.h>

#include "core/base/mark.h"
#include "core/fs/snapshots.h"
#include "core/replica/clients/prepared.h"
#include "core/replica/primary_backup/active/private.h"

#define NUMBERS  64u /* in one answer */
#define PATIENCE 10u /* times timing.visit */

/* HO5 */
struct transaction *hosted_find(const struct hosting *h, const struct message *m)
{
    struct transaction *t = m->visit.txn_life ? h->in.transactions->first : NULL;
    while (t && (t->session != m->session || t->life != m->visit.txn_life))
        t = t->next;
    return t;
}

/* --- numbers: HO4 --- */

static bool has_numbers(const struct hosting *h)
{
    return h->now.from < h->now.to;
}

static void ask_numbers(struct hosting *h)
{
    uint64_t now = now_ns(h);
    if (now - h->asked_ns < h->in.timing->retry || !h->in.group->ops->knows_leader(h->in.group))
        return;
    struct message m = message_new(h->in.group, MESSAGE_NUMBERS);
    h->asked_ns = now;
    send_message(h->in.group, h->in.group->view.primary, &m);
}

static void numbers_asked(struct hosting *h, uint32_t from, const struct message *m)
{
    (void)m;
    if (!serves(h))
        return;
    struct message answer = message_new(h->in.group, MESSAGE_NUMBERED);
    answer.numbered.term = h->in.group->term_from;
    answer.numbered.numbers.from = numbering_give(replica_numbering(h->in.replica), NUMBERS);
    answer.numbered.numbers.to = answer.numbered.numbers.from + NUMBERS;
    send_message(h->in.group, from, &answer);
}

/* Those of another giver may be somebody else's by now. */
static void look_at_giver(struct hosting *h)
{
    if (h->giver != h->in.group->view.primary && !MUTANT(numbers_of_old_reign))
        h->now = h->next = (struct numbers){.to = 0};
}

static void numbers_given(struct hosting *h, uint32_t from, const struct message *m)
{
    const struct numbers given = {m->numbered.numbers.from, m->numbered.numbers.to,
                                  m->numbered.term};
    bool again = given.reign == h->last.reign && given.from < h->last.to;
    if (leads(h) || from != h->in.group->view.primary || again || given.reign < h->last.reign)
        return; /* what comes late, or twice, may be in use */
    look_at_giver(h);
    h->giver = from;
    h->asked_ns = 0;
    h->next = h->last = given;
    if (!has_numbers(h) || h->now.reign != h->next.reign) {
        h->now = h->next;
        h->next = (struct numbers){.to = 0};
    }
    calls_go_on(h->in.clients); /* beginnings */
}

static struct numbers take_number(struct hosting *h)
{
    if (leads(h))
        return (struct numbers){.from = h->in.replay ? h->in.replay->number(h->in.env, &h->now)
                                                     : replica_new_ino(h->in.replica),
                                .reign = h->in.group->term_from};
    look_at_giver(h);
    struct numbers taken = {.from = has_numbers(h) ? h->now.from++ : 0, .reign = h->now.reign};
    if (!has_numbers(h)) {
        h->now = h->next;
        h->next = (struct numbers){.to = 0};
    }
    if (h->next.to == 0)
        ask_numbers(h);
    return taken;
}

static bool may_commit(const struct hosting *h, const struct transaction *t)
{
    return !t->numbers || t->numbers == h->in.group->term_from || MUTANT(numbers_of_old_reign);
}

/* --- beginning: HO1 --- */

static bool may_begin(const struct hosting *h)
{
    return leads(h) ? serves(h) : h->in.group->ops->answers_reads(h->in.group);
}

/* The first that runs here finds out, too, whether who leads knows of all this. */
static bool waits(struct hosting *h, struct call *call)
{
    if (!call_is_near(call) || leads(h))
        return false;
    look_at_giver(h);
    if (has_numbers(h))
        return false;
    if (!call->extension.numbers_since)
        call->extension.numbers_since = now_ns(h);
    ask_numbers(h);
    return true;
}

static void begun(struct hosting *h, struct call *call, struct transaction *t)
{
    struct env *env = h->in.env;
    t->heard_ns = now_ns(h);
    if (MUTANT(host_behind) && !t->slots && store_readable(h->in.store, h->in.group->committed))
        t->at = h->in.group->committed;
    call->transaction = t; /* the answer says its life */
    t->refs++;
    if (t->slots)
        return;
    t->slots = zarray(SLOTS_MAX, sizeof *t->slots);
    t->life = env->ops->random(env) | 1;
}

static void begin(struct hosting *h, uint32_t from, const struct message *m)
{
    bool behind = stamp_less(store_last_stamp(h->in.store), m->request.seen);
    if (m->request.op.flags & FS_BEGIN_JOINT) {
        serve_refuse(h->in.clients, from, m, ERR_NOTSUP);
        return;
    }
    if (!may_begin(h) || (!leads(h) && (behind || prepared_hides(h->in.clients)))) {
        clients_moved(h->in.clients, from, m);
        return;
    }
    struct call *call = call_of(h->in.clients, CALL_HOSTED, from, m);
    serve_new(call, NULL, m);
}

/* --- operations --- */

static struct call *call_in(struct transaction *t, uint32_t from, const struct message *m)
{
    struct call *call = call_of(t->clients, CALL_HOSTED, from, m);
    call->transaction = t;
    t->refs++;
    return call;
}

/* T3 of transaction.c */
static void answer_again(struct transaction *t, uint32_t from, const struct message *m)
{
    const struct object_version *kept = &t->slots[m->slot].quiet;
    struct call *call = call_in(t, from, m);
    uint64_t serial;
    MARK(transaction_repeated);
    enum err err = wire_kept_reply(kept->value, &call->reply, &serial, &call->request.err,
                                   &call->request.result);
    INVARIANT(err == OK);
    call_wait(call, kept->stamp);
}

static void operate(struct hosting *h, struct transaction *t, uint32_t from,
                    const struct message *m)
{
    struct message mine = *m;
    if (!t->slots || m->slot >= SLOTS_MAX || m->request.op.new_ino) {
        serve_refuse(h->in.clients, from, m, t->slots ? ERR_PERM : ERR_SNAPSHOT_GONE);
        return;
    }
    struct slot *slot = &t->slots[m->slot];
    if (slot->call || m->serial < slot->serial) {
        if (slot->call && slot->serial == m->serial) {
            slot->call->from = from;
            slot->call->asker = m->visit.asker;
        }
        return;
    }
    if (slot->quiet.present && slot->serial == m->serial) {
        answer_again(t, from, m);
        return;
    }
    if (fs_takes_number(&m->request.op)) {
        struct numbers taken = take_number(h);
        mine.request.op.new_ino = taken.from;
        if (taken.from == 0)
            return; /* it comes again */
        bool behind = t->made_count && taken.from < t->made[t->made_count - 1];
        if ((t->numbers && t->numbers != taken.reign) || behind)
            transaction_abort(t);
        t->numbers = taken.reign;
    }
    serve_new(call_in(t, from, m), slot, &mine);
}

/* --- the end --- */

/* HO2. What is left of its operations are requests that came twice. */
static void hand_on(struct hosting *h, struct transaction *t, uint32_t from,
                    const struct message *m)
{
    if (t->first)
        return;
    if (t->broken) {
        serve_refuse(h->in.clients, from, m, t->broken);
        return;
    }
    if (!h->in.group->ops->knows_leader(h->in.group)) {
        clients_moved(h->in.clients, from, m);
        return;
    }
    t->closing = true;
    t->asked = (struct commit_asked){.slot = m->slot,
                                     .from = from,
                                     .flags = m->request.op.flags,
                                     .serial = m->serial,
                                     .number = m->number,
                                     .noted = m->visit.noted};
    work_tell(h, t, 0);
}

static void answered(struct hosting *h, const struct message *m)
{
    struct transaction *t = h->in.transactions->first;
    while (t && !(t->closing && t->session == m->session && t->asked.slot == m->slot &&
                  t->asked.serial == m->serial))
        t = t->next;
    if (!t || m->kind != MESSAGE_REPLY || m->err == ERR_AGAIN)
        return;
    if (m->err == ERR_ABORTED) /* it may have been for its numbers */
        h->now = h->next = (struct numbers){.to = 0};
    transaction_end(t);
}

/* Those that only read an earlier state are snapshot_read.c's. */
static bool is_about_one(const struct fs_op *op)
{
    bool earlier =
        (op->txn & FS_TXN_SNAPSHOT) || (op->code == FS_BEGIN && (op->flags & FS_BEGIN_AT));
    return op->txn && !earlier;
}

static bool takes(struct hosting *h, uint32_t from, const struct message *m)
{
    const struct fs_op *op = &m->request.op;
    if (!is_about_one(op) || (h->in.replay && !leads(h)))
        return false;
    if (op->code == FS_BEGIN) {
        begin(h, from, m);
        return true;
    }
    struct transaction *t = hosted_find(h, m);
    if (t)
        t->heard_ns = now_ns(h);
    if (op->code == FS_PREPARE || op->code == FS_DECIDE) {
        serve_refuse(h->in.clients, from, m, ERR_NOTSUP);
        return true;
    }
    if (!t && op->code == FS_COMMIT && work_comes(h, m))
        return true; /* it is asked for again */
    if (!t || (op->code == FS_COMMIT && leads(h)))
        return false; /* who leads says what became of it: HO3 */
    if (op->code == FS_COMMIT)
        hand_on(h, t, from, m);
    else
        operate(h, t, from, m);
    return true;
}

/* --- time: HO6 --- */

/* Beginnings that waited for numbers in vain are tried elsewhere. */
static void tire(struct hosting *h)
{
    for (struct call *call = h->in.parked->first, *next; call; call = next) {
        next = call->wait_next;
        if (!call->extension.numbers_since ||
            now_ns(h) - call->extension.numbers_since < h->in.timing->failover)
            continue;
        call->dropped = true; /* its client has asked somebody else by now */
        call_free(call);
    }
}

static void tick(struct hosting *h)
{
    uint64_t now = now_ns(h), gap = now - h->looked_ns;
    for (struct transaction *t = h->in.transactions->first, *next; t; t = next) {
        next = t->next;
        if (gap > h->in.timing->failover) /* who stood still himself has heard nobody */
            t->heard_ns = now;
        if (t->refs == 1 && now - t->heard_ns > PATIENCE * h->in.timing->visit)
            transaction_end(t);
    }
    h->looked_ns = now;
    if (!leads(h) && h->in.parked->first)
        tire(h);
    work_tick(h);
}

static void end_all(struct hosting *h)
{
    transactions_end(h->in.clients, 0);
    work_forget_all(h);
}

/* --- the interface --- */

static void (*const handlers[])(struct hosting *h, uint32_t from, const struct message *m) = {
    [MESSAGE_NUMBERS] = numbers_asked,
    [MESSAGE_NUMBERED] = numbers_given,
    [MESSAGE_WORK] = work_arrived,
    [MESSAGE_WANTED] = work_wanted,
};

static bool deliver(struct hosting *h, uint32_t from, const struct message *m)
{
    return MESSAGE_TAKEN(handlers, h, from, m);
}

static struct hosting *make(const struct clients_context *context)
{
    struct hosting *h = zalloc(sizeof *h);
    h->in = *context;
    return h;
}

static void destroy(struct hosting *h)
{
    INVARIANT(!h->coming);
    free(h);
}

const struct hosting_ops hosted_ops = {
    .make = make,
    .destroy = destroy,
    .tick = tick,
    .end_all = end_all,
    .deliver = deliver,
    .takes = takes,
    .find = hosted_find,
    .answered = answered,
    .waits = waits,
    .begun = begun,
    .may_commit = may_commit,
};
