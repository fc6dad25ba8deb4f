/* SPDX-License-Identifier: MIT
 *
 * redo.h: what was changed in a transaction, so that it can be done again in another when the
 * primary has failed, and the first is gone with it.
 */
#ifndef PACTFS_AGENT_REDO_H
#define PACTFS_AGENT_REDO_H

#include "core/fs/fs.h"

struct redo_entry;

struct redo {
    struct redo_entry *first, *last;
    size_t bytes;
    bool incomplete; /* it was more than there is room for */
};

/* The operation has been carried out. `room`: bytes left for it and others. */
void redo_note(struct redo *redo, const struct fs_op *op, size_t room);
void redo_clear(struct redo *redo);
/* What comes after `entry`, NULL: the first; its operation; NULL: there is none. Valid until
 * redo_clear. */
const struct redo_entry *redo_next(const struct redo *redo, const struct redo_entry *entry);
const struct fs_op *redo_op(const struct redo_entry *entry);

#endif
