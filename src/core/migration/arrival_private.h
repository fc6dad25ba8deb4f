/* SPDX-License-Identifier: MIT
 *
 * arrival_private.h: what arrival.c and standby.c share.
 */
#ifndef PACTFS_CORE_MIGRATION_ARRIVAL_PRIVATE_H
#define PACTFS_CORE_MIGRATION_ARRIVAL_PRIVATE_H

#include "core/migration/arrival.h"

#define SOURCES_MOST 256u
#define MILESTONES   128u

struct standby {
    /* The standby and the history in which the store last had a recovery point; in its log. */
    struct provenance {
        uint64_t serial, lapse;
    } provenance;
    uint64_t follows_view; /* the store is a prefix of this view's log */
    int64_t as_of;
    /* What the source had committed at some time, and the store may lack; oldest first. */
    struct milestone {
        uint64_t view;
        struct stamp committed;
        int64_t time;
    } milestones[MILESTONES];
    uint32_t milestone_count;
    /* of the primary's last order */
    struct view source;
    int64_t source_time;
    uint64_t answered, served; /* the report's serial; when it came */
    bool source_switches;
    /* SB2 */
    uint64_t beat_seen; /* when; without `saw_beat`, when this began */
    uint64_t offer_until, permit_until;
    bool saw_beat, awaits_permit;
    uint64_t promotes_until; /* SB4 */
};

struct arrival {
    struct arrival_options options;
    uint32_t sources[SOURCES_MOST];
    struct migration record;
    uint64_t revision;
    struct env_timer timer;
    uint64_t heard;   /* from any node of the source; or when this began */
    uint32_t primary; /* of the source, as far as is known; 0: all nodes are asked */
    uint64_t primary_heard, next_round;
    uint64_t serial; /* of the last report */
    /* the store */
    struct store *store; /* NULL: none is lent */
    struct follower *follower;
    struct store_sync sync;
    struct stamp syncing_to, durable;
    bool syncing, copied, releasing;
    uint64_t tears, syncing_tears; /* how often it was seen torn; when the sync began */
    uint64_t received;
    /* AR1 */
    bool held;
    uint64_t held_at; /* the last report before */
    uint64_t vote;
    struct migration_packet freeze; /* the last such order, while it is not known to be over */
    /* the registry */
    struct migration_swap swap;
    bool swapping;
    uint64_t next_swap, founded;
    struct standby standby;
};

static inline uint64_t now_of(const struct arrival *a)
{
    return a->options.env->ops->mono_ns(a->options.env);
}

/* arrival.c. False: not now. Otherwise the caller may complete a->swap, and sends it. */
bool arrival_prepare_swap(struct arrival *a, enum migration_state state);
/* Nothing counts as durable until a sync has ended that begins after this. */
void arrival_forget_durable(struct arrival *a);

/* standby.c */
void standby_load(struct arrival *a); /* the store has been lent */
void standby_hear(struct arrival *a, const struct view *view, const struct migration_packet *order);
/* The primary of that view offers a state transfer. False: not yet. */
bool standby_may_tear(struct arrival *a, uint64_t view);
/* The store has taken a record of that view, or begun to copy its state. */
void standby_took(struct arrival *a, uint64_t view);
void standby_swapped(struct arrival *a, enum err err);
void standby_note_record(struct arrival *a, const struct migration *next); /* before it is a's */
void standby_step(struct arrival *a);
int64_t standby_as_of(const struct arrival *a); /* of this replica; 0: not known */

#endif
