/* SPDX-License-Identifier: MIT
 *
 * waits.c: see waits.h.
 */
#include "core/metrics/waits.h"

static const struct {
    const char *name, *text;
} waits[WAIT_COUNT] = {
    [WAIT_NONE] = {"nothing", "nothing"},
    [WAIT_READ] = {"disk_read", "the disk to read"},
    [WAIT_SYNC] = {"disk_sync", "the disk to have it safe"},
    [WAIT_SPACE] = {"space", "room on a disk"},
    [WAIT_CHANGES] = {"changes", "other changes of the same files"},
    [WAIT_LEASES] = {"leases", "other machines that used the files"},
    [WAIT_BACKLOG] = {"backlog", "what others had written before"},
    [WAIT_REPLICAS] = {"replicas", "enough replicas to have it"},
    [WAIT_PRIMARY] = {"primary", "a replica that can be asked"},
    [WAIT_ANSWER] = {"answer", "the volume's replica to answer"},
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
