/* SPDX-License-Identifier: MIT
 *
 * serve.c: a client's request in the five phases.
 *
 * Law
 *   C1  Only the replica that leads executes changes, while the scheme lets it answer (`serves` of
 *       group.h); any copy may execute reads under `read = one`.
 *   C2  An answer leaves when everything that it rests on is committed and, for a change, `least`
 *       replicas are there; that of the one that leads also only while it may answer.
 *   C3  A call that is dropped gives no answer. If it was still waiting, it is not executed:
 *       nothing would end a transaction, snapshot read or lock of a session that is gone.
 *   C4  Where any copy answers with what is newest, it may still do so when it has read, and when
 *       it answers (reader.c).
 *   C5  The success of a durable request rests on every earlier record, even if the request wrote
 *       none: its client counts it as a sync. The end of a transaction rests only on what it has
 *       read and written (W5 of core/client/session/syncs.c).
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/shared_copy.h"
#include "core/contract/traits.h"
#include "core/fs/quota.h"
#include "core/fs/snapshots.h"
#include "core/replica/budget.h"
#include "core/replica/changes.h"
#include "core/replica/clients/direct.h"
#include "core/replica/clients/private.h"
#include "core/replica/lax_reads.h"
#include "core/store/salvage.h"

#define SHARED_READ (128u << 10) /* bytes; the transport takes such a buffer over */

/* --- response: when what it rests on cannot be lost any more --- */

void clients_moved(struct clients *c, uint32_t to, const struct message *about)
{
    struct message m = message_new(c->group, MESSAGE_MOVED);
    m.moved.view = c->group->view;
    if (merges(c))
        m.err = ERR_BUSY; /* NR4 of core/client/routing/route_near.c */
    message_echo(&m, about);
    send_message(c->group, to, &m);
}

static void call_moved(struct call *call)
{
    struct message about = {.session = call->session,
                            .slot = call->slot,
                            .serial = call->serial,
                            .visit = {.asker = call->asker}};
    if (!call->dropped && call->kind != CALL_OWN)
        clients_moved(call->clients, call->from, &about);
}

void call_redirect(struct call *call)
{
    call_moved(call);
    call_free(call);
}

bool serve_tells(const struct call *call)
{
    return !call->sequence || contract_reads_any(&call->clients->contract);
}

static void response(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    struct message m = message_new(c->group, MESSAGE_REPLY);
    m.session = call->session;
    m.slot = call->slot;
    m.serial = call->serial;
    m.err = request->err;
    m.reply.stamp = call->need;
    m.reply.followers = call->followers;
    if (m.err == OK)
        c->server->give_handle(call);
    if (serve_tells(call))
        m.reply.result = request->result;
    extension_reply(call, &m);
    if (call->barrier.left_out.len)
        m.reply.result.value = call->barrier.left_out;
    struct session *session = call->caches ? lessee_find(c, call->session) : NULL;
    if (session) {
        m.reply.lease = call->lease;
        m.reply.inos = call->inos;
        m.reply.ino_count = call->ino_count;
        INVARIANT(!m.reply.lease.exclusive || session->write_back.ahead); /* J5 */
        client_leases_answer(c, session, call->scopes, &m.reply.lease);
        if (session->write_back.able)
            m.reply.near_quota = replica_near_limits(c->replica, c->session_count);
    }
    if (m.reply.near_quota & QUOTA_ANY_DIRECTORY)
        replica_near_trees(c->replica, &m.reply.near_trees_hash);
    holdings_note_reply(call, &m);
    m.reply.position = positions_of_reply(call, &m.reply);
    direct_call_reply(call, &m);
    if (m.err == OK && request->op.code == FS_READ && request->into)
        m.payload = (struct bytes){request->into, request->direct ? m.reply.result.length
                                                                  : request->result.length};
    m.owner = call->payload;
    arena_reset(&c->group->arena);
    wire_send_shared(c->group->net, call->from, &m, &c->group->arena);
}

static bool may_answer(const struct call *call)
{
    const struct clients *c = call->clients;
    if (stamp_less(c->group->committed, call->need) && !MUTANT(answer_before_committed))
        return false;
    if (call_is_near(call))
        return near_counts(call);
    if ((call->durable || (call->change && c->group->waits_for_copies)) &&
        stamp_less(c->group->stable, call->need) && !MUTANT(sync_not_waited_for))
        return false;
    if (call->change && !has_least(c))
        return false;
    return serves(c) && (!call->read_at || c->group->ops->confirms(c->group, call->read_at));
}

void serve_count_activity(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    if (!c->served)
        return;
    const uint64_t now = now_ns(c);
    waited_end(&request->waited, now);
    struct activity_event event = {.op = &request->op,
                                   .result = &request->result,
                                   .waited = &request->waited,
                                   .err = request->err,
                                   .sync = call->durable && !call->change,
                                   .who = call->from,
                                   .now_ns = now,
                                   .took_ns = now - call->began_ns};
    c->served(c->served_ctx, &event);
}

/* For figures: the answer is on its way. */
static void tell_served(struct call *call)
{
    struct clients *c = call->clients;
    uint64_t now = now_ns(c);
    throttle_answered(&c->throttle, call->probe, now);
    c->answered++;
    c->answered_ns += now - call->began_ns;
    serve_count_activity(call);
}

static void call_answer(struct call *call)
{
    if (!call->dropped) {
        if (call->kind == CALL_OWN) {
            call->finished(call);
        } else {
            response(call);
            tell_served(call);
        }
    }
    call_free(call);
}

static void throttle_opened(struct env_timer *timer)
{
    calls_go_on(OWNER(timer, struct clients, throttle_opens));
}

/* By a timer, because the scheme may be in the middle of a commit. */
static void resume_throttled(struct clients *c)
{
    if (!throttle_stable(&c->throttle, c->group->stable) || !c->parked.first)
        return;
    c->throttle_opens.fire = throttle_opened;
    c->env->ops->timer_start(c->env, &c->throttle_opens, 0);
}

static void tell_throttle(struct call *call)
{
    struct clients *c = call->clients;
    const struct request *request = &call->request;
    if (call->kind != CALL_LEADER || !stamp_less(c->group->stable, call->need))
        return;
    if (call_is_large_write(call))
        throttle_logged(&c->throttle, &(struct throttled_write){request->stamp, call->session,
                                                                request->op.value.len});
    else if (call->change || call->durable)
        call->probe = throttle_probe(&c->throttle, call->session, now_ns(c));
}

void clients_release(struct clients *c)
{
    struct call *call = c->waiting.first;
    while (call && !stamp_less(c->group->committed, call->need)) {
        struct call *next = call->wait_next;
        if (call->dropped || may_answer(call)) {
            call_answer(call);
        } else if (call_is_near(call)) {
            call_redirect(call);
        }
        call = next;
    }
    if (MUTANT(answer_before_committed))
        while (c->waiting.first && may_answer(c->waiting.first))
            call_answer(c->waiting.first);
    resume_throttled(c);
}

void call_wait(struct call *call, struct stamp need)
{
    struct clients *c = call->clients;
    call->need = need;
    /* What commits a record of its own in this reign has shown that nobody else could. */
    call->read_at = stamp_equal(need, call->request.stamp) ? 0 : now_ns(c);
    tell_throttle(call);
    call_enter(call, CALL_COMMITTING);
    c->group->ops->awaits(c->group, need, call->durable, call->sequence != 0);
    clients_release(c);
}

static void turn_away(struct clients *c, bool only_near)
{
    for (struct call *call = c->calls, *next; call; call = next) {
        next = call->next;
        if (only_near && !call_is_near(call))
            continue;
        call_moved(call);
        call->dropped = true;
        if (call->list)
            call_free(call);
    }
}

void calls_turn_away_near(struct clients *c)
{
    turn_away(c, true);
}

void clients_turn_away(struct clients *c)
{
    turn_away(c, false);
    struct session *session;
    struct message nothing = {0};
    RB_FOREACH(session, sessions, &c->sessions)
    if (session->from && !session->asker)
        clients_moved(c, session->from, &nothing);
}

/* --- request: what may be asked, and whether it was asked before --- */

bool serve_only_reads(const struct fs_op *op)
{
    return op->txn ? !fs_settles(op->code) : fs_only_reads(op);
}

void serve_refuse(struct clients *c, uint32_t to, const struct message *m, enum err err)
{
    bool renews = m->kind == MESSAGE_RENEW;
    struct message answer = message_new(c->group, renews ? MESSAGE_RENEWED : MESSAGE_REPLY);
    message_echo(&answer, m);
    answer.err = err;
    if (!renews) /* a lock that was given before, or a failure: what it rested on is committed */
        answer.reply.stamp = c->group->committed;
    answer.visit.noted = c->answers.last;
    send_message(c->group, to, &answer);
}

/* Is `kept` the reply to this request? Then it is given again. */
static enum before answered_before(struct clients *c, struct slot *slot,
                                   const struct object_version *kept, uint32_t from,
                                   const struct message *m)
{
    struct call *call = call_of(c, CALL_LEADER, from, m);
    uint64_t serial = 0;
    if (wire_kept_reply(kept->value, &call->reply, &serial, &call->request.err,
                        &call->request.result) != OK ||
        serial < m->serial) {
        call_free(call);
        return BEFORE_NEVER;
    }
    if (serial > m->serial) {
        call_free(call);
        return BEFORE_UNDER_WAY; /* of long ago: nobody waits for it */
    }
    const bool commits = m->request.op.code == FS_COMMIT; /* perhaps in steps: prepared.c, Q9 */
    if (commits && prepared_has_steps(c, m->request.op.txn)) {
        call_free(call);
        return BEFORE_UNDER_WAY;
    }
    MARK(reply_repeated);
    if (m->request.op.txn && !fs_settles(m->request.op.code))
        MARK(transaction_repeated);
    c->repeated++;
    slot->serial = m->serial;
    call->change = !serve_only_reads(&m->request.op);
    call->caches = m->request.caches && !m->request.op.txn;
    call_wait(call, commits ? store_last_stamp(c->store) : kept->stamp);
    return BEFORE_DONE;
}

/* session.c, I5. A transaction ends its own calls. */
static bool is_superseded(const struct call *call, uint64_t serial)
{
    return call->serial < serial && call->list == &call->clients->parked && !call->stepped &&
           !call->transaction;
}

/* session.c, I2 */
enum before serve_asked_before(struct clients *c, struct slot *slot, struct object_key key,
                               uint32_t from, const struct message *m)
{
    struct object_version kept = slot->quiet;
    if (slot->call && is_superseded(slot->call, m->serial))
        call_free(slot->call);
    if (slot->call) {
        if (slot->call->serial == m->serial) {
            slot->call->from = from;
            slot->call->asker = m->visit.asker;
        }
        return BEFORE_UNDER_WAY;
    }
    if (m->serial < slot->serial && !MUTANT(old_request_taken))
        return BEFORE_UNDER_WAY;
    if (slot->failed == m->serial && !MUTANT(failed_request_again)) {
        MARK(failure_repeated);
        serve_refuse(c, from, m, slot->failed_err);
        return BEFORE_DONE;
    }
    if (kept.present && slot->serial == m->serial)
        return answered_before(c, slot, &kept, from, m);
    if (slot->serial && m->serial > slot->serial)
        return BEFORE_NEVER; /* what is kept is of the last one, or of one before it */
    if (store_get(c->store, key, STAMP_MAX, &kept) != OK)
        return BEFORE_UNDER_WAY;
    if (!kept.present || MUTANT(reply_not_looked_up))
        return BEFORE_NEVER;
    kept.value = c->server->kept(kept.value, m);
    return answered_before(c, slot, &kept, from, m);
}

/* --- coordination: the operation becomes ours --- */

void call_adopt(struct call *call, const struct message *m)
{
    const struct fs_op *from = &m->request.op;
    struct fs_op *op = &call->request.op;
    bool big = from->code == FS_WRITE;
    size_t groups = sizeof *from->cred.groups * from->cred.group_count;
    size_t need = groups + from->name.len + from->name2.len + (big ? 0 : from->value.len);
    if (need > call->bytes_room) {
        call->bytes = realloc(call->bytes, need);
        INVARIANT(call->bytes != NULL);
        call->bytes_room = need;
    }
    uint8_t *at = call->bytes;
    *op = *from;
    op->cred.groups = (const uint32_t *)(const void *)bytes_copy(
                          &at, (struct bytes){(const uint8_t *)from->cred.groups, groups})
                          .data;
    op->name = bytes_copy(&at, from->name);
    op->name2 = bytes_copy(&at, from->name2);
    op->owner = NULL;
    call->clients->server->use_handle(call);
    if (!big) {
        op->value = bytes_copy(&at, from->value);
        return;
    }
    op->owner = call->payload =
        shared_keep(op->value.data == m->payload.data ? m->owner : NULL, &op->value);
}

static void make_room(struct call *call)
{
    struct fs_op *op = &call->request.op;
    if (op->code != FS_READ)
        return;
    if (op->length > FS_IO_MAX)
        op->length = FS_IO_MAX;
    if (op->length >= SHARED_READ) {
        shared_unref(call->payload);
        call->payload = shared_new(op->length, &call->request.into);
        return;
    }
    if (op->length > call->into_room) {
        free(call->into);
        call->into = malloc(op->length);
        INVARIANT(call->into != NULL);
        call->into_room = op->length;
    }
    call->request.into = call->into;
}

/* --- execution and agreement: replica/execute.c runs it; the scheme sends what it commits --- */

bool clients_author(struct clients *c, struct author *out)
{
    *out = c->author;
    c->author.node = 0;
    return out->node != 0;
}

static void name_author(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (call->asker || call->request.direct)
        return;
    call->clients->author =
        (struct author){call->from, call->slot, call->session, call->serial, {0}};
    if (op->code == FS_WRITE && !(op->flags & FS_WRITE_CHANGES))
        call->clients->author.value = op->value;
}

/* Before each commit: is it still ours to make, and what is kept of the answer. */
static enum err record(struct request *request)
{
    struct call *call = request->ctx;
    struct clients *c = call->clients;
    const struct stamp executed = store_last_stamp(c->store);
    c->author.node = 0;
    if (call_is_near(call) || !leads(c) || c->group->yielded ||
        (call->reign != c->group->term && !MUTANT(commit_of_old_reign)))
        return ERR_MOVED;
    bool reads = call->kind != CALL_OWN && serve_only_reads(&request->op);
    if (bound_permits(call) != OK)
        return ERR_PERM;
    if (prepared_delays(call)) {
        bool decides = request->op.code == FS_COMMIT && request->op.value.len;
        call->reason = decides ? REASON_NONE : REASON_PREPARED;
        if (decides)
            transaction_abort(call->transaction);
        return decides ? ERR_ABORTED : ERR_BUSY; /* prepared.c, Q3 */
    }
    if (schedule_delays(call, !reads))
        call->reason = REASON_ISOLATION;
    else
        call->reason = client_leases_delay(call) ? REASON_LEASES : REASON_NONE;
    if (call->reason && reads) {
        ws_rollback(&request->ws, 0); /* only the time of access */
        call->reason = REASON_NONE;
    }
    if (call->reason)
        return ERR_BUSY;
    enum err err = call->stateless.fence ? visitor_may(call) : suspension_permits(call);
    if (err != OK)
        return err;
    if (!removed_names_record(call)) {
        call->reason = REASON_LEASES; /* as if the suspension could not be recorded */
        return ERR_BUSY;
    }
    /* Its traces name the record before it (reconcile/replay.h). A hoard that has only a record in
     * between would count as having seen the change. */
    if (!stamp_equal(executed, store_last_stamp(c->store)))
        return ERR_CONFLICT;
    bound_raise_times(call);
    call->stepped |= request->result.again;
    request->answered = call->sequence != 0;
    watchers_committing(call);
    if (call->kind == CALL_OWN || reads || request->result.again || MUTANT(reply_not_kept))
        return OK;
    name_author(call);
    extension_commit(call);
    arena_reset(&c->replies);
    batch_keep_replies(call);
    return c->server->keep(call);
}

/* The answer is fixed: it waits for what others may know better, and its sender may keep some. */
static void agreed(struct request *request)
{
    struct call *call = request->ctx;
    struct clients *c = call->clients;
    c->author.node = 0;
    if (call_is_near(call) || call->reign != c->group->term || call->reason || call->revoked)
        return;
    /* What wrote something was looked at before; what failed has read all the same. */
    bool wrote = stamp_less(STAMP_ZERO, request->stamp);
    if (!wrote && call->kind == CALL_LEADER && !call->transaction) {
        if (prepared_delays(call))
            call->reason = REASON_PREPARED;
        else if (client_leases_delay_read(call))
            call->reason = REASON_LEASES;
    }
    struct session *session = lessee_find(c, call->session);
    if (!call->reason && call->caches && session && !call->stepped &&
        !fs_is_unleased(&request->op) && confined_leases_supply(call, session) &&
        (!call->stateless.irregular || call->sequence) && bound_leases_supply(call))
        client_leases_supply(call, session);
}

/* What the disk here does not give, another replica has. */
static bool cannot_read(struct call *call)
{
    enum err err = call->request.err;
    if ((err != ERR_IO && err != ERR_CORRUPT) || call->kind == CALL_OWN || call->dropped ||
        call->clients->group->view.count == 1)
        return false;
    MARK(replica_cannot_read);
    tell(call->clients->group, "data is unreadable on this replica: another one will answer");
    return true;
}

/* C5. A change that has a record follows all earlier ones anyway. */
static void cover_earlier_records(struct call *call)
{
    struct request *request = &call->request;
    if (call->durable && request->err == OK && stamp_equal(request->stamp, STAMP_ZERO) &&
        !fs_settles(request->op.code))
        request->seen = store_last_stamp(call->clients->store);
}

/* session.c, I6. False: the client has to ask again. A full disk must still be able to say so,
 * and only a failed transaction is repeated as a new request. */
static bool settle_failure(struct call *call)
{
    struct clients *c = call->clients;
    if (!call->change || call->kind != CALL_LEADER || call->request.err == OK ||
        stamp_less(c->term_began, c->group->committed))
        return true;
    const enum err err = session_mark_term(c, call->session);
    call->request.seen = store_last_stamp(c->store);
    return err == OK || !fs_settles(call->request.op.code);
}

/* The answer to a change that changed nothing has no record; it is kept for this reign (session.c,
 * I2). */
static void keep_in_memory(struct call *call)
{
    const struct request *request = &call->request;
    struct slot *slot = call_slot(call);
    if (!slot)
        return;
    if (request->err != OK) {
        slot->failed = call->serial;
        slot->failed_err = request->err;
    } else if (stamp_equal(request->stamp, STAMP_ZERO) && !MUTANT(quiet_reply_lost)) {
        MARK(change_without_record);
        slot_keep(slot, call, request->seen);
    }
}

/* The list of snapshots is as large as what only they hold. */
static void add_size(struct request *request, const struct store *store)
{
    if (request->op.ino == FS_SNAPSHOTS_INO && request->op.code == FS_GETATTR)
        request->result.attr.size = store_snapshot_bytes(store);
}

/* What has to be committed before the answer. */
static struct stamp leader_need(struct call *call)
{
    struct clients *c = call->clients;
    struct stamp need = call->request.seen;
    if (stamp_less(need, call->recorded))
        need = call->recorded;
    if (call->durable && !call->change) /* a sync */
        need = store_last_stamp(c->store);
    if (MUTANT(read_not_waiting) && !call->change)
        need = STAMP_ZERO;
    if (call->request.op.code != FS_LOCK || call->request.err != OK)
        return need;
    /* What others did before they gave it back is to be seen, whichever copy answers then. */
    if (contract_reads_any(&c->contract) && !contract_reads_here(&c->contract))
        need = store_last_stamp(c->store);
    return locks_execute(call, need);
}

const char *call_machine(const struct call *call, char name[RM_MACHINE_NAME])
{
    const struct clients *c = call->clients;
    name[0] = 0;
    if (c->machine && call->kind != CALL_OWN)
        c->machine(c->served_ctx, call->from, name);
    return name[0] ? name : "unknown";
}

static void tell_overrun(const struct call *call)
{
    const struct request *request = &call->request;
    char machine[RM_MACHINE_NAME];
    if (!request_overran(request))
        return;
    const bool reintegrates =
        request->op.code == FS_WRITE && (request->op.flags & FS_WRITE_CHANGES);
    tell(call->clients->group, BUDGET_REFUSAL,
         reintegrates ? "reintegration" : fs_code_name(request->op.code),
         call_machine(call, machine));
}

void call_executed(struct call *call)
{
    struct clients *c = call->clients;
    enum err err = call->request.err;
    call_enter(call, CALL_EXECUTED);
    watchers_executed(call);
    tell_overrun(call);
    bool near = call_is_near(call);
    bool ours = near ? near_executed(call) : call->reign == c->group->term && leads(c);
    if (batch_ends(call, ours))
        return;
    if (!ours || call->revoked || err == ERR_MOVED || store_index_is_damaged(c->store)) {
        call_redirect(call);
        return;
    }
    if (call->reason || delegated_delays(call)) {
        call_block(call, call->reason ? call->reason : REASON_DELEGATION);
        return;
    }
    if (orphans_delay(call)) {
        call_block(call, REASON_ORPHANS);
        return;
    }
    if (direct_call_refused(call))
        return;
    if (err == ERR_FAILED)
        c->group->ops->broke(c->group, err);
    if (cannot_read(call)) {
        call_redirect(call);
        if (!near)
            c->group->ops->resign(c->group);
        return;
    }
    if (!settle_failure(call)) {
        call_redirect(call);
        return;
    }
    if (call->change && call->kind != CALL_OWN) {
        cover_earlier_records(call);
        keep_in_memory(call);
    }
    add_size(&call->request, c->store);
    changes_split_blocks(c->store, &call->request);
    paths_executed(call);
    if (call->change && call->request.err == OK)
        confined_leases_note_change(call);
    struct stamp need = near ? near_need(call) : leader_need(call);
    uint64_t sequence = call->sequence + call->followers, id = call->session;
    struct session *session = sequence ? lessee_find(c, id) : NULL;
    if (session)
        write_back_failed(session, call, err);
    if (!prepared_defers_answer(call))
        call_wait(call, need); /* it may be gone then */
    session = sequence ? lessee_find(c, id) : NULL;
    if (session)
        write_back_done(c, session, sequence);
}

void call_answer_now(struct call *call, enum err err)
{
    call->request.err = err;
    call_enter(call, CALL_EXECUTING);
    call_executed(call);
}

static void execution_done(struct request *request)
{
    struct call *call = (struct call *)(void *)request;
    struct clients *c = call->clients;
    bool guest = call->kind == CALL_GUEST;
    call_executed(call);
    if (guest)
        guests_go_on(c);
}

void call_execute(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    if (call->phase == CALL_BLOCKED)
        call_enter(call, CALL_READY);
    enum err refused = call->dropped ? ERR_MOVED : write_back_refuses(call); /* C3 */
    INVARIANT(call_is_near(call) || leads(c));                               /* C1 */
    if (refused != OK) {
        call_answer_now(call, refused);
        return;
    }
    if (call_is_throttled(call)) {
        call_block(call, REASON_THROTTLE);
        return;
    }
    if (paths_takes(call) || barrier_takes(call) || programs_take(call))
        return;
    if (call_is_near(call))
        make_room(call); /* it may have waited: guests.c */
    request->record = record;
    request->agreed = agreed;
    request->track = true;
    request->done = execution_done;
    request->ctx = call;
    request->is_locked = locks_of_others;
    if (request->op.ino >= FS_VERSIONS_INO &&
        (trash_takes(call) || conflicts_takes(call) || closed_list_takes(call)))
        return;
    bool committed = request->op.txn == FS_TXN_COMMITTED && contract_is_lazy(&c->contract);
    if (request->op.txn && !committed && (snapshot_read_takes(call) || c->server->transact(call)))
        return;
    batch_gather(call);
    call_enter(call, CALL_EXECUTING);
    if (replica_execute(c->replica, request))
        call_executed(call);
}

/* --- back-pressure: a change waits until the log and the slowest member have room --- */

static bool has_room(const struct clients *c)
{
    return store_has_room(c->store) && c->group->ops->has_room(c->group);
}

/* One that is alone does not wait behind those that wait for it. */
static bool must_wait(const struct clients *c, uint32_t from, const struct fs_op *op)
{
    if (transactions_hold(c, 0))
        return transactions_hold(c, op->txn);
    if (c->group->ops->goes_ahead && c->group->ops->goes_ahead(c->group, from, op))
        return !store_has_room(c->store);
    return c->held.first || !has_room(c);
}

static void room(void *ctx)
{
    struct clients *c = ctx;
    c->room_asked = false;
    clients_go_on(c);
}

static void ask_room(struct clients *c)
{
    if (c->room_asked || store_has_room(c->store))
        return;
    c->room_asked = true;
    store_on_room(c->store, room, c);
}

static void hold(struct call *call)
{
    struct clients *c = call->clients;
    MARK(change_held);
    call_block(call, REASON_BACKLOG);
    ask_room(c);
}

void clients_go_on(struct clients *c)
{
    while (c->held.first && has_room(c) && !transactions_hold(c, 0))
        call_execute(c->held.first);
    if (c->held.first)
        ask_room(c);
}

void serve_new(struct call *call, struct slot *slot, const struct message *m)
{
    struct clients *c = call->clients;
    call->change = !serve_only_reads(&m->request.op);
    call->now = m->request.op.now;
    if (slot) {
        INVARIANT(!slot->call); /* session.c, I2 */
        slot->serial = m->serial;
        slot->quiet.present = false;
        slot->call = call;
    }
    call_adopt(call, m);
    bound_arrived(call);
    if (!direct_call_begin(call, m))
        return;
    if (!has_least(c) || m->request.op.txn)
        fs_forget_atime(&call->request.op);
    make_room(call);
    if (fs_takes_number(&m->request.op) && !m->request.op.new_ino)
        call->request.op.new_ino = replica_new_ino(c->replica);
    holdings_note_call(call);
    const bool completes_batch = batch_note_arrival(call);
    if (write_back_waits(call))
        call_block(call, REASON_WRITE_BACK);
    else if (call->change && must_wait(c, call->from, &m->request.op))
        hold(call);
    else if (batch_is_incomplete(call))
        call_block(call, REASON_BATCH);
    else
        call_execute(call);
    if (completes_batch)
        calls_go_on(c);
}

void serve_request(struct clients *c, uint32_t from, const struct message *m)
{
    bool change = !serve_only_reads(&m->request.op);
    c->requests++;
    if (c->call_count >= CALLS_MAX || (c->group->stopping && (!c->group->yields || is_draining(c))))
        return; /* it comes again */
    if (m->request.op.code == FS_FORMAT || m->request.op.code == FS_INHERIT ||
        (m->request.op.code == FS_RECLAIM && !m->request.op.txn)) {
        c->refused++;
        serve_refuse(c, from, m, ERR_PERM);
        return;
    }
    if (leads(c) && !positions_admit(c, &m->request.position)) {
        clients_moved(c, from, m);
        return;
    }
    enum err kept = confinement_admits(m);
    if (kept == OK && near_takes(c, from, m))
        return;
    if (kept == OK && m->request.op.code == FS_MKDIR && m->request.op.ino == FS_SNAPSHOTS_INO &&
        leads(c))
        kept = contract_traits(&c->contract)->lacks[FEATURE_SNAPSHOTS] ? ERR_NOTSUP : OK;
    if (kept != OK) {
        c->refused++;
        serve_refuse(c, from, m, kept);
        return;
    }
    bool stale = m->number > c->group->view.number ||
                 (m->number < c->group->term_from && !MUTANT(request_of_old_view));
    if (!leads(c)) {
        c->server->astray(c, from, m);
        return;
    }
    if (!serves(c) || stale || (change && !has_least(c))) {
        clients_moved(c, from, m);
        return;
    }
    if (m->request.op.code == FS_SETXATTR && quota_is_attribute(m->request.op.name) &&
        contract_traits(&c->contract)->lacks[FEATURE_QUOTAS]) {
        serve_refuse(c, from, m, ERR_NOTSUP);
        return;
    }
    if (is_draining(c)) /* the move may fail, and a dropped write is resent late */
        clients_moved(c, from, m);
    else
        c->server->request(c, from, m);
}
