/* SPDX-License-Identifier: MIT
 *
 * look.h: the job by which a node looks at a data disk once a second, on that disk's threads.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_LOOK_H
#define PACTFS_NODE_CELL_CHUNKS_LOOK_H

#include "node/cell/chunks/generation.h"

/* Zero it at first. */
struct disk_look {
    /* in */
    struct copy_files files;
    const char *home;
    char cell[33];
    uint32_t node;
    uint64_t now_ns;
    uint8_t (*deleted)[16]; /* volumes that can be restored */
    uint32_t deleted_count, deleted_room;
    bool clears; /* the disk is drained */
    /* out */
    struct disk_seen seen;
    /* private: the last raise of the generation */
    uint64_t raised_ns, available;
    enum err raise_err;
};

/* Blocks. */
void disk_look(struct disk_look *look);

#endif
