/* SPDX-License-Identifier: MIT
 *
 * s3.h: the cell's S3 stores for cold chunks. The registry, which only nodes can read, has
 *
 *     s3/store/NAME            a definition with its keys, as JSON (io/s3/store.h)
 *     s3/key/NAME/FINGERPRINT  an encryption key that the store has had, in hexadecimal
 *     s3/purge/UUID            a volume that is deleted for good, and may still have objects
 *
 * A store's objects lie in the folder [PREFIX/]CELL-NAME[.encrypted]/ of its bucket, beside a
 * marker, which is never encrypted.
 *
 * Invariants
 *   ST1  No line of the log contains a key, and no answer but the encryption key for "s3-key".
 *   ST2  A store is defined only after it has stored, returned, listed and deleted an object. A
 *        changed definition must lead to the marker and, unless forced, to every object that a
 *        volume needs. So a mistake cannot cut chunks off.
 *   ST3  A store is removed only when no volume names it and, unless forced, it has no chunks.
 *   ST4  An object in quarantine stays under its key. When its entry is released, the volume's
 *        primary deletes it, unless a record lists it by then.
 *   ST5  The registry never forgets an encryption key, not even with its store.
 *   ST6  A store whose folder has objects is defined only with their key, or as unencrypted if they
 *        are. No flag overrides that.
 *   ST7  Only a caller with all rights on a node makes the nodes read a file of keys.
 */
#ifndef PACTFS_NODE_CELL_S3_H
#define PACTFS_NODE_CELL_S3_H

#include "core/chunk/cold/bucket.h"
#include "node/cell/ask.h"

/* For chunk_site. The first call begins to watch the registry. */
struct buckets *cell_s3_buckets(struct cell *cell);
void cell_s3_tick(struct cell *cell);

/* OK, or why a contract cannot name this store. */
enum err cell_s3_check(struct cell *cell, const char *name, struct store_error *why);

struct s3_objects {
    const char *store;
    const struct chunk_name *names;
    uint32_t count;
};
/* Enters those into this node's quarantine that it does not have yet; in the background. */
void cell_s3_quarantine(struct cell *cell, const struct cell_volume *volume,
                        const struct s3_objects *objects);

/* At a primary. "objects-needed" {volume, store, from?} -> {keys, next?};
 * "objects-discard" {volume, store, keys}. */
void request_objects_needed(struct ask *ask);
void request_objects_discard(struct ask *ask);

void request_s3_list(struct ask *ask);
/* "s3-key" {name} -> {key, fingerprint}; of a removed store its last one. */
void request_s3_key(struct ask *ask);
/* Also "s3-create" and "s3-change", which add {encrypt, encryption_key, keys_file}. Commands of
 * release 0.6 still send the requests without them. */
void request_s3_add(struct ask *ask);
void request_s3_set(struct ask *ask);
void request_s3_remove(struct ask *ask);

#endif
