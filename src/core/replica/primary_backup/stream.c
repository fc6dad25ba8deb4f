/* SPDX-License-Identifier: MIT
 *
 * stream.c: the primary sends its records to each follower. F is the contract's `failover`.
 *
 * Invariants
 *   S1  A follower is sent records in order, each after the one that it had last.
 *   S2  What the link carries in F/4, UNACKED_BYTES at most, and one record are on their way to
 *       it. Nothing is sent again while it is in transit.
 *   S4  A guest (peer.h) is sent only committed records.
 *   S5  A follower makes progress when more is durable there, and while the first record that it
 *       lacks comes closer to it. A retransmission is no progress.
 *   S7  A hoard gets other clients' file contents only as it asks (enum wire_contents), so that its
 *       own answers do not queue behind them. A replica always gets everything.
 *   S8  For the same reason, such a hoard's records fit a congestion window.
 *   S9  The records that a joining replica has missed count against `repair-rate`. Later ones do
 *       not, so it catches up however fast clients write.
 */
#include "core/base/grow.h"
#include "core/replica/primary_backup/private.h"
#include "core/store/elsewhere.h"

#define UNACKED_LEAST (256u << 10)
#define IDLE_BYTES    (128u << 10) /* S7: unacknowledged, with which a link still keeps up */
#define READS_AHEAD   64u          /* batches of the log whose contents are omitted */
#define PAUSE_MOST    30u          /* times F: of a hoard that rests */

/* --- the modes --- */

void stream_init(struct primary *p, struct peer *peer)
{
    peer->stream = zalloc(sizeof *peer->stream);
    peer->stream->primary = p;
    peer->stream->node = peer->node;
}

static void close_tail(struct stream *stream)
{
    if (stream->reading != READ_NONE) {
        stream->reading = READ_ABANDONED; /* read_done closes it */
    } else if (stream->tail) {
        store_tail_close(stream->tail);
        stream->tail = NULL;
    }
}

void stream_enter(struct stream *stream, enum stream_mode mode)
{
    INVARIANT(mode == STREAM_PROBE || is_primary(stream->primary));
    INVARIANT(mode != STREAM_LOG || (stream->mode == STREAM_PROBE && stream->tail));
    if (mode != STREAM_LOG)
        close_tail(stream);
    memset(&stream->in, 0, sizeof stream->in);
    stream->unacked_bytes = 0;
    stream->sent.head = stream->sent.count = 0;
    stream->mode = mode;
}

void stream_stop(struct peer *peer)
{
    stream_enter(peer->stream, STREAM_PROBE);
    peer->stream->read_last = LOG_START;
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
    close_tail(peer->stream);
    stream_abandon(peer);
}

struct record *stream_unsent(const struct stream *stream)
{
    return stream->mode == STREAM_WINDOW ? stream->in.window.next : NULL;
}

struct record *stream_unacked(const struct stream *stream)
{
    return stream->mode == STREAM_WINDOW ? stream->in.window.unacked : NULL;
}

/* False: the window does not have what follows `last`. */
static bool start_from_window(struct primary *p, struct peer *peer, struct log_pos last)
{
    struct stream *stream = peer->stream;
    struct record *next;
    if (!window_find(p, last, &next))
        return false;
    stream_enter(stream, STREAM_WINDOW);
    stream->in.window.next = stream->in.window.unacked = next;
    stream_pump(p, peer);
    return true;
}

/* The store finds a record by its timestamp alone, so a fork is excluded first. */
static bool start_from_log(struct primary *p, struct peer *peer, struct log_pos last)
{
    struct stream *stream = peer->stream;
    if (progress_of(p, peer)->guest.outrun || oplog_equal(p->log, stream->no_log, last) ||
        oplog_compare(p->log, last, oplog_last(p->log)) == TIMELINE_FORKED ||
        store_tail_open(p->store, log_pos_stamp(last), &stream->tail) != OK)
        return false;
    MARK(stream_from_log);
    stream_enter(stream, STREAM_LOG);
    stream->in.log.end = last;
    stream_pump(p, peer);
    return true;
}

bool stream_start(struct primary *p, struct peer *peer, struct log_pos last)
{
    struct stream *stream = peer->stream;
    if (stream->reading != READ_NONE)
        return true; /* of before; it is about to end */
    stream_enter(stream, STREAM_PROBE);
    stream->rewound = now_ns(p);
    stream->whole = oplog_last(p->log);
    stream->reported = last;
    return start_from_window(p, peer, last) || start_from_log(p, peer, last);
}

/* --- limits --- */

static bool is_paced(const struct primary *p, const struct peer *peer)
{
    return progress_of(p, peer)->guest.contents != CONTENTS_ALL;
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

bool stream_omits_contents(struct primary *p, uint32_t node, struct message *m,
                           uint32_t payload_len)
{
    const struct peer *peer = payload_len && is_guest(node) ? peer_find(p, node) : NULL;
    const uint32_t wanted = peer ? progress_of(p, peer)->guest.contents : CONTENTS_ALL;
    if (!peer || wanted == CONTENTS_ALL ||
        (wanted == CONTENTS_IF_IDLE && peer->stream->unacked_bytes + payload_len <= IDLE_BYTES) ||
        !store_omit_contents(&m->record.head, payload_len, &p->group.arena))
        return false;
    INVARIANT(!peer_counts(p, peer)); /* S7 */
    m->record.omitted_bytes = payload_len;
    return true;
}

/* S4 */
static bool may_have(const struct primary *p, uint32_t node, struct log_pos record)
{
    return !is_guest(node) || oplog_includes(p->log, oplog_committed(p->log), record) ||
           MUTANT(copy_ahead_of_commits);
}

/* S9: the limit for the record that follows `before`; or NULL. */
static struct rate_limit *rate_for(const struct primary *p, const struct peer *peer,
                                   struct log_pos before)
{
    const bool missed =
        peer_joins(p, peer) && !oplog_includes(p->log, before, progress_of(p, peer)->joined_at);
    return missed && !is_guest(peer->node) && !MUTANT(repair_ignores_rate) ? p->repair_rate : NULL;
}

/* --- from the log --- */

static void read_each(struct store_tail_read *read, const struct store_record *record)
{
    struct stream *stream = OWNER(read, struct stream, read);
    struct primary *p = stream->primary;
    const struct log_pos before = oplog_at(p->log, record->before);
    const struct log_pos pos = oplog_at(p->log, record->stamp);
    if (stream->reading != READ_WANTED || !may_have(p, stream->node, pos))
        return;
    struct peer *peer = peer_find(p, stream->node);
    struct message m = message_new(&p->group, MESSAGE_RECORD);
    m.record.before = record->before; /* without its timeline: the store must not be called here */
    m.record.stamp = record->stamp;
    m.record.committed = p->group.committed;
    m.record.head = record->head;
    arena_reset(&p->group.arena);
    const bool omits = stream_omits_contents(p, stream->node, &m, (uint32_t)record->payload_len);
    const uint64_t bytes = record->head.len + record->payload_len - m.record.omitted_bytes;
    wire_send(p->group.net, stream->node, &m, record->payload, omits ? 0 : record->payload_count,
              &p->group.arena);
    stream->unacked_bytes += is_paced(p, peer) ? bytes : 0;
    p->status.records_sent++;
    stream->in.log.end = stream->read_last = pos;
    stream->newest = transfer_begin(p->group.net, stream->node);
    rate_spend(rate_for(p, peer, before), bytes, now_ns(p));
    peer->repaired_bytes += bytes;
    peer->repaired_objects++;
}

/* S7: without its contents a batch is small, and a round trip for each would idle the link. */
static bool may_read_ahead(const struct primary *p, const struct peer *peer)
{
    return is_paced(p, peer) && peer->stream->in.log.reads_ahead < READS_AHEAD &&
           peer->stream->unacked_bytes < congestion_window(&peer->stream->congestion);
}

static void read_done(struct store_tail_read *read)
{
    struct stream *stream = OWNER(read, struct stream, read);
    struct primary *p = stream->primary;
    struct peer *peer = peer_find(p, stream->node);
    const bool abandoned = stream->reading == READ_ABANDONED;
    stream->reading = READ_NONE;
    if (abandoned) {
        close_tail(stream);
    } else if (read->err != OK) {
        MARK(stream_log_gone);
        stream->no_log = stream->in.log.end;
        stream_stop(peer); /* it asks again, and is given a snapshot */
        progress_event(p, peer, PEER_FAILS);
    } else if (read->count == 0 && is_guest(stream->node)) {
        stream_stop(peer); /* S4: the rest, when it says again what it has */
    } else if (read->count == 0 || may_read_ahead(p, peer)) {
        stream_pump(p, peer);
    }
}

/* The follower has all that it was sent. */
static void begin_round(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    const struct sent_record round = {stream->in.log.ahead_since, (uint32_t)stream->unacked_bytes};
    if (stream->in.log.reads_ahead && is_paced(p, peer))
        note_answer(p, stream, round);
    stream->unacked_bytes = stream->in.log.reads_ahead = 0;
    stream->in.log.ahead_since = now_ns(p);
}

static void send_from_log(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    const struct log_pos end = stream->in.log.end;
    const bool has_all = oplog_equal(p->log, stream->reported, end);
    if (stream->reading != READ_NONE || (!has_all && !may_read_ahead(p, peer)) ||
        !rate_admits(rate_for(p, peer, end), now_ns(p)))
        return;
    stream->limited_at = now_ns(p);
    if (has_all)
        begin_round(p, peer);
    stream->in.log.reads_ahead++;
    if (start_from_window(p, peer, end))
        return;
    const uint32_t paced = congestion_window(&stream->congestion) / 8;
    stream->read = (struct store_tail_read){.most_bytes = is_paced(p, peer) ? paced : BATCH_BYTES,
                                            .each = read_each,
                                            .done = read_done};
    stream->reading = READ_WANTED;
    if (store_tail_read(stream->tail, &stream->read))
        read_done(&stream->read);
}

/* --- from the window --- */

/* S2, S8 */
static bool may_send_more(const struct primary *p, const struct peer *peer)
{
    struct stream *stream = peer->stream;
    if (is_paced(p, peer) && stream->unacked_bytes >= congestion_window(&stream->congestion)) {
        stream->limited_at = now_ns(p);
        return false;
    }
    if (stream->unacked_bytes < UNACKED_LEAST)
        return true;
    uint64_t per_ms = net_flow_of(p->group.net, stream->node).bytes_per_s / 1000;
    return stream->unacked_bytes < UNACKED_BYTES &&
           (!per_ms || stream->unacked_bytes / per_ms < p->timing.failover / 4 / 1000000);
}

/* The first record that was sent and not acknowledged; or NULL. */
static struct record *in_flight(const struct stream *stream)
{
    return stream_unacked(stream) != stream_unsent(stream) ? stream_unacked(stream) : NULL;
}

/* S5 */
static void watch_oldest(struct primary *p, struct stream *stream)
{
    if (!in_flight(stream))
        return;
    const struct log_pos oldest = oplog_at(p->log, in_flight(stream)->stamp);
    if (!oplog_equal(p->log, stream->watched, oldest)) {
        stream->watched = oldest;
        stream->oldest = stream->newest;
    }
    if (!oplog_includes(p->log, stream->reported, oldest) &&
        transfer_advanced(&stream->oldest, p->group.net))
        stream->progressed = now_ns(p);
}

uint64_t stream_stalled(const struct peer *peer, uint64_t now)
{
    const struct stream *stream = peer->stream;
    const struct record *owed = stream_unacked(stream);
    if (!owed)
        return 0;
    const uint64_t since = stream->progressed > owed->at ? stream->progressed : owed->at;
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

static void send_from_window(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    for (struct record *next = stream->in.window.next; next; next = next->next) {
        if (!may_send_more(p, peer) || !may_have(p, peer->node, oplog_at(p->log, next->stamp)))
            break;
        struct rate_limit *rate = rate_for(p, peer, oplog_at(p->log, next->before));
        if (rate && !rate_admits(rate, now_ns(p)))
            break; /* its next heartbeat comes here again */
        const uint32_t bytes = record_send(p, peer->node, next, p->group.view.number);
        if (rate)
            rate_spend(rate, bytes, now_ns(p));
        note_sent(stream, (struct sent_record){is_paced(p, peer) ? now_ns(p) : 0, bytes});
        stream->in.window.next = next->next;
        stream->newest = transfer_begin(p->group.net, peer->node);
    }
    watch_oldest(p, stream);
}

void stream_pump(struct primary *p, struct peer *peer)
{
    if (peer->witness) {
        p->agreement->tell_witness(p, peer);
        return;
    }
    if (peer->stream->mode == STREAM_LOG)
        send_from_log(p, peer);
    if (peer->stream->mode == STREAM_WINDOW)
        send_from_window(p, peer);
}

void stream_pump_all(struct primary *p)
{
    for (uint32_t i = 0; is_primary(p) && i < p->peer_count; i++)
        stream_pump(p, &p->peers[i]);
}

void stream_record_added(struct primary *p, struct record *record)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct stream *stream = p->peers[i].stream;
        if (stream->mode != STREAM_WINDOW)
            continue;
        if (!stream->in.window.next)
            stream->in.window.next = record;
        if (!stream->in.window.unacked)
            stream->in.window.unacked = record;
    }
}

/* A follower that is so far behind goes on from the log. */
void stream_record_dropped(struct primary *p, const struct record *record)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct stream *stream = p->peers[i].stream;
        if (stream_unacked(stream) == record || stream_unsent(stream) == record) {
            MARK(stream_left_behind);
            stream_enter(stream, STREAM_PROBE);
        }
    }
}

bool stream_has_room(const struct primary *p)
{
    if (p->export.throttled && p->export.allowance <= 0)
        return false;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (stream_unsent(peer->stream) && peer_counts(p, peer) &&
            p->window.bytes > WINDOW_BYTES / 2 &&
            !oplog_includes(p->log, progress_of(p, peer)->durable, p->durable))
            return false;
    return true;
}

/* --- the follower's reports --- */

static void drop_acknowledged(struct primary *p, struct peer *peer)
{
    struct stream *stream = peer->stream;
    const struct log_pos durable = progress_of(p, peer)->durable;
    struct sent_record all = {0};
    while (in_flight(stream) &&
           oplog_includes(p->log, durable, oplog_at(p->log, in_flight(stream)->stamp))) {
        INVARIANT(stream->sent.head < stream->sent.count);
        all.at = stream->sent.items[stream->sent.head].at;
        all.bytes += stream->sent.items[stream->sent.head++].bytes;
        stream->in.window.unacked = stream->in.window.unacked->next;
    }
    stream->unacked_bytes -= all.bytes;
    if (all.bytes && is_paced(p, peer))
        note_answer(p, stream, all);
}

static struct log_pos last_sent(const struct primary *p, const struct stream *stream)
{
    const struct record *next = stream_unsent(stream);
    if (stream->mode == STREAM_LOG)
        return stream->in.log.end;
    return next ? oplog_at(p->log, next->before) : oplog_last(p->log);
}

/* The follower has not advanced, and nothing is on its way to it. */
static bool has_lost_records(const struct primary *p, const struct stream *stream)
{
    return stream->reading == READ_NONE &&
           !oplog_equal(p->log, stream->reported, last_sent(p, stream)) &&
           now_ns(p) - stream->rewound > p->timing.heartbeat / 2 &&
           !transfer_pending(&stream->newest, p->group.net);
}

/* A follower that does not count gets a state transfer when it next asks to join. */
static void restart(struct primary *p, struct peer *peer)
{
    if (stream_start(p, peer, peer->stream->reported) || !peer_counts(p, peer))
        return;
    MARK(member_diverged);
    if (peer_is_expelled(p, peer) || MUTANT(diverged_member_stays))
        return;
    tell(&p->group, "node %u %s", peer->node, p->agreement->when_diverged);
    progress_event(p, peer, PEER_FAILS);
}

static void note_wishes(struct primary *p, struct peer *peer, const struct message_position *said)
{
    struct progress *progress = progress_of(p, peer);
    const bool may_rest = is_guest(peer->node) && said->pause_ns <= PAUSE_MOST * p->timing.failover;
    progress->guest.keeps_data = said->keeps_data;
    progress->guest.pause_ns = may_rest ? said->pause_ns : 0;
    progress->guest.contents = said->contents;
}

static void note_position(struct primary *p, struct peer *peer, const struct message_position *said)
{
    struct stream *stream = peer->stream;
    const struct log_pos last = log_pos_claim(said->last, said->timeline);
    const struct log_pos was_durable = progress_of(p, peer)->durable;
    const bool has_advanced = log_pos_outranks(last, stream->reported);
    watch_oldest(p, stream);
    stream->reported = last;
    progress_report(p, peer, said);
    if (!oplog_equal(p->log, was_durable, progress_of(p, peer)->durable))
        stream->progressed = now_ns(p);
    if (stream->mode == STREAM_PROBE) {
        restart(p, peer);
    } else if (has_advanced) {
        stream->rewound = now_ns(p);
    } else if (has_lost_records(p, stream)) {
        MARK(stream_rewound);
        restart(p, peer);
    }
    drop_acknowledged(p, peer);
}

void stream_told(struct primary *p, struct peer *peer, const struct message *m)
{
    if (membership_of(p, peer) == PEER_OUTSIDE)
        return;
    room_heard(p, peer, m);
    note_wishes(p, peer, &m->position);
    if (peer->stream->mode == STREAM_SNAPSHOT)
        return;
    if (peer->witness)
        progress_report(p, peer, &m->position);
    else
        note_position(p, peer, &m->position);
    stream_pump(p, peer);
    commit_advance(p);
}
