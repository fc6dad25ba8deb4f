/* SPDX-License-Identifier: MIT
 *
 * trap.h: survives what a damaged page does to LMDB. A wrong offset is a SIGSEGV, an unreadable
 * sector of a mapped file a SIGBUS, and a page of the wrong kind a failed assertion.
 */
#ifndef PACTFS_IO_LMDB_TRAP_H
#define PACTFS_IO_LMDB_TRAP_H

#include <lmdb.h>

/* Before the first use of `env`. Faults outside lmdb_trap go to the handlers that were there. */
void lmdb_trap_install(MDB_env *env);
/* Returns what `run` returns, or MDB_CORRUPTED if a fault ends it. It must hold no lock, and own no
 * memory. Costs no system call. */
int lmdb_trap(int (*run)(void *ctx), void *ctx);

#endif
