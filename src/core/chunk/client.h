/* SPDX-License-Identifier: MIT
 *
 * client.h: one volume's calls to chunk servers, and what it knows of each disk. A call is one
 * attempt; its caller decides about another.
 */
#ifndef PACTFS_CHUNK_CLIENT_H
#define PACTFS_CHUNK_CLIENT_H

#include <bsd/sys/queue.h>

#include "core/chunk/packet.h"

/* By this bit a node tells the answers for its chunk server from those for its replicas. */
#define CHUNK_SERVER_SERIAL (UINT64_C(1) << 63)

enum disk_reach {
    DISK_AWAY, /* it does not answer, or has not been asked yet */
    DISK_UP,
    DISK_LOST, /* away for longer than `replace`, or removed */
};

/* One disk of a server. */
struct chunk_peer {
    uint32_t node, disk;
    uint32_t calls;            /* under way */
    bool answers;              /* its last call did not time out */
    uint64_t heard_ns;         /* when it last answered; 0: never */
    uint64_t total, available; /* as of the last answer that had them */
    uint32_t state;            /* enum chunk_disk_state */
    struct chunk_disk_condition condition;
    uint64_t incarnation;
    uint64_t avoid_ns; /* it has failed: it gets no copy, or no read of a client, before */
    uint32_t strikes;  /* for a client: such failures in a row */
    /* for the keeper */
    enum disk_reach reach;
    bool works;              /* its last probe was answered with the disk's size */
    bool probed;             /* a probe is under way */
    bool eligible;           /* it may get new copies; else those that it has move elsewhere */
    uint64_t domain;         /* its failure domain */
    uint64_t away_ns;        /* since when its probes fail; 0: they do not */
    uint64_t probe_ns;       /* when it is asked for its space again */
    uint32_t loans;          /* lent chunks with a copy there */
    uint32_t unwritten;      /* pages that these chunks can still take */
    uint64_t last_lent;      /* the chunk of its newest loan */
    uint64_t inventory_ns;   /* when its copies are listed again */
    uint64_t inventoried;    /* the incarnation whose copies were listed last */
    uint64_t unjudged;       /* the least id there that was newer than all commits; 0: none */
    uint32_t spared;         /* strays that stay until their chunks are whole */
    bool check_due, checked; /* the next pass of the audit looks for its copies; this one does */
    uint32_t pulls, gives, sheds; /* clones that write to it; read from it; move a copy away */
    uint64_t incoming;            /* bytes that those have yet to write */
    struct disk_count {
        uint64_t copies, bytes;
    } counted, counting;    /* at the end of the last census; now, as far as ledger.c has them */
    struct id_set *chunks;  /* that have a copy there; may be NULL */
    bool changed, reviewed; /* the next census looks at them; this one does */
};

/* The caller's memory, until `done` has run or the call is cancelled. */
struct chunk_call {
    uint32_t node;
    uint64_t timeout_ns; /* of the server's silence; four times that if it answers other calls */
    /* Runs once, never from inside chunk_call. TIMEOUT, or the server's answer; `answer` is valid
     * during the call, and NULL if none came. */
    void (*done)(struct chunk_call *call, enum err err, const struct chunk_packet *answer);
    uint32_t disk; /* of the request; set by chunk_call */
    /* private */
    TAILQ_ENTRY(chunk_call) link;
    uint64_t serial, sent_ns;
    bool active, failed, expired;
};

struct chunk_client {
    struct env *env;
    struct net *net;
    uint8_t volume[16];
    struct chunk_peer *peers; /* in the order of nodes and disks */
    uint32_t peer_count, peer_room;
    TAILQ_HEAD(, chunk_call) calls;
    uint64_t serial;
    uint64_t session; /* of a client that borrows chunks */
    bool of_server;   /* its serials have CHUNK_SERVER_SERIAL */
    /* Takes each request in place of the net (local.h); or NULL. */
    void (*serve)(struct chunk_client *client, uint64_t serial, const struct chunk_packet *request);
    struct arena in, out;
};

void chunk_client_init(struct chunk_client *client, struct env *env, struct net *net,
                       const uint8_t volume[16]);
/* Calls that are under way are forgotten. */
void chunk_client_free(struct chunk_client *client);

/* Made when it is not known. Valid until another is made. */
struct chunk_peer *chunk_peer(struct chunk_client *client, uint32_t node, uint32_t disk);

/* `call` has node, timeout_ns and done. */
void chunk_call(struct chunk_client *client, struct chunk_call *call,
                const struct chunk_packet *request);
/* `done` will not run. Does nothing to a call that is not under way. */
void chunk_call_cancel(struct chunk_client *client, struct chunk_call *call);

/* A MESSAGE_CHUNK_ANSWER or MESSAGE_CHUNK_LENT. */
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
