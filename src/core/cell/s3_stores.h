/* SPDX-License-Identifier: MIT
 *
 * s3_stores.h: which S3 stores the cell has, and when their objects are deleted. The control plane
 * does not look into a store's definition (node/cell/s3/s3.h).
 *
 * The leader deletes the objects of each volume that has a note s3/purge/UUID (plane.h).
 *
 * Invariants
 *   OP1  A store is not removed while a volume names it, even a deleted one.
 *   OP2  A note stays until every store has been listed to its end, and no deletion has failed.
 *   OP3  An object is deleted only if the registry still had the note after the object was listed.
 *        The volume cannot return from another cell before, so a stale leader spares new objects.
 *   OP4  A home that is older than its data disk deletes none. Objects with a marker from after an
 *        expired deletion stay for a week: another registry has restored their volume.
 */
#ifndef PACTFS_CORE_CELL_S3_STORES_H
#define PACTFS_CORE_CELL_S3_STORES_H

#include "core/cell/edit.h"

#define STORE_KEYS "s3/store/"
#define PURGE_KEYS "s3/purge/"

const struct key_entry *s3_entry(const struct catalog *catalog, const char *name);
/* Does the volume's contract name the store? */
bool s3_is_named(const struct cell_volume *volume, const char *name);
/* For a store that is not defined: NOENT, or REGISTRY if it may be. With a sentence. */
enum err s3_refuse_unknown(const struct catalog *catalog, const char *name,
                           struct store_error *why);
/* OP1; with a sentence. */
enum err s3_check_unused(const struct catalog *catalog, const char *name, struct store_error *why);
/* In a command: replaces the definition of `revision`, or removes it if `text` is NULL. */
enum err s3_define(struct edit *edit, const char *name, uint64_t revision, const char *text,
                   struct store_error *why);

/* No store is called any more. */
void s3_purge_stop(struct plane *plane);
/* After that, when the registry calls nobody. */
void s3_purge_free(struct plane *plane);

#endif
