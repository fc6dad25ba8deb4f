/* SPDX-License-Identifier: MIT
 *
 * durability.c: replicas that answer for records in memory (`durable = on-fsync`), and forget them
 * when they end.
 *
 * Definitions
 *   incarnation  of a replica, a random number: it changes with each start, and with each fence.
 *                It is VR's recovery nonce. A node's home has one of its own (cell/incarnation.h)
 *   held         of a replica: up to there it has all records, in memory or on its disk
 *   stable       up to there all records are on the disk of every member
 *   forgot       it may lack what an earlier incarnation has acknowledged
 *   lapse        a view all of whose members may have forgotten: what was answered before it, and
 *                not synced, may be gone, the last first
 *
 * Invariants
 *   M1  With `on-fsync`, committed is what every member holds; else what is stable. A request that
 *       needs the disks (a sync, a new session, the end of a transaction) waits until it is stable.
 *   M2  A replica's position counts for the incarnation that reported it. The primary goes by the
 *       incarnation that answered its latest heartbeat, and listens to no other.
 *   M3  A replica that starts has forgotten, until a primary that knows its incarnation has told it
 *       where the log ends, and its own log ends with the same record.
 *   M4  A candidate proposes a view if it has not forgotten, or has all records of a member that
 *       has not. If there is none, it needs the records of all members, or must have waited for
 *       them for timing.lapse. Such a view is a lapse.
 *   M5  Of two candidates that have forgotten, the one whose log ranks higher goes first.
 *   M6  Nobody waits for a change that a client has answered from its write-back cache. It goes to
 *       the disks with the next record for which somebody does, and after LATER at the latest.
 *   M7  A fenced replica (fence.h) takes a new incarnation and has forgotten; a primary does so
 *       when its term ends. No view is proposed of fenced replicas alone, however long they have
 *       waited, because they may lack synced records.
 *   M8  A replica that is not current when its node doubts the registry has forgotten, too. It
 *       waits for every member: an absent one may know a later view. A member without a whole
 *       store, or with a forked log (FC7), can never take part. So its answer suffices once the
 *       node has verified the registry. A flush passes the doubt on: a member without it would take
 *       its own log for complete, and leave out one that has a longer log but has forgotten.
 *   M9  A member's answer to a flush counts only for the incarnation of the candidate that asked.
 *       Before a fence, the view may have gone on with a clone in the candidate's place.
 *
 * With `on-ack` (DURABLE_ANSWERED) the incarnation is 0, and a replica forgets only by M7 and M8,
 * or when a view appoints it that may be meant for its clone (view_change.c, judge_appointment).
 *
 * Sources: Liskov, Ghemawat, Gruber, Johnson, Shrira and Williams, "Replication in the Harp File
 * System" (1991), sections 3 and 4: records in the memory of several machines; Liskov and Cowling,
 * "Viewstamped Replication Revisited" (2012), section 4.3: who lost its memory has no vote until it
 * has recovered.
 */
#include "core/replica/lineage.h"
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
    bool heard = m->kind == MESSAGE_HEARD && m->position.sent_ns > peer->incarnation_at &&
                 m->position.sent_ns <= now_ns(p);
    if (m->position.incarnation != peer->incarnation &&
        (heard || !peer->incarnation || MUTANT(lives_mixed))) {
        MARK(later_life);
        peer->incarnation = m->position.incarnation;
        progress_forget(p, peer);
        if (peer->stream->mode != STREAM_SNAPSHOT)
            stream_stop(peer);
    }
    if (heard && m->position.incarnation == peer->incarnation)
        peer->incarnation_at = m->position.sent_ns;
    return m->position.incarnation == peer->incarnation;
}

struct log_pos durability_held(const struct primary *p, const struct peer *peer)
{
    return by_memory(p) ? progress_of(p, peer)->received : progress_of(p, peer)->durable;
}

/* Whose disk stands still would be taken out again. */
bool durability_has_all(const struct primary *p, const struct peer *peer)
{
    const struct log_pos on_disk =
        by_memory(p) ? progress_of(p, peer)->joined_at : oplog_committed(p->log);
    return oplog_includes(p->log, progress_of(p, peer)->durable, on_disk) &&
           oplog_includes(p->log, durability_held(p, peer), oplog_committed(p->log));
}

struct log_pos durability_held_here(const struct primary *p)
{
    return by_memory(p) ? oplog_last(p->log) : p->durable;
}

/* --- having forgotten --- */

void durability_forget(struct primary *p)
{
    uint64_t former = p->durability.incarnation;
    while (p->durability.incarnation == 0 || p->durability.incarnation == former)
        p->durability.incarnation = p->env->ops->random(p->env);
    p->durability.forgot = true;
}

bool durability_trusts_flush(const struct primary *p, const struct message *m)
{
    return m->flush.incarnation == p->durability.incarnation ||
           !wire_has(m->version, WIRE_FEATURE_FLUSH_LIVES);
}

void durability_doubt(struct primary *p)
{
    if (p->durability.doubts || p->lineage->current || is_primary(p))
        return;
    p->durability.doubts = true;
    durability_forget(p);
    p->proposal.active = false; /* if it was accepted, L6 applies as after a restart */
}

void durability_share_doubt(struct primary *p, const struct message_flush *flush)
{
    if (flush->doubts && !MUTANT(doubt_not_shared))
        durability_doubt(p);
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

/* M3 */
void durability_told(struct primary *p, uint64_t incarnation, struct log_pos end)
{
    const struct log_pos last = oplog_last(p->log);
    if (!p->durability.forgot || !p->group.whole || repair_copies(p->repair))
        return;
    if (incarnation != p->durability.incarnation && !MUTANT(told_in_earlier_life))
        return;
    if (MUTANT(later_stamp_ends_fence) ? log_pos_outranks(end, last)
                                       : !oplog_equal(p->log, last, end))
        return;
    MARK(memory_is_back);
    durability_recovered(p);
}

/* M5 */
bool durability_goes_first(const struct primary *p, uint32_t from, const struct message *m)
{
    const struct log_pos own = oplog_last(p->log), theirs = flush_position(&m->flush);
    if (m->flush.forgot != p->durability.forgot)
        return p->durability.forgot;
    if (p->durability.forgot && (log_pos_outranks(theirs, own) || log_pos_outranks(own, theirs)))
        return log_pos_outranks(theirs, own);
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
            !(*flush_answer_of(p, peer) == FLUSH_UNFIT && verified))
            return true;
    return false;
}

/* M7 */
static bool are_all_fenced(const struct primary *p, const struct view *next)
{
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (view_has(next, peer->node) && *flush_answer_of(p, peer) != FLUSH_FENCED)
            return false;
    return p->durability.fenced && !MUTANT(fenced_serves_alone);
}

bool durability_withholds(struct primary *p, const struct view *next)
{
    if (!are_all_fenced(p, next) && !(p->durability.doubts && awaits_member(p, next)))
        return false;
    MARK(view_withheld);
    durability_tell_waiting(p);
    p->deferred_in = 0; /* generation.c, GN3 */
    return true;
}

bool durability_suffices(struct primary *p, struct view *next)
{
    bool remembers = !p->durability.forgot;
    INVARIANT(!remembers || !p->durability.fenced); /* M7 */
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        remembers |= view_has(next, peer->node) && *flush_answer_of(p, peer) == FLUSH_COMPLETE;
    if (remembers || (p->durability.doubts && !by_memory(p)) || MUTANT(proposed_without_memory))
        return true;
    if (next->count < p->group.view.count && now_ns(p) - as_follower(p)->heard < p->timing.lapse)
        return false;
    MARK(lapse);
    tell(&p->group, "all reachable replicas have restarted: the last unsynced changes may be lost");
    next->lapse = next->number;
    return true;
}

/* --- disks --- */

static void want(struct primary *p, struct log_pos pos)
{
    if (!oplog_includes(p->log, p->durability.wanted, pos))
        p->durability.wanted = pos;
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
        commit_advance(p);
}

bool durability_wants_more(const struct primary *p)
{
    return !oplog_includes(p->log, p->durable, p->durability.wanted) ||
           p->durability.unsynced > AT_ONCE;
}

void durability_asked(struct primary *p, uint32_t from, const struct message *m)
{
    INVARIANT(m->kind == MESSAGE_SYNC || m->kind == MESSAGE_RECORD);
    if (is_primary(p) && !MUTANT(hurry_ignored))
        durability_hurry(p, oplog_last(p->log));
    else if (m->number == p->group.view.number && from == p->group.view.primary)
        want(p, oplog_at(p->log, m->kind == MESSAGE_SYNC ? m->sync.stamp : m->record.stamp));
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

/* The last record of the window, if that is the one at `pos`; or NULL. */
static struct record *last_record_at(const struct primary *p, struct log_pos pos)
{
    struct record *last = p->window.last;
    return last && oplog_equal(p->log, oplog_at(p->log, last->stamp), pos) ? last : NULL;
}

/* Members that have been sent the record already need a message of their own. */
static void hurry_others(struct primary *p, struct log_pos need)
{
    struct message m = message_new(&p->group, MESSAGE_SYNC);
    const struct record *last = last_record_at(p, need);
    m.sync.stamp = log_pos_stamp(need);
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        const bool sent = !last || stream_unsent(peer->stream) != last;
        const bool has_synced =
            is_primary(p) && oplog_includes(p->log, progress_of(p, peer)->durable, need);
        if (peer_counts(p, peer) && sent && !has_synced)
            send_message(&p->group, peer->node, &m);
    }
}

void durability_hurry(struct primary *p, struct log_pos need)
{
    struct record *last = p->window.last;
    if (oplog_includes(p->log, oplog_stable(p->log), need))
        return;
    if (by_memory(p) || (last && last->later))
        hurry_others(p, need);
    if (last && last_record_at(p, need)) /* with the record itself, to the others */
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
    if (is_primary(p))
        durability_hurry(p, oplog_last(p->log));
}

static void may_wait(struct primary *p, struct log_pos need)
{
    struct record *last = last_record_at(p, need);
    if (last)
        last->later = true;
    if (!p->durability.waits)
        p->env->ops->timer_start(p->env, &p->durability.later, LATER);
    p->durability.waits = true;
}

void durability_awaited(struct primary *p, struct log_pos need, bool durable, bool told)
{
    if (durable || (!by_memory(p) && !told))
        durability_hurry(p, need);
    else if (by_memory(p) || p->durability.unsynced > AT_ONCE)
        durability_recorded(p);
    else
        may_wait(p, need);
}
