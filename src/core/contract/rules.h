/* SPDX-License-Identifier: MIT
 *
 * rules.h: the keys of a contract, and the schemes: what each leaves open, and why nothing else.
 *
 * A scheme is a way in which the copies of a volume agree: the value of `replicate`; one copy,
 * which agrees with itself, is the smallest. It has a column here, its own file of sentences, and a
 * preset from which its contracts start (contract.c). Nothing else asks for the scheme by name.
 */
#ifndef PACTFS_CONTRACT_RULES_H
#define PACTFS_CONTRACT_RULES_H

#include "core/contract/explain.h"
#include "core/contract/reading.h"

#define RULE_VALUES 12u
#define RULE_KNOWN  10u

enum rule_kind {
    RULE_WORD,     /* one of some words */
    RULE_VOTES,    /* nodes and their votes */
    RULE_NUMBER,   /* a whole number */
    RULE_DURATION, /* a length of time */
    RULE_SIZE,     /* an amount of data */
};

struct rule {
    const char *key;
    const char *meaning; /* for help and the manual; see scripts/contract_keys.py */
    enum rule_kind kind;
    /* Its values in the order of the contract's enum, those with parentheses as an example; of
     * numbers and durations: an example. */
    const char *values[RULE_VALUES];
    const char *known[RULE_KNOWN]; /* values of the wider model that are not built yet */
};

extern const struct rule rules[RULES];
extern const char *const preset_meanings[PRESETS];

struct speaker;

struct scheme {
    struct {
        uint32_t legal;     /* a bit for each of the rule's values; 0: the key cannot be chosen */
        const char *reason; /* why nothing else */
    } column[RULES];
    /* Refuses what several keys cannot be together, and gives those that nobody named the values
     * that follow from the others. NULL: there is no choice. */
    enum err (*together)(struct reading *reading);
    uint64_t agreed; /* a bit for each key that all replicas have to go by at any time: it cannot
                        change while the volume lives */
    /* See explain.h. */
    void (*explain)(struct speaker *s, const struct contract *contract,
                    const struct explain_state *state);
    void (*explain_brief)(struct speaker *s, const struct contract *contract,
                          const struct explain_state *state);
};

#define LEGAL(value) (UINT32_C(1) << (value))
#define LEGAL_ALL    UINT32_MAX

/* Of `apart = yes`, unless it says another time. */
#define CONTRACT_AWAY (90 * DURATION_D)
/* Of `versions = close`, likewise. */
#define CONTRACT_CLOSED (30 * DURATION_D)

/* Reasons that several schemes give. */
#define PRESETS_BUILT                                                                             \
    "the presets are local, strong, mirror, fast-read, config, offline, edge, bft, calendar, vm " \
    "and large"
#define VERSIONS_KEPT                                                                           \
    "only the newest version of a file is kept, or (write(7d)) each replaced version for that " \
    "time; close(30d) also numbers a version at each close"
#define MOUNTED_BY                                                                               \
    "a volume is mounted by pactfs mount (explicit), on first access (auto), or when a machine " \
    "starts (boot)"
#define SYNCED_ALWAYS                                       \
    "others see a change without a lock; with replicate = " \
    "active they may see it at the next lock"
#define PAGES_NEED_LEASES    "the page cache needs leases, and one order of all changes"
#define GRACE_NEEDS_PRIMARY  "this scheme does not wait for a silent client"
#define LEASE_NEEDS_PRIMARY  "longer leases need a primary that serves all clients"
#define DOMAIN_NEEDS_PRIMARY "placement by racks needs replicate = primary"
#define DATA_NEEDS_PRIMARY   "chunks need replicate = primary, and each replica has all data"
#define GUESTS_READ_ONLY     "guests can read the volume (read), or do not see it (none)"

extern const struct scheme scheme_one, scheme_primary, scheme_quorum, scheme_copies, scheme_active,
    scheme_lazy, scheme_optimist, scheme_byzantine;
/* `least`, where the scheme leaves it free: the usual number unless it is named; refused when it is
 * more than there are replicas. */
enum err scheme_check_least(struct reading *r);
/* Where a primary serves all clients: what `server`, `access`, `cache`, `share` and the keys that
 * rest on them must be together. */
enum err scheme_check_clients(struct reading *r);
/* What leaves no choice where each replica goes on when it is alone. */
void scheme_each_goes_on(struct contract *c);
/* The scheme of a contract. */
const struct scheme *scheme_of(const struct contract *contract);

/* May the key have its value number `place`? False for places behind the last, too. */
bool scheme_allows(const struct scheme *scheme, enum rule_key key, unsigned place);
/* The first value that the key may have, which is the default of words; NULL: it has none. */
const char *scheme_first(const struct scheme *scheme, enum rule_key key);

/* By either of its names (spelling.h). RULES: there is no such key. */
enum rule_key rule_find(const char *key);
/* The key nearest to one that is not there, or NULL; only of those that can be chosen. */
const char *rule_nearest(const char *key);

#endif
