/* SPDX-License-Identifier: MIT
 *
 * answer.c: the SRV records of an answer, by the C library's reader of such messages. (c-ares reads
 * them, too, but does not say for how long they are good.)
 */
#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <limits.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

#include "core/discovery/hint.h"
#include "io/dns/dns.h"

#define SRV_FIXED 6 /* bytes before the host */

static bool take(ns_msg *message, const ns_rr *record, struct srv *out)
{
    const unsigned char *data = ns_rr_rdata(*record);
    if (ns_rr_type(*record) != ns_t_srv || ns_rr_class(*record) != ns_c_in ||
        ns_rr_rdlen(*record) <= SRV_FIXED)
        return false;
    memset(out, 0, sizeof *out);
    out->priority = (uint16_t)ns_get16(data);
    out->weight = (uint16_t)ns_get16(data + 2);
    out->port = (uint16_t)ns_get16(data + 4);
    out->ttl = (uint32_t)ns_rr_ttl(*record);
    return dn_expand(ns_msg_base(*message), ns_msg_end(*message), data + SRV_FIXED, out->host,
                     sizeof out->host) > 0 &&
           out->host[0] && out->port; /* "." says that there is no such service */
}

int dns_read_srv(struct bytes answer, struct srv *out)
{
    ns_msg message;
    ns_rr record;
    int count = 0;
    if (answer.len > INT_MAX || ns_initparse(answer.data, (int)answer.len, &message) != 0)
        return -1;
    int all = ns_msg_count(message, ns_s_an);
    for (int i = 0; i < all && count < (int)DNS_RECORDS; i++) {
        if (ns_parserr(&message, ns_s_an, i, &record) != 0)
            return -1;
        count += take(&message, &record, &out[count]);
    }
    return count;
}

/* --- addresses --- */

bool dns_address_sound(const char *address)
{
    char host[RECORD_ADDR_MAX];
    struct in_addr four;
    struct in6_addr six;
    const char *colon = strrchr(address, ':');
    if (!colon || colon == address || colon - address >= (ptrdiff_t)sizeof host)
        return false;
    bool brackets = address[0] == '[' && colon[-1] == ']';
    snprintf(host, sizeof host, "%.*s", (int)(colon - address) - 2 * brackets, address + brackets);
    if (inet_pton(AF_INET, host, &four) == 1)
        return where_hint_sound((const uint8_t *)&four, sizeof four);
    return !brackets ||
           (inet_pton(AF_INET6, host, &six) == 1 && where_hint_sound(six.s6_addr, sizeof six));
}
