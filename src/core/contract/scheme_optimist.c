/* SPDX-License-Identifier: MIT
 *
 * scheme_optimist.c: what is legal where replicas that reach each other are as one copy, and both
 * sides of a cut go on: available-optimistic.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

#define MEET "both sides of a partition continue, and their changes are ordered afterwards, so "

/* What leaves no choice; the preset may be one of another scheme. */
static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    c->read = READ_PRIMARY;
    c->write = WRITE_AVAILABLE;
    scheme_each_goes_on(c);
    c->away_ns = 0;
    c->propagate = PROPAGATE_BOTH;
    c->rumour = 0;
    return OK;
}

const struct scheme scheme_optimist = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] =
                {LEGAL(REPLICATE_OPTIMIST),
                 "connected replicas act as one, and both sides of a network partition continue"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {0, "a partitioned replica continues on its own"},
            [KEY_READ] = {LEGAL(READ_PRIMARY),
                          "one of the connected replicas orders all changes, and answers reads"},
            [KEY_WRITE] = {LEGAL(WRITE_AVAILABLE),
                           "a write returns when all available replicas have it"},
            [KEY_SHARE] = {LEGAL(SHARE_UNIX),
                           MEET "no replica knows which files are open elsewhere"},
            [KEY_ACCESS] =
                {LEGAL(ACCESS_REMOTE),
                 "the scheme grants no leases for a cache, so a client asks a replica each time"},
            [KEY_CACHE] = {0, "a client has no cache (access = remote)"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {0, LEASE_NEEDS_PRIMARY},
            [KEY_GRACE] = {0, GRACE_NEEDS_PRIMARY},
            [KEY_REPAIR_RATE] = {LEGAL_ALL, NULL},
            [KEY_REPLACE] = {0,
                             "an unreachable replica continues, and may have changes that no other "
                             "has; pactfs volume set VOLUME --on NODES moves it to another node"},
            [KEY_VERSIONS] = {LEGAL(VERSIONS_NONE),
                              MEET "changes can be undone, so there is no fixed past state"},
            [KEY_SNAPSHOTS] = {0, MEET "changes can be undone, so there is no fixed state to keep"},
            [KEY_DATA] = {0, DATA_NEEDS_PRIMARY},
            [KEY_DOMAIN] = {0, DOMAIN_NEEDS_PRIMARY},
            [KEY_COLD] = {0, DATA_NEEDS_PRIMARY},
            [KEY_COLD_AFTER] = {0, DATA_NEEDS_PRIMARY},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] =
                {LEGAL(SERVER_STATELESS),
                 "any replica may have to continue on its own, and none keeps state about clients"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_PAGES] = {0, PAGES_NEED_LEASES},
            [KEY_GUESTS] = {LEGAL(GUESTS_NONE), "guests send no vector clock, so they could read "
                                                "an older state at another replica"},
            [KEY_ISOLATE] = {0, "the scheme has only optimistic concurrency control, which "
                                "validates a transaction's reads in the total order"},
            [KEY_COMMIT] = {0, "a transaction covers only this volume"},
            [KEY_DURABLE] = {LEGAL(DURABLE_ANSWERED),
                             "a change is on the disks of all available replicas when it returns"},
            [KEY_CONFLICT] = {0, "it applies to closed files (share = session); pactfs conflict "
                                 "list shows the conflicts after a network partition"},
            [KEY_VOTES] = {0, "the replicas do not vote; voting needs replicate = quorum"},
            [KEY_WITNESS] = {0, "a witness votes; with replicate = quorum the replicas vote"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {0, "one replica of each side orders all changes there"},
            [KEY_APART] = {0, "each replica works offline already: give the machine one"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {0, "each change is sent to all replicas before it is acknowledged"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .explain = explain_optimist,
    .explain_brief = explain_optimist_brief,
};
