/* SPDX-License-Identifier: MIT
 *
 * traits.c: see traits.h.
 */
#include "core/contract/traits.h"

#include <string.h>

#include "core/contract/pages.h"
#include "core/contract/rules.h"

#define FINAL       "every change is final when it is acknowledged"
#define ORDERED     "all changes are put in one order before they take effect"
#define ALONE       "each replica accepts changes on its own"
#define REORDERED   "a change can be ordered before earlier ones, so there is no fixed past state"
#define UNCOUNTED   "replicas accept changes independently, so none knows the total usage"
#define UNVERIFIED  "a past state cannot be verified against all replicas"
#define NOT_HOARDED "the changes of offline clients could not be reintegrated"

/* clang-format off */
#define ORDERED_LACKS \
    [FEATURE_RULES] = ORDERED, [FEATURE_COMMITTED_READS] = FINAL
#define LAZY_LACKS \
    [FEATURE_VERSIONS] = REORDERED, [FEATURE_OFFLINE] = "each replica works offline by itself", \
    [FEATURE_WATCH] = "its changes have no final order when they are made"
#define ALONE_LACKS \
    LAZY_LACKS, [FEATURE_QUOTAS] = UNCOUNTED, [FEATURE_MOVE] = ALONE, \
    [FEATURE_TRANSACTIONS] = ALONE, [FEATURE_JOINT_TRANSACTIONS] = ALONE
#define READ_ANY(called, led_by) \
    {.name = (called), .leader = (led_by), .replicated = true, \
     .lacks = {ORDERED_LACKS, [FEATURE_OFFLINE] = NOT_HOARDED}}

static const struct traits table[] = {
    [REPLICATE_ONE] = {
        .name = "none", .leader = "the only replica",
        .lacks = {ORDERED_LACKS,
                  [FEATURE_VERSIONS] = "there is no cell",
                  [FEATURE_TRANSACTIONS] = "there is no cell",
                  [FEATURE_JOINT_TRANSACTIONS] = "there is no cell",
                  [FEATURE_OFFLINE] = "there is no cell",
                  [FEATURE_WATCH] = "its one mount already reports all changes to inotify",
                  [FEATURE_MOVE] = "there is one replica",
                  [FEATURE_AGREE] = "there is one replica"}},
    [REPLICATE_PRIMARY] = {
        .name = "primary-backup", .leader = "the primary", .replicated = true,
        .lacks = {ORDERED_LACKS}},
    [REPLICATE_QUORUM] = {
        .name = "quorum consensus", .leader = "the elected primary", .replicated = true,
        .quorum = true,
        .lacks = {ORDERED_LACKS, [FEATURE_OFFLINE] = NOT_HOARDED}},
    [REPLICATE_WRITE_ALL] = READ_ANY("read-one/write-all", "the primary"),
    [REPLICATE_AVAILABLE] = READ_ANY("available copies", "the primary"),
    [REPLICATE_PARTITION] = READ_ANY("virtual partitions", "the primary"),
    [REPLICATE_ACTIVE] = READ_ANY("active replication", "the sequencer"),
    [REPLICATE_GOSSIP] = {
        .name = "lazy replication by gossip", .leader = "the primary", .replicated = true,
        .independent = true,
        .lacks = {ALONE_LACKS, [FEATURE_COMMITTED_READS] = "no order of changes is committed"}},
    [REPLICATE_BAYOU] = {
        .name = "lazy replication with a commit order (Bayou)", .leader = "the primary",
        .replicated = true, .independent = true, .commit_order = true,
        .lacks = {ALONE_LACKS}},
    [REPLICATE_OPTIMIST] = {
        .name = "optimistic replication", .leader = "the primary", .replicated = true,
        .optimistic = true,
        .lacks = {LAZY_LACKS,
                  [FEATURE_SNAPSHOTS] = REORDERED,
                  [FEATURE_QUOTAS] = UNCOUNTED,
                  [FEATURE_JOINT_TRANSACTIONS] = "a transaction can be undone after a partition",
                  [FEATURE_RULES] = "changes are undone after a partition, and never run again",
                  [FEATURE_COMMITTED_READS] = "no order of changes is committed",
                  [FEATURE_MOVE] =
                      "replicas that reach each other choose one that orders the changes"}},
    [REPLICATE_BYZANTINE] = {
        .name = "Byzantine agreement (PBFT)", .leader = "the primary", .replicated = true,
        .byzantine = true,
        .lacks = {ORDERED_LACKS,
                  [FEATURE_QUOTAS] = "the replicas do not agree on usage",
                  [FEATURE_SNAPSHOTS] = UNVERIFIED,
                  [FEATURE_VERSIONS] = UNVERIFIED,
                  [FEATURE_TRANSACTIONS] = "the replicas agree on single operations only",
                  [FEATURE_JOINT_TRANSACTIONS] = "the replicas agree on single operations only",
                  [FEATURE_OFFLINE] = NOT_HOARDED,
                  [FEATURE_WATCH] = "no single replica is trusted to report changes",
                  [FEATURE_MOVE] = "the replicas take turns as the primary"}},
};
/* clang-format on */

#define USE_STRONG "Use a volume with preset strong for that"

static const struct {
    const char *lack, *way_out;
} features[FEATURES] = {
    [FEATURE_QUOTAS] = {"has no quotas", USE_STRONG},
    [FEATURE_SNAPSHOTS] = {"has no snapshots", USE_STRONG},
    [FEATURE_VERSIONS] = {"keeps no earlier versions", USE_STRONG},
    [FEATURE_TRANSACTIONS] = {"has no transactions", USE_STRONG},
    [FEATURE_JOINT_TRANSACTIONS] = {"takes no part in transactions over several volumes",
                                    USE_STRONG},
    [FEATURE_RULES] = {"has no rules", "They are for replicate = bayou or gossip"},
    [FEATURE_COMMITTED_READS] = {"cannot be mounted with --committed",
                                 "That is for volumes with replicate = bayou"},
    [FEATURE_CONFLICTS] =
        {"has no conflicts",
         "They arise with offline = yes, or replicate = gossip, bayou or available-optimistic"},
    [FEATURE_OFFLINE] = {"cannot be hoarded", "Use a volume with preset offline for that"},
    [FEATURE_MOVE] = {"has no primary that could be moved",
                      "pactfs volume show lists its replicas"},
    [FEATURE_AGREE] = {"cannot be compared by digests", "pactfs scrub verifies each replica"},
    [FEATURE_RESCUE] = {"cannot be rescued",
                        "Start a member of its view again, or restore a backup into a new volume"},
    [FEATURE_WATCH] = {"has no change feed", USE_STRONG},
    [FEATURE_DISK_CACHE] = {"has no disk cache", "Mount it without a cache size"},
};

const struct traits *contract_traits(const struct contract *contract)
{
    INVARIANT((unsigned)contract->replicate < sizeof table / sizeof *table);
    return &table[contract->replicate];
}

static const char *without_disk_cache(const struct contract *c, const char **setting)
{
    const struct traits *traits = contract_traits(c);
    if (c->apart) {
        *setting = "offline = yes";
        return "its clients keep files in a hoard instead (pactfs hoard create)";
    }
    if (!contract_is_lazy(c) && !traits->byzantine && traits->replicated)
        *setting = c->server == SERVER_STATELESS ? "server = stateless"
                   : c->read == READ_ONE         ? "read = one"
                   : c->cache == CACHE_EXPIRE    ? "cache = expire"
                   : c->access == ACCESS_REMOTE  ? "access = remote"
                                                 : NULL;
    const bool leased =
        traits->replicated && !contract_is_lazy(c) && !traits->byzantine && !*setting;
    return leased ? NULL : "a cached file is valid only under the primary's lease";
}

/* What another key than `replicate` rules out: the reason, and that key in *setting. */
static const char *ruled_out(const struct contract *c, enum feature feature, const char **setting)
{
    bool joint = feature == FEATURE_JOINT_TRANSACTIONS;
    if (joint && contract_certifies(c))
        return "a transaction is certified in this volume's order of changes alone";
    if ((joint || feature == FEATURE_TRANSACTIONS) && c->server == SERVER_STATELESS &&
        !contract_certifies(c)) {
        *setting = "server = stateless";
        return "its replicas keep no state about their clients";
    }
    if (feature == FEATURE_DISK_CACHE)
        return without_disk_cache(c, setting);
    if (feature == FEATURE_CONFLICTS && !c->apart && !contract_is_lazy(c))
        return ORDERED;
    return NULL;
}

/* Could `volume set offline=yes` succeed? The parser decides, so that no hint suggests a command
 * that is then refused. */
static enum err offers_offline(const struct contract *contract, const char *volume,
                               struct store_error *why)
{
    static const char *const words[] = {"offline=yes", NULL};
    char text[CONTRACT_PRINT_MAX];
    struct contract changed;
    struct contract_fault fault;
    contract_print_portable(contract, text, sizeof text);
    if (contract_compose(bytes_from(text), words, &changed, &fault) == OK)
        return OK;
    return err_say(why, ERR_NOTSUP,
                   "the volume '%.64s' %s, because its contract rules that out (%.*s). %s", volume,
                   features[FEATURE_OFFLINE].lack, (int)strcspn(fault.text, ";"), fault.text,
                   features[FEATURE_OFFLINE].way_out);
}

enum err contract_offers(const struct contract *contract, enum feature feature, const char *volume,
                         struct store_error *why)
{
    const char *setting = NULL, *reason = contract_traits(contract)->lacks[feature];
    if (!reason)
        reason = ruled_out(contract, feature, &setting);
    if (!reason)
        return feature == FEATURE_OFFLINE && !contract->apart
                   ? offers_offline(contract, volume, why)
                   : OK;
    return err_say(why, ERR_NOTSUP, "the volume '%.64s' %s: %s (%s%s). %s", volume,
                   features[feature].lack, reason, setting ? setting : "replicate = ",
                   setting ? "" : rules[KEY_REPLICATE].values[contract->replicate],
                   features[feature].way_out);
}

void contract_for_guest(struct contract *contract, uint64_t expire_ns)
{
    contract->replicate = REPLICATE_PRIMARY;
    contract->read = READ_ONE;
    contract->share = SHARE_UNIX;
    contract->access = ACCESS_CACHE;
    contract->cache = CACHE_EXPIRE;
    contract->page_cache = false;
    contract->lease_ns = 0;
    contract->expire_ns = expire_ns;
    contract->server = SERVER_STATEFUL;
    contract->durable = DURABLE_ANSWERED;
}
