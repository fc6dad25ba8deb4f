/* SPDX-License-Identifier: MIT
 *
 * shared_sums.h: checksums that come with a shared buffer. The thread that filled the buffer has
 * computed them, so the volume's thread need not read the data.
 */
#ifndef PACTFS_BASE_SHARED_SUMS_H
#define PACTFS_BASE_SHARED_SUMS_H

#include "core/base/bytes.h"

#define SHARED_PAGE 4096u

struct shared_sums {
    const uint8_t *first; /* of `count` consecutive pages */
    uint32_t count;
    uint32_t *of_page; /* checksum32 of each */
};

/* Equals checksum32(data, len). `owner` may be NULL, or own other bytes. */
static inline uint32_t shared_checksum(const struct shared *owner, const uint8_t *data, size_t len)
{
    if (!owner || !owner->sums || len != SHARED_PAGE)
        return checksum32(data, len);
    const uintptr_t offset = (uintptr_t)data - (uintptr_t)owner->sums->first;
    const bool known = offset % SHARED_PAGE == 0 && offset / SHARED_PAGE < owner->sums->count;
    return known ? owner->sums->of_page[offset / SHARED_PAGE] : checksum32(data, len);
}

#endif
