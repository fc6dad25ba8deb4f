/* SPDX-License-Identifier: MIT
 *
 * packet.h: what the two sides of a move say. A target replica sends reports, and a source node
 * answers each with an order. Any packet may be lost, repeated or late.
 */
#ifndef PACTFS_CORE_MIGRATION_PACKET_H
#define PACTFS_CORE_MIGRATION_PACKET_H

#include "core/base/timeline.h"
#include "core/chunk/cold/import.h"
#include "core/wire/message.h"

#define MIGRATION_PACKET_MAX (104u + ANCESTRY_BYTES)

enum migration_word {
    MIGRATION_REPORT = 1,
    MIGRATION_ORDER_WAIT,   /* this node cannot say; the message's view names one that may */
    MIGRATION_ORDER_COPY,   /* the sender serves, so every earlier attempt is over */
    MIGRATION_ORDER_FREEZE, /* vote when `stamp` is the last record, and durable */
    MIGRATION_ORDER_SERVE,  /* decided */
    MIGRATION_ORDER_OVER,   /* cancelled, or the source knows that the target serves */
};

/* What a target replica knows of the chunks that are still in the source. */
struct migration_import {
    enum import_stage {
        IMPORT_NONE,      /* no chunk is needed, or the move is not decided */
        IMPORT_UNCOUNTED, /* this is not the primary, or it is counting */
        IMPORT_COUNTED,
    } stage;
    uint64_t left_bytes, all_bytes; /* COUNTED */
    enum import_obstacle obstacle;  /* likewise */
};

struct migration_packet {
    enum migration_word word;
    uint64_t ticket;      /* of the move */
    uint64_t serial;      /* of the report; an order echoes it */
    uint64_t attempt;     /* FREEZE: a random number. In a report: the one voted for, or 0 */
    struct stamp stamp;   /* FREEZE, SERVE: the last record. In a report: what is durable */
    uint64_t view, lapse; /* SERVE: of the away view */
    bool taken_back;      /* OVER: the source has gone on without the target, and serves */
    /* reports */
    uint32_t node;       /* the sender's number in its cell */
    uint64_t received;   /* bytes of data, since the sender started */
    uint64_t live_bytes; /* of its store; also in COPY to a standby */
    bool copied;         /* its store has been whole */
    bool full;           /* its disk is */
    bool serving;        /* its cell has a view, and needs no chunk of the source (MG6) */
    struct migration_import import;
    /* standby.h */
    bool standby;
    bool promotes; /* a planned promotion is requested: by the sender, or of the source */
    bool forced;   /* by force; `serving` has the promotion's `stamp` and `view` in any case */
    int64_t as_of; /* COPY: when `stamp` was the last commit. In a report: of its recovery point */
    /* The source's newest timeline, as the sender knows it. 0: none; release 0.5 never has one. */
    uint64_t timeline;
    struct bytes ancestry; /* COPY, if the report had another timeline; borrowed from the message */
};

struct bytes migration_packet_encode(const struct migration_packet *packet,
                                     uint8_t out[MIGRATION_PACKET_MAX]);
/* DECODE: *out is not to be used. */
enum err migration_packet_decode(struct bytes bytes, struct migration_packet *out);
/* `message` has the volume, and perhaps a view. */
void migration_packet_send(struct net *net, uint32_t to, struct message *message,
                           const struct migration_packet *packet);
/* Is this a kind that a target replica sends to the source? */
bool migration_target_sends(const struct message *message);

#endif
