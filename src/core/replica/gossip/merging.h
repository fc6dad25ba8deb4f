/* SPDX-License-Identifier: MIT
 *
 * merging.h: what a replica manager tells its journal so that merges go well.
 */
#ifndef PACTFS_REPLICA_GOSSIP_MERGING_H
#define PACTFS_REPLICA_GOSSIP_MERGING_H

#include "core/replica/gossip/journal.h"

/* What conflict copies of this replica's versions are called after. Copied; NULL: "node3". */
void journal_set_machine(struct journal *j, const char *name);
const char *journal_machine(const struct journal *j);

/* A flag of FS_RENAME and FS_MKDIR: the new name is a conflict copy, and is listed as one. */
#define FS_NAME_COPY (UINT32_C(1) << 29)

/* A flag of FS_WRITE: a salvage appends these bytes for another replica (SV8 of rebuild/salvage.h).
 * The replica that takes the request sets it. It stays in the update, and no replay reads it. */
#define FS_WRITE_SALVAGED (UINT32_C(1) << 27)

/* A flag of FS_RENAME and FS_UNLINK: the operation fails with EXIST unless the file that loses its
 * name has op.offset as its ctime. */
#define FS_NAME_UNCHANGED (UINT32_C(1) << 28)
/* Does the operation read this attribute? */
bool asks_for(const struct fs_op *op, const char *name);
/* An attribute: the time (8 bytes) and author (4) of the update that changed the contents last. Of
 * directories, only a set of files that belong together has such an update; else they are 0. */
#define HEAD_ATTRIBUTE "system.pactfs.head"
bool asks_head(const struct fs_op *op);
enum err tell_head(struct workspace *ws, uint64_t ino, struct fs_result *result); /* as fs_apply */

/* While it is set, updates that are made here come after those that the others make meanwhile. */
void journal_set_minority(struct journal *j, bool minority);

/* While it is set, journal_take keeps updates without letting them take effect. A backlog that
 * comes in many messages then has this replica's own updates undone once, not for each message. */
void journal_defer(struct journal *j, bool defers);

/* Has the last journal_apply used other inodes than its operation names, or left them otherwise
 * than fs_apply would? */
bool journal_deviated(const struct journal *j);
/* Will everything have taken effect when the workspace that was filled last is committed? */
bool journal_will_settle(const struct journal *j);
/* That workspace will not be committed. */
void journal_withdraw(struct journal *j);

/* By what the replica manager decides that. Times are of the monotonic clock. */
struct backlog {
    uint64_t began, undone; /* of the take that is under way */
    uint64_t until, heard;  /* updates wait until then, while more of them come */
};
struct backlog *journal_backlog(struct journal *j);

#endif
