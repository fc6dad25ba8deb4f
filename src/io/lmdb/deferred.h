/* SPDX-License-Identifier: MIT
 *
 * deferred.h: verifies a large index leaf by leaf, as reads reach it, instead of at the start.
 * The invariants are in deferred.c.
 */
#ifndef PACTFS_IO_LMDB_DEFERRED_H
#define PACTFS_IO_LMDB_DEFERRED_H

#include <lmdb.h>
#include <stdbool.h>

#include "io/lmdb/header.h"

struct lmdb_deferred;

/* `header`: the last commit before this process. `fd` stays the caller's. */
struct lmdb_deferred *lmdb_deferred_new(int fd, const struct lmdb_header *header);
void lmdb_deferred_free(struct lmdb_deferred *deferred); /* NULL is allowed */

/* What a cursor of a read transaction has just done. */
struct lmdb_move {
    MDB_cursor *cursor;
    const uint8_t *map; /* where page 0 is mapped */
    MDB_cursor_op op;
    MDB_val from; /* the key before a MDB_NEXT or MDB_PREV; empty: it is not known */
    MDB_val to;   /* a key of legal length; empty: there is no further entry */
};
/* False: the index is damaged. The cursor stays where it is. To be called within lmdb_trap. */
bool lmdb_deferred_accepts(struct lmdb_deferred *deferred, const struct lmdb_move *move);
/* Verifies the path to a key, for a read without a cursor. */
bool lmdb_deferred_finds(struct lmdb_deferred *deferred, MDB_txn *reader, MDB_val key);

/* Makes the next opening of the index in this directory verify all of it, if a file can be made. */
void lmdb_suspect(const char *directory);
bool lmdb_is_suspected(const char *directory);
#define LMDB_SUSPECTED "suspected" /* the name of that file */

#endif
