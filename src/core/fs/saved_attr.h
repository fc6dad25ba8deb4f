/* SPDX-License-Identifier: MIT
 *
 * saved_attr.h: attributes in a client's journals and ledger, which other releases read. The layout
 * never changes. It has no versions, so those are unknown after loading.
 */
#ifndef PACTFS_FS_SAVED_ATTR_H
#define PACTFS_FS_SAVED_ATTR_H

#include <string.h>

#include "core/base/assert.h"
#include "core/fs/fs.h"

struct saved_attr {
    uint64_t words[11];
};
STATIC_ASSERT(sizeof(struct saved_attr) == offsetof(struct fs_attr, version), "it is a prefix");

static inline struct saved_attr attr_save(const struct fs_attr *attr)
{
    struct saved_attr saved;
    memcpy(&saved, attr, sizeof saved);
    return saved;
}

static inline struct fs_attr attr_load(const struct saved_attr *saved)
{
    struct fs_attr attr = {0};
    memcpy(&attr, saved, sizeof *saved);
    return attr;
}

#endif
