/* SPDX-License-Identifier: MIT
 *
 * waits.c: see waits.h.
 */
#include "core/metrics/waits.h"

static const struct {
    const char *name, *text;
} waits[WAIT_COUNT] = {
    [WAIT_NONE] = {"nothing", "nothing"},
    [WAIT_READ] = {"disk_read", "a disk read"},
    [WAIT_SYNC] = {"disk_sync", "a disk sync"},
    [WAIT_SPACE] = {"space", "free disk space"},
    [WAIT_CHANGES] = {"changes", "other changes to the same files"},
    [WAIT_LEASES] = {"leases", "the recall of other clients' leases"},
    [WAIT_BACKLOG] = {"backlog", "the backlog of earlier writes"},
    [WAIT_REPLICAS] = {"replicas", "the replicas' acknowledgements"},
    [WAIT_PRIMARY] = {"primary", "a reachable primary"},
    [WAIT_ANSWER] = {"answer", "a replica's answer"},
};

const char *wait_name(enum wait_cause wait)
{
    return waits[wait].name;
}

const char *wait_text(enum wait_cause wait)
{
    return waits[wait].text;
}

enum wait_cause waited_most(const struct waited *waited)
{
    enum wait_cause most = WAIT_NONE;
    for (enum wait_cause i = WAIT_NONE + 1; i < WAIT_COUNT; i++)
        if (waited->us[i] > waited->us[most])
            most = i;
    return most;
}
