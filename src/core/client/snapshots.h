/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: the volume's snapshots as programs find them: an executor that shows, below every
 * directory, a directory `.snapshots`, and in it the directory as it was in each snapshot.
 *
 * Listings leave `.snapshots` out, so that nobody walks into it by accident; who names it finds it.
 * To make a directory in it takes a snapshot of the volume, to remove one deletes it; below the
 * root only if FS_SNAPSHOTS_SETTING allows that.
 *
 * What is found there has an inode number of its own: that in the volume, and above it a number for
 * the snapshot.
 *
 * Law
 *   V1  Whoever names no `.snapshots` gets what the executor below answers, unchanged.
 *   V2  A number above an inode's stands for one snapshot, until programs have looked at as many
 *       others as there are numbers: then another gets that of the one nobody has looked at for the
 *       longest time. A volume has far fewer at a time.
 *   V3  Nothing in a snapshot is changed, or linked to from outside (READ_ONLY).
 *   V4  So what is found in one may be kept without a lease, for keep_ns. The list is never kept: a
 *       path through it fails as soon as the snapshot is deleted.
 *   V5  Releases up to 0.3 could give an inode a number that reaches above SNAPSHOTS_SHIFT. The
 *       number for the snapshot then stands for that excess too, and is never as small as one.
 *   V6  Locks on a snapshot's files hold among the programs of this mount. They protect no change,
 *       so no replica hears of them, and they never meet those on the live file.
 */
#ifndef PACTFS_AGENT_SNAPSHOTS_H
#define PACTFS_AGENT_SNAPSHOTS_H

#include "core/client/local_locks.h"
#include "core/fs/snapshots.h"

#define SNAPSHOTS_NAME  ".snapshots"
#define SNAPSHOTS_SHIFT 44u /* numbers of inodes are below */
#define SNAPSHOTS_SLOTS 4095u
#define SNAPSHOTS_FIRST 512u /* V5: above the excess after 31 rescues, or two million sessions */

/* Is this the number of something in a snapshot? */
static inline bool snapshots_shows(uint64_t ino)
{
    return ino >> SNAPSHOTS_SHIFT >= SNAPSHOTS_FIRST && ino >> SNAPSHOTS_SHIFT < SNAPSHOTS_SLOTS;
}

/* Its number in the volume, without any excess (V5). */
static inline uint64_t snapshots_present(uint64_t ino)
{
    return ino & ((UINT64_C(1) << SNAPSHOTS_SHIFT) - 1);
}

struct snapshots_view {
    struct executor executor;           /* comes first */
    int64_t since;                      /* when it was made: the time of `.snapshots` */
    uint64_t keep_ns;                   /* V4; 0 at first, and the owner may set it */
    bool fixed;                         /* mkdir and rmdir fail with PERM; likewise */
    uint64_t times[SNAPSHOTS_SLOTS];    /* which snapshot a number stands for: V2; 0: none yet */
    uint32_t excesses[SNAPSHOTS_SLOTS]; /* V5 */
    uint64_t looks, looked[SNAPSHOTS_SLOTS]; /* counts; and when that was, by this count */
    struct local_locks locks;                /* V6 */
};

/* `inner` stays the caller's and must outlive it. `now`: nanoseconds since 1970. */
struct executor *snapshots_view_init(struct snapshots_view *view, struct executor *inner,
                                     uint64_t now);
/* Needed if `inner` has locks. No request may be under way. A view of zeros may be freed. */
void snapshots_view_free(struct snapshots_view *view);

#endif
