/* SPDX-License-Identifier: MIT
 *
 * amended.h: the newest charter that a replica knows. The invariants are in amended.c.
 */
#ifndef PACTFS_BYZANTINE_AMENDED_H
#define PACTFS_BYZANTINE_AMENDED_H

#include "core/replica/pbft/charter.h"
#include "core/wire/message.h"

struct byzantine;

struct amended {
    struct charter_record record;
    bool unsaved;     /* the store has an earlier one */
    uint64_t tell_ns; /* when the others are told next */
};

/* Sets b->charter. CONTRACT: the registry's charter is not this volume's. */
enum err amended_load(struct byzantine *b);
void amended_tick(struct byzantine *b);
void amended_hear(struct byzantine *b, uint32_t from, const struct message *m);

#endif
