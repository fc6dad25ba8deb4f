/* SPDX-License-Identifier: MIT
 *
 * whole_file.h: small files, read and written as one. Blocking.
 */
#ifndef PACTFS_IO_WHOLE_FILE_H
#define PACTFS_IO_WHOLE_FILE_H

#include <sys/types.h>

#include "core/base/bytes.h"
#include "core/base/err.h"

#define WHOLE_FILE_MAX (1u << 20) /* bytes that are read */

/* What is in it, with a NUL behind; the caller's, by free. `len` may be NULL. NULL with errno:
 * EFBIG when it is longer. */
char *whole_file_read(const char *path, size_t *len);

/* It holds this or, after a crash, what it held: written beside it (PATH.new), synced, renamed, its
 * directory synced. With a sentence. Several processes may write at once, and one of them wins;
 * all but the first use PATH.TID.new, which a kill leaves behind. */
enum err whole_file_write(const char *path, struct bytes data, mode_t mode,
                          struct store_error *error);

#endif
