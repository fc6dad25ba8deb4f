/* SPDX-License-Identifier: MIT
 *
 * attributes.h: reads what a mount says about itself (io/fuse/volume_attribute.h).
 */
#ifndef PACTFS_CLI_TXN_ATTRIBUTES_H
#define PACTFS_CLI_TXN_ATTRIBUTES_H

#include <sys/xattr.h>

#include "core/jobs/fields.h"

/* `out` is zeroed, and stays empty if `path` is on no mount that has this attribute. */
static inline void txn_attribute_read(const char *path, const char *name, struct fields *out)
{
    uint8_t value[16384];
    const ssize_t len = getxattr(path, name, value, sizeof value);
    if (len > 0)
        (void)fields_decode((struct bytes){value, (size_t)len}, out);
}

#endif
