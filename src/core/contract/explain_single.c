/* SPDX-License-Identifier: MIT
 *
 * explain_single.c: what a cell's volume with one replica keeps, and what it risks.
 */
#include "core/base/assert.h"
#include "core/contract/chunks.h"
#include "core/contract/explain_private.h"

static bool needs_fsync(const struct contract *c)
{
    return c->cache == CACHE_WRITE_BACK || c->durable == DURABLE_SYNCED;
}

static void say_durable(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    if (c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION)
        say(s, "When close returns, the file is on the disk of the only replica.");
    else if (needs_fsync(c))
        say(s, "When fsync returns, all earlier changes of that mount are on the disk of the only "
               "replica.");
    else
        say(s, "When a modifying call returns, the change is on the disk of the only replica.");
}

static void say_risk(struct speaker *s)
{
    s->topic = EXPLAIN_LOSS;
    say(s, "There is one replica (replicas = 1). If its disk is lost, ALL DATA IS LOST: keep "
           "backups. While its node is down, calls wait.");
    say(s, "With more nodes, pactfs volume set NAME replicas=3 replicates it while it is in use.");
}

void explain_single(struct speaker *s, const struct contract *c, const struct explain_state *state)
{
    INVARIANT(c->replicas == 1);
    say_durable(s, c);
    if (c->cache == CACHE_WRITE_BACK)
        explain_write_back_loss(s, c);
    else if (c->durable == DURABLE_SYNCED)
        say(s, "Unsynced changes reach the disk within a second. If the node fails before that, "
               "they can be lost; then the next fsync of their mount fails (durable = on-fsync).");
    explain_crash(s, c);
    say_risk(s);
    say(s, "Every byte has a checksum: damaged data is never served. pactfs scrub finds it, but "
           "has no other replica to repair it from.");
    chunks_explain(s, c);
    s->topic = EXPLAIN_PARTITION;
    say(s, "Clients that reach the replica's node continue; on all others, calls wait.");
    if (c->apart)
        explain_apart(s, c);
    explain_patience(s, state);
}

void explain_single_brief(struct speaker *s, const struct contract *c)
{
    INVARIANT(c->replicas == 1);
    say_durable(s, c);
    say_risk(s);
    if (c->data == DATA_CHUNKS)
        say(s, "Large files are spread over the nodes, so they depend on the disks of all.");
}
