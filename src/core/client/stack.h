/* SPDX-License-Identifier: MIT
 *
 * stack.h: builds and closes a client from the options of its contract (options.h). Mounts,
 * libpactfs, commands and the simulator all use it.
 *
 *     [editions] -> [whole-file cache] -> [offline client, with its hoard]
 *                -> session and cache -> [PBFT client] -> network
 *
 * Invariants
 *   ST1  The hoard gets each message before the session, so no answer is ahead of it.
 *   ST2  A hoard and the file layers are attached and detached while the session is open.
 *   ST3  Editions rely on the session's leases: only the whole-file cache lies between the two.
 */
#ifndef PACTFS_CLIENT_STACK_H
#define PACTFS_CLIENT_STACK_H

#include "core/client/offline/apart.h"
#include "core/client/options.h"
#include "core/env/memory.h"

struct stack_options {
    struct volume_options volume; /* with all that the caller adds to `client` */
    /* With volume.jury: the client's key, which outlives it; a key of the charter, which signs its
     * pass; the replicas. A journal's session is resumed only with the same key. */
    struct signer *signer, *owner;
    const struct charter *charter;
    struct memory_budget *memory; /* for the cache; outlives it. May be NULL */
    /* Sees each message that the session gets, with volume.client.ctx. May be NULL. */
    void (*heard)(void *ctx, uint32_t from, const struct message *message);
};

struct hoard_options {
    struct net *net;     /* another than at first, if the volume has moved to another cell */
    struct store *store; /* the caller's, until the hoard is detached */
    const struct follower_part *part; /* NULL: the whole volume */
    const struct contract *contract;
    const char *name; /* of the machine */
    /* As in apart_options and follower_options, with volume.client.ctx. */
    void (*turned)(void *ctx, enum apart_state state);
    void (*failed)(void *ctx, enum err err);
    void (*say)(void *ctx, const char *line);
};

/* The layers that work on whole files. */
struct file_layers {
    /* NULL: the session, with editions if the contract is close-to-open. Otherwise the caller's own
     * view of the volume, such as a past state, which gets no editions. */
    struct executor *base;
    const char *machine;         /* its name; copied */
    struct edition_store *store; /* as in editions_options */
    /* Builds the whole-file cache, which needs a file system and so is not in the core. Gets
     * volume.client.ctx, whose owner frees the cache. NULL: there is none. */
    struct executor *(*open_cache)(void *ctx, struct executor *inner,
                                   struct edition_observer *observer);
};

/* All zero while it is closed. It must not move while it is open. */
struct client_stack {
    struct remote *remote;
    struct editions *editions;   /* or NULL */
    struct jury *jury;           /* or NULL */
    struct apart_agent *offline; /* these two with a hoard, else NULL */
    struct follower *follower;
    bool hoard_stopped;
    struct stack_options options;
    struct hoard_options hoard;
};

/* remote_begin then asks for the session. */
void stack_open(struct client_stack *stack, const struct stack_options *options);
/* As remote_free; nothing if it is closed. */
void stack_close(struct client_stack *stack);
/* As if the process had died. */
void stack_abandon(struct client_stack *stack);
/* With volume.jury: a verified successor of the charter, and a key of it; NULL: there is none. */
void stack_amend(struct client_stack *stack, const struct charter *charter, struct signer *key);
/* A message about this volume. */
void stack_deliver(struct client_stack *stack, uint32_t from, const struct message *message);
/* The connection to the node has broken. */
void stack_lost(struct client_stack *stack, uint32_t node);

/* Returns the executor for file operations. Call it once. */
struct executor *stack_attach_files(struct client_stack *stack, const struct file_layers *layers);
/* No edition is open and no request is under way. Nothing if none were attached. */
void stack_detach_files(struct client_stack *stack);

/* From now on requests go to `offline`: see offline/hoard_read.h. */
void stack_attach_hoard(struct client_stack *stack, const struct hoard_options *options);
/* About ten times a second, while it has a hoard. */
void stack_tick(struct client_stack *stack);
/* No request is with `offline`. True: the hoard is idle, and may be detached; else ask again. */
bool stack_stop_hoard(struct client_stack *stack);
void stack_detach_hoard(struct client_stack *stack);

#endif
