/* SPDX-License-Identifier: MIT
 *
 * options.c: see options.h.
 */
#include "core/client/options.h"

#include "core/client/routing/jury.h"
#include "core/contract/delegation.h"
#include "core/contract/grace.h"
#include "core/contract/programs.h"
#include "core/contract/sessions.h"
#include "core/contract/traits.h"
#include "core/fs/closed.h"

/* Calls wait so long for the volume to be reachable, then fail. */
#define TIMEOUT_NS UINT64_C(600000000000)
/* Where clients go on in a partition, they wait only so many times `failover`. */
#define PARTITION_FAILOVERS 5u
/* Changes that are under way while programs go on: as many as one makes while disks write. */
#define BEHIND_SLOTS 192u

/* Short where clients read on in a partition: the kernel lists no directory in which a name is
 * being made, so a change that waits would keep programs from reading. */
static uint64_t timeout_ns(const struct contract *contract)
{
    return contract_reads_alone(contract) ? PARTITION_FAILOVERS * contract->failover_ns
                                          : TIMEOUT_NS;
}

static void set_routing(struct remote_options *client, const struct contract *contract)
{
    client->timing = contract_session_timing(contract);
    client->patience_ns = timeout_ns(contract);
    client->forgets_ns = PARTITION_FAILOVERS * contract->failover_ns;
    client->lazy = contract_is_lazy(contract);
    client->any = contract_traits(contract)->quorum;
    client->read_one = contract_reads_any(contract) && !client->lazy;
    client->alone = contract_reads_alone(contract);
    client->hosted = contract_certifies(contract);
    client->stateless = contract->server == SERVER_STATELESS;
    client->guards_programs = contract_guards_programs(contract);
    client->synced = contract->durable == DURABLE_SYNCED;
}

static void set_caching(struct remote_options *client, const struct contract *contract,
                        enum client_use use)
{
    bool files = use == CLIENT_FILES;
    bool leases = contract->access != ACCESS_REMOTE || contract_traits(contract)->independent;
    client->caches = files && leases && contract->cache != CACHE_EXPIRE;
    client->delegations = client->caches && contract_delegates_locks(contract);
    client->leased_reads = client->caches && contract_leases_reads(contract);
    client->backup_reads = client->caches && contract_reads_at_backups(contract);
    client->behind = files && contract->cache == CACHE_WRITE_BACK;
    client->releases_idle = client->behind && contract_takes_grace(contract);
    client->tokens = client->behind && contract_has_tokens(contract);
    client->total = client->tokens && contract_has_total_tokens(contract);
    client->sync = client->tokens ? contract->sync : SYNC_ALWAYS;
    client->direct = files;
    client->reports_closes = contract_offers(contract, FEATURE_WATCH, "", NULL) == OK;
    client->slots = client->behind ? BEHIND_SLOTS : 0;
}

/* The client takes the jury for the one primary that there is. */
static void set_jury(struct remote_options *client)
{
    client->leased = true;
    client->timing.visit = JURY_VISIT;
    client->stateless = client->read_one = false;
    client->caches = client->behind; /* what its write lease holds: routing/holder.h */
    client->slots = client->behind ? JURY_SLOTS : JURY_SLOTS / 2;
}

struct volume_options volume_options(const struct contract *contract, enum client_use use,
                                     const struct remote_options *base)
{
    struct volume_options options = {
        .versions = {.keep_ns = contract->versions_ns,
                     .last = contract->versions_last,
                     .number = closed_number},
        .size_bytes = contract->size_bytes,
        .jury = contract_traits(contract)->byzantine,
        .seals = contract->share == SHARE_IMMUTABLE,
        .close_to_open = use == CLIENT_FILES &&
                         (contract->share == SHARE_SESSION || contract->share == SHARE_TRANSACTION),
        .editions = {.conflict = contract->conflict,
                     .versions = contract->versions == VERSIONS_CLOSE,
                     .failover_ns = contract->failover_ns},
    };
    if (base)
        options.client = *base;
    if (!contract_traits(contract)->replicated)
        return options; /* its mount is in the node's own process */
    set_routing(&options.client, contract);
    set_caching(&options.client, contract, use);
    if (options.jury)
        set_jury(&options.client);
    return options;
}
