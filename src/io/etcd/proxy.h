/* SPDX-License-Identifier: MIT
 *
 * proxy.h: an HTTP CONNECT proxy through which an etcd member reaches peers that have moved.
 *
 * etcd keeps its peers' addresses in its replicated log, and needs a majority to change them. If
 * all addresses change at once, the proxy leads connections for an old address to the new one.
 * TLS stays end to end, and Raft is not involved, so no committed change can be lost.
 *
 * The proxy listens on 127.0.0.1, demands a random password, has its own threads, and lives until
 * the process ends.
 */
#ifndef PACTFS_IO_ETCD_PROXY_H
#define PACTFS_IO_ETCD_PROXY_H

#include "core/registry/records.h"

struct etcd_proxy;

/* NULL: the system has no socket or thread for it. */
struct etcd_proxy *etcd_proxy_start(void);
/* The value for HTTPS_PROXY. */
const char *etcd_proxy_url(const struct etcd_proxy *proxy);
/* Leads new connections for `from` to `to`, both "host:port". Other addresses are reached
 * directly. A route from an address to itself is final. */
void etcd_proxy_route(struct etcd_proxy *proxy, const char *from, const char *to);

/* The "host:port" of a CONNECT request. False: it is malformed, or lacks these credentials. */
bool etcd_proxy_parse(const char *request, const char *credentials, char target[RECORD_ADDR_MAX]);

#endif
