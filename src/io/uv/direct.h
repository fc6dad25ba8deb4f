/* SPDX-License-Identifier: MIT
 *
 * direct.h: large writes into a preallocated file bypass the page cache (O_DIRECT). Allocating,
 * clearing and writing back its pages would be a third of a replica's work on a large file.
 */
#ifndef PACTFS_IO_UV_DIRECT_H
#define PACTFS_IO_UV_DIRECT_H

#include "core/env/env.h"

#define DIRECT_IO_PIECE (64u << 10) /* pieces up to this size are small files and metadata */
#define DIRECT_IO_LEAST (1u << 20)  /* bytes in larger ones; less is worth caching */

/* Of an open file; all zero at first. */
struct direct_io {
    _Atomic uint64_t written_ns; /* when its last large write began */
};

/* Is the file system known to keep direct and buffered I/O on one file coherent? */
bool direct_io_suits(int fd);
/* As file_write of env.h. No other write to the file may run meanwhile: Linux could not drop a
 * cached page that it dirties. AGAIN: the caller has to write all of it through the page cache. */
enum err direct_io_write(struct direct_io *file, int fd, uint64_t offset, const struct env_iov *iov,
                         int count);
/* So many bytes of the file are being read. From any thread. */
void direct_io_note_read(struct direct_io *file, size_t len);

#endif
