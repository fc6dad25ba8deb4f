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
    char cell[33]; /* its UUID */
    uint32_t node;
    bool replaces; /* the node lists an unavailable disk at this path */
    uint32_t
        previous; /* in: the node whose disk may be adopted, or 0; out: the label's node, or 0 */
    dev_t taken[CHUNK_DISKS_MAX + 1]; /* the file systems of the other disks */
    uint32_t taken_count;
    uint32_t number; /* in: for a new label, not 0; out: that of the label, which may be old */
    dev_t device;    /* out */
};

/* Writes the label, or finds that of the same node. BUSY: it names another node of the cell, which
 * is `previous` now. With a sentence. */
enum err disk_label_make(struct disk_label *label, struct store_error *error);

/* The number of the disk at `path`; 0: it has no label. */
uint32_t disk_label_number(const char *path);
/* The node that its label names; 0: that is unreadable, or of another cell. */
uint32_t disk_label_node(const struct copy_files *files, const char *cell);

#endif
