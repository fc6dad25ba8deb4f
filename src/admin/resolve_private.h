/* SPDX-License-Identifier: MIT
 *
 * resolve_private.h: what the resolver's files share.
 *
 *     resolve.c        chooses among a word's meanings
 *     resolve_path.c   a path: its mount, and the process behind that
 *     resolve_cell.c   a name or UUID: what the cells say
 */
#ifndef PACTFS_ADMIN_RESOLVE_PRIVATE_H
#define PACTFS_ADMIN_RESOLVE_PRIVATE_H

#include "admin/resolve.h"
#include "node/discovery/homes.h"

struct resolving {
    const struct arguments *arguments;
    const char *word;
    unsigned flags;
    struct volume_ref *ref; /* the caller's to free, also after an error */
    struct store_error *why;
};

/* Hints name the home of ref->cell from now on. */
void resolve_hints(const struct resolving *r);
/* The home of a cell that --home names, or the default one; or NULL. */
struct cell_home *resolve_given_home(const struct resolving *r);

/* Fills the reference for a path in ref->through, from this machine's knowledge alone. If no
 * process is known, ref->home stays empty. */
enum err resolve_mounted(const struct resolving *r, const char *path);

/* RESOLVE_RELAYED, after resolve_mounted has found no process. False: root's mount does not serve
 * this user. */
bool resolve_relayed(const struct resolving *r);
/* A mount of root's that serves this user the volume of that name. False: there is none, or the
 * name is ambiguous. */
bool resolve_relaying_mount(const char *name, struct path_mount *out);

/* Is `name` a cell that this machine has joined? */
bool resolve_is_cell(const struct resolving *r, const char *name);
/* A name or UUID. */
enum err resolve_place(const struct resolving *r, const struct volume_place *place);
/* Asks ref->cell about ref->id, and follows the volume to its present cell. */
enum err resolve_in_cell(const struct resolving *r);

#endif
