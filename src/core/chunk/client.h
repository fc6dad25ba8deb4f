/* SPDX-License-Identifier: MIT
 *
 * client.h: one volume's calls to chunk servers, and what it knows of each server. A call is one
 * attempt; its caller decides about another.
 */
#ifndef PACTFS_CHUNK_CLIENT_H
#define PACTFS_CHUNK_CLIENT_H

#include <bsd/sys/queue.h>

#include "core/chunk/packet.h"

struct chunk_peer {
    uint32_t node;
    uint32_t calls;            /* under way */
    bool answers;              /* its last call did not time out */
    uint64_t heard_ns;         /* when it last answered; 0: never */
    uint64_t total, available; /* as of that answer */
    /* for the keeper */
    bool eligible;         /* it may get new chunks */
    uint64_t probe_ns;     /* when it is asked for its space again */
    uint64_t avoid_ns;     /* an append has failed: it gets no chunk before */
    uint64_t inventory_ns; /* when its copies are listed again */
};

/* The caller's memory, until `done` has run or the call is cancelled. */
struct chunk_call {
    uint32_t node;
    uint64_t timeout_ns; /* of the server's silence; four times that if it answers other calls */
    /* Runs once, never from inside chunk_call. TIMEOUT, or the server's answer; `answer` is valid
     * during the call, and only with OK. */
    void (*done)(struct chunk_call *call, enum err err, const struct chunk_packet *answer);
    /* private */
    TAILQ_ENTRY(chunk_call) link;
    uint64_t serial, sent_ns;
    bool active, failed, expired;
};

struct chunk_client {
    struct env *env;
    struct net *net;
    uint8_t volume[16];
    struct chunk_peer *peers;
    uint32_t peer_count, peer_room;
    TAILQ_HEAD(, chunk_call) calls;
    uint64_t serial;
    struct arena in, out;
};

void chunk_client_init(struct chunk_client *client, struct env *env, struct net *net,
                       const uint8_t volume[16]);
/* Calls that are under way are forgotten. */
void chunk_client_free(struct chunk_client *client);

/* Made when it is not known. Valid until another is made. */
struct chunk_peer *chunk_peer(struct chunk_client *client, uint32_t node);

/* `call` has node, timeout_ns and done. */
void chunk_call(struct chunk_client *client, struct chunk_call *call,
                const struct chunk_packet *request);
/* `done` will not run. Does nothing to a call that is not under way. */
void chunk_call_cancel(struct chunk_client *client, struct chunk_call *call);

/* A MESSAGE_CHUNK_ANSWER. */
void chunk_client_answered(struct chunk_client *client, uint32_t from,
                           const struct message *message);
/* The connection broke: its calls time out at the next tick. */
void chunk_client_lost(struct chunk_client *client, uint32_t node);
void chunk_client_tick(struct chunk_client *client);

static inline uint64_t chunk_client_now(const struct chunk_client *client)
{
    return client->env->ops->mono_ns(client->env);
}

#endif
