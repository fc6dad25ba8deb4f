/* SPDX-License-Identifier: MIT
 *
 * places.h: the volumes of a transaction, and the mounts that show them.
 */
#ifndef PACTFS_CLI_TXN_PLACES_H
#define PACTFS_CLI_TXN_PLACES_H

#include "admin/path_mount.h"
#include "core/base/hash_table.h"
#include "core/base/text.h"
#include "node/mount/mounting.h"

/* Zero it to begin. */
struct txn_places {
    char home[HOME_PATH_MAX];
    struct mounting_place items[MOUNTING_OTHERS + 1];
    uint32_t count;
    struct hash_table mounts; /* of any volume, whose processes are known */
};

/* Adds a mount that was made from `home`, unless it is there. Errors come with a sentence. */
enum err txn_places_add(struct txn_places *places, const struct mounting_place *place,
                        const char *home, struct store_error *error);
/* The same, by the device of a current mount that was made from `home`. */
enum err txn_places_add_mount(struct txn_places *places, const struct path_mount *mount,
                              const char *home, struct store_error *error);
/* After the last of these: looks for other mounts, made from `home`; NULL: from any. */
void txn_places_find_mounts(struct txn_places *places, const char *home);
bool txn_places_knows(const struct txn_places *places, const struct path_mount *mount);
/* For txn_covers.view_of; `ctx` is the places. */
const char *txn_places_view_of(void *ctx, const struct path_mount *mount);
/* The value of TRANSACTION_VOLUMES. */
void txn_places_volumes(const struct txn_places *places, struct text *out);

#endif
