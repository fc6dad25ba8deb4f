/* SPDX-License-Identifier: MIT
 *
 * explain_lazy.c: the promise where each replica answers its clients alone. It rests on the laws of
 * replica/gossip, and, of what becomes of changes that met, on those of replica/reconcile/replay.h.
 */
#include "core/contract/explain_private.h"

/* replica/clients/lessees.c, client/cache/grantor.c */
static void say_cache(struct speaker *s, const struct contract *c)
{
    char lease[DURATION_TEXT_MAX];
    say(s,
        "A mount caches names, attributes and small files under leases, which its replica recalls "
        "before it applies a change. So it answers what that replica would. When it has to ask "
        "another replica, calls wait until the leases have expired, %s at most.",
        rounded(contract_timing(c).lease, lease));
    if (c->page_cache)
        say(s, "From Linux 6.6 on, the kernel caches the names and listings of directories that "
               "have not changed for 2s, under the same leases (page-cache = on). It does not "
               "cache the contents of files, because each open file stays with its own version "
               "after a conflict.");
    if (c->cache == CACHE_WRITE_BACK)
        say(s, "A mount buffers changes while no other mount of its replica uses the files, and "
               "writes them back in order (cache = write-back). If it loses its leases first, the "
               "changes are applied on top of other clients' changes; one that is no longer "
               "possible is kept for pactfs unsent recover, and the next fsync fails. It waits "
               "five times failover for a silent replica before it sends them to another; they may "
               "then "
               "become conflict copies.");
}

static void say_see(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_SEE;
    say(s,
        "Each replica answers its clients on its own, without waiting for others (replicate = %s). "
        "A machine sees its own changes at once, and those of others when gossip has brought them "
        "to its replica, which takes a short time while the replicas reach each other.",
        c->replicate == REPLICATE_BAYOU ? "bayou" : "gossip");
    say(s, "Changes are seen in causal order: a client that sees a change also sees everything "
           "that its author had seen, or later versions of that. A mount has monotonic reads and "
           "reads its own writes, also after it switches to another replica. If no reachable "
           "replica has those for five times failover, its open files give errors, and it then "
           "shows older data.");
    say(s, "Two machines may change the same file concurrently. Then the later version keeps the "
           "name, and the other becomes a conflict copy; a file that one deletes and the other "
           "changes is kept. pactfs conflict list shows the conflicts, and merges versions.");
    if (c->replicate == REPLICATE_BAYOU)
        say(s, "A change is tentative until a majority of the replicas have it and have agreed on "
               "its position; then it is committed, and its position is final. getfattr -n "
               "system.pactfs.state FILE shows the state, and pactfs mount --committed shows only "
               "committed changes.");
    say_cache(s, c);
    explain_operations(s, c);
    say(s, "Locks (flock, fcntl) hold among the programs that use one replica. Programs elsewhere "
           "may have the same lock: use a volume with a primary where that matters.");
    say(s, "Names can be unique everywhere, for bookings and locks: in a directory with the "
           "attribute user.pactfs.update = forced, creating, renaming or removing a name needs a "
           "majority of the replicas, and waits without one.");
    say(s, "There are no transactions over several operations (pactfs txn), and no files without a "
           "name (O_TMPFILE).");
}

static void say_durable(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    say(s, "%s The other %u %s it by gossip.",
        c->cache == CACHE_WRITE_BACK
            ? "When fsync returns, every earlier change of the mount is on the disk of its "
              "replica. Until then it may be in the mount's memory alone, and is lost with that."
            : "When a modifying call returns, the change is on the disk of the replica that "
              "acknowledged it.",
        c->replicas - 1, plural(c->replicas - 1, "replica gets", "replicas get"));
    say(s,
        "Bytes written through a memory mapping (mmap) are covered after msync(MS_SYNC) or fsync.");
    explain_size(s, c);
}

static void say_rest(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_CRASH;
    say(s, "After a crash, a replica has every change that it had acknowledged, and no operation "
           "half done. Its clients use another replica meanwhile; a call that was under way takes "
           "effect once.");
    s->topic = EXPLAIN_LOSS;
    say(s, "When a disk is lost, the changes that only its replica had are lost: the most recent "
           "ones, or those of a whole network partition. pactfs volume show counts the changes "
           "that only one replica has.");
    say(s, "Every byte has a checksum: damaged data is never served.");
    say(s, "Deleting a file deletes it on all replicas: keep backups.");
    s->topic = EXPLAIN_PARTITION;
    say(s, "All sides continue: each machine that reaches one replica reads and writes, for "
           "however long. When the replicas reach each other again, also by way of a third, "
           "anti-entropy brings all changes to all of them, and they converge to the same tree "
           "(eventual consistency).");
    say(s, "The replicas compare digests of their files every hour, and in pactfs scrub. One that "
           "differs, or was restored from an old backup, sends the changes that only it has, and "
           "is then rebuilt.");
    explain_versions(s, c);
    say(s, "A snapshot or backup waits for the changes of all reachable sites, and names the "
           "others. It fails if it would lack changes that its own machine has seen.");
    s->topic = EXPLAIN_PROOF;
    say(s, "Tested in simulated cells of three and five replicas that are partitioned, crash and "
           "lose messages. The clients' histories are checked against these guarantees. pactfs sim "
           "repeats it: scenarios gossip-* and bayou-*.");
    say(s, "Experimental: real networks and disks of several machines. Choosing the later of two "
           "versions assumes clocks that are right to a few seconds.");
}

void explain_lazy(struct speaker *s, const struct contract *contract,
                  const struct explain_state *state)
{
    say_see(s, contract);
    say_durable(s, contract);
    say_rest(s, contract);
    explain_there(s, contract, state);
}

void explain_lazy_brief(struct speaker *s, const struct contract *contract,
                        const struct explain_state *state)
{
    (void)state;
    s->topic = EXPLAIN_SEE;
    say(s, "A machine sees its own changes at once, and those of others shortly afterwards, in "
           "causal order.");
    s->topic = EXPLAIN_DURABLE;
    say(s, "What was %s is on the disk of one replica, and shortly afterwards on those of all %u.",
        contract->cache == CACHE_WRITE_BACK ? "synced" : "acknowledged", contract->replicas);
    s->topic = EXPLAIN_LOSS;
    say(s, "Partitioned machines continue, and concurrent changes make conflict copies; a lost "
           "disk loses the changes that only its replica had.");
}
