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

/* A salvage has found a file removed on one side and changed on the other: it is listed. */
struct kept_notice {
    uint64_t dir, ino;
    struct bytes name;
};

/* A salvage could not make a change of its node: it is listed. */
struct unmade_notice {
    uint64_t dir, ino;
    uint32_t node;
    uint8_t fate;      /* enum apart_fate */
    struct bytes name; /* empty: whichever the inode has */
};

/* A salvage has copied a version of the file `from` into `to`. Open files follow. */
struct reroute_notice {
    uint64_t from, to;
    struct stamp head; /* the last update of that version */
    uint64_t unshared; /* its author's updates from this time on were only on that side */
    bool replaces;     /* `to` takes the place of `from`, so all its writers follow */
};

/* A salvage has copied a version of its file `original`. */
#define COPY_CLOCK_MAX 255u
struct copy_notice {
    uint64_t copy, original;
    uint64_t place;     /* trace_linked of the name that the copy is about to get */
    struct bytes clock; /* of that version (replica/gossip/rebuild/inode_clock.h) */
};

/* A salvage is complete: the volume has the effects of the updates that the clock covers. */
struct merge_notice {
    struct bytes clock; /* as put_past writes it */
};

struct fs_op kept_notice_encode(const struct kept_notice *notice, struct arena *arena);
struct fs_op unmade_notice_encode(const struct unmade_notice *notice, struct arena *arena);
struct fs_op reroute_notice_encode(const struct reroute_notice *notice, struct arena *arena);
struct fs_op copy_notice_encode(const struct copy_notice *notice, struct arena *arena);
struct fs_op merge_notice_encode(const struct merge_notice *notice);
struct fs_op snapshot_notice_encode(const struct snapshot_notice *notice);
struct fs_op expiry_notice_encode(const struct expiry_notice *notice);
/* False: the update's operation is something else. */
bool snapshot_notice_decode(const struct fs_op *op, struct snapshot_notice *out);
bool expiry_notice_decode(const struct fs_op *op, struct expiry_notice *out);
bool kept_notice_decode(const struct fs_op *op, struct kept_notice *out);
bool unmade_notice_decode(const struct fs_op *op, struct unmade_notice *out);
bool reroute_notice_decode(const struct fs_op *op, struct reroute_notice *out);
bool copy_notice_decode(const struct fs_op *op, struct copy_notice *out);
bool merge_notice_decode(const struct fs_op *op, struct merge_notice *out);
bool is_salvage_notice(const struct fs_op *op); /* one of these five */

#endif
