/* SPDX-License-Identifier: MIT
 *
 * grantor.h: what leases.c and write_back.c must observe where each replica answers alone. The
 * invariants are in grantor.c. On other volumes these functions allow everything, and do nothing.
 */
#ifndef PACTFS_CLIENT_CACHE_GRANTOR_H
#define PACTFS_CLIENT_CACHE_GRANTOR_H

#include <stdbool.h>
#include <stdint.h>

struct fs_op;
struct message;
struct remote;
struct request;
struct slot;

struct grantor {
    uint32_t node; /* 0: no replica has been asked yet */
    bool supplied; /* something may be cached under its promise */
    bool stale;    /* the client knows of a state that the cache may lack: GR3 */
};

/* --- one replica at a time --- */

/* The route has chosen `node` for what is in the slot. Returns the replica to ask, which is the
 * grantor then; 0: none now. */
uint32_t grantor_choose(struct remote *remote, const struct slot *slot, uint32_t node);
/* For every message that arrives, before anything else. */
void grantor_hear(struct remote *remote, uint32_t from, const struct message *message);
/* Is this reply, renewal or recall about the leases that the client holds? */
bool grantor_speaks(const struct remote *remote, uint32_t from, const struct message *message);
/* Answers a recall that is not. */
void grantor_dismiss(struct remote *remote, uint32_t from, const struct message *recall);
bool grantor_may_promise(const struct remote *remote);
/* The client has learnt this replica's vector clock, without a request. */
void grantor_bypassed(struct remote *remote, uint32_t node);
/* May cached answers still lack what the client has learnt that way? */
bool grantor_lags(const struct remote *remote);

/* --- what the client answers by itself --- */

bool grantor_may_read(const struct remote *remote, const struct fs_op *op);
bool grantor_may_change(struct remote *remote, const struct fs_op *op);
/* A read of data that may turn out to be at the end of its file. */
bool grantor_may_end(const struct remote *remote, const struct fs_op *op);
/* The request has been answered from the cache; `made`: the inode that it has made, or 0. */
void grantor_answered(struct remote *remote, struct request *request, uint64_t made);
/* The grantor has answered what is in the slot. `whole`: all that it supplied was taken. */
void grantor_supplied(struct remote *remote, const struct slot *slot, bool whole);

#endif
