/* SPDX-License-Identifier: MIT
 *
 * io_thread.h: a thread that does TLS, the socket calls and the page checksums of one connection.
 *
 * A connection gets a thread while it carries large messages, and gives it up after a pause, since
 * a thread adds two wake-ups to each exchange. The loop keeps flow control, packing and admission.
 * Large messages cross in both directions by reference.
 *
 * Invariants
 *   IO1  While a connection has a thread, only the thread uses its TLS state, its socket's data and
 *        its unfinished messages. Both streams are the same as without a thread.
 *   IO2  The loop learns of messages, acknowledgements and the end in the order of the stream. It
 *        takes all arrivals before it reads the socket again.
 *   IO3  The thread drops no reference to a sender's buffer: sent chunks return to the loop.
 *   IO4  The thread does not read while IO_THREAD_UNREAD bytes wait for the loop, or while a client
 *        leaves its answers unread. It never waits for the loop in any other way, so it stops soon.
 *   IO5  Only an open connection to a node or a client has a thread, and only if both ends
 *        multiplex. A transport has at most options.io_threads; the loop serves the others.
 */
#ifndef PACTFS_IO_TLS_IO_THREAD_H
#define PACTFS_IO_TLS_IO_THREAD_H

#include <sys/queue.h>

#include "io/tls/frames.h"

#define IO_THREAD_AFTER  (2u << 20) /* bytes of large messages without a pause */
#define IO_THREAD_UNREAD (2u << 20)

struct conn;

/* What a thread has read. */
struct io_arrival {
    STAILQ_ENTRY(io_arrival) link;
    enum io_event { IO_MESSAGE, IO_PROGRESS, IO_TOO_LONG, IO_ENDED } event;
    uint64_t received, acknowledged; /* as in struct frames, at that point of the stream */
    struct frame_origin origin;
    struct bytes message; /* in origin.owner, or behind this struct */
};
STAILQ_HEAD(io_arrivals, io_arrival);

/* Of a connection. */
struct io_side {
    struct io_thread *thread;       /* NULL: the loop does its work */
    struct io_arrivals arrivals;    /* collected, and not taken yet */
    uint64_t large_bytes, large_ms; /* of large messages since a pause; the time of the last */
};

/* A message of that length is sent or delivered. */
void io_thread_note(struct conn *conn, size_t len);
/* Starts or stops the thread, as the traffic suggests. Not while a message is sent or delivered. */
void io_thread_adapt(struct conn *conn);
/* The loop takes the connection back now, if it has a thread. */
void io_thread_stop(struct conn *conn);

/* Passes conn->plain to its thread. */
void io_thread_send(struct conn *conn);
/* The bytes that were passed on and are not encrypted yet; 0 without a thread. */
uint64_t io_thread_unsent(const struct conn *conn);
/* Adds the thread's new arrivals to conn->io.arrivals. */
void io_thread_collect(struct conn *conn);
/* The first of those, for io_arrival_free; or NULL. */
struct io_arrival *io_arrival_take(struct conn *conn);
void io_arrival_free(struct io_arrival *arrival);

/* On the thread: TLS has produced these bytes. False: the other end has provoked too many. */
bool io_thread_put(struct io_thread *thread, const void *data, size_t len);

#endif
