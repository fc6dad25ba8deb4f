/* SPDX-License-Identifier: MIT
 *
 * scheme_quorum.c: what is legal where replicas vote.
 *
 * Law (Gifford, "Weighted voting for replicated data", 1979; V: all votes, W: those that a write
 * needs, R: those that a read asks)
 *   Q1  R + W > V: whoever reads asks somebody who has the latest write.
 *   Q2  2 W > V: of two writes, somebody knows both.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"
#include "core/contract/votes.h"

/* Was it chosen for the votes that there are? What was not, follows from them. */
static bool is_chosen(const struct reading *r, enum rule_key key)
{
    return reading_meant(r, key, KEY_VOTES) && reading_meant(r, key, KEY_REPLICAS);
}

static enum err check_replicas(struct reading *r)
{
    struct contract *c = &r->contract;
    uint32_t named = votes_named(c), least = c->witnesses + 2;
    if (named > least)
        least = named;
    r->number = r->where[KEY_WITNESS];
    if (c->witness[0] && contract_votes_of(c, c->witness) == 0)
        return contract_refuse(r,
                               "'witness = %s' is not legal: a witness only votes, and it has no "
                               "vote; the nearest legal line is 'witness = 0'",
                               c->witness);
    r->number = r->where[KEY_VOTES];
    if (least > GROUP_MAX)
        return contract_refuse(r,
                               "'votes' and 'witness' name %u nodes, and a volume has at most %u "
                               "replicas; leave one of them out",
                               least, GROUP_MAX);
    if (c->replicas >= least)
        return OK;
    if (!reading_named(r, KEY_REPLICAS)) {
        c->replicas = least;
        return OK;
    }
    r->number = r->where[KEY_REPLICAS];
    return contract_refuse(
        r,
        "'replicas = %u' is not legal: %s; the nearest legal line is 'replicas = "
        "%u'",
        c->replicas,
        named > c->replicas ? "'votes' and 'witness' name more nodes, and each has a replica"
                            : "two replicas at least need the data, and a witness has none",
        least);
}

static enum err check_range(struct reading *r, enum rule_key key, uint32_t votes, uint32_t all)
{
    r->number = r->where[key];
    if (votes >= 1 && votes <= all)
        return OK;
    return contract_refuse(r,
                           "'%s = quorum(%u)' is not legal: there are %u votes; the nearest legal "
                           "line is '%s = quorum(%u)'",
                           rules[key].key, votes, all, rules[key].key, votes ? all : 1);
}

/* Q1, Q2. */
static enum err check_quorums(struct reading *r)
{
    struct contract *c = &r->contract;
    uint32_t all = contract_votes(c);
    bool read = is_chosen(r, KEY_READ), write = is_chosen(r, KEY_WRITE);
    r->number = r->where[KEY_VOTES];
    if (all == 0)
        return contract_refuse(r, "'votes' is not legal: no replica has a vote; leave it out");
    enum err err = read ? check_range(r, KEY_READ, c->read_votes, all) : OK;
    if (err == OK && write)
        err = check_range(r, KEY_WRITE, c->write_votes, all);
    if (err != OK)
        return err;
    if (!write) {
        c->write_votes = all / 2 + 1;
        if (read && c->write_votes + c->read_votes <= all)
            c->write_votes = all - c->read_votes + 1;
    }
    if (!read)
        c->read_votes = all - c->write_votes + 1;
    if (2 * c->write_votes <= all)
        return contract_refuse(
            r,
            "'write = quorum(%u)' is not legal: with %u votes, two write quorums need not overlap; "
            "the nearest legal line is 'write = quorum(%u)'",
            c->write_votes, all, all / 2 + 1);
    r->number = r->where[KEY_READ];
    if (c->read_votes + c->write_votes <= all)
        return contract_refuse(r,
                               "'read = quorum(%u)' is not legal with 'write = quorum(%u)': with "
                               "%u votes, the quorums need not overlap, so a read could miss the "
                               "latest write; the nearest legal line is 'read = quorum(%u)'",
                               c->read_votes, c->write_votes, all, all - c->write_votes + 1);
    return OK;
}

static enum err check_least(struct reading *r)
{
    struct contract *c = &r->contract;
    uint32_t copies = c->replicas - c->witnesses;
    if (!reading_named(r, KEY_LEAST))
        c->least = contract_default_least(copies);
    r->number = r->where[KEY_LEAST];
    if (c->least <= copies)
        return OK;
    return contract_refuse(r,
                           "'min-replicas = %u' is not legal: only %u replicas have the data, so "
                           "no write could succeed; the nearest legal line is 'min-replicas = %u'",
                           c->least, copies, copies);
}

/* A spare node has no name here, and one vote. */
static enum err check_spares(struct reading *r)
{
    struct contract *c = &r->contract;
    if (votes_named(c) == 0 || c->replace_ns == 0)
        return OK;
    if (!reading_named(r, KEY_REPLACE)) {
        c->replace_ns = 0;
        return OK;
    }
    r->number = r->where[KEY_REPLACE];
    return contract_refuse(r,
                           "'replace' is not legal where 'votes' or 'witness' names nodes: a "
                           "spare node would take the place of one of them, and have other votes; "
                           "the nearest legal line is 'replace = never'");
}

static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    /* What leaves no choice; the preset may be one of another scheme. */
    c->read = READ_QUORUM;
    c->durable = DURABLE_ANSWERED;
    c->apart = false;
    c->away_ns = 0;
    if (!reading_named(r, KEY_CACHE)) /* write-back gives up durability: it has to be asked for */
        c->cache = CACHE_INVALIDATE;
    if (!reading_named(r, KEY_FAILOVER))
        c->failover_ns = contract_of(PRESET_MIRROR).failover_ns;
    enum err err = scheme_check_clients(r);
    if (err == OK)
        err = check_replicas(r);
    if (err == OK)
        err = check_quorums(r);
    if (err == OK)
        err = check_least(r);
    return err == OK ? check_spares(r) : err;
}

const struct scheme scheme_quorum = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL(REPLICATE_QUORUM),
                               "the replicas of preset mirror vote (those of strong have a "
                               "primary)"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_WITNESS] = {LEGAL_ALL, NULL},
            [KEY_VOTES] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {LEGAL_ALL, NULL},
            [KEY_READ] = {LEGAL(READ_QUORUM), "a read needs a quorum of votes"},
            [KEY_WRITE] = {LEGAL(WRITE_QUORUM), "a write needs a quorum of votes"},
            [KEY_SHARE] = {LEGAL_ALL, "others see a change at once, or when the file has been "
                                      "closed; or a file never changes again"},
            [KEY_ACCESS] = {LEGAL_ALL, "a client caches names and attributes under leases, or asks "
                                       "the replicas each time"},
            [KEY_CACHE] = {LEGAL_ALL, "a change is written through or written back"},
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
            [KEY_SERVER] = {LEGAL_ALL, "the replicas keep their clients' sessions, or do not"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_PAGES] = {LEGAL_ALL, "files are read with direct I/O, or through the page cache"},
            [KEY_GUESTS] = {LEGAL_ALL, GUESTS_READ_ONLY},
            [KEY_ISOLATE] = {LEGAL_ALL, "the reads of a transaction (pactfs txn) are validated at "
                                        "its commit, or locked until it ends"},
            [KEY_COMMIT] = {LEGAL_ALL, "a transaction over several volumes is decided by one "
                                       "volume (2pc), or by a majority (3pc)"},
            [KEY_DURABLE] = {LEGAL(DURABLE_ANSWERED),
                             "a replica votes for a change when it has it on its disk"},
            [KEY_CONFLICT] = {LEGAL_ALL, "of two clients that changed a file at once, the later "
                                         "close fails, wins, or makes a conflict copy"},
            [KEY_APART] = {0, "each change needs votes"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {0, "votes decide the order"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "each write is sent to all replicas before it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .agreed = UINT64_C(1) << KEY_REPLICAS | UINT64_C(1) << KEY_WITNESS | UINT64_C(1) << KEY_VOTES |
              UINT64_C(1) << KEY_LEAST | UINT64_C(1) << KEY_READ | UINT64_C(1) << KEY_WRITE,
    .explain = explain_quorum,
    .explain_brief = explain_quorum_brief,
};
