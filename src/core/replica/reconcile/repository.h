/* SPDX-License-Identifier: MIT
 *
 * repository.h: a directory with all these names is a git repository, whatever it is called, and so
 * a set (AP10 of replay.h). Git decides it in the same way. The rarest name comes first.
 */
#ifndef PACTFS_REPLICA_RECONCILE_REPOSITORY_H
#define PACTFS_REPLICA_RECONCILE_REPOSITORY_H

#include "core/base/bytes.h"

#define REPOSITORY_NAMES 3u

static inline struct bytes repository_name(uint32_t which)
{
    static const char *const names[REPOSITORY_NAMES] = {"HEAD", "objects", "refs"};
    return bytes_from(names[which]);
}

#endif
