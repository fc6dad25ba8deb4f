/* SPDX-License-Identifier: MIT
 *
 * memory.h: this process's memory budget (core/env/memory.h).
 */
#ifndef PACTFS_IO_OS_MEMORY_H
#define PACTFS_IO_OS_MEMORY_H

#include "core/base/err.h"
#include "core/env/memory.h"

#define MEMORY_VARIABLE "PACTFS_MEMORY"

/* USAGE, with a sentence: the variable is set, and is no size. The default counts then. */
enum err memory_check(struct store_error *error);
/* Its size is determined at the first call. From any thread. */
struct memory_budget *memory_budget(void);

/* The default size on a machine with so much memory. `root` is put before /proc and /sys. */
uint64_t memory_default(uint64_t machine_bytes, const char *root);

#endif
