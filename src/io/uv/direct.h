/* SPDX-License-Identifier: MIT
 *
 * direct.h: large writes into a preallocated file bypass the page cache (O_DIRECT), and so do large
 * reads of data that it lacks. Allocating, clearing and writing back its pages would be a third of
 * a replica's work on a large file.
 */
#ifndef PACTFS_IO_UV_DIRECT_H
#define PACTFS_IO_UV_DIRECT_H

#include "core/env/env.h"

#define DIRECT_IO_PIECE (64u << 10) /* pieces up to this size are small files and metadata */
#define DIRECT_IO_LEAST (1u << 20)  /* bytes in larger ones; less is worth caching */
#define DIRECT_READ_LEAST \
    (256u << 10) /* bytes; the kernel's read-ahead serves smaller reads better */
#define DIRECT_READ_MOST  (3u << 19)
#define DIRECT_READ_UNITS 1024u /* of DIRECT_READ_LEAST bytes, after which their marks repeat */

/* Of an open file; all zero at first. */
struct direct_io {
    _Atomic uint64_t written_ns; /* when its last large write began */
    /* Only the env's loop uses these. */
    enum { DIRECT_UNTRIED, DIRECT_SUITS, DIRECT_UNSUITED } reading;
    uint64_t was_read[DIRECT_READ_UNITS / 64];
};

/* Is the file system known to keep direct and buffered I/O on one file coherent? */
bool direct_io_suits(int fd);
/* As file_write of env.h. No other write to the file may run meanwhile: Linux could not drop a
 * cached page that it dirties. AGAIN: the caller has to write all of it through the page cache. */
enum err direct_io_write(struct direct_io *file, int fd, uint64_t offset, const struct env_iov *iov,
                         int count);
/* So many bytes of the file are being read. From any thread. */
void direct_io_note_read(struct direct_io *file, size_t len);

/* Would these bytes be read directly, as part of a large read? This starts no I/O. */
bool direct_io_would_read(struct direct_io *file, int fd, uint64_t offset, size_t len);
/* The same for a read of DIRECT_READ_LEAST to DIRECT_READ_MOST bytes, which the caller makes. */
bool direct_io_claim_read(struct direct_io *file, int fd, uint64_t offset, size_t len);
/* On a worker. Fills reads that lie in order within one claimed range, and are linked by job.next.
 * Those that it could not fill keep a `got` of 0, and have to go through the page cache. */
void direct_io_read(int fd, struct env_read *first);

static inline struct env_read *direct_io_next(const struct env_read *read)
{
    return read->job.next ? OWNER(read->job.next, struct env_read, job) : NULL;
}

#endif
