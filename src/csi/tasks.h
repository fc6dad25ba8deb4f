/* SPDX-License-Identifier: MIT
 *
 * tasks.h: runs each admitted call in a process of its own, so that a call that blocks or
 * crashes affects no other.
 *
 * Invariants
 *   WK1  A call holds its locks from its admission until its process has ended.
 *   WK2  A running call goes on when its client gives up. The client's next attempt is ABORTED or
 *        finds the work done, so work may take longer than any client's timeout.
 *   WK3  No worker outlives the server, so the next server's locks hold for all work.
 */
#ifndef PACTFS_CSI_TASKS_H
#define PACTFS_CSI_TASKS_H

#include <poll.h>

#include "csi/rpc.h"

#define WORKERS_MAX 64u /* further calls wait */

struct task {
    struct rpc call;
    struct grpc *grpc; /* NULL: the connection has ended */
    int32_t stream;
    /* private */
    struct task *next;
    pid_t pid; /* 0: it waits */
    int pipe;
    uint64_t deadline_ns;
    struct text received;
};

/* Zero it to begin. */
struct tasks {
    struct task *first; /* in the order of arrival */
    unsigned running;
};

/* Takes over a task from malloc, and answers it now or later. Unless its call has failed already,
 * it is admitted and run. */
void tasks_submit(struct tasks *tasks, struct task *task);
/* Before the connection is freed. */
void tasks_forget(struct tasks *tasks, const struct grpc *grpc);
bool tasks_serve(const struct tasks *tasks, const struct grpc *grpc);

/* Fills at most WORKERS_MAX entries, and returns their number. */
size_t tasks_watch(const struct tasks *tasks, struct pollfd *fds);
/* Collects answers, enforces deadlines and starts waiting calls. Call it at least once a second
 * while any runs. */
void tasks_advance(struct tasks *tasks);
/* Before the server exits, which ends the workers. */
void tasks_end(struct tasks *tasks);

#endif
