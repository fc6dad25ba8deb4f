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
 */
#ifndef PACTFS_REPLICA_GOSSIP_SALVAGE_H
#define PACTFS_REPLICA_GOSSIP_SALVAGE_H

#include "core/replica/gossip/rebuild/script.h"

struct salvage;

/* Begins at once; never NULL. `since`: the base is the tree without the updates after that time;
 * NULL: there is no base. The journal is settled, and the tree stays as it is until the end. */
struct salvage *salvage_new(struct lazy *l, uint32_t peer, const uint64_t *since);
void salvage_free(struct salvage *salvage);
struct script *salvage_script(const struct salvage *salvage);

#endif
