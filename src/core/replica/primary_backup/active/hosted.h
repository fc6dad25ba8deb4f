/* SPDX-License-Identifier: MIT
 *
 * hosted.h: transactions at any replica, for contracts that certify (contract_certifies). The
 * invariants are in hosted.c.
 */
#ifndef PACTFS_REPLICA_ACTIVE_HOSTED_H
#define PACTFS_REPLICA_ACTIVE_HOSTED_H

#include "core/wire/message.h"

/* Between a host and who leads; fields as hosted.c and work.c say. NUMBERS: for new inodes, please
 * -> NUMBERED. WORK: a piece of what a transaction has done -> WANTED: the next, or REPLY. */
#define MESSAGE_NUMBERS  ((enum message_kind)(MESSAGE_VOTING + 8))
#define MESSAGE_NUMBERED ((enum message_kind)(MESSAGE_VOTING + 9))
#define MESSAGE_WORK     ((enum message_kind)(MESSAGE_VOTING + 10))
#define MESSAGE_WANTED   ((enum message_kind)(MESSAGE_VOTING + 11))

extern const struct hosting_ops hosted_ops; /* core/replica/clients/extension.h */

#endif
