/* SPDX-License-Identifier: MIT
 *
 * departure.h: the source's side of a move (migration.h), on one node. Every node answers the
 * target from the record. The node of the primary also drains, freezes and decides. It keeps
 * nothing on disk, so the next primary begins anew with the pre-copy.
 */
#ifndef PACTFS_CORE_MIGRATION_DEPARTURE_H
#define PACTFS_CORE_MIGRATION_DEPARTURE_H

#include "core/migration/migration.h"
#include "core/migration/packet.h"
#include "core/replica/manager.h"

struct departure;

struct departure_options {
    struct env *env; /* these three outlive it */
    struct net *net;
    struct registry *registry;
    /* The volume's replica manager on this node and its timeouts; NULL: none runs now. */
    struct replica_manager *(*manager)(void *ctx, struct timing *timing);
    /* Could the volume's clients follow? Asked again and again before a freeze. May be NULL. */
    bool (*may_switch)(void *ctx);
    /* Of a standby's source: guard_preserves (core/cell/guard.h), for that manager's store. */
    bool (*preserve)(void *ctx, struct stamp copied);
    /* Likewise: this node's record of the volume's last move into the cell, or NULL. */
    const struct migration *(*incoming)(void *ctx);
    void (*say)(void *ctx, const char *line);
    void *ctx;
};

/* Never NULL. `record` is the registry's at `revision`. */
struct departure *departure_new(const struct departure_options *options,
                                const struct migration *record, uint64_t revision);
/* Only when the process ends: a frozen primary stays frozen. */
void departure_free(struct departure *departure);
/* The registry has this record; an older one is ignored. */
void departure_update(struct departure *departure, const struct migration *record,
                      uint64_t revision);
/* The newest record known; valid until the next call. */
const struct migration *departure_record(const struct departure *departure);
/* A MESSAGE_MIGRATION. The caller has checked that it comes from the target of some move. */
void departure_deliver(struct departure *departure, uint32_t from, const struct message *message);
/* The target of the standby with that serial serves, and has said so in a contact (partner.h). */
void departure_hear_promotion(struct departure *departure, uint64_t serial,
                              const struct migration_packet *report);

enum departure_phase {
    DEPARTURE_WAITING, /* not all target replicas are heard, or this is not the primary */
    DEPARTURE_COPYING,
    DEPARTURE_DRAINING,
    DEPARTURE_FREEZING,
    DEPARTURE_DECIDING,
};

struct departure_progress {
    enum departure_phase phase;
    bool frozen;
    uint32_t heard;             /* target replicas */
    uint64_t bytes, live_bytes; /* at the target replica with the least; here */
    uint32_t failures;          /* freezes that were given up */
    const char *obstacle;       /* why the last one was, or what else hinders; static; or NULL */
    /* of a standby */
    bool switches;       /* a promotion is requested */
    uint32_t whole;      /* replicas that are heard, and have a recovery point */
    int64_t as_of;       /* of the newest one that was reported; 0: none was */
    uint64_t silent_ns;  /* since the last report, or since this node could have had one */
    uint64_t lacking_ns; /* likewise, of the replica that has been longest without a point */
    uint64_t received;   /* bytes, by all replicas since they started */
};
void departure_progress(const struct departure *departure, struct departure_progress *out);

/* After the decision. Both times are at most the age of the record on this node. */
struct departure_import {
    struct migration_import last; /* that was counted */
    uint64_t silent_ns, idle_ns;  /* since the target's last report; since its last progress */
};
struct departure_import departure_import(const struct departure *departure);

#endif
