/* SPDX-License-Identifier: MIT
 *
 * explain_optimist.c: the promise where both sides of a cut go on as one copy each. It rests on the
 * laws of replica/gossip/optimistic (who answers: orderer.c; what is undone: judge.h), and, of
 * single changes that met, on those of replica/reconcile/replay.h.
 */
#include "core/contract/explain_private.h"

static void say_see(struct speaker *s, const struct contract *c)
{
    const struct timing timing = contract_timing(c);
    char gone[DURATION_TEXT_MAX]; /* see timing.visit */
    s->topic = EXPLAIN_SEE;
    say(s, "Machines whose replicas reach each other see one state: a read returns the latest "
           "write, whichever of them made it (replicate = available-optimistic). One replica "
           "orders all changes, and another takes over when it fails.");
    say(s, "A command's changes to many files can be one atomic transaction: pactfs txn. If others "
           "have changed what it had read, it is aborted. A transaction changes at most 1 MiB, "
           "covers only this volume, and may be undone after a network partition (see below).");
    explain_operations(s, c);
    say(s,
        "Locks (flock, fcntl) hold among the programs of all machines that reach each other. A "
        "program on the other side of a network partition may hold the same lock. After a "
        "failover, no new lock is granted for %s.",
        rounded(timing.visit + timing.failover, gone));
    say(s, "There are no files without a name (O_TMPFILE).");
}

static void say_durable(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    say(s,
        "When a modifying call returns, the change is on the disks of all reachable replicas: of "
        "all %u, unless some are down or partitioned.",
        c->replicas);
    say(s,
        "Bytes written through a memory mapping (mmap) are covered after msync(MS_SYNC) or fsync.");
    explain_size(s, c);
}

static void say_rest(struct speaker *s)
{
    s->topic = EXPLAIN_CRASH;
    say(s,
        "After a crash, a replica has every change that it had acknowledged, and no operation half "
        "done. The others continue meanwhile; a call that was under way takes effect once.");
    s->topic = EXPLAIN_LOSS;
    say(s, "An acknowledged change is lost only with the disks of all replicas that were reachable "
           "then. For a replica that was partitioned from all others, that is its own disk. pactfs "
           "volume show counts the changes that only one replica has.");
    say(s, "Every byte has a checksum: damaged data is never served.");
    say(s, "Deleting a file deletes it on all replicas: keep backups.");
}

static void say_partition(struct speaker *s, const struct contract *c,
                          const struct explain_state *state)
{
    char wait[DURATION_TEXT_MAX];
    s->topic = EXPLAIN_PARTITION;
    say(s,
        "Both sides continue, with all replicas that they reach, even one. Calls wait for about %s "
        "until the partition is detected.",
        rounded(c->failover_ns, wait));
    explain_patience(s, state);
    say(s, "When the partition heals, the replicas exchange their changes. Of two machines that "
           "changed the same file, the later version keeps the name, and the other becomes a "
           "conflict copy.");
    say(s, "Transactions of the two sides may not be serialisable, such as when both have "
           "incremented one counter. Then one of them is undone, whole, although it had committed; "
           "so are transactions that have read what it wrote. pactfs txn warns of that while a "
           "replica is away. What single operations did is never undone.");
    say(s, "pactfs conflict list shows each undone transaction, and its writes are kept in a "
           "directory in the root of the volume (found...). When getfattr -n system.pactfs.state "
           "FILE says "
           "\"stable\", the file's changes can no longer be undone.");
}

static void say_past(struct speaker *s)
{
    s->topic = EXPLAIN_VERSIONS;
    say(s, "Only the newest version of each file is kept, and both versions of a conflict. There "
           "are no snapshots.");
    s->topic = EXPLAIN_PROOF;
    say(s, "Tested in simulated cells of three replicas that are partitioned, crash and lose "
           "messages. The clients' histories are checked against these guarantees. pactfs sim "
           "repeats it: scenarios optimist-*.");
    say(s, "Experimental: everything else. Choosing the later of two versions assumes clocks that "
           "are right to a few seconds.");
}

void explain_optimist(struct speaker *s, const struct contract *contract,
                      const struct explain_state *state)
{
    say_see(s, contract);
    say_durable(s, contract);
    say_rest(s);
    say_partition(s, contract, state);
    say_past(s);
    explain_there(s, contract, state);
}

void explain_optimist_brief(struct speaker *s, const struct contract *contract,
                            const struct explain_state *state)
{
    (void)state;
    s->topic = EXPLAIN_SEE;
    say(s, "Machines that reach each other see each write at once. Partitioned machines continue; "
           "when they reconnect, transactions that are not serialisable are undone, and listed by "
           "pactfs conflict list.");
    s->topic = EXPLAIN_DURABLE;
    say(s,
        "An acknowledged change is on the disks of all replicas that were reachable: of all %u, "
        "unless some are down.",
        contract->replicas);
    s->topic = EXPLAIN_LOSS;
    say(s, "It survives as long as one of these disks is left.");
}
