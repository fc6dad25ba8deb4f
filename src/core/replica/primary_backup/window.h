/* SPDX-License-Identifier: MIT
 *
 * window.h: the last records, in memory, as they are sent. The law is in window.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_WINDOW_H
#define PACTFS_REPLICA_PRIMARY_WINDOW_H

#include "core/replica/primary_backup/oplog.h"
#include "core/store/replicate.h"

#define WINDOW_BYTES  (32u << 20)  /* of the last records, in memory */
#define WINDOW_SHARES (128u << 10) /* a payload of this size is shared with the log, not copied */

struct primary;

struct record {
    struct record *next;
    struct stamp before, stamp;
    uint64_t at; /* when it was committed here, on the monotonic clock */
    uint32_t head_len, payload_len;
    uint32_t writer; /* the hoard whose request has made it; 0: none has */
    /* Whose request has exactly this payload: W3; node 0: nobody's */
    struct {
        uint32_t node, slot;
        uint64_t session, serial;
    } author;
    bool durable; /* somebody waits until it is on the disks */
    bool later;   /* nobody waits for it at all: durability.c, M6 */
    const uint8_t *payload;
    struct shared *owner; /* of the payload; NULL: it lies behind the head */
    uint8_t head[];
};

struct window {
    struct record *first, *last;
    uint64_t bytes;
    struct record **ring; /* the same records, for binary search: `count` from `head` on */
    uint32_t head, count, capacity;
};

void window_add(struct primary *p, const struct store_record *record);
/* W4 */
void window_tick(struct primary *p);
void window_clear(struct primary *p);
void window_free(struct window *window); /* at the end: no stream is told */
/* The record after `pos`: true, and NULL when there is none yet. False: the window does not reach
 * back to it, or it is not in this log. Takes logarithmic time. */
bool window_find(const struct primary *p, struct log_pos pos, struct record **out);
/* For oplog.c and the simulator: the record after that timestamp / with it; or NULL. */
struct record *window_after(const struct window *window, struct stamp stamp);
struct record *window_record(const struct window *window, struct stamp stamp);
void window_check(const struct window *window);
/* Returns the bytes for which the receiver's flow control is charged. */
uint32_t record_send(struct primary *p, uint32_t to, const struct record *record, uint64_t view);

#endif
