/* SPDX-License-Identifier: MIT
 *
 * stream.h: how a primary sends its log to one follower. The invariants are in stream.c.
 *
 *     probe --it reports a position--> log --the window has what follows--> window
 *       |                  `----------------------------------------------> window
 *       `--the log does not reach back, or has diverged--> snapshot
 *
 * Each mode returns to probe when the follower's position becomes unknown.
 */
#ifndef PACTFS_REPLICA_PRIMARY_STREAM_H
#define PACTFS_REPLICA_PRIMARY_STREAM_H

#include "core/base/congestion.h"
#include "core/env/transfer.h"
#include "core/replica/primary_backup/oplog.h"
#include "core/replica/primary_backup/window.h"
#include "core/wire/message.h"

#define UNACKED_BYTES (8u << 20) /* sent to one replica and not acknowledged, at most */
#define BATCH_BYTES   (1u << 20) /* read from the log at once for one that joins */

struct peer;

enum stream_mode {
    STREAM_PROBE,    /* its position is not known. Always so if this replica is not the primary */
    STREAM_WINDOW,   /* from memory, pipelined */
    STREAM_LOG,      /* from the disk, a batch at a time */
    STREAM_SNAPSHOT, /* a state transfer: repair/ */
};

struct sent_record {
    uint64_t at;
    uint32_t bytes;
};

/* It belongs to the peer and not to the term, because a read of the log cannot be cancelled. */
struct stream {
    enum stream_mode mode; /* only stream_enter changes it */
    union {
        struct {
            struct record *next;    /* to send; NULL: it has been sent everything */
            struct record *unacked; /* the first that it has not acknowledged; or NULL */
        } window;
        struct {
            struct log_pos end;   /* the last record that was sent, or `reported` at first */
            uint32_t reads_ahead; /* batches since it had all */
            uint64_t ahead_since; /* when the first of them was read */
        } log;
    } in;
    uint64_t unacked_bytes; /* in LOG only of a hoard's records, since it had all */
    struct {
        struct sent_record *items;
        uint32_t head, count, room;
    } sent;                       /* a queue, for the records from `unacked` up to `next` */
    struct congestion congestion; /* S8 */
    uint64_t limited_at;          /* when that last held a record back */
    uint64_t rewound;             /* when the stream was last begun anew */
    struct log_pos whole;         /* records up to here are sent with their payload: window.c, W3 */
    struct log_pos reported;      /* the follower's last record, as it said; maybe only a claim */
    struct log_pos read_last;     /* the last record that was read from the log; or LOG_START */
    struct log_pos no_log;        /* the log turned out not to reach back to this claim */
    struct store_tail *tail;
    struct store_tail_read read;
    enum { READ_NONE, READ_WANTED, READ_ABANDONED } reading;
    struct transfer newest; /* of the last record that was sent */
    struct transfer oldest; /* of `watched`, when it was first sent */
    struct log_pos watched; /* the first record that was not acknowledged */
    uint64_t progressed;    /* S5 */
    struct primary *primary;
    uint32_t node;
};

void stream_init(struct primary *p, struct peer *peer);
void stream_free(struct peer *peer);
/* As stream_free, but leaves the store alone, which the caller abandons too. */
void stream_abandon(struct peer *peer);

/* The transition function. */
void stream_enter(struct stream *stream, enum stream_mode mode);
/* Enters STREAM_PROBE, and forgets what was read. */
void stream_stop(struct peer *peer);
/* Sends what follows `last`. False: that is not in the log, or the log does not reach back. */
bool stream_start(struct primary *p, struct peer *peer, struct log_pos last);
void stream_pump(struct primary *p, struct peer *peer);
void stream_pump_all(struct primary *p); /* in any role */
/* The follower has reported its position in HEARD, ACK or JOIN. */
void stream_told(struct primary *p, struct peer *peer, const struct message *message);

/* In STREAM_WINDOW, the first record that was not sent / not acknowledged. Otherwise NULL. */
struct record *stream_unsent(const struct stream *stream);
struct record *stream_unacked(const struct stream *stream);
/* S7: does the node get this record without its payload? Then the head in `m` is replaced by one
 * in the group's arena. */
bool stream_omits_contents(struct primary *p, uint32_t node, struct message *m,
                           uint32_t payload_len);
void stream_record_added(struct primary *p, struct record *record);
void stream_record_dropped(struct primary *p, const struct record *record);
bool stream_has_room(const struct primary *p);
/* S5: for how long, up to `now`, the peer has owed a record and made no progress. */
uint64_t stream_stalled(const struct peer *peer, uint64_t now);

#endif
