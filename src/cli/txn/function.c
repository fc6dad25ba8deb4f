/* SPDX-License-Identifier: MIT
 *
 * function.c: the worker of function.h.
 */
#include "cli/txn/function.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/txn/channel.h"
#include "io/nofollow.h"
#include "io/os/process.h"

_Noreturn static void work(const struct txn_function *function, int channel, bool *has_run)
{
    struct txn_message message;
    struct txn_files files;
    if (txn_receive(channel, &message, &files) != OK || files.count != 1)
        _exit(1);
    *has_run = true;
    message = (struct txn_message){.kind = TXN_ENDED,
                                   .finished = function->run(function->ctx, files.fds[0])};
    txn_files_close(&files);
    _exit(txn_send(channel, &message, NULL) ? 0 : 1);
}

bool txn_worker_start(struct txn_worker *worker, bool *has_run)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return false;
    worker->pid = process_fork_tied(SIGKILL);
    close(ends[worker->pid != 0]);
    if (worker->pid == 0)
        work(worker->function, ends[1], has_run);
    worker->channel = ends[0];
    if (worker->pid < 0)
        close(ends[0]);
    return worker->pid > 0;
}

bool txn_worker_call(const struct txn_worker *worker)
{
    struct txn_message message = {.kind = TXN_ENTER};
    struct txn_files files = {{open_without_links(AT_FDCWD, worker->function->dir)}, 1};
    return files.fds[0] >= 0 && txn_send(worker->channel, &message, &files) &&
           txn_receive(worker->channel, &message, NULL) == OK && message.finished;
}

/* After a rollback it may still work, in a view that is gone. */
void txn_worker_end(struct txn_worker *worker)
{
    if (worker->pid <= 0)
        return;
    kill(worker->pid, SIGKILL);
    (void)process_wait(worker->pid);
    close(worker->channel);
    worker->pid = 0;
}
