/* SPDX-License-Identifier: MIT
 *
 * features.c: see features.h.
 */
#include "core/wire/features.h"

#include "core/base/assert.h"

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

enum err wire_admit(uint32_t version, const char *who, struct store_error *why)
{
    if (version >= WIRE_OLDEST)
        return OK;
    return err_say(why, ERR_NOTSUP,
                   "%s runs PactFS 0.%u, which cannot work with releases after 0.%u. Install 0.%u "
                   "or later there, and restart the node and the mounts.",
                   who, version, WIRE_OLDEST, WIRE_OLDEST);
}
