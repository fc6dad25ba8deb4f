/* SPDX-License-Identifier: MIT
 *
 * take.h: the replica that leads takes the changes of a machine that was apart: several in one
 * record, each once.
 *
 * They come as an FS_WRITE with FS_WRITE_CHANGES, whose value is a batch. What was taken is noted
 * with the machine, in the same record; so a batch that comes again, to whichever replica leads by
 * then, goes on where the last one ended.
 *
 * While it is together with the others, a machine says now and then what it has seen, in a batch
 * without changes: for what all have seen no traces are needed (trim.h).
 */
#ifndef PACTFS_REPLICA_APART_TAKE_H
#define PACTFS_REPLICA_APART_TAKE_H

#include "core/replica/reconcile/log.h"

/* One change, or a part of one that is too large for a batch. */
struct sent {
    uint64_t number;    /* its place in the machine's log, from 1 on; they grow */
    bool more;          /* the next has the same number, and goes on with the file */
    struct bytes bytes; /* as change_encode gives it */
};

struct batch {
    uint32_t node;     /* the machine's number */
    uint64_t id;       /* by which it shows that the number is its own: random */
    struct bytes name; /* what people call it */
    uint64_t now;      /* as its clock shows, as the time of a stamp; 0: it is right */
    uint32_t count;
    struct sent *changes;
    /* What it says of itself; nodes of earlier versions take no batch with that, and who sends none
     * is of such a version: it is not asked for whole sets of files. */
    bool tells;
    uint64_t seen;  /* its disk has everything up to this order; 0: as before */
    uint64_t since; /* its programs know no number of an inode from before; 0: as before */
    uint64_t next;  /* `id` from now on; 0: the same */
};

#define BATCH_MOST 512u /* changes */

struct bytes batch_encode(const struct batch *batch, struct arena *arena);
enum err batch_decode(struct bytes bytes, struct arena *arena, struct batch *out);

/* As fs_apply. An empty batch gives the machine its number. result.value: what became of those
 * in this batch, a byte for each, enum apart_fate: NOTHING for what was taken before. The last may
 * be APART_WHOLE, APART_SET or APART_ANCESTOR: it was not taken, and
 * is wanted again, from its first part on. INVAL: they are no changes; EXIST: another machine has
 * the number, or another copy of the same copy has been used. LIMIT: the batch is too much
 * work for one turn of the loop; nothing was taken, and fewer changes may be sent. */
enum err take_changes(const struct apart *apart, const struct fs_op *op, struct fs_result *result);

/* May the machine still refer to an inode without a name? The traces are TRACE_MACHINE, and
 * TRACE_GONE and TRACE_BORN of the inode. Such an inode is not reclaimed. */
bool apart_awaits(const struct trace *machine, const struct trace *gone, const struct trace *born);

/* fs_apply on a volume that machines may take along: takes changes, leaves traces, and knows a file
 * also by the number that it had on a machine that was apart. */
enum err apart_apply(const struct apart *apart, const struct fs_op *op, struct fs_result *result);

#endif
