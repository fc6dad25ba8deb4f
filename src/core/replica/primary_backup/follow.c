/* SPDX-License-Identifier: MIT
 *
 * follow.c: a backup or a joining replica appends the primary's records, and reports its position.
 *
 * Invariants
 *   F1  A record is appended only after the position that it names (safety.h, SP2). It must come
 *       from the primary of the view, and not while this replica is frozen (L5).
 *   F2  The position that ACK and HEARD call durable is on the disk here.
 *   F3  The primary's commit point applies here only while this log is a prefix of the primary's.
 *       A log may end in records that no view has: even a member's, which can take one from the
 *       old primary while the view changes.
 */
#include "core/base/shared_copy.h"
#include "core/replica/primary_backup/private.h"

static bool follows_primary(const struct primary *p)
{
    return p->role.kind == ROLE_BACKUP || p->role.kind == ROLE_JOINING;
}

static bool is_frozen(const struct primary *p)
{
    return now_ns(p) < as_follower(p)->frozen_until || p->fence.view_unread_since; /* L5, FC12 */
}

static bool has_log(const struct primary *p)
{
    return p->group.whole && !repair_copies(p->repair);
}

/* --- reports to the primary --- */

static void tell_position(const struct primary *p, struct message *m)
{
    const struct log_pos last = oplog_last(p->log);
    const struct log_pos durable = MUTANT(ack_before_durable) ? last : p->durable;
    INVARIANT(oplog_includes(p->log, last, p->durable)); /* F2 */
    m->position.durable = log_pos_stamp(p->agreement->counts(p) ? durable : LOG_START);
    m->position.last = log_pos_stamp(last);
    m->position.timeline = oplog_timeline(p->log, last);
    if (p->agreement->says)
        p->agreement->says(p, m);
}

void follow_ack(struct primary *p)
{
    if (!follows_primary(p) || p->group.view.primary == p->self || is_frozen(p) || !has_log(p))
        return;
    struct message m = message_new(&p->group, MESSAGE_ACK);
    tell_position(p, &m);
    m.position.incarnation = p->durability.incarnation;
    room_say(p, &m);
    send_message(&p->group, p->group.view.primary, &m);
}

/* F3. `known` is a record of the primary's log. */
static void learn_commit(struct primary *p, struct stamp committed, struct log_pos known)
{
    const bool is_prefix =
        (p->agreement->counts(p) && (p->votes || oplog_equal(p->log, known, oplog_last(p->log)))) ||
        MUTANT(committed_by_diverged);
    const struct log_pos point = is_prefix ? oplog_at(p->log, committed) : LOG_START;
    if (is_prefix)
        p->fence.confirmed_in = p->group.view.number; /* FC14 */
    oplog_commit(p->log, point);
    generation_confirm(p, point);
}

/* --- heartbeats --- */

bool follow_knows(struct primary *p, uint32_t from, const struct message *m)
{
    if (!view_sound(&m->heartbeat.view) || m->heartbeat.view.primary != from)
        return false;
    if (m->heartbeat.view.number < p->group.view.number) {
        struct message newer = message_new(&p->group, MESSAGE_MOVED);
        MARK(heartbeat_of_old_view);
        newer.moved.view = p->group.view;
        send_message(&p->group, from, &newer);
        return false;
    }
    p->agreement->learn(p, &m->heartbeat.view, 0);
    return m->heartbeat.view.number == p->group.view.number && !is_primary(p) &&
           p->role.kind != ROLE_STARTING;
}

void follow_heartbeat(struct primary *p, uint32_t from, const struct message *m)
{
    if (!follow_knows(p, from, m))
        return;
    if (is_candidate(p)) {
        if (p->proposal.active || p->fence.view_unread_since) /* L2, FC12 */
            return;
        MARK(candidate_gave_up);
        role_enter(p, ROLE_BACKUP);
    } else if (is_frozen(p)) {
        return;
    }
    follow_answer(p, from, m);
}

/* The answer extends the primary's lease (L3), and with it those of its clients. */
static void grant_lease(struct primary *p, uint32_t from, const struct message *m)
{
    struct message answer = message_new(&p->group, MESSAGE_HEARD);
    clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
    if (contract_reads_here(&p->contract)) {
        reader_promised(p, m);
        answer.position.clock_ns = now_ns(p);
    }
    answer.position.sent_ns = m->heartbeat.sent_ns;
    answer.position.incarnation = p->durability.incarnation;
    if (has_log(p))
        tell_position(p, &answer);
    room_say(p, &answer);
    send_message(&p->group, from, &answer);
}

void follow_answer(struct primary *p, uint32_t from, const struct message *m)
{
    const struct log_pos last = log_pos_claim(m->heartbeat.last, m->heartbeat.timeline);
    as_follower(p)->heard = now_ns(p);
    learn_commit(p, m->heartbeat.committed, last);
    clients_release(p->clients);
    durability_told(p, m->heartbeat.incarnation, last);
    if (as_follower(p)->resigned || p->broken || (p->group.stopping && !p->votes)) /* SD4 */
        return;
    if (m->heartbeat.sent_ns) /* else it is from lease_tell */
        grant_lease(p, from, m);
}

/* --- records --- */

bool follow_takes(const struct primary *p, uint32_t from, const struct message *m)
{
    if (m->number != p->group.view.number)
        return false;
    if (is_candidate(p))
        return candidate_takes_from(p, from);
    return follows_primary(p) && from == p->group.view.primary && !is_frozen(p); /* F1 */
}

static void report_gap(struct primary *p)
{
    struct following *following = as_follower(p);
    MARK(record_gap);
    if (now_ns(p) - following->gap_told <= p->timing.heartbeat / 8)
        return;
    following->gap_told = now_ns(p);
    follow_ack(p);
}

static void append(struct primary *p, uint32_t from, const struct message *m)
{
    struct store_shipped shipped = {.head = m->record.head, .payload = m->payload};
    if (shipped.payload.len >= WINDOW_SHARES)
        shipped.owner = shared_keep(m->owner, &shipped.payload);
    const enum err err = store_commit_record(p->store, &shipped);
    shared_unref(shipped.owner);
    if (err == ERR_FAILED || err == ERR_IO)
        broke(p, err);
    if (err != OK) {
        p->status.ignored++;
        return;
    }
    assert_appended(p, log_pos_claim(m->record.before, m->record.timeline));
    p->status.records_received++;
    if (p->agreement->took)
        p->agreement->took(p);
    durability_followed(p, from, m);
    clients_release(p->clients);
}

void follow_record(struct primary *p, uint32_t from, const struct message *m)
{
    const struct log_pos before = log_pos_claim(m->record.before, m->record.timeline);
    if (!has_log(p) || p->broken || !p->agreement->takes(p, from, m))
        return;
    if (from == p->group.view.primary) {
        as_follower(p)->heard = now_ns(p);
        learn_commit(p, m->record.committed, before);
    }
    if (oplog_equal(p->log, before, oplog_last(p->log)) || MUTANT(record_over_gap)) /* F1 */
        append(p, from, m);
    else
        report_gap(p);
}

/* --- time --- */

/* It has lost what only snapshots have, perhaps with its index, and must copy that from others. It
 * leaves the view for that, so it does not while changes would have to wait for it. */
static bool lacks_snapshots(const struct primary *p)
{
    return store_snapshots_anew(p->store) &&
           (p->role.kind == ROLE_JOINING || p->group.view.count > p->contract.least);
}

static void ask_to_join(struct primary *p)
{
    if (now_ns(p) < as_follower(p)->next_join || p->group.view.primary == p->self ||
        p->group.view.number == 0 || p->broken || p->group.stopping)
        return;
    struct message m = message_new(&p->group, MESSAGE_JOIN);
    as_follower(p)->next_join = now_ns(p) + p->timing.retry;
    tell_position(p, &m);
    m.position.whole = has_log(p) && !lacks_snapshots(p);
    m.position.incarnation = p->durability.incarnation;
    send_message(&p->group, p->group.view.primary, &m);
}

/* Backups become candidates in the order of their numbers, so that they seldom compete. */
static uint64_t own_turn(const struct primary *p)
{
    uint64_t before = 0;
    for (uint32_t i = 0; i < p->group.view.count; i++)
        if (p->group.view.members[i] < p->self && p->group.view.members[i] != p->group.view.primary)
            before++;
    return before * p->timing.heartbeat / 2;
}

/* L3 */
static bool suspects_primary(const struct primary *p)
{
    const struct following *following = as_follower(p);
    const struct peer *primary = peer_find(p, p->group.view.primary);
    if (p->broken || following->resigned || p->group.stopping || !p->group.whole ||
        now_ns(p) < p->stands_back_until || is_frozen(p))
        return false;
    if (following->primary_resigned)
        return now_ns(p) - following->heard > own_turn(p);
    const uint64_t timeout = MUTANT(takeover_within_lease)
                                 ? p->timing.lease / 4
                                 : p->agreement->patience(p) + own_turn(p);
    return silence_since(p, peer_alive_at(p, primary, following->heard)) > timeout;
}

void follow_tick(struct primary *p)
{
    struct following *following = as_follower(p);
    peers_watch_links(p);
    if (room_came(p))
        follow_ack(p);
    if (p->role.kind == ROLE_JOINING) {
        ask_to_join(p);
        repair_copy_tick(p->repair);
        return;
    }
    if (lacks_snapshots(p))
        ask_to_join(p);
    if (now_ns(p) - following->heard > 2 * p->timing.suspect && !p->broken && !p->group.stopping)
        following->resigned = false; /* nobody took over: better slow than not at all */
    if (suspects_primary(p))
        p->agreement->stand(p);
}
