/* SPDX-License-Identifier: MIT
 *
 * write_out.h: commits that survive the process before they are synced. Part of log.c.
 */
#ifndef PACTFS_STORE_WRITE_OUT_H
#define PACTFS_STORE_WRITE_OUT_H

#include "core/store/store.h"

/* Right after the store was opened. Without this, store_write_out does nothing. */
void store_allow_write_out(struct store *store);
/* Blocks until the operating system has all that was committed. */
enum err store_write_out(struct store *store);

#endif
