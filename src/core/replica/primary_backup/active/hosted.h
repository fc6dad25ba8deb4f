/* SPDX-License-Identifier: MIT
 *
 * hosted.h: transactions at any replica, for contracts that certify (contract_certifies). The
 * invariants are in hosted.c.
 */
#ifndef PACTFS_REPLICA_ACTIVE_HOSTED_H
#define PACTFS_REPLICA_ACTIVE_HOSTED_H

#include "core/wire/message.h"

extern const struct hosting_ops hosted_ops; /* core/replica/clients/extension.h */

#endif
