/* SPDX-License-Identifier: MIT
 *
 * features.c: see features.h.
 */
#include "core/wire/features.h"

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "core/fs/fs.h"
#include "core/fs/snapshots.h"

static const struct row {
    uint32_t version;
    enum wire_scope scope;
    const char *refusal;
} rows[] = {
#define X(name, version, scope, refusal) {version, SCOPE_##scope, refusal},
    WIRE_FEATURES(X)
#undef X
};

static const struct row *row_of(enum wire_feature feature)
{
    INVARIANT((size_t)feature < sizeof rows / sizeof *rows);
    return &rows[feature];
}

uint32_t wire_since(enum wire_feature feature)
{
    return row_of(feature)->version;
}

enum wire_scope wire_scope(enum wire_feature feature)
{
    return row_of(feature)->scope;
}

bool wire_has(uint32_t version, enum wire_feature feature)
{
    return version >= wire_since(feature);
}

enum err wire_require(uint32_t version, enum wire_feature feature, const char *node,
                      struct store_error *why)
{
    if (wire_has(version, feature))
        return OK;
    return err_say(why, ERR_NOTSUP,
                   "Node %s runs an older version of PactFS, which %s. Upgrade it to 0.%u or "
                   "later. A node that has just joined needs a few seconds to report its version.",
                   node, row_of(feature)->refusal, wire_since(feature));
}

enum err wire_op_error(uint32_t version, const struct fs_op *op, enum err err)
{
    /* These lists came with the schemes; before, they were inodes that do not exist. */
    bool lists = op->ino == FS_TRASH_INO || op->ino == FS_TOLD_INO || op->ino == FS_VERSIONS_INO;
    if (err == ERR_STALE && lists && !wire_has(version, WIRE_FEATURE_SCHEMES))
        return ERR_NOTSUP;
    if (err == ERR_STALE && op->ino == FS_SNAPSHOTS_INO &&
        !wire_has(version, WIRE_FEATURE_SNAPSHOTS))
        return ERR_NOTSUP;
    if (err == ERR_PERM && op->code == FS_COPY && op->ino == FS_SNAPSHOTS_INO &&
        !wire_has(version, WIRE_FEATURE_SHARED_CHUNKS))
        return ERR_NOTSUP;
    if (err == OK || op->code != FS_SEEK)
        return err;
    bool unknown =
        (op->flags == FS_SEEK_CHANGES && !wire_has(version, WIRE_FEATURE_CHANGE_LISTS)) ||
        (op->flags == FS_SEEK_VERSION && !wire_has(version, WIRE_FEATURE_OPEN_VERSIONS));
    return unknown ? ERR_NOTSUP : err;
}

enum wire_feature wire_contract_feature(const struct contract *c)
{
    const struct traits *traits = contract_traits(c);
    if (traits->replicated && c->replicas == 1)
        return WIRE_FEATURE_ONE_REPLICA;
    if (c->repair_rate)
        return WIRE_FEATURE_REPAIR_RATE;
    if (c->grace.is_set)
        return WIRE_FEATURE_GRACE;
    if (c->access == ACCESS_WHOLE_FILE || c->preset == PRESET_VM || c->page_cache || c->by_rack ||
        c->data == DATA_CHUNKS || c->lease_ns ||
        (traits->quorum && (c->server == SERVER_STATEFUL || c->share != SHARE_UNIX)) ||
        (contract_is_lazy(c) && c->cache == CACHE_WRITE_BACK))
        return WIRE_FEATURE_CONTRACT_KEYS;
    if (c->preset >= PRESET_MIRROR || !contract_scheme_is_original(c) || c->size_bytes ||
        c->mount != MOUNT_EXPLICIT || c->guests != GUESTS_NONE || kept_any(c->snapshots) ||
        c->apart || c->versions == VERSIONS_CLOSE || c->conflict == CONFLICT_SERIAL)
        return WIRE_FEATURE_SCHEMES;
    return WIRE_FEATURE_BASE;
}

enum wire_feature wire_record_feature(const struct contract *contract)
{
    struct contract plain = *contract;
    plain.page_cache = false;
    return wire_contract_feature(&plain);
}

bool contract_for_old_mount(struct contract *contract)
{
    const bool long_leases = contract->lease_ns > 0;
    contract->lease_ns = 0; /* each reply tells the client how long its lease lasts */
    if (!contract_traits(contract)->quorum ||
        wire_contract_feature(contract) != WIRE_FEATURE_CONTRACT_KEYS)
        return long_leases;
    contract_as_primary(contract);
    return true;
}
