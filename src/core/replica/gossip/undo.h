/* SPDX-License-Identifier: MIT
 *
 * undo.h: what an update has replaced. For the files of the journal.
 */
#ifndef PACTFS_REPLICA_GOSSIP_UNDO_H
#define PACTFS_REPLICA_GOSSIP_UNDO_H

#include "core/replica/gossip/journal.h"

/* --- undo.c --- */

/* What the writes will replace, in `ws`; in its arena. */
enum err undo_note(struct journal *j, struct workspace *ws, const struct write_set *writes,
                   struct bytes *out);
/* Puts it back: all of it, or what belongs to one inode (0: all). */
enum err undo_apply(struct workspace *ws, struct bytes undo, uint64_t only);
/* The same of all objects of that kind and inode, in a workspace that need not have them. */
enum err undo_apply_range(struct workspace *ws, struct bytes undo, const struct object_key *range);

/* What was there of one object. */
struct undo_item {
    struct object_key key;
    enum was { WAS_ABSENT, WAS_VALUE, WAS_PAGES } was;
    uint32_t pages, lost; /* of a block: those that were written; of these, those with data */
    struct bytes value;
};
/* The item at the cursor. False: the data is damaged. */
bool undo_next(struct cursor *c, struct undo_item *out);
/* The first object of this kind and inode from key.sub on; kind 0: there is none. */
enum err undo_find(struct bytes undo, struct object_key key, struct undo_item *out);

#endif
