/* SPDX-License-Identifier: MIT
 *
 * scheme_active.c: what is legal where each replica takes any request, applies all changes in one
 * order, and answers reads by itself.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

/* Whoever answers changes before others have them keeps what it wrote, and the replicas have to
 * know who that is. */
static enum err not_with_tokens(struct reading *r, enum rule_key key, const char *why)
{
    const struct contract *c = &r->contract;
    enum rule_key beside = c->order != ORDER_TOTAL  ? KEY_ORDER
                           : c->sync != SYNC_ALWAYS ? KEY_SYNC
                                                    : KEY_CACHE;
    unsigned value = beside == KEY_ORDER  ? (unsigned)c->order
                     : beside == KEY_SYNC ? (unsigned)c->sync
                                          : (unsigned)c->cache;
    if (!reading_meant(r, key, beside))
        return OK;
    r->number = r->where[key];
    return contract_refuse(r, "'%s' cannot be chosen with '%s = %s': %s; leave one of them out",
                           rules[key].key, rules[beside].key, rules[beside].values[value], why);
}

static enum err check_tokens(struct reading *r)
{
    struct contract *c = &r->contract;
    if (!contract_has_tokens(c))
        return OK;
    if (c->order != ORDER_TOTAL && c->sync != SYNC_ALWAYS) {
        r->number = r->where[KEY_SYNC];
        return contract_refuse(
            r,
            "'sync = %s' is not legal with 'order = %s': at a lock, machines see all changes in "
            "one order; the nearest legal line is 'order = total'",
            rules[KEY_SYNC].values[c->sync], rules[KEY_ORDER].values[c->order]);
    }
    if (c->share != SHARE_UNIX) {
        r->number = r->where[KEY_SHARE];
        return contract_refuse(r,
                               "'share = %s' is not legal where others see a change late; the "
                               "nearest legal line is 'share = unix'",
                               contract_share_name(c->share));
    }
    enum err err = OK;
    if (c->read == READ_LATEST)
        err = not_with_tokens(r, KEY_READ, "a client reads from the nearest replica");
    if (err == OK)
        err = not_with_tokens(r, KEY_ACCESS, "a client buffers its writes");
    return err == OK ? not_with_tokens(r, KEY_SERVER, "the replicas know which machine may write")
                     : err;
}

static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    /* What leaves no choice; the preset may be one of another scheme. */
    if (!reading_meant(r, KEY_CACHE, KEY_REPLICATE))
        c->cache = CACHE_INVALIDATE;
    enum err err = check_tokens(r);
    if (err != OK)
        return err;
    c->write = WRITE_AVAILABLE;
    c->expire_ns = 0;
    contract_follow(c);
    return scheme_check_least(r);
}

const struct scheme scheme_active = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL(REPLICATE_ACTIVE),
                               "the replicas of preset config apply all changes in one order, and "
                               "each answers reads (those of strong have a primary)"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {LEGAL_ALL, NULL},
            [KEY_READ] = {LEGAL(READ_ONE) | LEGAL(READ_LATEST),
                          "each replica answers reads from its own state, or (latest) only while "
                          "that state is current"},
            [KEY_WRITE] = {LEGAL(WRITE_AVAILABLE),
                           "a write returns when all available replicas have it"},
            [KEY_SHARE] =
                {LEGAL(SHARE_UNIX) | LEGAL(SHARE_IMMUTABLE),
                 "any replica takes any request, so none keeps the version that a client opened"},
            [KEY_ACCESS] = {LEGAL(ACCESS_REMOTE), "the scheme grants no leases for a cache, so a "
                                                  "client asks the nearest replica each time"},
            [KEY_CACHE] = {LEGAL(CACHE_WRITE_BACK), "a client has no read cache, because a replica "
                                                    "is near; it may only buffer its writes"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {0, LEASE_NEEDS_PRIMARY},
            [KEY_GRACE] = {0, GRACE_NEEDS_PRIMARY},
            [KEY_REPAIR_RATE] = {LEGAL_ALL, NULL},
            [KEY_REPLACE] = {LEGAL_ALL, NULL},
            [KEY_VERSIONS] =
                {LEGAL_ALL & ~LEGAL(VERSIONS_CLOSE),
                 "only the newest version of a file is kept, or (write(7d)) each replaced version "
                 "for that time; this scheme has no numbered versions"},
            [KEY_SNAPSHOTS] = {LEGAL_ALL, NULL},
            [KEY_DATA] = {0, DATA_NEEDS_PRIMARY},
            [KEY_DOMAIN] = {0, DOMAIN_NEEDS_PRIMARY},
            [KEY_COLD] = {0, DATA_NEEDS_PRIMARY},
            [KEY_COLD_AFTER] = {0, DATA_NEEDS_PRIMARY},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] = {LEGAL(SERVER_STATELESS),
                            "any replica takes any request, and none keeps state about clients"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_PAGES] = {LEGAL_ALL, "files are read with direct I/O, or through the page cache"},
            [KEY_GUESTS] = {LEGAL_ALL, GUESTS_READ_ONLY},
            [KEY_ISOLATE] = {0, "the scheme has only optimistic concurrency control, which "
                                "validates a transaction's reads in the total order"},
            [KEY_COMMIT] = {0, "a transaction covers only this volume"},
            [KEY_DURABLE] = {LEGAL(DURABLE_ANSWERED),
                             "a change is on the disks of all available replicas when it returns"},
            [KEY_CONFLICT] =
                {0,
                 "it applies to closed files (share = session), and here a write is seen at once"},
            [KEY_VOTES] =
                {0, "all available replicas take each write; voting needs replicate = quorum"},
            [KEY_WITNESS] = {0, "a witness votes; with replicate = quorum the replicas vote"},
            [KEY_ORDER] = {LEGAL_ALL, "changes are seen in total order, in causal order, or (fifo) "
                                      "in each client's order"},
            [KEY_SYNC] = {LEGAL_ALL, "others see a change without a lock, or at the next one"},
            [KEY_APART] = {0, "a partitioned machine can only read"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "each write is sent to all replicas before it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .agreed = UINT64_C(1) << KEY_READ | UINT64_C(1) << KEY_ORDER | UINT64_C(1) << KEY_SYNC |
              UINT64_C(1) << KEY_CACHE,
    .explain = explain_primary,
    .explain_brief = explain_primary_brief,
};
