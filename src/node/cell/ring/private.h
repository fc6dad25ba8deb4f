/* SPDX-License-Identifier: MIT
 *
 * private.h: what the node's files for the ring share.
 */
#ifndef PACTFS_NODE_CELL_RING_PRIVATE_H
#define PACTFS_NODE_CELL_RING_PRIVATE_H

#include "node/cell/cell_private.h"
#include "node/cell/ring/ring.h"
#include "node/discovery/ring_file.h"

#define RING_SECRET_KEY   "ring/secret"
#define RING_RECORD_KEY   "ring/record"
#define RING_CONTACTS_KEY "ring/contacts"

struct cell_ring {
    struct cell *cell;
    struct env_timer timer;
    struct signer *signer; /* for hashes and verification; its own key is not used */
    struct ring *member;   /* NULL unless this node leads a cell that is in a ring */
    uint64_t generation;   /* of `member`: replies to an earlier one are dropped */
    uint8_t secret[RING_TOKEN];
    struct ring_record record;                   /* ring/record, or empty */
    uint64_t record_revision, contacts_revision; /* that have been read */
    bool unsaved;     /* its keys have changed since HOME/ring was written */
    uint64_t edit_ns; /* no change of the registry begins before */
    bool editing;
    struct store_error trouble; /* why the leader cannot sign a record, or "" */
};

/* The ring's secret; NULL: the cell is in no ring. */
const uint8_t *cell_ring_secret(const struct cell *cell);
/* A hash of the secret, a purpose and `more`. The cell must be in a ring. */
void cell_ring_derive(const struct cell *cell, const char *purpose, struct bytes more,
                      uint8_t out[RING_TOKEN]);
void cell_ring_client_token(const struct cell *cell, uint8_t out[RING_TOKEN]);
/* The cell's record; it may be empty. */
const struct ring_record *cell_ring_record(struct cell *cell);
uint32_t cell_ring_contacts(const struct cell *cell, struct ring_record out[RING_CONTACTS]);
/* Does at once what is due. */
void cell_ring_wake(struct cell *cell);
/* False: the registry's keys are not known, and the request has been failed. */
bool cell_ring_known(struct ask *ask);

#endif
