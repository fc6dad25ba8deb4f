/* SPDX-License-Identifier: MIT
 *
 * explain_common.c: what is promised alike wherever there are several copies.
 */
#include "core/contract/explain_private.h"

#include <stdio.h>
#include <string.h>

#include "core/contract/size.h"
#include "core/membership/view.h"

const char *plural(uint64_t n, const char *one, const char *many)
{
    return n == 1 ? one : many;
}

const char *rounded(uint64_t ns, char buf[DURATION_TEXT_MAX])
{
    return duration_print((ns + DURATION_MS - 1) / DURATION_MS * DURATION_MS, buf);
}

uint32_t explain_within_code(const struct contract *c, uint32_t failures)
{
    return c->cold.kind == COLD_RS && c->cold.parity < failures ? c->cold.parity : failures;
}

void explain_operations(struct speaker *s, const struct contract *c)
{
    say(s,
        "Every machine %smay mount the volume; nothing has to be closed or opened again to be seen "
        "elsewhere.",
        c->replicate == REPLICATE_BYZANTINE ? "with the key of its owner " : "");
    say(s, "A read or write of more than 1 MiB is several operations. A large file is truncated in "
           "several operations too, from its end. Appends (O_APPEND) of several machines do not "
           "overwrite each other. Reading does not update access times.");
    say(s, "A memory mapping (mmap) may show other machines' writes only after the file is "
           "reopened or its attributes are read. Stores into the mapping are visible elsewhere "
           "after msync(MS_SYNC), fsync or munmap, or when the kernel writes them back.");
    if (c->read != READ_ONE && c->cache != CACHE_EXPIRE)
        say(s,
            "Before Linux 6.6, a program may see a write on its own machine while that is still "
            "under way, before other machines can, and miss %s.",
            c->page_cache
                ? "another machine's change of a file's size, while a program here "
                  "extends that file without a pause"
                : "another machine's latest write, while other programs here use the file");
}

void explain_stateless(struct speaker *s, const struct contract *c)
{
    const struct timing timing = contract_timing(c);
    char visit[DURATION_TEXT_MAX], gone[DURATION_TEXT_MAX]; /* see timing.visit */
    rounded(timing.visit, visit);
    rounded(timing.visit + timing.failover, gone);
    say(s, "The replicas keep no state about clients (server = stateless): any number may come and "
           "go without notice. Each request is self-contained, so any replica takes it: a client "
           "that reaches one replica reaches the volume.");
    say(s,
        "Locks (flock, fcntl) hold among the programs of all machines, and outlive the primary: "
        "they are leases, which a client renews. A client that cannot renew them for %s loses "
        "them; its programs get an error (EIO) if they continue to rely on them. Others can get "
        "them %s after its last contact; no new lock is granted for that long after a failover.",
        visit, gone);
    say(s,
        "A deleted file stays usable for programs that have it open, unless their machine is "
        "partitioned for longer than %s.",
        gone);
    if (!contract_certifies(c)) {
        say(s, "There are no transactions over several operations (pactfs txn).");
        return;
    }
    say(s,
        "A command's changes to many files can be one atomic transaction: pactfs txn. A "
        "transaction runs on the nearest replica, without locks. It is validated at its commit: if "
        "others have changed what it had read, it is aborted. %s It covers only this volume.",
        contract_reads_here(c)
            ? "Transactions and single operations are strictly serialisable."
            : "Transactions are serialisable; one that only reads may see an earlier state.");
}

void explain_size(struct speaker *s, const struct contract *c)
{
    char size[SIZE_TEXT_MAX];
    if (c->size_bytes)
        say(s,
            "The volume takes at most %s of each disk, old versions included (size = %s). When "
            "that is full, calls that need more fail (No space left on device).",
            size_print(c->size_bytes, size), size);
}

void explain_crash(struct speaker *s, const struct contract *c)
{
    char lapse[DURATION_TEXT_MAX];
    explain_size(s, c);
    s->topic = EXPLAIN_CRASH;
    say(s,
        "After replicas crash, even all at once, the volume is as it was after a prefix of the "
        "operations in the primary's order, with everything that was %s, and no operation half "
        "done.",
        c->cache == CACHE_WRITE_BACK || c->durable == DURABLE_SYNCED ? "synced" : "acknowledged");
    if (c->durable == DURABLE_SYNCED)
        say(s,
            "When all replicas restart at once, they wait for one another, for %s at most; the "
            "most recent one becomes the primary.",
            rounded(contract_timing(c).lapse, lapse));
    say(s, "A call that is under way when the primary fails is retried at the next primary, and "
           "takes effect once.");
    if (c->cache != CACHE_WRITE_BACK)
        say(s, "If a client's machine crashes, each of its unacknowledged calls has happened "
               "wholly or not at all.");
    say(s, "If only the client process of a mount is killed, another takes over while programs "
           "wait.");
}

void explain_care(struct speaker *s, const struct contract *c)
{
    char replace[DURATION_TEXT_MAX];
    rounded(c->replace_ns, replace);
    if (c->replace_ns)
        say(s,
            "A replica that is down for longer than %s is replaced on a spare node, if there is "
            "one (replace = %s).",
            replace, replace);
    else
        say(s,
            "A replica that is permanently lost is not replaced automatically (replace = never).");
    say(s, "Every byte has a checksum: damaged data is never served; pactfs scrub finds it and "
           "repairs it from another replica.");
    say(s, "Deleting a file deletes it on all replicas: keep backups.");
}

void explain_patience(struct speaker *s, const struct explain_state *state)
{
    char patience[DURATION_TEXT_MAX];
    if (state->patience_ms)
        say(s,
            "Calls wait for %s at most, then they get an error. A waiting program can be killed at "
            "once.",
            duration_print(state->patience_ms * DURATION_MS, patience));
}

static void explain_snapshots(struct speaker *s, const struct contract *c)
{
    char kept[KEPT_TEXT_MAX];
    bool below = c->share != SHARE_SESSION && c->share != SHARE_TRANSACTION;
    say(s,
        "A named snapshot keeps the volume as it is now, until it is deleted: pactfs snapshot "
        "create VOLUME NAME. %s",
        below ? "Below each directory, .snapshots/NAME shows it as it was then."
              : "pactfs mount --at NAME shows it as it was then.");
    if (kept_any(c->snapshots))
        say(s,
            "Snapshots are also taken on a schedule, and deleted when there are more than: %s "
            "(snapshots).",
            kept_print(c->snapshots, kept));
}

void explain_versions(struct speaker *s, const struct contract *c)
{
    char kept[DURATION_TEXT_MAX];
    s->topic = EXPLAIN_VERSIONS;
    explain_snapshots(s, c);
    if (c->versions == VERSIONS_NONE) {
        say(s, "Apart from snapshots, only the newest version of each file is kept (versions = "
               "none).");
        return;
    }
    duration_print_days(c->versions_ns, kept);
    say(s,
        "The whole volume can be read as of any time in the last %s, deleted files included: "
        "pactfs mount --at TIME (versions = %s). Overwritten and deleted data takes disk space "
        "until then, even when the disks are full.",
        kept, c->versions == VERSIONS_CLOSE ? "close" : "write");
    if (c->versions == VERSIONS_CLOSE)
        say(s, "Each close after a write makes a numbered version, which is kept for that time "
               "after the next one: pactfs version list FILE shows them.");
    if (c->versions_last)
        say(s, "The last %u versions of each existing file are kept, however old they are.",
            c->versions_last);
    say(s, "The history begins when versions were turned on. New and repaired replicas get it too; "
           "a replica that rebuilds a damaged index loses it. It is no backup: it is lost with the "
           "volume.");
}

static const char *short_time(uint64_t ms, char buf[DURATION_TEXT_MAX])
{
    uint64_t s = ms / 1000;
    if (s < 120)
        snprintf(buf, DURATION_TEXT_MAX, "%llu s", (unsigned long long)s);
    else if (s < 7200)
        snprintf(buf, DURATION_TEXT_MAX, "%llu min", (unsigned long long)(s / 60));
    else
        snprintf(buf, DURATION_TEXT_MAX, "%llu h", (unsigned long long)(s / 3600));
    return buf;
}

static bool has_part(const struct explain_replica *r, const char *part)
{
    return strcmp(r->part, part) == 0;
}

static void say_replica(struct speaker *s, const struct explain_replica *r)
{
    char a[DURATION_TEXT_MAX];
    const char *witness = r->witness ? ", a witness," : "";
    if (has_part(r, "witness")) {
        say(s, "%.64s is a witness.", r->node);
    } else if (has_part(r, "replica")) {
        say(s, "%.64s is up.", r->node);
    } else if (has_part(r, "primary")) {
        say(s, "%.64s is the primary.", r->node);
    } else if (has_part(r, "replica")) {
        say(s, "%.64s is up.", r->node);
    } else if (has_part(r, "backup") && r->lag_ms >= 1000) {
        say(s, "%.64s is a backup, %s behind.", r->node, short_time(r->lag_ms, a));
    } else if (has_part(r, "backup")) {
        say(s, "%.64s is a backup.", r->node);
    } else if (has_part(r, "joining") && r->repair_left_ms != UINT64_MAX) {
        say(s, "%.64s is catching up: %llu MiB, about %s, are left.", r->node,
            (unsigned long long)(r->lag_bytes >> 20), short_time(r->repair_left_ms, a));
    } else if (has_part(r, "joining")) {
        say(s, "%.64s is catching up.", r->node);
    } else if (r->away_ms) {
        say(s, "%.64s%s has not answered for %s.", r->node, witness, short_time(r->away_ms, a));
    } else {
        say(s, "%.64s%s does not answer.", r->node, witness);
    }
}

void explain_replicas(struct speaker *s, const struct explain_state *state)
{
    for (uint32_t i = 0; i < state->replica_count; i++)
        say_replica(s, &state->replicas[i]);
}

uint32_t explain_members(const struct explain_state *state)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < state->replica_count; i++)
        count += has_part(&state->replicas[i], "primary") ||
                 has_part(&state->replicas[i], "backup") ||
                 has_part(&state->replicas[i], "replica");
    return count;
}

void explain_there(struct speaker *s, const struct contract *c, const struct explain_state *state)
{
    s->topic = EXPLAIN_NOW;
    if (!state->running) {
        say(s, "Its current state is not known.");
        return;
    }
    uint32_t there = explain_members(state);
    if (c->least > 1)
        say(s, "%u of %u replicas %s up; %u are needed.", there, c->replicas,
            plural(there, "is", "are"), c->least);
    else
        say(s, "%u of %u replicas %s up.", there, c->replicas, plural(there, "is", "are"));
    explain_replicas(s, state);
}
