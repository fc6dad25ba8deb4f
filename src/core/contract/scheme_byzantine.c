/* SPDX-License-Identifier: MIT
 *
 * scheme_byzantine.c: what is legal where some replicas may lie, and the others see to it that
 * nobody notices.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

#define ALL_ASKED "a client needs the same answer from more than two thirds of the replicas, "

/* The others' quorums meet in a replica that does not lie: 3f + 1 replicas for f that do. */
static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    uint32_t less = c->replicas < 4 ? 4 : c->replicas - (c->replicas - 1) % 3;
    c->read = READ_LATEST;
    c->write = WRITE_QUORUM;
    c->access = ACCESS_REMOTE;
    if (!reading_meant(r, KEY_CACHE, KEY_REPLICATE))
        c->cache = r->wishes_write_back ? CACHE_WRITE_BACK : CACHE_INVALIDATE;
    c->expire_ns = 0;
    c->server = SERVER_STATELESS;
    c->replace_ns = 0;
    c->apart = false;
    r->number = r->where[KEY_REPLICAS];
    if (!reading_meant(r, KEY_REPLICAS, KEY_REPLICATE) && less != c->replicas)
        c->replicas = 4;
    else if (less != c->replicas)
        return contract_refuse(
            r,
            "'replicas = %u' is not legal with 'replicate = byzantine': it takes 4, 7, 10, 13 or "
            "16, so that 1 to 5 of them may be faulty; the nearest legal line is 'replicas = %u'",
            c->replicas, less);
    c->least = c->replicas - (c->replicas - 1) / 3;
    c->read_votes = c->write_votes = c->least;
    return OK;
}

const struct scheme scheme_byzantine = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] =
                {LEGAL(REPLICATE_BYZANTINE),
                 "preset bft trusts no single replica (preset strong trusts a primary)"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {0, "a change needs all replicas but those that may be faulty; that "
                              "follows from 'replicas'"},
            [KEY_READ] = {LEGAL(READ_LATEST), ALL_ASKED "and that is the latest write"},
            [KEY_WRITE] = {0, "a change needs all replicas but those that may be faulty; that "
                              "follows from 'replicas'"},
            [KEY_SHARE] = {LEGAL(SHARE_UNIX) | LEGAL(SHARE_IMMUTABLE),
                           "no single replica is trusted to know which files are open"},
            [KEY_ACCESS] = {LEGAL(ACCESS_REMOTE), ALL_ASKED "so it asks them for all data"},
            [KEY_CACHE] = {LEGAL(CACHE_INVALIDATE) | LEGAL(CACHE_WRITE_BACK),
                           "a client caches no file contents (access = remote), and can only "
                           "write through or write back"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {0, LEASE_NEEDS_PRIMARY},
            [KEY_GRACE] = {0, GRACE_NEEDS_PRIMARY},
            [KEY_REPAIR_RATE] = {0, "a replica that sends slowly is taken for a faulty one"},
            [KEY_REPLACE] = {0, "only the volume's owner can replace a replica: pactfs volume set "
                                "NAME --on NODE,NODE..."},
            [KEY_VERSIONS] = {LEGAL(VERSIONS_NONE), "PBFT replicas cannot read earlier states yet"},
            [KEY_SNAPSHOTS] = {0, "PBFT replicas cannot read earlier states yet"},
            [KEY_DATA] = {0, DATA_NEEDS_PRIMARY},
            [KEY_DOMAIN] = {0, DOMAIN_NEEDS_PRIMARY},
            [KEY_COLD] = {0, DATA_NEEDS_PRIMARY},
            [KEY_COLD_AFTER] = {0, DATA_NEEDS_PRIMARY},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] = {LEGAL(SERVER_STATELESS), "the replicas keep no state about clients"},
            [KEY_MOUNT] = {LEGAL(MOUNT_EXPLICIT),
                           "a mount needs the key of the volume's owner, which is on few machines"},
            [KEY_PAGES] = {0, PAGES_NEED_LEASES},
            [KEY_GUESTS] = {LEGAL(GUESTS_NONE),
                            "a mount needs the key of the volume's owner, which guests do not "
                            "have"},
            [KEY_ISOLATE] =
                {0, "Byzantine fault tolerance has no transactions over several operations"},
            [KEY_COMMIT] =
                {0, "Byzantine fault tolerance has no transactions over several operations"},
            [KEY_DURABLE] = {LEGAL(DURABLE_ANSWERED),
                             "a change is on the disks of more than two thirds of the replicas "
                             "when it is acknowledged"},
            [KEY_CONFLICT] =
                {0,
                 "it applies to closed files (share = session), and here a write is seen at once"},
            [KEY_VOTES] =
                {0, "each replica has one vote: a faulty one with more would count as several"},
            [KEY_WITNESS] = {0, "a witness has no data, and could not detect a faulty replica"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {LEGAL(ORDER_TOTAL), "all replicas apply all changes in one order"},
            [KEY_APART] = {0, "a partitioned machine reaches no replica"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "each write is sent to all replicas before it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .agreed = UINT64_C(1) << KEY_REPLICAS | UINT64_C(1) << KEY_FAILOVER,
    .explain = explain_byzantine,
    .explain_brief = explain_byzantine_brief,
};
