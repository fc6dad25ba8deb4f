/* SPDX-License-Identifier: MIT
 *
 * as_of.h: a mount that shows the volume as it was at an earlier time (core/client/moment.h), and
 * cannot change it.
 *
 * Start: ... a session at the primary -> the state is there -> mounted
 */
#ifndef PACTFS_NODE_MOUNT_AS_OF_H
#define PACTFS_NODE_MOUNT_AS_OF_H

#include "core/client/moment.h"

struct mounting;
struct as_of;

/* After the session was begun. Problems go to mounting_fail: what is asked for is not kept, and
 * since when there is something. */
void as_of_begin(struct mounting *mounting);
struct executor *as_of_executor(struct as_of *as_of);
/* What it waits for ends. The primary lets go of the state with the session. */
void as_of_stop(struct mounting *mounting);
void as_of_free(struct as_of *as_of); /* NULL: nothing */

#endif
