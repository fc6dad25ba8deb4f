/* SPDX-License-Identifier: MIT
 *
 * write_back.h: agents that answer changes before they are made. The law is in write_back.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_WRITE_BACK_H
#define PACTFS_REPLICA_CLIENTS_WRITE_BACK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/bytes.h"
#include "core/base/err.h"
#include "core/replica/numbering.h"

#define WRITE_BACK_MARK 9u /* bytes of the object that says that it exists */

struct clients;
struct session;
struct call;
struct message;

/* J4: has a new primary got all changes that the session's client had answered? */
enum presence {
    PRESENT,
    AWAY,    /* all calls wait */
    MISSING, /* only those wait that use its footprint */
};

/* Of a session. */
struct write_back {
    bool able;    /* it answers changes before they are made */
    bool ahead;   /* it may have; recorded */
    bool cut_off; /* J3: its end has begun */
    bool hoards;  /* its machine has a copy of the volume */
    enum presence presence;
    bool back;             /* J4: it has said what it has answered */
    uint64_t turn;         /* the sequence of the next change */
    uint64_t last;         /* `back`: of the last that it has answered */
    struct ino_range loan; /* J9: the numbers that it may give to inodes, in all its life */
    uint64_t failed;       /* J7: of a change that could not be made */
    enum err failed_err;
    uint64_t keeps_turn;  /* J11: the last change that has done so */
    bool owes;            /* it has said that some of its changes are not answered yet */
    bool more_follow;     /* its last request was `followed`: batch.h */
    uint64_t flushed;     /* what it had answered before this recall is made: barrier.c */
    uint64_t progressed;  /* J8: when it last made progress; 0: never */
    uint64_t moved;       /* bytes of data from and to it, as last seen */
    uint64_t link_looked; /* and when */
};

/* What the session's object says; into 1 or WRITE_BACK_MARK bytes. */
struct bytes write_back_mark(const struct write_back *w, uint8_t mark[WRITE_BACK_MARK]);
/* Records a new session. Without free inode numbers it is not `able`. As session_put. */
enum err write_back_open(struct clients *c, uint64_t id, bool wanted, struct write_back *out);
/* For each object of a session that the store knows, in the order of the slots. */
void write_back_load(struct clients *c, struct session *session, uint64_t slot, struct bytes value);
/* The session is about to be told that it has an exclusive lease (J5). False: it cannot be
 * recorded. */
bool write_back_record(struct clients *c, struct session *session);
/* Takes that back, if the volume can be changed now. The session has no exclusive lease. */
void write_back_unrecord(struct clients *c, struct session *session);
/* J3. False: not now. */
bool write_back_end(struct clients *c, struct session *session);

/* A message of the session says what it has answered, and what was answered to it. */
void write_back_heard(struct clients *c, struct session *session, const struct message *message);
/* Answers a client that has found a session's journal after a reboot. The session is not touched:
 * the journal may be a copy. */
void write_back_inquired(struct clients *c, uint32_t from, const struct message *renew);
void write_back_set_presence(struct clients *c, struct session *session, enum presence presence);
/* J4: may another session than the call's, which is MISSING, have changed the inode? */
bool write_back_misses(const struct call *call, uint64_t ino);
/* J2, J4: is it the call's turn? */
bool write_back_waits(const struct call *call);
/* J2, J7: why it is not made, though it is its turn. OK: it is. */
enum err write_back_refuses(const struct call *call);
/* J7: it has ended with this. */
void write_back_failed(struct session *session, const struct call *call, enum err err);
/* The n-th has been made, or has failed. */
void write_back_done(struct clients *c, struct session *session, uint64_t sequence);
/* False: the inode's number is not one that the session may give. */
bool write_back_may_make(struct clients *c, const struct session *session, uint64_t ino);
/* J8: has the session, which others have waited for since then, used up their patience? */
bool write_back_is_stuck(const struct clients *c, const struct session *session, uint64_t since);
void write_back_tick(struct clients *c);

#endif
