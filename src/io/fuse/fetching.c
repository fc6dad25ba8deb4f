/* SPDX-License-Identifier: MIT
 *
 * fetching.c: see fetching.h.
 */
#include "io/fuse/fetching.h"

#include <fcntl.h>

#include "io/cache/file_cache.h"
#include "io/fuse/private.h"

void fetching_begun(struct mount *mount, uint64_t file, int flags, const struct fs_op *opener)
{
    if (mount->options.cache && (flags & O_ACCMODE) != O_WRONLY && !(flags & O_TRUNC))
        file_cache_opened(mount->options.cache, file, opener->ino, opener->cred);
}

void fetching_ended(struct mount *mount, uint64_t file)
{
    if (mount->options.cache)
        file_cache_closed(mount->options.cache, file);
}
