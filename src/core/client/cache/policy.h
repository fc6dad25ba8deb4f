/* SPDX-License-Identifier: MIT
 *
 * policy.h: what a client keeps, and which replica it believes. remote_new chooses one policy;
 * session/slots.c only sends and retries.
 *
 *   primary  the default: leases and write-back at the primary (leases.c, write_back.c)
 *   nearby   a replica nearby also answers (memo.c, promises.c, tokens.c, acquired.c, hosts.c)
 *   gossip   each replica answers alone, and one at a time grants leases (grantor.c, seen.c)
 */
#ifndef PACTFS_CLIENT_CACHE_POLICY_H
#define PACTFS_CLIENT_CACHE_POLICY_H

#include "core/client/remote_private.h"

struct cache_policy {
    /* True: the request has been answered without a message. */
    bool (*answer)(struct remote *remote, struct request *request);
    /* The replica to ask; 0: none now. */
    uint32_t (*whom)(struct remote *remote, struct slot *slot);
    /* Learns from a reply, whose result the request has. False: it has to be asked anew. */
    bool (*learn)(struct remote *remote, struct slot *slot, uint32_t from, const struct message *m);

    /* The primary policy has none of the following. */

    /* A change is about to be asked for. */
    void (*changes)(struct remote *remote);
    /* Adds to a request that goes to `to`. */
    void (*describe)(struct remote *remote, struct slot *slot, uint32_t to, struct message *m);
    /* False: the reply is ignored. */
    bool (*believes)(const struct remote *remote, uint32_t from, const struct message *m);
    /* True: the result may not be shown yet, and the slot has been taken back. */
    bool (*delays)(struct remote *remote, struct slot *slot, const struct message *m);
    /* From time to time, while the request has no answer. */
    void (*waits)(struct remote *remote, struct slot *slot, uint64_t now);
    /* It will get none. */
    void (*failed)(struct remote *remote, const struct fs_op *op);
};

extern const struct cache_policy policy_primary, policy_nearby, policy_gossip;

/* What the other policies share with the primary one. */
bool policy_answer_leased(struct remote *remote, struct request *request);
void policy_take_leases(struct remote *remote, struct slot *slot, const struct message *m);
void policy_note_seen(struct remote *remote, const struct request *request);

#endif
