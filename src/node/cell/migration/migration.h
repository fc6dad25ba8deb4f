/* SPDX-License-Identifier: MIT
 *
 * migration.h: a node's part in volumes that move between cells (core/migration/migration.h).
 *
 *     moves.c    the registry's records, and the protocol's objects for them
 *     link.c     a target node's connection to the source
 *     source.c   requests in the old cell       target.c     requests in the new cell
 *     origin.c   chunks in the old cell         import.c     chunks in the new cell
 *     poll.c     can a node's clients follow?   clearance.c  can those of all nodes?
 *     report.c   the state of a move            intercept.c  other requests for such a volume
 *     standby.c  the state of a standby         settings.c   what it copies beside the log
 *     contact.c  the two cells of a standby call each other
 *     publish.c  the leader publishes pointers in the ring
 *
 * The command carries the first words between the cells: migration-offer and migration-poll in the
 * source, volume-admit with "check" in the target, migration-begin, and volume-admit again.
 *
 * Invariants, beside those of core/cell/transfer.h
 *   MN1  Nothing changes in either cell before both have found that the move can succeed.
 *   MN2  The certificate that the source gives the target reads the log of this one volume during
 *        this one move, and asks how the move has ended. From the decision until the move is done,
 *        it reads the volume's chunks and the nodes' addresses. That of a standby reads the
 *        settings of settings.c, and can promote it. It permits nothing else.
 *   MN5  The primary freezes only after each connected client has just proved that it can follow
 *        as the same user. A forced move waits only for clients that might become another user.
 */
#ifndef PACTFS_NODE_CELL_MIGRATION_H
#define PACTFS_NODE_CELL_MIGRATION_H

#include "core/cell/report/node.h"
#include "core/migration/arrival.h"
#include "io/tls/identity.h"
#include "node/cell/ask.h"

#define MIGRATION_CODE_PREFIX "VOLUME-"

void migration_begin(struct cell *cell);
void migration_end(struct cell *cell);
void migration_tick(struct cell *cell);

/* MN2. True: the message came with a target's certificate, and has been dealt with. */
bool migration_inbox(struct cell *cell, uint32_t from, const struct identity *identity,
                     const struct message *message);

/* The peer's connection has ended. */
void migration_lost(struct cell *cell, uint32_t peer);

/* What has to fill this node's store of the volume instead of a replica manager; or NULL. It lives
 * until the store has been released. */
struct arrival *migration_arrival(const struct cell_volume *volume, const struct cell *cell);
/* For the volume's replica manager, right after rm_new: CN5 of core/cell/contact.h. */
void migration_hold(const struct cell *cell, const struct cell_volume *volume);
/* The name of the cell that the volume has left for, or NULL. */
const char *migration_left_for(const struct cell *cell, const uint8_t uuid[16]);
/* Is the volume being copied to another cell? */
bool migration_departs(const struct cell *cell, const struct cell_volume *volume);
/* Likewise, but a standby counts only while it is being promoted. */
bool migration_switches(const struct cell *cell, const struct cell_volume *volume);
/* False: the volume has no standby and is none, or only other nodes know its age. */
bool migration_standby_age(const struct cell *cell, const struct cell_volume *volume,
                           double *seconds);

/* As chunk_servers.gateway */
uint32_t migration_gateway(const struct cell *cell, const struct cell_volume *volume);
/* To the nodes of the cell that the volume has left, for this turn of the loop; or NULL. */
struct net *migration_origin_net(const struct cell *cell, const struct cell_volume *volume);

/* True: the request names a volume that has left, is arriving, or must not change while it moves;
 * and it has been failed. `volume` is the row that `name` finds, or NULL. */
bool migration_intercepts(struct ask *ask, const char *name, const struct cell_volume *volume);
/* Adds "migration" to what is said of a volume that is moving, or not here; or "standby". */
void migration_report(const struct cell *cell, const struct cell_volume *volume,
                      struct arena *arena, struct volume_report *report);
/* Adds the names of volumes that have left, which go on being mounted under them. */
void migration_names(const struct cell *cell, json_t *names);
/* Has the registry told this node of all moves? */
bool migration_known(const struct cell *cell);
/* Calls `each` for every volume that has left, and whose name still leads to it. */
void migration_each_forwarded(const struct cell *cell,
                              void (*each)(void *ctx, const struct migration *record), void *ctx);
/* The digest by which the registry knows a code of `invite --volume`. No machine can join by it. */
void migration_code_digest(const uint8_t secret[16], char out[65]);

void request_migration_offer(struct ask *ask);
void request_migration_poll(struct ask *ask);
void request_migration_poll_here(struct ask *ask);
void request_migration_access(struct ask *ask);
void request_migration_follows(struct ask *ask);
void request_migration_begin(struct ask *ask);
void request_migration_state(struct ask *ask);
void request_migration_cancel(struct ask *ask);
void request_volume_admit(struct ask *ask);
void request_standby_contact(struct ask *ask);
void request_standby_list(struct ask *ask);
void request_standby_state(struct ask *ask);
void request_standby_promote(struct ask *ask);
void request_standby_delete(struct ask *ask);

#endif
