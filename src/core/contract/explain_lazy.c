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
        say(s, "A mount answers changes by itself while no other mount of its replica uses the "
               "files, and writes them back in order (cache = write-back). If it loses its leases "
               "first, the changes are applied to what others have made of the files meanwhile; "
               "one that is no longer possible is kept for pactfs unsent, and the next fsync "
               "fails. It waits "
               "five times failover for a silent replica before it sends them to another; they "
               "may then become conflict copies.");
}

static void say_see(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_SEE;
    say(s,
        "Each replica answers its clients on its own, without waiting for others (replicate = %s). "
        "A machine sees its own changes at once, and those of others when gossip has brought them "
        "to its replica: a moment later, while the replicas reach each other.",
        c->replicate == REPLICATE_BAYOU ? "bayou" : "gossip");
    say(s, "Changes are seen in causal order: whoever sees one also sees all that its author had "
           "seen, or what is later and has taken its place. A mount never goes back in time and "
           "never misses its own changes, also when it has to ask another replica.");
    say(s, "Two machines may change the same file without knowing of each other. Then the later "
           "version keeps the name, and the other becomes a conflict copy; what one removes and "
           "the other changes stays. pactfs conflicts lists the conflicts, and merges versions.");
    if (c->replicate == REPLICATE_BAYOU)
        say(s,
            "A change is tentative until more than half of the replicas have it and have decided "
            "its place; then it is committed, and nothing comes before it any more. "
            "getfattr -n system.pactfs.state FILE says which it is, and pactfs mount "
            "--committed shows only what is committed.");
    say_cache(s, c);
    explain_operations(s, c);
    say(s, "Locks (flock, fcntl) hold among the programs that use one replica. Programs elsewhere "
           "may have the same lock: use a volume with a primary where that matters.");
    say(s, "Names can be unique everywhere, for bookings and locks: in a directory with the "
           "attribute user.pactfs.update = forced a name is made, moved or removed when more than "
           "half of the replicas have decided it, and such changes wait while fewer are there.");
    say(s, "There are no transactions over several operations (pactfs txn), and no files without a "
           "name (O_TMPFILE).");
}

static void say_durable(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    say(s, "%s The other %u %s it a moment later.",
        c->cache == CACHE_WRITE_BACK
            ? "When fsync returns, every earlier change of the mount is on the disk of its "
              "replica. Until then it may be in the mount's memory alone, and is lost with that."
            : "When a call that changes something returns, the change is on the disk of the "
              "replica that answered it.",
        c->replicas - 1, plural(c->replicas - 1, "replica gets", "replicas get"));
    say(s, "Bytes written through a memory mapping (mmap) count from msync(MS_SYNC) or fsync on.");
    explain_size(s, c);
}

static void say_rest(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_CRASH;
    say(s, "A replica that crashes has all that it had answered when it is back, and no operation "
           "half done. Its machines ask another one meanwhile; a call that was under way takes "
           "effect once.");
    s->topic = EXPLAIN_LOSS;
    say(s, "When a disk is lost, the changes that only its replica had are lost: those of the last "
           "moment, or of a whole network partition. pactfs volume show says what only one replica "
           "has.");
    say(s, "Every byte has a checksum: damaged data is never served.");
    say(s, "Deleting a file deletes it on all replicas: keep backups.");
    s->topic = EXPLAIN_PARTITION;
    say(s, "Everything goes on: each machine that reaches one replica reads and writes, for "
           "however long. When the replicas reach each other again, also by way of a third, "
           "anti-entropy brings all changes to all of them, and they converge to the same tree "
           "(eventual consistency).");
    say(s, "The replicas compare digests of their files every hour, and in pactfs scrub. One that "
           "differs, or was restored from an old copy, hands over what only it has, and copies the "
           "volume.");
    explain_versions(s, c);
    say(s, "A snapshot holds what the replica that takes it has received by then.");
    s->topic = EXPLAIN_PROOF;
    say(s, "Tested in simulated cells of three and five replicas that are partitioned, crash and "
           "lose messages. The clients' histories are checked against these guarantees. pactfs sim "
           "repeats it: scenarios gossip-* and bayou-*.");
    say(s, "Known faults: while a replica runs release 0.2, merges can lose or mix versions. See "
           "docs/guides/conflicts.md.");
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
    say(s, "A machine sees its own changes at once, and those of others a moment later, in causal "
           "order.");
    s->topic = EXPLAIN_DURABLE;
    say(s, "What was %s is on the disk of one replica, and a moment later on those of all %u.",
        contract->cache == CACHE_WRITE_BACK ? "synced" : "answered", contract->replicas);
    s->topic = EXPLAIN_LOSS;
    say(s, "Partitioned machines continue, and conflicts make copies; a lost disk "
           "takes with it the changes that only its replica had.");
}
