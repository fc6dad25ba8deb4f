/* SPDX-License-Identifier: MIT
 *
 * twins.h: keeps the write-back of a mapped page from undoing a write(2) on the same machine.
 *
 * Linux drops a page before a direct write, but holds no lock against a fault until the write is
 * done. A mapping can thus read the page again too early, store into it, and write it back whole.
 * So the mount keeps a *twin*, a copy of each page as the kernel got it, and takes from the
 * write-back only the bytes that differ. The caller reports overlapping events in the order in
 * which they take effect in the volume.
 *
 * Invariants
 *   TW1  If the kernel still has the page, it differs from the twin only by a mapping's stores.
 *   TW2  A write-back changes no byte of a direct write unless a mapping has changed that byte.
 *   TW3  Only the TWINS_MOST pages that were used last have twins. The race lasts for one write(2).
 */
#ifndef PACTFS_CLIENT_KERNEL_TWINS_H
#define PACTFS_CLIENT_KERNEL_TWINS_H

#include <bsd/sys/queue.h>

#include "core/base/hash_table.h"

#define TWINS_MOST 8192u

/* Zeroed: empty. */
struct twins {
    struct hash_table pages, files;
    TAILQ_HEAD(, twin) by_use; /* oldest first; valid while there are pages */
};

struct twins_place {
    uint64_t ino, offset;
};

/* The kernel fills pages with `data`, from the start of one; the rest of the last is zero. */
void twins_filled(struct twins *twins, struct twins_place at, struct bytes data);
/* A direct write has taken effect. */
void twins_written(struct twins *twins, struct twins_place at, struct bytes data);
/* The kernel writes pages back: puts into `data` the direct writes that they have missed. */
void twins_merge(struct twins *twins, struct twins_place at, uint8_t *data, size_t length);
/* The kernel has cut or zeroed the file's pages by itself, or no mapping of it can store. */
void twins_forget(struct twins *twins, uint64_t ino);
void twins_free(struct twins *twins);

#endif
