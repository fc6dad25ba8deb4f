/* SPDX-License-Identifier: MIT
 *
 * appends.h: decides whether a salvage may append this replica's lines to the peer's files.
 *
 * Everything else in a salvage can be repeated. An append cannot, so it must be the only way for
 * these lines into the peer's file. Otherwise the salvage sends the whole file, which becomes a
 * conflict copy if both sides have changed it. The sender stores nothing about that, because its
 * disk may be restored. The receivers' vector clocks do.
 *
 * Definitions
 *   unshared  this replica's updates that are not in the salvage's base
 *   attempt   a salvage that may append. Its identity is a checksum of this replica's vector clock
 *             and of the base's, which together determine the appended bytes
 *   claim     a merge notice (omitted.h) that announces an attempt. Its clock has the node's shared
 *             updates, and a marker. Its floor covers the earlier markers that the sender knows
 *   marker    an entry of the node's author 0, which makes no update. Its time is later than the
 *             sender's updates, by a part of the identity
 *
 * Invariants
 *   SA1  Only the author of all unshared updates appends. So two replicas that have the same lines
 *        do not both append them.
 *   SA2  A replica does not append if another one has reported an unshared update, or the marker of
 *        another attempt. It asks all others, unless the peer refuses its updates.
 *   SA3  A claim is a cause of its attempt's appends. No journal takes both a claim and an update
 *        or marker of that node that the claim does not cover, unless the update knows the claim.
 *        Replicas that have one each are parted (retention.h), and one yields without appending.
 *   SA4  Appends with the same call identity carry the same bytes. So it does not matter which of
 *        them takes effect (LZ6 of journal.h).
 */
#ifndef PACTFS_REPLICA_GOSSIP_APPENDS_H
#define PACTFS_REPLICA_GOSSIP_APPENDS_H

#include "core/fs/fs.h"

struct lazy;
struct neighbour;
struct past;
struct update;

enum appends_verdict {
    APPENDS_ALLOWED,
    APPENDS_FORBIDDEN,
    APPENDS_UNKNOWN, /* until a replica is heard that has been silent since this one froze */
};

/* --- for the sender, which is frozen. `shared`: the clock of the base --- */

/* SA1, SA2 */
enum appends_verdict appends_verdict(const struct lazy *l, const struct neighbour *peer,
                                     const struct past *shared);
/* Never 0. */
uint64_t appends_identity(const struct lazy *l, const struct past *shared);
/* The notice that precedes the appends of the attempt with this identity; in the arena. */
struct fs_op appends_claim(const struct lazy *l, const struct past *shared, uint64_t identity,
                           struct arena *arena);

/* --- SA3, for a journal with the vector clock `has` --- */

/* Is the operation a claim that it must refuse? */
bool appends_refuses_claim(const struct past *has, const struct fs_op *op, struct arena *arena);
/* Has the update's node made a claim that the update does not know? */
bool appends_refuses_update(const struct past *has, const struct update *update);

#endif
