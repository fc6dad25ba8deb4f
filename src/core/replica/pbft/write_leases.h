/* SPDX-License-Identifier: MIT
 *
 * write_leases.h: a replica's side of write leases (write_lease.h).
 *
 * Invariants
 *   WS1  What an ordered letter does and is answered depends only on the volume and the batch.
 *        A replica's memory, clocks and disk decide only whether it promises, and when it goes on.
 *   WS2  It promises nothing for a lease that another client has met. That is the recall: the
 *        holder returns a lease for which it gets no quorum of promises.
 *   WS3  A bundle is one record, together with its lease's new turn. It writes only held inodes,
 *        on which no other client has a read lease.
 */
#ifndef PACTFS_BYZANTINE_WRITE_LEASES_H
#define PACTFS_BYZANTINE_WRITE_LEASES_H

#include "core/replica/execute.h"
#include "core/replica/pbft/write_lease.h"

#define LEASES_KEY ((struct object_key){OBJECT_ORPHAN, 6, 0})

struct byzantine;

/* In memory, by place in the table. */
struct write_leases {
    struct replica_rules rules;
    uint64_t wanted[WRITE_LEASES];      /* WS2: the term */
    uint64_t promised_ns[WRITE_LEASES]; /* until then */
};

/* What one letter has to do with leases. Its request has it as `ctx`. */
struct lease_use {
    const struct message *asked; /* in */
    const struct batch *batch;   /* in: that has the letter; NULL: it is a read, at once */
    uint32_t blockers;           /* bits: the places of other terms' leases that are in its way */
    bool overdue;                /* one of their holders is silent: WQ5 */
    bool promises;               /* LEASE_CONFIRM: nothing speaks against that */
    uint32_t place;              /* then */
    struct message_lease supply; /* for the reply; in the request's workspace */
    uint64_t held[2];            /* likewise: inodes of a lookup that its own lease holds */
    uint32_t held_count;
};

/* From now on the replica executes letters with regard to leases. */
void write_leases_begin(struct byzantine *b);
/* Before the request of an ordered letter is executed. True: `full` does not deny it. */
bool write_leases_prepare(struct request *request, const struct lease_use *use);
/* Before the commit of a change with LEASE_TAKE. An error is the replica's own. */
enum err write_leases_take(struct byzantine *b, struct request *request);
/* After a LEASE_CONFIRM that was answered at once. True: it is a promise. */
bool write_leases_promise(struct byzantine *b, const struct lease_use *use);

enum lease_step {
    LEASES_STAY,   /* the letter is answered AGAIN */
    LEASES_NOTICE, /* likewise, after `ws` is committed */
    LEASES_BREAK,  /* it is executed again, after `ws` is committed */
    LEASES_WAIT,   /* for a promise, or for the store */
};
/* WQ5: leases are in the way of an ordered letter. */
enum lease_step write_leases_contest(struct byzantine *b, const struct lease_use *use,
                                     struct workspace *ws);
/* The longest wait that is left for a silent holder whose lease another client has met; 0: none. */
uint64_t write_leases_held_ms(const struct byzantine *b);

#endif
