/* SPDX-License-Identifier: MIT
 *
 * causal_cut.h: for a moment, the store shows the volume as of a vector clock.
 *
 * The updates that the clock does not cover are undone, and those that it covers and that depended
 * on them are applied again. The caller then pins that state, and everything is redone. Meanwhile
 * the replica is not settled (LZ4 of journal.h): it serves nobody, and a crash is harmless.
 */
#ifndef PACTFS_REPLICA_GOSSIP_CAUSAL_CUT_H
#define PACTFS_REPLICA_GOSSIP_CAUSAL_CUT_H

#include "core/base/past.h"

struct lazy;

/* OK: during this call the store shows the cut. It may commit objects that are not the tree's. */
typedef void causal_cut_reached(struct lazy *l, void *ctx, enum err err);

struct causal_cut {
    causal_cut_reached *reached;
    void *ctx;
};

/* The replica is settled, and has no work of its own under way. */
bool causal_cut_may_start(const struct lazy *l);
/* Has a decision that `past` lacks changed the order of two of its updates that touch the same
 * objects? Then the cut may differ from the state of a replica that knows only `past`. */
bool causal_cut_is_reordered(const struct lazy *l, const struct past *past);
/* The journal covers `past`, and has discarded nothing that `past` lacks. `reached` runs once,
 * maybe before this returns. */
void causal_cut_start(struct lazy *l, const struct past *past, causal_cut_reached *reached,
                      void *ctx);

#endif
