/* SPDX-License-Identifier: MIT
 *
 * scheme_lazy.c: what is legal where each replica answers its clients alone, and the replicas tell
 * each other later: gossip, and bayou, where more than half of them commit one order.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

#define ALONE "each replica answers on its own, so "

void scheme_each_goes_on(struct contract *c)
{
    c->access = ACCESS_REMOTE;
    c->cache = CACHE_INVALIDATE;
    c->server = SERVER_STATELESS;
    c->least = 1;
    c->replace_ns = 0;
    c->apart = false;
}

/* What leaves no choice; the preset may be one of another scheme. */
static enum err check_together(struct reading *r)
{
    struct contract *c = &r->contract;
    c->read = READ_ONE;
    c->write = WRITE_GOSSIP;
    bool back = c->cache == CACHE_WRITE_BACK && reading_meant(r, KEY_CACHE, KEY_REPLICATE);
    scheme_each_goes_on(c);
    if (back)
        c->cache = CACHE_WRITE_BACK;
    return OK;
}

const struct scheme scheme_lazy = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL(REPLICATE_GOSSIP) | LEGAL(REPLICATE_BAYOU),
                               "the replicas of presets edge and calendar answer on their own, and "
                               "gossip changes later (those of strong have a primary)"},
            [KEY_REPLICAS] = {LEGAL_ALL, NULL},
            [KEY_LEAST] = {0, ALONE "a change never needs others"},
            [KEY_READ] = {LEGAL(READ_ONE), ALONE "a read returns that replica's state"},
            [KEY_WRITE] = {LEGAL(WRITE_GOSSIP), ALONE "a write returns when that replica has it"},
            [KEY_SHARE] = {LEGAL(SHARE_UNIX),
                           ALONE "no replica knows which files are open elsewhere"},
            [KEY_ACCESS] = {LEGAL(ACCESS_REMOTE), "a client asks the nearest replica, and caches "
                                                  "its answers under that replica's leases"},
            [KEY_CACHE] = {LEGAL(CACHE_INVALIDATE) | LEGAL(CACHE_WRITE_BACK),
                           "a replica recalls its clients' leases before it applies a change; a "
                           "client writes through, or buffers its writes"},
            [KEY_FAILOVER] = {LEGAL_ALL, NULL},
            [KEY_LEASE] = {0, LEASE_NEEDS_PRIMARY},
            [KEY_GRACE] = {0, GRACE_NEEDS_PRIMARY},
            [KEY_REPAIR_RATE] = {LEGAL_ALL, NULL},
            [KEY_REPLACE] = {0,
                             "an unreachable replica continues, and may have changes that no other "
                             "has; pactfs volume set VOLUME --on NODES moves it to another node"},
            [KEY_VERSIONS] =
                {LEGAL(VERSIONS_NONE),
                 "a change can be ordered before earlier ones, so there is no fixed past state"},
            [KEY_SNAPSHOTS] = {LEGAL_ALL, NULL},
            [KEY_DATA] = {0, DATA_NEEDS_PRIMARY},
            [KEY_DOMAIN] = {0, DOMAIN_NEEDS_PRIMARY},
            [KEY_COLD] = {0, DATA_NEEDS_PRIMARY},
            [KEY_COLD_AFTER] = {0, DATA_NEEDS_PRIMARY},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] = {LEGAL(SERVER_STATELESS),
                            "any replica takes any request, and none keeps state about clients"},
            [KEY_MOUNT] = {LEGAL_ALL, MOUNTED_BY},
            [KEY_PAGES] = {LEGAL_ALL, "the kernel's directory cache is on or off"},
            [KEY_GUESTS] = {LEGAL(GUESTS_NONE), "guests send no vector clock, so they could read "
                                                "an older state at another replica"},
            [KEY_ISOLATE] = {0, ALONE "there are no transactions over several operations"},
            [KEY_COMMIT] = {0, ALONE "there are no transactions over several operations"},
            [KEY_DURABLE] = {LEGAL(DURABLE_ANSWERED),
                             "a change is on the disk of one replica when it is acknowledged, and "
                             "reaches the others by gossip"},
            [KEY_CONFLICT] =
                {0, "of two machines that changed a file at once, the later version keeps the name "
                    "and the other becomes a conflict copy; pactfs conflict merge joins them"},
            [KEY_VOTES] = {0, "the replicas do not vote; voting needs replicate = quorum"},
            [KEY_WITNESS] = {0, "a witness votes; with replicate = quorum the replicas vote"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] =
                {0, "changes are seen in causal order, and all replicas converge on one order"},
            [KEY_APART] = {0, "each replica works offline already: give the machine one"},
            [KEY_GUARANTEE] = {0, "all session guarantees hold already"},
            [KEY_PROPAGATE] = {LEGAL_ALL, "gossip is push-pull, push, pull or rumour(3)"},
            [KEY_LOCATE] = {0, "the registry locates volumes; no other method is implemented"},
        },
    .together = check_together,
    .explain = explain_lazy,
    .explain_brief = explain_lazy_brief,
};
