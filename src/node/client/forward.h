/* SPDX-License-Identifier: MIT
 *
 * forward.h: a connection follows its volume to another cell, with this machine's own certificate
 * of that cell (node/discovery/pointer.h). Programs notice no more than a failover. If the machine
 * has not joined the new cell, or with another identity, their calls wait until it has.
 */
#ifndef PACTFS_NODE_CLIENT_FORWARD_H
#define PACTFS_NODE_CLIENT_FORWARD_H

#include "core/wire/message.h"
#include "node/discovery/pointer.h"

struct connection;
struct proof;

struct forward {
    char home[HOME_PATH_MAX];     /* this machine's, in the cell that is asked now */
    char volume[RECORD_NAME_MAX]; /* what that cell is asked for; "": connection.volume */
    uint8_t cell[16];             /* that cell's UUID */
    uint64_t followed;            /* the number of the last pointer */
    uint64_t followed_ns;
    bool pending, again; /* at the next tick, `next` is followed; the question is repeated */
    bool superseded;     /* it has used a volume whose standby was then promoted by force */
    struct ring_location next;
    struct pointer_search *search; /* NULL: none is under way */
    uint64_t searched_ns;          /* when the last one began; 0: never */
    uint64_t away_ns, asked_ns;    /* since when the view is away; the last question for that */
    char trouble[700];             /* why the volume cannot be followed, or "" */
    struct proof *proof;           /* proof.h; NULL: none is under way */
};

/* What the current cell is asked for. */
const char *forward_volume(const struct connection *connection);
/* The current question, for `volume`, has got this answer, or none (NULL). True: it stays open, and
 * forward_tick goes on. */
bool forward_holds(struct connection *connection, const char *volume, const json_t *answer);

enum forward_step { FORWARD_IDLE, FORWARD_WAITS, FORWARD_FOLLOWED, FORWARD_FAILED };
/* While a question is open. FOLLOWED: it is to be asked of the new cell. FAILED: it ends, with
 * forward.trouble if that says anything. */
enum forward_step forward_tick(struct connection *connection);
/* Has a replica said that the volume is in another cell, so that the nodes should be asked now? */
bool forward_due(struct connection *connection, uint64_t now);
/* A connection that has only read the files of the pointer's cell; the caller's. NULL, with a
 * sentence: this machine has no home there, or a running client would become another user. */
struct connection *forward_open(const struct connection *connection,
                                const struct ring_location *pointer, struct store_error *why);
void forward_stop(struct connection *connection);

#endif
