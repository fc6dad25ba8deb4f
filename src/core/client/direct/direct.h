/* SPDX-License-Identifier: MIT
 *
 * direct.h: direct I/O: the client exchanges the data of large reads and writes with chunk servers,
 * and only references with the primary. The primary's part is core/chunk/direct.h.
 *
 * To the rest of the client a direct write is a request that is sent late, and a direct read one
 * whose reply arrives late. So slots, leases and write-back keep their order and their invariants.
 *
 * Invariants
 *   DI1  A reference is sent only when its bytes, and all before them in the chunk, are durable on
 *        every copy.
 *   DI2  No page of a chunk is written twice. After an append that failed or whose outcome is not
 *        known, the chunk takes no more.
 *   DI3  A read gives verified bytes; never zeros for a copy that is missing.
 *   DI4  No error of a chunk server reaches a program. The same request, with the same serial, then
 *        goes to the primary with all its bytes.
 *   DI5  While a recall or a new primary waits for the oldest change of write-back, that waits at
 *        most F for chunk servers: the primary ends a session that makes no progress for 2 F.
 *   DI6  No more is under way than has lately passed in F/2, and a timeout is F or four times the
 *        recent latency. So a full link causes no fallback, which would fill it further.
 *
 * remote->direct is NULL until a primary offers direct I/O; these calls then do nothing.
 */
#ifndef PACTFS_CLIENT_DIRECT_DIRECT_H
#define PACTFS_CLIENT_DIRECT_DIRECT_H

#include "core/wire/message.h"

struct remote;
struct slot;

/* How the data of a slot's request travels. This is apart from the slot's phase: an upload lasts
 * until its references are answered, and a download may outlast the session that gave them. */
struct slot_direct {
    enum {
        DIRECT_NONE, /* it may still begin */
        DIRECT_UPLOAD,
        DIRECT_DOWNLOAD,
        DIRECT_FALLBACK, /* DI4: all its bytes pass the primary */
    } state;
    union {
        struct direct_write *upload;
        struct direct_read *download;
    };
};

/* OPENED or RENEWED: the primary may offer it. */
void direct_offered(struct remote *remote, const struct message *message);
/* Has one? Then the volume has data = chunks, and trusts this client's kernel. */
bool direct_is_offered(const struct remote *remote);
/* Gives the chunks back, before the session is closed. */
void direct_close(struct remote *remote);
void direct_free(struct remote *remote);
void direct_tick(struct remote *remote);
void direct_lost(struct remote *remote, uint32_t node);
/* The volume is in another cell, which remote->net reaches. Calls that are under way fail. */
void direct_relocate(struct remote *remote);
/* False: the message is not about chunks. */
bool direct_deliver(struct remote *remote, uint32_t from, const struct message *message);

/* The slot's request could be sent now. True: not yet, for it waits for chunk servers. */
bool direct_holds(struct remote *remote, struct slot *slot);
/* Gives the request its body, and takes the referenced bytes out of a write. Uses slot->arena. */
void direct_encode(struct remote *remote, struct slot *slot, struct message *request);
/* True: the reply is a refusal or has references, and is taken care of. */
bool direct_takes_reply(struct remote *remote, struct slot *slot, uint32_t from,
                        const struct message *reply);
/* The slot's request ends. */
void direct_release(struct remote *remote, struct slot *slot);

/* How much write-back may hold with this change, if it would be direct; else 0. */
uint64_t direct_dirty_limit(const struct remote *remote, const struct fs_op *op);

#endif
