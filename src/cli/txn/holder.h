/* SPDX-License-Identifier: MIT
 *
 * holder.h: the process that holds an attempt's originals (originals.h), and puts them back. It
 * stays outside the attempt's user namespace, in which no other user or group can be named.
 */
#ifndef PACTFS_CLI_TXN_HOLDER_H
#define PACTFS_CLI_TXN_HOLDER_H

#include "cli/txn/originals.h"

struct txn_holder {
    struct txn_originals originals; /* with their views; only the holder's copy changes */
    pid_t pid;                      /* 0: none runs */
    int channel;
};

/* Before the attempt's process is forked. The holder outlives this process, and blocks all signals.
 * `end` and `out` are shared memory. False with errno. */
bool txn_holder_start(struct txn_holder *holder, const struct mounting_end *end,
                      struct txn_returned *out);
/* For mounting_transaction.creating, in the attempt's process; `ctx` is the holder. */
bool txn_holder_ask(void *ctx, uint32_t thread);
/* Waits until the attempt's processes have ended, and the originals are back. */
void txn_holder_end(struct txn_holder *holder);

#endif
