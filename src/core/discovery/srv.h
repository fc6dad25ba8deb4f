/* SPDX-License-Identifier: MIT
 *
 * srv.h: servers of a cell in DNS (RFC 2782): which of them to try first, and the lines with which
 * a zone names them.
 */
#ifndef PACTFS_WHERE_SRV_H
#define PACTFS_WHERE_SRV_H

#include "core/base/text.h"
#include "core/registry/records.h"

#define SRV_SERVICE  "_pactfs._tcp"
#define SRV_HOST_MAX 256u

struct srv {
    uint16_t priority, weight, port;
    uint32_t ttl; /* seconds */
    char host[SRV_HOST_MAX];
};

/* Puts the records in the order in which they are to be tried: those of the least priority first,
 * among these by chance, which favours greater weights (RFC 2782, page 3). */
void srv_order(struct srv *records, uint32_t count, uint64_t seed);

struct srv_node {
    uint32_t number;
    const char *address; /* "host:port" */
};
/* How the records are written: lines for a zone's file, or commands for nsupdate, which replace
 * what is there. */
enum srv_form { SRV_ZONE, SRV_UPDATE };

/* Records that name the nodes of `cell`, a domain. A record has to name a host, so nodes that are
 * known by an IP address get one, pactfs-NUMBER.CELL. */
void srv_print(const char *cell, const struct srv_node *nodes, uint32_t count, enum srv_form form,
               struct text *out);

/* Is the name a domain? One without a dot is known to DNS only below one: it is printed for the
 * file of that zone, and SRV_UPDATE is not for it. */
bool srv_domain(const char *cell);

#endif
