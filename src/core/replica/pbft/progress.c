/* SPDX-License-Identifier: MIT
 *
 * progress.c: a leader behind a slow link is not faulty, and a batch that is sent twice takes the
 * link from the next one. Only liveness depends on this file, never safety.
 *
 * Invariants
 *   BW1  A tick does not count towards a timeout if data came from the leader in it, or, at the
 *        leader, data reached another replica. A dead leader therefore times out as usual.
 *   BW2  No wait is extended by more than LARGE_GRACE timeouts, because a faulty replica may send
 *        data only to be waited for.
 *   BW3  A large payload is repeated to a member only when nothing large has travelled to it for a
 *        while. Small ones are repeated freely.
 */
#include "core/replica/pbft/private.h"

#define MOVED_LEAST 4096u /* bytes in a tick; votes alone are fewer */

static uint64_t grace_ns(const struct byzantine *b)
{
    return LARGE_GRACE * b->timing.suspect; /* BW2 */
}

void progress_tick(struct byzantine *b)
{
    struct progress *p = &b->progress;
    uint32_t leader = leader_of(b, b->round);
    uint64_t now = now_ns(b);
    bool busy = false;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        struct member_link *link = &p->links[i];
        if (i == b->self)
            continue;
        struct net_flow flow = net_flow_of(b->options.net, b->charter.members[i].node);
        bool received = flow.received >= link->flow.received + MOVED_LEAST;
        bool arrived = flow.arrived >= link->flow.arrived + MOVED_LEAST;
        busy |= leader == b->self ? arrived : leader == i && received; /* BW1 */
        link->flow = flow;
        if (received)
            link->received_ns = now;
        if (transfer_advanced(&link->newest, b->options.net))
            link->moved_ns = now;
    }
    if (busy && p->looked_ns)
        p->busy_ns += now - p->looked_ns;
    p->looked_ns = now;
}

struct wait_start wait_begin(const struct byzantine *b)
{
    return (struct wait_start){now_ns(b), b->progress.busy_ns};
}

uint64_t waited_ns(const struct byzantine *b, struct wait_start start)
{
    INVARIANT(start.busy_ns <= b->progress.busy_ns);
    uint64_t passed = now_ns(b) - start.ns, busy = b->progress.busy_ns - start.busy_ns;
    uint64_t excused = busy < grace_ns(b) ? busy : grace_ns(b);
    return passed > excused ? passed - excused : 0;
}

void progress_sent(struct byzantine *b, uint32_t member, size_t len)
{
    struct member_link *link = &b->progress.links[member];
    if (len < LARGE_BYTES)
        return;
    link->newest = transfer_begin(b->options.net, b->charter.members[member].node);
    link->moved_ns = now_ns(b);
}

bool may_repeat(const struct byzantine *b, uint32_t member, size_t len)
{
    const struct member_link *link = &b->progress.links[member];
    if (len < LARGE_BYTES || !link->moved_ns)
        return true;
    return now_ns(b) - link->moved_ns >= 2 * b->timing.retry &&
           !transfer_pending(&link->newest, b->options.net);
}

void repeat_all(struct byzantine *b, const struct message *m, struct bytes payload)
{
    for (uint32_t i = 0; i < b->charter.count; i++)
        if (i != b->self && may_repeat(b, i, payload.len))
            say_to(b, i, m, payload);
}

bool is_answering(const struct byzantine *b, uint32_t member, uint64_t asked_ns)
{
    uint64_t received = b->progress.links[member].received_ns, now = now_ns(b);
    return received > asked_ns && now - received < 2 * b->timing.retry &&
           now - asked_ns < grace_ns(b);
}
