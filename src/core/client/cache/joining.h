/* SPDX-License-Identifier: MIT
 *
 * joining.h: write coalescing. A write that begins where the same program's last one ends becomes a
 * part of that one, while it is still held (batching.h). The replicas then pay for one large write,
 * whatever block size the program uses.
 *
 * Invariants
 *   JN1  Only the last answered change is joined, and only before it is sent for the first time.
 *        So the order of all changes stays, and nobody else holds its buffer.
 *   JN2  The parts are made or refused together, at the time of the last one. Each has passed the
 *        checks of write_back.c by itself, and the journal has it before it is answered.
 *   JN3  A write does not join if the file's version is ahead of its time: the primary would count
 *        one change where the cache has counted two.
 *   JN4  A joined write has at most FS_IO_MAX bytes. It ends with the part that reaches a multiple
 *        of that, so that a stream writes each block once.
 *   JN5  A part costs in proportion to its own size. Buffers double, the checksum is continued, and
 *        the journal extends its entry (journal/unsent.h, UJ5).
 */
#ifndef PACTFS_CLIENT_CACHE_JOINING_H
#define PACTFS_CLIENT_CACHE_JOINING_H

#include "core/fs/fs.h"

struct owed;
struct remote;
struct request;

/* All zero at first. */
struct joining {
    struct XXH3_state_s *sum; /* of the data of the write that was joined last */
    uint64_t ino, end;        /* where the last answered write ended */
    size_t length;            /* of that write as it is sent */
    size_t length_before;     /* of the one that it follows in the file; or 0 */
    uint64_t grown_ns;        /* when a large write last got a part */
};

/* The held write that this change continues, or NULL. It has been executed on the cache. */
struct owed *joining_target(struct remote *remote, const struct request *request);
/* Adds the request's data to its target. Returns the checksum64 of all data of that. */
uint64_t joining_append(struct remote *remote, struct owed *target, const struct request *request);
/* The request has been answered, and is sent as `sent`. A write that is full goes out now. */
void joining_answered(struct remote *remote, const struct request *request,
                      const struct fs_op *sent);
/* Could another write join this change? */
bool joining_may_grow(const struct remote *remote, const struct fs_op *op);
/* The length that the value of this change will probably have when it is sent. */
size_t joining_expected(const struct remote *remote, const struct fs_op *op);
void joining_free(struct joining *joining);

#endif
