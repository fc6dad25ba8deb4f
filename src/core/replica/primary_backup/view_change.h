/* SPDX-License-Identifier: MIT
 *
 * view_change.h: views that are proposed, leases, and following a primary. The laws are in
 * view_change.c, lease.c and follow.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_VIEW_CHANGE_H
#define PACTFS_REPLICA_PRIMARY_VIEW_CHANGE_H

#include "core/membership/view.h"
#include "core/registry/registry.h"
#include "core/wire/message.h"

struct primary;

struct proposal {
    bool active;  /* the outcome is not known */
    bool sending; /* the registry has been asked */
    bool reading;
    bool unsure; /* an attempt may have happened */
    struct view view;
    uint64_t fence_revision; /* on which it depended last */
    struct registry_change change;
    struct registry_read read;
    uint64_t next_try;
    uint64_t answered;             /* when the registry last said which view stands; 0: never */
    uint64_t proposed_at, read_at; /* when these were sent */
    uint64_t confirmed_at;         /* L10: the later one that has shown the view to stand */
};

/* view_change.c */
void view_learn(struct primary *p, const struct view *view, uint64_t revision);
/* L10: may the view be replaced although its members still grant the lease? */
bool view_is_replaceable(const struct primary *p);
/* L10: asks the registry in time whether it has. */
void view_confirm(struct primary *p);
void view_watch(struct primary *p);
void view_unwatch(struct primary *p);
/* Tries to make `view` the next one; again and again, until some later view stands (L2). */
void view_propose(struct primary *p, const struct view *view);
void view_tick(struct primary *p);
/* Has the registry answered this node just now? If not, it is asked. */
bool view_registry_answers(struct primary *p);
void candidate_begin(struct primary *p);
void candidate_tick(struct primary *p);
void candidate_flush(struct primary *p, uint32_t from, const struct message *message);
void candidate_flushed(struct primary *p, uint32_t from, const struct message *message);
void hand_over_tick(struct primary *p);
/* This replica has all that is committed. If it heard of more, that was in a past that has been
 * given up: by a person, or with the memory of all replicas. */
void forget_given_up(struct primary *p);
void resign(struct primary *p);
/* The part that the view gives, once it is in group.view. */
void become_primary(struct primary *p);
void become_follower(struct primary *p, bool member);
void view_members(struct primary *p); /* who is a member, to those who send and count */

/* lease.c */
bool lease_held(const struct primary *p);
bool lease_serves(const struct primary *p);
/* For how long it lasts whatever happens; 0 also when the disk here is slow: it may be resigned. */
uint64_t lease_left(const struct primary *p);
/* For how long clients may rely on a promise that is given now. */
uint64_t lease_for_clients(const struct primary *p);
void lease_heartbeat(struct primary *p); /* to everybody, now */
void lease_tell(struct primary *p);      /* to the members: what is committed */
void lease_heard(struct primary *p, uint32_t from, const struct message *message);
void lease_tick(struct primary *p); /* of the primary: heartbeats, suspicion */

/* follow.c */
void follow_heartbeat(struct primary *p, uint32_t from, const struct message *message);
/* A heartbeat of the primary of the view that this node knows by now, or is told? */
bool follow_knows(struct primary *p, uint32_t from, const struct message *heartbeat);
void follow_answer(struct primary *p, uint32_t from, const struct message *heartbeat);
/* As agreement.takes, where views are the registry's. */
bool follow_takes(const struct primary *p, uint32_t from, const struct message *record);
void follow_record(struct primary *p, uint32_t from, const struct message *message);
void follow_ack(struct primary *p);
void follow_tick(struct primary *p);

#endif
