/* SPDX-License-Identifier: MIT
 *
 * positions.h: a replica compares its history with the position that a client has seen
 * (core/base/timeline.h). The client's half is core/client/session/position.h.
 *
 * Invariants
 *   PS1  The primary executes no request that rests on a position which its log lacks. It sends
 *        MOVED, so the client renews its session.
 *   PS2  A reply has the last offset of all that its client may remember of it. It has the ancestry
 *        too, if that takes the client to another timeline.
 *   PS3  The answer to OPEN or RENEW repeats the client's position if the log has that. If not, it
 *        has the ancestry and the log's last offset, and no timeline.
 *   PS4  A position without a timeline is admitted: the client decides what it means.
 *   PS5  A client reports a fork that no rescue or promotion explains, when it opens its next
 *        session. The primary has its node keep that for the administrator, once in a reign.
 */
#ifndef PACTFS_REPLICA_CLIENTS_POSITIONS_H
#define PACTFS_REPLICA_CLIENTS_POSITIONS_H

#include "core/replica/ancestry.h"
#include "core/wire/message.h"

struct call;
struct clients;

struct positions {
    struct ancestry_cache known;
    uint64_t read_in, fixed_in; /* terms: in which it was read; which has its own timeline */
    uint64_t reported_in;       /* PS5: likewise */
    uint8_t encoded[ANCESTRY_BYTES];
};

/* PS1. Another replica with data refuses only what it knows to be of another history. */
bool positions_admit(struct clients *c, const struct message_seen *asked);
/* PS2, for a reply that is otherwise complete. Both results are valid until the next call. */
struct message_seen positions_of_reply(const struct call *call, const struct message_reply *reply);
/* PS5, for each OPEN. */
void positions_hear_loss(struct clients *c, const struct message_open *open);
/* PS3 */
struct message_seen positions_confirm(struct clients *c, const struct message_seen *asked);

#endif
