/* SPDX-License-Identifier: MIT
 *
 * log.h: what a machine has done while it was apart: as it is written down with each change, and as
 * it is sent, folded.
 */
#ifndef PACTFS_REPLICA_APART_LOG_H
#define PACTFS_REPLICA_APART_LOG_H

#include "core/replica/reconcile/replay.h"

/* --- writing down --- */

/* The change that an operation on the author's copy was; false: it was none, or one that needs not
 * be told. `ws` is as the operation has left it. Of what changes contents, `op` is FS_WRITE with
 * the range: offset and length; UINT64_MAX: to the end. */
bool change_of(struct workspace *ws, const struct fs_op *op, const struct fs_result *result,
               struct apart_change *out);

/* Bytes in the arena. */
struct bytes change_encode(const struct apart_change *change, struct arena *arena);
/* DECODE: they are no change. What it points at lies in the bytes, or in the arena. */
enum err change_decode(struct bytes bytes, struct arena *arena, struct apart_change *out);

/* --- folding --- */

/* A change as it is to be sent. */
struct entry {
    struct apart_change change;
    uint64_t source; /* the contents are those of this inode of the copy; 0: it has none */
    bool dropped;    /* by folding: nobody needs to hear of it */
    bool follows;    /* the next entry is a part of the same change */
};

/* Makes of changes that were never sent fewer ones with the same outcome:
 *   AF1  What a file holds is told once: with its making, or else where it was written last.
 *   AF2  A file that was written anew and put in another one's place is that one, with new
 *        contents.
 *   AF3  What was made and removed again is not told. A file that is still open is made without
 *        a name.
 *   AF4  `rm -r` is one removal for each directory, up to 1,000 names.
 *   AF5  What was made and then moved is made where it went.
 *   AF6  A write stays ahead of a link, so that the new name is one of its author's version. So
 *        does a save ahead of a change of attributes.
 * The lists `removed` are allocated in the arena. */
void fold(struct entry *entries, uint32_t count, struct arena *arena);

#endif
