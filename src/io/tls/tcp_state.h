/* SPDX-License-Identifier: MIT
 *
 * tcp_state.h: what the kernel knows about a TCP connection.
 */
#ifndef PACTFS_IO_TLS_TCP_STATE_H
#define PACTFS_IO_TLS_TCP_STATE_H

#include <stdint.h>

/* A field that the kernel does not report is 0. */
struct tcp_state {
    uint64_t unsent;      /* bytes in the socket's buffer that TCP has not transmitted yet */
    uint64_t bytes_per_s; /* at which TCP transmits: its pacing rate */
    uint32_t rtt_ms, least_rtt_ms; /* smoothed; without queues */
    uint32_t retransmitted;        /* packets so far */
    uint32_t out_of_order;         /* packets that have arrived behind a gap */
    uint32_t peer_window;          /* bytes that the other end would take */
};

struct tcp_state tcp_state_of(int fd);

#endif
