/* SPDX-License-Identifier: MIT
 *
 * label.h: makes a directory a disk of this node (DK1 and DK2 of disks.h). It blocks.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_LABEL_H
#define PACTFS_NODE_CELL_CHUNKS_LABEL_H

#include <sys/types.h>

#include "core/chunk/copy_file.h"

struct disk_label {
    char path[COPY_ROOT_MAX];
    char owner[64];                   /* the label's text */
    dev_t taken[CHUNK_DISKS_MAX + 1]; /* the file systems of the other disks */
    uint32_t taken_count;
    uint32_t number; /* in: for a new label, not 0; out: that of the label, which may be old */
    dev_t device;    /* out */
};

/* Writes the label, or finds that of the same owner. With a sentence. */
enum err disk_label_make(struct disk_label *label, struct store_error *error);

#endif
