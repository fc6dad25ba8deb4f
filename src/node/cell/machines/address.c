/* SPDX-License-Identifier: MIT
 *
 * address.c: see address.h.
 */
#include "node/cell/machines/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/tls/transport.h"
#include "node/cell/setup_private.h"
#include "node/cell_file.h"

#define LISTED_MAX 200u /* bytes of a sentence that addresses may take */

/* --- what is what --- */

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
           strncmp(address, "::ffff:127.", 11) == 0;
}

/* fe80::/10: good on one cable only, together with the name of a card. */
static bool is_link_local(const char *address)
{
    struct in6_addr six;
    char plain[48];
    snprintf(plain, sizeof plain, "%.*s", (int)strcspn(address, "%"), address);
    return inet_pton(AF_INET6, plain, &six) == 1 && IN6_IS_ADDR_LINKLOCAL(&six);
}

/* Whoever says localhost means this machine alone. */
static bool means_loopback(const char *host)
{
    size_t len = strlen(host);
    return is_loopback(host) || strncasecmp(host, "localhost", 9) == 0 ||
           strncasecmp(host, "ip6-lo", 6) == 0 ||
           (len > 10 && strcasecmp(host + len - 10, ".localhost") == 0);
}

static void add(struct address_list *list, const struct sockaddr *address)
{
    const struct sockaddr_in *four = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)address;
    char *out = list->items[list->count];
    if (list->count == ADDRESS_OWN_MAX)
        return;
    if (address->sa_family == AF_INET)
        inet_ntop(AF_INET, &four->sin_addr, out, sizeof *list->items);
    else
        inet_ntop(AF_INET6, &six->sin6_addr, out, sizeof *list->items);
    list->count++;
}

/* Those of this machine at which others may reach it. */
static void address_own(struct address_list *out)
{
    static const int families[] = {AF_INET, AF_INET6};
    struct ifaddrs *all = NULL;
    out->count = 0;
    if (getifaddrs(&all) != 0)
        return;
    for (size_t f = 0; f < 2; f++)
        for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
            if (!at->ifa_addr || at->ifa_addr->sa_family != families[f] ||
                !(at->ifa_flags & IFF_UP))
                continue;
            uint32_t before = out->count;
            add(out, at->ifa_addr);
            if (out->count > before &&
                (is_loopback(out->items[before]) || is_link_local(out->items[before])))
                out->count = before;
        }
    freeifaddrs(all);
}

static int look_up(const char *host, struct address_list *out)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int failed = getaddrinfo(host, NULL, &hints, &found);
    out->count = 0;
    for (const struct addrinfo *at = failed ? NULL : found; at; at = at->ai_next)
        add(out, at->ai_addr);
    if (!failed)
        freeaddrinfo(found);
    return failed;
}

/* --- the verdict --- */

static const char *print_list(const struct address_list *list, char out[LISTED_MAX])
{
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < list->count && used + 50 < LISTED_MAX; i++)
        used +=
            (size_t)snprintf(out + used, LISTED_MAX - used, "%s%s", i ? ", " : "", list->items[i]);
    return out;
}

/* What to write instead. */
static void propose(const struct address_list *own, const char *port, char out[LISTED_MAX + 128])
{
    char listed[LISTED_MAX];
    bool six = own->count && strchr(own->items[0], ':');
    if (own->count == 0)
        snprintf(out, LISTED_MAX + 128, "This machine has no address that others could reach yet.");
    else if (own->count == 1)
        snprintf(out, LISTED_MAX + 128, "Name this machine's address: --listen %s%s%s%s",
                 six ? "[" : "", own->items[0], six ? "]" : "", port);
    else
        snprintf(out, LISTED_MAX + 128,
                 "Name the address by which the others reach this machine, as in --listen "
                 "%s%s%s%s; it has %s.",
                 six ? "[" : "", own->items[0], six ? "]" : "", port, print_list(own, listed));
}

enum err address_judge(const char *listen, const struct address_list *to,
                       const struct address_list *own, struct store_error *error)
{
    char host[RECORD_ADDR_MAX], instead[LISTED_MAX + 128];
    const char *port = strrchr(listen, ':');
    uint32_t local = 0;
    cell_address_host(listen, host);
    propose(own, port ? port : "", instead);
    if (is_link_local(host))
        return err_say(error, ERR_USAGE,
                       "%.60s is a link-local address, which other machines cannot use. %s", host,
                       instead);
    for (uint32_t i = 0; i < to->count; i++)
        local += is_loopback(to->items[i]);
    if (local == 0 || local < to->count || means_loopback(host))
        return OK;
    return err_say(error, ERR_USAGE,
                   "'%.80s' resolves to %s on this machine (see /etc/hosts), which no other "
                   "machine can reach. %s",
                   host, to->items[0], instead);
}

/* --- on this machine --- */

static bool has(const struct address_list *list, const char *address)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i], address) == 0)
            return true;
    return false;
}

/* So that connections come about; -1 when they cannot, which harms nobody. */
static int hold(const char *address, const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *found = NULL;
    int on = 1;
    if (getaddrinfo(host, strrchr(address, ':') + 1, &hints, &found) != 0)
        return -1;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
                    bind(fd, found->ai_addr, found->ai_addrlen) != 0 || listen(fd, 8) != 0)) {
        close(fd);
        fd = -1;
    }
    freeaddrinfo(found);
    return fd;
}

enum err address_take(const char *listen, int *fd, struct store_error *error)
{
    struct address_list to, own;
    char host[RECORD_ADDR_MAX], listed[LISTED_MAX];
    cell_address_host(listen, host);
    address_own(&own);
    look_up(host, &to); /* a name that is not known is told below */
    enum err err = address_judge(listen, &to, &own, error);
    if (err == OK)
        err = transport_can_listen(listen, error);
    *fd = err == OK ? hold(listen, host) : -1;
    if (err != ERR_IO || to.count == 0 || is_loopback(to.items[0]) || has(&own, to.items[0]))
        return err;
    return err_say(error, ERR_USAGE,
                   "Cannot listen at %.80s: it is not an address of this machine, which has %s. "
                   "Nodes must reach one another without NAT; use a VPN if they cannot.",
                   listen, own.count ? print_list(&own, listed) : "none yet");
}

bool address_local(const char *address)
{
    struct address_list to;
    char host[RECORD_ADDR_MAX];
    cell_address_host(address, host);
    return means_loopback(host) ||
           (look_up(host, &to) == 0 && to.count && is_loopback(to.items[0]));
}

bool address_here(const char *address)
{
    struct address_list to, own;
    char host[RECORD_ADDR_MAX];
    cell_address_host(address, host);
    address_own(&own);
    return look_up(host, &to) == 0 && to.count &&
           (is_loopback(to.items[0]) || has(&own, to.items[0]));
}

/* --- another machine's --- */

/* 0, or errno. */
static int try_one(const struct addrinfo *to, uint32_t within_ms)
{
    int number = 0;
    socklen_t len = sizeof number;
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if (connect(fd, to->ai_addr, to->ai_addrlen) != 0) {
        struct pollfd polled = {.fd = fd, .events = POLLOUT};
        number = errno;
        if (number == EINPROGRESS && poll(&polled, 1, (int)within_ms) != 1)
            number = ETIMEDOUT;
        else if (number == EINPROGRESS)
            getsockopt(fd, SOL_SOCKET, SO_ERROR, &number, &len);
    }
    close(fd);
    return number;
}

enum err address_answers(const char *address, uint32_t within_ms, struct store_error *error)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const char *colon = strrchr(address, ':');
    struct addrinfo *found = NULL;
    char host[RECORD_ADDR_MAX];
    int number = EADDRNOTAVAIL;
    cell_address_host(address, host);
    int failed = getaddrinfo(host, colon ? colon + 1 : NULL, &hints, &found);
    if (failed)
        return err_say(error, ERR_UNREACHABLE, "the name '%.80s' is not known (%s)", host,
                       gai_strerror(failed));
    for (const struct addrinfo *at = found; at && number != 0; at = at->ai_next)
        number = try_one(at, within_ms);
    freeaddrinfo(found);
    return number == 0 ? OK : err_say(error, ERR_UNREACHABLE, "%s", strerror(number));
}
