/* SPDX-License-Identifier: MIT
 *
 * ship.h: a record from another replica, taken apart and looked at: for ship.c and adopt.c.
 */
#ifndef PACTFS_STORE_SHIP_H
#define PACTFS_STORE_SHIP_H

#include "core/store/store_private.h"

struct shipment {
    struct stamp stamp; /* of the record */
    struct entry *entries;
    uint32_t count; /* in the store's arena, as what they point to */
    /* NULL, or the bytes of each entry: some are not wanted here, and the record is made anew */
    const uint8_t **payloads;
};

/* DECODE: not a record, or of kinds that are not replicated; CORRUPT: the payload does not match
 * its checksums; LIMIT: larger than a segment. `flags`: as the frame shall have. */
enum err shipment_open(struct store *store, const struct store_shipped *shipped, uint32_t flags,
                       struct shipment *out);
/* The same, but any store accepts pages that are elsewhere. */
enum err shipment_open_lossy(struct store *store, const struct store_shipped *shipped,
                             uint32_t flags, struct shipment *out);
/* Leaves out the bytes that are not wanted here (elsewhere.h). */
void shipment_thin(struct store *store, const struct store_shipped *shipped, struct shipment *s);
/* What is to be appended of it. */
struct append shipment_append(const struct store_shipped *shipped, const struct shipment *s);

#endif
