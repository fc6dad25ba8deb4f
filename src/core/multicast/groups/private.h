/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of this folder share.
 *
 *   groups.c      a node's members: routing of packets, the registry's watch, the timer
 *   membership.c  founding, joining and leaving; the actions of cast.h
 *   stream.c      a program's messages in, its events out, and flow control
 *   links.c       slow links: longer timeouts, and no retransmission of what is in transit
 *   history.c     state transfer to a member that joins late
 */
#ifndef PACTFS_GROUPS_PRIVATE_H
#define PACTFS_GROUPS_PRIVATE_H

#include "core/base/assert.h"
#include "core/env/transfer.h"
#include "core/multicast/groups/groups.h"
#include "core/multicast/groups/packet.h"

#define GROUP_KEY_PREFIX "group/"
#define GROUP_MS         UINT64_C(1000000)
#define GROUP_SUSPECT_NS (2000 * GROUP_MS)  /* of silence, before a member is excluded */
#define GROUP_TIMEOUT_NS (10000 * GROUP_MS) /* of a join, a transfer or a leave without progress */

struct groups {
    struct groups_options options;
    struct group_member *members;
    uint32_t count;
    uint64_t last_id;
    struct registry_watch watch;
    struct env_timer timer; /* runs while there are members */
    bool watching, stopped;
};

enum member_state {
    MEMBER_JOINING,
    MEMBER_ACTIVE,
    MEMBER_LEAVING, /* it has told the others, and waits for a view without it */
    MEMBER_OUT,     /* for a moment it still serves its history */
};

/* The group's record, as this member knows it. */
struct known_record {
    char key[REGISTRY_KEY_MAX + 1];
    struct group_record record;
    uint64_t revision; /* of the key; 0: it is absent */
    uint64_t as_of;    /* of the registry */
    bool current;      /* a read has succeeded; a watch alone may be behind */
    bool reading, read_again, changing;
    struct registry_read read;
    struct registry_change change;
};

/* The events for the program. Offsets in `live` count from the member's first view. */
struct event_log {
    struct byte_queue history; /* before the first view */
    struct byte_queue live;
    size_t history_read;
    uint64_t dropped;  /* from the front of `live` */
    uint64_t read;     /* copied to `output` */
    uint64_t readable; /* may be copied */
    bool complete;     /* `history` and `live` hold everything since the founding */
};

struct history_fetch {
    bool active;
    struct cast_view donors; /* the member's first view */
    uint32_t donor, tries;
    uint32_t exhausted; /* a bit for each donor that has no history */
    uint64_t total, due_ns, progress_ns;
};

/* The transport between this node and that of another member. */
struct member_link {
    struct net_flow flow;    /* at the last tick */
    struct transfer payload; /* the last message that was sent there */
    uint64_t heard_ns;
    uint64_t busy_until; /* data has just moved */
    uint64_t held_until; /* nothing is retransmitted */
};

struct group_member {
    struct groups *groups;
    struct group_member *next;
    struct group_request request;
    struct cast_member self;
    enum member_state state;
    uint64_t progress_ns, due_ns; /* of the state: its last progress, and its next attempt */
    struct known_record known;
    uint32_t gone; /* JOINING: a bit for each recorded member that has ended */
    bool forced;

    struct cast *cast; /* NULL: no member has answered yet, or OUT */
    uint64_t founder;  /* of the group that `cast` is for */
    struct cast_view view;
    struct group_joined joined;
    struct history_fetch fetch;
    struct member_link links[GROUP_MAX]; /* by position in `view` */
    uint64_t busy_until;                 /* of any of them */
    uint64_t delayed_until;              /* likewise, or of any other member's */

    struct byte_queue input, batch;
    uint64_t sent;    /* messages */
    size_t in_flight; /* bytes of own batches that not all members have */
    bool input_ended;

    uint64_t place, view_place, done, sure; /* places of cast.h */
    uint64_t done_ns, done_end; /* of the last acknowledgement: its time, and the end of the log */
    bool awaited;               /* a safe member of this view waits for each acknowledgement */
    struct byte_queue unsure;   /* a `struct delivered` for each place after `sure` */

    struct event_log log;
    struct byte_queue output; /* whole frames, but for the part that the program has taken */
    uint64_t taken_ns;
    bool announced; /* JOINED is in the output */
    bool ended, end_queued, released;
    enum group_end end;
    struct store_error reason;
};

static inline uint64_t member_now(const struct group_member *member)
{
    struct env *env = member->groups->options.env;
    return env->ops->mono_ns(env);
}

/* The member's position in the view, or view->count. */
static inline uint32_t group_position(const struct cast_view *view,
                                      const struct cast_member *member)
{
    uint32_t i = 0;
    while (i < view->count && view->members[i].life != member->life)
        i++;
    return i;
}

/* --- groups.c --- */

uint64_t groups_new_id(struct groups *groups);
void groups_send(struct groups *groups, const struct group_packet *packet);
/* Sends `answer` back to where `question` came from, in the name of its addressee. */
void groups_answer(struct groups *groups, const struct group_packet *question,
                   struct group_packet answer);
void groups_name(const struct groups *groups, uint32_t address, char out[GROUP_MEMBER_NAME_MAX]);

/* --- membership.c --- */

void membership_read(struct group_member *member);
/* The record is `item`, or absent if its value is NULL, at revision `as_of` of the registry. */
void membership_learn(struct group_member *member, const struct registry_item *item,
                      uint64_t as_of);
void membership_receive(struct group_member *member, const struct group_packet *packet);
void membership_turn(struct group_member *member);
void membership_tick(struct group_member *member);
void membership_stop(struct group_member *member);

/* --- stream.c --- */

void program_view(struct group_member *member, const struct cast_action *action);
void program_deliver(struct group_member *member, const struct cast_action *action);
void program_sure(struct group_member *member, uint64_t place);
/* Each returns whether it has called cast.h, which then has new actions. */
bool program_acknowledge(struct group_member *member);
bool program_send(struct group_member *member);
bool program_is_flushed(const struct group_member *member); /* all input is at all members */
void program_announce(struct group_member *member);         /* the program may begin */
/* Decides END, unless that has happened. Unsent input is dropped, and the member leaves. */
void program_end(struct group_member *member, enum group_end end, const char *sentence);
void program_enforce_bounds(struct group_member *member); /* PG6 */
void program_free(struct group_member *member);

/* --- links.c --- */

void links_begin(struct group_member *member); /* in each view */
void links_tick(struct group_member *member);
void links_send(struct group_member *member, const struct cast_member *to,
                const struct cast_action *action);
void links_heard(struct group_member *member, const struct group_packet *packet);
/* Data has just moved between this node and that of any member / of this other one. */
bool links_are_busy(const struct group_member *member);
bool links_is_busy_with(struct group_member *member, const struct cast_member *other);
/* Has a join, a transfer or a leave been without progress for too long? */
bool links_timed_out(const struct group_member *member, uint64_t progress_ns);

/* --- history.c --- */

void catch_up_begin(struct group_member *member); /* in its first view */
void catch_up_tick(struct group_member *member);
void catch_up_receive(struct group_member *member, const struct group_packet *packet);
/* Answers a FETCH for `donor`, which is NULL if there is no such member. */
void catch_up_serve(struct groups *groups, struct group_member *donor,
                    const struct group_packet *packet);

#endif
