/* SPDX-License-Identifier: MIT
 *
 * execution.h: the one way to run an operation whose workspace may lack objects.
 *
 * The operation gets each object during the read that misses it, and so keeps its progress. It ends
 * early only for what is not at hand, such as pages on a disk. Its owner waits for those without
 * blocking the loop, and runs it again in the same workspace.
 *
 * Invariants
 *   EX1  The cost of a run is linear in what the operation reads.
 *   EX2  After a read has answered NEED, nothing is supplied until the operation returns. So its
 *        needs stay in the workspace, and are fetched together.
 *   EX3  Nothing is supplied to a workspace that has spent its budget. An operation that needs more
 *        ends with LIMIT, so it exceeds the budget by one scan or one set of needs at most.
 */
#ifndef PACTFS_TXN_EXECUTION_H
#define PACTFS_TXN_EXECUTION_H

#include "core/txn/workspace.h"

/* What a workspace may hold. 0: no bound. */
struct budget {
    uint32_t mib;     /* memory */
    uint32_t objects; /* work. Unlike memory, it is the same on every machine */
};

struct ws_execution {
    /* As fs_apply: it can run again after NEED. */
    enum err (*operation)(void *ctx, struct workspace *ws);
    /* OK: it has met some of ws->needs, and cleared them all. NEED: they are not at hand, and stay.
     * Any other error ends the execution. NULL: nothing is ever at hand. */
    enum err (*supply)(void *ctx, struct workspace *ws);
    void *ctx;
    struct budget budget;
    bool has_failed;  /* out: the error is the budget's or the supplier's, not the operation's */
    enum err stopped; /* private: why nothing is supplied (EX2) */
};

/* The operation's result; NEED: ws->needs are not at hand; LIMIT: EX3; or the error of `supply`.
 * An operation may start another execution, in its own workspace or in a second one. */
enum err execution_run(struct ws_execution *execution, struct workspace *ws);

bool budget_is_spent(struct budget budget, const struct workspace *ws);

#endif
