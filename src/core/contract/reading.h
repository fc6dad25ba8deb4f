/* SPDX-License-Identifier: MIT
 *
 * reading.h: a contract while it is read: what was said, where, and how it is refused.
 */
#ifndef PACTFS_CONTRACT_READING_H
#define PACTFS_CONTRACT_READING_H

#include "core/base/assert.h"
#include "core/contract/contract.h"

/* In the order in which contracts are printed. */
enum rule_key {
    KEY_PRESET,
    KEY_REPLICATE,
    KEY_REPLICAS,
    KEY_WITNESS,
    KEY_VOTES,
    KEY_LEAST,
    KEY_READ,
    KEY_WRITE,
    KEY_SHARE,
    KEY_ACCESS,
    KEY_CACHE,
    KEY_PAGES,
    KEY_FAILOVER,
    KEY_LEASE,
    KEY_GRACE,
    KEY_REPLACE,
    KEY_REPAIR_RATE,
    KEY_VERSIONS,
    KEY_SNAPSHOTS,
    KEY_SIZE,
    KEY_DATA,
    KEY_COLD,
    KEY_COLD_AFTER,
    KEY_DOMAIN,
    KEY_SERVER,
    KEY_MOUNT,
    KEY_ISOLATE,
    KEY_COMMIT,
    KEY_DURABLE,
    KEY_CONFLICT,
    KEY_GUESTS,
    KEY_APART,
    KEY_ORDER,
    KEY_SYNC,
    KEY_PROPAGATE,
    KEY_BUILT, /* those from here on are known and have nothing to say yet */
    KEY_GUARANTEE = KEY_BUILT,
    KEY_LOCATE,
    RULES
};

struct scheme;

struct reading {
    uint32_t number;            /* of the line, from 1; 0: a word on top of the text */
    uint64_t seen, worded;      /* a bit for each key: in the text, among the words */
    const char *spelled[RULES]; /* the name by which it was said last; static */
    uint32_t where[RULES];      /* the line that said it last */
    /* What keys may say depends on the scheme, and the line that chooses it may stand behind them:
     * everything is read twice. NULL: for the first time, for the scheme alone. */
    const struct scheme *scheme;
    bool wishes_pages, wishes_write_back; /* see PAGES_LINE, WRITE_BACK_LINE */
    struct contract contract;
    struct contract_fault *fault;
};
STATIC_ASSERT(RULES <= 64, "seen has a bit for each key");

/* Says why, at the line that is being read; returns CONTRACT. */
__attribute__((format(printf, 2, 3))) enum err contract_refuse(struct reading *r,
                                                               const char *format, ...);
/* Was the key named at all? */
bool reading_named(const struct reading *r, enum rule_key key);
/* Was it chosen, knowing of the one beside? A text's line gives way to a word on top. */
bool reading_meant(const struct reading *r, enum rule_key key, enum rule_key beside);

/* A whole number of at most 9 digits. */
bool reading_number(const char *text, uint32_t *number);

#endif
