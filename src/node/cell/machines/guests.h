/* SPDX-License-Identifier: MIT
 *
 * guests.h: machines that come with a code which may be published. The law is in guests.c.
 */
#ifndef PACTFS_NODE_CELL_GUESTS_H
#define PACTFS_NODE_CELL_GUESTS_H

#include "core/cell/edit.h"
#include "io/tls/identity.h"
#include "node/cell/ask.h"

/* The serial of a code, from the hash of its secret (as invite/HASH has it). */
uint64_t guest_code(const char hash[65]);
/* Adds issued/SERIAL to an edit: of a code, or of one guest that is shut out; until so many seconds
 * since 1970. */
void guest_note(struct edit *edit, uint64_t serial, const char *name, int64_t until, bool code);

/* What the code that a guest has is good for. */
struct guest_right {
    uint64_t code;
    int64_t until; /* seconds since 1970 */
};
/* What the certificate for this request is to say. False: there is none for it, and the question
 * was failed. */
bool guest_identity(struct ask *ask, const char *request, const char *name,
                    const struct guest_right *right, struct identity *out);
/* `renew`, of a guest. */
void guest_renew(struct ask *ask, const struct identity *identity, const char *request);

#endif
