/* SPDX-License-Identifier: MIT
 *
 * shutdown.h: keeps an orderly stop of all nodes from being worse than a power cut. After a power
 * cut, any member of the view can go on. Nodes that stop one after another would shrink the view to
 * the last one, or leave it a record that the others lack.
 *
 * Invariants
 *   SD1  A replica that stops says how far its log is durable.
 *   SD2  The last primary to stop proposes a view with the replicas that have stopped before it and
 *        lack nothing. It serves no more by then. If no session is left, records that change only
 *        sessions do not count.
 *   SD3  A view too small to survive a loss replaces a member that stops only when its node has
 *        ended, or a change waits. So the registry, which SD2 needs, has outlasted that node.
 *   SD4  Where replicas vote, one that stops is no candidate. As the primary, or during an
 *        election, it stays until it has the first record of the next view. Else a witness would
 *        know of a record that only the successor has.
 *   SD5  None of this delays a stop for more than `failover`, or two seconds.
 */
#ifndef PACTFS_REPLICA_PRIMARY_SHUTDOWN_H
#define PACTFS_REPLICA_PRIMARY_SHUTDOWN_H

#include "core/membership/view.h"
#include "core/wire/message.h"

struct peer;
struct primary;

/* Of every message of a peer. */
void shutdown_hear(const struct primary *p, struct peer *peer, const struct message *message);
/* The replica follows a view of which it has heard. */
void shutdown_follow(struct primary *p);
bool shutdown_has_stopped(const struct peer *peer);
/* SD2: has the peer stopped, and may it be a member? */
bool shutdown_is_complete(const struct primary *p, const struct peer *peer);
/* SD3: the primary or a candidate would propose `next`, which has no new member. */
bool shutdown_defers(const struct primary *p, const struct view *next);
/* Each tick of a replica that could stop now. True: it stays for SD1, SD2 or SD4. */
bool shutdown_lingers(struct primary *p);

#endif
