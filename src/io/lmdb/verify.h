/* SPDX-License-Identifier: MIT
 *
 * verify.h: looks at every page of an LMDB data file, without LMDB.
 */
#ifndef PACTFS_IO_LMDB_VERIFY_H
#define PACTFS_IO_LMDB_VERIFY_H

#include <stdbool.h>

#include "core/base/bytes.h"
#include "io/lmdb/header.h"

/* Verifies both trees of the commit that `header` describes (laws V1 to V7 of verify.c).
 * What passes can be used by LMDB without harm, and holds as many entries, in order, as were
 * committed; `sound` held for each that is not the binding's own. Blocking; reads the whole file;
 * the pages of that commit must not be used again meanwhile. INDEX; or an error of the disk. */
enum err lmdb_verify(int fd, const struct lmdb_header *header,
                     bool (*sound)(struct bytes key, struct bytes value));

/* LMDB copies a page to the heap before it changes it, so a damaged one could overwrite anything.
 * A batch therefore verifies the pages that it will change, each once (V1 to V4, V6). */
struct lmdb_paths;
/* Verifies the tree of free pages. Errors as above; *out is set, and is to be freed, in any
 * case. */
enum err lmdb_paths_new(int fd, const struct lmdb_header *header, struct lmdb_paths **out);
void lmdb_paths_free(struct lmdb_paths *paths); /* NULL is allowed */
/* The pages from the root to the key's leaf; for a deletion also their siblings, with which they
 * may be merged. Fast when the keys come in order. */
enum err lmdb_verify_path(struct lmdb_paths *paths, struct bytes key, bool deletes);

#define LMDB_LEAVES_BEFORE 2u
#define LMDB_LEAVES_AFTER  32u

/* A leaf, and its siblings from the nearest on; 0: there is none. */
struct lmdb_leaf {
    uint64_t page;
    uint32_t place; /* among the children of its branch */
    uint64_t before[LMDB_LEAVES_BEFORE], after[LMDB_LEAVES_AFTER];
};
/* Verifies the pages from the root to the key's leaf, each time anew (V1 to V3). */
enum err lmdb_verify_leaf(int fd, const struct lmdb_header *header, struct bytes key,
                          struct lmdb_leaf *out);

#endif
