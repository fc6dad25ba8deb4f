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

#include "core/replica/clients/private.h"
#include "core/replica/gossip/optimistic/deeds.h"

#define NUMBERS  64u /* in one answer */
#define PATIENCE 10u /* times timing.visit */

/* HO5 */
static struct transaction *find(const struct clients *c, uint64_t session, uint64_t life)
{
    struct transaction *t = c->transactions.first;
    while (t && (t->session != session || t->life != life))
        t = t->next;
    return t;
}

struct transaction *hosted_find(const struct clients *c, const struct message *m)
{
    return m->life ? find(c, m->session, m->life) : NULL;
}

/* --- numbers: HO4 --- */

static bool has_numbers(const struct hosting *h)
{
    return h->now.from < h->now.to;
}

static void ask_numbers(struct clients *c)
{
    struct hosting *h = &c->hosting;
    uint64_t now = now_ns(c);
    if (now - h->asked_ns < c->timing.retry || !c->group->ops->knows_leader(c->group))
        return;
    struct message m = message_new(c->group, MESSAGE_NUMBERS);
    h->asked_ns = now;
    send_message(c->group, c->group->view.primary, &m);
}

void numbers_asked(struct clients *c, uint32_t from, const struct message *m)
{
    (void)m;
    if (!serves(c) || !contract_certifies(&c->contract))
        return;
    struct message answer = message_new(c->group, MESSAGE_NUMBERED);
    answer.serial = c->group->reign_from;
    answer.behind.from = replica_new_ino(c->replica);
    answer.behind.to = answer.behind.from + NUMBERS;
    replica_keep_off(c->replica, answer.behind.to);
    send_message(c->group, from, &answer);
}

/* Those of another giver may be somebody else's by now. */
static void look_at_giver(struct clients *c)
{
    struct hosting *h = &c->hosting;
    if (h->giver != c->group->view.primary && !MUTANT(numbers_of_old_reign))
        h->now = h->next = (struct numbers){.to = 0};
}

void numbers_given(struct clients *c, uint32_t from, const struct message *m)
{
    struct hosting *h = &c->hosting;
    const struct numbers given = {m->behind.from, m->behind.to, m->serial};
    bool again = given.reign == h->last.reign && given.from < h->last.to;
    if (leads(c) || from != c->group->view.primary || again || given.reign < h->last.reign)
        return; /* what comes late, or twice, may be in use */
    look_at_giver(c);
    h->giver = from;
    h->asked_ns = 0;
    h->next = h->last = given;
    if (!has_numbers(h) || h->now.reign != h->next.reign) {
        h->now = h->next;
        h->next = (struct numbers){.to = 0};
    }
    calls_go_on(c); /* beginnings */
}

static struct numbers take_number(struct clients *c)
{
    struct hosting *h = &c->hosting;
    if (leads(c))
        return (struct numbers){.from = deeds_are_kept(c) ? deeds_number(c)
                                                          : replica_new_ino(c->replica),
                                .reign = c->group->reign_from};
    look_at_giver(c);
    struct numbers taken = {.from = has_numbers(h) ? h->now.from++ : 0, .reign = h->now.reign};
    if (!has_numbers(h)) {
        h->now = h->next;
        h->next = (struct numbers){.to = 0};
    }
    if (h->next.to == 0)
        ask_numbers(c);
    return taken;
}

bool hosted_counts(const struct transaction *t)
{
    return !t->numbers || t->numbers == t->clients->group->reign_from ||
           MUTANT(numbers_of_old_reign);
}

/* --- beginning: HO1 --- */

static bool may_begin(const struct clients *c)
{
    return leads(c) ? serves(c) : c->group->ops->answers_reads(c->group);
}

/* The first that runs here finds out, too, whether who leads knows of all this. */
bool hosted_waits(struct call *call)
{
    struct clients *c = call->clients;
    if (!call->near || leads(c))
        return false;
    look_at_giver(c);
    if (has_numbers(&c->hosting))
        return false;
    call->read_at = call->read_at ? call->read_at : now_ns(c);
    ask_numbers(c);
    return true;
}

void hosted_begun(struct call *call, struct transaction *t)
{
    struct clients *c = t->clients;
    struct env *env = c->env;
    t->heard_ns = now_ns(c);
    if (!contract_certifies(&c->contract))
        return;
    if (MUTANT(host_behind) && !t->slots && store_readable(c->store, c->group->committed))
        t->at = c->group->committed;
    call->transaction = t; /* the answer says its life */
    t->refs++;
    if (t->slots)
        return;
    t->slots = zarray(SLOTS_MAX, sizeof *t->slots);
    t->life = env->ops->random(env) | 1;
}

static void begin(struct clients *c, uint32_t from, const struct message *m)
{
    bool behind = stamp_less(store_last_stamp(c->store), m->last);
    if (m->op.flags & FS_BEGIN_JOINT) {
        serve_refuse(c, from, m, ERR_NOTSUP);
        return;
    }
    if (!may_begin(c) || (!leads(c) && (behind || prepared_hides(c)))) {
        clients_moved(c, from, m);
        return;
    }
    struct call *call = call_of(c, from, m);
    call->near = true;
    serve_new(call, NULL, m);
}

/* --- operations --- */

struct slot *hosted_slot(const struct call *call)
{
    const struct transaction *t = call->near ? call->transaction : NULL;
    return t && t->slots ? &t->slots[call->slot] : NULL;
}

bool hosted_answers(const struct call *call)
{
    bool begins = call->request.op.code == FS_BEGIN;
    return begins ? leads(call->clients) && serves(call->clients) : call->transaction != NULL;
}

static struct call *call_in(struct transaction *t, uint32_t from, const struct message *m)
{
    struct call *call = call_of(t->clients, from, m);
    call->near = true;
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

static void operate(struct transaction *t, uint32_t from, const struct message *m)
{
    struct clients *c = t->clients;
    struct message mine = *m;
    if (!t->slots || m->slot >= SLOTS_MAX || m->op.new_ino) {
        serve_refuse(c, from, m, t->slots ? ERR_PERM : ERR_SNAPSHOT_GONE);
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
    if (fs_takes_number(&m->op)) {
        struct numbers taken = take_number(c);
        mine.op.new_ino = taken.from;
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
static void hand_on(struct transaction *t, uint32_t from, const struct message *m)
{
    struct clients *c = t->clients;
    if (t->first)
        return;
    if (t->broken) {
        serve_refuse(c, from, m, t->broken);
        return;
    }
    if (!c->group->ops->knows_leader(c->group)) {
        clients_moved(c, from, m);
        return;
    }
    t->closing = true;
    t->asked = (struct commit_asked){.slot = m->slot,
                                     .from = from,
                                     .flags = m->op.flags,
                                     .serial = m->serial,
                                     .number = m->number,
                                     .noted = m->visit.noted};
    work_tell(t, 0);
}

void hosted_answered(struct clients *c, const struct message *m)
{
    struct transaction *t = c->transactions.first;
    while (t && !(t->closing && t->session == m->session && t->asked.slot == m->slot &&
                  t->asked.serial == m->serial))
        t = t->next;
    if (!t || m->kind != MESSAGE_REPLY || m->err == ERR_AGAIN)
        return;
    if (m->err == ERR_ABORTED) /* it may have been for its numbers */
        c->hosting.now = c->hosting.next = (struct numbers){.to = 0};
    transaction_end(t);
}

void hosted_attach(struct call *call, const struct message *m)
{
    struct transaction *t = hosted_find(call->clients, m);
    if (!t || !fs_settles(m->op.code))
        return;
    call->transaction = t;
    t->refs++;
}

/* Those that only read an earlier state are snapshot_read.c's. */
static bool is_about_one(const struct clients *c, const struct fs_op *op)
{
    bool earlier =
        (op->txn & FS_TXN_SNAPSHOT) || (op->code == FS_BEGIN && (op->flags & FS_BEGIN_AT));
    return contract_certifies(&c->contract) && op->txn && !earlier;
}

bool hosted_takes(struct clients *c, uint32_t from, const struct message *m)
{
    const struct fs_op *op = &m->op;
    if (!is_about_one(c, op) || (deeds_are_kept(c) && !leads(c)))
        return false;
    if (op->code == FS_BEGIN) {
        begin(c, from, m);
        return true;
    }
    struct transaction *t = hosted_find(c, m);
    if (t)
        t->heard_ns = now_ns(c);
    if (op->code == FS_PREPARE || op->code == FS_DECIDE) {
        serve_refuse(c, from, m, ERR_NOTSUP);
        return true;
    }
    if (!t && op->code == FS_COMMIT && work_comes(c, m))
        return true; /* it is asked for again */
    if (!t || (op->code == FS_COMMIT && leads(c)))
        return false; /* who leads says what became of it: HO3 */
    if (op->code == FS_COMMIT)
        hand_on(t, from, m);
    else
        operate(t, from, m);
    return true;
}

void hosted_forget(struct transaction *t)
{
    for (uint32_t i = 0; i < SLOTS_MAX && t->slots; i++)
        free((void *)(uintptr_t)t->slots[i].quiet.value.data);
    free(t->slots);
    free((void *)(uintptr_t)t->carried.data);
}

/* --- time: HO6 --- */

void hosted_heard(struct clients *c, uint64_t session, uint64_t life)
{
    struct transaction *t = find(c, session, life);
    if (t)
        t->heard_ns = now_ns(c);
}

/* Beginnings that waited for numbers in vain are tried elsewhere. */
static void tire(struct clients *c)
{
    for (struct call *call = c->parked.first, *next; call; call = next) {
        next = call->wait_next;
        if (!call->near || !call->read_at || now_ns(c) - call->read_at < c->timing.failover)
            continue;
        call->dropped = true; /* its client has asked somebody else by now */
        call_free(call);
    }
}

void hosted_tick(struct clients *c)
{
    uint64_t now = now_ns(c), gap = now - c->hosting.looked_ns;
    if (!contract_certifies(&c->contract))
        return;
    for (struct transaction *t = c->transactions.first, *next; t; t = next) {
        next = t->next;
        if (gap > c->timing.failover) /* who stood still himself has heard nobody */
            t->heard_ns = now;
        if (t->refs == 1 && now - t->heard_ns > PATIENCE * c->timing.visit)
            transaction_end(t);
    }
    c->hosting.looked_ns = now;
    if (!leads(c) && c->parked.first)
        tire(c);
    work_tick(c);
}

void hosted_end_all(struct clients *c)
{
    if (contract_certifies(&c->contract))
        transactions_end(c, 0);
    work_forget_all(c);
}
