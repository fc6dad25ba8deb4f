/* SPDX-License-Identifier: MIT
 *
 * trusted.h: volumes whose replicas may lie: the key of this node, and the first record of such a
 * volume (core/replica/pbft/charter.h).
 *
 * The record is made once, by the node that is asked for the volume, from the keys that the
 * replicas' nodes say they have. From then on nobody has to be believed: the volume's UUID is its
 * digest.
 */
#ifndef PACTFS_NODE_CELL_TRUSTED_H
#define PACTFS_NODE_CELL_TRUSTED_H

#include "core/contract/traits.h"
#include "core/replica/pbft/charter.h"
#include "node/cell/cell_private.h"

/* This node's, of the key in HOME/tls/replica.key, which is made when it is needed first. NULL: it
 * cannot be read; the log says why. */
struct signer *trusted_signer(struct cell *cell);

/* The volume's first record, and that it is the one that its UUID stands for, with this node's key
 * in it. An error with a sentence. */
enum err trusted_check(struct cell *cell, const struct record_volume *record,
                       struct store_error *error);

/* As charter_json_add. */
void trusted_add(json_t *json, const struct record_volume *record);

/* Asks the replicas of a volume that is to be made for their keys; done(ctx, charter) once, later;
 * NULL: not all have answered, and trouble says who. */
struct trusted_wish {
    struct cell *cell;
    struct charter charter; /* in: administrator, salt, created, and the members' nodes */
    void (*done)(void *ctx, const struct charter *charter, const char *trouble);
    void *ctx;
};
void trusted_gather(const struct trusted_wish *wish);

#endif
