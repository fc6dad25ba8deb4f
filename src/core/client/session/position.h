/* SPDX-License-Identifier: MIT
 *
 * position.h: a client remembers how much of the volume's history it has seen, and notices when the
 * volume loses some of that (core/base/timeline.h). The replicas' half is
 * replica/clients/positions.h.
 *
 * Definitions
 *   position  of a client: the last change on which an answer to it has rested
 *   stable    the part of that which was on the disks of all members. With `durable = on-ack`, all
 *   lapse     the volume has lost the position, but not its stable part: a power failure does that
 *   fork      the volume has lost some of the stable part: a forced promotion, a rescue or restored
 *             disk images do that
 *
 * Invariants
 *   PO1  Each question names the position, so no primary that lacks it executes a request (PS1).
 *   PO2  An answer is taken only if it is of the position's own history.
 *   PO3  After a lapse, unsynced changes are sent again or reported (unstable.c).
 *   PO4  After a fork, every request that was under way ends with FORKED, and no answered change is
 *        sent again: the journal keeps those. The session ends, with its locks and caches.
 *   PO5  The owner hears of a fork before any request ends, and before the journal has a later
 *        position. So a process that dies meanwhile leaves the fork for the next one to find.
 *   PO6  A multi-site client that has to go on without changes which it has seen (NR4 of
 *        routing/route_near.c) takes that for a fork.
 *
 * Gossip and PBFT have no timelines, and the other calls do nothing there.
 */
#ifndef PACTFS_CLIENT_SESSION_POSITION_H
#define PACTFS_CLIENT_SESSION_POSITION_H

#include "core/base/timeline.h"
#include "core/wire/message.h"

struct remote;

struct position {
    struct ancestry ancestry; /* its newest timeline wrote `offset`; empty: that is unknown */
    uint64_t offset, stable;
    uint64_t confirmed_in;  /* the last view whose primary has compared it; 0: none */
    uint64_t confirmed_ns;  /* when that primary was asked */
    uint64_t seen_in;       /* the view of the answer that brought `offset` */
    uint64_t lost_in;       /* the view in which the last lapse or fork was found */
    uint64_t settled_ns;    /* when a primary that lacked it was last dealt with */
    uint64_t lost_offset;   /* for the next OPEN: PS5 */
    bool has_forked;        /* ever */
    bool unsaved;           /* the journal has an earlier one */
    bool session_has_ended; /* by a fork, and the next one has not begun */
};

/* --- for the session --- */

struct message_seen position_to_tell(const struct remote *remote); /* PO1 */
/* PO2. False: the reply is void. */
bool position_takes_reply(struct remote *remote, const struct message *reply);
/* OPENED or RENEWED of the session, after locate_learn. False: that session has ended. */
bool position_takes_terms(struct remote *remote, const struct message *answer);
/* Before the client takes this view. True: nothing may be sent before its primary has answered. */
bool position_new_view(struct remote *remote, const struct view *view);
void position_fork(struct remote *remote); /* PO4, PO5 */
/* Without a journal these do nothing. `seen` and `view` are from the session's note. */
void position_save(struct remote *remote);
void position_load(struct remote *remote, uint64_t seen, uint64_t view);

/* --- for the owner --- */

/* Valid until the next message. Its ancestry is empty if that is unknown. */
struct timeline_position remote_position(const struct remote *remote);
/* The timeline that wrote an offset which the client has seen; 0: it is not known. */
uint64_t remote_timeline_at(const struct remote *remote, uint64_t offset);
/* Programs can see this position too, by way of a hoard. False: it has forked from the client's. */
bool remote_include(struct remote *remote, struct timeline_position position);
/* Has the primary confirmed the position in answer to a question after `since_ns`? If not, it is
 * asked soon. */
bool remote_is_confirmed(struct remote *remote, uint64_t since_ns);

#endif
