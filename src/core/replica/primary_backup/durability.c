/* SPDX-License-Identifier: MIT
 *
 * durability.c: replicas that answer for records in memory (`durable = synced`), and forget them
 * when they end.
 *
 * Definitions
 *   life     of a replica manager, from its start to its end; named by a random number
 *   held     of a replica: up to there it has all records, in memory or on its disk
 *   stable   up to there all records are on the disk of every member
 *   forgot   since it started, it may lack what it had said to hold in an earlier life
 *   lapse    a view all of whose members may have forgotten: what was answered before it, and not
 *            synced, may be gone, the last first
 *
 * Law
 *   M1  With `synced`, committed is what every member holds; else what is stable. Who wants to be
 *       sure of disks (a sync, a new session, the end of a transaction) waits until it is stable.
 *   M2  What a replica says that it holds counts for the life in which it said so. The primary goes
 *       by the life that answered its latest heartbeat, and listens to no other.
 *   M3  Who starts has forgotten, until a primary that knows its life has told it how far the
 *       records go, and its own log ends with the same record.
 *   M4  A view is proposed by who has not forgotten, or has all records of a member that has not.
 *       If there is none: by who has all records of all members, or has waited for the others for
 *       timing.lapse. Such a view is a lapse.
 *   M5  Of two candidates that have forgotten, the one with more records goes first.
 *   M6  What an agent has answered before it is made, nobody waits for: it goes to the disks with
 *       the next record for which somebody does, and LATER behind the first of its kind at the
 *       latest.
 *   M7  A fenced replica (fence.h) begins a new life and has forgotten; a primary does so when
 *       its term ends. No view is proposed of fenced replicas alone, however long they have
 *       waited, because they may lack synced records.
 *   M8  A replica that is not current when its node doubts the registry has forgotten, too. It
 *       waits for every member: an absent one may know a later view. A member without a whole
 *       store, or with a forked log (FC7), can never take part. So its answer suffices once the
 *       node has verified the registry.
 *   M9  A member's answer to a flush counts only for the life of the candidate that asked. Before
 *       a fence, the view may have gone on with a clone in the candidate's place.
 *
 * With `answered` a life has number 0 and nothing is forgotten, except by M7 and M8.
 *
 * Sources: Liskov, Ghemawat, Gruber, Johnson, Shrira and Williams, "Replication in the Harp File
 * System" (1991), sections 3 and 4: records in the memory of several machines; Liskov and Cowling,
 * "Viewstamped Replication Revisited" (2012), section 4.3: who lost its memory has no vote until it
 * has recovered.
 */
#include "core/replica/primary_backup/private.h"

#define AT_ONCE (256u << 10) /* bytes: so much is on its way to the disks without delay */

#define LATER UINT64_C(1000000) /* nanoseconds */

static bool by_memory(const struct primary *p)
{
    return p->contract.durable == DURABLE_SYNCED;
}

static void later_is_now(struct env_timer *timer);

void durability_end(struct primary *p)
{
    p->env->ops->timer_stop(p->env, &p->durability.later);
}

void durability_begin(struct primary *p)
{
    p->durability.later.fire = later_is_now;
    if (!by_memory(p))
        return;
    durability_forget(p);
    if (MUTANT(nothing_forgotten))
        p->durability.forgot = false;
}

/* --- what others hold --- */

/* M2. */
bool durability_believes(struct primary *p, struct peer *peer, const struct message *m)
{
    bool heard = m->kind == MESSAGE_HEARD && m->position.sent_ns > peer->life_at &&
                 m->position.sent_ns <= now_ns(p);
    if (m->position.life != peer->life && (heard || !peer->life || MUTANT(lives_mixed))) {
        MARK(later_life);
        peer->life = m->position.life;
        peer->durable = peer->last = STAMP_ZERO;
        if (peer->stream->mode != STREAM_SNAPSHOT)
            stream_stop(peer);
    }
    if (heard && m->position.life == peer->life)
        peer->life_at = m->position.sent_ns;
    return m->position.life == peer->life;
}

struct stamp durability_held(const struct primary *p, const struct peer *peer)
{
    return by_memory(p) ? peer->last : peer->durable;
}

/* Whose disk stands still would be taken out again. */
bool durability_has_all(const struct primary *p, const struct peer *peer)
{
    struct stamp on_disk = by_memory(p) ? peer->joined_at : p->group.committed;
    return !stamp_less(peer->durable, on_disk) &&
           !stamp_less(durability_held(p, peer), p->group.committed);
}

struct stamp durability_held_here(const struct primary *p)
{
    return by_memory(p) ? store_last_stamp(p->store) : p->durable;
}

/* --- having forgotten --- */

void durability_forget(struct primary *p)
{
    uint64_t former = p->durability.life;
    while (p->durability.life == 0 || p->durability.life == former)
        p->durability.life = p->env->ops->random(p->env);
    p->durability.forgot = true;
}

bool durability_trusts_flush(const struct primary *p, const struct message *m)
{
    return m->flush.life == p->durability.life || !wire_has(m->version, WIRE_FEATURE_FLUSH_LIVES);
}

void durability_doubt(struct primary *p)
{
    INVARIANT(p->part != PART_PRIMARY);
    if (p->durability.doubts)
        return;
    p->durability.doubts = true;
    durability_forget(p);
    p->proposal.active = false; /* if it was accepted, L6 applies as after a restart */
}

void durability_recovered(struct primary *p)
{
    if (p->durability.fenced) {
        tell(&p->group, "this replica has caught up, and no longer waits for %s",
             p->fence.cause == FENCE_CLONE ? "its clone" : "the others");
        fence_ends(p);
    }
    p->durability.forgot = p->durability.fenced = p->durability.doubts = false;
    p->durability.awaited_in = 0;
}

void durability_told(struct primary *p, const struct message *m)
{
    if (!p->durability.forgot || !p->group.whole || repair_copies(p->repair))
        return;
    if (m->heartbeat.life != p->durability.life && !MUTANT(told_in_earlier_life))
        return;
    if (MUTANT(later_stamp_ends_fence)
            ? stamp_less(store_last_stamp(p->store), m->heartbeat.last)
            : !stamp_equal(store_last_stamp(p->store), m->heartbeat.last))
        return;
    MARK(memory_is_back);
    durability_recovered(p);
}

bool durability_goes_first(const struct primary *p, uint32_t from, const struct message *m)
{
    struct stamp last = store_last_stamp(p->store);
    if (m->flush.forgot != p->durability.forgot)
        return p->durability.forgot;
    if (p->durability.forgot && !stamp_equal(m->flush.last, last))
        return stamp_less(last, m->flush.last);
    return from < p->self;
}

void durability_tell_waiting(struct primary *p)
{
    const char *why = "the registry may have gone back in time with another node's home";
    INVARIANT(p->durability.fenced || p->durability.doubts);
    fence_keep(p); /* before the log makes a person restart the node */
    if (p->durability.fenced)
        why = p->fence.cause == FENCE_CLONE
                  ? "a clone of this node may have acknowledged changes that this replica lacks"
                  : "this home is an old copy, so this replica may lack acknowledged changes";
    if (p->durability.awaited_in != p->group.view.number)
        tell(&p->group, "%s: waiting for another member. If none comes, run: pactfs doctor", why);
    p->durability.awaited_in = p->group.view.number;
}

/* M8 */
static bool awaits_member(const struct primary *p, const struct view *next)
{
    const bool verified = !p->fence.standing.doubts_views && !p->fence.standing.unverified;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (view_has(&p->group.view, peer->node) && !view_has(next, peer->node) &&
            !(peer->is_unfit && verified))
            return true;
    return false;
}

bool durability_suffices(struct primary *p, struct view *next)
{
    bool remembers = !p->durability.forgot, all_fenced = p->durability.fenced;
    INVARIANT(!remembers || !p->durability.fenced); /* M7 */
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        remembers |= view_has(next, peer->node) && !peer->forgot;
        all_fenced &= !view_has(next, peer->node) || peer->fenced;
    }
    if ((all_fenced && !MUTANT(fenced_serves_alone)) ||
        (p->durability.doubts && awaits_member(p, next))) { /* M7, M8 */
        MARK(view_withheld);
        durability_tell_waiting(p);
        p->deferred_in = 0; /* generation.c, GN3 */
        return false;
    }
    if (remembers || (p->durability.doubts && !by_memory(p)) || MUTANT(proposed_without_memory))
        return true;
    if (next->count < p->group.view.count && now_ns(p) - p->heard < p->timing.lapse)
        return false;
    MARK(lapse);
    tell(&p->group, "all replicas have restarted: the last unsynced changes may be lost");
    next->lapse = next->number;
    return true;
}

/* --- disks --- */

static void want(struct primary *p, struct stamp stamp)
{
    if (stamp_less(p->durability.wanted, stamp))
        p->durability.wanted = stamp;
    sync_kick(p);
}

void durability_recorded(struct primary *p)
{
    if (!by_memory(p) || p->durability.unsynced > AT_ONCE)
        sync_kick(p);
}

/* What all others have may have waited for this node. */
void durability_committed(struct primary *p)
{
    if (by_memory(p))
        stream_commit(p);
}

bool durability_wants_more(const struct primary *p)
{
    return stamp_less(p->durable, p->durability.wanted) || p->durability.unsynced > AT_ONCE;
}

void durability_asked(struct primary *p, uint32_t from, const struct message *m)
{
    INVARIANT(m->kind == MESSAGE_SYNC || m->kind == MESSAGE_RECORD);
    if (p->part == PART_PRIMARY && !MUTANT(hurry_ignored))
        durability_hurry(p, store_last_stamp(p->store));
    else if (m->number == p->group.view.number && from == p->group.view.primary)
        want(p, m->kind == MESSAGE_SYNC ? m->sync.stamp : m->record.stamp);
}

/* What it holds counts at once, unless only what is on its disk does. */
void durability_followed(struct primary *p, uint32_t from, const struct message *m)
{
    if (m->record.durable) {
        durability_asked(p, from, m);
        return;
    }
    if (by_memory(p))
        follow_ack(p);
    if (!m->record.later || p->durability.unsynced > AT_ONCE)
        durability_recorded(p);
}

/* Those to whom the last record went without a word of hurry. */
static void hurry_others(struct primary *p, struct stamp need)
{
    struct message m = message_new(&p->group, MESSAGE_SYNC);
    const struct record *last = p->window.last;
    m.sync.stamp = need;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        bool sent = !last || peer->stream->next != last || !stamp_equal(last->stamp, need);
        if (peer->member && sent && stamp_less(peer->durable, need))
            send_message(&p->group, peer->node, &m);
    }
}

void durability_hurry(struct primary *p, struct stamp need)
{
    struct record *last = p->window.last;
    if (!stamp_less(p->group.stable, need))
        return;
    if (by_memory(p) || (last && last->later))
        hurry_others(p, need);
    if (last && stamp_equal(last->stamp, need)) /* with the record itself, to the others */
        last->durable = by_memory(p);
    if (last)
        last->later = false;
    want(p, need);
}

/* M6 */
static void later_is_now(struct env_timer *timer)
{
    struct primary *p = OWNER(timer, struct primary, durability.later);
    p->durability.waits = false;
    if (p->part == PART_PRIMARY)
        durability_hurry(p, store_last_stamp(p->store));
}

static void may_wait(struct primary *p, struct stamp need)
{
    struct record *last = p->window.last;
    if (last && stamp_equal(last->stamp, need))
        last->later = true;
    if (!p->durability.waits)
        p->env->ops->timer_start(p->env, &p->durability.later, LATER);
    p->durability.waits = true;
}

void durability_awaited(struct primary *p, struct stamp need, bool durable, bool told)
{
    if (durable || (!by_memory(p) && !told))
        durability_hurry(p, need);
    else if (by_memory(p) || p->durability.unsynced > AT_ONCE)
        durability_recorded(p);
    else
        may_wait(p, need);
}
