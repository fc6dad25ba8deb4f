/* SPDX-License-Identifier: MIT
 *
 * batch.h: consecutive changes that a client has answered are made as one record, with one reply.
 *
 * Each change arrives as a request of its own, and says whether it is *followed* by the next. The
 * first one, the *head*, waits for the others, its *followers*. Then only the head is executed.
 *
 * Invariants
 *   BT1  A batch has the changes of one session in their order, from the session's turn on (J2 of
 *        write_back.c).
 *   BT2  Its record has the reply of each change. So a primary of any release recognises each one
 *        that comes again.
 *   BT3  A batch that fails, or would have to wait for others, changes nothing. Its changes are
 *        then made one by one, so exactly those are refused that would be without batches.
 *   BT4  Followers are READY while their head is executed, and only the head ends them.
 *   BT5  A head waits at most BATCH_WAIT_NS, and not after its session has sent anything else.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BATCH_H
#define PACTFS_REPLICA_CLIENTS_BATCH_H

#include "core/replica/clients/call.h"

#define BATCH_WAIT_NS UINT64_C(2000000)

static inline struct call *batch_next(const struct call *call)
{
    return (struct call *)(void *)call->request.follower;
}

/* A call has arrived. True: an earlier one may have waited for it, so parked calls must go on. */
bool batch_note_arrival(const struct call *call);
/* BT5. If so, a timer lets parked calls go on in time. */
bool batch_is_incomplete(const struct call *call);
/* The call is about to be executed: parked ones become its followers. */
void batch_gather(struct call *head);
/* BT2: before the commit. */
void batch_keep_replies(struct call *head);
/* Does the call, or one of its followers, make this inode? */
bool batch_makes(const struct call *head, uint64_t ino);
/* The head has been executed, and loses its followers. True: it has been parked or ended (BT3). */
bool batch_ends(struct call *head, bool still_leads);

#endif
