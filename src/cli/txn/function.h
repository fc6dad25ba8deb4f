/* SPDX-License-Identifier: MIT
 *
 * function.h: a transaction for the work of another command, as `pactfs txn` has it for a program.
 */
#ifndef PACTFS_CLI_TXN_FUNCTION_H
#define PACTFS_CLI_TXN_FUNCTION_H

#include "node/mount/mounting.h"

struct arguments;

struct txn_function {
    const char *mount; /* of a cell's volume, and of this user's home */
    /* Runs in a child, which sees the transaction at the paths of the volume. Its open files are
     * those of the caller, outside the transaction. It runs again after a conflict. */
    bool (*run)(void *ctx);
    void *ctx;
};

/* Once in a process; it takes over the signals that terminate. Returns the exit code. The outcomes
 * NOT_BEGUN, TOO_LARGE and ROLLED_BACK (`run` has failed) are left to the caller to report. */
int txn_function_run(const struct arguments *arguments, const struct txn_function *function,
                     enum mounting_outcome *outcome);

#endif
