/* SPDX-License-Identifier: MIT
 *
 * group.h: the replicas of a volume as one replica manager sees them, and what the parts that all
 * schemes share may ask of the scheme. Those parts know nothing else of it: clients/, and
 * repair/, which asks a little more (repair.h).
 *
 * A replica *leads* while it coordinates the requests of clients: with `replicate = primary` that
 * is the primary. The time for which it does so without a break is a term.
 */
#ifndef PACTFS_REPLICA_GROUP_H
#define PACTFS_REPLICA_GROUP_H

#include "core/env/net.h"
#include "core/membership/view.h"
#include "core/registry/registry.h"
#include "core/replica/barrier.h"
#include "core/replica/guarded.h"
#include "core/store/store.h"
#include "core/wire/message.h"

struct fs_op;
struct group;

/* What the scheme itself keeps in the volume; no session has the number 0. */
#define GROUP_OBJECT                                                  \
    {                                                                 \
        .kind = OBJECT_SESSION, .ino = 0, .sub = UINT64_C(0xfffffffd) \
    }

struct group_ops {
    bool (*leads)(const struct group *group);
    /* It leads, and may answer now: nobody else can have changed anything. */
    bool (*serves)(const struct group *group);
    /* For how long that stays so, whatever happens; 0 also when it may have to be given up. */
    uint64_t (*serves_for)(const struct group *group);
    /* It does not lead; it has what is committed, and may answer reads that any copy may. */
    bool (*answers_reads)(const struct group *group);
    /* It does not lead, and has just heard of who does. */
    bool (*knows_leader)(const struct group *group);
    /* False: others have much to acknowledge yet, and further changes had better wait. */
    bool (*has_room)(const struct group *group);
    /* Does this node's change go ahead of those that wait for has_room? NULL: none does. */
    bool (*goes_ahead)(struct group *group, uint32_t from, const struct fs_op *op);
    /* Is every member, and every replica that joins, known to have it? NULL: no. */
    bool (*all_have)(const struct group *group, enum wire_feature feature);
    /* Into an answer: what can still be stored, where the least is left. */
    void (*tell_room)(struct group *group, struct message *m);
    /* The executor committed records that no call waits for. */
    void (*recorded)(struct group *group);
    /* An answer waits until `need` is committed. `durable`: and on all disks. `told`: its client
     * has gone on already. */
    void (*awaits)(struct group *group, struct stamp need, bool durable, bool told);
    /* Nobody else can have committed anything until `since`: an answer that rests on what was read
     * then may go. False: clients_release runs when it is so. */
    bool (*confirms)(struct group *group, uint64_t since);
    /* The other sites' half of a barrier. AGAIN: call again later. OK: `out` has the unreachable
     * ones. TIMEOUT: it has those whose changes do not arrive. NULL: there are no sites. */
    enum err (*gather)(struct group *group, struct replica_barrier *barrier,
                       struct barrier_sites *out);
    /* A client misses a snapshot. True: it may be about to appear here. Or NULL. */
    bool (*expects_snapshot)(struct group *group);
    /* What an answer rests on, for its client to show to others; or NULL (the function). */
    struct bytes (*past)(struct group *group);
    /* Does it serve again by itself, when it has applied what it has? Or NULL. */
    bool (*merges)(const struct group *group);
    /* Does a replica lack what is answered now, or has something that is not here, so that a change
     * may be undone yet? / How often has one been? Or NULL, both. */
    bool (*parted)(const struct group *group);
    uint64_t (*undone)(const struct group *group);
    /* Nanoseconds to add to a timeout before a client is taken for dead: this process has stalled,
     * or processes often do. NULL: none. */
    uint64_t (*grace)(const struct group *group);
    /* These two end the term at the next tick. Their callers still use sessions and calls. */
    void (*broke)(struct group *group, enum err err); /* the store failed */
    void (*resign)(struct group *group);              /* another replica shall lead */
};

struct group {
    const struct group_ops *ops;
    struct net *net;
    struct store_identity identity; /* of the volume */
    void (*say)(void *ctx, const char *line);
    void *ctx;
    struct rm_guard *guard; /* NULL only for a hoard, or a copy that arrives from another cell */
    struct arena arena;     /* of the message that is being sent */

    struct view view;
    uint32_t wanted;          /* so many replicas the volume shall have; 0: not known */
    uint64_t term, term_from; /* its count; the number of its first view */
    struct stamp committed;   /* cannot be lost while a member is left */
    struct stamp stable;      /* committed, and on the disk of every member */
    struct stamp held; /* nobody is heard, and the store can show this state, which is committed */
    bool waits_for_copies; /* a change is answered when it is stable, too */
    bool whole;            /* the store is the volume as it was at its last stamp */
    bool yields, yielded;  /* another replica is to lead; it has been proposed */
    bool stopping;
    bool rescued; /* this term continues from a replica that had left the view */
    bool exports; /* the volume is being copied to another cell */
};

static inline bool group_may_overwrite(const struct group *group)
{
    return !group->whole || !group->guard || group->guard->may_overwrite(group->guard);
}

/* A line for the log of the node. */
__attribute__((format(printf, 2, 3))) void tell(const struct group *group, const char *format, ...);
/* A message of this volume and view, to be filled. */
struct message message_new(const struct group *group, enum message_kind kind);
void send_message(struct group *group, uint32_t to, const struct message *message);

/* A view as the registry is to have it, if what it has there is of this revision; 0: nothing. */
struct registered {
    const char *key;
    uint64_t revision;
    const struct view *view;
};
/* `change` has `done` and `ctx`; CONFLICT: it has another revision. */
void register_view(struct group *group, struct registry *registry,
                   const struct registered *registered, struct registry_change *change);

/* Gives the message to the function that a part of the replica manager has for its kind, in an
 * array by kinds; false: it has none. */
#define MESSAGE_TAKEN(handlers, part, from, m)                                          \
    ((size_t)(m)->kind < sizeof(handlers) / sizeof *(handlers) && (handlers)[(m)->kind] \
         ? ((handlers)[(m)->kind]((part), (from), (m)), true)                           \
         : false)

static inline bool stamp_less(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) < 0;
}

static inline bool stamp_equal(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) == 0;
}

#endif
