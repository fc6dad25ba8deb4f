/* SPDX-License-Identifier: MIT
 *
 * comparison.h: replicas compare digests of their trees at one vector clock. That checks LZ1 of
 * journal.h: replicas with the same updates have the same files.
 *
 * The initiator pins its state and sends its clock. Each peer waits until it has those updates,
 * undoes any others for a moment (causal_cut.h), and answers with its digest. Every replica
 * initiates for itself, regularly and during a scrub, and repairs only itself (rebuild.h).
 *
 * Invariants
 *   CP1  Until all peers have pinned the cut, the initiator acknowledges nothing new. So they
 *        discard no update that they would have to undo.
 *   CP2  A replica is rebuilt only by digests for which nothing had to be undone, and only if a
 *        majority, or every replica, has given one.
 *   CP3  The largest group of equal digests is right; of equally large groups, that with the
 *        lowest node. So one replica always stays as it is.
 */
#ifndef PACTFS_REPLICA_GOSSIP_COMPARISON_H
#define PACTFS_REPLICA_GOSSIP_COMPARISON_H

#include "core/replica/gossip/tree_digest.h"
#include "core/replica/manager.h"

struct comparison;
struct lazy;

struct comparison *comparison_new(struct lazy *l); /* never NULL */
/* Not while it is busy, unless the process is abandoned. */
void comparison_free(struct comparison *c, bool abandoned);
bool comparison_busy(const struct comparison *c);
void comparison_tick(struct comparison *c);
void comparison_hear(struct comparison *c, uint32_t from, const struct message *m);
bool comparison_holds_back(const struct comparison *c); /* CP1 */

/* As rm_ops.scrub. compare_err NOTSUP: there is no other replica. */
void comparison_scrub(struct comparison *c, struct rm_scrub *scrub);
/* As lazy_compare and lazy_digest of lazy.h. */
void comparison_request(struct comparison *c, uint64_t run);
enum err comparison_digest(const struct comparison *c, uint64_t run, struct tree_sum *out);

#endif
