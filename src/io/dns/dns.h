/* SPDX-License-Identifier: MIT
 *
 * dns.h: the servers of a service in DNS: SRV records (RFC 2782) and the addresses of their hosts,
 * by c-ares, from the name servers that this machine uses. Nothing that DNS says is believed
 * (core/discovery/where.h), so no DNSSEC is needed.
 */
#ifndef PACTFS_IO_DNS_DNS_H
#define PACTFS_IO_DNS_DNS_H

#include "core/base/bytes.h"
#include "core/discovery/srv.h"

#define DNS_RECORDS 512u /* that are read of one answer */
#define DNS_SERVERS 16u  /* whose hosts are looked up */

struct dns_question {
    const char *name;   /* "_pactfs._tcp.lab.example.org"; or "_pactfs._tcp.lab" */
    bool partial;       /* the latter: it is looked for in the domains that this machine searches */
    uint32_t within_ms; /* for all of it */
    int stop;           /* a descriptor: once it can be read, the search is over */
    /* Each address as it is found, "10.0.0.1:4700", and how many seconds it is good for. Those that
     * can be no server's (loopback, this cable only, multicast) are left out. */
    void (*found)(void *ctx, const char *address, uint32_t ttl_s);
    void *ctx;
};

/* Blocking. NOENT: there are no such records, or no domains to search; TIMEOUT, UNREACHABLE (no
 * name server answers), IO: with a sentence. OK: there were records, maybe of hosts without
 * addresses. */
enum err dns_find(const struct dns_question *question, struct store_error *error);

/* The SRV records of an answer as it came; at most DNS_RECORDS are read into `out`. Their number,
 * or -1: it is no answer. */
int dns_read_srv(struct bytes answer, struct srv *out);

/* May others have given this address ("10.0.0.1:4700", "[fd00::1]:4700", a name) for a server on
 * another machine? Where a name leads is seen when it is tried (io/tls/call.c). */
bool dns_address_sound(const char *address);

#endif
