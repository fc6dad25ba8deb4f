/* SPDX-License-Identifier: MIT
 *
 * view_change.h: views, the primary's lease, and following a primary. Each section names the file
 * that has its invariants.
 */
#ifndef PACTFS_REPLICA_PRIMARY_VIEW_CHANGE_H
#define PACTFS_REPLICA_PRIMARY_VIEW_CHANGE_H

#include "core/registry/records.h"
#include "core/registry/registry.h"
#include "core/replica/primary_backup/role.h"
#include "core/wire/message.h"

/* It can outlive the role that made it, because the registry may still accept it. */
struct proposal {
    bool active;  /* the outcome is not known */
    bool sending; /* the registry has been asked */
    bool reading;
    bool unsure; /* an attempt may have happened */
    struct view view;
    enum replica_role made_as;     /* FC15 */
    struct view_proposer by;       /* FC11: with a random token */
    struct view_proposer standing; /* of the view that the registry has shown last */
    uint64_t fence_revision;       /* on which it depended last */
    struct registry_change change;
    struct registry_read read;
    uint64_t next_try;
    uint64_t answered;             /* when the registry last said which view stands; 0: never */
    uint64_t proposed_at, read_at; /* when these were sent */
    uint64_t confirmed_at;         /* L10: the later one that has shown the view to stand */
};

/* It outlives the term too: it ends when the successor's view is known. */
struct hand_over {
    uint32_t to; /* 0: any member */
    uint64_t since;
    rm_done *done;
    void *ctx;
};

/* view_change.c. `revision` is the registry's, or 0 if another replica has sent the view. */
void view_learn(struct primary *p, const struct view *view, uint64_t revision);

/* proposal.c */
void view_watch(struct primary *p);
void view_unwatch(struct primary *p);
/* Tries to make `view` the next one; again and again, until some later view stands (L2). */
void view_propose(struct primary *p, const struct view *view);
void view_tick(struct primary *p);
/* Reads the view, unless the last attempt was only just now. */
void view_ask_registry(struct primary *p);
/* Has the registry answered this node just now? If not, it is asked. */
bool view_registry_answers(struct primary *p);
/* L10: may the view be replaced although its members still grant the lease? */
bool view_is_replaceable(const struct primary *p);
/* L10: asks the registry in time whether it has. */
void view_confirm(struct primary *p);

/* candidate.c */
void candidate_begin(struct primary *p);
void candidate_tick(struct primary *p);
void candidate_flush(struct primary *p, uint32_t from, const struct message *message);
void candidate_flushed(struct primary *p, uint32_t from, const struct message *message);
bool candidate_takes_from(const struct primary *p, uint32_t node);
/* Only for a candidate. */
enum flush_answer *flush_answer_of(const struct primary *p, const struct peer *peer);
bool has_flushed(const struct primary *p, const struct peer *peer);
void candidate_forget_answers(struct primary *p);
/* The end of the sender's log, in FLUSH and FLUSHED. */
void flush_tell_position(const struct primary *p, struct message_flush *flush);
struct log_pos flush_position(const struct message_flush *flush);

/* hand_over.c */
void hand_over_begin(struct primary *p, uint32_t to, rm_done *done, void *ctx); /* rm_hand_over */
void hand_over_tick(struct primary *p);
void hand_over_propose(struct primary *p, uint32_t to); /* as agreement.pass */
/* Tells the primary of group.view, which this replica has proposed, to take over. */
void hand_over_appoint(struct primary *p, uint64_t leased_until);
void hand_over_came(struct primary *p, uint32_t from, const struct message *take_over);
/* In any role: the replica stops, or cannot go on. */
void resign(struct primary *p);
void resignation_came(struct primary *p, uint32_t from, const struct message *message);

/* commit.c */
void commit_advance(struct primary *p); /* does nothing unless it is the primary */
/* As agreement.count. */
void commit_count_all(const struct primary *p, struct log_pos *committed, struct log_pos *stable);

/* lease.c */
bool lease_held(const struct primary *p);
/* L10. True also in a view that needs no such lease. */
bool lease_of_registry_held(const struct primary *p);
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
