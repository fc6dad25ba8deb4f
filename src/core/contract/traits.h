/* SPDX-License-Identifier: MIT
 *
 * traits.h: what each replication scheme is like, and which features it lacks.
 *
 * Invariants
 *   T1  Outside of core/contract only the dispatch in replica/manager.c names a scheme; all other
 *       code asks for a trait. tests/lint checks this.
 *   T2  A feature that the contract rules out is refused with the sentence of contract_offers.
 */
#ifndef PACTFS_CONTRACT_TRAITS_H
#define PACTFS_CONTRACT_TRAITS_H

#include <stdbool.h>

#include "core/contract/contract.h"

enum feature {
    FEATURE_QUOTAS,
    FEATURE_SNAPSHOTS,
    FEATURE_VERSIONS, /* the contract could keep them: --at TIME, trash, versions */
    FEATURE_TRANSACTIONS,
    FEATURE_JOINT_TRANSACTIONS, /* over several volumes */
    FEATURE_RULES,              /* pactfs apply */
    FEATURE_COMMITTED_READS,    /* mount --committed */
    FEATURE_CONFLICTS,          /* concurrent changes are possible, and listed */
    FEATURE_OFFLINE,            /* the contract could say apart = yes */
    FEATURE_MOVE,               /* of the primary, by hand */
    FEATURE_AGREE,              /* the replicas' digests of one state are compared */
    FEATURE_RESCUE,             /* a new view of a replica that may lack changes */
    FEATURE_WATCH,              /* the change feed */
    FEATURE_DISK_CACHE,         /* mount --cache */
    FEATURES
};

struct traits {
    const char *name;   /* the textbook's: "primary-backup" */
    const char *leader; /* the replica that orders changes, for people: "the primary" */
    bool replicated;    /* it needs a cell */
    bool quorum;        /* weighted votes elect the primary and commit; there may be witnesses */
    bool byzantine;     /* no single replica is trusted; the volume has an owner and a charter */
    bool independent;   /* each replica answers its clients without asking another */
    bool commit_order;  /* tentative changes get their final order from a majority */
    bool optimistic;    /* each side of a partition has a leader; transactions are judged later */
    const char *lacks[FEATURES]; /* the reason; NULL: the scheme has the feature */
};

/* Static. */
const struct traits *contract_traits(const struct contract *contract);

/* The first release had the scheme. */
static inline bool contract_scheme_is_original(const struct contract *contract)
{
    return contract->replicate < REPLICATE_QUORUM;
}

/* OK, or NOTSUP with a sentence in `why` (which may be NULL) that names the volume, the cause and
 * the way out. */
enum err contract_offers(const struct contract *contract, enum feature feature, const char *volume,
                         struct store_error *why);

/* Changes a volume's contract into that of a guest's mount: it reads from any replica and caches
 * for `expire_ns`, so it needs no lease and no session. */
void contract_for_guest(struct contract *contract, uint64_t expire_ns);

#endif
