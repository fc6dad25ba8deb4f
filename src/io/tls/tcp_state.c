/* SPDX-License-Identifier: MIT
 *
 * tcp_state.c: see tcp_state.h. A file of its own, because the kernel's struct tcp_info clashes
 * with the C library's shorter one, which libuv includes.
 */
#include "io/tls/tcp_state.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

struct tcp_state tcp_state_of(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
        return (struct tcp_state){0};
    return (struct tcp_state){.unsent = info.tcpi_notsent_bytes,
                              .bytes_per_s =
                                  info.tcpi_pacing_rate == UINT64_MAX ? 0 : info.tcpi_pacing_rate,
                              .rtt_ms = info.tcpi_rtt / 1000,
                              .least_rtt_ms = info.tcpi_min_rtt / 1000,
                              .retransmitted = info.tcpi_total_retrans,
                              .out_of_order = info.tcpi_rcv_ooopack,
                              .peer_window = info.tcpi_snd_wnd};
}
