/* SPDX-License-Identifier: MIT
 *
 * edition_log.h: a log of an edition's unpublished changes that outlives the process. The next
 * process makes them again in a new transaction, as after a failover (E7 of editions.c).
 *
 * A log has the format of kept changes (journal/change.h). Between the changes lie *marks*, each
 * with the edition's whole state. After publishing, the next change starts the log anew.
 *
 * Invariants
 *   EL1  A change is answered only when the log has it, or the log has been deleted.
 *   EL2  A repeated call whose change is in the log is answered without changing anything.
 *   EL3  The log has the version that a commit would make before that is sent. If the next process
 *        finds this version in the volume, the edition was published.
 *   EL4  A publication that was asked for happens after a restart, even if nobody asks again.
 *   EL5  Changes that lose a conflict, or cannot be made again, are kept for their owner. The error
 *        of close(2) is not enough: shells ignore it.
 */
#ifndef PACTFS_CLIENT_TRANSACTION_EDITION_LOG_H
#define PACTFS_CLIENT_TRANSACTION_EDITION_LOG_H

#include "core/client/transaction/editions.h"

/* Has at most one log for each edition_number. Nothing is synced. */
struct edition_store {
    /* At 0 it creates the log, or writes over it and then cuts off the rest. False: no room. */
    bool (*write)(struct edition_store *store, uint64_t number, uint64_t at,
                  const struct bytes *parts, uint32_t count);
    /* Deletes the log, or with `keep` makes it a file of kept changes. */
    void (*end)(struct edition_store *store, uint64_t number, bool keep);
};

/* After a restart: first each log, then edition_reopen for each open file, then editions_resume.
 * `log` is aligned. Returns the length to which the caller cuts it; 0: the caller deletes it. */
uint64_t editions_inherit(struct editions *editions, uint64_t number, struct bytes log);
void editions_resume(struct editions *editions);

struct edition_log_survey {
    bool unpublished; /* it has changes that the volume may lack */
    bool inherited;   /* they are from before a restart, so an observer may have only some */
    uint64_t origin;  /* as in edition_transaction */
};
struct edition_log_survey edition_log_survey(struct bytes log);

static inline bool edition_log_is_mark(const struct fs_op *op)
{
    return op->code == FS_GETATTR;
}

#endif
