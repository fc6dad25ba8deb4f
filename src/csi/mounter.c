/* SPDX-License-Identifier: MIT
 *
 * mounter.c: see mounter.h.
 */
#include "csi/mounter.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/wait.h"
#include "core/base/assert.h"
#include "csi/capability.h"
#include "csi/container.h"
#include "csi/listener.h"
#include "io/os/clock.h"
#include "node/journal.h"

#define WORKERS_MOST 64u
#define REQUEST_MS   10000
#define STAGE_MS     90000
#define CONNECT_MS   5000u /* for a service that is being restarted */
#define TICK_MS      1000
#define ADOPT_NS     UINT64_C(30000000000) /* a mount can refuse for a while */

json_t *mounter_refuse_stranger(void)
{
    return refusal_new(ERR_NOTSUP,
                       "the caller is outside this process's PID namespace, so mounts could not "
                       "tell programs apart. Set hostPID: true for the node plugin and the mount "
                       "service");
}

/* --- the node plugin's side --- */

json_t *mounter_stage(const struct driver *driver, const struct staging *staging)
{
    struct client client = {.fd = -1};
    struct wait wait = {.interval_ms = 100, .deadline_ms = CONNECT_MS};
    if (!driver->mounter)
        return staging_mount(staging);
    while (client.fd < 0 && wait_next(&wait))
        client.fd = listener_connect(driver->mounter);
    json_t *answer = NULL;
    if (client.fd >= 0 && client_send(&client, json_pack("{s:s, s:s, s:s, s:s}", "request", "stage",
                                                         "id", staging->handle->text, "dir",
                                                         staging->dir, "flags", staging->flags)))
        answer = client_read(&client, STAGE_MS);
    client_close(&client);
    return answer
               ? answer
               : refusal_new(ERR_UNREACHABLE,
                             "the mount service does not answer on %s; check its pod on this node",
                             driver->mounter);
}

/* --- the service --- */

static json_t *obey(const struct driver *driver, const json_t *request)
{
    struct handle handle;
    struct store_error error = {""};
    const struct staging staging = {.home = driver->home,
                                    .handle = &handle,
                                    .dir = answer_text(request, "dir"),
                                    .flags = answer_text(request, "flags")};
    if (strcmp(answer_text(request, "request"), "stage") != 0 || staging.dir[0] != '/' ||
        !handle_parse(answer_text(request, "id"), &handle) ||
        strlen(staging.flags) >= CAPABILITY_FLAGS_MAX)
        return refusal_new(ERR_NOTSUP, "the mount service does not understand the request; run the "
                                       "same release as the node plugin");
    if (driver->cgroups && container_leave_cgroups(driver->cgroups, &error) != OK)
        return refusal_new(ERR_NOTSUP, "%s", error.text);
    return staging_mount(&staging);
}

_Noreturn static void serve(const struct driver *driver, int fd, pid_t caller)
{
    struct client client = {.fd = fd};
    json_t *request = client_read(&client, REQUEST_MS);
    if (!request)
        _exit(EXIT_SUCCESS);
    if (strcmp(answer_text(request, "request"), "probe") == 0) {
        client_send(&client, json_pack("{s:b}", "ok", 1));
        _exit(EXIT_SUCCESS);
    }
    json_t *answer = caller ? obey(driver, request) : mounter_refuse_stranger();
    journal("stage %s at %s: %s", answer_text(request, "id"), answer_text(request, "dir"),
            answer_ok(answer) ? "done" : answer_text(answer, "error"));
    client_send(&client, answer);
    _exit(EXIT_SUCCESS);
}

struct mounter {
    const struct driver *driver;
    struct listener listener;
    pid_t workers[WORKERS_MOST], adopter; /* 0: none */
    uint64_t adopt_ns;
};

static pid_t *find_worker(struct mounter *mounter, pid_t pid)
{
    for (size_t i = 0; i < WORKERS_MOST; i++)
        if (mounter->workers[i] == pid)
            return &mounter->workers[i];
    return NULL;
}

static void accept_request(struct mounter *mounter, pid_t *slot)
{
    pid_t caller;
    const int fd = listener_accept(&mounter->listener, &caller);
    INVARIANT(*slot == 0);
    if (fd < 0)
        return;
    const pid_t pid = worker_fork(fd);
    if (pid == 0)
        serve(mounter->driver, fd, caller);
    *slot = pid > 0 ? pid : 0;
    close(fd);
}

static void reap(struct mounter *mounter)
{
    for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG)) > 0;) {
        pid_t *slot = pid == mounter->adopter ? &mounter->adopter : find_worker(mounter, pid);
        if (slot)
            *slot = 0;
    }
}

static void adopt(struct mounter *mounter)
{
    const uint64_t now = clock_ns(CLOCK_MONOTONIC);
    if (mounter->adopter || now < mounter->adopt_ns)
        return;
    const pid_t pid = worker_fork(-1);
    if (pid == 0) {
        container_adopt_mounts(mounter->driver->home, getppid());
        _exit(EXIT_SUCCESS);
    }
    mounter->adopter = pid > 0 ? pid : 0;
    mounter->adopt_ns = now + ADOPT_NS;
}

int mounter_run(const struct driver *driver)
{
    struct mounter mounter = {.driver = driver};
    struct store_error error = {""};
    if (driver->cgroups && container_check_cgroups(driver->cgroups, &error) != OK)
        return complain("%s", error.text);
    if (!listener_open(&mounter.listener, driver->endpoint))
        return EXIT_FAILED;
    const int signals = signals_open();
    journal("the mount service serves on %s", driver->endpoint);
    while (!signals_end(signals)) {
        reap(&mounter);
        adopt(&mounter);
        pid_t *slot = find_worker(&mounter, 0);
        struct pollfd fds[] = {{signals, POLLIN, 0}, {slot ? mounter.listener.fd : -1, POLLIN, 0}};
        if (poll(fds, 2, TICK_MS) > 0 && slot && fds[1].revents)
            accept_request(&mounter, slot);
    }
    listener_close(&mounter.listener);
    close(signals);
    return EXIT_DONE;
}
