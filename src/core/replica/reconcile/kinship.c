/* SPDX-License-Identifier: MIT
 *
 * kinship.c: see kinship.h.
 */
#include "core/replica/reconcile/kinship.h"

#include "core/base/assert.h"
#include "core/replica/reconcile/trace.h"
#include "core/store/dedup.h"

/* A branch and its root, an heir and the file that it replaced, or a file of a set and its copy. */
static bool related(const struct object_key *key, struct bytes value, uint64_t pair[2])
{
    struct trace trace;
    bool copied = key->sub == TRACE_COPY_OF, beside = (key->sub & ~TRACE_HASH) == TRACE_BESIDE;
    if (!trace_is_key(key) ||
        !(copied || beside || key->sub == TRACE_ORIGIN || key->sub == TRACE_KIN))
        return false;
    pair[0] = key->ino ^ trace_key(0, 0).ino;
    INVARIANT(trace_key(pair[0], key->sub).ino == key->ino);
    if (!pair[0] || trace_decode(value, &trace) != OK) /* the parts of 0 mean other things */
        return false;
    pair[1] = copied ? trace.dir : trace.ino;
    return pair[1] != 0;
}

void kinship_deduplicate(struct store *store)
{
    store_deduplicate(store, related);
}
