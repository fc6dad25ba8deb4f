/* SPDX-License-Identifier: MIT
 *
 * hosts.h: at which replica a transaction is, where any may have it. The law is in hosts.c.
 */
#ifndef PACTFS_AGENT_HOSTS_H
#define PACTFS_AGENT_HOSTS_H

#include <stdbool.h>
#include <stdint.h>

struct fs_op;
struct message;
struct remote;
struct slot;

struct hosts {
    struct hosted {
        uint64_t txn, life;
        uint32_t node;
    } * all;
    uint32_t count, room;
};

/* Who has the transaction that the slot's request is about, or shall have it; 0: it is for whoever
 * leads. */
uint32_t host_whom(const struct remote *remote, const struct slot *slot);
/* Its host has not answered in time / cannot be reached. False: it is no such request. */
bool host_late(struct remote *remote, struct slot *slot);
void host_lost(struct remote *remote, uint32_t node);
void host_answered(struct remote *remote, const struct slot *slot, uint32_t from,
                   const struct message *answer);
/* The operation is over, answered or not: when it was the last of its transaction, the host need
 * not keep that any more. */
void host_ended(struct remote *remote, const struct fs_op *op);
/* By which its host knows the transaction that the operation is about; 0: it has none. */
uint64_t host_life(const struct remote *remote, const struct fs_op *op);
/* They hear that this machine lives. */
void host_renew(struct remote *remote, uint64_t now);

#endif
