/* SPDX-License-Identifier: MIT
 *
 * update.h: a change as replicas tell it to each other.
 */
#ifndef PACTFS_REPLICA_LAZY_UPDATE_H
#define PACTFS_REPLICA_LAZY_UPDATE_H

#include "core/base/past.h"

struct update {
    struct stamp id;  /* its time and its author: see core/base/past.h */
    struct past past; /* what the author had, its own changes included */
    struct update_call {
        uint64_t session, serial; /* of the client's request; session 0: none */
        uint32_t slot;
    } call;
    struct bytes reply;  /* what the client was answered: wire_keep_reply */
    struct bytes change; /* as change_encode gives it; of a decision: or nothing */
};

/* Who has asked, as apart.client; 0: nobody. */
static inline uint32_t update_client(const struct update_call *call)
{
    return call->session ? (uint32_t)checksum64(&call->session, sizeof call->session, 0) | 1 : 0;
}

/* It is a decision that only says which order holds: LZ7 of journal.h. */
bool update_only_orders(const struct update *update);

/* Bytes in the arena. */
struct bytes update_pack(const struct update *update, struct arena *arena);
/* DECODE: it is none. It points into the bytes, and the arena. */
enum err update_unpack(struct bytes bytes, struct arena *arena, struct update *out);

/* By its first bytes alone. DECODE: it is none. */
#define UPDATE_ID_BYTES 13u
enum err update_id(struct bytes bytes, struct stamp *out);

/* Several of them, as encoded; causes come first. */
#define UPDATES_MOST 4096u
struct updates {
    uint32_t count;
    struct bytes *list;
};
struct bytes updates_pack(const struct updates *updates, struct arena *arena);
enum err updates_unpack(struct bytes bytes, struct arena *arena, struct updates *out);

#endif
