/* SPDX-License-Identifier: MIT
 *
 * setup_private.h: what setup.c and join.c share.
 */
#ifndef PACTFS_NODE_CELL_SETUP_PRIVATE_H
#define PACTFS_NODE_CELL_SETUP_PRIVATE_H

#include "node/cell/machines/setup.h"
#include "node/cell_file.h"
#include "node/home.h"

/* A home that is being made: locked, with `making` in it, which says by what. */
struct setup {
    struct home home;
    char tls[HOME_PATH_MAX + 8];
    bool again; /* an earlier call with the same words was cut off */
};

/* EXIST: it is whole already; NOT_A_STORE, LOCKED and others of home_open. `words` is what the call
 * is about: text that is the same when it is made again. */
enum err setup_begin(struct setup *setup, const char *home, const char *words,
                     struct store_error *error);
/* Writes cell.json, takes `making` away: the home is whole. */
enum err setup_end(struct setup *setup, const struct cell_file *file, struct store_error *error);
/* Does the whole home have the role and address of `wanted`, and its name unless that is ""? *found
 * gets the home's file. EXIST says what differs. */
enum err setup_compare(const char *home, const struct cell_file *wanted, struct cell_file *found,
                       struct store_error *error);
/* EXIST, with a sentence that has the difference, as in "with another address". */
enum err setup_differs(const char *home, struct store_error *error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* What came of it, but for the fingerprint. */
void setup_tell(const struct cell_file *file, struct setup_made *made);
/* Gives the lock back. What failed before anything of worth was made leaves nothing behind. */
void setup_leave(struct setup *setup, bool nothing_made);

/* `name`, or the machine's own name as far as it can be one. */
enum err setup_name(const char *name, char out[RECORD_NAME_MAX], struct store_error *error);

#endif
