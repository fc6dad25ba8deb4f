/* SPDX-License-Identifier: MIT
 *
 * covers.h: the mounts that a transaction's command sees.
 *
 * The command has a mount namespace of its own. There a *cover*, a bind mount of the transaction's
 * view, takes the place of each mount of its volumes.
 *
 * Invariants
 *   TC1  No path in that namespace leads to a live mount of those volumes. The covers are never
 *        unmounted: they end with the last process, and give errors if the view ends before.
 *   TC2  A cover shows the same directory as the mount that it replaces, with the same flags.
 *   TC3  Other file systems that are mounted inside a volume stay where they are.
 */
#ifndef PACTFS_CLI_TXN_COVERS_H
#define PACTFS_CLI_TXN_COVERS_H

#include "admin/path_mount.h"
#include "core/base/text.h"

struct txn_cover;

struct txn_covers {
    /* Where the view of this mount's volume will be mounted; NULL: it is not in the transaction.
     * Without this function there are no covers. */
    const char *(*view_of)(void *ctx, const struct path_mount *mount);
    void *ctx;
    struct txn_cover *all; /* outer ones first */
    uint32_t count, room;
    struct text warnings; /* lines, of txn_covers_enter */
};

/* Notes the mounts of this namespace, before the views hide some. Errors come with a sentence. */
enum err txn_covers_plan(struct txn_covers *covers, struct store_error *error);
bool txn_covers_replace(const struct txn_covers *covers, const char *point);
/* Refuses mounts that root cannot cover safely for another user: TU4 of service.h. */
enum err txn_covers_are_roots(const struct txn_covers *covers, struct store_error *error);
/* The views are mounted. Moves the calling process into the command's namespace. */
enum err txn_covers_enter(struct txn_covers *covers, struct store_error *error);
void txn_covers_free(struct txn_covers *covers);

#endif
