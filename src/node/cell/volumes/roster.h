/* SPDX-License-Identifier: MIT
 *
 * roster.h: the clients that use this node's replicas. It is kept by connection, so it also knows
 * the clients of servers without sessions. Only a client knows its mount point, its idle time and
 * the locks that are delegated to it. So the node sends it the call {"describe": true}, once at
 * first, and again for each list. The client replies with the request "client-description".
 *
 * Invariants
 *   RR1  A client's machine is the name in its certificate, whatever it says.
 *   RR2  A client describes only itself, and learns nothing of others.
 *   RR3  An entry has a bounded size, and at most ROSTER_DEPARTED outlive their connections.
 */
#ifndef PACTFS_NODE_CELL_ROSTER_H
#define PACTFS_NODE_CELL_ROSTER_H

#include <jansson.h>

#include "core/base/hash_table.h"
#include "core/registry/records.h"

#define ROSTER_DEPARTED 1024u

struct ask;
struct cell;
struct identity;
struct message;

struct roster_entry {
    uint32_t peer;    /* the key */
    uint32_t version; /* of the wire */
    uint8_t volume[16];
    uint64_t session; /* 0: unknown */
    char machine[RECORD_NAME_MAX];
    uint64_t heard_ns, asked_ns, described_ns; /* 0: never */
    json_t *client;                            /* a client_report, as it has sent it; or NULL */
    json_t *locks;                             /* lock_reports, likewise */
};

/* Zero to begin. */
struct roster {
    struct hash_table connected;   /* of roster_entry */
    struct roster_entry *departed; /* a ring of those that did not close their session; or NULL */
    uint64_t departures;
};

/* For each message that the gate has passed. `identity` may be NULL. */
void roster_note(struct cell *cell, uint32_t from, const struct identity *identity,
                 const struct message *message);
void roster_lost(struct cell *cell, uint32_t peer);

/* Asks the volume's clients to describe themselves. */
void roster_ask(struct cell *cell, const uint8_t volume[16]);
/* Has one that could do so not done it since that time? */
bool roster_awaits(const struct cell *cell, const uint8_t volume[16], uint64_t since_ns);
/* The last connection that had the session and has broken, or NULL. */
const struct roster_entry *roster_departed(const struct roster *roster, uint64_t session);

void request_client_description(struct ask *ask);

#endif
