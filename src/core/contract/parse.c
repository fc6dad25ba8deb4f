/* SPDX-License-Identifier: MIT
 *
 * parse.c: reading and refusing contracts: the grammar, and the values of single keys. What a key
 * may say, and what several must be together, the schemes know (rules.h).
 */
#include "core/contract/contract.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/saved.h"
#include "core/base/settings.h"
#include "core/base/utf8.h"
#include "core/contract/chunks.h"
#include "core/contract/duration.h"
#include "core/contract/grace.h"
#include "core/contract/keys.h"
#include "core/contract/lease.h"
#include "core/contract/pages.h"
#include "core/contract/rules.h"
#include "core/contract/size.h"
#include "core/contract/spelling.h"
#include "core/contract/suggestion.h"
#include "core/contract/votes.h"
#include "core/membership/view.h"

#define WORD_MAX  128u
#define VALUE_MAX (VOTES_TEXT_MAX + 64)

/* A new view has to be agreed by the registry. When a machine dies that has both the primary and
 * the registry's leader, the registry elects first; and a heartbeat that is late by a slow disk or
 * a busy processor must not count as a death. */
#define FAILOVER_LEAST (500 * DURATION_MS)
#define FAILOVER_MOST  (5 * DURATION_M)

struct line {
    char key[WORD_MAX], value[VALUE_MAX];
};

enum err contract_refuse(struct reading *r, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    r->fault->line = r->number;
    vsnprintf(r->fault->text, sizeof r->fault->text, format, arguments);
    va_end(arguments);
    return ERR_CONTRACT;
}

bool reading_named(const struct reading *r, enum rule_key key)
{
    return (r->seen | r->worded) >> key & 1;
}

bool reading_meant(const struct reading *r, enum rule_key key, enum rule_key beside)
{
    return (r->worded >> key & 1) || ((r->seen >> key & 1) && !(r->worded >> beside & 1));
}

/* Whose column decides about the key? That of the preset, about `replicate` itself. */
static const struct scheme *judge(const struct reading *r, enum rule_key key)
{
    const struct contract start = contract_of(r->contract.preset);
    return r->scheme && key != KEY_REPLICATE ? r->scheme : scheme_of(&start);
}

/* --- values --- */

static enum err not_legal(struct reading *r, const struct line *line, const char *why,
                          const char *nearest)
{
    return contract_refuse(r, "'%s = %.127s' is not legal: %s; the nearest legal line is '%s = %s'",
                           line->key, line->value, why, line->key, nearest);
}

/* `legal` ends with NULL. */
static enum err not_among(struct reading *r, const struct line *line, const char *why,
                          const char *const *legal)
{
    char meant[SUGGESTION_MAX], all[CONTRACT_LIST_MAX];
    size_t used = 0;
    if (suggest_value(line->value, legal, meant))
        return not_legal(r, line, why, meant);
    if (strcmp(why, PRESETS_BUILT) == 0) /* it lists them */
        return contract_refuse(r, "'%s = %.48s' is not legal: %s", line->key, line->value, why);
    for (size_t i = 0; legal[i] && used < sizeof all; i++)
        used += (size_t)snprintf(all + used, sizeof all - used, "%s%s",
                                 !i             ? ""
                                 : legal[i + 1] ? ", "
                                                : " or ",
                                 legal[i]);
    return contract_refuse(r, "'%s = %.48s' is not legal: %s; choose %s", line->key, line->value,
                           why, all);
}

/* For a value that is no duration: the time that it seems to mean, or else the example. */
static enum err not_duration(struct reading *r, const struct line *line, const char *why,
                             const char *example)
{
    char meant[SUGGESTION_MAX];
    return not_legal(r, line, why, suggest_duration(line->value, meant) ? meant : example);
}

/* The same for WORD(TIME). */
static enum err not_call(struct reading *r, const struct line *line, const char *why,
                         const char *example)
{
    char meant[SUGGESTION_MAX];
    const char *time = line->value + strcspn(line->value, "0123456789");
    const bool found = suggest_value(time, (const char *const[]){example, NULL}, meant);
    return not_legal(r, line, why, found ? meant : example);
}

/* *place: which of the key's values it is, and so of the contract's enum. */
static enum err check_word(struct reading *r, enum rule_key key, const struct line *line,
                           unsigned *place)
{
    const struct rule *rule = &rules[key];
    const struct scheme *scheme = judge(r, key);
    const char *reason = scheme->column[key].reason, *first = scheme_first(scheme, key);
    const char *legal[RULE_VALUES + 1] = {NULL};
    const char *value = spelling_plain_value(key, line->value);
    char why[256];
    size_t count = 0;
    for (*place = 0; *place < RULE_VALUES; ++*place) {
        if (!scheme_allows(scheme, key, *place))
            continue;
        if (strcmp(rule->values[*place], value) == 0)
            return OK;
        legal[count++] = rule->values[*place];
    }
    for (size_t i = 0; i < RULE_KNOWN && rule->known[i]; i++)
        if (strcmp(rule->known[i], line->value) == 0) {
            snprintf(why, sizeof why, "'%s' is not implemented; %s", rule->known[i], reason);
            return not_legal(r, line, why, key == KEY_PRESET ? "strong" : first);
        }
    return not_among(r, line, reason, legal);
}

bool reading_number(const char *text, uint32_t *number)
{
    uint64_t parsed;
    const char *end = number_parse(text, &parsed);
    if (!end || *end)
        return false;
    *number = (uint32_t)parsed;
    return true;
}

static enum err take_replicas(struct reading *r, const struct line *line)
{
    uint32_t n;
    bool number = reading_number(line->value, &n);
    if (r->scheme == &scheme_one)
        return number && n == 1 ? OK
                                : not_legal(r, line, scheme_one.column[KEY_REPLICAS].reason, "1");
    if (!number)
        return not_legal(r, line, "it is not a whole number", "3");
    if (n == 0)
        return not_legal(r, line, "a volume needs a replica",
                         r->scheme == &scheme_primary ? "1" : "2");
    if (n == 1 && r->scheme != &scheme_primary)
        return contract_refuse(r, "'replicas = 1' is not legal with this replication scheme; one "
                                  "replica needs the preset strong, large, vm or offline");
    if (n > GROUP_MAX)
        return not_legal(r, line, "each write goes to every replica, and the maximum is 16", "16");
    r->contract.replicas = n;
    return OK;
}

static enum err take_least(struct reading *r, const struct line *line)
{
    uint32_t n;
    if (!reading_number(line->value, &n))
        return not_legal(r, line, "it is not a whole number", "2");
    if (n < 1)
        return not_legal(r, line, "a write needs at least one replica", "1");
    if (n > GROUP_MAX)
        return not_legal(r, line, "a volume has at most 16 replicas", "16");
    r->contract.least = n;
    return OK;
}

static enum err take_failover(struct reading *r, const struct line *line)
{
    uint64_t ns;
    if (!duration_parse(line->value, &ns))
        return not_duration(r, line, "it is not a duration like 500ms, 2s or 1m", "2s");
    if (ns < FAILOVER_LEAST)
        return not_legal(r, line,
                         "a view change needs the registry, whose leader election takes some "
                         "hundred milliseconds; healthy replicas would be declared failed",
                         "500ms");
    if (ns > FAILOVER_MOST)
        return not_legal(r, line, "programs would be blocked for too long", "5m");
    r->contract.failover_ns = ns;
    return OK;
}

static enum err take_lease(struct reading *r, const struct line *line)
{
    uint64_t ns = 0;
    if (strcmp(line->value, "auto") != 0 && (!duration_parse(line->value, &ns) || ns == 0))
        return not_legal(r, line, "it is neither a duration like 30s nor auto", "30s");
    if (ns > LEASE_MOST_NS)
        return not_legal(r, line, "a failed client would block changes for too long", "1m");
    r->contract.lease_ns = ns;
    return OK;
}

static enum err take_grace(struct reading *r, const struct line *line)
{
    uint64_t ns = 0;
    if (strcmp(line->value, "0") != 0 && !duration_parse(line->value, &ns))
        return not_duration(r, line, "it is not a duration like 0s, 20s or 2m", "1m");
    if (ns > GRACE_MOST_NS)
        return not_legal(r, line, "calls that wait for a failed client would time out", "5m");
    r->contract.grace.is_set = ns != GRACE_DEFAULT_NS;
    r->contract.grace.ns = r->contract.grace.is_set ? ns : 0;
    return OK;
}

static enum err take_replace(struct reading *r, const struct line *line)
{
    uint64_t ns;
    if (strcmp(line->value, "never") == 0) {
        r->contract.replace_ns = 0;
        return OK;
    }
    if (!duration_parse(line->value, &ns))
        return not_duration(r, line, "it is neither a duration like 10m nor never", "10m");
    if (ns == 0)
        return not_legal(r, line, "every replica that pauses briefly would be replaced", "10m");
    r->contract.replace_ns = ns;
    return OK;
}

/* "WORD(5s)": what is in the parentheses; "" where there are none. */
static const char *inside(const char *value, const char *word, char text[WORD_MAX])
{
    size_t len = strlen(value), from = strlen(word) + 1;
    if (len <= from || value[from - 1] != '(' || value[len - 1] != ')')
        return "";
    snprintf(text, WORD_MAX, "%.*s", (int)(len - from - 1), value + from);
    return text;
}

#define EXPIRE_LEAST (100 * DURATION_MS)
#define EXPIRE_MOST  (60 * DURATION_M)

/* expire(5s) */
static enum err take_expire(struct reading *r, const struct line *line)
{
    uint64_t ns = 0;
    char text[WORD_MAX];
    if (!duration_parse(inside(line->value, "expire", text), &ns))
        return not_call(r, line, "it is not a duration in parentheses", "expire(5s)");
    if (ns < EXPIRE_LEAST || ns > EXPIRE_MOST)
        return not_legal(r, line, "the cache timeout must be 100ms to 1h", "expire(5s)");
    r->contract.cache = CACHE_EXPIRE;
    r->contract.expire_ns = ns;
    return OK;
}

/* An empty volume takes some, and so do the answers that it keeps. */
#define SIZE_LEAST (UINT64_C(64) << 20)

static enum err take_size(struct reading *r, const struct line *line)
{
    uint64_t bytes;
    if (strcmp(line->value, "unlimited") == 0) {
        r->contract.size_bytes = 0;
        return OK;
    }
    if (!size_parse(line->value, &bytes))
        return contract_refuse(
            r,
            "'size = %.127s' is not legal: write unlimited, or an amount up to 1024P with a unit "
            "and at most two decimals, such as 500M, 100Gi or 1.5T",
            line->value);
    if (bytes < SIZE_LEAST)
        return not_legal(r, line, "even an empty volume needs some space", "64M");
    r->contract.size_bytes = bytes >> 20 << 20; /* C2: it is printed in whole MiB */
    return OK;
}

static enum err take_repair_rate(struct reading *r, const struct line *line)
{
    uint64_t bytes = 0;
    const bool unlimited = strcmp(line->value, "unlimited") == 0;
    if (!unlimited && !size_parse(line->value, &bytes))
        return not_legal(r, line, "it is neither unlimited nor a rate of 1M a second or more",
                         "1M");
    if (!unlimited && bytes < UINT64_C(1) << 20)
        return not_legal(r, line, "a repair needs at least 1 MiB a second", "1M");
    r->contract.repair_rate = bytes >> 20 << 20; /* C2: it is printed in whole MiB */
    return OK;
}

static enum err take_cold(struct reading *r, const struct line *line)
{
    const char *nearest, *why = cold_parse(line->value, &r->contract.cold, &nearest);
    return why ? not_legal(r, line, why, nearest) : OK;
}

static enum err take_cold_after(struct reading *r, const struct line *line)
{
    return duration_parse(line->value, &r->contract.cold.after_ns)
               ? OK
               : not_duration(r, line, "it is not a duration like 1h or 30d, of a year at most",
                              "1h");
}

static enum err take_snapshots(struct reading *r, const struct line *line)
{
    char text[KEPT_TEXT_MAX];
    uint32_t *counts = r->contract.snapshots;
    if (kept_parse(line->value, counts))
        return OK;
    return not_legal(r, line,
                     "give the numbers of hourly, daily, weekly and monthly snapshots to "
                     "keep, at most 200 in all",
                     kept_trim(counts) ? kept_print(counts, text) : "hourly*24 daily*7");
}

#define VERSIONS_LEAST DURATION_S

/* Behind *, at the end of the value: how many; `value` is what stands before. */
static bool take_last(const struct line *line, char value[WORD_MAX], uint64_t *last)
{
    const char *star = strchr(line->value, '*'), *end = star ? number_parse(star + 1, last) : NULL;
    size_t len = star ? (size_t)(star - line->value) : strlen(line->value);
    snprintf(value, WORD_MAX, "%.*s", (int)len, line->value);
    return !star || (end && !*end && *last && *last <= CONTRACT_LAST_MAX);
}

/* write(7d), close(30d), close, close*20 */
static enum err take_versions(struct reading *r, const struct line *line)
{
    uint64_t ns = CONTRACT_CLOSED, last = 0;
    bool closed = strncmp(line->value, "close", 5) == 0;
    char text[WORD_MAX], value[WORD_MAX];
    if (!take_last(line, value, &last) || (last && !closed))
        return not_legal(r, line, "close*N keeps the last 1 to 100 versions of each file",
                         last > CONTRACT_LAST_MAX ? "close*100" : "close*20");
    if (strcmp(line->value, "write") == 0)
        return not_legal(r, line, "the retention time is missing", "write(7d)");
    if (strcmp(value, "close") != 0 &&
        !duration_parse(inside(value, closed ? "close" : "write", text), &ns))
        return not_call(r, line, "it is not a duration in parentheses, of a year at most",
                        rules[KEY_VERSIONS].values[closed ? VERSIONS_CLOSE : VERSIONS_WRITE]);
    if (ns < VERSIONS_LEAST)
        return not_legal(r, line, "the retention time is too short to read a version",
                         closed ? "close(1s)" : "write(1s)");
    r->contract.versions = closed ? VERSIONS_CLOSE : VERSIONS_WRITE;
    r->contract.versions_ns = ns;
    r->contract.versions_last = (uint32_t)last;
    return OK;
}

#define AWAY_LEAST DURATION_H

/* yes, yes(30d) */
static enum err take_apart(struct reading *r, const struct line *line)
{
    uint64_t ns = CONTRACT_AWAY;
    char text[WORD_MAX];
    if (strcmp(line->value, "yes") != 0 && !duration_parse(inside(line->value, "yes", text), &ns))
        return not_call(r, line, "it is not a duration in parentheses, of a year at most",
                        "yes(90d)");
    if (ns < AWAY_LEAST)
        return not_legal(r, line, "the offline time must be at least an hour", "yes(1h)");
    r->contract.apart = true;
    r->contract.away_ns = ns;
    return OK;
}

/* quorum(2) */
static enum err take_quorum(struct reading *r, const struct line *line, uint32_t *votes)
{
    char text[WORD_MAX];
    return reading_number(inside(line->value, "quorum", text), votes)
               ? OK
               : not_legal(r, line, "the number of votes is missing", "quorum(2)");
}

#define RUMOUR_MOST 9u

/* rumour(3) */
static enum err take_rumour(struct reading *r, const struct line *line)
{
    char text[WORD_MAX];
    uint32_t k;
    if (!reading_number(inside(line->value, "rumour", text), &k))
        return not_legal(r, line, "the number in parentheses is missing", "rumour(3)");
    if (k < 1 || k > RUMOUR_MOST)
        return not_legal(r, line,
                         "a replica stops spreading an update that its peer already has with a "
                         "probability of 1 in 1 to 9",
                         "rumour(3)");
    r->contract.propagate = PROPAGATE_RUMOUR;
    r->contract.rumour = k;
    return OK;
}

static void take_word(struct contract *c, enum rule_key key, unsigned place)
{
    if (key == KEY_PRESET)
        *c = contract_of((enum contract_preset)place);
    else if (key == KEY_REPLICATE)
        c->replicate = (enum contract_replicate)place;
    else if (key == KEY_READ)
        c->read = (enum contract_read)place;
    else if (key == KEY_WRITE)
        c->write = (enum contract_write)place;
    else if (key == KEY_ACCESS)
        c->access = (enum contract_access)place;
    else if (key == KEY_CACHE)
        c->cache = (enum contract_cache)place;
    else if (key == KEY_DATA)
        c->data = (enum contract_data)place;
    else if (key == KEY_DOMAIN)
        c->by_rack = place != 0;
    else if (key == KEY_PAGES)
        c->page_cache = place != 0;
    else if (key == KEY_VERSIONS)
        c->versions = (enum contract_versions)place;
    else if (key == KEY_SERVER)
        c->server = (enum contract_server)place;
    else if (key == KEY_ISOLATE)
        c->isolate = (enum contract_isolate)place;
    else if (key == KEY_COMMIT)
        c->commit = (enum contract_commit)place;
    else if (key == KEY_SHARE)
        c->share = (enum contract_share)place;
    else if (key == KEY_CONFLICT)
        c->conflict = (enum contract_conflict)place;
    else if (key == KEY_DURABLE)
        c->durable = (enum contract_durable)place;
    else if (key == KEY_MOUNT)
        c->mount = (enum contract_mount)place;
    else if (key == KEY_GUESTS)
        c->guests = (enum contract_guests)place;
    else if (key == KEY_APART)
        c->apart = false;
    else if (key == KEY_PROPAGATE)
        c->propagate = (enum contract_propagate)place;
    else if (key == KEY_ORDER)
        c->order = (enum contract_order)place;
    else if (key == KEY_SYNC)
        c->sync = (enum contract_sync)place;
}

/* Is it a value with parentheses, and may the key have such? */
static bool is_call(const struct reading *r, enum rule_key key, unsigned place,
                    const struct line *line)
{
    const char *example = rules[key].values[place];
    return scheme_allows(judge(r, key), key, place) &&
           strncmp(line->value, example, strcspn(example, "(")) == 0;
}

static enum err take_value(struct reading *r, enum rule_key key, const struct line *line)
{
    unsigned place = 0;
    switch (key) {
    case KEY_REPLICAS:
        return take_replicas(r, line);
    case KEY_WITNESS:
        return votes_take_witness(r, line->value);
    case KEY_VOTES:
        return votes_take(r, line->value);
    case KEY_LEAST:
        return take_least(r, line);
    case KEY_READ:
        if (is_call(r, key, READ_QUORUM, line))
            return take_quorum(r, line, &r->contract.read_votes);
        break;
    case KEY_WRITE:
        if (is_call(r, key, WRITE_QUORUM, line))
            return take_quorum(r, line, &r->contract.write_votes);
        break;
    case KEY_SIZE:
        return take_size(r, line);
    case KEY_REPAIR_RATE:
        return take_repair_rate(r, line);
    case KEY_COLD:
        return take_cold(r, line);
    case KEY_COLD_AFTER:
        return take_cold_after(r, line);
    case KEY_SNAPSHOTS:
        if (r->scheme == &scheme_one)
            break;
        return take_snapshots(r, line);
    case KEY_FAILOVER:
        return take_failover(r, line);
    case KEY_LEASE:
        return take_lease(r, line);
    case KEY_GRACE:
        return take_grace(r, line);
    case KEY_REPLACE:
        return take_replace(r, line);
    case KEY_CACHE:
        r->contract.expire_ns = 0;
        if (is_call(r, key, CACHE_EXPIRE, line))
            return take_expire(r, line);
        break;
    case KEY_APART:
        r->contract.away_ns = 0;
        if (is_call(r, key, 1, line))
            return take_apart(r, line);
        break;
    case KEY_VERSIONS:
        r->contract.versions_ns = r->contract.versions_last = 0;
        if (is_call(r, key, VERSIONS_WRITE, line) || is_call(r, key, VERSIONS_CLOSE, line))
            return take_versions(r, line);
        break;
    case KEY_PROPAGATE:
        r->contract.rumour = 0;
        if (is_call(r, key, PROPAGATE_RUMOUR, line))
            return take_rumour(r, line);
        break;
    default:
        break;
    }
    enum err err = check_word(r, key, line, &place);
    if (err == OK)
        take_word(&r->contract, key, place);
    return err;
}

/* --- lines --- */

static bool blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static struct bytes trim(struct bytes b)
{
    while (b.len && blank(b.data[0])) {
        b.data++;
        b.len--;
    }
    while (b.len && blank(b.data[b.len - 1]))
        b.len--;
    return b;
}

/* The next line without its end, comment and outer blanks; moves *text behind it. */
static struct bytes next_line(struct bytes *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    size_t len = end ? (size_t)(end - text->data) : text->len;
    struct bytes line = {text->data, len};
    text->data += end ? len + 1 : len;
    text->len -= end ? len + 1 : len;
    const uint8_t *comment = line.len ? memchr(line.data, '#', line.len) : NULL;
    if (comment)
        line.len = (size_t)(comment - line.data);
    return trim(line);
}

static bool copy_word(char *out, size_t size, struct bytes word)
{
    if (word.len == 0 || word.len >= size)
        return false;
    memcpy(out, word.data, word.len);
    out[word.len] = 0;
    return true;
}

/* Word processors put in dashes, quotes and spaces that look like those of ASCII. */
static enum err refuse_character(struct reading *r, struct bytes text, size_t at)
{
    const int shown = (int)(at < WORD_MAX ? at : WORD_MAX);
    uint32_t code = 0;
    if (!text.data[at])
        return contract_refuse(r, "the line has a zero byte; " SAVED_ZERO_ADVICE);
    if (!utf8_decode(text.data + at, text.len - at, &code))
        return contract_refuse(r,
                               "after '%.*s' comes a byte (0x%02x) that is not printable ASCII; "
                               "is this a contract, saved as text?",
                               shown, (const char *)text.data, text.data[at]);
    return contract_refuse(r,
                           "after '%.*s' comes the character U+%04X, which is not printable "
                           "ASCII; retype it, with plain quotes, dashes and spaces",
                           shown, (const char *)text.data, code);
}

static enum err split(struct reading *r, struct bytes text, struct line *out)
{
    for (size_t i = 0; i < text.len; i++)
        if ((text.data[i] < 0x20 && text.data[i] != '\t') || text.data[i] > 0x7e)
            return refuse_character(r, text, i);
    const uint8_t *equals = memchr(text.data, '=', text.len);
    if (!equals)
        return contract_refuse(r, "the line is not of the form KEY = VALUE; write, for example, "
                                  "preset = local");
    size_t at = (size_t)(equals - text.data);
    struct bytes key = trim((struct bytes){text.data, at});
    struct bytes value = trim((struct bytes){equals + 1, text.len - at - 1});
    if (!copy_word(out->key, sizeof out->key, key) ||
        !copy_word(out->value, sizeof out->value, value))
        return contract_refuse(r, "a key has 1 to %u characters, and a value 1 to %u", WORD_MAX - 1,
                               VALUE_MAX - 1);
    return OK;
}

static enum err unknown_key(struct reading *r, const char *key)
{
    char all[440];
    size_t used = 0;
    const char *near = rule_nearest(key);
    if (near)
        return contract_refuse(r, "there is no key '%s'; did you mean '%s'?", key, near);
    for (size_t i = 0; i < KEY_BUILT; i++)
        used += (size_t)snprintf(all + used, sizeof all - used, "%s%s",
                                 i == 0               ? ""
                                 : i + 1 == KEY_BUILT ? " and "
                                                      : ", ",
                                 rules[i].key);
    return contract_refuse(r, "there is no key '%s'; the keys are %s", key, all);
}

/* A key may stand under both of its names, if both lines mean the same. */
static enum err take_again(struct reading *r, enum rule_key key, const struct line *line)
{
    char before[CONTRACT_PRINT_MAX], after[CONTRACT_PRINT_MAX];
    if (strcmp(r->spelled[key], line->key) == 0)
        return contract_refuse(r, "'%s' is given twice; leave one of them out", line->key);
    contract_print(&r->contract, before, sizeof before);
    enum err err = take_value(r, key, line);
    contract_print(&r->contract, after, sizeof after);
    if (err != OK || strcmp(before, after) == 0)
        return err;
    return contract_refuse(
        r, "'%s' and '%s' are the same key, and their values differ; leave one of them out",
        r->spelled[key], line->key);
}

static enum err take_line(struct reading *r, const struct line *line)
{
    enum rule_key key = rule_find(line->key);
    if (!r->scheme) {
        if (key == KEY_PRESET || key == KEY_REPLICATE)
            take_value(r, key, line); /* what is wrong with it is said the second time */
        return OK;
    }
    if (key == RULES)
        return unknown_key(r, line->key);
    uint64_t bit = UINT64_C(1) << key;
    bool word = r->number == 0;
    if ((word ? r->worded : r->seen) & bit)
        return take_again(r, key, line);
    if (key == KEY_PRESET && word && r->seen)
        return contract_refuse(r, "'preset' cannot be given on top of a contract, which has one "
                                  "already; name only one of them");
    if (key == KEY_PRESET && (r->seen || r->worded))
        return contract_refuse(r, "'preset' must be the first key; move it to the front");
    *(word ? &r->worded : &r->seen) |= bit;
    r->where[key] = r->number;
    r->spelled[key] =
        strcmp(line->key, rules[key].key) == 0 ? rules[key].key : spelling_stored_key(key);
    if (!judge(r, key)->column[key].legal)
        return contract_refuse(r, "'%s' cannot be chosen: %s; leave it out", line->key,
                               judge(r, key)->column[key].reason);
    return take_value(r, key, line);
}

static bool begins_with_line(struct bytes text, const char *line)
{
    const size_t len = strlen(line);
    if (text.len < len || memcmp(text.data, line, len) != 0)
        return false;
    struct bytes rest = {text.data + len, text.len - len};
    return rest.len == 0 || next_line(&rest).len == 0;
}

static enum err read_lines(struct reading *r, struct bytes text)
{
    struct line line;
    while (text.len) {
        r->number++;
        r->wishes_pages = r->wishes_pages || begins_with_line(text, PAGES_LINE);
        r->wishes_write_back = r->wishes_write_back || begins_with_line(text, WRITE_BACK_LINE);
        struct bytes one = next_line(&text);
        if (one.len == 0)
            continue;
        enum err err = split(r, one, &line);
        if (err == OK)
            err = take_line(r, &line);
        if (err != OK)
            return err;
    }
    return OK;
}

static enum err read_text(struct reading *r, struct bytes text)
{
    struct text plain = {0};
    if (text.len > CONTRACT_TEXT_MAX)
        return contract_refuse(r, "the text has %zu bytes; a contract has at most %u", text.len,
                               CONTRACT_TEXT_MAX);
    enum err err =
        settings_plain(text, &plain)
            ? read_lines(r, (struct bytes){(uint8_t *)plain.data, plain.len})
            : contract_refuse(r,
                              "the text ends in the middle of a character; save or copy it again");
    text_free(&plain);
    return err;
}

bool contract_text_empty(struct bytes text)
{
    struct text plain = {0};
    bool empty = settings_plain(text, &plain);
    for (struct bytes rest = {(uint8_t *)plain.data, plain.len}; empty && rest.len;)
        empty = next_line(&rest).len == 0;
    text_free(&plain);
    return empty;
}

static enum err read_word(struct reading *r, const char *word)
{
    struct text plain = {0};
    struct line line;
    settings_plain((struct bytes){(const uint8_t *)word, strnlen(word, 3 * VALUE_MAX)}, &plain);
    enum err err =
        !memchr(plain.data, '=', plain.len)
            ? contract_refuse(r, "'%.64s' is not of the form KEY=VALUE, like replicas=2", word)
            : split(r, trim((struct bytes){(uint8_t *)plain.data, plain.len}), &line);
    if (err == OK)
        err = take_line(r, &line);
    text_free(&plain);
    return err;
}

static enum err read_words(struct reading *r, const char *const *words)
{
    enum err err = OK;
    r->number = 0;
    for (size_t i = 0; err == OK && words[i]; i++)
        err = i < CONTRACT_WORDS_MAX
                  ? read_word(r, words[i])
                  : contract_refuse(r, "there are more than %u KEY=VALUE arguments",
                                    CONTRACT_WORDS_MAX);
    return err;
}

/* Whoever is away has to be found to be. */
static enum err check_replace(struct reading *r)
{
    const struct contract *c = &r->contract;
    char failover[DURATION_TEXT_MAX];
    r->number = r->where[reading_named(r, KEY_REPLACE) ? KEY_REPLACE : KEY_FAILOVER];
    if (c->replace_ns && c->replace_ns < c->failover_ns)
        return contract_refuse(r,
                               "'replace' is not legal: it is shorter than failover, the time to "
                               "detect a failed replica; the nearest legal line is 'replace = %s'",
                               duration_print(c->failover_ns, failover));
    return OK;
}

static enum err check_pages(struct reading *r)
{
    const char *obstacle = contract_pages_obstacle(&r->contract);
    if (!reading_named(r, KEY_PAGES))
        r->contract.page_cache = r->wishes_pages && !obstacle;
    if (!r->contract.page_cache || !obstacle)
        return OK;
    r->number = r->where[KEY_PAGES];
    return contract_refuse(
        r, "'page-cache = on' is not legal here: %s; the nearest legal line is 'page-cache = off'",
        obstacle);
}

static enum err read_all(struct reading *r, struct bytes text, const char *const *words)
{
    enum err err = read_text(r, text);
    return err == OK ? read_words(r, words) : err;
}

enum err contract_compose(struct bytes text, const char *const *words, struct contract *out,
                          struct contract_fault *fault)
{
    return contract_compose_for(PRESET_LOCAL, text, words, out, fault);
}

static enum err compose(struct reading r, struct bytes text, const char *const *words,
                        struct contract *out, struct contract_fault *fault)
{
    struct contract_fault ignored;
    struct reading first = r;
    first.fault = &ignored;
    read_all(&first, text, words);
    r.fault = fault;
    r.scheme = scheme_of(&first.contract);
    enum err err = read_all(&r, text, words);
    if (err == OK && r.scheme->together)
        err = r.scheme->together(&r);
    if (err == OK && r.contract.replicate != REPLICATE_PRIMARY)
        err = chunks_check(&r); /* the preset may have set `data` */
    if (err == OK)
        err = check_pages(&r);
    if (err == OK)
        err = check_replace(&r);
    if (err == OK)
        err = lease_check(&r);
    if (err == OK)
        *out = r.contract;
    return err;
}

enum err contract_compose_for(enum contract_preset preset, struct bytes text,
                              const char *const *words, struct contract *out,
                              struct contract_fault *fault)
{
    return compose((struct reading){.contract = contract_of(preset)}, text, words, out, fault);
}

enum err contract_compose_new(enum contract_preset preset, struct bytes text,
                              const char *const *words, struct contract *out,
                              struct contract_fault *fault)
{
    const struct reading r = {
        .contract = contract_of(preset), .wishes_pages = true, .wishes_write_back = true};
    return compose(r, text, words, out, fault);
}

enum err contract_parse(struct bytes text, struct contract *out, struct contract_fault *fault)
{
    static const char *const none[] = {NULL};
    return contract_compose(text, none, out, fault);
}
