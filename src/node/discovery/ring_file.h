/* SPDX-License-Identifier: MIT
 *
 * ring_file.h: HOME/ring, through which a machine enters the ring when its own cell is not where it
 * was: the clients' token, and the records of some other cells (ring_members_put).
 *
 * A node copies it from the registry. A client sends the checksum of its file with requests, as
 * "ring_known", and the answer has "ring_file" if the cell's differs. Guests get none.
 */
#ifndef PACTFS_NODE_DISCOVERY_RING_FILE_H
#define PACTFS_NODE_DISCOVERY_RING_FILE_H

#include "core/ring/ring.h"
#include "node/discovery/ring_peer.h"

#define RING_MEMBERS_MAX (1u + RING_CONTACTS * (2u + RING_RECORD_MAX)) /* bytes */
#define RING_FILE_MAX    (RING_TOKEN + RING_MEMBERS_MAX)

/* Empty: there is none, or it cannot be read. */
struct bytes ring_file_read(const char *home, uint8_t out[RING_FILE_MAX]);
/* Empty contents remove the file. A home that is read-only keeps what it has. */
void ring_file_write(const char *home, struct bytes contents);

/* A client's side. */
void ring_file_ask(const char *home, json_t *request);
void ring_file_take(const char *home, const json_t *answer);
/* A node's side. */
void ring_file_offer(struct bytes contents, const json_t *request, json_t *answer);

#endif
