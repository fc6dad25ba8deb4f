/* SPDX-License-Identifier: MIT
 *
 * io_thread.c: see io_thread.h.
 */
#include "io/tls/io_thread.h"

#include <openssl/err.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/tls/message_buffer.h"
#include "io/tls/transport_private.h"
#include "io/uv/thread.h"
#include "io/uv/turns.h"

#define READ_STEP   (256u << 10) /* bytes that are read before sending has its turn */
#define PROGRESS_MS 5u           /* a segment that arrives slowly is reported so often */

struct io_thread {
    /* constant while it runs */
    struct conn *conn;
    pthread_t id;
    uv_async_t wake_loop;
    int wake_fd;
    bool sums;            /* its messages may go into a log */
    uint64_t unsent_most; /* IO4 */

    /* the thread's */
    struct frames in, bulk_in;
    struct io_arrivals fresh; /* not published yet */
    uint64_t fresh_bytes;
    uint64_t received, acknowledged, reported_ms; /* of the last arrival */
    struct outbox sending;                        /* one chunk, or none */
    size_t encrypted;                             /* bytes of it */
    bool readable, ended;
    size_t cipher_start, cipher_end;
    uint8_t *cipher; /* CIPHER_ROOM bytes */

    _Atomic uint64_t unsent, unread, bytes_in, bytes_out;
    atomic_bool stops;

    pthread_mutex_t mutex; /* for all below */
    struct outbox queue, sent;
    struct io_arrivals published;
    bool sleeps;
};

/* --- on the thread: arrivals --- */

static struct io_arrival *report(struct io_thread *thread, enum io_event event, size_t copied)
{
    struct io_arrival *arrival = allocated(malloc(sizeof *arrival + copied));
    thread->received = thread->in.received;
    thread->acknowledged = thread->in.acknowledged;
    thread->ended |= event == IO_ENDED || event == IO_TOO_LONG;
    *arrival = (struct io_arrival){
        .event = event, .received = thread->received, .acknowledged = thread->acknowledged};
    STAILQ_INSERT_TAIL(&thread->fresh, arrival, link);
    thread->fresh_bytes += sizeof *arrival;
    return arrival;
}

static bool report_message(void *ctx, struct bytes message)
{
    struct io_thread *thread = ctx;
    const struct frame_origin origin = frames_origin(&thread->in);
    struct io_arrival *arrival = report(thread, IO_MESSAGE, origin.owner ? 0 : message.len);
    uint8_t *copy = (uint8_t *)(arrival + 1);
    if (origin.owner && thread->sums)
        message_buffer_sum(origin.owner, message.data + message.len);
    arrival->origin = origin;
    arrival->message = shared_ref(origin.owner) ? message : bytes_copy(&copy, message);
    thread->fresh_bytes += message.len;
    return true;
}

/* The sender finishes a segment without an acknowledgement, so the loop can sleep until then. */
static bool progress_is_due(const struct io_thread *thread, uint64_t now_ms)
{
    if (thread->acknowledged != thread->in.acknowledged)
        return true;
    return thread->received != thread->in.received &&
           (thread->in.segment_left == 0 || now_ms - thread->reported_ms >= PROGRESS_MS);
}

static void publish(struct io_thread *thread)
{
    const uint64_t now_ms = transport_now(thread->conn->transport);
    if (progress_is_due(thread, now_ms))
        report(thread, IO_PROGRESS, 0);
    if (thread->received == thread->in.received)
        thread->reported_ms = now_ms;
    if (STAILQ_EMPTY(&thread->fresh))
        return;
    pthread_mutex_lock(&thread->mutex);
    STAILQ_CONCAT(&thread->published, &thread->fresh);
    thread->unread += thread->fresh_bytes;
    pthread_mutex_unlock(&thread->mutex);
    thread->fresh_bytes = 0;
    uv_async_send(&thread->wake_loop);
}

/* --- on the thread: reading --- */

/* IO4 */
static bool may_read(const struct io_thread *thread)
{
    return thread->unread < IO_THREAD_UNREAD && thread->unsent <= thread->unsent_most;
}

/* Returns its length. */
static size_t read_record(struct io_thread *thread)
{
    struct conn *conn = thread->conn;
    const struct frames *bulk = &thread->bulk_in;
    uint8_t scratch[LARGE];
    size_t room = sizeof scratch, got;
    uint8_t *at = frames_place(&thread->in, &room);
    at = at ? at : scratch;
    if (SSL_read_ex(conn->ssl, at, room, &got) != 1) {
        if (SSL_get_error(conn->ssl, 0) != SSL_ERROR_WANT_READ)
            report(thread, IO_ENDED, 0);
        thread->readable = false;
        return 0;
    }
    conn_count_record(conn);
    if (frames_add(&thread->in, (struct bytes){at, got}, report_message, thread) != OK)
        report(thread, IO_TOO_LONG, 0);
    if (thread->sums && bulk->part && bulk->owner) /* while the processor's cache has them */
        message_buffer_sum(bulk->owner, bulk->part + bulk->have);
    thread->readable = !conn->drained || SSL_has_pending(conn->ssl);
    return got;
}

static void read_step(struct io_thread *thread)
{
    size_t got = 0;
    while (thread->readable && !thread->ended && got < READ_STEP &&
           thread->fresh_bytes < READ_STEP && may_read(thread))
        got += read_record(thread);
    thread->bytes_in += got;
}

/* --- on the thread: sending --- */

bool io_thread_put(struct io_thread *thread, const void *data, size_t len)
{
    if (len > CIPHER_ROOM - thread->cipher_end)
        return false;
    memcpy(thread->cipher + thread->cipher_end, data, len);
    thread->cipher_end += len;
    return true;
}

/* Empty: nothing waits. */
static struct bytes next_record(struct io_thread *thread)
{
    if (thread->encrypted == thread->sending.bytes) {
        pthread_mutex_lock(&thread->mutex);
        outbox_move(&thread->sent, &thread->sending); /* IO3 */
        if (thread->queue.first)
            outbox_move_chunk(&thread->sending, &thread->queue);
        pthread_mutex_unlock(&thread->mutex);
        thread->encrypted = 0;
    }
    const struct bytes chunk = outbox_peek(&thread->sending);
    const size_t left = chunk.len - thread->encrypted;
    if (left == 0)
        return chunk;
    return (struct bytes){chunk.data + thread->encrypted,
                          left < OUTBOX_CHUNK ? left : OUTBOX_CHUNK};
}

/* False: the connection broke. */
static bool send_step(struct io_thread *thread)
{
    struct bytes record;
    while ((record = next_record(thread)).len > 0 && thread->cipher_end < CIPHER_PUSH) {
        if (!seal_record(thread->conn, record.data, record.len))
            return false;
        thread->encrypted += record.len;
        thread->unsent -= record.len;
    }
    const struct iovec rest = {thread->cipher + thread->cipher_start,
                               thread->cipher_end - thread->cipher_start};
    const ssize_t taken = rest.iov_len ? socket_give(thread->conn->fd, &rest, 1) : 0;
    if (taken < 0)
        return false;
    thread->bytes_out += (uint64_t)taken;
    thread->cipher_start += (size_t)taken;
    if (thread->cipher_start == thread->cipher_end)
        thread->cipher_start = thread->cipher_end = 0;
    return true;
}

/* --- on the thread: its loop --- */

/* Also looks whether the socket can be read while there is more to send. */
static void wait_for_work(struct io_thread *thread)
{
    const bool full = thread->cipher_end > 0;
    pthread_mutex_lock(&thread->mutex);
    const bool reads = may_read(thread), reads_on = reads && thread->readable;
    const bool sleeps = !thread->stops && !reads_on && (full || thread->unsent == 0);
    thread->sleeps = sleeps;
    pthread_mutex_unlock(&thread->mutex);
    if (reads_on)
        return;
    const short events = (short)((reads ? POLLIN : 0) | (full ? POLLOUT : 0));
    struct pollfd fds[] = {{.fd = events ? thread->conn->fd : -1, .events = events},
                           {.fd = thread->wake_fd, .events = POLLIN}};
    const int timeout_ms = thread->received != thread->in.received ? (int)PROGRESS_MS : -1;
    (void)poll(fds, 2, sleeps ? timeout_ms : 0);
    thread->readable |= (fds[0].revents & ~POLLOUT) != 0;
    if (fds[1].revents)
        (void)eventfd_read(thread->wake_fd, &(eventfd_t){0});
}

static void *run(void *ctx)
{
    struct io_thread *thread = ctx;
    turns_long();
    while (!thread->stops && !thread->ended) {
        wait_for_work(thread);
        read_step(thread);
        publish(thread);
        if (!thread->ended && !send_step(thread))
            report(thread, IO_ENDED, 0);
    }
    report(thread, IO_PROGRESS, 0); /* IO2: the loop's counters catch up with the frames */
    publish(thread);
    ERR_clear_error();
    return NULL;
}

/* --- on the loop: what crosses --- */

static void unlock_and_wake(struct io_thread *thread)
{
    const bool slept = thread->sleeps;
    thread->sleeps = false;
    pthread_mutex_unlock(&thread->mutex);
    if (slept)
        INVARIANT(eventfd_write(thread->wake_fd, 1) == 0);
}

void io_thread_send(struct conn *conn)
{
    struct io_thread *thread = conn->io.thread;
    INVARIANT(conn->state == CONN_OPEN && conn->sealed.bytes == 0); /* IO5, IO1 */
    if (conn->plain.bytes == 0)
        return;
    pthread_mutex_lock(&thread->mutex);
    outbox_clear(&thread->sent);
    thread->unsent += conn->plain.bytes;
    outbox_move_first(&thread->queue, &conn->plain, conn->plain.bytes);
    unlock_and_wake(thread);
}

uint64_t io_thread_unsent(const struct conn *conn)
{
    return conn->io.thread ? atomic_load(&conn->io.thread->unsent) : 0;
}

void io_thread_collect(struct conn *conn)
{
    struct io_thread *thread = conn->io.thread;
    pthread_mutex_lock(&thread->mutex);
    outbox_clear(&thread->sent);
    STAILQ_CONCAT(&conn->io.arrivals, &thread->published);
    if (atomic_exchange(&thread->unread, 0) >= IO_THREAD_UNREAD)
        unlock_and_wake(thread);
    else
        pthread_mutex_unlock(&thread->mutex);
    conn->transport->status.bytes_in += atomic_exchange(&thread->bytes_in, 0);
    conn->transport->status.bytes_out += atomic_exchange(&thread->bytes_out, 0);
}

struct io_arrival *io_arrival_take(struct conn *conn)
{
    struct io_arrival *arrival = STAILQ_FIRST(&conn->io.arrivals);
    if (arrival)
        STAILQ_REMOVE_HEAD(&conn->io.arrivals, link);
    return arrival;
}

void io_arrival_free(struct io_arrival *arrival)
{
    shared_unref(arrival->origin.owner);
    free(arrival);
}

/* --- on the loop: starting and stopping --- */

static void woken(uv_async_t *async)
{
    conn_read(OWNER(async, struct io_thread, wake_loop)->conn);
}

static void closed(uv_handle_t *handle)
{
    struct io_thread *thread = OWNER(handle, struct io_thread, wake_loop);
    close(thread->wake_fd);
    pthread_mutex_destroy(&thread->mutex);
    free(thread->cipher);
    free(thread);
}

/* The number of threads bounds the memory, so a client's message is allocated at once too. */
static void move_frames_in(struct io_thread *thread, struct conn *conn)
{
    thread->in = conn->in;
    thread->bulk_in = conn->bulk.in;
    thread->in.bulk = &thread->bulk_in;
    thread->bulk_in.trusted = true;
    thread->received = conn->in.received;
    thread->acknowledged = conn->in.acknowledged;
    conn->in.part = conn->bulk.in.part = NULL;
}

/* IO2: the counters stay those of the last arrival that was taken. */
static void move_frames_back(struct io_thread *thread, struct conn *conn)
{
    thread->in.received = conn->in.received;
    thread->in.acknowledged = conn->in.acknowledged;
    thread->in.bulk = &conn->bulk.in;
    thread->bulk_in.trusted = conn->in.trusted;
    conn->in = thread->in;
    conn->bulk.in = thread->bulk_in;
}

/* The thread has ended, or never ran. */
static void take_back(struct conn *conn)
{
    struct io_thread *thread = conn->io.thread;
    io_thread_collect(conn);
    move_frames_back(thread, conn);
    outbox_add(&conn->sealed, thread->cipher + thread->cipher_start,
               thread->cipher_end - thread->cipher_start);
    outbox_consume(&thread->sending, thread->encrypted);
    outbox_move(&thread->sending, &thread->queue);
    INVARIANT(thread->sending.bytes == thread->unsent); /* IO1 */
    outbox_move(&thread->sending, &conn->plain);
    outbox_move(&conn->plain, &thread->sending);
    uv_close((uv_handle_t *)&thread->wake_loop, closed);
    conn->io.thread = NULL;
    conn->io.large_bytes = 0;
    conn->transport->io_threads--;
    conn->progress_ms = transport_now(conn->transport);
    conn_count_part(conn);
    turn_again(conn);
    turn_flush(conn);
}

void io_thread_stop(struct conn *conn)
{
    struct io_thread *thread = conn->io.thread;
    if (!thread)
        return;
    pthread_mutex_lock(&thread->mutex);
    thread->stops = true;
    unlock_and_wake(thread);
    pthread_join(thread->id, NULL);
    take_back(conn);
}

/* Without a descriptor or a thread, the loop goes on by itself. */
static void start(struct conn *conn)
{
    struct transport *t = conn->transport;
    const int wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (wake_fd < 0)
        return;
    struct io_thread *thread = zalloc(sizeof *thread);
    thread->conn = conn;
    thread->wake_fd = wake_fd;
    thread->sums = t->net.self && !t->data.parent;
    thread->unsent_most =
        conn->peer < TRANSPORT_GUESTS ? UINT64_MAX : GUEST_UNREAD + BULK_QUANTUM_MOST;
    thread->readable = true; /* TLS may hold records */
    thread->cipher = allocated(malloc(CIPHER_ROOM));
    thread->sending.spare = thread->queue.spare = thread->sent.spare = &t->spare;
    STAILQ_INIT(&thread->fresh);
    STAILQ_INIT(&thread->published);
    pthread_mutex_init(&thread->mutex, NULL);
    INVARIANT(uv_async_init(t->loop, &thread->wake_loop, woken) == 0);
    move_frames_in(thread, conn);
    conn->io.thread = thread;
    t->io_threads++;
    conn_count_part(conn);
    conn_update(conn);
    if (!thread_start(&thread->id, "tls-io", run, thread))
        take_back(conn);
}

/* IO5. A client's unfinished message counts again when its thread stops, so there must be room. */
static bool may_start(const struct conn *conn)
{
    const struct transport *t = conn->transport;
    return conn->state == CONN_OPEN && conn->bulk.agreed && !conn->anybody &&
           (conn->server || conn->welcomed) && t->io_threads < t->options.io_threads &&
           (conn->in.trusted || t->parts <= GUESTS_PARTS / 2) && !seal_is_blocked(conn) &&
           t->cipher_of != conn && STAILQ_EMPTY(&conn->io.arrivals);
}

static uint64_t pause_at_ms(const struct conn *conn)
{
    return conn->io.large_ms + conn->transport->options.io_pause_ms;
}

void io_thread_note(struct conn *conn, size_t len)
{
    if (len < MESSAGE_BUFFER_LEAST)
        return;
    const uint64_t now_ms = transport_now(conn->transport);
    conn->io.large_bytes = (now_ms < pause_at_ms(conn) ? conn->io.large_bytes : 0) + len;
    conn->io.large_ms = now_ms;
}

void io_thread_adapt(struct conn *conn)
{
    if (!conn->io.thread && conn->io.large_bytes < IO_THREAD_AFTER)
        return;
    if (transport_now(conn->transport) >= pause_at_ms(conn)) {
        conn->io.large_bytes = 0;
        io_thread_stop(conn);
        return;
    }
    if (!conn->io.thread && may_start(conn))
        start(conn);
    turn_due(conn->transport, pause_at_ms(conn));
}
