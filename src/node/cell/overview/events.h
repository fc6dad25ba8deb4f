/* SPDX-License-Identifier: MIT
 *
 * events.h: what happened to the cell in the last hour, as this node saw it: which node fell silent
 * or came back, and which volume got another primary or was deleted. The newest EVENTS_MAX are
 * kept. Pure.
 */
#ifndef PACTFS_NODE_CELL_OVERVIEW_EVENTS_H
#define PACTFS_NODE_CELL_OVERVIEW_EVENTS_H

#include <jansson.h>
#include <stdint.h>

#include "core/cell/report/verdict.h"
#include "core/registry/records.h"

#define EVENTS_MAX    64u
#define EVENTS_AGE_MS (60u * 60 * 1000)

enum event_kind {
    EVENT_LOST,          /* node */
    EVENT_BACK,          /* node */
    EVENT_PRIMARY,       /* node is the primary of volume; was: another one, or "" */
    EVENT_REGISTRY_LOST, /* node, which is this one */
    EVENT_REGISTRY_BACK, /* likewise */
    EVENT_PARTITIONED,   /* this node has lost `others`, which are most nodes; "": on request */
    EVENT_RECONNECTED,   /* this node reaches most nodes again */
    EVENT_DELETED,       /* volume */
    EVENT_RESTORED,      /* volume */
    EVENT_KINDS
};

struct event {
    enum event_kind kind;
    uint64_t at_ms; /* since 1970 */
    char node[RECORD_NAME_MAX], was[RECORD_NAME_MAX], volume[RECORD_NAME_MAX];
    struct name_list others;
    bool withdrawn;
};

struct events {
    uint64_t
        count; /* that ever happened; the last EVENTS_MAX are in `all`, at number % EVENTS_MAX */
    struct event all[EVENTS_MAX];
};

void events_add(struct events *events, const struct event *event);
/* Takes back the last loss of `node`, if it was at `at_ms`: this node was the one to be lost. */
void events_withdraw(struct events *events, const char *node, uint64_t at_ms);
/* The newest first: [{"at_ms", "what", "node"?, "was"?, "volume"?, "others"?}, ...] */
json_t *events_json(const struct events *events, uint64_t now_ms);
/* Since when that list is complete, for a node that started at `started_ms`. */
uint64_t events_since_ms(const struct events *events, uint64_t started_ms, uint64_t now_ms);

/* These take the lists of any node. Has that node been partitioned? */
bool events_show_partition(const json_t *list);
/* Adds the partitions in `other` to `list`, in order: only their node knows them for certain. */
void events_add_partitions(json_t *list, const json_t *other);

#endif
