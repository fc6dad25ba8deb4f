/* SPDX-License-Identifier: MIT
 *
 * scheme_primary.c: what is legal with primary copy: several copies, one of which orders all
 * changes; and what several keys must be together.
 */
#include "core/contract/chunks.h"
#include "core/contract/duration.h"
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

/* Leases are the primary's to give. */
static enum err check_access(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->read == READ_ONE && c->access == ACCESS_CACHE) {
        r->number = r->where[KEY_ACCESS];
        if (reading_meant(r, KEY_ACCESS, KEY_READ))
            return contract_refuse(
                r,
                "'access = cache' is not legal with 'read = one': a single replica's answer may be "
                "stale, and no lease would recall it; the nearest legal line is 'access = remote'");
        c->access = ACCESS_REMOTE;
    }
    if (c->access == ACCESS_REMOTE && !reading_meant(r, KEY_CACHE, KEY_ACCESS)) {
        c->cache = CACHE_INVALIDATE;
        c->expire_ns = 0;
    }
    r->number = r->where[KEY_CACHE];
    if (c->access == ACCESS_REMOTE && reading_meant(r, KEY_CACHE, KEY_ACCESS) &&
        reading_meant(r, KEY_CACHE, KEY_READ))
        return contract_refuse(r, "'cache' cannot be chosen with 'access = remote': nothing is "
                                  "cached; leave one of them out");
    return OK;
}

/* Who answers changes before anybody else has them keeps them until they are on the disks; a
 * replica that forgot what it had received would make that void. */
static enum err check_durable(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->durable != DURABLE_SYNCED || c->cache != CACHE_WRITE_BACK || c->access == ACCESS_REMOTE)
        return OK;
    if (!reading_meant(r, KEY_CACHE, KEY_DURABLE)) {
        c->cache = CACHE_INVALIDATE;
        return OK;
    }
    r->number = r->where[KEY_DURABLE];
    return contract_refuse(
        r,
        "'durable = on-fsync' is not legal with 'cache = write-back', which acknowledges a write "
        "before any replica has it; the nearest legal line is 'cache = write-through+invalidate'");
}

static enum err not_with_share(struct reading *r, enum rule_key key, const char *why,
                               const char *nearest)
{
    r->number = r->where[key];
    return contract_refuse(
        r, "'%s' is not legal with 'share = %s': %s; the nearest legal line is '%s = %s'",
        rules[key].key, contract_share_name(r->contract.share), why, rules[key].key, nearest);
}

/* A file that is open here stays as it was opened, because this machine is asked before another
 * changes it (client/transaction/editions.c); and what it writes is a transaction, which must keep
 * nobody waiting for as long as the file is open. */
static enum err check_share(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->share != SHARE_SESSION && reading_meant(r, KEY_CONFLICT, KEY_SHARE)) {
        r->number = r->where[KEY_CONFLICT];
        return contract_refuse(
            r, "'conflict' can be chosen with 'share = session' only; leave it out");
    }
    if (c->share != SHARE_SESSION)
        c->conflict = CONFLICT_ABORT;
    if (c->share != SHARE_SESSION && c->share != SHARE_TRANSACTION)
        return OK;
    if (c->read == READ_ONE)
        return not_with_share(r, KEY_READ, "a replica may lack the last closed version", "primary");
    if (c->access == ACCESS_REMOTE)
        return not_with_share(
            r, KEY_ACCESS, "no replica would tell a client that its open file is about to change",
            "cache");
    if (c->isolate != ISOLATE_OPTIMISTIC)
        return not_with_share(r, KEY_ISOLATE, "others would wait for as long as a file is open",
                              "optimistic");
    if (c->cache != CACHE_INVALIDATE && reading_meant(r, KEY_CACHE, KEY_SHARE))
        return not_with_share(r, KEY_CACHE,
                              "a closed file is on the replicas, and visible to other clients",
                              "write-through+invalidate");
    c->cache = CACHE_INVALIDATE;
    c->expire_ns = 0;
    return OK;
}

static enum err not_stateless(struct reading *r, enum rule_key key, const char *why,
                              const char *better)
{
    r->number = r->where[key];
    return contract_refuse(r, "'%s' is not legal with 'server = stateless': %s; %s", rules[key].key,
                           why, better);
}

/* Leases, transactions, and files that stay as they were opened, are what replicas remember. */
static enum err check_server(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->server != SERVER_STATELESS)
        return OK;
    if (c->access == ACCESS_CACHE && reading_meant(r, KEY_ACCESS, KEY_SERVER))
        return not_stateless(r, KEY_ACCESS, "no replica would recall a client's cache",
                             "the nearest legal line is 'access = remote'");
    if (reading_meant(r, KEY_CACHE, KEY_SERVER))
        return not_stateless(r, KEY_CACHE, "no replica would recall a client's cache",
                             "leave it out");
    if (c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION)
        return not_stateless(r, KEY_SHARE, "no replica would keep the version that a client opened",
                             "the nearest legal line is 'share = unix'");
    if (reading_meant(r, KEY_ISOLATE, KEY_SERVER) || reading_meant(r, KEY_COMMIT, KEY_SERVER))
        return not_stateless(r,
                             reading_meant(r, KEY_ISOLATE, KEY_SERVER) ? KEY_ISOLATE : KEY_COMMIT,
                             "transactions need state on the replicas", "leave it out");
    c->access = ACCESS_REMOTE;
    c->cache = CACHE_INVALIDATE;
    c->expire_ns = 0;
    c->isolate = ISOLATE_OPTIMISTIC;
    c->commit = COMMIT_2PC;
    return OK;
}

static enum err not_apart(struct reading *r, enum rule_key key, const char *value, const char *why)
{
    r->number = r->where[key];
    return contract_refuse(
        r,
        "'%s = %s' is not legal with 'offline = yes': %s; the nearest legal line "
        "is '%s = %s'",
        rules[key].key, value, why, rules[key].key, rules[key].values[0]);
}

/* A machine goes on with its copy when that has all that its programs have seen. */
static enum err check_apart(struct reading *r)
{
    struct contract *c = &r->contract;
    if (!c->apart)
        return OK;
    if (c->read == READ_ONE)
        return not_apart(r, KEY_READ, "one", "a machine hoards from the primary");
    if (c->share != SHARE_UNIX)
        return not_apart(r, KEY_SHARE, contract_share_name(c->share),
                         "no replica knows which files are open");
    if (c->versions == VERSIONS_CLOSE)
        return not_apart(r, KEY_VERSIONS, "close",
                         "partitioned clients would assign the same version number twice");
    if (c->server == SERVER_STATELESS)
        return not_apart(r, KEY_SERVER, "stateless",
                         "no replica would record the progress of a reintegration");
    if (c->access == ACCESS_REMOTE)
        return not_apart(r, KEY_ACCESS, "remote", "a machine that hoards a volume also caches it");
    if (c->cache == CACHE_EXPIRE)
        return not_apart(r, KEY_CACHE, "expire", "programs could see data that the hoard lacks");
    if (c->durable == DURABLE_SYNCED)
        return not_apart(r, KEY_DURABLE, "on-fsync",
                         "a hoard could have changes that all replicas have lost");
    return OK;
}

static enum err not_whole_file(struct reading *r, const char *setting, const char *why)
{
    r->number = r->where[KEY_ACCESS];
    return contract_refuse(r,
                           "'access = whole-file' is not legal with '%s': %s; the nearest legal "
                           "line is 'access = %s'",
                           setting, why,
                           r->contract.read == READ_ONE || r->contract.server == SERVER_STATELESS
                               ? "remote"
                               : "cache");
}

/* A file on a client's disk is validated under a lease, and changes reach others at its close. */
static enum err check_whole_file(struct reading *r)
{
    struct contract *c = &r->contract;
    if (c->access != ACCESS_WHOLE_FILE)
        return OK;
    const char *unleased = c->server == SERVER_STATELESS ? "server = stateless"
                           : c->read == READ_ONE         ? "read = one"
                           : c->cache == CACHE_EXPIRE    ? "cache = expire"
                                                         : NULL;
    if (unleased)
        return not_whole_file(r, unleased, "a cached file is valid only under the primary's lease");
    if (c->apart)
        return not_whole_file(r, "offline = yes",
                              "pactfs hoard create keeps such a volume's files on the local disk");
    if (c->share == SHARE_UNIX && reading_named(r, KEY_SHARE))
        return not_whole_file(r, "share = unix",
                              "a file is uploaded when it is closed, so the volume must be created "
                              "with share = session, transaction or immutable");
    if (c->share == SHARE_UNIX)
        c->share = SHARE_SESSION;
    return OK;
}

enum err scheme_check_clients(struct reading *r)
{
    enum err err = check_whole_file(r);
    if (err == OK)
        err = check_server(r);
    if (err == OK)
        err = check_access(r);
    if (err == OK)
        err = check_share(r);
    if (err == OK)
        err = check_durable(r);
    if (err == OK)
        err = check_apart(r);
    return err;
}

/* What several keys must be together. */
static enum err check_together(struct reading *r)
{
    enum err err = scheme_check_clients(r);
    if (err == OK)
        err = chunks_check(r);
    return err == OK ? scheme_check_least(r) : err;
}

const struct scheme scheme_primary = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL_ALL & ~LEGAL(REPLICATE_ONE),
                               "a primary orders all changes, or (quorum) the replicas vote; with "
                               "the others each replica answers reads"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {LEGAL_ALL, NULL},
            [KEY_READ] = {LEGAL(READ_PRIMARY) | LEGAL(READ_ONE),
                          "the primary or any one replica answers a read"},
            [KEY_WRITE] = {LEGAL(WRITE_PRIMARY), "the primary orders each write, and acknowledges "
                                                 "it when all members of the view have it"},
            [KEY_SHARE] = {LEGAL_ALL, "others see a change at once, or when the file has been "
                                      "closed; or a file never changes again"},
            [KEY_ACCESS] = {LEGAL_ALL, "a client caches names and attributes under leases, or asks "
                                       "the replicas each time"},
            [KEY_CACHE] = {LEGAL_ALL,
                           "a change is written through or written back; other clients' caches are "
                           "invalidated first, or (expire(5s)) expire after that time"},
            [KEY_PAGES] = {LEGAL_ALL, "files are read with direct I/O, or through the page cache"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {LEGAL_ALL, NULL},
            [KEY_GRACE] = {LEGAL_ALL, NULL},
            [KEY_REPAIR_RATE] = {LEGAL_ALL, NULL},
            [KEY_REPLACE] = {LEGAL_ALL, NULL},
            [KEY_VERSIONS] = {LEGAL_ALL, VERSIONS_KEPT},
            [KEY_SNAPSHOTS] = {LEGAL_ALL, NULL},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_DATA] =
                {LEGAL_ALL,
                 "each replica has all data in its log, or large files are spread over the nodes"},
            [KEY_COLD] = {LEGAL_ALL, NULL},
            [KEY_COLD_AFTER] = {LEGAL_ALL, NULL},
            [KEY_DOMAIN] = {LEGAL_ALL, "replicas are on different nodes, or in different racks"},
            [KEY_SERVER] =
                {LEGAL_ALL,
                 "the replicas keep their clients' sessions, or keep no state about clients"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_GUESTS] = {LEGAL_ALL, GUESTS_READ_ONLY},
            [KEY_ISOLATE] = {LEGAL_ALL, "the reads of a transaction (pactfs txn) are validated at "
                                        "its commit, or locked until it ends"},
            [KEY_COMMIT] = {LEGAL_ALL, "a transaction over several volumes is decided by one "
                                       "volume (2pc), or by a majority (3pc)"},
            [KEY_DURABLE] = {LEGAL_ALL, "a change is on the disks of all members of the view when "
                                        "it is acknowledged (on-ack), or after fsync (on-fsync)"},
            [KEY_CONFLICT] =
                {LEGAL_ALL,
                 "of two clients that changed a file at once, the later close fails, wins, or "
                 "makes a conflict copy; with serial it wins only if it rewrote the whole file"},
            [KEY_VOTES] = {0, "the primary decides; with replicate = quorum the replicas vote"},
            [KEY_WITNESS] =
                {0, "a witness votes, and the primary decides; with replicate = quorum the "
                    "replicas vote"},
            [KEY_APART] = {LEGAL_ALL,
                           "a client that hoards the volume (pactfs hoard create) continues "
                           "offline when it is disconnected (yes), or waits (no)"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {0, "the primary orders all changes; replicate = active has a choice"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "the primary sends each write to all members of the view before "
                                  "it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .explain = explain_primary,
    .explain_brief = explain_primary_brief,
};
