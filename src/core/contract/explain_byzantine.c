/* SPDX-License-Identifier: MIT
 *
 * explain_byzantine.c: the promise where some replicas may lie. It rests on the laws of
 * replica/pbft and of client/routing/jury.h.
 */
#include "core/contract/explain_private.h"

static uint32_t liars(const struct contract *c)
{
    return (c->replicas - 1) / 3;
}

static void say_see(struct speaker *s, const struct contract *c)
{
    uint32_t f = liars(c);
    s->topic = EXPLAIN_SEE;
    say(s,
        "Programs see correct data, whatever %u of the %u replicas %s: %s, give wrong answers, "
        "equivocate or collude (replicate = byzantine).",
        f, c->replicas, plural(f, "does", "do"),
        plural(f, "it may be Byzantine", "they may be Byzantine"));
    say(s,
        "A machine asks all replicas, and accepts an answer that %u of them give. So a read "
        "returns the latest write, whichever machine made it (linearisability).",
        c->least);
    say(s, "It caches names and attributes for a fifth of a second, under leases from as many "
           "replicas. That assumes clocks whose rates differ by less than a tenth.");
    explain_operations(s, c);
    say(s, "Locks (flock, fcntl) hold among the programs of all machines. A machine that reaches "
           "too few replicas loses its locks after 30 seconds, and its programs get an error; "
           "others get them three minutes after its last contact. There are no transactions over "
           "several operations (pactfs txn), no snapshots and no quotas.");
}

static void say_write_back(struct speaker *s, const struct contract *c)
{
    say(s,
        "When fsync returns, the machine's earlier changes are on the disks of %u replicas. In a "
        "burst of changes, a mount acknowledges them from its journal, under a lease from as many "
        "replicas, and sends them in order within milliseconds (cache = write-back).",
        c->least);
    say(s, "Another machine that needs these files waits for the changes. If the mount's machine "
           "crashes or is partitioned, it waits for up to a minute, and then goes on without them; "
           "the mount saves what it could not send (pactfs unsent list).");
}

/* What the replicas are sure to have. */
static const char *safe(const struct contract *c)
{
    return c->cache == CACHE_WRITE_BACK ? "a synced" : "an acknowledged";
}

static void say_rest(struct speaker *s, const struct contract *c)
{
    uint32_t f = liars(c);
    char failover[DURATION_TEXT_MAX];
    rounded(c->failover_ns, failover);
    s->topic = EXPLAIN_DURABLE;
    if (c->cache == CACHE_WRITE_BACK)
        say_write_back(s, c);
    else
        say(s, "When a modifying call returns, the change is on the disks of %u replicas.",
            c->least);
    explain_size(s, c);
    s->topic = EXPLAIN_CRASH;
    say(s, "After replicas crash, even all at once, every acknowledged change is there, and no "
           "operation is half done.");
    s->topic = EXPLAIN_LOSS;
    say(s,
        "Any %u of the %u replicas may be lost or compromised without losing or altering %s "
        "change. With more, nothing is guaranteed.",
        f, c->replicas, safe(c));
    say(s, "The owner's key, and the keys that the owner adds, give full access. Root on a client "
           "has that client's "
           "access; root on a replica's machine can read all files.");
    say(s, "Deleting a file deletes it on all replicas: keep backups.");
    s->topic = EXPLAIN_PARTITION;
    say(s,
        "A machine continues if it reaches %u replicas that reach each other; other machines wait. "
        "When the primary fails or misbehaves, calls wait for about %s.",
        c->least, failover);
    s->topic = EXPLAIN_VERSIONS;
    say(s, "Only the newest version of each file is kept.");
    s->topic = EXPLAIN_PROOF;
    say(s, "Tested in simulated cells whose replicas have several kinds of Byzantine faults, crash "
           "and are partitioned. The clients' histories are checked against these guarantees. "
           "pactfs sim repeats it: scenarios byzantine-*.");
    say(s, "Experimental: real networks and disks of several machines.");
}

void explain_byzantine(struct speaker *s, const struct contract *contract,
                       const struct explain_state *state)
{
    say_see(s, contract);
    say_rest(s, contract);
    explain_there(s, contract, state);
}

void explain_byzantine_brief(struct speaker *s, const struct contract *contract,
                             const struct explain_state *state)
{
    uint32_t f = liars(contract);
    (void)state;
    s->topic = EXPLAIN_SEE;
    say(s, "A read returns the latest write, also when %u of the %u replicas %s Byzantine.", f,
        contract->replicas, plural(f, "is", "are"));
    s->topic = EXPLAIN_DURABLE;
    say(s, "%s change is on the disks of %u replicas.",
        contract->cache == CACHE_WRITE_BACK ? "A synced" : "An acknowledged", contract->least);
    s->topic = EXPLAIN_LOSS;
    say(s, "Any %u of them may be lost or compromised, and nothing is lost or changed.", f);
}
