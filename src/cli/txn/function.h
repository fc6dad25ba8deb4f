/* SPDX-License-Identifier: MIT
 *
 * function.h: a transaction for the work of another command, as `pactfs txn` has it for a program.
 *
 * The function runs in a child that stays outside the transaction's namespaces, because an ordinary
 * user's would hide all other owners and groups. The process that takes the program's place inside
 * passes it a directory of the view.
 */
#ifndef PACTFS_CLI_TXN_FUNCTION_H
#define PACTFS_CLI_TXN_FUNCTION_H

#include <sys/types.h>

#include "node/mount/mounting.h"

struct arguments;

struct txn_function {
    const char *mount; /* of a cell's volume */
    const char *dir;   /* a directory in it */
    /* This user's home has the mount, and the work needs no IDs but the user's own, or the user is
     * root. Otherwise only root's mount can serve the transaction (service.h). */
    bool serves_itself;
    /* `dir` is that directory in the transaction, with O_PATH. All paths and the caller's open
     * files are outside the transaction. It runs again after a conflict, in a new process. */
    bool (*run)(void *ctx, int dir);
    void *ctx;
};

/* Once in a process; it takes over the signals that terminate. Returns the exit code. The outcomes
 * NOT_BEGUN (with a sentence, or none if the mount serves no such transaction), TOO_LARGE and
 * ROLLED_BACK (`run` has failed) are left to the caller to report. */
int txn_function_run(const struct arguments *arguments, const struct txn_function *function,
                     struct mounting_end *end);

/* --- for one attempt --- */

struct txn_worker {
    const struct txn_function *function; /* NULL: the command is a program */
    pid_t pid;
    int channel;
};

/* Forks the child, which sets *has_run in shared memory. False: with errno. */
bool txn_worker_start(struct txn_worker *worker, bool *has_run);
/* In the transaction: lets it work. Returns what `run` did. */
bool txn_worker_call(const struct txn_worker *worker);
void txn_worker_end(struct txn_worker *worker);

#endif
