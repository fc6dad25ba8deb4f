/* SPDX-License-Identifier: MIT
 *
 * private.h: state.h, and the compiler's rule that positions in the log are compared only through
 * oplog.h. All files of the engine include this, except the log's own (oplog.c and window.c),
 * quorum/votes.c and those of active/.
 */
#ifndef PACTFS_REPLICA_PRIMARY_PRIVATE_H
#define PACTFS_REPLICA_PRIMARY_PRIVATE_H

/* System headers may use the name `time`, so they come before the rule. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/replica/primary_backup/state.h"

/* The functions that compare timestamps, and the members of a timestamp and of a position. */
#pragma GCC poison stamp_compare stamp_less stamp_equal time pos_stamp pos_history pos_timeline

#endif
