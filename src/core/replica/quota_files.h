/* SPDX-License-Identifier: MIT
 *
 * quota_files.h: what one commit does to the charges of files with numbered versions
 * (fs/quota_kept.h). quota_use.c notes its writes here, and then counts the result.
 */
#ifndef PACTFS_REPLICA_QUOTA_FILES_H
#define PACTFS_REPLICA_QUOTA_FILES_H

#include "core/base/hash_table.h"
#include "core/fs/quota_kept.h"
#include "core/store/store.h"

struct quota_file {
    struct inode was, is; /* a missing one has the mode 0 */
    uint64_t superseded;  /* pages */
    /* After quota_files_settle: */
    uint64_t pages_before, pages_after;
    struct kept_versions kept;
    struct bytes stored, value; /* of its record, before and after; empty: there is none */
};

struct quota_files {
    struct store *store;
    struct arena *arena;     /* of the files */
    struct hash_table table; /* is to be freed */
};

/* The commit concerns this inode, as the store has it. It stays so unless `is` is set. */
struct quota_file *quota_files_note(struct quota_files *files, const struct inode *was);
struct quota_file *quota_files_at(const struct quota_files *files, uint32_t index);
/* With `charges` false, charges only end or move. CORRUPT, or an error of the store. */
enum err quota_files_settle(struct quota_files *files, bool charges);

/* The record of a file; without any version if it has none. Errors as above. */
enum err quota_files_load(struct store *store, uint64_t ino, struct kept_versions *out);

#endif
