/* SPDX-License-Identifier: MIT
 *
 * stream.c: agreement: the records go to each other replica, and what all of the view have durably
 * is committed.
 *
 * Law
 *   S1  A replica is sent records in order, each behind the one that it had last.
 *   S2  What the link carries in F/4, UNACKED_BYTES at most, and one record are on their way to
 *       one. Nothing is sent again while it is in transit.
 *   S3  `committed` is the smallest stamp up to which every member has all records (on its disk,
 *       or in memory: durability.c), those of a proposed view included; it never goes back within
 *       a reign.
 *   S4  A machine that takes the volume along is sent what is committed, and before any answer that
 *       rests on it.
 *   S5  A replica makes progress when more is durable there, and while the first record that it
 *       lacks comes closer to it. A retransmission is no progress.
 *   S6  A node with which data moves is alive, though the network delays its heartbeats. The data
 *       may be another volume's, so this excuses silence for EXCUSED_BYTES, and EXCUSED times
 *       F, at most.
 *   S7  A hoard gets other clients' file contents only as it asks (enum wire_contents), so that its
 *       own answers do not queue behind them. A replica always gets everything.
 *   S8  For the same reason, such a hoard's records fit a congestion window.
 *   S9  The records that a joining replica has missed count against `repair-rate`. Later ones do
 *       not, so it catches up however fast clients write.
 *   S10 A replica's position counts only if its last record is known to be in the log here. A later
 *       timestamp proves nothing: it may be of a deposed primary whose clock was ahead. So a member
 *       that has diverged holds back all commits until it has left the view.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/replica/primary_backup/private.h"
#include "core/store/elsewhere.h"

#define UNACKED_LEAST (256u << 10)
#define IDLE_BYTES    (128u << 10) /* S7: unacknowledged, with which a link still keeps up */
#define READS_AHEAD   64u          /* batches of the log whose contents are omitted */
#define PAUSE_MOST    30u          /* times F: of a hoard that rests */
#define EXCUSED       2u
#define EXCUSED_BYTES (3u << 20) /* more than a heartbeat queues behind */

void stream_init(struct primary *p, struct peer *peer)
{
    peer->stream = calloc(1, sizeof *peer->stream);
    INVARIANT(peer->stream != NULL);
    peer->stream->primary = p;
    peer->stream->node = peer->node;
}

static void forget_unacked(struct stream *stream, struct record *next)
{
    stream->next = stream->unacked = next;
    stream->unacked_bytes = 0;
    stream->sent.head = stream->sent.count = stream->reads_ahead = 0;
}

static bool is_paced(const struct peer *peer)
{
    return peer->contents != CONTENTS_ALL;
}

/* S8. A window that nothing has tested for a while says nothing about the link. */
static void note_answer(struct primary *p, struct stream *stream, struct sent_record answered)
{
    const uint64_t now = now_ns(p), base_ns = stream->congestion.base_ns;
    congestion_answered(&stream->congestion, answered.bytes, now - answered.at);
    if (now - stream->limited_at <= p->timing.failover + 2 * base_ns)
        return;
    stream->congestion.bytes = 0;
    if (!stream->unacked_bytes) /* nothing was ahead of it */
        stream->congestion.base_ns = now - answered.at + 1;
}

static void drop_tail(struct stream *stream)
{
    if (!stream->tail)
        return;
    if (stream->reading) {
        stream->ended = true; /* closed when the read has ended */
        return;
    }
    store_tail_close(stream->tail);
    stream->tail = NULL;
}

void stream_stop(struct peer *peer)
{
    struct stream *stream = peer->stream;
    drop_tail(stream);
    stream->mode = STREAM_NONE;
    stream->read_last = STAMP_ZERO;
    forget_unacked(stream, NULL);
}

/* As if the process had died: a read under way is never heard of again. */
void stream_abandon(struct peer *peer)
{
    free(peer->stream->sent.items);
    free(peer->stream);
    peer->stream = NULL;
}

void stream_free(struct peer *peer)
{
    if (peer->stream->tail && !peer->stream->reading)
        store_tail_close(peer->stream->tail);
    stream_abandon(peer);
}

bool stream_omits_contents(struct primary *p, uint32_t node, struct message *m,
                           uint32_t payload_len)
{
    const struct peer *peer = payload_len && follows_along(p, node) ? peer_find(p, node) : NULL;
    if (!peer || peer->contents == CONTENTS_ALL ||
        (peer->contents == CONTENTS_IF_IDLE &&
         peer->stream->unacked_bytes + payload_len <= IDLE_BYTES) ||
        !store_omit_contents(&m->record.head, payload_len, &p->group.arena))
        return false;
    INVARIANT(!peer->member); /* S7 */
    m->record.omitted_bytes = payload_len;
    return true;
}

static void begin_window(struct stream *stream, struct record *next)
{
    drop_tail(stream);
    stream->mode = STREAM_WINDOW;
    forget_unacked(stream, next);
}

bool stream_start(struct primary *p, struct peer *peer, struct stamp last)
{
    struct stream *stream = peer->stream;
    struct record *next;
    if (stream->reading)
        return true; /* of before; it is about to end */
    drop_tail(stream);
    stream->rewound = now_ns(p);
    stream->whole = store_last_stamp(p->store);
    stream->reported = last;
    if (window_find(p, last, &next)) {
        begin_window(stream, next);
        stream_pump(p, peer);
        return true;
    }
    if (peer->outrun || stamp_equal(peer->no_log, last) ||
        store_tail_open(p->store, last, &stream->tail) != OK) {
        stream->mode = STREAM_NONE;
        return false;
    }
    MARK(stream_from_log);
    stream->mode = STREAM_LOG;
    stream->read_end = last;
    forget_unacked(stream, NULL);
    stream_pump(p, peer);
    return true;
}

/* --- from the log --- */

/* S4 */
static bool may_have(const struct primary *p, uint32_t node, struct stamp stamp)
{
    return !follows_along(p, node) || !stamp_less(p->group.committed, stamp) ||
           MUTANT(copy_ahead_of_commits);
}

/* S9: the limit for the record behind this one; or NULL. */
static struct rate_limit *rate_for(const struct primary *p, const struct peer *peer,
                                   struct stamp before)
{
    const bool missed = peer->joining && stamp_less(before, peer->joined_at);
    return missed && !follows_along(p, peer->node) && !MUTANT(repair_ignores_rate) ? p->repair_rate
                                                                                   : NULL;
}

static void read_each(struct store_tail_read *read, const struct store_record *record)
{
    struct stream *stream = OWNER(read, struct stream, read);
    struct primary *p = stream->primary;
    struct peer *peer = peer_find(p, stream->node);
    struct message m = message_new(&p->group, MESSAGE_RECORD);
    if (stream->ended || !may_have(p, stream->node, record->stamp))
        return;
    m.record.before = record->before;
    m.record.stamp = record->stamp;
    m.record.committed = p->group.committed;
    m.record.head = record->head;
    arena_reset(&p->group.arena);
    const bool omits = stream_omits_contents(p, stream->node, &m, (uint32_t)record->payload_len);
    const uint64_t bytes = record->head.len + record->payload_len - m.record.omitted_bytes;
    wire_send(p->group.net, stream->node, &m, record->payload, omits ? 0 : record->payload_count,
              &p->group.arena);
    stream->unacked_bytes += peer && is_paced(peer) ? bytes : 0;
    p->status.records_sent++;
    stream->read_end = stream->read_last = record->stamp;
    stream->newest = transfer_begin(p->group.net, stream->node);
    if (peer) {
        rate_spend(rate_for(p, peer, record->before), bytes, now_ns(p));
        peer->repaired_bytes += bytes;
        peer->repaired_objects++;
    }
}

/* S7: without its contents a batch is small, and a round trip for each would idle the link. */
static bool may_read_ahead(const struct peer *peer)
{
    return is_paced(peer) && peer->stream->reads_ahead < READS_AHEAD &&
           peer->stream->unacked_bytes < congestion_window(&peer->stream->congestion);
}

static void read_done(struct store_tail_read *read)
{
    struct stream *stream = OWNER(read, struct stream, read);
    struct primary *p = stream->primary;
    struct peer *peer = peer_find(p, stream->node);
    stream->reading = false;
    if (stream->ended || stream->mode != STREAM_LOG || !peer) {
        stream->ended = false;
        if (stream->tail)
            store_tail_close(stream->tail);
        stream->tail = NULL;
        if (stream->mode == STREAM_LOG)
            stream->mode = STREAM_NONE;
        return;
    }
    if (read->err != OK) {
        MARK(stream_log_gone);
        peer->no_log = stream->read_end;
        stream_stop(peer); /* it asks again, and is given a snapshot */
        if (peer->member)
            peer->resigned = true;
        return;
    }
    if (read->count == 0 && follows_along(p, stream->node))
        stream_stop(peer); /* S4: the rest, when it says again what it has */
    else if (read->count == 0 || may_read_ahead(peer))
        stream_pump(p, peer);
}

static void read_more(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    struct record *next;
    const bool has_all = stamp_equal(stream->reported, stream->read_end);
    if (stream->reading || (!has_all && !may_read_ahead(peer)) ||
        !rate_admits(rate_for(p, peer, stream->read_end), now_ns(p)))
        return;
    stream->limited_at = now_ns(p);
    if (has_all && stream->reads_ahead && is_paced(peer))
        note_answer(p, stream,
                    (struct sent_record){stream->ahead_since, (uint32_t)stream->unacked_bytes});
    if (has_all) {
        forget_unacked(stream, NULL);
        stream->ahead_since = now_ns(p);
    }
    stream->reads_ahead++;
    if (window_find(p, stream->read_end, &next)) {
        begin_window(stream, next);
        stream_pump(p, peer);
        return;
    }
    const uint32_t paced = congestion_window(&stream->congestion) / 8;
    stream->read = (struct store_tail_read){
        .most_bytes = is_paced(peer) ? paced : BATCH_BYTES, .each = read_each, .done = read_done};
    stream->reading = true;
    if (store_tail_read(stream->tail, &stream->read))
        read_done(&stream->read);
}

/* --- from the window --- */

/* S2, S8 */
static bool may_send_more(const struct primary *p, const struct peer *peer)
{
    struct stream *stream = peer->stream;
    if (is_paced(peer) && stream->unacked_bytes >= congestion_window(&stream->congestion)) {
        stream->limited_at = now_ns(p);
        return false;
    }
    if (stream->unacked_bytes < UNACKED_LEAST)
        return true;
    uint64_t per_ms = net_flow_of(p->group.net, stream->node).bytes_per_s / 1000;
    return stream->unacked_bytes < UNACKED_BYTES &&
           (!per_ms || stream->unacked_bytes / per_ms < p->timing.failover / 4 / 1000000);
}

/* S5 */
static void watch_oldest(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    if (!stream->unacked || stream->unacked == stream->next)
        return;
    if (!stamp_equal(stream->watched, stream->unacked->stamp)) {
        stream->watched = stream->unacked->stamp;
        stream->oldest = stream->newest;
    }
    if (stamp_less(stream->reported, stream->watched) &&
        transfer_advanced(&stream->oldest, p->group.net))
        stream->progressed = now_ns(p);
}

uint64_t stream_stalled(const struct peer *peer, uint64_t now)
{
    const struct stream *stream = peer->stream;
    if (stream->mode != STREAM_WINDOW || !stream->unacked)
        return 0;
    uint64_t since =
        stream->progressed > stream->unacked->at ? stream->progressed : stream->unacked->at;
    return now > since ? now - since : 0;
}

static void note_sent(struct stream *stream, struct sent_record record)
{
    if (stream->sent.head > stream->sent.count / 2) {
        stream->sent.count -= stream->sent.head;
        memmove(stream->sent.items, stream->sent.items + stream->sent.head,
                stream->sent.count * sizeof record);
        stream->sent.head = 0;
    }
    stream->sent.items =
        grow(stream->sent.items, stream->sent.count, &stream->sent.room, sizeof record);
    stream->sent.items[stream->sent.count++] = record;
    stream->unacked_bytes += record.bytes;
}

void stream_pump(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    if (peer->witness) {
        p->agreement->tell_witness(p, peer);
        return;
    }
    if (stream->mode == STREAM_LOG)
        read_more(p, peer);
    if (stream->mode != STREAM_WINDOW)
        return;
    while (stream->next && may_send_more(p, peer) && may_have(p, peer->node, stream->next->stamp)) {
        struct rate_limit *rate = rate_for(p, peer, stream->next->before);
        if (rate && !rate_admits(rate, now_ns(p)))
            break; /* its next heartbeat comes here again */
        const uint32_t bytes = record_send(p, peer->node, stream->next, p->group.view.number);
        if (rate)
            rate_spend(rate, bytes, now_ns(p));
        note_sent(stream, (struct sent_record){is_paced(peer) ? now_ns(p) : 0, bytes});
        stream->next = stream->next->next;
        stream->newest = transfer_begin(p->group.net, peer->node);
    }
    watch_oldest(p, peer);
}

void stream_pump_all(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        stream_pump(p, &p->peers[i]);
}

void stream_record_added(struct primary *p, struct record *record)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct stream *stream = p->peers[i].stream;
        if (stream->mode != STREAM_WINDOW)
            continue;
        if (!stream->next)
            stream->next = record;
        if (!stream->unacked)
            stream->unacked = record;
    }
}

/* One that is so far behind goes on from the log. */
void stream_record_dropped(struct primary *p, const struct record *record)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct stream *stream = p->peers[i].stream;
        if (stream->mode == STREAM_WINDOW &&
            (stream->unacked == record || stream->next == record)) {
            MARK(stream_left_behind);
            stream->mode = STREAM_NONE;
            forget_unacked(stream, NULL);
        }
    }
}

/* --- what it says it has --- */

bool stream_is_in_log(const struct primary *p, const struct peer *peer, struct stamp stamp)
{
    return stamp_equal(stamp, peer->last) || stamp_equal(stamp, peer->stream->read_last) ||
           window_has(p, stamp);
}

void stream_match(struct primary *p, struct peer *peer, const struct message_position *position)
{
    if (!stream_is_in_log(p, peer, position->last) && !MUTANT(later_stamp_acknowledges))
        return;
    peer->last = position->last;
    if (stamp_less(peer->durable, position->durable))
        peer->durable = position->durable;
    if (MUTANT(received_is_durable) && stamp_less(peer->durable, position->last))
        peer->durable = position->last;
}

static void acknowledged(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    struct sent_record all = {0};
    while (stream->unacked && stream->unacked != stream->next &&
           !stamp_less(peer->durable, stream->unacked->stamp)) {
        INVARIANT(stream->sent.head < stream->sent.count);
        all.at = stream->sent.items[stream->sent.head].at;
        all.bytes += stream->sent.items[stream->sent.head++].bytes;
        stream->unacked = stream->unacked->next;
    }
    stream->unacked_bytes -= all.bytes;
    if (all.bytes && is_paced(peer))
        note_answer(p, stream, all);
}

/* The last record that it was sent. */
static struct stamp sent_last(const struct primary *p, const struct stream *stream)
{
    if (stream->mode == STREAM_LOG)
        return stream->read_end;
    return stream->next ? stream->next->before : store_last_stamp(p->store);
}

static void pump_along(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (follows_along(p, p->peers[i].node))
            stream_pump(p, &p->peers[i]);
}

static void diverged(struct primary *p, struct peer *peer)
{
    if (!peer->member)
        return;
    MARK(member_diverged);
    if (!MUTANT(diverged_member_stays))
        p->agreement->diverged(p, peer);
}

void stream_told(struct primary *p, struct peer *peer, const struct message *m)
{
    struct stream *stream = peer->stream;
    uint64_t now = now_ns(p);
    bool progress = stamp_less(stream->reported, m->position.last);
    if (!peer->member && !peer->joining)
        return;
    room_heard(p, peer, m);
    peer->keeps = m->position.keeps_data;
    peer->pause_ns = follows_along(p, peer->node) ? m->position.pause_ns : 0;
    if (peer->pause_ns > PAUSE_MOST * p->timing.failover)
        peer->pause_ns = 0;
    peer->contents = m->position.contents;
    if (stream->mode == STREAM_SNAPSHOT)
        return;
    if (peer->witness) {
        if (stamp_less(peer->durable, m->position.durable))
            peer->durable = m->position.durable;
        stream_pump(p, peer);
        stream_commit(p);
        return;
    }
    watch_oldest(p, peer);
    stream->reported = m->position.last;
    const struct stamp was_durable = peer->durable;
    stream_match(p, peer, &m->position);
    if (stamp_less(was_durable, peer->durable))
        stream->progressed = now;
    if (stream->mode == STREAM_NONE) {
        if (!stream_start(p, peer, m->position.last))
            diverged(p, peer);
    } else if (!progress && !stream->reading &&
               !stamp_equal(m->position.last, sent_last(p, stream)) &&
               now - stream->rewound > p->timing.heartbeat / 2 &&
               !transfer_pending(&stream->newest, p->group.net)) {
        MARK(stream_rewound);
        if (!stream_start(p, peer, m->position.last))
            diverged(p, peer);
    } else if (progress) {
        stream->rewound = now;
    }
    acknowledged(p, peer);
    stream_pump(p, peer);
    stream_commit(p);
}

void stream_commit(struct primary *p)
{
    if (p->part != PART_PRIMARY)
        return;
    struct stamp all, stable;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].witness) /* a disk may have more */
            stream_pump(p, &p->peers[i]);
    p->agreement->count(p, &all, &stable);
    if (stamp_less(p->group.stable, stable))
        p->group.stable = stable;
    bool moved_on = stamp_less(p->group.committed, all);
    if (moved_on) {
        p->group.committed = all;
        pump_along(p);
    }
    INVARIANT(!stamp_less(store_last_stamp(p->store), p->group.committed)); /* L1 */
    INVARIANT(!stamp_less(p->group.committed, p->group.stable));            /* M1 */
    if (!p->settled && !stamp_less(all, p->settle)) {
        char view[256];
        p->settled = true;
        tell(&p->group, "primary in %s", view_print(&p->group.view, view, sizeof view));
    }
    clients_release(p->clients);
    /* Other copies answer reads: they should know at once. */
    if (contract_reads_any(&p->contract) && moved_on &&
        stamp_equal(p->group.committed, store_last_stamp(p->store)))
        lease_tell(p);
}

bool stream_has_room(const struct primary *p)
{
    if (p->export.throttled && p->export.allowance <= 0)
        return false;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].member && p->peers[i].stream->next && p->window.bytes > WINDOW_BYTES / 2 &&
            stamp_less(p->peers[i].durable, p->durable))
            return false;
    return true;
}

/* --- S6 --- */

static void watch_link(struct primary *p, struct peer *peer)
{
    struct link_watch *link = &peer->link;
    struct net_flow flow = net_flow_of(p->group.net, peer->node);
    uint64_t moved = flow.arrived + flow.received;
    uint64_t heard = peer->node == p->group.view.primary ? p->heard : peer->heard;
    if (heard >= link->looked || p->candidate_since >= link->looked || !link->moved)
        link->moved_when_heard = moved;
    if (moved < link->moved)
        link->alive = 0; /* the connection broke */
    else if (link->moved && moved > link->moved && moved - link->moved_when_heard <= EXCUSED_BYTES)
        link->alive = link->looked;
    link->moved = moved;
    link->looked = now_ns(p);
}

void peers_watch_links(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->part != PART_CANDIDATE || !p->peers[i].flushed) /* it has sent all that it has */
            watch_link(p, &p->peers[i]);
}

uint64_t peer_alive_at(const struct primary *p, const struct peer *peer, uint64_t heard)
{
    uint64_t latest = heard + EXCUSED * p->timing.failover;
    if (!peer || peer->link.alive <= heard)
        return heard;
    return peer->link.alive < latest ? peer->link.alive : latest;
}
