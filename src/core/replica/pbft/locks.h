/* SPDX-License-Identifier: MIT
 *
 * locks.h: who has which locks on files, as all replicas compute it. The law is in locks.c.
 */
#ifndef PACTFS_BYZANTINE_LOCKS_H
#define PACTFS_BYZANTINE_LOCKS_H

#include "core/fs/fs.h"
#include "core/txn/workspace.h"
#include "core/wire/message.h"

struct byzantine;
struct rm_usage;

/* Before the others: the table is there. As store_scan. */
enum err locks_ready(struct byzantine *b);
/* The item that is being carried out asks for a lock, or gives one back. What the volume has of it
 * is put into the workspace; until that is committed, the table is ahead. */
enum err locks_change(struct byzantine *b, const struct message *asked, struct workspace *ws);
/* What is in the way at `time`, in nanoseconds since 1970. */
void locks_test(struct byzantine *b, const struct message *asked, int64_t time,
                struct fs_result *result);
/* As rm_ops.usage: the clients that hold locks or wait for one. */
void locks_list(const struct byzantine *b, const struct rm_usage *usage);
void locks_tell(struct byzantine *b);   /* it was committed: whoever has waited hears of it */
void locks_forget(struct byzantine *b); /* the volume is another one than the table says */
/* Is that what the volume has of locks, one image behind the other? CORRUPT: no. */
enum err locks_read(struct bytes images);

#endif
