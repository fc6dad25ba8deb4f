/* SPDX-License-Identifier: MIT
 *
 * probe.h: the state of a client's session, for the simulator's observer.
 */
#ifndef PACTFS_CLIENT_SESSION_PROBE_H
#define PACTFS_CLIENT_SESSION_PROBE_H

#include "core/client/session/remote.h"

/* When its leases end, on its own monotonic clock. */
uint64_t remote_promised_until(const struct remote *remote);
/* No request is under way or waits. */
bool remote_is_idle(const struct remote *remote);

#endif
