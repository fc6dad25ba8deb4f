/* SPDX-License-Identifier: MIT
 *
 * trust.h: what this machine knows by itself of volumes whose replicas may lie, so that the cell
 * and its registry are believed nothing but addresses.
 *
 *     HOME/tls/owner.key    whoever has it may use the volumes that were made with it
 *     HOME/trusted.json     {"NAME": "UUID"}: which volume it is that this machine knows by a name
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

/* The key of HOME's owner, which is made when `make` says so. An error with a sentence. */
enum err trust_owner(const char *home, bool make, struct signer **out, struct store_error *error);

/* May this be the volume that a person calls `name`? `said`: {"uuid", "charter"} of the nodes.
 * Where replicas may lie, the first record goes to *out, and the volume is noted. An error with a
 * sentence: the answer is not to be believed, or this machine may not use the volume. */
struct trust {
    const char *home, *name;
    const struct contract *contract;
    const json_t *said;
    struct signer *owner; /* by trust_owner; NULL: there is none */
};
enum err trust_check(const struct trust *trust, struct charter *out, struct store_error *error);
/* This machine has renamed the volume to trust->name. Only `home` and `name` are read. */
enum err trust_rename(const struct trust *trust, const char *uuid, struct store_error *error);

#endif
