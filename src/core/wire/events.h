/* SPDX-License-Identifier: MIT
 *
 * events.h: the bodies of the change feed's messages (docs/internals/feed.md). All numbers are
 * little endian.
 *
 *   WATCH    a struct watch_question
 *   EVENTS   a struct feed_position, and then events until the body ends
 *   CLOSES   struct close_notice until the body ends
 *
 * Invariants
 *   EW1  A decoded path is empty, or has only valid names other than "." and "..". So it cannot
 *        lead out of the watched directory.
 */
#ifndef PACTFS_WIRE_EVENTS_H
#define PACTFS_WIRE_EVENTS_H

#include "core/base/bytes.h"
#include "core/base/stamp.h"
#include "core/base/text.h"

#define EVENT_PATH_MAX 4095u /* bytes */

enum event_kind {
    EVENT_CREATE = 1,
    EVENT_MODIFY, /* a file's contents */
    EVENT_ATTRIB, /* mode, owner, modification time or extended attributes */
    EVENT_CLOSE,  /* a writer has finished with a file, and all of its writes are committed */
    EVENT_RENAME, /* it replaces whatever had the new name */
    EVENT_REMOVE,
    EVENT_MOVE_IN,  /* a rename without its old name; a directory brings its contents */
    EVENT_MOVE_OUT, /* likewise, without its new name */
    EVENT_RESCAN,   /* events at and below the path may be missing */
    EVENT_KINDS
};

/* A place in the feed of one primary. */
struct feed_position {
    uint64_t epoch;   /* random; 0: none */
    uint64_t next;    /* the number of the next event */
    uint64_t time_ns; /* since 1970, by the primary's clock; no later event is older */
};

/* A name, as it was when the event happened. */
struct event_place {
    struct bytes path; /* from the watched directory; empty: that directory itself */
    uint64_t dir;      /* the inode that has the last name; 0 with an empty path */
};

struct event {
    enum event_kind kind;
    uint64_t number;   /* in the feed; the events of one change may share it */
    uint64_t time_ns;  /* of its commit; of a rescan, the earliest of what is missing */
    uint64_t ino;      /* 0: a rescan of everything */
    uint64_t unlinked; /* REMOVE, RENAME, MOVE_IN: the inode that has lost its last name; or 0 */
    bool is_dir;
    bool own; /* the watcher's own session has made the change */
    struct event_place at;
    struct event_place from; /* RENAME */
};

struct watch_question {
    uint64_t watcher; /* random; a new question replaces the last one with this number */
    struct feed_position position;
    bool keeps_alive; /* it wants no answer, and only keeps the feed running */
};

/* A client has closed a file that was open for writing. */
struct close_notice {
    uint64_t ino;      /* 0: notices of this session may have been lost */
    uint64_t after;    /* the last change that the client had answered: message_behind.sequence */
    struct stamp seen; /* no later than its last change that the primary had answered */
};

/* "create"; static. */
const char *event_kind_name(enum event_kind kind);

/* Each `add` appends to a body. Each `take` removes from its front, and is false if no valid item
 * is there; paths point into the body. */
void position_add(struct text *body, struct feed_position position);
bool position_take(struct bytes *body, struct feed_position *out);
void event_add(struct text *body, const struct event *event);
bool event_take(struct bytes *body, struct event *out);
void question_add(struct text *body, const struct watch_question *question);
bool question_take(struct bytes *body, struct watch_question *out);
void close_notice_add(struct text *body, const struct close_notice *notice);
bool close_notice_take(struct bytes *body, struct close_notice *out);

#endif
