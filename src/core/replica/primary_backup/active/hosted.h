/* SPDX-License-Identifier: MIT
 *
 * hosted.h: transactions at any replica, where each takes any request. The law is in hosted.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_HOSTED_H
#define PACTFS_REPLICA_CLIENTS_HOSTED_H

#include "core/replica/clients/transaction.h"

/* Between a host and who leads; fields as hosted.c and work.c say. NUMBERS: for new inodes, please
 * -> NUMBERED. WORK: a piece of what a transaction has done -> WANTED: the next, or REPLY. */
#define MESSAGE_NUMBERS  ((enum message_kind)(MESSAGE_VOTING + 8))
#define MESSAGE_NUMBERED ((enum message_kind)(MESSAGE_VOTING + 9))
#define MESSAGE_WORK     ((enum message_kind)(MESSAGE_VOTING + 10))
#define MESSAGE_WANTED   ((enum message_kind)(MESSAGE_VOTING + 11))

struct work_coming;

/* Numbers for new inodes: from <= n < to. */
struct numbers {
    uint64_t from, to, reign;
};

struct hosting {
    struct numbers now, next; /* of whoever leads: `giver` */
    struct numbers last;      /* that came */
    uint32_t giver;
    uint64_t asked_ns; /* for more of them */
    uint64_t looked_ns;
    struct work_coming *coming; /* at who leads: work of which more is to come */
};

/* A request about a transaction. False: it is one for whoever leads. */
bool hosted_takes(struct clients *c, uint32_t from, const struct message *m);
/* Its client lives. */
void hosted_heard(struct clients *c, uint64_t session, uint64_t life);
/* NULL: it is not here. */
struct transaction *hosted_find(const struct clients *c, const struct message *m);
/* An answer to a client came by. */
void hosted_answered(struct clients *c, const struct message *m);
void hosted_tick(struct clients *c);
void hosted_end_all(struct clients *c);

/* --- work.c: between a host and who leads --- */

/* Tells it to who leads, from byte `at` on. */
void work_tell(struct transaction *t, uint64_t at);
void work_arrived(struct clients *c, uint32_t from, const struct message *m);
void work_wanted(struct clients *c, uint32_t from, const struct message *m);
/* Is a part here of what the transaction has done, whose commit is asked for? */
bool work_comes(struct clients *c, const struct message *m);
void work_tick(struct clients *c);
void work_forget_all(struct clients *c);

/* --- for transaction.c and serve.c --- */

/* A beginning has to wait until this replica has numbers. */
bool hosted_waits(struct call *call);
void hosted_begun(struct call *call, struct transaction *t);
/* May it take effect in this reign? (HO4) */
bool hosted_counts(const struct transaction *t);
void hosted_forget(struct transaction *t); /* its memory */
/* The call is a commit: of a transaction that is here? */
void hosted_attach(struct call *call, const struct message *m);
/* Of an operation of one that runs here: what it was answered. NULL: it is another. */
struct slot *hosted_slot(const struct call *call);
/* May the answer to it be given? */
bool hosted_answers(const struct call *call);

void numbers_asked(struct clients *c, uint32_t from, const struct message *m);
void numbers_given(struct clients *c, uint32_t from, const struct message *m);

#endif
