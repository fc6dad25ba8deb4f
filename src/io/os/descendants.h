/* SPDX-License-Identifier: MIT
 *
 * descendants.h: the processes below this one, from /proc. A subreaper (PR_SET_CHILD_SUBREAPER)
 * finds them all, also those whose parents have ended.
 */
#ifndef PACTFS_IO_OS_DESCENDANTS_H
#define PACTFS_IO_OS_DESCENDANTS_H

#include <stdbool.h>

#include "core/base/text.h"

/* False: /proc is missing, or belongs to another PID namespace. Then none is found. */
bool descendants_visible(void);
/* Parents get it before their children. A process that is forked meanwhile may be missed. */
void descendants_signal(int number);
/* Adds "sleep (process 812), ..." for the first few. The names are not escaped. */
void descendants_describe(struct text *out);

#endif
