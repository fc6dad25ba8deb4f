/* SPDX-License-Identifier: MIT
 *
 * hoarded.h: restarts while a hoard answers (offline/apart.h). Its store has the changes; the
 * journal has their results, and the locks. Without a journal these calls do nothing.
 *
 * Invariants
 *   JH1  A result is recorded just before its commit, with the time of the store's last stamp. So
 *        the change has survived the process exactly if the store has a later stamp.
 */
#ifndef PACTFS_CLIENT_JOURNAL_HOARDED_H
#define PACTFS_CLIENT_JOURNAL_HOARDED_H

#include "core/lock/table.h"
#include "core/replica/request.h"

struct remote;

/* `last`: the store's last stamp. */
void hoarded_opened(struct remote *remote, struct stamp last);
void hoarded_commits(struct remote *remote, const struct request *request, struct stamp last);
void hoarded_failed(struct remote *remote, const struct request *request);
/* True: the last process has executed the request, which has its result now. */
bool hoarded_repeats(struct remote *remote, struct request *request);
/* A change that was handed over could not be made there either: it is kept, and syncs report it.
 * These two also work without a journal. */
void hoarded_lost(struct remote *remote, const struct request *change);
enum err hoarded_error(struct remote *remote, const struct request *sync);
/* After each change of the hoard's own table; NULL: it has none any more. */
void hoarded_locks(struct remote *remote, const struct lock_table *table);

#endif
