/* SPDX-License-Identifier: MIT
 *
 * strand.h: an env whose callbacks run one at a time, either on the main loop or on a thread of its
 * own, and which can move between the two. It has its own timers and workers. So pure code that
 * uses only this env needs no locks, wherever it runs.
 *
 * Definitions
 *   at home   the main loop runs the strand's callbacks, and may use what they use
 *   detached  the strand's thread runs them; the main loop only posts tasks, and serves calls
 *
 * Invariants
 *   SR1  One thread at a time runs the strand or uses its env, and it sees all that the one before
 *        wrote. A strand moves only between two callbacks.
 *   SR2  Timers, jobs, reads and tasks that are under way move with it. Tasks keep their order.
 *   SR3  The main loop waits for the strand only in strand_recall, for the rest of one callback,
 *        and serves the strand's calls meanwhile. So the two cannot deadlock.
 *   SR4  When strand_recall returns, all that the thread has posted to the main loop has run.
 */
#ifndef PACTFS_IO_UV_STRAND_H
#define PACTFS_IO_UV_STRAND_H

#include "core/env/env.h"
#include "io/uv/mailbox.h"

struct strand;

/* --- on the main loop --- */

/* `main` is the main loop's env (env_uv.h). The strand begins at home. */
struct strand *strand_new(struct env *main, uint32_t workers);
/* At home and idle. Timers that still run are stopped. */
void strand_free(struct strand *strand);
/* No job, read or task is under way. At home only. */
bool strand_is_idle(struct strand *strand);
struct env *strand_env(struct strand *strand);

/* Not from one of its own callbacks. It stays at home if the system allows no more threads. */
void strand_detach(struct strand *strand, const char *thread_name);
/* Brings it home, and runs none of its callbacks. Does nothing inside a call of the strand, whose
 * thread is waiting then. */
void strand_recall(struct strand *strand);
/* The task runs later, wherever the strand is then. */
void strand_post(struct strand *strand, struct loop_task *task);
size_t strand_bytes(struct strand *strand); /* of the tasks that wait */
/* At home: runs them now. */
void strand_drain(struct strand *strand);
/* The time that its callbacks have taken, in all. */
uint64_t strand_busy_ns(const struct strand *strand);

/* --- on the main loop, or in the strand's callbacks --- */

bool strand_is_detached(const struct strand *strand);

/* --- in the strand's callbacks --- */

/* Runs the function on the main loop, and returns when it has. A call may be served in the middle
 * of any strand_recall, so the function must not call back into the code that recalls. */
void strand_call_main(struct strand *strand, void (*run)(void *ctx), void *ctx);
/* Detached only: likewise, but without waiting unless many bytes are queued. */
void strand_post_main(struct strand *strand, struct loop_task *task);

#endif
