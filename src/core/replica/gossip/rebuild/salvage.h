/* SPDX-License-Identifier: MIT
 *
 * salvage.h: before a replica is rebuilt, what only it has is written to another one, by ordinary
 * file operations. Its updates cannot be sent as they are: the others have discarded the undo log
 * that would put them in their place.
 *
 * With a base this is a three-way merge of trees. Without one, nobody knows which side has changed
 * what, and every file that the other replica lacks, or has with other contents, is added.
 *
 * Invariants
 *   SV1  On success, the other replica has each file version that was made here since the base,
 *        under its name or as a conflict copy.
 *   SV2  A file there is replaced or removed only if it is unchanged since the base.
 *   SV3  A copy gets its name when it is complete. An interrupted salvage can be repeated, and
 *        skips the files that have arrived.
 *   SV4  A file that one side has removed and the other has changed stays, and is listed.
 *   SV5  Of files that belong together and that both sides have changed, the other replica's stay
 *        as they are, and all of this replica's become conflict copies.
 *   SV6  A program that has written a file here and holds it open goes on with the copy, or gets
 *        STALE. It never writes the other side's version.
 *   SV7  The other replica cannot take this one's snapshots, nor an attribute or a move where it
 *        has changed the same. Each of these is listed. Such a salvage is partial, and this store
 *        must be preserved.
 *   SV8  Bytes that a salvage has appended here are not appended elsewhere. No clock tells whether
 *        the other replica has them from their author, so their file counts as rewritten.
 *        This replica's own lines are appended only if appends.h allows it.
 *   SV9  If the base is empty or may be too old, an inode whose changes both replicas have takes
 *        its place (inode_clock.h). So a file that one side has seen and removed does not return,
 *        as in an observed-remove set.
 *   SV10 A name that was given up here and used again ends with the new file. The old file can
 *        stand for an equal new one only if it has no other name.
 *   SV11 A copy remembers its original and that one's clock. A third replica that has seen that
 *        version treats the copy as the unchanged original, so its removal or new version holds.
 *        A conflict copy does not: the file that has the name may replace the original there.
 *   SV12 A replica that has absorbed a file has it under another inode. So the peer's file is not
 *        removed if it may be the twin of one that SV9 or SV11 has left out.
 *   SV13 If the peer keeps a file under another name although this replica has removed or rewritten
 *        it, that is listed.
 */
#ifndef PACTFS_REPLICA_GOSSIP_SALVAGE_H
#define PACTFS_REPLICA_GOSSIP_SALVAGE_H

#include "core/base/past.h"
#include "core/replica/gossip/rebuild/script.h"

struct salvage;

struct salvage_options {
    struct lazy *l;
    uint32_t peer;
    const struct past *shared; /* the updates that the peer has; copied. NULL: there is no base */
    bool absorbs;              /* in the end the peer absorbs the others (omitted.h) */
    uint64_t appends;          /* the identity of its attempt (appends.h); 0: it may not append */
};

/* Begins at once; never NULL. The journal is settled, and the tree stays as it is until the end. */
struct salvage *salvage_new(const struct salvage_options *options);
void salvage_free(struct salvage *salvage);
/* SV7, of one that has succeeded. */
bool salvage_is_partial(const struct salvage *salvage);
struct script *salvage_script(const struct salvage *salvage);

#endif
