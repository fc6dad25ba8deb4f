/* SPDX-License-Identifier: MIT
 *
 * overlay.h: hard links in the upper layer of an overlayfs.
 *
 * overlayfs remembers one name of each file, and revalidates that one whichever link a program
 * uses (ovl_dentry_revalidate_common). Once that name is removed or replaced, the true answer to
 * its LOOKUP makes all other links fail with ESTALE. So the mount answers with the former file.
 */
#ifndef PACTFS_IO_FUSE_OVERLAY_H
#define PACTFS_IO_FUSE_OVERLAY_H

#include "core/base/hash_table.h"

struct call;
struct mount;

#define OVERLAY_ASKERS 64u

/* A thread that has been told the new file of a former name. */
struct overlay_asker {
    uint64_t name, ino, told_ns;
    uint32_t who;
    bool rejected;
};

/* Zeroed: empty. */
struct overlay {
    struct hash_table former; /* names that this mount took from files with other links */
    uint32_t sweep_at;
    uint64_t told_ns; /* any asker, last */
    struct overlay_asker askers[OVERLAY_ASKERS];
};

/* Before the reply to an UNLINK or a RENAME. */
void overlay_removed(const struct call *call);
/* call_run for a LOOKUP. `reply` does not run if the former file is the answer. */
void overlay_look_up(struct call *call, void (*reply)(struct call *call));
/* A FORGET has come. */
void overlay_forgotten(struct mount *mount, uint64_t ino, uint64_t count);

#endif
