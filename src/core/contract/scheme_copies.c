/* SPDX-License-Identifier: MIT
 *
 * scheme_copies.c: what is legal where each replica answers reads from its own copy (read one,
 * write all). The schemes differ in which replicas a change needs:
 *
 *   write-all          all that the volume has
 *   available          all that are there, however few
 *   virtual-partition  all that are there, if these are more than half
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

static enum contract_write write_of(enum contract_replicate replicate)
{
    return replicate == REPLICATE_WRITE_ALL ? WRITE_ALL : WRITE_AVAILABLE;
}

static enum err check_write(struct reading *r)
{
    struct contract *c = &r->contract;
    enum contract_write right = write_of(c->replicate), said = c->write;
    c->write = right;
    r->number = r->where[KEY_WRITE];
    if (said == right || !reading_meant(r, KEY_WRITE, KEY_REPLICATE))
        return OK;
    return contract_refuse(r,
                           "'write = %s' is not legal with 'replicate = %s', which determines the "
                           "replicas of a write; the nearest legal line is 'write = %s'",
                           rules[KEY_WRITE].values[said], rules[KEY_REPLICATE].values[c->replicate],
                           rules[KEY_WRITE].values[right]);
}

/* The fewest replicas with which changes go on. */
static uint32_t fewest(const struct contract *c)
{
    if (c->replicate == REPLICATE_WRITE_ALL)
        return c->replicas;
    return c->replicate == REPLICATE_AVAILABLE ? 1 : c->replicas / 2 + 1;
}

static enum err check_least(struct reading *r)
{
    struct contract *c = &r->contract;
    uint32_t least = fewest(c), said = c->least;
    bool meant =
        reading_meant(r, KEY_LEAST, KEY_REPLICATE) && reading_meant(r, KEY_LEAST, KEY_REPLICAS);
    if (!meant || said < least || said > c->replicas)
        c->least = least;
    r->number = r->where[KEY_LEAST];
    if (!meant || said == c->least)
        return OK;
    if (said > c->replicas)
        return contract_refuse(
            r,
            "'min-replicas = %u' is not legal: there are only %u replicas, so no write could "
            "succeed; the nearest legal line is 'min-replicas = %u'",
            said, c->replicas, c->replicas);
    return contract_refuse(
        r,
        "'min-replicas = %u' is not legal with 'replicate = %s': a write needs %s "
        "replicas; the nearest legal line is 'min-replicas = %u'",
        said, rules[KEY_REPLICATE].values[c->replicate],
        c->replicate == REPLICATE_WRITE_ALL ? "all" : "more than half of the", least);
}

static enum err check_cache(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->access == ACCESS_CACHE && c->cache == CACHE_UPDATE)
        return OK;
    c->cache = CACHE_INVALIDATE;
    c->expire_ns = 0;
    r->number = r->where[KEY_CACHE];
    return c->access == ACCESS_CACHE || !reading_meant(r, KEY_CACHE, KEY_ACCESS)
               ? OK
               : contract_refuse(r, "'cache' cannot be chosen with 'access = remote': nothing is "
                                    "cached; leave one of them out");
}

static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    /* What leaves no choice; the preset may be one of another scheme. */
    c->read = READ_ONE;
    c->server = SERVER_STATEFUL;
    enum err err = check_cache(r);
    if (err == OK)
        err = check_write(r);
    return err == OK ? check_least(r) : err;
}

const struct scheme scheme_copies = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL(REPLICATE_WRITE_ALL) | LEGAL(REPLICATE_AVAILABLE) |
                                   LEGAL(REPLICATE_PARTITION),
                               "each replica answers reads, and a change needs all replicas, all "
                               "available ones, or an available majority"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {LEGAL_ALL, NULL},
            [KEY_READ] = {LEGAL(READ_ONE), "each replica answers reads by itself"},
            [KEY_WRITE] = {LEGAL(WRITE_ALL) | LEGAL(WRITE_AVAILABLE),
                           "a write returns when all replicas have it, or all available ones"},
            [KEY_SHARE] =
                {LEGAL(SHARE_UNIX) | LEGAL(SHARE_IMMUTABLE),
                 "any replica answers reads, so none keeps the version that a client opened"},
            [KEY_ACCESS] = {LEGAL(ACCESS_CACHE) | LEGAL(ACCESS_REMOTE),
                            "a client caches names and attributes under leases, or asks the "
                            "nearest replica each time"},
            [KEY_CACHE] = {LEGAL(CACHE_INVALIDATE) | LEGAL(CACHE_UPDATE),
                           "a replica answers reads by itself, so it must have each change before "
                           "that is acknowledged"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {LEGAL_ALL, NULL},
            [KEY_GRACE] = {LEGAL_ALL, NULL},
            [KEY_REPAIR_RATE] = {LEGAL_ALL, NULL},
            [KEY_REPLACE] = {LEGAL_ALL, NULL},
            [KEY_VERSIONS] = {LEGAL_ALL, VERSIONS_KEPT},
            [KEY_SNAPSHOTS] = {LEGAL_ALL, NULL},
            [KEY_DATA] = {0, DATA_NEEDS_PRIMARY},
            [KEY_DOMAIN] = {0, DOMAIN_NEEDS_PRIMARY},
            [KEY_COLD] = {0, DATA_NEEDS_PRIMARY},
            [KEY_COLD_AFTER] = {0, DATA_NEEDS_PRIMARY},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] = {LEGAL(SERVER_STATEFUL), "the replicas keep their clients' sessions"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_PAGES] = {LEGAL_ALL, "files are read with direct I/O, or through the page cache"},
            [KEY_GUESTS] = {LEGAL_ALL, GUESTS_READ_ONLY},
            [KEY_ISOLATE] = {LEGAL_ALL, "the reads of a transaction (pactfs txn) are validated at "
                                        "its commit, or locked until it ends"},
            [KEY_COMMIT] = {LEGAL_ALL, "a transaction over several volumes is decided by one "
                                       "volume (2pc), or by a majority (3pc)"},
            [KEY_DURABLE] = {LEGAL_ALL, "a change is on the disks of all its replicas when it is "
                                        "acknowledged (on-ack), or after fsync (on-fsync)"},
            [KEY_CONFLICT] =
                {0,
                 "it applies to closed files (share = session), and here a write is seen at once"},
            [KEY_VOTES] =
                {0, "all available replicas take each write; voting needs replicate = quorum"},
            [KEY_WITNESS] = {0, "a witness votes; with replicate = quorum the replicas vote"},
            [KEY_APART] = {0, "each change needs the other replicas"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {0, "the primary orders all changes; replicate = active has a choice"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "each write is sent to all replicas before it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .explain = explain_primary,
    .explain_brief = explain_primary_brief,
};
