/* SPDX-License-Identifier: MIT
 *
 * explain_quorum.c: the promise of replicas that vote. Each sentence rests on the laws of
 * scheme_quorum.c: who reads or writes meets somebody who knows the latest write.
 */
#include "core/contract/explain_private.h"

#include "core/base/assert.h"
#include "core/contract/sessions.h"
#include "core/contract/votes.h"

struct quorum_counts quorum_counts_of(const struct contract *c)
{
    struct quorum_counts n = {.votes = contract_votes(c), .copies = c->replicas - c->witnesses};
    n.need = c->read_votes > c->write_votes ? c->read_votes : c->write_votes;
    n.spared = votes_fewest(c, n.votes - n.need + 1) - 1;
    if (n.spared > n.copies - c->least)
        n.spared = n.copies - c->least;
    uint32_t voters = votes_fewest(c, c->write_votes);
    n.disks = voters > c->witnesses + c->least ? voters - c->witnesses : c->least;
    n.fills_all = n.disks < n.copies && !c->vote_count && c->write_votes == n.copies;
    return n;
}

void explain_quorum_reads(struct speaker *s, const struct contract *c)
{
    say(s, "A read returns the latest write, whichever machine made it: operations are "
           "linearisable.");
    say(s,
        "A write needs %u of %u votes (write = quorum(%u)), and each read asks for %u (read = "
        "quorum(%u)): so the quorums overlap, and a read always sees the latest write.",
        c->write_votes, contract_votes(c), c->write_votes, c->read_votes, c->read_votes);
    if (c->access == ACCESS_REMOTE)
        say(s, "Clients cache nothing (access = remote), so each read takes a round trip.");
}

static void say_durable(struct speaker *s, const struct contract *c, const struct quorum_counts *n)
{
    bool at_fsync = c->cache == CACHE_WRITE_BACK;
    bool at_close = c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION;
    s->topic = EXPLAIN_DURABLE;
    say(s,
        "When %s, replicas with %u of %u votes have %s on their disks, and the data is on %u %s at "
        "least (min-replicas = %u). %s",
        at_fsync   ? "fsync returns"
        : at_close ? "close or fsync returns"
                   : "a modifying call returns (write, create, rename, remove and all others, not "
                     "only fsync)",
        c->write_votes, n->votes,
        at_fsync   ? "all earlier changes of that mount"
        : at_close ? "the file"
                   : "it",
        n->disks, plural(n->disks, "disk", "disks"), c->least,
        n->fills_all ? "While all replicas with data answer, it is on all their disks."
                     : "The others follow.");
    if (at_fsync) {
        say(s, "Other calls may return before (cache = write-back): their changes follow at once, "
               "in order, 16 MiB at most.");
        explain_write_back_loss(s, c);
    } else if (!at_close) {
        say(s, "Bytes written through a memory mapping (mmap) are covered after msync(MS_SYNC) or "
               "fsync; before that, they may be only in that machine's memory.");
    }
}

static void say_witness(struct speaker *s, const struct contract *c)
{
    if (c->witnesses == 0)
        return;
    if (c->witness[0])
        say(s, "%s is a witness (witness = %s).", c->witness, c->witness);
    else
        say(s, "%u of the replicas %s (witness = %u).", c->witnesses,
            plural(c->witnesses, "is a witness", "are witnesses"), c->witnesses);
    say(s, "A witness votes, and records which version is the latest, but stores no data: it needs "
           "little space, and cannot restore data. Its vote replaces only that of a replica which "
           "does not answer, whose disk has stalled or is full, or which is catching up after an "
           "outage. Changes wait for a replica that is merely slow.");
}

static void say_disks(struct speaker *s, const struct quorum_counts *n)
{
    if (n->disks > 1)
        say(s,
            "Of the disks with data, any %u may be lost, and no acknowledged change is lost with "
            "them.",
            n->disks - 1);
    if (n->disks > 1 && n->disks > n->spared)
        return;
    say(s,
        "While another replica is down or catching up, the data of a change may be on %u %s only. "
        "If %s "
        "before another has caught up, calls wait until it is back; if the data is lost, so are "
        "the changes acknowledged meanwhile, and no stale data is served in their place.",
        n->disks, plural(n->disks, "disk", "disks"),
        plural(n->disks, "that machine fails", "those machines fail"));
}

static void say_loss(struct speaker *s, const struct contract *c, const struct quorum_counts *n)
{
    char failover[DURATION_TEXT_MAX];
    s->topic = EXPLAIN_LOSS;
    say(s, "There are %u replicas with data.", n->copies);
    say_witness(s, c);
    if (n->spared && c->witnesses)
        say(s,
            "Any %u of the %u replicas may fail, freeze or be partitioned: the others outvote %s. "
            "Calls wait until the others have noticed that, or have elected another primary: for "
            "%s at most, and four times as long for a disk that has stalled.",
            n->spared, c->replicas, plural(n->spared, "it", "them"),
            rounded(c->failover_ns, failover));
    else if (n->spared)
        say(s,
            "Any %u of the %u replicas may fail, freeze, be slow or be partitioned: the others "
            "outvote %s, and calls continue without a noticeable pause. Only when the primary is "
            "among them, calls wait until the others have elected another: for %s at most.",
            n->spared, c->replicas, plural(n->spared, "it", "them"),
            rounded(c->failover_ns, failover));
    else
        say(s,
            "The failure of some replicas blocks calls until they are back: the others have too "
            "few votes, or too few replicas with data (min-replicas = %u).",
            c->least);
    if (c->cache == CACHE_WRITE_BACK)
        say(s,
            "If a client with write-back fails together with the primary, the others wait for it "
            "for another %s; calls that need its files also wait for its grace period.",
            rounded(contract_session_timing(c).failover / 4, failover));
    say_disks(s, n);
    explain_care(s, c);
}

static void say_partition(struct speaker *s, const struct contract *c,
                          const struct quorum_counts *n, const struct explain_state *state)
{
    s->topic = EXPLAIN_PARTITION;
    say(s,
        "The side continues that has %u of %u votes, and %u %s of the data. On every other side, "
        "calls wait.",
        n->need, n->votes, c->least, plural(c->least, "replica", "replicas"));
    explain_patience(s, state);
    say(s, "That needs no registry: while it is unreachable, only the placement of replicas cannot "
           "change.");
    if (c->server == SERVER_STATEFUL)
        say(s, "A transaction over several volumes whose client fails during the commit blocks its "
               "files until the registry is reachable.");
    say(s, "A replica that comes back, after however long, catches up automatically while calls "
           "continue.");
}

static void say_proof(struct speaker *s)
{
    s->topic = EXPLAIN_PROOF;
    say(s, "Tested in simulated cells with crashes, partitions and failing disks. pactfs sim "
           "repeats it: scenarios quorum-* and mirror-*.");
    say(s, "Experimental: real networks and disks of several machines.");
    say(s, "Histories of real programs can be recorded and checked: pactfs record, pactfs check.");
    say(s, "It assumes that disks and kernels honour fdatasync.");
    say(s, EXPLAIN_STOPPED_CLOCKS);
}

static void say_now(struct speaker *s, const struct explain_state *state)
{
    s->topic = EXPLAIN_NOW;
    INVARIANT(state->replica_count <= GROUP_MAX);
    if (!state->running) {
        say(s, "Its current state is not known.");
        return;
    }
    if (!state->serves)
        say(s, "Calls wait: too few votes are reachable, or no reachable replica has the latest "
               "changes. pactfs volume show names the cause.");
    else if (!state->writes)
        say(s, "Reads are answered; changes wait for more replicas.");
    else
        say(s, "The volume is available.");
    explain_replicas(s, state);
}

void explain_quorum(struct speaker *s, const struct contract *contract,
                    const struct explain_state *state)
{
    struct quorum_counts n = quorum_counts_of(contract);
    INVARIANT(contract->read == READ_QUORUM);
    explain_clients(s, contract);
    say_durable(s, contract, &n);
    explain_crash(s, contract);
    say_loss(s, contract, &n);
    say_partition(s, contract, &n, state);
    explain_versions(s, contract);
    say_proof(s);
    say_now(s, state);
}

void explain_quorum_brief(struct speaker *s, const struct contract *contract,
                          const struct explain_state *state)
{
    struct quorum_counts n = quorum_counts_of(contract);
    (void)state;
    explain_clients_brief(s, contract);
    s->topic = EXPLAIN_DURABLE;
    say(s, "What was %s has %u of %u votes, and its data is on %u %s at least.",
        contract->cache == CACHE_WRITE_BACK ? "synced" : "acknowledged", contract->write_votes,
        n.votes, n.disks, plural(n.disks, "disk", "disks"));
    s->topic = EXPLAIN_LOSS;
    if (n.spared)
        say(s, "Any %u of %u replicas may fail, be slow or be partitioned, and calls continue.",
            n.spared, contract->replicas);
    else
        say(s, "When a replica fails, calls may wait until it is back.");
}
