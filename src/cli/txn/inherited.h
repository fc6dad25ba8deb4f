/* SPDX-License-Identifier: MIT
 *
 * inherited.h: files and directories of the volumes that the caller has left open for the command,
 * as in `pactfs txn ~/work -- cmd > ~/work/out`. Each attempt opens them again in its view.
 *
 * Invariants
 *   TD1  The command inherits no descriptor of a named file or a directory in the live volumes.
 *   TD2  A new descriptor has the same number, inode, flags and offset, or the command does not
 *        run. Descriptors that shared an offset still do.
 *   TD3  The caller's offset moves when the transaction has ended: that of a writable descriptor
 *        only after a commit.
 */
#ifndef PACTFS_CLI_TXN_INHERITED_H
#define PACTFS_CLI_TXN_INHERITED_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/err.h"

struct txn_descriptor;

struct txn_inherited {
    struct txn_descriptor *all; /* on any PactFS mount; in memory that the attempts share */
    uint32_t count;
};

/* Before the first attempt. Errors come with a sentence, also below. */
enum err txn_inherited_find(struct txn_inherited *inherited, struct store_error *error);
/* In the command's namespace, by its parent. */
enum err txn_inherited_reopen(const struct txn_inherited *inherited, struct store_error *error);
/* By the same process, when the command has ended. */
void txn_inherited_note_offsets(const struct txn_inherited *inherited);
/* After the last attempt. */
void txn_inherited_finish(const struct txn_inherited *inherited, bool committed);
bool txn_inherited_was_reopened(const struct txn_inherited *inherited, int fd);

#endif
