/* SPDX-License-Identifier: MIT
 *
 * own_user.h: the user to whom this client is bound, as the primary tells it. The primary's half is
 * core/replica/clients/bound_leases.h.
 *
 * Invariants
 *   OU1  What is answered from the cache runs as the primary would run it (core/wire/binding.h).
 *        A change that this refuses is left to the primary, which has the last word.
 *   OU2  A change that is answered here has a time of the primary's clock, which would replace any
 *        other. The local clock serves where it agrees.
 */
#ifndef PACTFS_CLIENT_SESSION_OWN_USER_H
#define PACTFS_CLIENT_SESSION_OWN_USER_H

#include "core/wire/message.h"

struct remote;

/* Zero unless the client is bound, and may cache. */
struct own_user {
    struct fs_cred cred;
    uint64_t digest;
    uint64_t asked_ns; /* for the answer that told it */
    uint64_t clock_ns; /* the primary's wall clock, less the local monotonic one */
};

/* An OPENED or RENEWED of the session has come. */
void own_user_told(struct remote *remote, const struct message *answer);
/* OU1: the operation then points into `remote`. False: only the primary can answer it. */
bool own_user_bind(const struct remote *remote, struct fs_op *op);
bool own_user_is_refused(const struct remote *remote, enum err err);
/* OU2; for a client that is not bound, the local wall clock. */
int64_t own_user_time(const struct remote *remote);
void own_user_free(struct remote *remote);

#endif
