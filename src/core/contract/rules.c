/* SPDX-License-Identifier: MIT
 *
 * rules.c: the keys, their values, and the list of schemes.
 */
#include "core/contract/rules.h"

#include <string.h>

#include "core/contract/nearest.h"
#include "core/contract/spelling.h"

const struct rule rules[RULES] = {
    [KEY_PRESET] = {"preset",
                    "the values that all other keys start from",
                    RULE_WORD,
                    {"local", "strong", "mirror", "fast-read", "config", "offline", "edge", "bft",
                     "calendar", "vm", "large"},
                    {NULL}},
    [KEY_REPLICATE] = {"replicate",
                       "the replication scheme",
                       RULE_WORD,
                       /* one copy is its own primary */
                       {"primary", "primary", "quorum", "write-all", "available",
                        "virtual-partition", "active", "gossip", "bayou", "available-optimistic",
                        "byzantine"},
                       {NULL}},
    [KEY_REPLICAS] =
        {"replicas", "the number of replicas, witnesses included", RULE_NUMBER, {"3"}, {NULL}},
    [KEY_WITNESS] = {"witness",
                     "how many replicas, or which node, vote without storing data",
                     RULE_NUMBER,
                     {"1"},
                     {NULL}},
    [KEY_VOTES] = {"votes",
                   "the votes of single nodes; the others have one each",
                   RULE_VOTES,
                   {"alpha:2 beta:1"},
                   {NULL}},
    [KEY_LEAST] =
        {"min-replicas", "the fewest replicas that must have a write", RULE_NUMBER, {"2"}, {NULL}},
    [KEY_READ] = {"read",
                  "which replicas answer a read",
                  RULE_WORD,
                  {"primary", "one", "quorum(2)", "latest"},
                  {NULL}},
    [KEY_WRITE] = {"write",
                   "which replicas must acknowledge a write",
                   RULE_WORD,
                   {"primary", "quorum(3)", "all", "all-available", "gossip"},
                   {NULL}},
    [KEY_SHARE] = {"share",
                   "the sharing semantics: when other machines see a write",
                   RULE_WORD,
                   {"unix", "session", "transaction", "immutable"},
                   {NULL}},
    [KEY_ACCESS] = {"access",
                    "whether clients cache, and whether on their disks",
                    RULE_WORD,
                    {"cache", "remote", "whole-file"},
                    {NULL}},
    [KEY_CACHE] = {"cache",
                   "the write policy and coherence of the clients' caches",
                   RULE_WORD,
                   {"write-through+invalidate", "write-back", "write-through+update", "expire(5s)"},
                   {NULL}},
    [KEY_PAGES] = {"page-cache",
                   "whether the kernel caches files and directories that are not changing",
                   RULE_WORD,
                   {"off", "on"},
                   {NULL}},
    [KEY_FAILOVER] = {"failover",
                      "the longest pause until another replica takes over",
                      RULE_DURATION,
                      {"2s"},
                      {NULL}},
    [KEY_LEASE] = {"lease",
                   "how long clients keep their caches without hearing from the primary",
                   RULE_DURATION,
                   {"30s"},
                   {NULL}},
    [KEY_GRACE] = {"grace",
                   "how long others wait for a silent client that may have unsent changes",
                   RULE_DURATION,
                   {"1m"},
                   {NULL}},
    [KEY_REPLACE] = {"replace",
                     "how long a replica may be down before a spare node replaces it",
                     RULE_DURATION,
                     {"10m"},
                     {NULL}},
    [KEY_REPAIR_RATE] = {"repair-rate",
                         "the most data that repair and rebalancing send in a second",
                         RULE_SIZE,
                         {"50M"},
                         {NULL}},
    [KEY_VERSIONS] = {"versions",
                      "whether, and how long, overwritten and deleted data is kept",
                      RULE_WORD,
                      {"none", "write(7d)", "close(30d)"},
                      {NULL}},
    [KEY_SNAPSHOTS] = {"snapshots",
                       "how many scheduled snapshots are kept",
                       RULE_WORD,
                       {"none", "hourly*24 daily*7"},
                       {NULL}},
    [KEY_SIZE] = {"size",
                  "the maximum space that the volume takes on each disk",
                  RULE_SIZE,
                  {"100G"},
                  {NULL}},
    [KEY_DATA] = {"data",
                  "whether large files stay in the replicas' logs, or go to chunks on all nodes",
                  RULE_WORD,
                  {"log", "chunks"},
                  {NULL}},
    [KEY_COLD] = {"cold",
                  "whether old chunks are erasure coded, or move to an S3 store",
                  RULE_WORD,
                  {"none", "rs(4+2)", "s3(archive)"},
                  {NULL}},
    [KEY_COLD_AFTER] =
        {"cold-after", "the age at which a chunk is cold", RULE_DURATION, {"1h"}, {NULL}},
    [KEY_DOMAIN] = {"domain",
                    "the failure domain: what two replicas do not share",
                    RULE_WORD,
                    {"node", "rack"},
                    {NULL}},
    [KEY_SERVER] = {"server",
                    "whether replicas keep state about their clients",
                    RULE_WORD,
                    {"stateful", "stateless"},
                    {NULL}},
    [KEY_MOUNT] = {"mount",
                   "whether clients mount the volume automatically",
                   RULE_WORD,
                   {"explicit", "auto", "boot"},
                   {NULL}},
    [KEY_ISOLATE] = {"isolate",
                     "the concurrency control of transactions",
                     RULE_WORD,
                     {"optimistic", "2pl", "timestamp"},
                     {NULL}},
    [KEY_COMMIT] = {"commit",
                    "the commit protocol of transactions over several volumes",
                    RULE_WORD,
                    {"2pc", "3pc"},
                    {NULL}},
    [KEY_DURABLE] = {"durable",
                     "whether a write is on the disks when it is acknowledged, or after fsync",
                     RULE_WORD,
                     {"on-ack", "on-fsync"},
                     {NULL}},
    [KEY_CONFLICT] = {"conflict",
                      "what close does after a concurrent change, with share = session",
                      RULE_WORD,
                      {"abort", "ignore", "keep-both", "serial"},
                      {NULL}},
    [KEY_GUESTS] =
        {"guests", "whether guests may read the volume", RULE_WORD, {"none", "read"}, {NULL}},
    [KEY_APART] = {"offline",
                   "whether clients may work offline, and for how long",
                   RULE_WORD,
                   {"no", "yes", "yes(90d)"},
                   {NULL}},
    [KEY_ORDER] = {"order",
                   "the order in which machines see writes, with replicate = active",
                   RULE_WORD,
                   {"total", "causal", "fifo"},
                   {NULL}},
    [KEY_SYNC] = {"sync",
                  "whether writes become visible only at locks, with replicate = active",
                  RULE_WORD,
                  {"always", "weak", "release", "entry"},
                  {NULL}},
    [KEY_GUARANTEE] = {.key = "guarantee"},
    [KEY_PROPAGATE] = {"propagate",
                       "the gossip style, with replicate = gossip or bayou",
                       RULE_WORD,
                       {"push-pull", "push", "pull", "rumour(3)"},
                       {NULL}},
    [KEY_LOCATE] = {.key = "locate"},
};

const char *const preset_meanings[PRESETS] = {
    [PRESET_LOCAL] = "one replica on one machine, without a cell (pactfs up)",
    [PRESET_STRONG] = "primary-backup; linearisable, with client caches",
    [PRESET_MIRROR] = "quorum consensus of two replicas and a witness",
    [PRESET_FAST_READ] = "read-one/write-all: every replica answers reads",
    [PRESET_CONFIG] = "active replication: local reads, even in a network partition",
    [PRESET_OFFLINE] = "strong, with disconnected operation for clients",
    [PRESET_EDGE] = "lazy replication by gossip: every replica accepts writes",
    [PRESET_BFT] = "Byzantine fault tolerance (PBFT): one of four replicas may be faulty",
    [PRESET_CALENDAR] = "edge, with one commit order (Bayou)",
    [PRESET_VM] = "strong for disk images: write-through, and on disk at each flush",
    [PRESET_LARGE] = "strong with data = chunks: large files are spread over all nodes",
};

static const struct scheme *const schemes[] = {[REPLICATE_ONE] = &scheme_one,
                                               [REPLICATE_PRIMARY] = &scheme_primary,
                                               [REPLICATE_QUORUM] = &scheme_quorum,
                                               [REPLICATE_WRITE_ALL] = &scheme_copies,
                                               [REPLICATE_AVAILABLE] = &scheme_copies,
                                               [REPLICATE_PARTITION] = &scheme_copies,
                                               [REPLICATE_ACTIVE] = &scheme_active,
                                               [REPLICATE_GOSSIP] = &scheme_lazy,
                                               [REPLICATE_BAYOU] = &scheme_lazy,
                                               [REPLICATE_OPTIMIST] = &scheme_optimist,
                                               [REPLICATE_BYZANTINE] = &scheme_byzantine};

const struct scheme *scheme_of(const struct contract *contract)
{
    INVARIANT((unsigned)contract->replicate < sizeof schemes / sizeof *schemes);
    return schemes[contract->replicate];
}

bool scheme_allows(const struct scheme *scheme, enum rule_key key, unsigned place)
{
    return place < RULE_VALUES && rules[key].values[place] &&
           scheme->column[key].legal >> place & 1;
}

const char *scheme_first(const struct scheme *scheme, enum rule_key key)
{
    for (unsigned place = 0; place < RULE_VALUES; place++)
        if (scheme_allows(scheme, key, place))
            return rules[key].values[place];
    return NULL;
}

enum err scheme_check_least(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->replicas == 1 ? !reading_meant(r, KEY_LEAST, KEY_REPLICAS)
                         : !reading_named(r, KEY_LEAST))
        c->least = contract_default_least(c->replicas);
    r->number = r->where[KEY_LEAST];
    if (c->least <= c->replicas)
        return OK;
    return contract_refuse(r,
                           "'min-replicas = %u' is not legal: there %s only %u replica%s, so no "
                           "write could succeed; the nearest legal line is 'min-replicas = %u'",
                           c->least, c->replicas == 1 ? "is" : "are", c->replicas,
                           c->replicas == 1 ? "" : "s", c->replicas);
}

enum rule_key rule_find(const char *key)
{
    unsigned found = 0;
    while (found < RULES && strcmp(rules[found].key, key) != 0 &&
           strcmp(spelling_stored_key((enum rule_key)found), key) != 0)
        found++;
    return (enum rule_key)found;
}

const char *rule_nearest(const char *key)
{
    const char *words[2 * KEY_BUILT + 1] = {NULL};
    for (size_t i = 0; i < KEY_BUILT; i++) {
        words[2 * i] = rules[i].key;
        words[2 * i + 1] = spelling_stored_key((enum rule_key)i);
    }
    const char *near = nearest_word(key, words);
    return near ? rules[rule_find(near)].key : NULL;
}
