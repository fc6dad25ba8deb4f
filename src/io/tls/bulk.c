/* SPDX-License-Identifier: MIT
 *
 * bulk.c: multiplexes control messages and data on one connection.
 *
 * Data waits here, where a heartbeat can overtake it, instead of in the socket's buffers, where it
 * cannot. It leaves in segments (frames.h), which the other end acknowledges when it has read them.
 * Congestion control remains TCP's business: this file only keeps the queues short.
 *
 * Definitions
 *   control  a small message of a kind that core/wire/message.h names; all others are data
 *   quantum  what TCP transmits in QUANTUM_MS at its present rate, within bounds
 *   lane     the messages of the volumes whose UUIDs have the same hash; a message without a
 *            volume belongs to every lane
 *
 * Invariants
 *   B1  A control message goes to TLS at once. The data of a lane keeps its order: a small message
 *       bypasses the queue only while its lane has nothing there. At most PASSING_MOST bytes
 *       pass waiting data between two segments, which B2 does not count.
 *   B2  Data is written only while the socket holds less than a quantum that TCP has not
 *       transmitted. But one segment may always be in flight, so an acknowledgement is always due
 *       while data waits.
 *   B3  At most `window` bytes are unacknowledged. The window grows only while it is full, so it
 *       still bounds the socket's queue when TCP overrates the link after a burst. It halves when a
 *       queue on the way overflows, or data waits in the receiver's buffer; delay alone, or loss
 *       alone, may be other traffic's doing. It starts small again after a pause.
 *   B4  Positions never repeat in a transport: a connection begins behind all that was sent before.
 *   B5  A large message is not queued while an identical one is slow to arrive. A retransmission
 *       would only take the link from its original.
 *
 * Sources: RFC 9113 (HTTP/2), sections 5.2 and 5.3; Linux's TCP_NOTSENT_LOWAT, for B2.
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/wire/message.h"
#include "io/tls/message_buffer.h"
#include "io/tls/transport_private.h"

#define QUANTUM_MS    10u
#define QUANTUM_LEAST (8u << 10)
#define PASSING_MOST  LARGE
#define SEGMENT_LEAST (4u << 10)
#define BACKLOG_LONG  (8u << 20) /* whatever TCP takes the rate to be */
#define QUEUE_MS      30u        /* more delay than this: there is a queue on the way */
#define UNREAD_MS     200u       /* likewise, in the receiver's buffer */
#define IDLE_MS       500u
#define NEAR_MS       5u /* round trips so short cost little */
#define WINDOW_LEAST  (16u << 10)
#define WINDOW_FIRST  (32u << 10)
#define WINDOW_SMALL  (128u << 10) /* as much as a shallow queue holds */
#define WINDOW_MOST   (16u << 20)

_Static_assert(BULK_QUANTUM_MOST <= FRAMES_COUNT_MOST, "a segment's length fits its header");

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t in_flight(const struct bulk *bulk)
{
    return bulk->written - bulk->arrived;
}

/* --- beginning and end --- */

void bulk_begin(struct conn *conn)
{
    struct bulk *bulk = &conn->bulk;
    bulk->agreed = true;
    bulk->window = WINDOW_FIRST;
    bulk->base = bulk->written = bulk->arrived = conn->transport->bulk.sent; /* B4 */
    bulk->in =
        (struct frames){.longest = conn->in.longest, .trusted = conn->in.trusted, .packs = true};
    conn->in.bulk = &bulk->in;
}

static void count_dequeued(const struct conn *conn, uint64_t len)
{
    if (conn->peer >= TRANSPORT_GUESTS)
        conn->transport->guests_queued -= len;
}

void bulk_end(struct conn *conn)
{
    count_dequeued(conn, conn->bulk.queue.bytes);
    outbox_clear(&conn->bulk.queue);
}

/* --- how much may go --- */

/* B2 */
static void look_at_socket(struct conn *conn)
{
    struct bulk *bulk = &conn->bulk;
    struct tcp_state tcp = tcp_state_of(conn->fd);
    uint64_t quantum = tcp.bytes_per_s ? tcp.bytes_per_s / 1000 * QUANTUM_MS : BULK_QUANTUM_MOST;
    uint64_t waiting = tcp.unsent + conn->plain.bytes + conn->sealed.bytes + io_thread_unsent(conn);
    quantum = least(most(quantum, QUANTUM_LEAST), least(BULK_QUANTUM_MOST, bulk->window));
    bulk->allowance = quantum > waiting ? quantum - waiting : 0;
    bulk->tcp = tcp;
}

/* Bytes of the next segment, of `wanted`; 0: it has to wait. */
static uint64_t segment_size(struct conn *conn, uint64_t wanted)
{
    struct bulk *bulk = &conn->bulk;
    if (seal_is_blocked(conn))
        return 0;
    if (conn->state == CONN_RETIRED) /* the other end may acknowledge nothing any more */
        return least(wanted, BULK_QUANTUM_MOST);
    if (!in_flight(bulk) && transport_now(conn->transport) - bulk->progress_ms > IDLE_MS)
        bulk->window = least(bulk->window, WINDOW_FIRST);
    uint64_t room = bulk->window > in_flight(bulk) ? bulk->window - in_flight(bulk) : 0;
    if (room > 0 && bulk->allowance < wanted)
        look_at_socket(conn);
    uint64_t size = least(wanted, least(room, bulk->allowance));
    bulk->limited |= room < wanted && room < size + SEGMENT_LEAST;
    if (size >= least(wanted, SEGMENT_LEAST))
        return size;
    return in_flight(bulk) ? 0 : least(wanted, SEGMENT_LEAST);
}

/* B3. A small window grows gently: a traffic shaper passes a burst at full speed, and drops the
 * next one. Every connection through it then waits for TCP's retransmission timer. */
static uint64_t next_window(const struct bulk *bulk, uint64_t took_ms)
{
    const struct tcp_state *tcp = &bulk->tcp;
    uint64_t window = bulk->window;
    bool queued = took_ms > 2 * (uint64_t)tcp->least_rtt_ms + QUEUE_MS;
    if (queued && tcp->retransmitted != bulk->retransmitted)
        return most(window / 2, WINDOW_LEAST);
    if (took_ms > 2 * (uint64_t)tcp->rtt_ms + UNREAD_MS && window > WINDOW_SMALL)
        return window / 2;
    if (!bulk->limited)
        return window;
    if (queued)
        return window + SEGMENT_LEAST;
    return window + (window < WINDOW_SMALL && tcp->least_rtt_ms < NEAR_MS ? window / 4 : window);
}

static void adjust_window(struct conn *conn, uint64_t now)
{
    struct bulk *bulk = &conn->bulk;
    if (!bulk->timed || bulk->arrived < bulk->timed)
        return;
    bulk->tcp = tcp_state_of(conn->fd);
    bulk->window = least(next_window(bulk, now - bulk->timed_ms), WINDOW_MOST);
    bulk->retransmitted = bulk->tcp.retransmitted;
    bulk->timed = 0;
    bulk->limited = false;
}

/* --- sending --- */

/* The caller writes all its bytes before anything else. */
static void begin_segment(struct conn *conn, uint64_t size)
{
    struct bulk *bulk = &conn->bulk;
    uint8_t head[FRAMES_HEAD];
    uint64_t now = transport_now(conn->transport);
    frames_put_head(head, (uint32_t)size | FRAMES_SEGMENT);
    outbox_add(&conn->plain, head, sizeof head);
    if (!in_flight(bulk))
        bulk->progress_ms = now;
    bulk->written += size;
    bulk->passed = 0;
    bulk->allowance -= least(size, bulk->allowance);
    if (!bulk->timed) {
        bulk->timed = bulk->written;
        bulk->timed_ms = now;
    }
}

bool bulk_pump(struct conn *conn)
{
    struct outbox *queue = &conn->bulk.queue;
    uint64_t size;
    while (queue->bytes > 0 && (size = segment_size(conn, queue->bytes)) > 0) {
        begin_segment(conn, size);
        outbox_move_first(&conn->plain, queue, size);
        count_dequeued(conn, size);
        if (!seal_flush(conn))
            return false;
    }
    return true;
}

/* What is left of a message, with its length before it. */
struct rest {
    struct bytes now;
    const struct env_iov *next;
    uint64_t len;
};

static struct bytes rest_take(struct rest *rest, uint64_t at_most)
{
    while (rest->now.len == 0) {
        rest->now = (struct bytes){rest->next->data, rest->next->len};
        rest->next++;
    }
    struct bytes taken = {rest->now.data, least(rest->now.len, at_most)};
    rest->now = (struct bytes){taken.data + taken.len, rest->now.len - taken.len};
    rest->len -= taken.len;
    return taken;
}

/* Without a copy, for as long as nothing has to wait. False: the connection broke. */
static bool write_through(struct conn *conn, struct rest *rest)
{
    uint64_t size;
    while (rest->len > 0 && conn->bulk.queue.bytes == 0 &&
           (size = segment_size(conn, rest->len)) > 0) {
        begin_segment(conn, size);
        while (size > 0) {
            struct bytes next = rest_take(rest, size);
            if (!seal_bytes(conn, next.data, next.len))
                return false;
            size -= next.len;
        }
        if (!seal_flush(conn))
            return false;
    }
    return true;
}

/* 0: it is no message of the wire. */
static uint32_t kind_of(const struct env_iov *first)
{
    struct cursor c = cursor_over(first->data, first->len);
    get_bytes(&c, 6);
    uint32_t kind = get_u16(&c);
    return !c.bad && memcmp(first->data, "PFSW", 4) == 0 ? kind : 0;
}

/* The volume is the first field of the head (proto/wire.proto). Lane 0: there is none. */
static uint32_t lane_of(const struct env_iov *first)
{
    enum { VOLUME_TAG = 1 << 3 | 2, VOLUME_BYTES = 16 };
    struct cursor c = cursor_over(first->data, first->len);
    get_bytes(&c, WIRE_PREFIX);
    if (!kind_of(first) || get_u8(&c) != VOLUME_TAG || get_u8(&c) != VOLUME_BYTES)
        return 0;
    const uint8_t *volume = get_bytes(&c, VOLUME_BYTES);
    return volume ? 1 + checksum32(volume, VOLUME_BYTES) % (BULK_LANES - 1) : 0;
}

/* B1 */
static bool passes_queue(struct bulk *bulk, uint32_t lane, uint32_t len)
{
    if (!lane || most(bulk->lane_ends[lane], bulk->lane_ends[0]) > bulk->written ||
        bulk->passed + len > PASSING_MOST)
        return false;
    bulk->passed += len;
    return true;
}

/* B1, B2 */
static bool bypasses(struct conn *conn, const struct env_iov *first, uint32_t len)
{
    struct bulk *bulk = &conn->bulk;
    if (len >= LARGE)
        return false;
    if (message_kind_is_control(kind_of(first)))
        return true;
    if (bulk->queue.bytes > 0)
        return passes_queue(bulk, lane_of(first), len);
    if (bulk->allowance < len)
        look_at_socket(conn);
    if (bulk->allowance < len)
        return false;
    bulk->allowance -= len;
    return true;
}

/* B5. On a fast link the original arrives before anybody repeats it, and nothing is hashed. Nor
 * is a shared payload: the stamp or the serial in its head identifies it. */
static bool is_repeated(struct bulk *bulk, const struct outgoing *m)
{
    uint64_t end = bulk->written + bulk->queue.bytes + FRAMES_HEAD + m->len, hash = m->len;
    uint64_t quick = least(bulk->tcp.bytes_per_s / 1000 * QUANTUM_MS, BACKLOG_LONG);
    if (m->len < LARGE || end - bulk->arrived < quick)
        return false;
    for (int i = 0; i < (m->owner ? 1 : m->count); i++)
        hash = checksum64(m->pieces[i].data, m->pieces[i].len, hash);
    for (uint32_t i = 0; i < BULK_PRINTS; i++)
        if (bulk->prints[i].hash == hash && bulk->prints[i].end > bulk->arrived)
            return true;
    bulk->prints[bulk->print_next++ % BULK_PRINTS] = (struct bulk_print){hash, end};
    return false;
}

static void enqueue(struct conn *conn, struct bytes bytes, struct shared *owner)
{
    uint8_t *at;
    if (owner || !conn->io.thread || bytes.len < MESSAGE_BUFFER_LEAST) {
        outbox_share(&conn->bulk.queue, bytes, owner);
        return;
    }
    struct shared *copy = message_buffer_new(bytes.len, &at);
    outbox_share(&conn->bulk.queue, bytes_copy(&at, bytes), copy);
    shared_unref(copy);
}

/* False: the connection broke. */
static bool put_as_it_is(struct conn *conn, const struct outgoing *m)
{
    uint8_t head[FRAMES_HEAD];
    struct rest rest = {{head, sizeof head}, m->pieces, sizeof head + m->len};
    frames_put_head(head, m->len);
    if (!conn->io.thread && !write_through(conn, &rest))
        return false;
    while (rest.len > 0) {
        struct bytes next = rest_take(&rest, rest.len);
        enqueue(conn, next, rest.next == m->pieces + m->count ? m->owner : NULL);
    }
    return true;
}

bool bulk_put(struct conn *conn, const struct outgoing *m)
{
    struct bulk *bulk = &conn->bulk;
    const struct env_iov *first = &m->pieces[0];
    if (!bulk->agreed || conn->state != CONN_OPEN || bypasses(conn, first, m->len))
        return false;
    if (kind_of(first) && is_repeated(bulk, m))
        return true;
    io_thread_note(conn, m->len);
    uint64_t written = bulk->written, queued = bulk->queue.bytes;
    bool good = packed_put(conn, true, m->pieces, m->count, m->len) || put_as_it_is(conn, m);
    bulk->lane_ends[lane_of(first)] = bulk->written + bulk->queue.bytes;
    conn->transport->bulk.sent += bulk->written - written + bulk->queue.bytes - queued;
    if (conn->peer >= TRANSPORT_GUESTS)
        conn->transport->guests_queued += bulk->queue.bytes - queued;
    if (good)
        turn_flush(conn);
    else
        conn_end(conn);
    return true;
}

/* --- acknowledgements --- */

static void acknowledge(struct conn *conn)
{
    uint8_t head[FRAMES_HEAD];
    uint64_t count = conn->in.received - conn->bulk.said;
    INVARIANT(count <= FRAMES_COUNT_MOST); /* READ_BUDGET, IO4 */
    conn->bulk.said += count;
    conn->transport->bulk.received += count;
    if (count == 0 || conn->shut)
        return;
    frames_put_head(head, (uint32_t)count | FRAMES_ACK);
    outbox_add(&conn->plain, head, sizeof head);
    turn_flush(conn);
}

bool bulk_after_reading(struct conn *conn)
{
    struct bulk *bulk = &conn->bulk;
    if (!bulk->agreed)
        return true;
    if (conn->in.acknowledged > bulk->written - bulk->base)
        return false;
    acknowledge(conn);
    if (bulk->base + conn->in.acknowledged == bulk->arrived)
        return true;
    conn->transport->bulk.arrived += bulk->base + conn->in.acknowledged - bulk->arrived;
    bulk->arrived = bulk->base + conn->in.acknowledged;
    bulk->progress_ms = transport_now(conn->transport);
    adjust_window(conn, bulk->progress_ms);
    if (bulk->queue.bytes > 0)
        turn_flush(conn);
    return true;
}

/* --- questions --- */

uint64_t bulk_stalled_ms(const struct conn *conn, uint64_t now_ms)
{
    const struct bulk *bulk = &conn->bulk;
    return bulk->queue.bytes > 0 && in_flight(bulk) ? now_ms - bulk->progress_ms : 0;
}

struct net_flow bulk_flow(const struct conn *conn)
{
    const struct bulk *bulk = &conn->bulk;
    return (struct net_flow){.sent = bulk->written + bulk->queue.bytes,
                             .arrived = bulk->base + conn->in.acknowledged,
                             .received = conn->in.received,
                             .bytes_per_s = bulk->tcp.bytes_per_s};
}
