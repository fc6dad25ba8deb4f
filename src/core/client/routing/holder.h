/* SPDX-License-Identifier: MIT
 *
 * holder.h: a client's side of write leases (replica/pbft/write_lease.h). It is the part of the
 * jury that plays a primary to the write-back cache (cache/write_back.c): it turns quorums of
 * promises into a lease, and acknowledged changes into bundles.
 *
 *     IDLE -> OPEN -> ENDING -> IDLE, with a new term
 *
 * Invariants
 *   HD1  A term opens in a burst of changes, unless the client's key is revoked. It ends
 *        when the changes pause, or a quorum does not promise.
 *   HD2  One bundle is under way at a time, and begins with the first change that is not made.
 *   HD3  Any other request goes to the replicas behind the changes that were acknowledged before
 *        it. A change that may depend on a failed one fails too.
 *   HD4  The lease is returned when the cache has stopped using it, and all that it has
 *        acknowledged is made or has failed. It stops before it hears of a failure.
 *   HD5  The journal has the term before a letter takes it, and its numbers before a promise. A new
 *        process ends the term of the last, whatever its own key is.
 */
#ifndef PACTFS_CLIENT_ROUTING_HOLDER_H
#define PACTFS_CLIENT_ROUTING_HOLDER_H

#include "core/env/env.h"
#include "core/replica/pbft/write_lease.h"

#define HOLDER_SLOTS 60u /* of the session */

struct holder;

/* A request of the session, with the memory that it points into. */
struct taken_request {
    struct message message;
    struct bytes bytes; /* as encoded; malloc'ed */
    struct arena arena;
};

/* HD5. Part of the jury's note. */
struct holder_note {
    uint64_t term; /* 0: none has been taken */
    uint64_t numbers;
};

/* None is called from inside holder_takes. */
struct holder_ops {
    void (*tell)(void *ctx, struct message *message);       /* the session */
    void (*pass)(void *ctx, struct taken_request *request); /* to the replicas; takes the memory */
    /* Sends a letter of the holder's, whose memory lasts until holder_answered. False: not now. */
    bool (*ask)(void *ctx, const struct fs_op *op, struct bytes body);
    void (*removed)(void *ctx, uint64_t ino); /* it has lost its last name */
    void (*record)(void *ctx);                /* holder_note has changed */
};

struct holder_options {
    struct env *env;
    const struct holder_ops *ops;
    void *ctx;
    uint64_t failover_ns;
};

struct holder *holder_new(const struct holder_options *options); /* never NULL */
void holder_free(struct holder *h);
struct holder_note holder_note(const struct holder *h);
void holder_resume(struct holder *h, struct holder_note note);
uint64_t holder_term(const struct holder *h); /* for each letter */

/* Every message of the session, first. `possible`: HD1. */
void holder_hears(struct holder *h, const struct message *message, bool possible);
/* True: the request is an acknowledged change, or has to wait; the holder has its memory. */
bool holder_takes(struct holder *h, struct taken_request *request);
bool holder_has(const struct holder *h, uint32_t slot); /* a request that it has taken */
/* A request is about to become a letter. Returns its verb. */
enum lease_verb holder_verb(struct holder *h, const struct fs_op *op);
/* The reply to a request, before the session gets it. */
void holder_replied(struct holder *h, struct message *reply);
/* The reply to its own letter. `promised_ns`: when that began, if a quorum has promised; else 0.
 * ACCES and IO: the client's key is revoked, or the letter is void. */
void holder_answered(struct holder *h, enum lease_verb verb, const struct message *reply,
                     uint64_t promised_ns);
/* A change was given up and may happen yet; or the replicas or the client's key have changed. */
void holder_end_term(struct holder *h);

#endif
