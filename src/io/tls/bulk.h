/* SPDX-License-Identifier: MIT
 *
 * bulk.h: flow control for data, so that control messages never wait long. The invariants are in
 * bulk.c.
 */
#ifndef PACTFS_IO_TLS_BULK_H
#define PACTFS_IO_TLS_BULK_H

#include "core/env/net.h"
#include "io/tls/frames.h"
#include "io/tls/outbox.h"
#include "io/tls/tcp_state.h"

/* The protocol (ALPN) of two ends that multiplex: its length, its name. They pack heads, too. */
#define BULK_PROTOCOL     "\x0cpactfs-mux-1"
#define BULK_PRINTS       64u
#define BULK_QUANTUM_MOST (2u << 20) /* bytes of data that wait below the queue: B2 */
#define BULK_LANES        32u

struct conn;

/* A message that is to be sent. */
struct outgoing {
    const struct env_iov *pieces;
    int count;
    uint32_t len;
    struct shared *owner; /* of the last piece, or NULL */
};

/* A large message that is slow to arrive: B5. */
struct bulk_print {
    uint64_t hash, end;
};

/* Of a connection. Positions count the bytes of the bulk stream, from `base` on. */
struct bulk {
    bool agreed;         /* both ends multiplex; else nothing here is used */
    struct outbox queue; /* messages behind their lengths; the first may have begun to leave */
    struct frames in;
    uint64_t base;
    uint64_t written;         /* in segments, to TLS */
    uint64_t arrived;         /* acknowledged by the other end */
    uint64_t said;            /* received, and acknowledged to the other end */
    uint64_t window;          /* B3 */
    uint64_t allowance;       /* bytes that may go before the socket is looked at again: B2 */
    struct tcp_state tcp;     /* as of that look */
    uint32_t retransmitted;   /* by TCP, when the window was last adjusted */
    uint64_t timed, timed_ms; /* the position whose acknowledgement is timed, or 0; since when */
    bool limited;             /* the window has held data back meanwhile */
    uint64_t progress_ms;     /* the last acknowledgement; or since when one is due */
    struct bulk_print prints[BULK_PRINTS];
    uint32_t print_next;
    uint64_t lane_ends[BULK_LANES]; /* where each lane's last message ends: B1 */
    uint64_t passed;                /* bytes that have passed the queue since the last segment */
};

/* The handshake has agreed on BULK_PROTOCOL. */
void bulk_begin(struct conn *conn);
void bulk_end(struct conn *conn);

/* Takes the message into the bulk stream; the connection may have ended afterwards. False: it is
 * to be sent at once, as a frame of its own. */
bool bulk_put(struct conn *conn, const struct outgoing *message);
/* Sends what is queued, as far as it may go. False: the connection broke. */
bool bulk_pump(struct conn *conn);
/* After reading: takes acknowledgements, and sends one. False: the other end has acknowledged more
 * than was sent. */
bool bulk_after_reading(struct conn *conn);

/* Data has waited so long for an acknowledgement; 0: none waits. */
uint64_t bulk_stalled_ms(const struct conn *conn, uint64_t now_ms);
struct net_flow bulk_flow(const struct conn *conn);

#endif
