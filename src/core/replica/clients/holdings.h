/* SPDX-License-Identifier: MIT
 *
 * holdings.h: the inodes that a client may have open, for the time when it cannot be asked
 * (orphans.c). The invariants are in holdings.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_HOLDINGS_H
#define PACTFS_REPLICA_CLIENTS_HOLDINGS_H

#include "core/base/range_set.h"
#include "core/store/store.h"

struct call;
struct clients;
struct message;
struct session;

enum holdings_state {
    HOLDINGS_COMPLETE,
    HOLDINGS_PARTIAL,  /* they lack what earlier primaries have told the client */
    HOLDINGS_RECORDED, /* complete, and in the store */
    HOLDINGS_OUTDATED, /* complete, but the client is back, and the record not yet withdrawn */
};

/* Of a session. */
struct holdings {
    enum holdings_state state;
    struct range_set inodes;
    uint64_t ask_at;        /* when the client is asked for its references */
    struct stamp withdrawn; /* HG3 */
};

/* The session is new. */
void holdings_begin(struct clients *c, struct session *session);
/* For each object of a session that the store knows. */
void holdings_load(struct clients *c, struct session *session, uint64_t slot, struct bytes value);
/* Any message of the session has arrived. */
void holdings_heard(struct session *session);
/* Before a new call is executed, and before any reply is sent. */
void holdings_note_call(struct call *call);
void holdings_note_reply(const struct call *call, const struct message *reply);
/* A HELD with `references`. */
void holdings_reported(struct clients *c, struct session *session, const struct message *held);
void holdings_tick(struct clients *c);

/* Has the client been silent for so long that its holdings stand for its answer? */
bool holdings_apply(const struct clients *c, const struct session *session);
bool holdings_include(const struct clients *c, const struct session *session, uint64_t ino);
/* The same of a client that is present: HG5. */
bool holdings_may_include(const struct clients *c, const struct session *session, uint64_t ino);

#endif
