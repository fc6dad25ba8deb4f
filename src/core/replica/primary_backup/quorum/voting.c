/* SPDX-License-Identifier: MIT
 *
 * voting.c: copies that vote: `replicate = quorum`.
 *
 * One replica is the primary: it gives changes their order, and sends them to the others, as with
 * `replicate = primary`. But nobody has to agree that a replica has failed. What replicas with W
 * votes have on their disks is committed, whoever else is away, slow or cut off; and the primary is
 * whoever the others have chosen last, without a registry. Nobody is chosen before the others have
 * missed the primary for longer than its lease lasts, so nobody waits for that. The leases of
 * clients last longer: inherit.c.
 *
 * Definitions
 *   view    {number, primary, all who vote}; elections number them
 *   W, R    see votes.h
 *   counts  what a replica has, when its log has the first record of this view: then all that is
 *           before it is the primary's, too
 *
 * Law
 *   VN1  Committed is what replicas with W votes have on their disks, and what counts (VE3).
 *   VN2  An answer that rests on a read leaves when nobody else can have committed anything before
 *        the read: replicas with R votes have said, after it, that they know of no later view; or
 *        the primary has a lease. Whoever answers its heartbeat votes for nobody else for a time
 *        (timing.lease), and the primary counts four fifths of that from when it sent the
 *        heartbeat. One that has just started may have answered one, and forgotten that.
 *   VN3  A replica whose log has records that no view has copies the primary's before it counts.
 *   VN4  A change is answered when, beside that, `least` replicas with data have it: votes of
 *        witnesses decide, but keep nothing.
 *
 * Why one order of all changes, and not a vote on each object: nothing is ever undone, because
 * nothing conflicts; replicas differ in how far they are, not in what they have; and all that other
 * volumes have (repair, snapshots, versions, requests that take effect once) works as it is.
 *
 * Sources: Gifford (1979); Oki and Liskov, "Viewstamped Replication" (1988); Ongaro and Ousterhout
 * (2014), section 8, for VN2.
 */
#include "core/replica/primary_backup/quorum/voting.h"

#include "core/replica/primary_backup/private.h"

/* --- what is on the disk of this replica alone --- */

#define NOTE_BYTES (1u + 8 + 4 + 8)

enum err votes_note(struct primary *p)
{
    const struct votes *v = p->votes;
    uint8_t note[NOTE_BYTES] = {0};
    struct cursor c = cursor_over(note, sizeof note);
    put_u8(&c, p->group.whole ? 'W' : 'T');
    put_u64(&c, v->promise.view);
    put_u32(&c, v->promise.voted);
    put_u64(&c, v->life);
    INVARIANT(!c.bad && !cursor_left(&c));
    enum err err = store_set_note(p->store, (struct bytes){note, sizeof note});
    if (err != OK && err != ERR_NOSPC && err != ERR_AGAIN) /* there may be room in a moment */
        broke(p, err);
    return err;
}

static void read_note(struct primary *p)
{
    struct votes *v = p->votes;
    struct bytes note = store_note(p->store);
    if (note.len == NOTE_BYTES) {
        struct cursor c = cursor_over(note.data + 1, note.len - 1);
        v->promise.view = get_u64(&c);
        v->promise.voted = get_u32(&c);
        v->life = get_u64(&c);
    }
    if (v->life)
        return;
    while (v->life == 0)
        v->life = p->env->ops->random(p->env);
    enum err err = votes_note(p); /* durable with the first record, before anybody counts on it */
    if (err != OK)
        broke(p, err);
}

/* --- beginning and end --- */

static void begin(struct primary *p)
{
    struct votes *v = calloc(1, sizeof *v);
    INVARIANT(v != NULL);
    v->primary = p;
    p->votes = v;
    read_note(p);
    p->durability.incarnation = v->life;
    p->group.waits_for_copies = true;
    poll_load(p);
    witness_load(p);
    promise_follow(&v->promise, v->poll.view);
    v->held_until = now_ns(p) + p->timing.lease;
    inherit_begin(p);
    abstain_begin(p);
    if (!p->group.whole || !poll_has_us(p))
        return; /* the registry says whom to ask */
    p->group.view = poll_view(p, v->poll.view, v->poll.primary);
    role_enter(p, ROLE_BACKUP);
    adopt_members(p);
}

static bool busy(const struct primary *p)
{
    return p->votes->syncing;
}

static void end(struct primary *p)
{
    free(p->votes);
    p->votes = NULL;
}

/* --- views --- */

/* The registry has made this node the one that makes the volume. */
static void found(struct primary *p, const struct view *view)
{
    p->group.view = *view;
    promise_follow(&p->votes->promise, view->number);
    if (poll_found(p) != OK)
        return; /* the next start tries again */
    clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_NONE});
    inherit_begin_term(p);
    become_primary(p);
}

static void learn(struct primary *p, const struct view *view, uint64_t revision)
{
    struct votes *v = p->votes;
    char text[256];
    if (revision > p->revision)
        p->revision = revision;
    rescue_note(p, view, revision);
    if (revision && view->number == 1 && view->primary == p->self && !v->poll.seats.count &&
        p->group.whole) {
        found(p, view);
        return;
    }
    bool promised_more = view->number < v->promise.view && p->role.kind != ROLE_STARTING;
    if (view->number <= p->group.view.number || promised_more)
        return;
    promise_follow(&v->promise, view->number);
    if (votes_note(p) != OK) { /* on the disk before any record of this view is */
        p->view_read = false;  /* when the disk has room again, nobody else says it anew */
        return;
    }
    p->group.view = *view;
    p->status.view_changes++;
    tell(&p->group, "%s", view_print(view, text, sizeof text));
    become_follower(p, poll_has_us(p));
}

static void heartbeat_came(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    poll_load(p); /* the voters may be others by now */
    if (m->heartbeat.view.number < v->promise.view &&
        m->heartbeat.view.number >= p->group.view.number &&
        !(is_candidate(p) && v->promised && inherit_may_answer(p, m))) {
        /* It has promised more than that to somebody who was not elected: the primary needs a later
         * view. */
        struct message refusal = message_new(&p->group, MESSAGE_FLUSHED);
        refusal.number = v->promise.view;
        refusal.err = ERR_MOVED;
        send_message(&p->group, from, &refusal);
        return;
    }
    if (!follow_knows(p, from, m))
        return;
    v->ballots = 0;
    as_follower(p)->primary_resigned = false; /* if it hands over, it says so again */
    if (!view_equal(&m->heartbeat.view, &p->group.view)) {
        p->group.view = m->heartbeat.view; /* the same, with others who vote */
        adopt_members(p);
    }
    p->quiet = m->heartbeat.quiet;
    struct peer *primary = peer_find(p, from);
    if (primary && m->heartbeat.answer_us) {
        primary->answer_us = m->heartbeat.answer_us;
        primary->answer_at = now_ns(p);
    }
    bool member = !m->heartbeat.must_join && view_has(&m->heartbeat.view, p->self);
    if (!member && p->role.kind != ROLE_JOINING) {
        role_enter(p, ROLE_JOINING);
        as_follower(p)->next_join = 0;
    } else if (member &&
               (is_candidate(p) || (p->group.whole && poll_has_us(p) && p->agreement->counts(p)))) {
        role_enter(p, ROLE_BACKUP);
    }
    v->held_until = now_ns(p) + p->timing.lease;
    inherit_answers(p, m);
    abstain_heartbeat(p, m);
    follow_answer(p, from, m);
}

bool votes_held(const struct primary *p, uint32_t candidate)
{
    return now_ns(p) < p->votes->held_until && candidate != p->group.view.primary &&
           !MUTANT(votes_within_lease);
}

/* An answer to a candidate; or, to a primary: somebody has promised a later view. */
static void answered(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    if (!is_primary(p)) {
        election_answered(p, from, m);
        return;
    }
    if (!m->err || m->number <= p->group.view.number ||
        !(view_has(&p->group.view, from) || is_assigned(p, from)))
        return;
    if (p->group.yielded) /* the promise is to its successor, which it must not depose */
        return;
    MARK(election_again);
    v->heard_of = m->number;
    become_follower(p, true);
    election_stand(p);
}

/* --- the log --- */

static bool includes_record(const struct primary *p, struct log_pos pos, struct stamp own_record)
{
    return oplog_includes(p->log, pos, oplog_at(p->log, own_record));
}

struct log_pos votes_holds(const struct primary *p, const struct seat *seat)
{
    struct log_pos durable = p->durable;
    uint64_t life = p->votes->life;
    if (seat->node != p->self) {
        const struct peer *peer = seat_peer(p, seat);
        durable = peer ? progress_of(p, peer)->durable : LOG_START;
        life = peer ? peer->incarnation : 0;
    }
    if ((life != seat->life && !MUTANT(new_disk_is_old)) ||
        (!includes_record(p, durable, p->votes->begun) && !MUTANT(counts_before_view)))
        return LOG_START;
    return durable;
}

static void count(const struct primary *p, struct log_pos *committed, struct log_pos *stable)
{
    const struct log_pos copied = poll_copies(p, votes_holds, p->contract.least);
    *committed = poll_position(p, votes_holds, seats_write);
    *stable = oplog_min(p->log, copied, *committed); /* VN4 */
}

static bool counts(const struct primary *p)
{
    const struct votes *v = p->votes;
    if (v->promise.view > p->group.view.number)
        return false; /* VE1: nothing more is said for this view */
    if (v->witness)
        return v->seen.view == p->group.view.number;
    return (v->poll.view == p->group.view.number && includes_record(p, p->durable, v->begun)) ||
           MUTANT(diverged_counts);
}

/* What a witness says that it has is not its own log. */
static void says(const struct primary *p, struct message *m)
{
    const struct votes *v = p->votes;
    if (!v->witness)
        return;
    m->position.last = v->seen.last;
    m->position.timeline = 0;
    m->position.durable =
        counts(p) && includes_record(p, p->durable, v->noted) ? v->seen.last : STAMP_ZERO;
}

static bool takes(const struct primary *p, uint32_t from, const struct message *m)
{
    if (p->votes->witness)
        return false;
    if (is_candidate(p))
        return election_takes(p, from, m);
    return (p->role.kind == ROLE_BACKUP || p->role.kind == ROLE_JOINING) &&
           m->number == p->group.view.number && m->number >= p->votes->promise.view &&
           from == p->group.view.primary;
}

static void took(struct primary *p)
{
    if (is_candidate(p))
        as_candidate(p)->since = now_ns(p); /* election.c, VE5 */
    if (p->votes->witness)
        witness_load(p);
    if (p->votes->poll.view != p->group.view.number || is_candidate(p))
        poll_load(p);
}

static void joins(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = is_primary(p) && is_assigned(p, from) ? peer_need(p, from) : NULL;
    if (peer && !peer_joins(p, peer))
        peer->witness = poll_makes_witness(p, from);
    join_asked(p, from, m);
}

/* --- a backup, and the silence of its primary --- */

uint64_t votes_backoff(const struct primary *p)
{
    uint32_t failed = p->votes->ballots ? p->votes->ballots - 1 : 0;
    return (p->timing.suspect << (failed < BACKOFF_MOST ? failed : BACKOFF_MOST)) -
           p->timing.suspect;
}

uint64_t votes_patience(const struct primary *p)
{
    const struct peer *primary = peer_find(p, p->group.view.primary);
    return p->timing.suspect * (1 + p->votes->hasty) + votes_backoff(p) +
           detector_margin_for(p, primary);
}

/* When nobody asks, its word comes rarely. When somebody does, an answer is expected soon. */
static uint64_t patience(const struct primary *p)
{
    if (!p->quiet)
        return votes_patience(p);
    if (p->votes->wanted > as_follower(p)->heard)
        return p->votes->wanted - as_follower(p)->heard + votes_patience(p);
    return 2 * p->timing.failover;
}

static void wanted(struct primary *p)
{
    if (p->votes->wanted <= as_follower(p)->heard)
        p->votes->wanted = now_ns(p);
}

/* What the primary answers to a client by way of this replica is a sign of it, too. When it resigns
 * it has given up its lease. */
static void hears(struct primary *p, uint32_t from, const struct message *m)
{
    abstain_hear(p, from);
    if (m->kind == MESSAGE_RESIGN && from == p->group.view.primary &&
        m->number == p->group.view.number) {
        p->votes->held_until = 0;
        inherit_resigned(p, m);
    }
    bool answers = m->kind == MESSAGE_REPLY || m->kind == MESSAGE_RENEWED;
    if (answers && p->role.kind == ROLE_BACKUP && from == p->group.view.primary &&
        m->number == p->group.view.number)
        as_follower(p)->heard = now_ns(p);
}

static void lost(struct primary *p, struct peer *peer)
{
    uint64_t patience = votes_patience(p) - 2 * p->timing.heartbeat;
    if (p->role.kind == ROLE_BACKUP && peer->node == p->group.view.primary &&
        as_follower(p)->heard > patience)
        as_follower(p)->heard -= patience; /* it may have died: a wrong guess costs little */
}

/* --- time --- */

/* One that was to join, and hears no primary, may be the one that has everything. */
static void joins_nobody(struct primary *p)
{
    if (p->role.kind == ROLE_JOINING && p->group.whole && !repair_copies(p->repair) &&
        poll_has_us(p) &&
        silence_since(p, as_follower(p)->heard) >
            p->timing.suspect + detector_margin(p) + (p->quiet ? p->timing.failover : 0))
        role_enter(p, ROLE_BACKUP);
}

static void tick(struct primary *p)
{
    struct votes *v = p->votes;
    if (v->hasty && now_ns(p) > v->hasty_until) {
        v->hasty--;
        v->hasty_until = now_ns(p) + HASTY_FOR * p->timing.failover;
    }
    abstain_tick(p);
    rescue_tick(p);
    joins_nobody(p);
    if (p->role.kind == ROLE_BACKUP && now_ns(p) - as_follower(p)->heard > 3 * patience(p))
        p->stands_back_until = 0; /* nobody came before it */
    if (is_candidate(p))
        election_tick(p);
    else if (is_primary(p))
        lead_tick(p);
    else if (p->role.kind == ROLE_STARTING && p->revision)
        view_tick(p); /* what the registry said could not be noted */
}

/* What its sender says of leases may be of a view before the last: only votes tell (VI4). */
static void taken_over(struct primary *p, uint32_t from, const struct message *m)
{
    (void)from;
    if (view_sound(&m->take_over.view))
        learn(p, &m->take_over.view, 0);
}

static void (*const handlers[])(struct primary *p, uint32_t from, const struct message *m) = {
    [MESSAGE_HEARTBEAT] = heartbeat_came,
    [MESSAGE_HEARD] = lead_heard,
    [MESSAGE_FLUSH] = election_asked,
    [MESSAGE_FLUSHED] = answered,
    [MESSAGE_JOIN] = joins,
    [MESSAGE_TAKE_OVER] = taken_over,
};

static bool deliver(struct primary *p, uint32_t from, const struct message *m)
{
    if (m->kind == MESSAGE_WITNESS) {
        witness_told(p, from, m);
        return true;
    }
    return MESSAGE_TAKEN(handlers, p, from, m);
}

const struct agreement by_votes = {
    .begin = begin,
    .end = end,
    .tick = tick,
    .busy = busy,
    .learn = learn,
    .fenced = abstain_fenced,
    .serves = lead_serves,
    .serves_for = lead_serves_for,
    .confirms = lead_confirms,
    .heartbeat = lead_heartbeat,
    .has_room = lead_has_room,
    .space = lead_space,
    .others_suffice = lead_others_suffice,
    .hears = hears,
    .lost = lost,
    .patience = patience,
    .wanted = wanted,
    .count = count,
    .counts = counts,
    .takes = takes,
    .took = took,
    .says = says,
    .is_member = poll_agreed,
    .has_copy = poll_has_copy,
    .tell_witness = witness_tell,
    .stand = election_stand,
    .pass = lead_pass,
    .deliver = deliver,
    .stays = true,
    .when_diverged = "has diverged, or lags beyond this log: it is repaired", /* VN3 */
};
