/* SPDX-License-Identifier: MIT
 *
 * restore_data.h: writes the data of one file of a backup, and resumes a large one.
 */
#ifndef PACTFS_BACKUP_RESTORE_DATA_H
#define PACTFS_BACKUP_RESTORE_DATA_H

#include "backup/restore.h"

/* Zero, but for the first two members. */
struct filling {
    struct restore *restore;
    const struct tree_node *node;
    /* out */
    int fd;
    int number;        /* errno of the destination; or 0 */
    uint64_t contents; /* receipt_sum */
    /* private */
    struct restore_journal *journal; /* NULL: no parts are noted */
    struct receipt range;            /* the one that is growing */
    uint32_t resumed;                /* ranges of an earlier run */
};

/* Creates the file. False with errno. */
bool filling_create(struct filling *f, int dir, const char *name);
/* Likewise, but the parts that an earlier run has written under this name stay. */
bool filling_resume(struct filling *f, int dir, const char *name, uint64_t key);
/* Has the file got all of its data? The caller closes `fd`. */
bool filling_run(struct filling *f);

#endif
