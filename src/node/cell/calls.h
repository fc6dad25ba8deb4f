/* SPDX-License-Identifier: MIT
 *
 * calls.h: questions to other nodes (and to this one), each with an end.
 */
#ifndef PACTFS_NODE_CELL_CALLS_H
#define PACTFS_NODE_CELL_CALLS_H

#include <jansson.h>

#include "core/registry/records.h"
#include "core/wire/message.h"

struct cell;

struct call_options {
    json_t *json; /* the question; consumed */
    uint32_t timeout_ms;
    /* Once, later: OK and the answer (valid during the call; it may be a failure, "ok": false), or
     * TIMEOUT, UNREACHABLE, LIMIT, DECODE. */
    void (*done)(void *ctx, enum err err, json_t *answer);
    void *ctx;
};
void call_node(struct cell *cell, uint32_t to, const struct call_options *options);
/* A new "volume-state" request. */
json_t *volume_state_request(const uint8_t volume[16]);
/* How is the volume, as that node sees it? options->json is not looked at. */
void call_volume_state(struct cell *cell, uint32_t to, const uint8_t volume[16],
                       const struct call_options *options);

/* One request to several nodes. Zero it, add the nodes, and pass it to call_nodes. */
struct call_set {
    uint32_t count;
    uint32_t at_once; /* the most that are asked at one time; 0: all */
    struct gathered {
        uint32_t node, timeout_ms;
        enum err err;   /* out: as for call_options.done */
        json_t *answer; /* out: NULL unless err is OK */
    } of[CELL_NODES_MAX];
};
/* A node that is in the set already keeps its place, with the longer timeout. */
void call_set_add(struct call_set *set, uint32_t node, uint32_t timeout_ms);
/* Copies the set and consumes `request`. `done` runs once, when each node has answered or failed;
 * for an empty set before this returns. The answers are valid during that call. */
void call_nodes(struct cell *cell, const struct call_set *set, json_t *request,
                void (*done)(void *ctx, const struct call_set *answered), void *ctx);

/* An ANSWER has come. */
void calls_answered(struct cell *cell, uint32_t from, const struct message *message);
/* The connection to a node broke: whom it was asked is not waited for. */
void calls_lost(struct cell *cell, uint32_t peer);

#endif
