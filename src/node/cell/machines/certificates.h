/* SPDX-License-Identifier: MIT
 *
 * certificates.h: which certificates the cell has given, and which of them it refuses.
 *
 *     issued/SERIAL    {"name", "role", "node", "uid", "not_after"}, kept until it has expired;
 *                      node: on whose machine it is, also a client's. Of guests there are only
 *                      their codes ("code": true), and those that were shut out: guests.c
 *     revoked/SERIAL   refused for ever (revoked.h)
 *     given/HASH       what the invitation with this hash was used up for: {"digest", "answer"}
 *     user/UID         {"gid", "groups"}: what a client that is bound to this user may act as
 */
#ifndef PACTFS_NODE_CELL_CERTIFICATES_H
#define PACTFS_NODE_CELL_CERTIFICATES_H

#include "core/cell/enrolment.h"
#include "node/cell/cell_private.h"

#define CERTIFICATES_OF_NODE 14u /* with the node itself, less than EDIT_KEYS */

struct certificate_list {
    uint32_t count;
    uint64_t serials[CERTIFICATES_OF_NODE];
    bool more; /* there are */
    const struct cell *cell;
    struct registry_read read;
    uint32_t node;
    void (*done)(void *ctx, enum err err);
    void *ctx;
};
/* Those that are good still. done(ctx, err) once, later. */
void certificates_of_node(struct cell *cell, struct certificate_list *list, uint32_t node,
                          void (*done)(void *ctx, enum err err), void *ctx);

/* The node that the value of an issued/SERIAL names; 0: none. */
uint32_t certificate_machine(struct bytes value);
/* Adds issued/SERIAL to an edit, for the machine of node `node` (0: it is none). */
void certificate_issue(struct edit *edit, const struct identity *identity, uint32_t node);
/* A serial that nobody has: 63 random bits. */
uint64_t certificate_serial(void);

/* What is in a file of this home's tls/, malloc'd; "" when it is not there. */
char *certificate_text(const struct cell *cell, const char *name);
/* SHA-256, as hexadecimal digits. */
void certificate_digest(const void *data, size_t len, char out[65]);

/* Takes away what has expired, now and then. */
void certificates_tidy(struct cell *cell);

/* Does this home hold the authority's key? */
bool certificate_authority(const struct cell *cell);
/* authority_key.c: asks for the key when this node shall hold it and does not. `turn`: whom. */
void authority_key_tick(struct cell *cell, uint64_t turn);
/* The answer to that: {"key"}, for a node that shall hold it. */
struct ask;
void authority_key_answer(struct ask *ask);

#endif
