/* SPDX-License-Identifier: MIT
 *
 * route.h: whom a mount asks for what. Slots, syncs, answers and locks are the same for all
 * volumes; who takes a request, and what follows when it does not answer, is not:
 *
 *   route_primary.c  the primary of the newest view; for reads maybe a replica nearby
 *   route_relay.c    the primary, or, while that is not heard, another replica that passes on what
 *                    it is asked
 *   route_any.c      whichever replica answers best
 *   route_near.c     one replica, while that answers
 */
#ifndef PACTFS_AGENT_ROUTE_H
#define PACTFS_AGENT_ROUTE_H

#include "core/client/routing/causal_wait.h"
#include "core/membership/view.h"
#include "core/wire/message.h"

struct remote;
struct slot;

#define NODES_MAX (2u * GROUP_MAX)

struct route_ops {
    bool needs_view; /* nobody is asked for a session before one is known */
    /* Who is to be asked for what is in the slot; 0: nobody now. */
    uint32_t (*whom)(const struct remote *remote, const struct slot *slot);
    /* Says what is no request (OPEN, RENEW) to whoever may answer it. */
    void (*ask)(struct remote *remote, const struct message *question);
    /* It was sent to slot->attempts.to: how long is an answer waited for? */
    uint64_t (*sent)(struct remote *remote, struct slot *slot);
    /* Is what this node says what the volume says? / Does this answer to what is in the slot count,
     * though it may come from somebody who was asked before? */
    bool (*speaks)(const struct remote *remote, uint32_t from);
    bool (*counts)(const struct remote *remote, const struct slot *slot,
                   const struct message *answer);
    /* This node gave a session / answered a renewal that was asked for at `asked_ns`. False: its
     * answer does not count. */
    void (*opened)(struct remote *remote, uint32_t from);
    bool (*renewed)(struct remote *remote, uint32_t from, uint64_t asked_ns);
    /* This node answered what is in the slot. True: others, which waited for that, may be sent. */
    bool (*answered)(struct remote *remote, const struct slot *slot, uint32_t from);
    /* It cannot do it now / does not serve. Without a slot: it refused a question. */
    void (*put_off)(struct remote *remote, struct slot *slot, uint32_t from);
    void (*refused)(struct remote *remote, struct slot *slot, uint32_t from);
    /* It has no space for a change. True: another replica is asked instead. May be NULL. */
    bool (*avoids_full)(struct remote *remote, struct slot *slot, uint32_t from);
    /* There was no answer in time. True: it is sent again; false: it has been deferred. */
    bool (*late)(struct remote *remote, struct slot *slot);
    /* The connection broke, and what the node was asked is not sent any more. */
    void (*lost)(struct remote *remote, uint32_t node);
    /* There is a new view. `same`: with the primary of the one before. */
    void (*learned)(struct remote *remote, bool same);
    void (*tick)(struct remote *remote);
};

extern const struct route_ops route_primary, route_relay, route_any, route_near;

/* How long answers of one kind take, in nanoseconds; mean 0: there was none. */
struct pace {
    uint64_t mean, spread;
};

/* What route_any.c and route_near.c know of a replica. */
struct candidate {
    uint32_t node;
    uint32_t lates;       /* how often it was late, less the times that it was not since; with
                             route_near.c: was behind, since it answered last */
    struct pace pace[2];  /* of changes, of reads */
    uint64_t distance_ns; /* the answer to the last mere question took so long; 0: there is none */
    uint64_t again_ns;    /* not before: the next such question, though another is in favour */
    uint64_t noted;       /* as remote->noted, where each has answers of its own */
    bool on_trial;        /* it answered that well: the next request is for it */
};

struct route {
    const struct route_ops *ops;
    uint32_t nodes[GROUP_MAX], node_count; /* that may have a replica */
    struct view view;                      /* the newest known */
    uint64_t where_ns;                     /* not before: the next question around */
    uint64_t probe_ns;                     /* not before: the next question to the primary */
    uint64_t heard_ns;                     /* the primary, last, whatever it said */
    uint64_t refusing_ns; /* since then it has only turned this client away; 0: it has not */
    uint64_t lost_ns;     /* not before: the next loss is asked about at once */
    uint64_t trial_ns;    /* not before: the next change while cautious */
    uint64_t near_ns;     /* not before: the replica nearby is asked again */
    bool serves;          /* the primary answers, as far as is known */
    bool disputed;        /* a replica has named another primary for that view's number */
    bool cautious;        /* see remote.c */
    uint32_t way;         /* the replica by way of which the primary is asked; 0: itself */
    uint32_t next_way;    /* route_relay.c: the member that is tried next */
    /* route_any.c; `way` is the one in favour */
    struct candidate candidates[NODES_MAX];
    uint32_t candidate_count;
    uint64_t asked_ns; /* a mere question, last */
    /* route_near.c: since when no replica has had what was seen here; 0: one has */
    uint64_t behind_ns;
    uint64_t merging_ns; /* a replica said last that it is merging; 0: none has */
    uint64_t moves;      /* route_near.c, NR5 */
    uint64_t full_ns;    /* route_near.c, NR6: when a remote replica was first full; 0: none was */
    uint32_t credit;     /* for requests that go to one more */
    struct causal_waits causal_waits;
};

/* There is nobody to ask yet. */
static inline bool route_is_unknown(const struct route *route)
{
    return route->ops->needs_view && route->view.number == 0;
}

#endif
