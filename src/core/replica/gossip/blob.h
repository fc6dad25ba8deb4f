/* SPDX-License-Identifier: MIT
 *
 * blob.h: the journal's objects, which are values of any size. For the files of the journal.
 */
#ifndef PACTFS_REPLICA_GOSSIP_BLOB_H
#define PACTFS_REPLICA_GOSSIP_BLOB_H

#include "core/replica/gossip/journal.h"

#define LAZY_INO (UINT64_C(3) << 62) /* no inode has such a number */
enum blob_part {
    BLOB_STATE,
    BLOB_UPDATE,
    BLOB_UNDO,
    BLOB_CALL,
    BLOB_NUMBER,
    BLOB_DEED,
    BLOB_STEPS,
    BLOB_OMITTED,
    BLOB_IMAGE
};
struct object_key blob_key(enum blob_part part, uint64_t seq);
struct blob {
    struct bytes head, body; /* of the head a few thousand bytes */
};
/* There is none yet; the body lies in ws->arena. */
void blob_put(struct workspace *ws, struct object_key key, const struct blob *blob);
/* CORRUPT: there is none. */
enum err blob_get(struct journal *j, struct workspace *ws, struct object_key key, struct blob *out);
/* It will be read: NEED, until all of it is there. *bytes grows by its length. */
enum err blob_want(struct journal *j, struct workspace *ws, struct object_key key, size_t *bytes);
#define AHEAD (1u << 20) /* bytes of blobs that are asked for at once */
/* The head, and the first bytes of the body: so many, if there are, or more. */
enum err blob_peek(struct journal *j, struct workspace *ws, struct object_key key, uint32_t most,
                   struct blob *out);
enum err blob_delete(struct workspace *ws, struct object_key key);

#endif
