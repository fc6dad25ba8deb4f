/* SPDX-License-Identifier: MIT
 *
 * scopes.h: the parts of one volume that a restricted client was granted. The node that admits a
 * message attaches them, and the replica that executes it enforces them
 * (replica/clients/confinement.h).
 *
 * A list is a sequence of: flags (1 byte), the length of the path (2 bytes), the path.
 *
 * Invariants
 *   SO1  A path is relative to the volume's root, and has no empty, "." or ".." component. The
 *        empty path is the whole volume.
 *   SO2  Scopes only add rights: a list with one more permits all that the shorter one does.
 */
#ifndef PACTFS_WIRE_SCOPES_H
#define PACTFS_WIRE_SCOPES_H

#include "core/base/bytes.h"
#include "core/base/text.h"

#define SCOPES_MAX     32u   /* in one list */
#define SCOPE_PATH_MAX 1024u /* bytes */

/* Under root squash, user 0 and group 0 become this one. */
#define SCOPE_NOBODY 65534u
/* The user of a request that a mount makes by itself, such as read-ahead. Under root squash it acts
 * as the file's owner, unless that is root: the client could name that user anyway. */
#define SCOPE_NO_CALLER UINT32_MAX

struct scope {
    struct bytes path;
    bool read_only, root_squash;
};

/* SO1, and the limits of a path and of its names. */
bool scope_path_valid(struct bytes path);
/* Removes the first name from a path, and returns it. The path is not empty. */
struct bytes scope_path_next(struct bytes *path);

void scopes_add(struct text *list, const struct scope *scope);
/* Removes the first scope from the list; it points into it. False: none is left. */
bool scopes_next(struct bytes *list, struct scope *out);
bool scopes_valid(struct bytes list);
/* Does one scope give the whole volume, writable and without root squash? */
bool scopes_unlimited(struct bytes list);
bool scopes_any_writable(struct bytes list);
/* Do they permit every read and no change? */
bool scopes_only_read_all(struct bytes list);

#endif
