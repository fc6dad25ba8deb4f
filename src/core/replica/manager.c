/* SPDX-License-Identifier: MIT
 *
 * manager.c: which replica manager keeps the promise of a contract.
 */
#include "core/replica/manager.h"

#include "core/base/assert.h"
#include "core/replica/gossip/lazy.h"
#include "core/replica/pbft/byzantine.h"
#include "core/replica/primary_backup/primary.h"

static const struct rm_ops *const schemes[] = {
    [REPLICATE_PRIMARY] = &primary_scheme,   [REPLICATE_QUORUM] = &primary_scheme,
    [REPLICATE_WRITE_ALL] = &primary_scheme, [REPLICATE_AVAILABLE] = &primary_scheme,
    [REPLICATE_PARTITION] = &primary_scheme, [REPLICATE_ACTIVE] = &primary_scheme,
    [REPLICATE_GOSSIP] = &lazy_scheme,       [REPLICATE_BAYOU] = &lazy_scheme,
    [REPLICATE_OPTIMIST] = &lazy_scheme,     [REPLICATE_BYZANTINE] = &byzantine_scheme,
};

enum err rm_new(const struct rm_options *options, struct store *store, struct replica_manager **out)
{
    unsigned scheme = options->contract->replicate;
    INVARIANT(scheme < sizeof schemes / sizeof *schemes && schemes[scheme]);
    INVARIANT(options->guard && options->guard->lineage);
    return schemes[scheme]->make(options, store, out);
}
