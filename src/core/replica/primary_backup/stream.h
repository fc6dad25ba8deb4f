/* SPDX-License-Identifier: MIT
 *
 * stream.h: records to the other replicas, and what is known of each. The law is in stream.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_STREAM_H
#define PACTFS_REPLICA_PRIMARY_STREAM_H

#include "core/base/congestion.h"
#include "core/env/transfer.h"
#include "core/replica/primary_backup/window.h"
#include "core/wire/message.h"

#define UNACKED_BYTES (8u << 20) /* sent to one replica and not acknowledged, at most */
#define BATCH_BYTES   (1u << 20) /* read from the log at once for one that joins */

enum stream_mode {
    STREAM_NONE, /* it is not known what it has */
    STREAM_WINDOW,
    STREAM_LOG,      /* from the store's tail, until the window has what follows */
    STREAM_SNAPSHOT, /* it copies: repair/ */
};

struct sent_record {
    uint64_t at;
    uint32_t bytes;
};

struct stream {
    enum stream_mode mode;
    struct record *next;    /* WINDOW: to send; NULL: it has been sent everything */
    struct record *unacked; /* WINDOW: the first that it has not acknowledged; NULL: none */
    uint64_t unacked_bytes; /* LOG: of a hoard's records since it had all; else 0 */
    struct {
        struct sent_record *items;
        uint32_t head, count, room;
    } sent;                       /* WINDOW: a queue, for the records from `unacked` up to `next` */
    uint32_t reads_ahead;         /* LOG: batches since it had all */
    uint64_t ahead_since;         /* LOG: when the first of them was read */
    struct congestion congestion; /* S8 */
    uint64_t limited_at;          /* when it last held a record back */
    uint64_t rewound;             /* when it was last begun anew */
    struct stamp whole;           /* all up to this one are sent with their payload: window.c, W3 */
    struct store_tail *tail;
    struct store_tail_read read;
    bool reading, ended;    /* a read is under way; and is to be forgotten */
    struct stamp read_end;  /* LOG: the last record that was sent, or `reported` at first */
    struct stamp read_last; /* the last record that was read from the log; or ZERO */
    struct stamp reported;  /* its last record, as it said; the log here may lack it (S10) */
    struct transfer newest; /* of the last record that was sent */
    struct transfer oldest; /* of `unacked`, when it was first sent; `watched` is its stamp */
    struct stamp watched;
    uint64_t progressed; /* S5 */
    struct primary *primary;
    uint32_t node;
};

/* S6 */
struct link_watch {
    uint64_t looked, moved; /* when; bytes that had moved in both directions by then */
    uint64_t moved_when_heard;
    uint64_t alive; /* data has moved since then; 0: none has */
};

/* Another node of the volume, as this one sees it. */
struct peer {
    uint32_t node;
    uint32_t version;   /* of the wire, that it spoke last */
    bool member;        /* of the view, or of a proposed one: it has to have everything */
    bool joining;       /* it asked to join */
    bool resigned;      /* it said so */
    bool flushed;       /* to a candidate: it gave all it has */
    bool is_unfit;      /* to a candidate: it has no whole store, or a forked log */
    bool witness;       /* it has no data: core/replica/primary_backup/quorum/witness.c */
    uint64_t told;      /* when it was last told how far the log goes */
    uint32_t answer_us; /* so long others took to answer it, as primary */
    uint64_t answer_at; /* when that was heard; 0: never */
    uint64_t heard;     /* when, on the monotonic clock; 0: never */
    uint64_t lost;      /* when the connection broke; 0: it did not */
    uint64_t received;  /* detector.c: its last message while heartbeats were due; 0: none */
    bool disconnected;  /* likewise: no message since the connection broke */
    uint64_t lease;     /* when the last heartbeat was sent that it answered; see L3 */
    /* reader.c: its clock, as it said last, and when that was heard; until when, on the clock here,
     * its reader's lease may last; whether it is to leave the view. */
    uint64_t clock, clock_at, reads_until;
    bool leaves;
    struct stamp durable, last; /* S10: records of the log here, or ZERO */
    uint64_t life,
        life_at; /* durability.c; life_at: when the heartbeat was sent that it answered last */
    bool forgot, fenced;       /* as it said to a candidate */
    struct stamp stopped_with; /* shutdown.h, SD1; ZERO: it may run */
    uint64_t stopped_in;       /* the view in which it said so */
    bool keeps;                /* it has what it has written until that is answered: window.c, W3 */
    uint64_t pause_ns;         /* AC7 of offline/follower.h; 0: it does not rest */
    struct stamp beat_committed; /* likewise: as its last heartbeat had it */
    uint32_t contents;           /* enum wire_contents: S7 */
    struct message_space space;  /* as it said last; total 0: it did not */
    uint64_t had_room_at;        /* room.c, E7: when it last reported free space; 0: never */
    bool full;                   /* likewise: E4 */
    struct stamp joined_at;      /* what was committed when it asked to join */
    struct stamp no_log;         /* the log turned out not to reach back to this */
    bool outrun; /* export.h, EX3: it is not served from the log until it has begun to copy */
    struct stream *stream; /* never NULL */
    struct link_watch link;
    uint64_t repair_began, repaired_bytes, repaired_objects;
};

void stream_init(struct primary *p, struct peer *peer);
void stream_free(struct peer *peer);
/* As stream_free, but leaves the store alone, which the caller abandons too. */
void stream_abandon(struct peer *peer);
void stream_stop(struct peer *peer);
/* Sends what is behind `last`. False: the log does not reach back. */
bool stream_start(struct primary *p, struct peer *peer, struct stamp last);
void stream_pump(struct primary *p, struct peer *peer);
void stream_pump_all(struct primary *p);
/* S10. False also for a record that only reading the log would find. */
bool stream_is_in_log(const struct primary *p, const struct peer *peer, struct stamp stamp);
/* S10: the only way in which the position of a replica with data advances. */
void stream_match(struct primary *p, struct peer *peer, const struct message_position *position);
void stream_told(struct primary *p, struct peer *peer, const struct message *message);
/* S7: does the node get this record without its payload? Then the head in `m` is replaced by one
 * in the group's arena. */
bool stream_omits_contents(struct primary *p, uint32_t node, struct message *m,
                           uint32_t payload_len);
void stream_record_added(struct primary *p, struct record *record);
void stream_record_dropped(struct primary *p, const struct record *record);
void stream_commit(struct primary *p); /* what all have is committed */
bool stream_has_room(const struct primary *p);
/* S5: for how long, up to `now`, the peer has owed a record and made no progress. */
uint64_t stream_stalled(const struct peer *peer, uint64_t now);

/* S6. Every tick: notes with whom data moves. */
void peers_watch_links(struct primary *p);
/* S6: the last sign of life of a node (NULL: none is known) whose last message came at `heard`. */
uint64_t peer_alive_at(const struct primary *p, const struct peer *peer, uint64_t heard);

#endif
