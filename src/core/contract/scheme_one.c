/* SPDX-License-Identifier: MIT
 *
 * scheme_one.c: what is legal with one copy, on one node.
 */
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"

#define ONE "with one replica "

const struct scheme scheme_one = {
    .column =
        {
            [KEY_PRESET] = {LEGAL_ALL, PRESETS_BUILT},
            [KEY_REPLICATE] = {LEGAL(REPLICATE_ONE), "there is one replica, and it is the primary"},
            [KEY_REPLICAS] =
                {LEGAL_ALL,
                 "preset local keeps one replica on one node (preset strong keeps several)"},
            [KEY_LEAST] = {0, ONE "there is no other replica to wait for"},
            [KEY_READ] = {LEGAL(READ_PRIMARY), "there is one replica to read"},
            [KEY_WRITE] = {LEGAL(WRITE_PRIMARY), "there is one replica to write"},
            [KEY_SHARE] = {LEGAL(SHARE_UNIX),
                           "it has one mount, where a read returns the latest write; others need "
                           "preset strong"},
            [KEY_ACCESS] = {LEGAL(ACCESS_CACHE),
                            "the kernel of the one mount caches what it reads"},
            [KEY_CACHE] = {LEGAL(CACHE_WRITE_BACK),
                           "the kernel of the one mount writes back what programs wrote"},
            [KEY_FAILOVER] = {0, ONE "no other replica could take over"},
            [KEY_LEASE] = {0, "the kernel always caches a local volume"},
            [KEY_GRACE] = {0, "a local volume has only one client"},
            [KEY_REPAIR_RATE] = {0, ONE "there is no replica to repair"},
            [KEY_REPLACE] = {0, ONE "there is no replica to replace"},
            [KEY_VERSIONS] = {LEGAL(VERSIONS_NONE), "only the newest version of a file is kept"},
            [KEY_SNAPSHOTS] = {0, ONE "snapshots are taken by hand: mkdir .snapshots/NAME"},
            [KEY_DATA] = {0, "a local volume has one disk"},
            [KEY_DOMAIN] = {0, "a local volume has one disk"},
            [KEY_COLD] = {0, "a local volume has one disk"},
            [KEY_COLD_AFTER] = {0, "a local volume has one disk"},
            [KEY_SIZE] = {LEGAL_ALL, NULL},
            [KEY_SERVER] = {LEGAL(SERVER_STATEFUL),
                            "the node tracks the open files of its one mount"},
            [KEY_MOUNT] = {LEGAL(MOUNT_EXPLICIT),
                           "a volume is mounted by pactfs up or pactfs mount"},
            [KEY_PAGES] = {0, "the kernel always caches a local volume"},
            [KEY_GUESTS] = {LEGAL(GUESTS_NONE),
                            "it belongs to no cell that guests could join (preset strong does)"},
            [KEY_ISOLATE] = {0, "each operation is a transaction of its own, one after another"},
            [KEY_COMMIT] = {0, "a transaction has one participant"},
            [KEY_DURABLE] = {0, "a change is durable when it has been synced"},
            [KEY_CONFLICT] = {0, "one replica cannot disagree with itself"},
            [KEY_VOTES] = {0, ONE "there is no vote"},
            [KEY_WITNESS] = {0, "a witness needs a group of replicas"},
            [KEY_APART] = {0, ONE "the volume is always reachable"},
            [KEY_SYNC] = {0, SYNCED_ALWAYS},
            [KEY_ORDER] = {0, ONE "there is one order"},
            [KEY_GUARANTEE] = {0, "one replica gives every session guarantee already"},
            [KEY_PROPAGATE] = {0, "there is no other replica to send changes to"},
            [KEY_LOCATE] = {0, "there is one node, and it has the volume"},
        },
    .explain = explain_one,
    .explain_brief = explain_one_brief,
};
