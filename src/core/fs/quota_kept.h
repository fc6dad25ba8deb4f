/* SPDX-License-Identifier: MIT
 *
 * quota_kept.h: the pages that a file's last numbered versions keep, however old they are
 * (store/numbered.c). They are part of what its accounts retain (Q2 of quota.h).
 *
 * Invariants
 *   QK1  A superseded page is charged to the file's last version, which is the newest that can
 *        have it. No version is charged more pages than the file had when its first one went.
 *   QK2  A charge ends when its version is no longer among the last ones, or the file is removed.
 *   QK3  A file that takes the place of another (V3 of closed.h) takes over its charges, and is
 *        charged for all its pages.
 *   QK4  A file has a record exactly while it has a charge. The record is in the annex (Q9 of
 *        quota_state.h).
 */
#ifndef PACTFS_FS_QUOTA_KEPT_H
#define PACTFS_FS_QUOTA_KEPT_H

#include "core/fs/quota_state.h"
#include "core/store/policy.h"

#define QUOTA_KEPT_BYTES (9u + NUMBERED_MOST * 16u) /* of a record, at most */

struct kept_versions {
    uint64_t left; /* QK1: so many pages can still be charged to the newest of them */
    uint32_t count;
    struct kept_version {
        uint64_t number, pages;
    } all[NUMBERED_MOST]; /* by ascending number */
};

/* Behind the annexes of all accounts. `ino` is below QUOTA_IDS. */
static inline struct object_key quota_kept_key(uint64_t ino)
{
    return quota_annex_key((struct quota_account){QUOTA_MARK, ino}, QUOTA_TERMS);
}

/* The inode whose record has this key; 0: it is another key. */
uint64_t quota_kept_inode(const struct object_key *key);

/* Into `out`, of QUOTA_KEPT_BYTES. Empty: QK4. */
struct bytes quota_kept_encode(const struct kept_versions *kept, uint8_t *out);
/* False: it is no such record. */
bool quota_kept_decode(struct bytes value, struct kept_versions *out);

uint64_t quota_kept_pages(const struct kept_versions *kept);
/* QK1: `file`, as it was before, loses so many pages. */
void quota_kept_charge(struct kept_versions *kept, const struct inode *file, uint64_t pages);
/* QK3 */
void quota_kept_inherit(struct kept_versions *heir, const struct kept_versions *from);
/* QK2: the volume keeps the `last` versions up to the number `latest`. */
void quota_kept_trim(struct kept_versions *kept, uint64_t latest, uint32_t last);

#endif
