/* SPDX-License-Identifier: MIT
 *
 * contract.c: contracts as values: presets, printing, and which may follow which.
 */
#include "core/contract/contract.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/chunks.h"
#include "core/contract/duration.h"
#include "core/contract/grace.h"
#include "core/contract/keys.h"
#include "core/contract/lease.h"
#include "core/contract/rules.h"
#include "core/contract/size.h"
#include "core/contract/spelling.h"
#include "core/contract/votes.h"

#define VALUE_MAX VOTES_TEXT_MAX

/* A preset is a name for values to start from, and means nothing else. */
static const struct contract presets[PRESETS] = {
    [PRESET_LOCAL] = {.preset = PRESET_LOCAL,
                      .replicate = REPLICATE_ONE,
                      .cache = CACHE_WRITE_BACK,
                      .replicas = 1,
                      .least = 1},
    [PRESET_STRONG] = {.preset = PRESET_STRONG,
                       .replicate = REPLICATE_PRIMARY,
                       .cache = CACHE_WRITE_BACK,
                       .replicas = 3,
                       .least = 2,
                       .failover_ns = 2 * DURATION_S,
                       .replace_ns = 10 * DURATION_M},
    [PRESET_MIRROR] = {.preset = PRESET_MIRROR,
                       .replicate = REPLICATE_QUORUM,
                       .read = READ_QUORUM,
                       .replicas = 3,
                       .witnesses = 1,
                       .least = 1,
                       .read_votes = 2,
                       .write_votes = 2,
                       .failover_ns = 500 * DURATION_MS,
                       .replace_ns = 10 * DURATION_M},
    [PRESET_FAST_READ] = {.preset = PRESET_FAST_READ,
                          .replicate = REPLICATE_WRITE_ALL,
                          .read = READ_ONE,
                          .write = WRITE_ALL,
                          .replicas = 3,
                          .least = 3,
                          .failover_ns = 2 * DURATION_S,
                          .replace_ns = 10 * DURATION_M},
    [PRESET_CONFIG] = {.preset = PRESET_CONFIG,
                       .replicate = REPLICATE_ACTIVE,
                       .read = READ_ONE,
                       .write = WRITE_AVAILABLE,
                       .access = ACCESS_REMOTE,
                       .server = SERVER_STATELESS,
                       .replicas = 3,
                       .least = 2,
                       .failover_ns = 2 * DURATION_S,
                       .replace_ns = 10 * DURATION_M},
    [PRESET_BFT] = {.preset = PRESET_BFT,
                    .replicate = REPLICATE_BYZANTINE,
                    .read = READ_LATEST,
                    .write = WRITE_QUORUM,
                    .access = ACCESS_REMOTE,
                    .server = SERVER_STATELESS,
                    .replicas = 4,
                    .least = 3,
                    .read_votes = 3,
                    .write_votes = 3,
                    .failover_ns = 2 * DURATION_S},
    [PRESET_OFFLINE] = {.preset = PRESET_OFFLINE,
                        .replicate = REPLICATE_PRIMARY,
                        .cache = CACHE_WRITE_BACK,
                        .apart = true,
                        .away_ns = CONTRACT_AWAY,
                        .replicas = 3,
                        .least = 2,
                        .failover_ns = 2 * DURATION_S,
                        .replace_ns = 10 * DURATION_M},
    [PRESET_CALENDAR] = {.preset = PRESET_CALENDAR,
                         .replicate = REPLICATE_BAYOU,
                         .read = READ_ONE,
                         .write = WRITE_GOSSIP,
                         .access = ACCESS_REMOTE,
                         .server = SERVER_STATELESS,
                         .replicas = 3,
                         .least = 1,
                         .failover_ns = 2 * DURATION_S},
    [PRESET_EDGE] = {.preset = PRESET_EDGE,
                     .replicate = REPLICATE_GOSSIP,
                     .read = READ_ONE,
                     .write = WRITE_GOSSIP,
                     .access = ACCESS_REMOTE,
                     .server = SERVER_STATELESS,
                     .replicas = 3,
                     .least = 1,
                     .failover_ns = 2 * DURATION_S},
    /* Write-through: a failover ends the session of a silent write-back client, and its locks. */
    [PRESET_VM] = {.preset = PRESET_VM,
                   .replicate = REPLICATE_PRIMARY,
                   .cache = CACHE_INVALIDATE,
                   .durable = DURABLE_SYNCED,
                   .replicas = 3,
                   .least = 2,
                   .failover_ns = 2 * DURATION_S,
                   .replace_ns = 10 * DURATION_M},
    [PRESET_LARGE] = {.preset = PRESET_STRONG,
                      .replicate = REPLICATE_PRIMARY,
                      .cache = CACHE_WRITE_BACK,
                      .data = DATA_CHUNKS,
                      .replicas = 3,
                      .least = 2,
                      .failover_ns = 2 * DURATION_S,
                      .replace_ns = 10 * DURATION_M},
};

struct timing contract_timing(const struct contract *contract)
{
    return contract->replicate == REPLICATE_QUORUM ? timing_of_votes(contract->failover_ns)
                                                   : timing_of(contract->failover_ns);
}

uint32_t contract_default_least(uint32_t replicas)
{
    return (replicas + 1) / 2;
}

struct contract contract_of(enum contract_preset preset)
{
    INVARIANT((unsigned)preset < PRESETS);
    return presets[preset];
}

struct contract contract_default(void)
{
    return contract_of(PRESET_LOCAL);
}

void contract_follow(struct contract *c)
{
    bool tokens = contract_has_tokens(c);
    if (tokens || c->read != READ_LATEST)
        c->read = READ_ONE;
    c->access = tokens ? ACCESS_CACHE : ACCESS_REMOTE;
    c->cache = tokens ? CACHE_WRITE_BACK : CACHE_INVALIDATE;
    c->server = tokens ? SERVER_STATEFUL : SERVER_STATELESS;
}

const char *contract_preset_name(enum contract_preset preset)
{
    INVARIANT((unsigned)preset < PRESETS);
    return rules[KEY_PRESET].values[preset];
}

const char *contract_name(const struct contract *contract)
{
    if (contract->preset == PRESET_STRONG && contract->data == DATA_CHUNKS)
        return contract_preset_name(PRESET_LARGE);
    return presets[contract->preset].replicate == contract->replicate
               ? contract_preset_name(contract->preset)
               : rules[KEY_REPLICATE].values[contract->replicate];
}

const char *contract_share_name(enum contract_share share)
{
    return rules[KEY_SHARE].values[share];
}

const char *contract_mount_name(enum contract_mount mount)
{
    return rules[KEY_MOUNT].values[mount];
}

bool contract_preset_find(const char *name, enum contract_preset *preset)
{
    for (unsigned i = 0; i < PRESETS; i++)
        if (strcmp(rules[KEY_PRESET].values[i], name) == 0) {
            *preset = (enum contract_preset)i;
            return true;
        }
    return false;
}

/* "expire(5s)" */
static const char *print_expire(uint64_t ns, char buf[VALUE_MAX])
{
    char text[DURATION_TEXT_MAX];
    snprintf(buf, VALUE_MAX, "expire(%s)", duration_print(ns, text));
    return buf;
}

/* "write(7d)", "close(30d)", "close(30d)*20" */
static const char *print_versions(const struct contract *c, char buf[VALUE_MAX])
{
    char text[DURATION_TEXT_MAX], last[16] = "";
    if (c->versions == VERSIONS_NONE)
        return "none";
    if (c->versions_last)
        snprintf(last, sizeof last, "*%u", c->versions_last);
    snprintf(buf, VALUE_MAX, "%s(%s)%s", c->versions == VERSIONS_CLOSE ? "close" : "write",
             duration_print_days(c->versions_ns, text), last);
    return buf;
}

/* "yes", or "yes(30d)" */
static const char *print_apart(const struct contract *c, char buf[VALUE_MAX])
{
    char text[DURATION_TEXT_MAX];
    if (!c->apart || c->away_ns == CONTRACT_AWAY)
        return rules[KEY_APART].values[c->apart];
    snprintf(buf, VALUE_MAX, "yes(%s)", duration_print_days(c->away_ns, text));
    return buf;
}

static const char *print_number(uint32_t number, char buf[VALUE_MAX])
{
    snprintf(buf, VALUE_MAX, "%u", number);
    return buf;
}

static const char *print_quorum(uint32_t votes, char buf[VALUE_MAX])
{
    snprintf(buf, VALUE_MAX, "quorum(%u)", votes);
    return buf;
}

static const char *print_rumour(uint32_t k, char buf[VALUE_MAX])
{
    snprintf(buf, VALUE_MAX, "rumour(%u)", k);
    return buf;
}

static const char *print_cold(const struct contract *c, enum rule_key key, char buf[VALUE_MAX])
{
    return key == KEY_COLD ? cold_print(&c->cold, buf) : duration_print_days(c->cold.after_ns, buf);
}

static const char *print_propagate(const struct contract *c, char buf[VALUE_MAX])
{
    return c->propagate == PROPAGATE_RUMOUR ? print_rumour(c->rumour, buf)
                                            : rules[KEY_PROPAGATE].values[c->propagate];
}

static const char *value_of(const struct contract *c, enum rule_key key, char buf[VALUE_MAX])
{
    const char *const *values = rules[key].values;
    switch (key) {
    case KEY_PRESET:
        return values[c->preset];
    case KEY_REPLICATE:
        return values[c->replicate];
    case KEY_REPLICAS:
        return print_number(c->replicas, buf);
    case KEY_WITNESS:
        return c->witness[0] ? c->witness : print_number(c->witnesses, buf);
    case KEY_VOTES:
        return votes_print(c, buf, VALUE_MAX);
    case KEY_LEAST:
        return print_number(c->least, buf);
    case KEY_READ:
        return c->read == READ_QUORUM ? print_quorum(c->read_votes, buf) : values[c->read];
    case KEY_WRITE:
        return c->write_votes ? print_quorum(c->write_votes, buf) : values[c->write];
    case KEY_ACCESS:
        return values[c->access];
    case KEY_CACHE:
        return c->cache == CACHE_EXPIRE ? print_expire(c->expire_ns, buf) : values[c->cache];
    case KEY_PAGES:
        return values[c->page_cache];
    case KEY_DOMAIN:
        return values[c->by_rack];
    case KEY_DATA:
        return values[c->data];
    case KEY_COLD:
    case KEY_COLD_AFTER:
        return print_cold(c, key, buf);
    case KEY_SHARE:
        return values[c->share];
    case KEY_SERVER:
        return values[c->server];
    case KEY_CONFLICT:
        return values[c->conflict];
    case KEY_ISOLATE:
        return values[c->isolate];
    case KEY_COMMIT:
        return values[c->commit];
    case KEY_DURABLE:
        return values[c->durable];
    case KEY_MOUNT:
        return values[c->mount];
    case KEY_GUESTS:
        return values[c->guests];
    case KEY_APART:
        return print_apart(c, buf);
    case KEY_ORDER:
        return values[c->order];
    case KEY_SYNC:
        return values[c->sync];
    case KEY_PROPAGATE:
        return print_propagate(c, buf);
    case KEY_FAILOVER:
        return duration_print(c->failover_ns, buf);
    case KEY_LEASE:
        return c->lease_ns ? duration_print(c->lease_ns, buf) : "auto";
    case KEY_GRACE:
        return contract_grace_ns(c) ? duration_print(contract_grace_ns(c), buf) : "0s";
    case KEY_SIZE:
        return c->size_bytes ? size_print(c->size_bytes, buf) : "unlimited";
    case KEY_REPAIR_RATE:
        return c->repair_rate ? size_print(c->repair_rate, buf) : "unlimited";
    case KEY_VERSIONS:
        return print_versions(c, buf);
    case KEY_SNAPSHOTS:
        return kept_print(c->snapshots, buf);
    case KEY_REPLACE:
        return c->replace_ns ? duration_print(c->replace_ns, buf) : "never";
    default:
        return scheme_first(scheme_of(c), key);
    }
}

/* Has the key something to say beside the others? */
static bool has_value(const struct contract *c, enum rule_key key)
{
    if (key == KEY_VOTES)
        return c->vote_count > 0;
    if (key ==
        KEY_LEAST) /* one replica leaves no choice, so a volume that grows gets the default */
        return c->replicas > 1;
    if (key == KEY_SIZE) /* nodes of the first release do not know the key */
        return c->size_bytes > 0;
    if (key == KEY_REPAIR_RATE) /* likewise */
        return c->repair_rate > 0;
    if (key == KEY_SNAPSHOTS) /* likewise */
        return kept_any(c->snapshots);
    if (key == KEY_GUESTS) /* likewise */
        return c->guests != GUESTS_NONE;
    if (key == KEY_PAGES) /* likewise */
        return c->page_cache;
    if (key == KEY_LEASE) /* likewise */
        return c->lease_ns > 0;
    if (key == KEY_GRACE) /* likewise */
        return c->grace.is_set;
    if (key == KEY_DOMAIN) /* likewise */
        return c->by_rack;
    if (key == KEY_DATA) /* likewise */
        return c->data != DATA_LOG;
    if (key == KEY_COLD || key == KEY_COLD_AFTER) /* likewise */
        return c->cold.kind != COLD_NONE;
    if (key == KEY_APART) /* likewise */
        return c->apart || c->preset == PRESET_OFFLINE;
    if (key == KEY_SYNC)
        return c->sync != SYNC_ALWAYS;
    if (contract_has_tokens(c) && (key == KEY_ACCESS || key == KEY_SERVER))
        return false; /* they follow */
    if (key == KEY_CACHE && c->replicate == REPLICATE_ACTIVE)
        return contract_has_total_tokens(c); /* else it follows, too */
    if (key == KEY_CACHE &&
        (contract_is_lazy(c) ||
         c->replicate == REPLICATE_BYZANTINE)) /* older releases refuse the key there */
        return c->cache == CACHE_WRITE_BACK;
    if (key == KEY_CACHE)
        return c->access != ACCESS_REMOTE;
    if (key == KEY_ISOLATE || key == KEY_COMMIT)
        return c->server != SERVER_STATELESS;
    return key != KEY_CONFLICT || c->share == SHARE_SESSION;
}

enum spelling { SPELLING_PLAIN, SPELLING_STORED };

static size_t print_lines(const struct contract *contract, enum spelling spelling, char *buf,
                          size_t size)
{
    size_t used = 0;
    for (enum rule_key key = 0; key < KEY_BUILT; key++) {
        char text[VALUE_MAX];
        if (!scheme_of(contract)->column[key].legal || !has_value(contract, key))
            continue;
        const char *name = rules[key].key, *value = value_of(contract, key, text);
        if (spelling == SPELLING_STORED) {
            name = spelling_stored_key(key);
            value = spelling_stored_value(key, value);
        }
        int n = snprintf(buf + used, size - used, "%s = %s\n", name, value);
        INVARIANT(n > 0 && (size_t)n < size - used);
        used += (size_t)n;
    }
    return used;
}

size_t contract_print(const struct contract *contract, char *buf, size_t size)
{
    return print_lines(contract, SPELLING_STORED, buf, size);
}

size_t contract_print_plain(const struct contract *contract, char *buf, size_t size)
{
    return print_lines(contract, SPELLING_PLAIN, buf, size);
}

void contract_each_change(const struct contract *before, const struct contract *after,
                          void (*each)(void *ctx, const char *key, const char *value), void *ctx)
{
    for (enum rule_key key = 0; key < KEY_BUILT; key++) {
        char old[VALUE_MAX], new[VALUE_MAX];
        if (!scheme_of(after)->column[key].legal ||
            (!has_value(before, key) && !has_value(after, key)))
            continue;
        const char *value = value_of(after, key, new);
        if (strcmp(value_of(before, key, old), value) != 0)
            each(ctx, rules[key].key, value);
    }
}

__attribute__((format(printf, 2, 3))) static enum err refuse(struct contract_fault *fault,
                                                             const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fault->line = 0;
    vsnprintf(fault->text, sizeof fault->text, format, arguments);
    va_end(arguments);
    return ERR_CONTRACT;
}

/* The replicas record their roles themselves; the name only says which new replica is the witness.
 * So it may change, unless `votes` has one of the names. */
static bool moves_witness(const struct contract *before, const struct contract *after)
{
    struct contract others = *before;
    others.witness[0] = 0;
    return before->witness[0] && after->witness[0] &&
           !contract_mentions(&others, before->witness) &&
           !contract_mentions(&others, after->witness);
}

enum err contract_change_legal(const struct contract *before, const struct contract *after,
                               struct contract_fault *fault)
{
    if (before->replicate != after->replicate && before->preset != after->preset)
        return refuse(fault,
                      "'preset' can only be set at creation; create a volume with preset = %s and "
                      "copy the files",
                      contract_preset_name(after->preset));
    if (before->replicate != after->replicate)
        return refuse(fault,
                      "'replicate' can only be set at creation; create a volume with replicate = "
                      "%s and copy the files",
                      rules[KEY_REPLICATE].values[after->replicate]);
    if (before->failover_ns != after->failover_ns && before->replicate == REPLICATE_QUORUM)
        return refuse(fault, "'failover' can only be set at creation, because the lifetime of "
                             "locks derives from it; create a new volume and copy the files");
    if (before->failover_ns != after->failover_ns)
        return refuse(fault, "'failover' can only be set at creation, because the replicas' leases "
                             "derive from it; create a new volume and copy the files");
    if (before->lease_ns != after->lease_ns)
        return refuse(fault, LEASE_IS_FIXED);
    if (before->durable != after->durable)
        return refuse(fault, "'durable' can only be set at creation, because crash recovery "
                             "depends on it; create a new volume and copy the files");
    bool follows = before->order != after->order || before->sync != after->sync ||
                   contract_has_total_tokens(before) != contract_has_total_tokens(after);
    if (before->server != after->server && !follows)
        return refuse(fault,
                      "'server' can only be set at creation, because the clients' sessions depend "
                      "on it; create a volume with server = %s and copy the files",
                      after->server == SERVER_STATELESS ? "stateless" : "stateful");
    if (chunks_change_obstacle(before, after))
        return refuse(fault, "%s", chunks_change_obstacle(before, after));
    if (before->apart && !after->apart)
        return refuse(fault, "'offline = yes' cannot be turned off: an offline client may still "
                             "have changes to reintegrate");
    if (before->share != after->share)
        return refuse(fault,
                      "'share' can only be set at creation, because open files depend on it; "
                      "create a volume with share = %s and copy the files",
                      contract_share_name(after->share));
    for (unsigned key = 0; key < KEY_BUILT; key++) {
        char old[VALUE_MAX], new[VALUE_MAX];
        if (key == KEY_WITNESS && moves_witness(before, after))
            continue;
        if ((scheme_of(after)->agreed >> key & 1) &&
            strcmp(value_of(before, (enum rule_key)key, old),
                   value_of(after, (enum rule_key)key, new)) != 0)
            return refuse(fault,
                          "'%s' can only be set at creation, because all replicas must always "
                          "agree on it; create a new volume and copy the files",
                          rules[key].key);
    }
    return OK;
}
