/* SPDX-License-Identifier: MIT
 *
 * follow.c: a backup, and one that joins: takes records in their order, says what it has.
 *
 * Law
 *   F1  A record is taken only behind the one that it follows, from the primary of the view that
 *       this node knows, and not while frozen (L5).
 *   F2  `stamp` in ACK and HEARD is durable here.
 */
#include "core/base/shared_copy.h"
#include "core/replica/primary_backup/private.h"

static struct stamp durable_stamp(const struct primary *p)
{
    INVARIANT(!stamp_less(store_last_stamp(p->store), p->durable)); /* F2 */
    if (!p->agreement->counts(p))
        return STAMP_ZERO;
    return MUTANT(ack_before_durable) ? store_last_stamp(p->store) : p->durable;
}

static void say_what_is_here(const struct primary *p, struct message *m)
{
    m->position.durable = durable_stamp(p);
    m->position.last = store_last_stamp(p->store);
    if (p->agreement->says)
        p->agreement->says(p, m);
}

static bool frozen(const struct primary *p)
{
    return p->part == PART_CANDIDATE || now_ns(p) < p->frozen_until;
}

/* A log may end in records that no view has. So may a member's, which can take one from the old
 * primary while the view changes. `known` is a record of the primary's log. */
static bool has_primarys_log(const struct primary *p, struct stamp known)
{
    if (!p->agreement->counts(p))
        return false;
    return p->votes || stamp_equal(known, store_last_stamp(p->store));
}

/* What the primary says is committed here: if the log is its own so far. */
static void committed_up_to(struct primary *p, struct stamp stamp, struct stamp known)
{
    bool ours = has_primarys_log(p, known) || MUTANT(committed_by_diverged);
    if (ours && stamp_less(p->group.committed, stamp))
        p->group.committed = stamp;
    generation_confirm(p, ours ? stamp : STAMP_ZERO);
}

void follow_ack(struct primary *p)
{
    if (p->part != PART_BACKUP && p->part != PART_JOINING)
        return;
    if (p->group.view.primary == p->self || frozen(p) || repair_copies(p->repair) ||
        !p->group.whole)
        return;
    struct message m = message_new(&p->group, MESSAGE_ACK);
    say_what_is_here(p, &m);
    m.position.life = p->durability.life;
    room_say(p, &m);
    send_message(&p->group, p->group.view.primary, &m);
}

static void tell_newer(struct primary *p, uint32_t to)
{
    struct message m = message_new(&p->group, MESSAGE_MOVED);
    m.moved.view = p->group.view;
    send_message(&p->group, to, &m);
}

bool follow_knows(struct primary *p, uint32_t from, const struct message *m)
{
    if (!view_sound(&m->heartbeat.view) || m->heartbeat.view.primary != from)
        return false;
    if (m->heartbeat.view.number < p->group.view.number) {
        MARK(heartbeat_of_old_view);
        tell_newer(p, from);
        return false;
    }
    p->agreement->learn(p, &m->heartbeat.view, 0);
    return m->heartbeat.view.number == p->group.view.number && p->part != PART_PRIMARY &&
           p->part != PART_LOOKING;
}

void follow_heartbeat(struct primary *p, uint32_t from, const struct message *m)
{
    if (!follow_knows(p, from, m))
        return;
    if (p->part == PART_CANDIDATE) {
        /* It lives. Unless the registry may have taken our proposal, we follow again. */
        if (p->proposal.active)
            return;
        MARK(candidate_gave_up);
        p->part = PART_BACKUP;
    } else if (now_ns(p) < p->frozen_until) {
        return;
    }
    follow_answer(p, from, m);
}

void follow_answer(struct primary *p, uint32_t from, const struct message *m)
{
    p->heard = now_ns(p);
    committed_up_to(p, m->heartbeat.committed, m->heartbeat.last);
    clients_release(p->clients);
    durability_told(p, m);
    if (p->resigned || p->broken || (p->group.stopping && !p->votes)) /* shutdown.h, SD4 */
        return;
    if (!m->heartbeat.sent_ns) /* lease_tell */
        return;
    clients_inherit_leases(p->clients);
    struct message answer = message_new(&p->group, MESSAGE_HEARD);
    if (contract_reads_here(&p->contract)) {
        reader_promised(p, m);
        answer.position.clock_ns = now_ns(p);
    }
    answer.position.sent_ns = m->heartbeat.sent_ns;
    answer.position.life = p->durability.life;
    if (p->group.whole && !repair_copies(p->repair))
        say_what_is_here(p, &answer);
    room_say(p, &answer);
    send_message(&p->group, from, &answer);
}

bool follow_takes(const struct primary *p, uint32_t from, const struct message *m)
{
    if (m->number != p->group.view.number)
        return false;
    if (p->part == PART_CANDIDATE) /* the flush */
        return view_has(&p->group.view, from) && from != p->group.view.primary &&
               !p->proposal.active;
    if (p->part != PART_BACKUP && p->part != PART_JOINING)
        return false;
    return from == p->group.view.primary && !frozen(p);
}

void follow_record(struct primary *p, uint32_t from, const struct message *m)
{
    struct stamp last = store_last_stamp(p->store);
    if (!p->group.whole || repair_copies(p->repair) || p->broken ||
        !p->agreement->takes(p, from, m))
        return;
    if (from == p->group.view.primary) {
        p->heard = now_ns(p);
        committed_up_to(p, m->record.committed, m->record.before);
    }
    if (!stamp_equal(m->record.before, last) && !MUTANT(record_over_gap)) {
        uint64_t now = now_ns(p);
        MARK(record_gap);
        if (now - p->gap_told > p->timing.heartbeat / 8) {
            p->gap_told = now;
            follow_ack(p);
        }
        return;
    }
    struct store_shipped shipped = {.head = m->record.head, .payload = m->payload};
    if (shipped.payload.len >= WINDOW_SHARES)
        shipped.owner = shared_keep(m->owner, &shipped.payload);
    enum err err = store_commit_record(p->store, &shipped);
    shared_unref(shipped.owner);
    if (err == ERR_FAILED || err == ERR_IO)
        broke(p, err);
    if (err != OK) {
        p->status.ignored++;
        return;
    }
    p->status.records_received++;
    if (p->agreement->took)
        p->agreement->took(p);
    durability_followed(p, from, m);
    clients_release(p->clients);
}

/* It has lost something, with its index perhaps: it is to copy what only snapshots have, from
 * others who have it. Then it leaves the view for a while, so not when changes would have to wait
 * for it. */
static bool lacks_snapshots(const struct primary *p)
{
    return store_snapshots_anew(p->store) &&
           (p->part == PART_JOINING || p->group.view.count > p->contract.least);
}

static void ask_to_join(struct primary *p, uint64_t now)
{
    if (now < p->next_join || p->group.view.primary == p->self || p->group.view.number == 0 ||
        p->broken || p->group.stopping)
        return;
    struct message m = message_new(&p->group, MESSAGE_JOIN);
    p->next_join = now + p->timing.retry;
    say_what_is_here(p, &m);
    m.position.whole = p->group.whole && !repair_copies(p->repair) && !lacks_snapshots(p);
    m.position.life = p->durability.life;
    send_message(&p->group, p->group.view.primary, &m);
}

/* Of those that may follow the primary, who comes how soon? */
static uint64_t rank(const struct primary *p)
{
    uint64_t before = 0;
    for (uint32_t i = 0; i < p->group.view.count; i++)
        if (p->group.view.members[i] < p->self && p->group.view.members[i] != p->group.view.primary)
            before++;
    return before;
}

static bool suspects(struct primary *p, uint64_t now)
{
    uint64_t turn = rank(p) * p->timing.heartbeat / 2;
    if (p->broken || p->resigned || p->group.stopping || !p->group.whole ||
        now < p->stands_back_until)
        return false;
    if (p->primary_resigned)
        return now - p->heard > turn;
    return silence_since(p, peer_alive_at(p, peer_find(p, p->group.view.primary), p->heard)) >
           (MUTANT(takeover_within_lease) ? p->timing.lease / 4 : p->agreement->patience(p) + turn);
}

void follow_tick(struct primary *p)
{
    uint64_t now = now_ns(p);
    peers_watch_links(p);
    if (room_came(p))
        follow_ack(p);
    if (p->part == PART_JOINING) {
        ask_to_join(p, now);
        repair_copy_tick(p->repair);
        return;
    }
    if (p->part == PART_BACKUP && lacks_snapshots(p))
        ask_to_join(p, now);
    if (p->resigned && now - p->heard > 2 * p->timing.suspect && !p->broken && !p->group.stopping)
        p->resigned = false; /* nobody took over: better slow than not at all */
    if (p->part == PART_BACKUP && now >= p->frozen_until && suspects(p, now))
        p->agreement->stand(p);
}
