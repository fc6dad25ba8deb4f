/* SPDX-License-Identifier: MIT
 *
 * leased_reads.h: reads of file data that need no primary. The invariants are in leased_reads.c.
 */
#ifndef PACTFS_CLIENT_LEASED_READS_H
#define PACTFS_CLIENT_LEASED_READS_H

#include "core/client/executor.h"

struct remote;
struct slot;

/* True: the request has been answered: a read behind the end of a file, or of its cached header. */
bool leased_read_answer(struct remote *remote, struct request *request);
/* Write-back has answered this change, and is about to apply it to the cache. */
void leased_read_note_change(struct remote *remote, const struct fs_op *op);

/* May the backup on this machine answer it? To be asked once, when the operation gets its slot. */
bool leased_read_allowed(struct remote *remote, const struct fs_op *op);
/* The backup to send it to now; 0: the primary. */
uint32_t leased_read_backup(const struct remote *remote, const struct slot *slot);
/* Its reply has been taken. A backup gives no lease, so this says how long the result holds. */
void leased_read_answered(struct remote *remote, const struct slot *slot);

#endif
