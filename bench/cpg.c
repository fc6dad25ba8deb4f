/* SPDX-License-Identifier: MIT
 *
 * cpg.c: the same as cast.c with corosync's closed process groups; bench/multicast.py builds and
 * runs it, where libcpg-dev is installed.
 *
 *   cpg_bench NODE SIZE OUTSTANDING COUNT
 *
 * CPG orders messages, and does not say who has them. So each member answers each message with one
 * of its own, and node 2 counts a message when it has the answers of all three.
 */
#include <corosync/cpg.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>

#include "answers.h"

struct head {
    uint32_t node, answers; /* answers: it is one, to this message */
    uint64_t number;
};

static struct {
    cpg_handle_t cpg;
    struct answers run;
    struct head *owed; /* answers that could not be sent yet */
    uint64_t owed_first, owed_end;
    uint8_t data[SIZE];
} me;

static int send_one(const struct head *head, size_t size)
{
    struct iovec pieces[] = {{(void *)(uintptr_t)head, sizeof *head}, {me.data, size}};
    return cpg_mcast_joined(me.cpg, CPG_TYPE_AGREED, pieces, size ? 2 : 1) == CS_OK;
}

static void delivered(cpg_handle_t cpg, const struct cpg_name *group, uint32_t node, uint32_t pid,
                      void *message, size_t len) /* lint: parameters-ok corosync's */
{
    struct head head;
    (void)cpg, (void)group, (void)node, (void)pid, (void)len;
    memcpy(&head, message, sizeof head);
    if (head.answers) {
        answers_count(&me.run, head.number);
        return;
    }
    me.owed[me.owed_end++ % me.run.count] = (struct head){me.run.self, 1, head.number};
}

static void changed(cpg_handle_t cpg, const struct cpg_name *group,
                    const struct cpg_address *members, size_t count, const struct cpg_address *left,
                    size_t left_count, const struct cpg_address *joined,
                    size_t joined_count) /* lint: parameters-ok corosync's */
{
    (void)cpg, (void)group, (void)members, (void)left, (void)left_count, (void)joined;
    (void)joined_count;
    me.run.members = (uint32_t)count;
}

static void say_more(void)
{
    while (me.owed_first < me.owed_end && send_one(&me.owed[me.owed_first % me.run.count], 0))
        me.owed_first++;
    while (answers_next(&me.run)) {
        struct head head = {me.run.self, 0, me.run.said};
        if (!send_one(&head, me.run.size))
            break;
        me.run.said++;
    }
}

int main(int argc, char **argv)
{
    cpg_callbacks_t callbacks = {.cpg_deliver_fn = delivered, .cpg_confchg_fn = changed};
    struct cpg_name group = {.length = 5, .value = "bench"};
    int fd;
    if (argc != 5)
        return 2;
    if (!answers_begin(&me.run, argv + 1))
        return 1;
    me.owed = calloc(me.run.count, sizeof *me.owed);
    if (!me.owed || cpg_initialize(&me.cpg, &callbacks) != CS_OK ||
        cpg_join(me.cpg, &group) != CS_OK || cpg_fd_get(me.cpg, &fd) != CS_OK) {
        fprintf(stderr, "corosync does not answer\n");
        return 1;
    }
    for (;;) {
        struct pollfd wait = {.fd = fd, .events = POLLIN};
        say_more();
        poll(&wait, 1, me.owed_first < me.owed_end ? 0 : 100);
        if (cpg_dispatch(me.cpg, CS_DISPATCH_ALL) != CS_OK)
            return 1;
    }
}
