/* SPDX-License-Identifier: MIT
 *
 * copy_looked.h: a machine that has taken a part of a volume along also keeps the files that its
 * programs have used last (the cache of Coda, beside its hoard: Kistler and Satyanarayanan 1992).
 *
 *     HOME/taken/UUID/known    "looked": [their inodes, the latest first]
 *
 * Law
 *   CL1  Files that programs have read or written are kept whole, the latest first, as far as there
 *        is room: LOOKED_FILES of them, and LOOKED_BYTES, or less on a disk that is nearly full.
 *        None takes more than a quarter of that. What was chosen by its path does not count.
 *   CL2  They are fetched when programs have not turned to another file for a moment, or after half
 *        a minute. So a search through the whole volume does not copy all of it.
 */
#ifndef PACTFS_NODE_MOUNT_COPY_LOOKED_H
#define PACTFS_NODE_MOUNT_COPY_LOOKED_H

#include "core/replica/reconcile/ino_set.h"

#define LOOKED_FILES 4096u
#define LOOKED_BYTES (UINT64_C(1) << 30)

struct copy_host;
struct fs_op;

struct looked_files {
    uint64_t *inos; /* the latest first; room for LOOKED_FILES, or NULL */
    uint32_t count;
    uint64_t *fresh; /* used since, the latest last; likewise */
    struct ino_set in_fresh;
    struct ino_set judged; /* these are kept, or are too large */
    uint64_t first_ns;     /* since then others wait for that; 0: none do */
    uint64_t last_ns, chosen_ns;
};

/* Of a copy that has been opened, before it lets go of anything; nothing of one that is whole. */
void copy_looked_begin(struct copy_host *host);
void copy_looked_end(struct copy_host *host);
/* A program asks for this. */
void copy_looked_note(struct copy_host *host, const struct fs_op *op);
/* Is something to be kept of which the copy does not know yet? */
bool copy_looked_waits(const struct copy_host *host);
/* From time to time; `at_once`: whatever CL2 says. */
void copy_looked_tick(struct copy_host *host, bool at_once);

#endif
