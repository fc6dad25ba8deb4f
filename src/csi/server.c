/* SPDX-License-Identifier: MIT
 *
 * server.c: see server.h. One thread polls all descriptors, so that it can fork workers safely.
 */
#include "csi/server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "csi/listener.h"
#include "csi/tasks.h"
#include "io/os/clock.h"
#include "node/journal.h"

#define LISTENERS 2u
#define TICK_MS   250
#define IDLE_NS   UINT64_C(1000000000) /* a new connection has so long for its first call */

struct peer {
    struct server *server;
    struct grpc *grpc; /* NULL: the slot is free */
    int fd;
    pid_t caller;
    struct bytes unsent; /* while there is any, nothing is read */
    uint64_t heard_ns;
};

struct server {
    const struct driver *driver;
    const struct method *const *tables;
    struct listener listeners[LISTENERS];
    struct peer peers[SERVER_PEERS_MAX];
    struct tasks tasks;
    int signals;
};

static const struct method *find_method(const struct server *server, const char *path)
{
    for (const struct method *const *table = server->tables; *table; table++)
        for (const struct method *method = *table; method->path; method++)
            if (strcmp(method->path, path) == 0)
                return method;
    return NULL;
}

static void called(void *ctx, int32_t stream, const char *path, struct bytes message)
{
    struct peer *peer = ctx;
    const struct method *method = find_method(peer->server, path);
    if (!method) {
        grpc_answer(peer->grpc, stream, GRPC_UNIMPLEMENTED,
                    bytes_from("this process does not serve that method"));
        return;
    }
    struct task *task = zalloc(sizeof *task);
    task->grpc = peer->grpc;
    task->stream = stream;
    task->call.driver = peer->server->driver;
    task->call.caller = peer->caller;
    rpc_begin(&task->call, method, message);
    tasks_submit(&peer->server->tasks, task);
}

/* --- connections --- */

static void peer_close(struct peer *peer)
{
    if (!peer->grpc)
        return;
    tasks_forget(&peer->server->tasks, peer->grpc);
    grpc_free(peer->grpc);
    close(peer->fd);
    *peer = (struct peer){.fd = -1};
}

static void peer_read(struct peer *peer)
{
    uint8_t buf[16384];
    const ssize_t n = recv(peer->fd, buf, sizeof buf, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN)
        return;
    peer->heard_ns = clock_ns(CLOCK_MONOTONIC);
    if (n <= 0 || !grpc_receive(peer->grpc, (struct bytes){buf, (size_t)n}))
        peer_close(peer);
}

static void peer_write(struct peer *peer)
{
    for (;;) {
        if (!peer->unsent.len)
            peer->unsent = grpc_output(peer->grpc);
        if (!peer->unsent.len)
            break;
        const ssize_t n =
            send(peer->fd, peer->unsent.data, peer->unsent.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN)
            peer_close(peer);
        if (n < 0)
            return;
        peer->unsent = (struct bytes){peer->unsent.data + n, peer->unsent.len - (size_t)n};
    }
    if (grpc_is_over(peer->grpc))
        peer_close(peer);
}

/* A free slot, or one that may be taken; NULL: new connections wait in the backlog. */
static struct peer *find_slot(struct server *server)
{
    const uint64_t now = clock_ns(CLOCK_MONOTONIC);
    struct peer *idlest = NULL;
    for (struct peer *peer = server->peers; peer < server->peers + SERVER_PEERS_MAX; peer++) {
        if (!peer->grpc)
            return peer;
        if (now - peer->heard_ns > IDLE_NS && (!idlest || peer->heard_ns < idlest->heard_ns) &&
            !tasks_serve(&server->tasks, peer->grpc))
            idlest = peer;
    }
    return idlest;
}

static void accept_peer(struct server *server, const struct listener *listener)
{
    pid_t caller;
    struct peer *peer = find_slot(server);
    const int fd = peer ? listener_accept(listener, &caller) : -1;
    if (fd < 0)
        return;
    peer_close(peer);
    *peer = (struct peer){.server = server,
                          .grpc = grpc_new(called, peer),
                          .fd = fd,
                          .caller = caller,
                          .heard_ns = clock_ns(CLOCK_MONOTONIC)};
}

/* --- the loop --- */

/* False: it is to end. */
static bool turn(struct server *server)
{
    struct pollfd fds[1 + LISTENERS + SERVER_PEERS_MAX + WORKERS_MAX];
    struct pollfd *listening = fds + 1, *connected = listening + LISTENERS;
    const bool accepts = find_slot(server) != NULL;
    fds[0] = (struct pollfd){.fd = server->signals, .events = POLLIN};
    for (size_t i = 0; i < LISTENERS; i++)
        listening[i] = (struct pollfd){accepts ? server->listeners[i].fd : -1, POLLIN, 0};
    for (size_t i = 0; i < SERVER_PEERS_MAX; i++) {
        const struct peer *peer = &server->peers[i];
        connected[i] = (struct pollfd){peer->fd, peer->unsent.len ? POLLOUT : POLLIN, 0};
    }
    const size_t working = tasks_watch(&server->tasks, connected + SERVER_PEERS_MAX);
    (void)poll(fds, 1 + LISTENERS + SERVER_PEERS_MAX + working, working || !accepts ? TICK_MS : -1);
    if (fds[0].revents && signals_end(server->signals))
        return false;
    for (size_t i = 0; i < SERVER_PEERS_MAX; i++)
        if (connected[i].revents && !server->peers[i].unsent.len)
            peer_read(&server->peers[i]);
    for (size_t i = 0; i < LISTENERS; i++)
        if (listening[i].revents)
            accept_peer(server, &server->listeners[i]);
    /* Reaped first: a worker whose ID is free again has then closed its pipe, and is not killed. */
    while (waitpid(-1, NULL, WNOHANG) > 0)
        ;
    tasks_advance(&server->tasks);
    for (size_t i = 0; i < SERVER_PEERS_MAX; i++)
        if (server->peers[i].grpc)
            peer_write(&server->peers[i]);
    return true;
}

int server_run(const struct driver *driver, const struct method *const *tables)
{
    struct server server = {.driver = driver,
                            .tables = tables,
                            .listeners = {{.fd = -1}, {.fd = -1}},
                            .signals = signals_open()};
    for (size_t i = 0; i < SERVER_PEERS_MAX; i++)
        server.peers[i].fd = -1;
    /* In this order: kubelet calls the endpoint as soon as it sees the registration socket. */
    const bool listens =
        listener_open(&server.listeners[0], driver->endpoint) &&
        (!driver->registration || listener_open(&server.listeners[1], driver->registration));
    if (listens)
        journal("%s serves on %s", DRIVER_NAME, driver->endpoint);
    while (listens && turn(&server))
        ;
    for (size_t i = 0; i < LISTENERS; i++)
        listener_close(&server.listeners[i]);
    for (size_t i = 0; i < SERVER_PEERS_MAX; i++)
        peer_close(&server.peers[i]);
    tasks_end(&server.tasks);
    close(server.signals);
    return listens ? EXIT_DONE : EXIT_FAILED;
}
