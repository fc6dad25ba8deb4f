/* SPDX-License-Identifier: MIT
 *
 * safety.h: the safety properties of primary-backup replication, and their assertions. Begin here.
 *
 * The protocol is PacificA. Unlike in Raft or Viewstamped Replication, no majority decides: a
 * record is committed when ALL members of the view have it, and the registry decides the sequence
 * of views. So any one member can continue the log.
 *
 * Properties, each with its assertion, and with the check of the simulator (sim/observer) that sees
 * all replicas at once:
 *   SP1  One sequence of views. A view replaces its predecessor by compare-and-swap, and names one
 *        primary. (assert_proposal; OV4, OV7)
 *   SP2  Log matching. A follower appends a record only after the position that the record names.
 *        A primary counts only positions in its own log. (assert_appended, assert_commit; OV2)
 *   SP3  Commit. The commit point advances only to a record that every member holds: those of the
 *        view, and those of a proposal whose outcome is unknown. (assert_commit; OV1)
 *   SP4  Admission. Only a primary proposes a new member, and only one that holds the commit point,
 *        or that has stopped with all changes (shutdown.h, SD2). (assert_proposal; OV1)
 *   SP5  Leader completeness. The next primary is a member of the view. In a hand-over it holds the
 *        whole log. A candidate that has forgotten what it acknowledged first takes the log of a
 *        member that has not. (assert_proposal; OV3)
 *   SP6  One primary serves. A backup becomes a candidate only when the primary's lease has ended.
 *        A new primary serves only when all of its log is committed. (assert_candidacy,
 *        assert_settled; OV3, OV4)
 *   SP7  Client leases. No new change is made while a lease of an earlier term may last, except
 *        those that a lease's holder writes back. (clients/lease_horizon.h; OV5, OV6, OV10)
 *
 * Why an acknowledged write survives a view change. A client is answered only when its record is
 * committed, and while the primary serves (clients/serve.c, may_answer). All members hold the
 * record then, and so do all that a pending proposal would add (SP2, SP3). A later member has it
 * when it is admitted (SP4). No member truncates its log: a replica is overwritten only while it
 * joins (asked.c, may_copy_from), and the primary lets only one join that no longer counts (join.c;
 * OV8). So every member of every later view holds the record (SP1), among them the next primary
 * (SP5). The old primary answers nothing more, neither reads nor writes, because its lease has
 * ended or it has given it up (SP6).
 *
 * The exceptions are recorded in the view as a *lapse*. One is a rescue by an administrator. The
 * other is of `durable = on-fsync`: a member that has restarted, and reaches none that has not,
 * goes on without what was not synced (durability.c, M4). A disk image or a clone breaks the
 * assumption that a member keeps what it has acknowledged. fence.h turns such a replica into one
 * that has forgotten, and replica/succession.h judges what is left. A replica that cannot tell
 * whether a view names it or its clone counts as having forgotten too. If it then reaches no other
 * member, it records a lapse although it may have lost nothing.
 *
 * Where replicas vote, quorum/voting.c has the counterparts of SP1 and SP3 to SP6.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_SAFETY_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_SAFETY_H

#include "core/replica/primary_backup/oplog.h"

struct primary;
struct view;

/* Before `next` is sent to the registry for the first time. */
void assert_proposal(const struct primary *p, const struct view *next);
/* Before a primary advances its commit point to `pos`. */
void assert_commit(const struct primary *p, struct log_pos pos);
/* After a follower has appended a record whose message named `before` as its predecessor. */
void assert_appended(const struct primary *p, struct log_pos before);
/* Before a backup becomes a candidate. */
void assert_candidacy(const struct primary *p);
/* Before a new primary answers its first client. */
void assert_settled(const struct primary *p);

#endif
