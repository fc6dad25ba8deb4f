/* SPDX-License-Identifier: MIT
 *
 * room.h: what the disks of all members have left. The law is in room.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_ROOM_H
#define PACTFS_REPLICA_PRIMARY_ROOM_H

#include "core/store/store.h"
#include "core/wire/message.h"

struct primary;
struct peer;

/* A member says how it is with its disk, in HEARD and ACK. */
void room_say(struct primary *p, struct message *m);
/* A backup has room again since it last said that it had none. */
bool room_came(struct primary *p);
/* The primary heard it / looks again: members come and go. */
void room_heard(struct primary *p, struct peer *peer, const struct message *m);
void room_judge(struct primary *p);
enum store_space room_worst(const struct primary *p); /* of any member that is needed */
/* Any message; `peer` is NULL for a client. */
void room_received(struct primary *p, struct peer *peer, const struct message *m);
/* As primary: hands over when the disk here is full (E5). */
void room_tick(struct primary *p);
/* Has the peer room to spare, so that the volume can go on with it in the place of a full one? */
bool room_to_spare(const struct primary *p, const struct peer *peer);
bool room_others_suffice(const struct primary *p); /* as agreement.others_suffice */
bool room_evicts(const struct primary *p,
                 const struct peer *peer); /* E4: it is to leave the view */
/* Which replicas are full (E6): into a heartbeat / into `nodes`; returns how many. */
void room_tell(const struct primary *p, struct message *heartbeat);
uint32_t room_full_nodes(const struct primary *p, uint32_t nodes[GROUP_MAX]);
/* What can still be stored: where the least is left. For df(1). */
void room_least(struct primary *p, struct message *m);

#endif
