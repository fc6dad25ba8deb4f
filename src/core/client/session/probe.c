/* SPDX-License-Identifier: MIT
 *
 * probe.c: see probe.h.
 */
#include "core/client/session/probe.h"

#include "core/client/remote_private.h"

uint64_t remote_promised_until(const struct remote *remote)
{
    return remote->leases.until;
}

bool remote_is_idle(const struct remote *remote)
{
    return !remote->busy && !remote->waiting_count;
}
