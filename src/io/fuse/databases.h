/* SPDX-License-Identifier: MIT
 *
 * databases.h: SQLite connections that are open during a merge get an error before they can mix two
 * versions of a database. The invariants are in databases.c. Nothing here acts on a volume that
 * does not merge.
 */
#ifndef PACTFS_IO_FUSE_DATABASES_H
#define PACTFS_IO_FUSE_DATABASES_H

#include <stdbool.h>
#include <stdint.h>

struct call;
struct mount;

/* Before a program's request to lock or unlock through call->file is run. `next` runs once, maybe
 * at once; not if the call is refused or was answered meanwhile, which then ends. */
void databases_lock(struct call *call, void (*next)(struct call *call));
/* Runs call->reply for the agent's answer. An answer about a journal may first become an error; the
 * call ends if it was answered meanwhile. */
void databases_reply(struct call *call);
void databases_closed(struct mount *mount, uint64_t file);
/* From the ledger of an earlier process, after its open files. */
void databases_restore(struct mount *mount);

#endif
