/* SPDX-License-Identifier: MIT
 *
 * frame.h: the byte streams between a member of a process group and its node.
 *
 * A frame is a length (4 bytes, little endian) and as many bytes. From the program, each frame is
 * one message, and the end of the stream leaves the group. To the program, each frame is an event:
 * JOINED first, then views and messages, and END last. A refused join has only END.
 */
#ifndef PACTFS_GROUPS_FRAME_H
#define PACTFS_GROUPS_FRAME_H

#include "core/multicast/cast.h"
#include "core/multicast/groups/byte_queue.h"

#define GROUP_MESSAGE_MAX     1000000u /* bytes */
#define GROUP_FRAME_HEAD      4u
#define GROUP_EVENT_MAX       (GROUP_MESSAGE_MAX + 16u) /* bytes of an event's frame */
#define GROUP_MEMBER_NAME_MAX 72u                       /* with the NUL */

enum group_event_kind { GROUP_JOINED = 1, GROUP_VIEW, GROUP_MESSAGE, GROUP_END };

enum group_end {
    GROUP_LEFT,         /* as asked for: all members have the program's messages */
    GROUP_MISMATCH,     /* the group has another order, or a newer format */
    GROUP_FULL,         /* it has GROUP_MAX members */
    GROUP_SILENT,       /* no member answered the request to join */
    GROUP_TIMEOUT,      /* a join or a leave did not finish */
    GROUP_NO_HISTORY,   /* no member could supply the earlier messages */
    GROUP_TOO_SLOW,     /* the program's backlog exceeded its buffer */
    GROUP_EXCLUDED,     /* the others installed a view without this member */
    GROUP_DISCONNECTED, /* the node has stopped */
    GROUP_MALFORMED,    /* the stream was not made of frames */
    GROUP_ENDS
};

struct group_view {
    uint64_t number;
    uint32_t count;
    struct {
        uint64_t id; /* unique in the cell; each join gets a new one */
        char name[GROUP_MEMBER_NAME_MAX];
    } members[GROUP_MAX];
};

struct group_joined {
    enum cast_order order;
    bool restarted;      /* the earlier members have all failed, and their history is lost */
    uint64_t self;       /* this member's id */
    uint64_t first_view; /* earlier views, and their messages, are history */
};

struct group_event {
    enum group_event_kind kind;
    struct group_joined joined; /* JOINED */
    uint32_t sender;            /* MESSAGE: a position in the current view */
    uint64_t number;            /* MESSAGE: among its sender's, from 1. VIEW: of the view */
    enum group_end end;         /* END */
    struct bytes bytes;         /* MESSAGE: its contents. END: a sentence */
};

/* "fifo", "causal", "sequencer", "agreed"; CAST_ORDERS for another word. */
const char *group_order_name(enum cast_order order);
enum cast_order group_order_parse(const char *word);

enum group_frame { GROUP_FRAME_WHOLE, GROUP_FRAME_PARTIAL, GROUP_FRAME_TOO_LONG };
/* If `stream` begins with a whole frame of at most `most` bytes, moves its contents to *out. */
enum group_frame group_frame_next(struct bytes *stream, size_t most, struct bytes *out);
void group_frame_put(struct byte_queue *queue, struct bytes contents);

/* `view` is used for a VIEW only. */
void group_event_put(struct byte_queue *queue, const struct group_event *event,
                     const struct group_view *view);
/* Decodes the contents of a frame. *view is the stream's current view, zero at first: a VIEW
 * replaces it, and a MESSAGE must come from one of its members. */
bool group_event_decode(struct bytes contents, struct group_event *event, struct group_view *view);

#endif
