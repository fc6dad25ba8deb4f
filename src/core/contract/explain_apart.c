/* SPDX-License-Identifier: MIT
 *
 * explain_apart.c: the promise to machines that have taken a volume along. It rests on the laws of
 * client/offline/apart.h and replica/reconcile/replay.h.
 */
#include "core/contract/explain_private.h"
#include "core/membership/view.h"

/* So long a mount hears nothing of the primary before its copy answers. */
static const char *patience(const struct contract *c, char buf[DURATION_TEXT_MAX])
{
    return rounded(2 * c->failover_ns + UINT64_C(500000000), buf);
}

void explain_apart(struct speaker *s, const struct contract *c)
{
    char text[DURATION_TEXT_MAX];
    say(s,
        "A machine that has hoarded the volume (pactfs hoard create) continues in disconnected "
        "operation (offline = yes): after %s its programs read and write its hoard, which has "
        "everything "
        "that they had seen before.",
        patience(c, text));
    if (c->cache == CACHE_WRITE_BACK)
        say(s, "The hoard also has their last changes that had not reached the volume (cache = "
               "write-back). Only a crash before the disconnection loses these, and only those "
               "without fsync.");
    say(s, "Offline changes are tentative: no other machine sees them before reintegration, and "
           "they are lost if the machine's disk is lost first. fsync writes to that disk.");
    say(s,
        "Reintegration replays the changes in their order, while programs continue. Concurrent "
        "changes by others are never overwritten or removed: of two versions of a file the "
        "later keeps the name, and the other becomes a conflict copy. pactfs conflict list shows "
        "the conflicts.");
    say(s,
        "A machine may be offline for %s. If it returns later, its changes go into a directory of "
        "their own.",
        duration_print_days(c->away_ns, text));
    say(s, "Programs there keep their locks, and those on other machines may get the same ones "
           "meanwhile: after reconnection, such a program has lost its lock, and gets an error "
           "(EIO) if it continues to rely on it.");
}
