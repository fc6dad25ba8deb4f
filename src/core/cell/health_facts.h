/* SPDX-License-Identifier: MIT
 *
 * health_facts.h: what is known of a volume at one moment; the input of tolerance.h and health.h.
 *
 * Zero means "nothing is wrong, or nobody said", because nodes of earlier releases say less.
 * Strings belong to whoever gathered the facts. Names are never NULL; other strings may be.
 */
#ifndef PACTFS_CELL_HEALTH_FACTS_H
#define PACTFS_CELL_HEALTH_FACTS_H

#include "core/cell/health_space.h"
#include "core/contract/contract.h"

/* A replica, as the leading one sees it. */
enum standing { STANDING_MEMBER, STANDING_JOINING, STANDING_AWAY };

/* A replica, as its own node describes it. */
enum statement {
    STATEMENT_NONE, /* it was not asked */
    STATEMENT_COMPLETE,
    STATEMENT_INCOMPLETE,
    STATEMENT_READ_ONLY,
    STATEMENT_FAILED,
    STATEMENT_CLOSED,
    STATEMENT_SILENT,
    STATEMENTS
};

/* The syncs that took very long in the last quarter of a minute, and their sum. */
struct disk_stalls {
    bool known;
    uint64_t count, ms;
};

struct replica_facts {
    uint32_t node;
    const char *name;
    enum standing standing;
    enum statement statement;
    uint32_t votes;
    bool witness;
    bool faulty;         /* it has been caught equivocating */
    bool full;           /* other data fills its disk */
    bool store_full;     /* as it says itself; the volume may be what fills that disk */
    bool disk_exhausted; /* only its log's reserve is left, so it will soon refuse changes */
    bool removed;        /* its node has left the cell */
    bool needs_transfer; /* it has been away from a multi-site volume for too long */
    uint64_t lag_ms;
    struct disk_stalls stalls;
    uint32_t unreachable; /* bit i: it has not reached the running node of replica i for a while */
};

/* A member of the registry. */
enum voter_state {
    VOTER_WORKS,
    VOTER_DOWN,
    VOTER_OUT, /* its node runs, but it does not take part */
    VOTER_STATES
};

#define REGISTRY_FACTS_MAX 16u

struct registry_facts {
    bool unreachable;
    uint32_t wanted; /* members, in a cell of this size; 0: an external etcd, or not known */
    uint32_t count;
    struct voter_facts {
        uint32_t node;
        const char *name;
        enum voter_state state;
    } members[REGISTRY_FACTS_MAX];
};

struct chunk_facts {
    bool counted;
    bool held; /* after a rescue */
    bool s3_fails, cannot_cool;
    uint64_t count, unreadable;  /* chunks */
    uint64_t missing, misplaced; /* their replicas */
    uint32_t fatal_failures;     /* as in core/chunk/overview.h */
    uint64_t left_ms;            /* of their repair; 0: not known */
};

struct health_facts {
    const char *name;
    bool deleted, elsewhere, contract_known;
    struct contract contract;
    /* service */
    bool led;                /* a replica that may answer clients has spoken */
    bool serves, writes;     /* as it says */
    bool stranded;           /* no reachable replica can take over */
    bool registry_is_silent; /* at this moment, for the node that has spoken */
    uint32_t reachable;      /* members of the view */
    struct {
        uint32_t all, there, read, write; /* all 0: the replicas do not vote */
        uint32_t copies;                  /* reachable replicas with data */
    } votes;
    uint32_t replica_count;
    struct replica_facts replicas[GROUP_MAX];
    uint32_t missing_nodes; /* that have to join the cell */
    struct registry_facts registry;
    struct chunk_facts chunks;
    /* disks and space */
    bool failed, full, size_reached; /* of the leading replica's store */
    uint64_t damage;                 /* places, in all replicas */
    uint64_t lost_snapshots;         /* on the replica that lacks most */
    const char *lost_snapshots_on;
    struct space_use volume_use; /* if size_reached */
    struct space_use disk_use;   /* of the first full replica's disk, or else the leader's */
    /* changes */
    const char *move_from, *move_to; /* names of nodes */
    const char *migration;           /* a sentence about its move to or from another cell */
    bool migrates;                   /* that has not ended */
    const char *silent_client;
};

#endif
