/* SPDX-License-Identifier: MIT
 *
 * dns.c: see dns.h. One question for the records, then one for each host, all under way at once.
 */
#include "io/dns/dns.h"

#include <ares.h>
#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "core/base/assert.h"
#include "io/os/clock.h"

#define AGAIN_MS 400 /* for a name server's first chance; twice as long each time after that */
#define TRIES    3
#define DOMAINS  3  /* that are searched */
#define SOCKETS  16 /* two for each name server */

struct finding {
    const struct dns_question *question;
    ares_channel channel;
    struct pollfd sockets[SOCKETS]; /* that c-ares waits for */
    nfds_t socket_count;
    struct srv records[DNS_RECORDS];
    int count;
    uint32_t under_way;
    enum err err;
    char why[120];
};

struct host {
    struct finding *finding;
    const struct srv *record;
};

/* --- hosts --- */

static void tell(const struct host *host, const struct ares_addrinfo_node *node)
{
    const struct dns_question *question = host->finding->question;
    char text[INET6_ADDRSTRLEN], address[RECORD_ADDR_MAX];
    const struct sockaddr_in *four = (const struct sockaddr_in *)node->ai_addr;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)node->ai_addr;
    bool is_six = node->ai_family == AF_INET6;
    if (!inet_ntop(node->ai_family, is_six ? (const void *)&six->sin6_addr : &four->sin_addr, text,
                   sizeof text))
        return;
    snprintf(address, sizeof address, is_six ? "[%s]:%u" : "%s:%u", text, host->record->port);
    uint32_t ttl = node->ai_ttl < 0 ? 0 : (uint32_t)node->ai_ttl;
    if (ttl > host->record->ttl)
        ttl = host->record->ttl;
    if (dns_address_sound(address))
        question->found(question->ctx, address, ttl);
}

static void host_found(void *ctx, int status, int timeouts, struct ares_addrinfo *result)
{
    struct host *host = ctx;
    (void)timeouts;
    host->finding->under_way--;
    for (const struct ares_addrinfo_node *node = status == ARES_SUCCESS ? result->nodes : NULL;
         node; node = node->ai_next)
        tell(host, node);
    if (result)
        ares_freeaddrinfo(result);
    free(host);
}

static void look_up(struct finding *finding, const struct srv *record)
{
    const struct ares_addrinfo_hints hints = {.ai_family = AF_UNSPEC, .ai_flags = ARES_AI_NOSORT};
    struct host *host = allocated(malloc(sizeof *host));
    *host = (struct host){finding, record};
    finding->under_way++;
    ares_getaddrinfo(finding->channel, record->host, NULL, &hints, host_found, host);
}

/* --- the records --- */

static void fail(struct finding *finding, int status)
{
    bool none = status == ARES_ENOTFOUND || status == ARES_ENODATA || status == ARES_SUCCESS;
    finding->err = none                          ? ERR_NOENT
                   : status == ARES_ETIMEOUT     ? ERR_TIMEOUT
                   : status == ARES_ECONNREFUSED ? ERR_UNREACHABLE
                                                 : ERR_IO;
    snprintf(finding->why, sizeof finding->why, "%s",
             none ? "there are no such records" : ares_strerror(status));
}

static void records_found(void *ctx, int status, int timeouts, unsigned char *answer, int len)
{
    struct finding *finding = ctx;
    uint64_t seed = 0;
    (void)timeouts;
    finding->under_way--;
    if (finding->count > 0)
        return; /* another domain has them */
    if (status == ARES_SUCCESS)
        finding->count = dns_read_srv((struct bytes){answer, (size_t)len}, finding->records);
    if (status == ARES_SUCCESS && finding->count < 0)
        status = ARES_EBADRESP;
    if (finding->count <= 0) {
        finding->count = 0;
        fail(finding, status);
        return;
    }
    finding->err = OK;
    (void)!getrandom(&seed, sizeof seed, GRND_NONBLOCK);
    srv_order(finding->records, (uint32_t)finding->count, seed);
    for (int i = 0; i < finding->count && i < (int)DNS_SERVERS; i++)
        look_up(finding, &finding->records[i]);
}

#if ARES_VERSION >= 0x011c00 /* 1.28 deprecates ares_query, and hands over parsed answers */
static void parsed_found(void *ctx, ares_status_t status, size_t timeouts,
                         const ares_dns_record_t *parsed)
{
    unsigned char *answer = NULL;
    size_t len = 0;
    if (status == ARES_SUCCESS)
        status = ares_dns_write(parsed, &answer, &len);
    records_found(ctx, (int)status, (int)timeouts, answer, (int)len);
    ares_free_string(answer);
}

static void ask(struct finding *finding, const char *name)
{
    finding->under_way++;
    ares_query_dnsrec(finding->channel, name, ARES_CLASS_IN, ARES_REC_TYPE_SRV, parsed_found,
                      finding, NULL);
}
#else
static void ask(struct finding *finding, const char *name)
{
    finding->under_way++;
    ares_query(finding->channel, name, ns_c_in, ns_t_srv, records_found, finding);
}
#endif

/* In each domain that this machine searches for short names. The C library knows them; later
 * versions of c-ares tell only the domains that their caller has set. */
static void ask_domains(struct finding *finding)
{
    struct __res_state resolver = {0};
    char name[2 * SRV_HOST_MAX];
    fail(finding, ARES_ENOTFOUND); /* unless somebody is found */
    snprintf(finding->why, sizeof finding->why, "not asked: this machine searches no domain");
    if (res_ninit(&resolver) != 0)
        return;
    for (int i = 0; i < DOMAINS && resolver.dnsrch[i]; i++) {
        snprintf(name, sizeof name, "%.255s.%.250s", finding->question->name, resolver.dnsrch[i]);
        ask(finding, name);
    }
    res_nclose(&resolver);
}

/* --- its loop --- */

/* A socket beyond SOCKETS is not watched: its question times out, and goes to the next server. */
static void socket_changed(void *ctx, ares_socket_t fd, int readable, int writable)
{
    struct finding *finding = ctx;
    for (nfds_t i = 0; i < finding->socket_count; i++)
        if (finding->sockets[i].fd == fd)
            finding->sockets[i] = finding->sockets[--finding->socket_count];
    short events = (short)((readable ? POLLIN : 0) | (writable ? POLLOUT : 0));
    if (events && finding->socket_count < SOCKETS)
        finding->sockets[finding->socket_count++] = (struct pollfd){.fd = fd, .events = events};
}

/* False: it was stopped, or has no more time. */
static bool wait_for_one(struct finding *finding, uint64_t end_ms)
{
    struct pollfd polled[SOCKETS + 1];
    struct timeval most = {.tv_sec = 1}, next;
    uint64_t now = monotonic_ms();
    if (now >= end_ms)
        return false;
    nfds_t count = finding->socket_count;
    memcpy(polled, finding->sockets, count * sizeof *polled);
    polled[count] = (struct pollfd){.fd = finding->question->stop, .events = POLLIN};
    ares_timeout(finding->channel, &most, &next);
    uint64_t wait = (uint64_t)next.tv_sec * 1000 + (uint64_t)next.tv_usec / 1000 + 1;
    if (wait > end_ms - now)
        wait = end_ms - now;
    if (poll(polled, count + 1, (int)wait) < 0)
        return true; /* interrupted: as if nothing had happened */
    if (polled[count].revents)
        return false;
    for (nfds_t i = 0; i < count; i++)
        if (polled[i].revents)
            ares_process_fd(finding->channel,
                            polled[i].revents & ~POLLOUT ? polled[i].fd : ARES_SOCKET_BAD,
                            polled[i].revents & POLLOUT ? polled[i].fd : ARES_SOCKET_BAD);
    ares_process_fd(finding->channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD); /* who waited too long */
    return true;
}

static void begin(void)
{
    ares_library_init(ARES_LIB_INIT_ALL);
}

enum err dns_find(const struct dns_question *question, struct store_error *error)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    uint64_t end_ms = monotonic_ms() + question->within_ms;
    pthread_once(&once, begin);
    struct finding *finding = zalloc(sizeof *finding);
    finding->question = question;
    struct ares_options options = {.timeout = AGAIN_MS,
                                   .tries = TRIES,
                                   .sock_state_cb = socket_changed,
                                   .sock_state_cb_data = finding};
    int status = ares_init_options(&finding->channel, &options,
                                   ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB);
    if (status != ARES_SUCCESS) {
        free(finding);
        return err_say(error, ERR_IO, "DNS cannot be asked: %s", ares_strerror(status));
    }
    if (question->partial)
        ask_domains(finding);
    else
        ask(finding, question->name);
    while (finding->under_way && wait_for_one(finding, end_ms))
        ;
    bool silent = finding->under_way && finding->count == 0;
    ares_destroy(finding->channel); /* what is under way ends, and is told */
    enum err err = silent ? ERR_TIMEOUT : finding->err;
    if (err != OK)
        err_say(error, err, "%s", silent ? "no name server answers" : finding->why);
    free(finding);
    return err;
}
