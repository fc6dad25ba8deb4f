/* SPDX-License-Identifier: MIT
 *
 * tasks.c: see tasks.h. A worker writes a `struct result` and the answer to a pipe, and exits.
 */
#include "csi/tasks.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "csi/listener.h"
#include "io/os/clock.h"
#include "node/journal.h"

#define SECOND_NS UINT64_C(1000000000)

struct result {
    enum grpc_status status;
    uint32_t length;
};

static void answer(struct task *task)
{
    const struct rpc *call = &task->call;
    const char *method = strrchr(call->method->path, '/') + 1;
    const char *subject = call->lock_count ? call->locks[0].name : "";
    if (call->status != GRPC_OK)
        journal("%s %s: code %d: %s", method, subject, (int)call->status,
                text_string(&call->answer));
    else if (call->lock_count && call->method->is_logged)
        journal("%s %s: done", method, subject);
    if (task->grpc)
        grpc_answer(task->grpc, task->stream, call->status,
                    (struct bytes){(const uint8_t *)call->answer.data, call->answer.len});
    task->grpc = NULL;
}

static void task_free(struct task *task)
{
    if (task->pid)
        close(task->pipe);
    rpc_end(&task->call);
    text_free(&task->received);
    free(task);
}

/* --- admission --- */

static bool locks_are_free(struct rpc *call, const struct rpc *holder)
{
    for (const struct rpc_lock *a = call->locks; a < call->locks + call->lock_count; a++)
        for (const struct rpc_lock *b = holder->locks; b < holder->locks + holder->lock_count; b++)
            if (strcmp(a->name, b->name) == 0 && !(a->shared && b->shared))
                return rpc_fail(call, GRPC_ABORTED, "%s is still under way for %s; try again",
                                strrchr(holder->method->path, '/') + 1, a->name);
    return true;
}

void tasks_submit(struct tasks *tasks, struct task *task)
{
    struct rpc *call = &task->call;
    struct task **end = &tasks->first;
    if (call->status == GRPC_OK && !call->method->admit) {
        call->method->run(call);
    } else if (call->status == GRPC_OK && call->method->admit(call)) {
        while (*end && locks_are_free(call, &(*end)->call))
            end = &(*end)->next;
        if (!*end) {
            *end = task;
            return;
        }
    }
    answer(task);
    task_free(task);
}

void tasks_forget(struct tasks *tasks, const struct grpc *grpc)
{
    for (struct task *task = tasks->first; task; task = task->next)
        if (task->grpc == grpc)
            task->grpc = NULL;
}

bool tasks_serve(const struct tasks *tasks, const struct grpc *grpc)
{
    for (const struct task *task = tasks->first; task; task = task->next)
        if (task->grpc == grpc)
            return true;
    return false;
}

/* --- the worker --- */

_Noreturn static void work(struct rpc *call, int fd)
{
    const bool done = call->method->run(call);
    INVARIANT(done == (call->status == GRPC_OK));
    const struct result result = {call->status, (uint32_t)call->answer.len};
    FILE *pipe = allocated(fdopen(fd, "w"));
    fwrite(&result, sizeof result, 1, pipe);
    fwrite(text_string(&call->answer), 1, result.length, pipe);
    fflush(pipe);
    _exit(EXIT_SUCCESS);
}

static bool start(struct task *task)
{
    int ends[2];
    const uint32_t deadline_s = task->call.method->deadline_s;
    INVARIANT(task->pid == 0);
    if (pipe2(ends, O_CLOEXEC) != 0)
        return rpc_fail(&task->call, GRPC_UNAVAILABLE, "cannot open a pipe: %s", strerror(errno));
    const pid_t pid = worker_fork(ends[1]); /* WK3 */
    const int error = errno;
    if (pid == 0)
        work(&task->call, ends[1]);
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return rpc_fail(&task->call, GRPC_UNAVAILABLE, "cannot fork: %s", strerror(error));
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    task->pid = pid;
    task->pipe = ends[0];
    task->deadline_ns = deadline_s ? clock_ns(CLOCK_MONOTONIC) + deadline_s * SECOND_NS : 0;
    return true;
}

/* --- its end --- */

/* True at the end of the pipe: the worker has ended. */
static bool receive(struct task *task)
{
    char buf[16384];
    ssize_t n;
    while ((n = read(task->pipe, buf, sizeof buf)) > 0)
        text_add_bytes(&task->received, buf, (size_t)n);
    return n == 0;
}

static void take_result(struct task *task)
{
    struct result result = {0};
    const struct text *received = &task->received;
    if (received->len >= sizeof result)
        memcpy(&result, received->data, sizeof result);
    if (received->len != sizeof result + result.length) {
        rpc_fail(&task->call, GRPC_UNAVAILABLE, "the call's process has died; try again");
        return;
    }
    task->call.status = result.status;
    text_add_bytes(&task->call.answer, received->data + sizeof result, result.length);
}

/* The process may be stuck in the kernel, so the answer does not wait for its end. */
static void enforce_deadline(struct task *task)
{
    if (!task->deadline_ns || clock_ns(CLOCK_MONOTONIC) < task->deadline_ns)
        return;
    kill(task->pid, SIGKILL);
    task->deadline_ns = 0;
    rpc_fail(&task->call, GRPC_DEADLINE_EXCEEDED, "the call did not end within %u s",
             task->call.method->deadline_s);
    answer(task);
}

/* True: the task is over. */
static bool advance_running(struct tasks *tasks, struct task *task)
{
    if (!receive(task)) {
        enforce_deadline(task);
        return false;
    }
    INVARIANT(tasks->running > 0);
    tasks->running--;
    if (task->call.status == GRPC_OK) { /* else the deadline has answered */
        take_result(task);
        answer(task);
    }
    return true;
}

static bool advance_waiting(struct tasks *tasks, struct task *task)
{
    if (!task->grpc || !grpc_awaits(task->grpc, task->stream))
        return true;
    if (tasks->running == WORKERS_MAX)
        return false;
    if (start(task)) {
        tasks->running++;
        return false;
    }
    answer(task);
    return true;
}

void tasks_advance(struct tasks *tasks)
{
    for (struct task **link = &tasks->first; *link;) {
        struct task *task = *link;
        if (task->pid ? advance_running(tasks, task) : advance_waiting(tasks, task)) {
            *link = task->next; /* WK1 */
            task_free(task);
        } else {
            link = &task->next;
        }
    }
}

size_t tasks_watch(const struct tasks *tasks, struct pollfd *fds)
{
    size_t count = 0;
    for (const struct task *task = tasks->first; task; task = task->next)
        if (task->pid)
            fds[count++] = (struct pollfd){.fd = task->pipe, .events = POLLIN};
    INVARIANT(count == tasks->running && count <= WORKERS_MAX);
    return count;
}

void tasks_end(struct tasks *tasks)
{
    for (struct task *task = tasks->first, *next; task; task = next) {
        next = task->next;
        task_free(task);
    }
    *tasks = (struct tasks){0};
}
