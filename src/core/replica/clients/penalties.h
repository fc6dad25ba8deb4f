/* SPDX-License-Identifier: MIT
 *
 * penalties.h: a user whose bound client (bound.h) has held others up loses the means to do so, for
 * a period that grows. The hold limits one delay, and this limits how often there is one.
 *
 * Definitions
 *   late     for three quarters of `failover`. A promise ends, and unsent changes drain, in half
 *   offence  a bound session is late with a recall or a withdrawal while it may be waited for, or
 *            keeps one call waiting for that long, or its transaction has precedence for that long
 *
 * Invariants
 *   PN1  An offence begins a penalty, unless one is in force. It is the user's, so it covers all
 *        sessions and certificates, also new ones.
 *   PN2  A penalty begins a withdrawal of each session of the user. While it is in force, a session
 *        gets a lease only in that withdrawal, and no transaction gets precedence.
 *   PN3  The first penalty lasts for two holds, and each further one four times as long as the one
 *        before, up to PENALTY_HOLDS_MOST. That long after its end, a penalty is forgotten.
 *   PN4  Penalties are recorded in the volume, so the next primary enforces them.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PENALTIES_H
#define PACTFS_REPLICA_CLIENTS_PENALTIES_H

#include "core/store/object.h"

#define PENALTY_HOLDS_MOST 128u

struct call;
struct clients;
struct session;

/* PN2: is one in force for the user of this session? It may be any session. */
bool penalty_applies(const struct clients *c, const struct session *session);
/* The call waits for one of the session's leases, and the session may be any. */
void penalties_note_wait(struct call *call, const struct session *session);
void penalties_tick(struct clients *c);

/* PN4. False: the object is no penalty. */
bool penalties_load(struct clients *c, const struct object_key *key, struct bytes value);
void penalties_free(struct clients *c);

#endif
