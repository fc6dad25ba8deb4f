/* SPDX-License-Identifier: MIT
 *
 * witness.c: a replica that votes, and keeps nothing of the volume but how far its log goes.
 *
 * With it, two copies of the data are enough: while one is away, the other and the witness go on,
 * and the witness knows later that the first lacks something.
 *
 * Law
 *   VW1  A witness has a vote for a change when its disk has the change's place in the log.
 *   VW2  What it has noted only grows, as tips do (votes.h). So a candidate that lacks what was
 *        committed with its vote does not get another.
 *   VW3  It is never the primary, gives nobody records, and has no say in what the data is.
 *
 *   VW4  It is told of nothing that no copy has on its disk: its vote would be for something that
 *        is nowhere.
 *   VW5  While the replicas with data have enough votes and answer, however slowly, it is told only
 *        what they have committed. So its vote never stands in for a disk that works, and it is not
 *        ahead of the backup, which would keep that from succeeding the primary.
 *   VW6  It also keeps the latest position that it knows to be committed. No election loses that,
 *        so a primary on another branch proves a loss. Unless a rescue has accepted the loss, the
 *        witness follows that primary only when its guard has preserved the proof.
 *
 * It is told only the latest place, one at a time: what is before that is the primary's, too. While
 * the replicas with data have enough votes and answer, it is told once in a heartbeat's time.
 *
 * Source: Pâris, "Voting with witnesses: a consistency scheme for replicated files" (1986).
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#include "core/replica/ancestry.h"

#define SEEN_BYTES (8u + 8 + 4)
#define STALL_MOST 4u /* times timing.failover: a disk that syncs nothing for so long has failed */

static const struct object_key seen_key = {
    .kind = OBJECT_SESSION, .ino = 0, .sub = UINT64_C(0xfffffffc)};
/* VW6. The ancestry is apart because it seldom changes; one record writes both. */
static const struct object_key committed_offset_key = {
    .kind = OBJECT_SESSION, .ino = 0, .sub = UINT64_C(0xfffffff7)};
static const struct object_key committed_ancestry_key = {
    .kind = OBJECT_SESSION, .ino = 0, .sub = UINT64_C(0xfffffff6)};

struct committed {
    struct ancestry ancestry; /* empty: nothing is known */
    uint64_t offset;
};

/* --- the witness --- */

void witness_load(struct primary *p)
{
    struct votes *v = p->votes;
    struct object_version version;
    v->witness = store_get(p->store, seen_key, STAMP_MAX, &version) == OK && version.present &&
                 version.value.len == SEEN_BYTES;
    if (!v->witness)
        return; /* or no more: it has copied the data */
    struct cursor c = cursor_over(version.value.data, version.value.len);
    v->seen.view = get_u64(&c);
    v->seen.last = stamp_get(&c);
    v->noted = version.stamp;
}

static struct bytes value_of(struct primary *p, struct object_key key)
{
    struct object_version version;
    const bool found = store_get(p->store, key, STAMP_MAX, &version) == OK && version.present;
    return found ? version.value : (struct bytes){NULL, 0};
}

static void load_committed(struct primary *p, struct committed *out)
{
    const struct bytes offset = value_of(p, committed_offset_key);
    struct cursor c = cursor_over(offset.data, offset.len);
    out->offset = get_u64(&c);
    (void)ancestry_decode(value_of(p, committed_ancestry_key), &out->ancestry);
}

/* Is a record committed when this witness and any one copy have it (VW4)? */
static bool completes_quorum(const struct primary *p, const struct poll *poll)
{
    const struct seats *seats = &poll->seats;
    const struct seat *own = seats_find(seats, p->self);
    if (!own || own->life != p->votes->life || poll->before.count)
        return false;
    for (uint32_t i = 0; i < seats->count; i++)
        if (!seats->of[i].witness && seats->of[i].votes + own->votes < seats->write)
            return false;
    return true;
}

/* VW6: what is committed once the witness has noted the message. False: it must not, yet. */
static bool advance(struct primary *p, const struct message_witness *told, const struct poll *poll,
                    const struct committed *was, struct committed *next)
{
    (void)ancestry_decode(told->ancestry, &next->ancestry);
    const enum timeline_relation relation =
        timeline_compare((struct timeline_position){&was->ancestry, was->offset},
                         stamp_on(&next->ancestry, told->last));
    next->offset =
        stamp_on(&next->ancestry, completes_quorum(p, poll) ? told->last : told->committed).offset;
    if (relation == TIMELINE_FORKED)
        return p->votes->lapse > p->votes->seen.view || p->group.guard->may_forget(p->group.guard);
    if (relation != TIMELINE_UNKNOWN && next->offset < was->offset)
        next->offset = was->offset;
    return true;
}

/* AGAIN: VW6. */
static enum err note(struct primary *p, struct tip tip, const struct message *m,
                     const struct poll *poll)
{
    uint8_t bytes[SEEN_BYTES] = {0}, offset[8] = {0}, ancestry[ANCESTRY_BYTES];
    struct committed was, next;
    load_committed(p, &was);
    if (!advance(p, &m->witness, poll, &was, &next))
        return ERR_AGAIN;
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u64(&c, tip.view);
    stamp_put(&c, tip.last);
    c = cursor_over(offset, sizeof offset);
    put_u64(&c, next.offset);
    struct write writes[] = {
        {.action = WRITE_PUT, .key = seen_key, .value = {bytes, sizeof bytes}},
        {.action = WRITE_PUT, .key = GROUP_OBJECT, .value = m->body},
        {.action = WRITE_PUT, .key = committed_offset_key, .value = {offset, sizeof offset}},
        {.action = WRITE_PUT,
         .key = committed_ancestry_key,
         .value = ancestry_encode(&next.ancestry, ancestry)},
    };
    const bool same = was.ancestry.timelines[0].id == next.ancestry.timelines[0].id;
    return replica_commit(p->replica, &(struct write_set){writes, same ? 3 : 4}, true);
}

void witness_told(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    struct tip tip = {m->number, m->witness.last};
    struct poll poll;
    if (m->number != p->group.view.number || m->number < v->promise.view || p->broken ||
        from != p->group.view.primary ||
        (p->role.kind != ROLE_BACKUP && p->role.kind != ROLE_JOINING) ||
        (p->group.whole && !v->witness) || poll_decode(m->body, &poll) != OK)
        return;
    as_follower(p)->heard = now_ns(p);
    if (tip_compare(tip, v->seen) > 0) { /* VW2 */
        enum err err = note(p, tip, m, &poll);
        if (err != OK)
            return; /* it is told again */
        witness_load(p);
        poll_load(p);
        set_whole(p, true);
    }
    oplog_commit(p->log, oplog_at(p->log, m->witness.committed));
    if (!oplog_includes(p->log, p->durable, oplog_at(p->log, v->noted)))
        sync_kick(p); /* then it answers */
    else
        follow_ack(p);
}

/* --- the primary --- */

/* At the start of a view, a replica needs a round trip to say where its log ends. */
static bool is_awaited(const struct primary *p, const struct peer *peer)
{
    return now_ns(p) - as_primary(p)->began < p->timing.heartbeat &&
           (!peer || (!peer->disconnected && peer->node != p->votes->replaced));
}

/* Its answers may queue behind records, so data that moves on its link counts too. */
static bool answers(const struct primary *p, const struct peer *peer, uint64_t asked_at)
{
    const uint64_t alive = peer_alive_at(p, peer, peer->heard);
    return !peer->disconnected && !peer_is_expelled(p, peer) && !peer->full &&
           silence_since(p, alive > asked_at ? alive : asked_at) < votes_patience(p);
}

/* Is a backup that follows the log worth waiting for? */
static bool keeps_working(const struct primary *p, const struct peer *peer)
{
    const struct stream *stream = peer->stream;
    if (!stream_unacked(stream))
        return true;
    const uint64_t asked_at = stream_unacked(stream)->at;
    return answers(p, peer, asked_at) &&
           silence_since(p, stream->progressed > asked_at ? stream->progressed : asked_at) <
               STALL_MOST * p->timing.failover;
}

/* VW5. 1, if it has data, and will sync the records that wait for it. */
static uint64_t will_hold(const struct primary *p, const struct seat *seat)
{
    const struct peer *peer = seat_peer(p, seat);
    bool will;
    if (seat->witness || (seat->node == p->self && seat->life != p->votes->life))
        will = false; /* a new disk has no vote yet */
    else if (seat->node == p->self)
        will = !p->own_unacked ||
               silence_since(p, p->own_unacked->at) < STALL_MOST * p->timing.failover;
    else if (!peer || peer->incarnation != seat->life || peer->stream->mode != STREAM_WINDOW)
        will = is_awaited(p, peer);
    else
        will = keeps_working(p, peer);
    return will;
}

static struct log_pos data_held(const struct primary *p, const struct seat *seat)
{
    return seat->witness ? LOG_START : votes_holds(p, seat);
}

/* Its sync would come after one of theirs, and decide nothing. */
static bool is_spare(const struct primary *p, const struct peer *peer)
{
    INVARIANT(peer->witness);
    return !peer_joins(p, peer) && poll_reach(p, will_hold, seats_write);
}

void witness_tell(struct primary *p, struct peer *peer)
{
    bool spare = is_spare(p, peer);
    struct progress *progress = progress_of(p, peer);
    struct log_pos last = spare ? poll_position(p, data_held, seats_write) /* VW5 */
                                : poll_copies(p, votes_holds, 1);          /* VW4 */
    uint64_t now = now_ns(p);
    bool under_way = !oplog_includes(p->log, progress->durable, progress->received) &&
                     now - progress->witness_told < p->timing.retry;
    if (under_way || oplog_includes(p->log, progress->durable, last) ||
        (spare && now - progress->witness_told < p->timing.heartbeat))
        return;
    struct message m = message_new(&p->group, MESSAGE_WITNESS);
    uint8_t bytes[POLL_BYTES] = {0}, encoded[ANCESTRY_BYTES];
    struct ancestry ancestry;
    ancestry_of_store(p->store, &ancestry);
    m.witness.ancestry = ancestry_encode(&ancestry, encoded);
    m.witness.last = log_pos_stamp(last);
    m.witness.committed = p->group.committed;
    m.body = poll_encode(&p->votes->poll, bytes);
    progress->received = last;
    progress->witness_told = now;
    send_message(&p->group, peer->node, &m);
}
