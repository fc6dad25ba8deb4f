/* SPDX-License-Identifier: MIT
 *
 * delegation.h: what a contract lets a client with leases do without its primary. Clients
 * (core/client/options.c) and replicas both ask here, so no client requests what is always refused.
 */
#ifndef PACTFS_CONTRACT_DELEGATION_H
#define PACTFS_CONTRACT_DELEGATION_H

#include "core/contract/traits.h"

/* May a client grant the locks of a file? Not where a lock has other duties: to order reads at any
 * replica, to stop an offline client's changes, or to be renewed. */
static inline bool contract_delegates_locks(const struct contract *contract)
{
    return contract->server == SERVER_STATEFUL && !contract->apart &&
           (!contract_reads_any(contract) || contract_reads_here(contract));
}

/* May a client answer reads from what its lease tells of a file's version? Where any replica
 * answers reads, one is near anyway. */
static inline bool contract_leases_reads(const struct contract *contract)
{
    return contract->server == SERVER_STATEFUL && !contract_reads_any(contract);
}

/* May a backup answer such a read? A voter's log may end in records that never count;
 * reintegration gives files other versions; only the primary reads chunks. */
static inline bool contract_reads_at_backups(const struct contract *contract)
{
    return contract_leases_reads(contract) && !contract_traits(contract)->quorum &&
           !contract->apart && contract->data == DATA_LOG;
}

#endif
