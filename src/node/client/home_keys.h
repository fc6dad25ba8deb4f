/* SPDX-License-Identifier: MIT
 *
 * home_keys.h: the private keys with which a home uses Byzantine volumes.
 *
 *     HOME/tls/owner.key      owns the volumes that are created from here
 *     HOME/tls/owner-HEX.key  the keys before and after rotations; HEX begins the public key
 *     HOME/tls/machine.key    this machine's own, which an owner may add to a volume
 *
 * Each function gives a sentence with its error. The signers are the caller's.
 */
#ifndef PACTFS_NODE_CLIENT_HOME_KEYS_H
#define PACTFS_NODE_CLIENT_HOME_KEYS_H

#include "core/replica/pbft/charter.h"
#include "node/client/trust.h"

/* These two create the key if it is missing. PERM: the home has seen a charter that revokes
 * owner.key. */
enum err home_key_default_owner(const char *home, struct signer **out, struct store_error *error);
enum err home_key_machine(const char *home, struct signer **out, struct store_error *error);

/* The key of the volume's owner; or any key of the charter. PERM: the home has none. Only `home`
 * and `name` of `trust` are read. */
enum err home_key_owner(const struct trust *trust, const struct charter *charter,
                        struct signer **out, struct store_error *error);
enum err home_key_any(const struct trust *trust, const struct charter *charter, struct signer **out,
                      struct store_error *error);

/* A new key, which is on disk before any charter names it. */
enum err home_key_next_owner(const char *home, struct signer **out, struct store_error *error);
/* If the charter has revoked owner.key, its owner takes that place, so that no new volume gets the
 * revoked key. That key stays in the home, for the other volumes that it owns. */
enum err home_key_retire(const char *home, const struct charter *charter,
                         struct store_error *error);

#endif
