/* SPDX-License-Identifier: MIT
 *
 * holder.c: see holder.h.
 */
#include "cli/txn/holder.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/os/process.h"

struct question {
    uint32_t asker, thread;
};

/* The channel ends with the last of the attempt's processes, so the outcome is final then. */
_Noreturn static void serve(struct txn_originals *originals, int channel,
                            const struct mounting_end *end, struct txn_returned *out)
{
    struct question question;
    while (TEMP_FAILURE_RETRY(recv(channel, &question, sizeof question, 0)) == sizeof question) {
        const bool may = txn_originals_hold(originals, question.asker, question.thread, out);
        (void)send(channel, &may, sizeof may, MSG_NOSIGNAL);
    }
    if (end->outcome == TRANSACTION_COMMITTED)
        txn_spares_remove(&originals->spares);
    else
        txn_originals_restore(originals, out);
    _exit(0);
}

bool txn_holder_start(struct txn_holder *holder, const struct mounting_end *end,
                      struct txn_returned *out)
{
    int ends[2];
    sigset_t all, before;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return false;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    holder->pid = fork();
    close(ends[holder->pid != 0]);
    if (holder->pid == 0)
        serve(&holder->originals, ends[1], end, out);
    sigprocmask(SIG_SETMASK, &before, NULL);
    holder->channel = ends[0];
    if (holder->pid < 0)
        close(ends[0]);
    return holder->pid > 0;
}

bool txn_holder_ask(void *ctx, uint32_t thread)
{
    const struct txn_holder *holder = ctx;
    const struct question question = {(uint32_t)getpid(), thread};
    bool may = false;
    return TEMP_FAILURE_RETRY(send(holder->channel, &question, sizeof question, MSG_NOSIGNAL)) >
               0 &&
           TEMP_FAILURE_RETRY(recv(holder->channel, &may, sizeof may, 0)) > 0 && may;
}

void txn_holder_end(struct txn_holder *holder)
{
    if (holder->pid <= 0)
        return;
    close(holder->channel);
    (void)process_wait(holder->pid);
    holder->pid = 0;
}
