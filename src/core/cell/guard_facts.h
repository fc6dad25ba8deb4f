/* SPDX-License-Identifier: MIT
 *
 * guard_facts.h: what a node knows about one of its replicas, and when it opens or replaces the
 * store. guard.h decides the rest from the same facts.
 */
#ifndef PACTFS_CELL_GUARD_FACTS_H
#define PACTFS_CELL_GUARD_FACTS_H

#include "core/registry/records.h"
#include "core/replica/manager.h"

enum replica_state { REPLICA_CLOSED, REPLICA_CHANGING, REPLICA_OPEN };

enum replica_contents {
    CONTENTS_UNKNOWN, /* the store could not be opened, or has failed */
    CONTENTS_PARTIAL, /* of a witness, or of a state transfer */
    CONTENTS_WHOLE,
};

/* Valid until control returns to the loop. */
struct guard_facts {
    uint32_t self;
    bool stopping; /* the node */
    /* the registry */
    bool knows_views;   /* its watch has caught up, and it answers */
    bool knows_volumes; /* likewise, and no node is putting lost records back */
    const struct record_volume *record;
    const struct contract *contract;
    const struct view *view;
    uint64_t revision, view_revision; /* 0: it has not said */
    bool sound;                       /* the contract is understood */
    bool gone;                        /* it does not have the volume; and then: */
    bool may_have_lost;               /* it was rescued, or had the volume when last seen */
    bool name_is_taken;
    /* the replica */
    enum replica_state state;
    struct store *store;             /* if it is open */
    struct replica_manager *manager; /* likewise, and while it stops */
    enum replica_contents contents;  /* when the manager was stopped */
    bool examined;                   /* this process has tried to open the store */
};

/* Of a replica that has a manager. */
enum replica_contents replica_contents(const struct replica_manager *manager, struct store *store);

bool replica_is_assigned(const struct guard_facts *facts, uint32_t node);
/* Shall it run? */
bool replica_is_wanted(const struct guard_facts *facts);
/* A store is opened once even if it is not wanted, so that the guard can judge it. */
bool replica_is_to_open(const struct guard_facts *facts);
/* May a damaged store go into quarantine, and be copied anew? `spared`: where replicas vote, the
 * others have said that they have enough votes without it. */
bool replica_may_be_replaced(const struct guard_facts *facts, bool spared);

#endif
