/* SPDX-License-Identifier: MIT
 *
 * http.c: see http.h.
 *
 * A request that is not answered at once is suspended: libmicrohttpd forgets its connection until
 * the answer resumes it. `lock` decides who comes first, the end of `request` or the answer.
 */
#include "io/http/http.h"

#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/http/certificate.h"
#include "io/os/clock.h"
#include "io/whole_file.h"

#define BACKLOG   64
#define STACK_MAX (256u * 1024)

/* TLS 1.3 only, as between the nodes. */
#define PRIORITIES "SECURE128:-VERS-ALL:+VERS-TLS1.3"

struct peer {
    LIST_ENTRY(peer) link;
    int fd;
    uint64_t since_ms; /* its last answer was given, or it came; 0: it waits for one */
};

struct httpd_server {
    struct httpd_options options;
    struct MHD_Daemon *daemon;
    char address[HTTP_ADDRESS_MAX + 16], host[HTTP_ADDRESS_MAX];
    char *certificate, fingerprint[FINGERPRINT_MAX];
    bool local;
    pthread_mutex_t lock;
    LIST_HEAD(, peer) peers;
};

struct httpd_request {
    struct httpd_server *server;
    struct MHD_Connection *connection;
    struct peer *peer;
    const char *path;
    bool head, begun, suspended;
    struct MHD_Response *response; /* once it is answered */
    unsigned status;
};

/* --- requests --- */

const char *httpd_path(const struct httpd_request *request)
{
    return request->path;
}

const char *httpd_header(const struct httpd_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
}

bool httpd_is_glance(const struct httpd_request *request)
{
    const char *purpose = httpd_header(request, "Sec-Purpose");
    return request->head || (purpose && strstr(purpose, "prefetch"));
}

static struct MHD_Response *response_of(const struct httpd_answer *answer)
{
    static const char *const always[][2] = {
        {"Content-Security-Policy",
         "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; "
         "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
        {"Cache-Control", "no-store"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"Referrer-Policy", "no-referrer"},
        {"X-Content-Type-Options", "nosniff"}};
    struct MHD_Response *response = allocated(MHD_create_response_from_buffer(
        answer->len, (void *)(uintptr_t)answer->body, MHD_RESPMEM_MUST_COPY));
    for (size_t i = 0; i < sizeof always / sizeof *always; i++)
        MHD_add_response_header(response, always[i][0], always[i][1]);
    MHD_add_response_header(response, "Content-Type", answer->type);
    return response;
}

void httpd_answer(struct httpd_request *request, const struct httpd_answer *answer)
{
    struct httpd_server *server = request->server;
    struct MHD_Response *response = response_of(answer);
    pthread_mutex_lock(&server->lock);
    INVARIANT(!request->response); /* HT1 */
    request->status = answer->status;
    request->response = response;
    if (request->suspended)
        MHD_resume_connection(request->connection);
    pthread_mutex_unlock(&server->lock);
}

static enum MHD_Result send_answer(struct httpd_request *request)
{
    pthread_mutex_lock(&request->server->lock);
    if (request->peer)
        request->peer->since_ms = monotonic_ms();
    pthread_mutex_unlock(&request->server->lock);
    return MHD_queue_response(request->connection, request->status, request->response);
}

static enum MHD_Result refuse(struct MHD_Connection *connection, unsigned status, const char *why)
{
    struct httpd_answer answer = {
        .status = status, .type = "text/plain; charset=utf-8", .body = why, .len = strlen(why)};
    struct MHD_Response *response = response_of(&answer);
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static bool has_body(struct MHD_Connection *connection)
{
    const char *length = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");
    return (length && strcmp(length, "0") != 0) ||
           MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Transfer-Encoding");
}

static struct httpd_request *new_request(struct httpd_server *server,
                                         struct MHD_Connection *connection, const char *path,
                                         const char *method)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct httpd_request *request = zalloc(sizeof *request);
    request->server = server;
    request->connection = connection;
    request->path = path;
    request->head = strcmp(method, "HEAD") == 0;
    request->peer = info ? info->socket_context : NULL;
    return request;
}

static enum MHD_Result begin(struct httpd_request *request)
{
    struct httpd_server *server = request->server;
    request->begun = true;
    pthread_mutex_lock(&server->lock);
    if (request->peer)
        request->peer->since_ms = 0;
    pthread_mutex_unlock(&server->lock);
    server->options.request(server->options.ctx, request);
    pthread_mutex_lock(&server->lock);
    bool waits = request->suspended = !request->response;
    if (waits)
        MHD_suspend_connection(request->connection);
    pthread_mutex_unlock(&server->lock);
    return waits ? MHD_YES : send_answer(request);
}

/* Called when the head of a request has come; when all has, and only then a connection can be used
 * again after an answer; and when it was resumed. */
static enum MHD_Result on_request(void *ctx, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *body,
                                  size_t *body_len,
                                  void **kept) /* lint: parameters-ok libmicrohttpd's */
{
    struct httpd_request *request = *kept;
    (void)version;
    (void)body;
    if (request && request->response)
        return send_answer(request);
    if (request)
        return request->begun ? MHD_YES : begin(request);
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return refuse(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "Only GET is supported.\n");
    if (*body_len || has_body(connection))
        return refuse(connection, MHD_HTTP_CONTENT_TOO_LARGE, "A request must not have a body.\n");
    *kept = new_request(ctx, connection, path, method);
    return MHD_YES;
}

static void on_completed(void *ctx, struct MHD_Connection *connection, void **kept,
                         enum MHD_RequestTerminationCode how)
{
    struct httpd_request *request = *kept;
    (void)ctx;
    (void)connection;
    (void)how;
    if (request && request->response)
        MHD_destroy_response(request->response);
    free(request);
    *kept = NULL;
}

/* --- connections --- */

static void on_connection(void *ctx, struct MHD_Connection *connection, void **kept,
                          enum MHD_ConnectionNotificationCode what)
{
    struct httpd_server *server = ctx;
    struct peer *peer = *kept;
    pthread_mutex_lock(&server->lock);
    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
        const union MHD_ConnectionInfo *info =
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
        peer = zalloc(sizeof *peer);
        peer->fd = info ? info->connect_fd : -1;
        peer->since_ms = monotonic_ms();
        LIST_INSERT_HEAD(&server->peers, peer, link);
        *kept = peer;
    } else if (peer) {
        LIST_REMOVE(peer, link);
        free(peer);
        *kept = NULL;
    }
    pthread_mutex_unlock(&server->lock);
}

void httpd_tick(struct httpd_server *server)
{
    uint64_t now = monotonic_ms();
    uint32_t most = server->options.patience_ms ? server->options.patience_ms : HTTP_MS;
    pthread_mutex_lock(&server->lock);
    for (struct peer *peer = LIST_FIRST(&server->peers); peer; peer = LIST_NEXT(peer, link))
        if (peer->since_ms && peer->fd >= 0 && now - peer->since_ms > most)
            shutdown(peer->fd, SHUT_RDWR);
    pthread_mutex_unlock(&server->lock);
}

/* --- the server --- */

/* "[::1]:80" and "localhost:80" in two parts. */
static bool split(const char *listen, char host[HTTP_ADDRESS_MAX], const char **port)
{
    const char *colon = strrchr(listen, ':');
    size_t len = colon ? (size_t)(colon - listen) : 0;
    if (!colon || len == 0 || len >= HTTP_ADDRESS_MAX || strspn(colon + 1, "0123456789") == 0 ||
        strlen(colon + 1) > 5 || strtoul(colon + 1, NULL, 10) > UINT16_MAX)
        return false;
    bool bracketed = listen[0] == '[' && listen[len - 1] == ']';
    if (!bracketed && memchr(listen, ':', len))
        return false;
    snprintf(host, HTTP_ADDRESS_MAX, "%.*s", (int)(bracketed ? len - 2 : len),
             listen + (bracketed ? 1 : 0));
    *port = colon + 1;
    return true;
}

static bool is_loopback(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == 127;
    return address->sa_family == AF_INET6 &&
           IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

static bool is_any(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET)
        return ((const struct sockaddr_in *)address)->sin_addr.s_addr == INADDR_ANY;
    return address->sa_family == AF_INET6 &&
           IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

static unsigned port_of(const struct sockaddr_storage *address)
{
    return ntohs(address->ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)address)->sin6_port
                                                : ((const struct sockaddr_in *)address)->sin_port);
}

static int bound(const struct addrinfo *info)
{
    int on = 1, fd = socket(info->ai_family, info->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, info->ai_addr, info->ai_addrlen) == 0 && listen(fd, BACKLOG) == 0)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

static enum err cannot_listen(const char *listen, struct store_error *error)
{
    if (errno == EADDRINUSE)
        return err_say(error, ERR_BUSY, "Another program uses the address %.200s.", listen);
    return err_say(error, ERR_IO, "Cannot listen at %.200s: %s.", listen, strerror(errno));
}

static enum err listen_at(struct httpd_server *server, int *fd, struct store_error *error)
{
    const char *listen = server->options.listen, *port;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *info;
    struct sockaddr_storage at;
    socklen_t len = sizeof at;
    if (!split(listen, server->host, &port) || getaddrinfo(server->host, port, &hints, &info) != 0)
        return err_say(error, ERR_USAGE,
                       "'%.200s' is not a valid address; write HOST:PORT, as in 10.0.0.1:4780.",
                       listen);
    bool any = is_any(info->ai_addr);
    server->local = is_loopback(info->ai_addr);
    *fd = any ? -1 : bound(info);
    freeaddrinfo(info);
    if (any)
        return err_say(
            error, ERR_USAGE,
            "Browsers cannot connect to %.200s; name the address at which they reach this machine.",
            listen);
    if (*fd < 0 || getsockname(*fd, (struct sockaddr *)&at, &len) != 0)
        return cannot_listen(listen, error);
    snprintf(server->address, sizeof server->address,
             strchr(server->host, ':') ? "[%s]:%u" : "%s:%u", server->host, port_of(&at));
    return OK;
}

/* The socket is the daemon's then. */
static enum err start(struct httpd_server *server, int *fd, struct store_error *error)
{
    unsigned flags = MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME;
    struct MHD_OptionItem tls[] = {{MHD_OPTION_HTTPS_MEM_KEY, 0, server->certificate},
                                   {MHD_OPTION_HTTPS_MEM_CERT, 0, server->certificate},
                                   {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)(uintptr_t)PRIORITIES},
                                   {MHD_OPTION_END, 0, NULL}};
    struct MHD_OptionItem none[] = {{MHD_OPTION_END, 0, NULL}};
    server->daemon = MHD_start_daemon(
        flags | (server->certificate ? MHD_USE_TLS : 0), 0, NULL, NULL, on_request, server,
        MHD_OPTION_LISTEN_SOCKET, *fd, MHD_OPTION_CONNECTION_LIMIT, HTTP_PEERS,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HTTP_HEAD_MAX, MHD_OPTION_THREAD_STACK_SIZE,
        (size_t)STACK_MAX, MHD_OPTION_NOTIFY_CONNECTION, on_connection, server,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, server, MHD_OPTION_ARRAY,
        server->certificate ? tls : none, MHD_OPTION_END);
    if (server->daemon) {
        *fd = -1;
        return OK;
    }
    if (server->options.certificate)
        return err_say(error, ERR_CERTIFICATE,
                       "%.250s has no certificate with its key, both as PEM, that HTTPS could use.",
                       server->options.certificate);
    return err_say(error, ERR_IO, "The HTTP server does not start.");
}

static enum err read_certificate(struct httpd_server *server, struct store_error *error)
{
    const char *path = server->options.certificate;
    bool own = !path && !server->local && server->options.own;
    if (!path && server->local)
        return OK;
    if (!path && !own)
        return err_say(error, ERR_CERTIFICATE, "Without HTTPS, others could eavesdrop at %.200s.",
                       server->address);
    enum err err = own ? certificate_keep(server->options.own, server->host, error) : OK;
    path = own ? server->options.own : path;
    if (err == OK && !(server->certificate = whole_file_read(path, NULL)))
        err = err_say(error, ERR_CERTIFICATE, "Cannot read the certificate %.250s: %s.", path,
                      strerror(errno));
    if (err == OK && own)
        certificate_fingerprint(server->certificate, server->fingerprint);
    return err;
}

enum err httpd_open(const struct httpd_options *options, struct httpd_server **out,
                    struct store_error *error)
{
    struct httpd_server *server = zalloc(sizeof *server);
    int fd = -1;
    server->options = *options;
    pthread_mutex_init(&server->lock, NULL);
    LIST_INIT(&server->peers);
    enum err err = listen_at(server, &fd, error);
    if (err == OK)
        err = read_certificate(server, error);
    if (err == OK)
        err = start(server, &fd, error);
    if (fd >= 0)
        close(fd);
    if (err == OK)
        *out = server;
    else
        httpd_close(server);
    return err;
}

const char *httpd_address(const struct httpd_server *server)
{
    return server->address;
}

const char *httpd_scheme(const struct httpd_server *server)
{
    return server->certificate ? "https" : "http";
}

const char *httpd_fingerprint(const struct httpd_server *server)
{
    return server->fingerprint;
}

void httpd_close(struct httpd_server *server)
{
    if (server->daemon)
        MHD_stop_daemon(server->daemon);
    if (server->certificate)
        explicit_bzero(server->certificate, strlen(server->certificate));
    free(server->certificate);
    pthread_mutex_destroy(&server->lock);
    free(server);
}
