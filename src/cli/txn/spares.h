/* SPDX-License-Identifier: MIT
 *
 * spares.h: the directories in which originals (originals.h) have a second name until the outcome
 * is known. That of TOP/a/b is TOP/.pactfs-txn-ID/a/b, where TOP is the highest directory of the
 * same mount in which the user can create one. Beside the original it would be in the way of a
 * command that moves or removes TOP/a next.
 */
#ifndef PACTFS_CLI_TXN_SPARES_H
#define PACTFS_CLI_TXN_SPARES_H

#include "core/jobs/fields.h"

/* Zero it to begin. */
struct txn_spares {
    char name[32];
    struct fields roots;    /* the paths that end in `name` */
    struct fields unsynced; /* of directories */
};

/* Creates the counterpart of a directory, whose path is canonical and "" for the root. Returns a
 * descriptor, or -1 with errno. */
int txn_spares_open(struct txn_spares *spares, const char *dir);
/* The next sync also covers the names in this directory. */
void txn_spares_note(struct txn_spares *spares, const char *dir);
/* False with errno. */
bool txn_spares_sync(struct txn_spares *spares);
void txn_spares_remove(const struct txn_spares *spares);

#endif
