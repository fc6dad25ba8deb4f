/* SPDX-License-Identifier: MIT
 *
 * cluster_contract.c: see cluster_contract.h. The head of system_primary.c lists the options.
 */
#include "sim/cluster/cluster_contract.h"

#include <string.h>

#include "core/contract/pages.h"
#include "sim/scenario/contract.h"

#define MS UINT64_C(1000000)

static const char *const read_words[] = {"primary", "one", "latest", NULL};
static const char *const isolate_words[] = {"optimistic", "2pl", "timestamp", NULL};
static const char *const order_words[] = {"total", "causal", "fifo", NULL};
static const char *const sync_words[] = {"always", "weak", "release", "entry", NULL};

static uint64_t option(const struct scenario *s, const char *key, uint64_t otherwise)
{
    return scenario_option_number(s, key, otherwise);
}

/* As contracts have it; REPLICATE_PRIMARY: no such. */
static enum contract_replicate copies_of(const struct scenario *s)
{
    const char *value = scenario_option(s, "copies", "");
    return strcmp(value, "write-all") == 0           ? REPLICATE_WRITE_ALL
           : strcmp(value, "available") == 0         ? REPLICATE_AVAILABLE
           : strcmp(value, "virtual-partition") == 0 ? REPLICATE_PARTITION
           : strcmp(value, "active") == 0            ? REPLICATE_ACTIVE
           : strcmp(value, "gossip") == 0            ? REPLICATE_GOSSIP
           : strcmp(value, "bayou") == 0             ? REPLICATE_BAYOU
           : strcmp(value, "optimistic") == 0        ? REPLICATE_OPTIMIST
                                                     : REPLICATE_PRIMARY;
}

/* Which of some words it is, the first where nothing is said; as many as there are: none. */
static unsigned word_of(const struct scenario *s, const char *key, const char *const *words)
{
    const char *value = scenario_option(s, key, words[0]);
    unsigned i = 0;
    while (words[i] && strcmp(words[i], value) != 0)
        i++;
    return i;
}

bool cluster_word_known(const struct scenario *scenario, const char *key)
{
    const char *const *words = strcmp(key, "read") == 0      ? read_words
                               : strcmp(key, "isolate") == 0 ? isolate_words
                               : strcmp(key, "order") == 0   ? order_words
                               : strcmp(key, "sync") == 0    ? sync_words
                                                             : NULL;
    if (words)
        return words[word_of(scenario, key, words)] != NULL;
    return strcmp(key, "copies") == 0 && copies_of(scenario) != REPLICATE_PRIMARY;
}

/* What the scheme leaves no choice in. */
static void follow_scheme(struct contract *c, const struct scenario *s)
{
    uint32_t majority = c->replicas / 2 + 1;
    switch (c->replicate) {
    case REPLICATE_QUORUM:
        c->read = READ_QUORUM;
        c->write = WRITE_QUORUM;
        c->write_votes = majority;
        c->read_votes = c->replicas - majority + 1;
        break;
    case REPLICATE_WRITE_ALL:
        c->write = WRITE_ALL;
        c->least = c->replicas;
        break;
    case REPLICATE_PARTITION:
        c->write = WRITE_AVAILABLE;
        c->least = c->least < majority ? majority : c->least;
        break;
    case REPLICATE_AVAILABLE:
        c->write = WRITE_AVAILABLE;
        break;
    case REPLICATE_ACTIVE:
        c->write = WRITE_AVAILABLE;
        c->read = strcmp(scenario_option(s, "read", ""), "latest") == 0 ? READ_LATEST : READ_ONE;
        c->order = (enum contract_order)word_of(s, "order", order_words);
        c->sync = (enum contract_sync)word_of(s, "sync", sync_words);
        contract_follow(c);
        break;
    case REPLICATE_GOSSIP:
    case REPLICATE_BAYOU:
        c->write = WRITE_GOSSIP;
        c->least = 1;
        break;
    case REPLICATE_OPTIMIST:
        c->read = READ_PRIMARY;
        c->write = WRITE_AVAILABLE;
        c->least = 1;
        break;
    default:
        break;
    }
}

struct contract cluster_contract(const struct scenario *s, uint32_t nodes)
{
    if (scenario_has_contract(s))
        return scenario_legal_contract(s);
    enum contract_replicate copies = copies_of(s);
    bool one = strcmp(scenario_option(s, "read", ""), "one") == 0, votes = option(s, "votes", 0);
    bool lazy = contract_is_lazy(&(struct contract){.replicate = copies});
    bool stateless = votes || lazy || option(s, "stateless", 0);
    bool keeps = !stateless && !option(s, "sole", 0) && !option(s, "remote", 0) &&
                 (!one || copies != REPLICATE_PRIMARY);
    struct contract contract = {
        .preset = PRESET_STRONG,
        .replicate = votes ? REPLICATE_QUORUM : copies,
        .read = one || copies != REPLICATE_PRIMARY ? READ_ONE : READ_PRIMARY,
        .access = keeps ? ACCESS_CACHE : ACCESS_REMOTE,
        .server = stateless ? SERVER_STATELESS : SERVER_STATEFUL,
        .cache = option(s, "write-back", 0) ? CACHE_WRITE_BACK : CACHE_INVALIDATE,
        .isolate = (enum contract_isolate)word_of(s, "isolate", isolate_words),
        .commit = option(s, "three-phase", 0) ? COMMIT_3PC : COMMIT_2PC,
        .durable = option(s, "synced", 0) ? DURABLE_SYNCED : DURABLE_ANSWERED,
        .data = option(s, "chunks", 0) ? DATA_CHUNKS : DATA_LOG,
        .replicas = nodes,
        .least = (uint32_t)option(s, "least", contract_default_least(nodes)),
        .failover_ns = option(s, "failover-ms", 2000) * MS,
        .grace = {scenario_option(s, "grace-ms", NULL) != NULL, option(s, "grace-ms", 0) * MS},
        .witnesses = (uint32_t)option(s, "witnesses", 0),
    };
    follow_scheme(&contract, s);
    contract.page_cache = !contract_pages_obstacle(&contract);
    return contract;
}
