/* SPDX-License-Identifier: MIT
 *
 * proxy.h: a user's half of a transaction on root's mounts; service.h is the other. It takes the
 * place of the process that serves the views, as the supervisor's parent.
 */
#ifndef PACTFS_CLI_TXN_PROXY_H
#define PACTFS_CLI_TXN_PROXY_H

#include "cli/txn/supervisor.h"

struct txn_proxy {
    struct path_mount mounts[MOUNTING_OTHERS + 1];
    uint32_t count; /* 0: the transaction needs no proxy */
};

/* Leaves `proxy` empty unless this user is not root, and each word is a path in a mount whose
 * process serves transactions. `words` end with NULL. */
void txn_proxy_choose(struct txn_proxy *proxy, const char *const *words);
/* One attempt, in a process of its own. The result is in transaction->end. */
void txn_proxy_run(const struct txn_proxy *proxy, struct txn_command *command,
                   struct mounting_transaction *transaction);

#endif
