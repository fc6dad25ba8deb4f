/* SPDX-License-Identifier: MIT
 *
 * mailbox.h: the queue by which other threads have functions run on an event loop.
 *
 * Invariants
 *   MB1  Tasks run once, on the loop's thread, in the order in which they were posted or called.
 *   MB2  A task sees all that its sender wrote before. After a call, the sender sees all that the
 *        function wrote.
 */
#ifndef PACTFS_IO_UV_MAILBOX_H
#define PACTFS_IO_UV_MAILBOX_H

#include <sys/queue.h>
#include <uv.h>

/* Embed it, and fill run and bytes. The memory is the sender's, and must live until run. */
struct loop_task {
    void (*run)(struct loop_task *task); /* may free it */
    size_t bytes;                        /* of memory that it holds; senders bound the sum */
    STAILQ_ENTRY(loop_task) link;
};
STAILQ_HEAD(loop_tasks, loop_task);

struct mailbox;

/* On the loop's thread. An open mailbox keeps the loop running. */
struct mailbox *mailbox_new(uv_loop_t *loop);
/* Nothing waits in it, and nothing more is sent. closed(ctx) runs later, and may be NULL. */
void mailbox_close(struct mailbox *box, void (*closed)(void *ctx), void *ctx);
/* Runs the tasks that wait now, without returning to the loop. */
void mailbox_drain(struct mailbox *box);
/* Blocks until there is a task, and runs it. */
void mailbox_run_next(struct mailbox *box);

/* On any thread. */
void mailbox_post(struct mailbox *box, struct loop_task *task);
size_t mailbox_bytes(struct mailbox *box); /* of the tasks that wait */
/* On another thread than the loop's: blocks until run(ctx) has returned there. */
void mailbox_call(struct mailbox *box, void (*run)(void *ctx), void *ctx);

#endif
