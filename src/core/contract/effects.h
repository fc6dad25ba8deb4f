/* SPDX-License-Identifier: MIT
 *
 * effects.h: how a change of each key reaches a volume that is in use. Nodes, mounts, commands and
 * the manual all go by this table.
 */
#ifndef PACTFS_CONTRACT_EFFECTS_H
#define PACTFS_CONTRACT_EFFECTS_H

#include "core/contract/contract.h"

/* Bits. */
enum contract_effect {
    EFFECT_FIXED = 1,    /* it is chosen at creation */
    EFFECT_AT_ONCE = 2,  /* running replicas and mounts follow it */
    EFFECT_DATA = 4,     /* the cell begins to copy, convert or delete data */
    EFFECT_REPLICAS = 8, /* a replica reads it when it opens, so they reopen in turn */
    EFFECT_MOUNTS = 16,  /* a client reads it when it starts, so mounts restart their process */
};

/* Of the key with that name, which exists; never 0. */
unsigned contract_key_effects(const char *key);
/* "at once", for the manual. Static. */
const char *contract_effects_text(unsigned effects);
/* Of all keys in which the two differ. */
unsigned contract_change_effects(const struct contract *before, const struct contract *after);

#define CLIENT_SETTINGS_MAX 160u
/* The keys of EFFECT_MOUNTS, as "read=primary access=cache cache=write-back". Returns `out`. */
const char *contract_client_settings(const struct contract *contract,
                                     char out[CLIENT_SETTINGS_MAX]);

#endif
