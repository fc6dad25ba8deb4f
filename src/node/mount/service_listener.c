/* SPDX-License-Identifier: MIT
 *
 * service_listener.c: see service_listener.h.
 */
#include "node/mount/service_listener.h"

#include <bsd/sys/queue.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define SERVICES_MOST 256u
#define OF_ONE_USER   32u

struct service {
    uv_process_t process;
    LIST_ENTRY(service) link;
    uid_t user;
};

struct service_listener {
    uv_poll_t poll;
    int fd;
    const char *title, *home;
    struct sockaddr_un address;
    LIST_HEAD(, service) services;
};

static void free_service(uv_handle_t *handle)
{
    free(handle->data);
}

static void forget(struct service *service)
{
    LIST_REMOVE(service, link);
    uv_close((uv_handle_t *)&service->process, free_service);
}

static void on_exit_of(uv_process_t *process, int64_t status, int signal)
{
    (void)status;
    (void)signal;
    forget(process->data);
}

static bool has_room(const struct service_listener *listener, uid_t user)
{
    const struct service *service;
    uint32_t all = 0, own = 0;
    LIST_FOREACH(service, &listener->services, link)
    {
        all++;
        own += service->user == user;
    }
    return all < SERVICES_MOST && own < OF_ONE_USER;
}

static void start_service(struct service_listener *listener, int channel, uid_t user)
{
    char *words[] = {(char *)(uintptr_t)listener->title, (char *)(uintptr_t)listener->home, NULL};
    uv_stdio_container_t input = {.flags = UV_INHERIT_FD, .data.fd = channel};
    const uv_process_options_t options = {.exit_cb = on_exit_of,
                                          .file = "/proc/self/exe",
                                          .args = words,
                                          .cwd = "/",
                                          .flags = UV_PROCESS_DETACHED,
                                          .stdio_count = 1,
                                          .stdio = &input};
    struct service *service = zalloc(sizeof *service);
    service->user = user;
    LIST_INSERT_HEAD(&listener->services, service, link);
    const int failure = uv_spawn(listener->poll.loop, &service->process, &options);
    service->process.data = service;
    if (failure)
        forget(service);
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct service_listener *listener = poll->data;
    struct ucred peer;
    socklen_t size = sizeof peer;
    (void)status;
    (void)events;
    const int channel = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
    if (channel < 0)
        return;
    if (getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
        has_room(listener, peer.uid))
        start_service(listener, channel, peer.uid);
    close(channel);
}

struct service_listener *service_listener_open(uv_loop_t *loop, const char *title, const char *home)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t size = sizeof address;
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return NULL;
    /* Linux chooses a free name, so no user can take it beforehand. */
    if (bind(fd, (struct sockaddr *)&address, sizeof address.sun_family) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) != 0 || listen(fd, SOMAXCONN) != 0) {
        close(fd);
        return NULL;
    }
    struct service_listener *listener = zalloc(sizeof *listener);
    *listener =
        (struct service_listener){.fd = fd, .title = title, .home = home, .address = address};
    int failure = uv_poll_init(loop, &listener->poll, fd);
    listener->poll.data = listener;
    if (!failure)
        failure = uv_poll_start(&listener->poll, UV_READABLE, on_connection);
    INVARIANT(!failure);
    return listener;
}

const char *service_listener_name(const struct service_listener *listener)
{
    return listener->address.sun_path + 1;
}

static void free_listener(uv_handle_t *handle)
{
    struct service_listener *listener = handle->data;
    close(listener->fd);
    free(listener);
}

void service_listener_close(struct service_listener *listener)
{
    if (!listener)
        return;
    while (!LIST_EMPTY(&listener->services))
        forget(LIST_FIRST(&listener->services));
    uv_close((uv_handle_t *)&listener->poll, free_listener);
}
