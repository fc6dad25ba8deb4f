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
        "A machine that has taken the volume along (pactfs take) goes on by itself when it is cut "
        "off (apart = yes): after %s its programs read and write its own copy, which has all that "
        "they had seen before.",
        patience(c, text));
    if (c->cache == CACHE_WRITE_BACK)
        say(s, "The copy also makes the last changes of theirs that had not reached the volume "
               "(cache = write-back). So a machine that has taken the volume along loses them only "
               "if it crashes before that, and only those without fsync.");
    say(s, "What they do there is tentative: nobody else sees it before the machine is back in "
           "reach, and it is lost when the machine's disk is lost first. fsync means that disk.");
    say(s,
        "Back in reach, the volume takes it in the order in which it was done, while programs "
        "go on. What others have changed meanwhile, and the machine had not seen, is never "
        "overwritten or removed: of two versions of a file the later has the name, and the other "
        "lies beside it. pactfs conflicts lists what somebody should know.");
    say(s,
        "What a machine has not seen is remembered for %s. Of one that comes back later, what was "
        "written there goes into a directory of its own.",
        duration_print_days(c->away_ns, text));
    say(s,
        "Programs there keep their locks, and those on other machines may get the same ones "
        "meanwhile: back in reach, such a program has lost its lock, and gets an error (EIO) when "
        "it goes on as if it had it.");
}
