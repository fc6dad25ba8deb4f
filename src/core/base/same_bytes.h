/* SPDX-License-Identifier: MIT
 *
 * same_bytes.h: equality of byte ranges. An empty one may have no data. Not in constant time.
 */
#ifndef PACTFS_BASE_SAME_BYTES_H
#define PACTFS_BASE_SAME_BYTES_H

#include "core/base/bytes.h"

static inline bool same_bytes(struct bytes a, struct bytes b)
{
    return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

#endif
