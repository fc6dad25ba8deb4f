/* SPDX-License-Identifier: MIT
 *
 * notices.h: gossip updates that change no file.
 *
 * All releases store and send them as the dismissal of a conflict (listings.h), so that one which
 * does not know a kind passes it on. Only notices.c knows which field carries what. Bytes are not
 * copied.
 */
#ifndef PACTFS_WIRE_NOTICES_H
#define PACTFS_WIRE_NOTICES_H

#include "core/fs/fs.h"

/* Every replica shall keep, or delete, a snapshot. */
struct snapshot_notice {
    uint64_t number;
    bool deletes;
    struct bytes object; /* of one that is taken: see fs_snapshot_decode */
};

/* The traces of removed names are not needed any more. */
struct expiry_notice {
    uint64_t until;     /* every replica has all updates up to this time */
    struct bytes names; /* as replica/gossip/removed.c lists them */
};

struct fs_op snapshot_notice_encode(const struct snapshot_notice *notice);
struct fs_op expiry_notice_encode(const struct expiry_notice *notice);
/* False: the update's operation is something else. */
bool snapshot_notice_decode(const struct fs_op *op, struct snapshot_notice *out);
bool expiry_notice_decode(const struct fs_op *op, struct expiry_notice *out);

#endif
