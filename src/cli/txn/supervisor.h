/* SPDX-License-Identifier: MIT
 *
 * supervisor.h: the parent of a transaction's command, and the subreaper of all its descendants.
 *
 * Invariants
 *   TS1  It ends only when no descendant is left.
 *   TS2  It exits with 0 only if the command did, and it has stopped no process.
 *   TS3  When the command fails, or the supervisor gets a signal to terminate, all descendants get
 *        SIGTERM, and SIGKILL five seconds later. Likewise at a leak (lost_rights.h).
 */
#ifndef PACTFS_CLI_TXN_SUPERVISOR_H
#define PACTFS_CLI_TXN_SUPERVISOR_H

#include <signal.h>

#include "cli/txn/covers.h"
#include "cli/txn/function.h"
#include "cli/txn/inherited.h"
#include "cli/txn/input.h"
#include "node/mount/mounting.h"

struct txn_command {
    char *const *words;       /* ended by NULL */
    struct txn_worker worker; /* its function, if any, runs in their place */
    const char *cwd;          /* absolute */
    sigset_t endings;         /* the signals that terminate the transaction */
    struct txn_covers covers;
    struct txn_input *input;
    struct txn_inherited inherited;
};

/* Forks it, from a process that has no threads yet, and sets `supervisor` and `start_fd`. Errors
 * come with a sentence. */
enum err txn_supervisor_start(struct txn_command *command, struct mounting_transaction *transaction,
                              struct store_error *error);

#endif
