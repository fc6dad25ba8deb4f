/* SPDX-License-Identifier: MIT
 *
 * removed.h: LZ9 of journal.h: what names that went have left is forgotten.
 *
 * An update that removes or moves a name leaves traces, from which one whose author had not seen it
 * finds out what became of the file (replica/reconcile/trace.h). When everybody has it, and
 * everything that was made without it, nobody comes any more who would ask. That is an update as
 * well: it takes effect behind all that were made without the first one, wherever that is. The
 * replica makes it that had made the first one; of a decision each does, and the second finds
 * nothing left.
 */
#ifndef PACTFS_REPLICA_LAZY_REMOVED_H
#define PACTFS_REPLICA_LAZY_REMOVED_H

#include "core/replica/gossip/private.h"
#include "core/wire/notices.h"

#define REMOVED_MOST 64u /* updates */
struct removed {
    uint32_t count;
    struct removed_name {
        uint64_t dir, part, ino; /* its trace there; and what it led to */
    } names[2 * REMOVED_MOST];
};
/* The record is about to be forgotten: adds names that it took away. */
enum err removed_note(struct journal *j, struct workspace *ws, const struct record *record,
                      struct removed *removed);
/* That everybody has all up to this time, and that nothing is left of those names. */
struct apart_change removed_change(const struct removed *removed, uint64_t until,
                                   struct arena *arena);
/* Such a change takes effect in `ws`. */
enum err removed_forget(struct workspace *ws, const struct expiry_notice *notice);

#endif
