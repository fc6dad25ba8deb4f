/* SPDX-License-Identifier: MIT
 *
 * check_private.h: what check.c and check_quota.c share.
 */
#ifndef PACTFS_FS_CHECK_PRIVATE_H
#define PACTFS_FS_CHECK_PRIVATE_H

#include "core/fs/check.h"
#include "core/fs/quota.h"

enum reach { REACH_UNKNOWN, REACH_WALKING, REACH_ROOT, REACH_NOWHERE };

struct fs_check_node {
    uint64_t ino, size, pages, parent, entries, xattr_bytes, tree;
    uint32_t mode, nlink, uid, gid;
    /* what was found */
    uint64_t kept_pages; /* quota_kept.h */
    uint64_t found_pages, found_entries, found_xattr_bytes;
    uint32_t names, subdirs;
    uint32_t long_pages; /* of attributes that lie in blocks, less the pages found */
    bool marked;
    bool stray;
    bool mixed; /* something in it counts for another limit */
    bool gone_through_later;
    uint8_t reach;
};

/* What the records say of an account, and what was found. */
struct fs_check_account {
    struct quota_account account;
    struct quota_limit limit;
    struct quota_use use, found;
    bool limited;
};

typedef struct fs_check_node node;

__attribute__((format(printf, 2, 3))) void check_report(struct fs_check *check, const char *format,
                                                        ...);
/* NULL: there is no such inode. */
node *check_find(struct fs_check *check, uint64_t ino);

/* check_quota.c: fs/quota.h, Q1 to Q3. */
void check_quota_name(node *dir, const node *child);
void check_quota_record(struct fs_check *check, const struct object_key *key, struct bytes value);
void check_quota_end(struct fs_check *check);

/* check_chunks.c: fs/extent.h, X1 to X3. */
void check_extent(struct fs_check *check, const struct object_key *key, struct bytes value);
void check_chunk(struct fs_check *check, const struct object_key *key, struct bytes value);
void check_chunks_end(struct fs_check *check);

#endif
