/* SPDX-License-Identifier: MIT
 *
 * network.c: see network.h.
 */
#include "node/discovery/network.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stddef.h>

#include "core/base/bytes.h"

static uint64_t print_one(const struct ifaddrs *at)
{
    uint64_t print = checksum64(at->ifa_name, strlen(at->ifa_name), at->ifa_flags & IFF_RUNNING);
    int family = at->ifa_addr ? at->ifa_addr->sa_family : AF_UNSPEC;
    if (family == AF_INET)
        return checksum64(at->ifa_addr, sizeof(struct sockaddr_in), print);
    return family == AF_INET6 ? checksum64(at->ifa_addr, sizeof(struct sockaddr_in6), print)
                              : print;
}

uint64_t network_print(void)
{
    struct ifaddrs *all = NULL;
    uint64_t print = 0;
    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *at = all; at; at = at->ifa_next)
        print += print_one(at); /* in any order */
    freeifaddrs(all);
    return print;
}
