/* SPDX-License-Identifier: MIT
 *
 * hoard_read.h: a connected client reads file contents from its hoard, and not over the network.
 *
 * Invariants
 *   HR1  The primary says which version of the file is current, mostly through a lease. The hoard's
 *        data is returned only if it is of that version, so the read stays linearisable.
 *   HR2  The hoard is asked only while it has everything that was answered here (P1 of apart.h), no
 *        changes of its own, and no write-back of the file is outstanding.
 *   HR3  In any other case, and after any error, the read goes its usual way.
 */
#ifndef PACTFS_AGENT_HOARD_READ_H
#define PACTFS_AGENT_HOARD_READ_H

#include "core/client/offline/apart.h"

/* As `execute` of apart_executor, for any request. The caller keeps the client alive until the
 * request has ended. */
bool hoard_execute(struct apart_agent *a, struct request *request);

#endif
