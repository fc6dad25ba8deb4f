/* SPDX-License-Identifier: MIT
 *
 * trust.h: what this machine knows by itself of volumes whose replicas may lie, so that the cell
 * and its registry are believed nothing but addresses.
 *
 *     HOME/trusted.json     {"NAME": "UUID"}: which volume it is that this machine knows by a name
 *     HOME/charters/UUID    the newest amended charter that this machine has seen of that volume
 *
 * A volume is noted when it is made from here, or mounted here first; from then on its name stands
 * for no other one, and for none with another way of agreeing.
 */
#ifndef PACTFS_NODE_CLIENT_TRUST_H
#define PACTFS_NODE_CLIENT_TRUST_H

#include <jansson.h>

#include "core/contract/contract.h"
#include "core/replica/pbft/charter.h"
#include "core/store/store.h"

struct trust {
    const char *home, *name; /* `name`: what a person calls the volume */
    const struct contract *contract;
    const json_t *said; /* {"uuid", "charter"} of the nodes */
};

/* What this machine believes of a volume. It begins zeroed. */
struct trusted {
    struct charter_record record;
    struct charter charter;
    struct store_error warning; /* of the last check; "": none */
};

/* May this be the volume of that name? Where replicas may lie, its newest charter goes to *out, and
 * the volume is noted. An error with a sentence: the answer is not to be believed. */
enum err trust_check(const struct trust *trust, struct trusted *out, struct store_error *error);
/* For a later answer about the same volume. True: the charter in *trusted has a successor now. */
bool trust_follow(const struct trust *trust, const uint8_t volume[16], struct trusted *trusted);
/* This machine has renamed the volume to trust->name. Only `home` and `name` are read. */
enum err trust_rename(const struct trust *trust, const char *uuid, struct store_error *error);

#endif
