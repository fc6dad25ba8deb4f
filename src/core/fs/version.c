/* SPDX-License-Identifier: MIT
 *
 * version.c: see version.h.
 */
#include "core/fs/version.h"

#include "core/base/mark.h"

#define SPREAD UINT64_C(0x9e3779b97f4a7c15) /* odd, so distinct leads have distinct products */
/* No clock can make a counter skip to where it has no room left. */
#define SKIP_MOST (INT64_MAX - (INT64_C(1) << 56))

int64_t fs_version_next(int64_t version, int64_t now)
{
    if (MUTANT(version_is_time))
        return now;
    return now > version && now <= SKIP_MOST ? now : (int64_t)((uint64_t)version + 1);
}

/* Without a lead it is the ctime, which peers of release 0.4 compare. */
int64_t fs_version_tag(const struct fs_attr *attr)
{
    const uint64_t lead = (uint64_t)fs_version_lead(attr->version, attr->ctime);
    return (int64_t)((uint64_t)attr->ctime + lead * SPREAD);
}

bool fs_version_precedes(const struct fs_attr *a, const struct fs_attr *b)
{
    return a->version && b->version ? a->version < b->version : a->ctime < b->ctime;
}

bool fs_same_contents(const struct fs_attr *a, const struct fs_attr *b)
{
    const bool known = a->data_version && b->data_version && !MUTANT(version_is_time);
    return (!known || a->data_version == b->data_version) && a->mtime == b->mtime &&
           a->size == b->size;
}
