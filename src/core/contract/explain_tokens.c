/* SPDX-License-Identifier: MIT
 *
 * explain_tokens.c: what programs see where machines answer their changes by themselves, and others
 * read on meanwhile. It rests on the laws of core/client/cache/tokens.c and acquired.c.
 */
#include "core/contract/explain_private.h"

static void say_synchronised(struct speaker *s, const struct contract *c)
{
    char kept[DURATION_TEXT_MAX];
    if (c->sync == SYNC_ENTRY)
        say(s, "A program that locks a file (flock, fcntl) sees in it all that others wrote before "
               "they released the lock (sync = entry). Other files may be seen as they were.");
    else if (c->sync == SYNC_RELEASE)
        say(s, "A program that locks any file (flock, fcntl) sees all that others wrote anywhere "
               "before they released a lock (sync = release).");
    else
        say(s, "At each lock, unlock and fsync, others see what this machine has written, and it "
               "sees what others had made visible in the same way (sync = weak).");
    say(s, "fsync acts as a lock on everything that is released at once.");
    say(s,
        "Without a lock, a program may see what another machine has changed up to %s late, one "
        "file earlier than the other; no file goes back. Programs that lock whatever they share "
        "see no difference to order = total.",
        rounded(c->failover_ns / 2, kept));
}

void explain_tokens(struct speaker *s, const struct contract *c)
{
    say(s, "Each replica has the whole volume, and a machine that has one reads from its own disk. "
           "A client acknowledges a change locally while it holds the token of the file or "
           "directory, which it keeps until another client wants it.");
    if (contract_has_total_tokens(c))
        say(s, "All machines see all changes in one order (order = total): operations are "
               "sequentially consistent. A machine sees its own changes at once and those of "
               "others with a short lag, and never goes back in time. While one of its changes is "
               "under way, its reads of other files wait for it.");
    else if (c->sync != SYNC_ALWAYS)
        say_synchronised(s, c);
    else if (c->order == ORDER_CAUSAL)
        say(s,
            "Every machine sees the possible causes of a change before it (order = causal). A "
            "machine sees its own changes at once and those of others with a short lag, and never "
            "goes back in time. Two machines may each miss the other's concurrent change.");
    else
        say(s, "The changes of each machine are seen in the order in which it made them (order = "
               "fifo). It sees its own at once, those of others with a short lag, and never goes "
               "back in time.");
    say(s, "All replicas converge: they apply all changes in one order.");
}

void explain_tokens_brief(struct speaker *s, const struct contract *c)
{
    if (contract_has_total_tokens(c))
        say(s, "All machines see writes in one order, each its own at once (cache = write-back).");
    else if (c->sync != SYNC_ALWAYS)
        say(s, "A program that locks %s sees what others wrote before they released the lock.",
            c->sync == SYNC_ENTRY ? "a file" : "something");
    else
        say(s,
            "Each machine sees its own writes at once, and those of others with a short lag, %s.",
            c->order == ORDER_CAUSAL ? "causes before effects" : "in the order of their machine");
}
