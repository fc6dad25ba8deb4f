/* SPDX-License-Identifier: MIT
 *
 * change.h: a change that was answered, as the journal and the files of kept changes store it: a
 * head in the machine's byte order, and data (groups, name, second name and value, in this order).
 */
#ifndef PACTFS_CLIENT_JOURNAL_CHANGE_H
#define PACTFS_CLIENT_JOURNAL_CHANGE_H

#include "core/fs/fs.h"
#include "core/fs/saved_attr.h"

#define UNSENT_TOUCHED 8u

/* An error by its name, which other versions share. */
struct unsent_err {
    char name[16];
};

struct unsent_change {
    uint64_t sum; /* of all that follows, and the data */
    uint64_t sequence;
    union {
        uint64_t precondition;
        uint64_t token; /* of the call, in an edition's log */
    };
    uint64_t touched[UNSENT_TOUCHED]; /* the inodes that it writes; then zeros */
    uint64_t subject, size_after;     /* the inode of its result; its size, or for a write 0 */
    int64_t now;
    uint64_t ino, ino2, new_ino, offset;
    union {
        uint64_t rdev;
        uint64_t length; /* of FS_FALLOCATE */
    };
    uint64_t version_time;
    struct saved_attr attr;
    uint32_t version_node, code, uid, gid, powers, mode, umask, flags, set, life;
    uint32_t group_count, name_len, name2_len, value_len;
};

/* In a file of kept changes, the data follows, padded to a multiple of 8 bytes. */
struct kept_change {
    struct unsent_err reason;
    struct unsent_change change;
};

struct unsent_err unsent_err_pack(enum err err);
enum err unsent_err_unpack(const struct unsent_err *err); /* IO if it is unknown */

/* Completes a head that has its members from `sequence` to `size_after`. */
void unsent_change_pack(struct unsent_change *change, const struct fs_op *op, struct bytes data);
/* The same for a caller that has the checksum64 of the data. */
void unsent_change_pack_summed(struct unsent_change *change, const struct fs_op *op,
                               uint64_t data_sum);
uint64_t unsent_change_size(const struct unsent_change *change); /* of its data */
/* `data` is aligned, and may be longer; `op` points into it. False: something is damaged. */
bool unsent_change_unpack(const struct unsent_change *change, struct bytes data, struct fs_op *op);
/* Of a change in a journal. False: a mount still sends it, or hands it to its hoard. */
bool kept_change_is_refused(const struct kept_change *kept);
/* Takes the next intact change from the aligned bytes of a file. False: there is none. */
bool kept_change_next(struct bytes *rest, struct kept_change *kept, struct fs_op *op);

static inline uint64_t unsent_padded(uint64_t size)
{
    return (size + 7) & ~UINT64_C(7);
}

#endif
