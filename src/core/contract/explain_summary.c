/* SPDX-License-Identifier: MIT
 *
 * explain_summary.c: a contract in five lines of the textbook's terms. See explain.h.
 */
#include "core/contract/explain_private.h"

#include "core/base/assert.h"
#include "core/base/line.h"
#include "core/contract/traits.h"

static void replication(struct line *line, const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    line_add(line, "%s, %u %s", traits->name, c->replicas,
             plural(c->replicas, "replica", "replicas"));
    if (c->witnesses)
        line_add(line, " (%u %s)", c->witnesses, plural(c->witnesses, "witness", "witnesses"));
    if (traits->quorum)
        line_add(line, "; of %u votes, reads need %u and writes %u", contract_votes(c),
                 c->read_votes, c->write_votes);
    if (c->apart)
        line_add(line, "; disconnected operation for clients");
}

/* Where all replicas apply the changes in one order. */
static const char *ordered_model(const struct contract *c)
{
    static const char *const at_locks[] = {[SYNC_WEAK] = "weak consistency",
                                           [SYNC_RELEASE] = "release consistency",
                                           [SYNC_ENTRY] = "entry consistency"};
    if (c->share == SHARE_SESSION)
        return "session semantics (close-to-open)";
    if (c->share == SHARE_TRANSACTION)
        return "close-to-open; each open file is a transaction";
    if (c->sync != SYNC_ALWAYS)
        return at_locks[c->sync];
    if (c->order != ORDER_TOTAL)
        return c->order == ORDER_CAUSAL ? "causal consistency" : "FIFO consistency (PRAM)";
    return c->read != READ_ONE || contract_reads_here(c) ? "linearisable"
                                                         : "sequential consistency";
}

static void consistency(struct line *line, const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    char expire[DURATION_TEXT_MAX];
    if (traits->independent)
        line_add(line, "causal and eventual consistency, with %s",
                 traits->commit_order ? "a final commit order" : "session guarantees");
    else if (traits->optimistic)
        line_add(line, "linearisable within a partition; eventual consistency across them");
    else if (c->cache == CACHE_EXPIRE)
        line_add(line, "bounded staleness: a read can be %s out of date",
                 rounded(c->expire_ns, expire));
    else
        line_add(line, "%s", ordered_model(c));
    if (c->share == SHARE_IMMUTABLE)
        line_add(line, "; closed files are immutable");
    if (c->apart)
        line_add(line, "; eventual consistency for offline clients");
}

static void durability(struct line *line, const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    bool at_close = c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION;
    bool at_fsync = c->cache == CACHE_WRITE_BACK || c->durable == DURABLE_SYNCED;
    uint32_t disks = traits->quorum ? quorum_counts_of(c).disks : c->least;
    line_add(line, "when %s returns, a write is on ",
             at_close   ? "close"
             : at_fsync ? "fsync"
                        : "the call");
    if (c->replicas == 1 || traits->independent)
        line_add(line, "one disk%s", traits->independent ? "; gossip spreads it" : "");
    else if (traits->quorum && quorum_counts_of(c).fills_all)
        line_add(line, "all %u disks, or at least %u during a failure", quorum_counts_of(c).copies,
                 disks);
    else if (traits->quorum || traits->byzantine)
        line_add(line, "at least %u %s", disks, plural(disks, "disk", "disks"));
    else if (disks == c->replicas)
        line_add(line, "all %u disks", disks);
    else
        line_add(line, "all %u disks, or at least %u during a failure", c->replicas, disks);
}

static void partition(struct line *line, const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    if (!traits->replicated)
        line_add(line, "CAP does not apply to one machine");
    else if (c->replicas == 1)
        line_add(line, "CP: only clients that reach the replica's node continue%s",
                 c->apart ? "; AP for offline clients" : "");
    else if (contract_is_lazy(c))
        line_add(line, "AP: every side reads and writes; conflicts are %s afterwards",
                 traits->optimistic ? "resolved or undone" : "resolved");
    else if (traits->quorum)
        line_add(line, "CP: only a side with %u of %u votes continues", quorum_counts_of(c).need,
                 contract_votes(c));
    else if (traits->byzantine)
        line_add(line, "CP: only a side with %u of %u replicas continues", c->least, c->replicas);
    else
        line_add(line, "CP: writes need %u of %u replicas and a majority of the registry%s%s",
                 c->least, c->replicas,
                 c->read == READ_ONE && !contract_reads_here(c) ? "; reads elsewhere can be stale"
                                                                : "",
                 c->apart ? "; AP for offline clients" : "");
}

static void faults(struct line *line, const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    uint32_t spared = traits->quorum ? quorum_counts_of(c).spared : c->replicas - c->least;
    if (!traits->replicated)
        line_add(line, "survives a crash or power failure, but not the loss of its disk");
    else if (c->replicas == 1)
        line_add(line, "calls wait while its node is down; the loss of its disk loses all data");
    else if (traits->byzantine)
        line_add(line, "tolerates Byzantine faults of %u of %u replicas", spared, c->replicas);
    else if (spared)
        line_add(line, "tolerates crashes of %u of %u replicas%s; no Byzantine faults",
                 explain_within_code(c, spared), c->replicas,
                 explain_within_code(c, spared) > 1 && !traits->quorum && !contract_is_lazy(c)
                     ? ", while a majority of the registry runs"
                     : "");
    else
        line_add(line, "writes can stop when one replica crashes; no Byzantine faults");
}

static const struct {
    const char *name, *label;
    void (*write)(struct line *line, const struct contract *contract);
} aspects[EXPLAIN_ASPECTS] = {{"replication", "Replication", replication},
                              {"consistency", "Consistency", consistency},
                              {"durability", "Durability", durability},
                              {"partition", "Partition", partition},
                              {"faults", "Faults", faults}};

void explain_summary(const struct contract *contract, struct explain_aspect out[EXPLAIN_ASPECTS])
{
    for (unsigned i = 0; i < EXPLAIN_ASPECTS; i++) {
        struct line line = {.buf = out[i].text, .size = sizeof out[i].text};
        out[i].name = aspects[i].name;
        out[i].label = aspects[i].label;
        aspects[i].write(&line, contract);
        INVARIANT(line.len + 1 < line.size);
    }
}
