/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: the list of the volume's snapshots, and what was removed, as directories that no
 * other directory has a name of; and operations that read in a snapshot.
 */
#ifndef PACTFS_FS_SNAPSHOTS_H
#define PACTFS_FS_SNAPSHOTS_H

#include "core/fs/fs.h"

/* The list: LOOKUP, READDIR; MKDIR takes a snapshot, RMDIR deletes one; `directory` of these two is
 * the directory in whose `.snapshots` a program has asked, or 0. The inode number of an
 * entry is its time, that of a stamp; btime is the same for people. GETATTR of the list, asked of a
 * replica: `size` is about how many bytes only snapshots hold there. */
#define FS_SNAPSHOTS_INO UINT64_C(0x3fffffffffffffff)
#define FS_SNAPSHOTS_MAX 256u /* in it */
/* What was removed: READDIR, replica/clients/trash.c. */
#define FS_TRASH_INO UINT64_C(0x3ffffffffffffffe)
/* What somebody should know of changes that machines made apart: READDIR, UNLINK,
 * replica/reconcile/serving/told.c. */
#define FS_TOLD_INO UINT64_C(0x3ffffffffffffffd)
/* What a file held before: READDIR, replica/clients/closed_list.c. */
#define FS_VERSIONS_INO UINT64_C(0x3ffffffffffffffc)

/* An unlisted attribute of the root directory: in which directories' `.snapshots` mkdir and rmdir
 * work. New volumes have "root", so that copying a tree with an ordinary `.snapshots` takes and
 * deletes no snapshots; volumes made by 0.1 and 0.2 have "anywhere". It is a flag of the inode and
 * no contract key, because those releases preserve unknown flags and refuse unknown keys. */
#define FS_SNAPSHOTS_SETTING "system.pactfs.snapshots.mkdir"

enum {
    FS_SNAPSHOT_SCHEDULED = 1,       /* flags of MKDIR: the contract has asked for it */
    FS_SNAPSHOT_SKIPS_SITES = 2,     /* likewise: it may lack the changes of unreachable sites */
    FS_FORMAT_SNAPSHOTS_AT_ROOT = 1, /* flags of FORMAT: FS_SNAPSHOTS_SETTING is "root" */
};

/* In the place of a transaction's number: the operation reads in the snapshot of which the time is
 * below (its inode number in the list of snapshots). It needs no beginning. */
#define FS_TXN_SNAPSHOT (UINT64_C(1) << 63)
/* The volume as it is, but for what has no final place yet (replicate = bayou). No snapshot has
 * that number. */
#define FS_TXN_COMMITTED (FS_TXN_SNAPSHOT | 1)

/* One of the list's objects. Its name points into the arena. CORRUPT: it is none. */
enum err fs_snapshot_decode(struct arena *arena, const struct object_key *key,
                            const struct object_version *version, struct fs_entry *out);

struct fs_call;
/* GETXATTR and SETXATTR of FS_SNAPSHOTS_SETTING. INVAL: no such value; PERM: the caller may not
 * take snapshots; NODATA, NOTSUP: the inode is not the root. */
bool fs_snapshots_is_setting(struct bytes name);
enum err fs_snapshots_get_setting(struct fs_call *call);
enum err fs_snapshots_set_setting(struct fs_call *call);

#endif
