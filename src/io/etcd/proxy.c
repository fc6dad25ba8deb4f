/* SPDX-License-Identifier: MIT
 *
 * proxy.c: see proxy.h.
 */
#include "io/etcd/proxy.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/base64.h"
#include "io/etcd/json.h"
#include "io/uv/thread.h"

#define ROUTES_MAX  64u
#define TUNNELS_MAX 128u
#define REQUEST_MAX 2048u
#define TIMEOUT_S   5 /* of a connect, a read or a write; etcd connects again */
#define PAUSE_MS    100

struct etcd_proxy {
    int listener;
    char url[96];
    struct text credentials; /* in base64 */
    atomic_uint tunnels;
    pthread_mutex_t lock; /* of the routes */
    struct route {
        char from[RECORD_ADDR_MAX], to[RECORD_ADDR_MAX];
    } routes[ROUTES_MAX];
    uint32_t added; /* a new route replaces the oldest */
};

struct tunnel {
    struct etcd_proxy *proxy;
    int client;
};

/* --- routes --- */

static struct route *route_from(struct etcd_proxy *proxy, const char *from)
{
    for (uint32_t i = 0; i < ROUTES_MAX && i < proxy->added; i++)
        if (strcmp(proxy->routes[i].from, from) == 0)
            return &proxy->routes[i];
    return NULL;
}

void etcd_proxy_route(struct etcd_proxy *proxy, const char *from, const char *to)
{
    pthread_mutex_lock(&proxy->lock);
    struct route *route = route_from(proxy, from);
    if (!route || strcmp(route->from, route->to) != 0) {
        route = route ? route : &proxy->routes[proxy->added++ % ROUTES_MAX];
        snprintf(route->from, sizeof route->from, "%s", from);
        snprintf(route->to, sizeof route->to, "%s", to);
    }
    pthread_mutex_unlock(&proxy->lock);
}

static void follow_route(struct etcd_proxy *proxy, char target[RECORD_ADDR_MAX])
{
    pthread_mutex_lock(&proxy->lock);
    const struct route *route = route_from(proxy, target);
    if (route)
        memcpy(target, route->to, sizeof route->to);
    pthread_mutex_unlock(&proxy->lock);
}

/* --- one tunnel --- */

bool etcd_proxy_parse(const char *request, const char *credentials, char target[RECORD_ADDR_MAX])
{
    static const char method[] = "CONNECT ";
    char header[160];
    snprintf(header, sizeof header, "\r\nProxy-Authorization: Basic %.100s\r\n", credentials);
    if (strncmp(request, method, sizeof method - 1) != 0 || !strstr(request, header))
        return false;
    const char *address = request + sizeof method - 1;
    size_t len = strcspn(address, " \r\n");
    if (len >= RECORD_ADDR_MAX || !memchr(address, ':', len))
        return false;
    memcpy(target, address, len);
    target[len] = '\0';
    return true;
}

static void set_options(int fd)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    const int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

/* The client sends nothing more until it has the answer. */
static bool read_request(const struct tunnel *tunnel, char target[RECORD_ADDR_MAX])
{
    char request[REQUEST_MAX + 1] = "";
    for (size_t used = 0; !strstr(request, "\r\n\r\n");) {
        ssize_t got = read(tunnel->client, request + used, REQUEST_MAX - used);
        if (got <= 0)
            return false;
        used += (size_t)got;
    }
    return etcd_proxy_parse(request, tunnel->proxy->credentials.data, target);
}

/* Overwrites `address`. -1: it is unreachable. */
static int connect_to(char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    char *colon = strrchr(address, ':');
    int fd = -1;
    if (!colon)
        return -1;
    *colon = '\0';
    address[strcspn(address, "]")] = '\0';
    if (getaddrinfo(address + (address[0] == '['), colon + 1, &hints, &found) != 0)
        return -1;
    for (const struct addrinfo *at = found; at && fd < 0; at = at->ai_next) {
        fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
            continue;
        set_options(fd);
        if (connect(fd, at->ai_addr, at->ai_addrlen) != 0) {
            close(fd);
            fd = -1;
        }
    }
    freeaddrinfo(found);
    return fd;
}

static bool send_all(int fd, const char *data, size_t len)
{
    return send(fd, data, len, MSG_NOSIGNAL) == (ssize_t)len;
}

static void relay(int client, int server)
{
    char buffer[16384];
    struct pollfd ends[2] = {{.fd = client, .events = POLLIN}, {.fd = server, .events = POLLIN}};
    while (poll(ends, 2, -1) > 0)
        for (int i = 0; i < 2; i++) {
            if (!ends[i].revents)
                continue;
            ssize_t got = read(ends[i].fd, buffer, sizeof buffer);
            if (got <= 0 || !send_all(ends[1 - i].fd, buffer, (size_t)got))
                return;
        }
}

static void tunnel_end(struct tunnel *tunnel)
{
    INVARIANT(atomic_fetch_sub(&tunnel->proxy->tunnels, 1) > 0);
    close(tunnel->client);
    free(tunnel);
}

static void *run_tunnel(void *ctx)
{
    static const char established[] = "HTTP/1.1 200 OK\r\n\r\n";
    struct tunnel *tunnel = ctx;
    char target[RECORD_ADDR_MAX];
    int server = -1;
    set_options(tunnel->client);
    if (read_request(tunnel, target)) {
        follow_route(tunnel->proxy, target);
        server = connect_to(target);
    }
    if (server >= 0) {
        if (send_all(tunnel->client, established, sizeof established - 1))
            relay(tunnel->client, server);
        close(server);
    }
    tunnel_end(tunnel);
    return NULL;
}

/* --- listening --- */

static bool start_detached(void *(*run)(void *ctx), void *ctx)
{
    pthread_t thread;
    if (!thread_start(&thread, "etcd proxy", run, ctx))
        return false;
    pthread_detach(thread);
    return true;
}

static void *accept_tunnels(void *ctx)
{
    struct etcd_proxy *proxy = ctx;
    for (int fd;
         (fd = accept4(proxy->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0 || errno != EBADF;) {
        if (fd < 0) {
            poll(NULL, 0, PAUSE_MS); /* descriptors may be short */
            continue;
        }
        struct tunnel *tunnel = zalloc(sizeof *tunnel);
        *tunnel = (struct tunnel){proxy, fd};
        if (atomic_fetch_add(&proxy->tunnels, 1) >= TUNNELS_MAX ||
            !start_detached(run_tunnel, tunnel))
            tunnel_end(tunnel);
    }
    return NULL;
}

static bool open_listener(struct etcd_proxy *proxy)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    uint64_t secret[2];
    char login[48];
    proxy->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (proxy->listener < 0 || bind(proxy->listener, (struct sockaddr *)&address, len) != 0 ||
        listen(proxy->listener, TUNNELS_MAX) != 0 ||
        getsockname(proxy->listener, (struct sockaddr *)&address, &len) != 0 ||
        getrandom(secret, sizeof secret, 0) != sizeof secret)
        return false;
    snprintf(login, sizeof login, "etcd:%016" PRIx64 "%016" PRIx64, secret[0], secret[1]);
    base64_add(&proxy->credentials, login, strlen(login));
    snprintf(proxy->url, sizeof proxy->url, "http://%s@127.0.0.1:%u", login,
             (unsigned)ntohs(address.sin_port));
    return true;
}

struct etcd_proxy *etcd_proxy_start(void)
{
    struct etcd_proxy *proxy = zalloc(sizeof *proxy);
    pthread_mutex_init(&proxy->lock, NULL);
    if (open_listener(proxy) && start_detached(accept_tunnels, proxy))
        return proxy;
    if (proxy->listener >= 0)
        close(proxy->listener);
    text_free(&proxy->credentials);
    free(proxy);
    return NULL;
}

const char *etcd_proxy_url(const struct etcd_proxy *proxy)
{
    return proxy->url;
}
