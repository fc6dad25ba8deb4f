/* SPDX-License-Identifier: MIT
 *
 * priority.c: see priority.h.
 */
#include "node/priority.h"

#include <sys/resource.h>

#include "io/uv/turns.h"

void priority_raise(void)
{
    if (getpriority(PRIO_PROCESS, 0) == 0)
        (void)!setpriority(PRIO_PROCESS, 0, PRIORITY_NICE);
    turns_short();
}
