/* SPDX-License-Identifier: MIT
 *
 * explain_primary.c: the promise of primary copy. Each sentence rests on a law: views, leases and
 * answers on those of replica/primary_backup, times on membership/view.h, the identity of requests
 * on client/session/remote.h.
 */
#include "core/contract/explain_private.h"
#include "core/contract/programs.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/chunks.h"
#include "core/contract/duration.h"
#include "core/contract/grace.h"
#include "core/contract/lease.h"
#include "core/contract/pages.h"
#include "core/contract/sessions.h"
#include "core/membership/view.h"

struct times {
    char failover[DURATION_TEXT_MAX], lease[DURATION_TEXT_MAX], suspect[DURATION_TEXT_MAX];
    char silence[DURATION_TEXT_MAX], recall[DURATION_TEXT_MAX];
};

static struct times times_of(const struct contract *c)
{
    struct times t;
    struct timing timing = contract_session_timing(c);
    rounded(timing.failover, t.failover);
    rounded(timing_of(c->failover_ns).lease, t.lease);
    rounded(timing.suspect, t.suspect);
    const uint64_t grace = c->cache == CACHE_WRITE_BACK ? contract_grace_ns(c) : 0;
    rounded(grace > timing.silence ? grace : timing.silence, t.silence);
    rounded(timing.lease + timing.lease / 4, t.recall);
    return t;
}

static bool is_seen_at_once(const struct contract *c)
{
    return c->share == SHARE_UNIX || c->share == SHARE_IMMUTABLE;
}

/* What is read, wherever that is. */
static bool is_newest(const struct contract *c)
{
    return c->read == READ_PRIMARY || c->read == READ_QUORUM || contract_reads_here(c);
}

/* Of replicas that each apply all changes. */
static void say_copies(struct speaker *s, const struct contract *c, const struct times *t)
{
    say(s, "Each replica has the whole volume and applies all changes, in one order (order = "
           "total). A machine that has one reads from its own disk, without any message.");
    if (c->read == READ_LATEST) {
        say(s,
            "A read returns the latest write, whichever machine made it: operations are "
            "linearisable (read = latest). So a replica answers by itself only under a lease from "
            "the primary, which lasts %s.",
            t->lease);
        return;
    }
    say(s, "Operations are sequentially consistent (read = one): a machine sees its own changes at "
           "once, never goes back in time, and may see another machine's change with a short lag. "
           "With read = latest there is no lag, but reads stop in a network partition.");
}

static void say_reads(struct speaker *s, const struct contract *c, const struct times *t)
{
    char expire[DURATION_TEXT_MAX];
    if (c->cache == CACHE_EXPIRE) {
        say(s,
            "Another machine's change may be seen up to %s late, separately for names, attributes "
            "and contents; a change on the same machine is seen at once (cache = expire).",
            rounded(c->expire_ns, expire));
        say(s, "No writer waits for other clients' caches. If a program must see the latest write, "
               "choose another contract, or a transaction (pactfs txn).");
    } else if (contract_has_tokens(c)) {
        explain_tokens(s, c);
    } else if (c->replicate == REPLICATE_ACTIVE) {
        say_copies(s, c, t);
    } else if (contract_reads_here(c)) {
        say(s, "A read returns the latest write, whichever machine made it: operations are "
               "linearisable. Any replica answers it from its own disk (read = one). A machine "
               "that has a replica reads large files there, and with access = remote everything.");
        say(s, "A replica does so only under a lease from the primary, which lasts %s.", t->lease);
    } else if (c->read == READ_QUORUM) {
        explain_quorum_reads(s, c);
    } else if (c->read == READ_PRIMARY) {
        say(s, "A read returns the latest write, whichever machine made it: operations are "
               "linearisable (read = primary).");
        say(s,
            "The primary answers reads only under a lease: every other member of the view must "
            "have confirmed it less than %s ago.",
            t->lease);
    } else {
        say(s, "Operations are sequentially consistent, not linearisable (read = one): any one "
               "replica answers a read, and it may lag behind the primary.");
        say(s, "All machines see the writes in one order; each sees its own at once and never goes "
               "back in time, but may see another machine's write late.");
    }
}

/* Of transactions over several volumes. */
static void say_joint(struct speaker *s, const struct contract *c)
{
    say(s,
        "A transaction may span several volumes, and commits in all of them or in none (commit = "
        "%s). %s",
        c->commit == COMMIT_3PC ? "3pc" : "2pc",
        c->commit == COMMIT_3PC
            ? "If its client fails during the commit, the volumes decide as soon as more than half "
              "of them reach each other; until then its files are blocked. All of its volumes need "
              "this setting; otherwise it is as with commit = 2pc."
            : "If its client fails during the commit, the volumes decide as soon as they reach the "
              "first that it had changed; until then its files are blocked.");
}

static void say_transactions(struct speaker *s, const struct contract *c, const struct times *t)
{
    say(s,
        "A command's changes to many files can be one atomic transaction: pactfs txn (isolate = "
        "%s). Transactions and single operations are strictly serialisable%s.",
        c->isolate == ISOLATE_2PL         ? "2pl"
        : c->isolate == ISOLATE_TIMESTAMP ? "timestamp"
                                          : "optimistic",
        is_newest(c) && c->cache != CACHE_EXPIRE && is_seen_at_once(c)
            ? ""
            : ", except for reads outside of transactions");
    if (c->isolate != ISOLATE_OPTIMISTIC)
        say(s,
            "Data that a transaction has read is locked until it ends: other writers wait, for %s "
            "at most; then the transaction is aborted.",
            t->failover);
    else
        say(s, "A transaction is aborted when others have changed what it had read.");
    if (contract_ends_with_view(c))
        say(s, "A transaction is also aborted when a replica fails or comes back.");
}

static void say_kernel_cache(struct speaker *s, const struct contract *c)
{
    if (c->page_cache)
        say(s, "The kernel caches directories, and files that are opened read-only, once they have "
               "not changed for 2s (page-cache = on). No call that begins after a change sees an "
               "older state because of that. A read that overlaps a change can mix both versions, "
               "and before Linux 6.6 contain zeros; splice and sendfile can lag briefly, like "
               "mappings.");
    else if (!contract_pages_obstacle(c))
        say(s,
            "The kernel caches neither the contents of files nor listings (page-cache = off), so "
            "each read is atomic, and reading again is slower than on a local volume.");
}

static void say_see(struct speaker *s, const struct contract *c, const struct times *t)
{
    s->topic = EXPLAIN_SEE;
    if (is_seen_at_once(c))
        say_reads(s, c, t);
    if (c->share != SHARE_UNIX)
        explain_share(s, c);
    if (c->access != ACCESS_REMOTE && c->cache != CACHE_EXPIRE && !contract_has_tokens(c))
        say(s,
            "Each client caches names, attributes and small files under leases. A change by "
            "another machine waits until these are recalled (access = %s). For a client that does "
            "not answer, it waits until the lease expires, for %s at most.",
            c->access == ACCESS_CACHE ? "cache" : "whole-file", t->recall);
    lease_explain(s, c);
    say_kernel_cache(s, c);
    if (c->access == ACCESS_WHOLE_FILE)
        explain_whole_file(s, c);
    if (c->access != ACCESS_REMOTE && c->cache == CACHE_UPDATE)
        say(s, "When another machine changes cached data, the client fetches the new state at once "
               "(cache = write-through+update).");
    if (is_seen_at_once(c))
        explain_operations(s, c);
    if (c->server == SERVER_STATELESS) {
        explain_stateless(s, c);
        return;
    }
    say(s,
        "Locks (flock, fcntl) hold among the programs of all machines, and outlive the primary. A "
        "machine that is silent for %s loses them to others that want them; their holders then get "
        "an "
        "error (EIO) for every change until they unlock.",
        t->silence);
    if (contract_guards_programs(c))
        say(s, "A program that runs on another connected machine cannot be opened for writing or "
               "truncated (Text file busy).");
    say_transactions(s, c, t);
    say_joint(s, c);
}

void explain_clients(struct speaker *s, const struct contract *c)
{
    struct times t = times_of(c);
    say_see(s, c, &t);
}

static void say_written_back(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    say(s,
        "When fsync returns, all earlier changes of that mount are on the disk of every member of "
        "the view: of all %u replicas while none is down, and never of fewer than %u (min-replicas "
        "= %u). Other calls may return earlier (cache = write-back): their changes follow at once, "
        "in order, 16 MiB at most.",
        c->replicas, c->least, c->least);
    explain_write_back_loss(s, c);
}

void explain_write_back_loss(struct speaker *s, const struct contract *c)
{
    if (contract_has_tokens(c))
        say(s, "A write to a file with another client's buffered changes waits until these are "
               "written back; a read does not wait.");
    else
        say(s, "Other machines never see stale data: an access to a file with another client's "
               "buffered changes waits until these are written back.");
    grace_explain(s, c);
}

static void say_synced(struct speaker *s, const struct contract *c)
{
    say(s,
        "When a modifying call returns, every member of the view has the change in memory (durable "
        "= on-fsync). When fsync returns, all earlier changes of that mount are on the disk of "
        "every member: of all %u replicas while none is down, and never of fewer than %u "
        "(min-replicas = %u). Without fsync they get there within a second.",
        c->replicas, c->least, c->least);
    say(s, "Unsynced changes are lost only when all members of the view fail, are partitioned or "
           "restart within that second; then the next fsync on a mount that had changed something "
           "fails.");
}

static void say_answered(struct speaker *s, const struct contract *c)
{
    say(s,
        "When a modifying call returns (write, create, rename, remove and all others, not only "
        "fsync), the change is on the disk of every member of the view: of all %u replicas while "
        "none is down, and never of fewer than %u (min-replicas = %u).",
        c->replicas, c->least, c->least);
    say(s, "Bytes written through a memory mapping (mmap) are covered after msync(MS_SYNC) or "
           "fsync; before that, they may be only in that machine's memory.");
}

static void say_durable(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_DURABLE;
    if (c->cache == CACHE_WRITE_BACK) {
        say_written_back(s, c);
        return;
    }
    if (!is_seen_at_once(c))
        explain_closed(s, c);
    else if (c->durable == DURABLE_SYNCED)
        say_synced(s, c);
    else
        say_answered(s, c);
    say(s, "With fewer than %u %s in the view, changes wait; reads continue.", c->least,
        plural(c->least, "member", "members"));
}

static void say_losses(struct speaker *s, const struct contract *c)
{
    uint32_t losses = explain_within_code(c, c->replicas - 1);
    bool code_limits = losses < c->replicas - 1;
    if (code_limits)
        say(s,
            "There are %u replicas, but old chunks have only %u parity %s. So any %u %s may be "
            "lost, counting those that are down, and no acknowledged change is lost; the loss of "
            "more can destroy old files.",
            c->replicas, losses, plural(losses, "fragment", "fragments"), losses,
            plural(losses, "node", "nodes"));
    else if (c->replicas == 2)
        say(s, "There are 2 replicas. While both are in the view, either may be lost, and no "
               "acknowledged change is lost with it.");
    else
        say(s,
            "There are %u replicas. While all are in the view, any %u of them may be lost, at once "
            "or one after another, and no acknowledged change is lost with them.",
            c->replicas, c->replicas - 1);
    if (c->least == 1)
        say(s, "While the others are down, one replica alone accepts changes (min-replicas = 1): "
               "if its disk is lost before another has caught up, those changes are lost.");
    else if (!code_limits)
        say(s,
            "While others are down, every %schange is still on %u disks at least: any %u more may "
            "be lost.",
            c->durable == DURABLE_SYNCED ? "synced " : "", c->least, c->least - 1);
}

static void say_loss(struct speaker *s, const struct contract *c, const struct times *t)
{
    uint32_t spared = explain_within_code(c, c->replicas - c->least);
    s->topic = EXPLAIN_LOSS;
    say_losses(s, c);
    if (spared)
        say(s,
            "Up to %u %s fail or stop at once, and calls continue within %s, without an error to "
            "programs; meanwhile they wait. This needs a majority of the registry's nodes.",
            spared, plural(spared, "replica may", "replicas may"), t->failover);
    else
        say(s, "Changes wait while any replica is down (min-replicas = replicas), until it is back "
               "or replaced.");
    chunks_explain(s, c);
    if (c->by_rack)
        say(s, "Replicas are placed in different racks, by the nodes' label rack (domain = rack).");
    explain_care(s, c);
}

static void say_partition(struct speaker *s, const struct contract *c, const struct times *t,
                          const struct explain_state *state)
{
    s->topic = EXPLAIN_PARTITION;
    say(s,
        "Within %s, the side continues that reaches the registry's majority and has a member of "
        "the view; with fewer than %u %s there, it can only read.",
        t->failover, c->least, plural(c->least, "member", "members"));
    if (contract_has_tokens(c))
        say(s,
            "On every other side, changes wait, and a machine that has a replica keeps reading "
            "from it%s. It cannot mount the volume again until it reaches the others.",
            contract_has_total_tokens(c)
                ? "; but one with a change under way reads only that until it reaches the others"
                : ", except for files with changes under way");
    else if (contract_reads_alone(c))
        say(s, "On every other side, changes wait, and a machine that has a replica keeps reading "
               "from it: also when it is alone, and after a restart.");
    else if (is_newest(c))
        say(s,
            "On every other side, calls wait: a partitioned primary stops answering when its lease "
            "ends after %s, before another takes over (%s).",
            t->lease, t->suspect);
    else
        say(s, "On every other side, changes wait, and reads may be answered from a replica that "
               "lags.");
    if (c->apart)
        explain_apart(s, c);
    explain_patience(s, state);
    say(s, "Without the registry the volume keeps working as long as the members of the view reach "
           "each other; only the membership of the view cannot change until it is back.");
    say(s,
        "A process that is stopped, or whose disk stalls for more than %s, counts as failed. When "
        "it is back, it takes no part until it has caught up.",
        t->suspect);
    say(s, "A replica that comes back, after however long, catches up automatically while calls "
           "continue.");
}

static void say_rest(struct speaker *s, const struct contract *c)
{
    s->topic = EXPLAIN_PROOF;
    say(s,
        "Tested in simulated cells of three and five replicas: kills, power failures, stopped "
        "processes, disks that freeze, fail, fill and get lost, partitions of all kinds, clocks "
        "that drift, outages of the registry. The clients' histories are checked against these "
        "guarantees. pactfs sim repeats it: scenarios %s.",
        c->replicate == REPLICATE_ACTIVE ? "active-*"
        : contract_reads_here(c)         ? "copies-*"
                                         : "primary-*");
    say(s, "Experimental: real networks and disks of several machines. Histories of real programs "
           "can be recorded and checked: pactfs record, pactfs check.");
    say(s, "It assumes that disks and kernels honour fdatasync, and that clock rates differ by a "
           "tenth at most.");
    say(s, EXPLAIN_STOPPED_CLOCKS);
}

/* --- now --- */

static void say_now(struct speaker *s, const struct contract *c, const struct explain_state *state)
{
    s->topic = EXPLAIN_NOW;
    INVARIANT(state->replica_count <= GROUP_MAX);
    if (!state->running) {
        say(s, "Its current state is not known.");
        return;
    }
    uint32_t there = explain_members(state);
    if (!state->serves && contract_reads_alone(c))
        say(s, "Changes wait: no primary answers. Machines with a replica read from that.");
    else if (!state->serves)
        say(s, "Calls wait: no primary answers.");
    else if (!state->writes)
        say(s,
            "Reads are answered; changes wait, because the view has %u %s and min-replicas = %u.",
            there, plural(there, "member", "members"), c->least);
    else
        say(s, "The volume is available. View %llu has %u of %u replicas.",
            (unsigned long long)state->view, there, c->replicas);
    explain_replicas(s, state);
    if (!state->registry)
        say(s, "The registry is unreachable: the view cannot change.");
    const bool replaces = c->replace_ns && c->replicas > 1;
    if (replaces && state->spares == 0)
        say(s, "There is no spare node: a replica that is lost is replaced when another node has "
               "joined (pactfs invite).");
    else if (replaces)
        say(s, "%u spare %s could take the place of a lost replica.", state->spares,
            plural(state->spares, "node", "nodes"));
    if (state->problems && c->replicas == 1)
        say(s, "%llu damaged places were found since the start; pactfs scrub names their files.",
            (unsigned long long)state->problems);
    else if (state->problems)
        say(s, "%llu damaged places were found since the start; pactfs scrub repairs them.",
            (unsigned long long)state->problems);
}

void explain_primary(struct speaker *s, const struct contract *contract,
                     const struct explain_state *state)
{
    struct times t = times_of(contract);
    say_see(s, contract, &t);
    if (contract->replicas == 1) {
        explain_single(s, contract, state);
    } else {
        say_durable(s, contract);
        explain_crash(s, contract);
        say_loss(s, contract, &t);
        say_partition(s, contract, &t, state);
    }
    explain_versions(s, contract);
    say_rest(s, contract);
    say_now(s, contract, state);
}

void explain_clients_brief(struct speaker *s, const struct contract *contract)
{
    char expire[DURATION_TEXT_MAX];
    s->topic = EXPLAIN_SEE;
    if (!is_seen_at_once(contract))
        say(s,
            "A program that opens a file sees what was last closed, whichever machine wrote it.");
    else if (contract->cache == CACHE_EXPIRE)
        say(s, "Another machine's change may be seen up to %s late.",
            rounded(contract->expire_ns, expire));
    else if (contract_has_tokens(contract))
        explain_tokens_brief(s, contract);
    else if (is_newest(contract))
        say(s, "A read returns the latest write, whichever machine made it.");
    else
        say(s, "All machines see writes in one order, each its own at once (read = one).");
}

void explain_primary_brief(struct speaker *s, const struct contract *contract,
                           const struct explain_state *state)
{
    (void)state;
    struct times t = times_of(contract);
    uint32_t losses = explain_within_code(contract, contract->replicas - 1);
    explain_clients_brief(s, contract);
    if (contract->replicas == 1) {
        explain_single_brief(s, contract);
        return;
    }
    s->topic = EXPLAIN_DURABLE;
    if (contract->cache == CACHE_WRITE_BACK || contract->durable == DURABLE_SYNCED)
        say(s, "A synced change is on the disks of all members of the view, at least %u of %u.",
            contract->least, contract->replicas);
    else
        say(s,
            "An acknowledged change is on the disks of all members of the view, at least %u of %u.",
            contract->least, contract->replicas);
    s->topic = EXPLAIN_LOSS;
    if (contract->replicas > contract->least)
        say(s,
            "While all %u replicas are up, any %u may be lost without losing an acknowledged "
            "change; when a machine fails, calls wait for at most %s.",
            contract->replicas, losses, t.failover);
    else
        say(s,
            "While all %u replicas are up, any %u may be lost without losing an acknowledged "
            "change; when a machine fails, changes wait until it is back or replaced (min-replicas "
            "= replicas).",
            contract->replicas, losses);
    if (contract->cold.kind == COLD_S3)
        say(s, "Old chunks move to S3, and are then as durable as that store.");
    if (contract->data == DATA_CHUNKS)
        say(s, "Large files are in chunks, spread over the nodes.");
}
