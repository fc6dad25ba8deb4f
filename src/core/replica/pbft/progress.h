/* SPDX-License-Identifier: MIT
 *
 * progress.h: timeouts that allow for slow links. The invariants are in progress.c.
 */
#ifndef PACTFS_BYZANTINE_PROGRESS_H
#define PACTFS_BYZANTINE_PROGRESS_H

#include "core/env/transfer.h"
#include "core/membership/view.h"

struct byzantine;
struct message;

/* When a wait began. */
struct wait_start {
    uint64_t ns, busy_ns;
};

struct progress {
    uint64_t looked_ns;
    uint64_t decided_ns; /* when the last batch was carried out */
    uint64_t busy_ns;    /* the sum of the ticks in which the leader's data moved */
    struct member_link {
        struct net_flow flow;   /* at the last tick */
        struct transfer newest; /* the last large message to the member */
        uint64_t moved_ns;      /* when that was sent, or last came closer; 0: there was none */
        uint64_t received_ns;   /* when data last came from the member; 0: never */
        uint64_t helped_at;     /* the height of the last decided batch that it was sent */
    } links[GROUP_MAX];
};

void progress_tick(struct byzantine *b);
struct wait_start wait_begin(const struct byzantine *b);
/* Nanoseconds since then, without those that BW1 excuses. */
uint64_t waited_ns(const struct byzantine *b, struct wait_start start);

/* A message with `len` bytes of payload has just been sent to the member. */
void progress_sent(struct byzantine *b, uint32_t member, size_t len);
/* BW3: may a payload be sent that the member probably has already? */
bool may_repeat(const struct byzantine *b, uint32_t member, size_t len);
/* As say_all, to the members to which it may be repeated. */
void repeat_all(struct byzantine *b, const struct message *m, struct bytes payload);
/* Data from the member is arriving, and may be the answer to what it was asked at `asked_ns`. */
bool is_answering(const struct byzantine *b, uint32_t member, uint64_t asked_ns);

#endif
