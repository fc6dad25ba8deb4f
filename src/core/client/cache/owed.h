/* SPDX-License-Identifier: MIT
 *
 * owed.h: a change that the client has answered, and now asks the primary to make. Private to
 * write_back.c and joining.c.
 */
#ifndef PACTFS_CLIENT_CACHE_OWED_H
#define PACTFS_CLIENT_CACHE_OWED_H

#include "core/client/journal/unsent.h"
#include "core/fs/batch.h"

struct owed {
    struct request request; /* first */
    struct remote *remote;
    struct owed *next, *all; /* free ones; all of them */
    uint64_t sequence;
    uint64_t touched[UNSENT_TOUCHED];
    uint32_t touched_count;
    struct unsent_entry *entry; /* in the journal; or NULL */
    struct bytes data;          /* groups, names and value: in `owner`, or else in `bytes` */
    struct shared *owner;       /* the caller's buffer of a large write, or that of a joined one */
    size_t owner_room;          /* for the data of a joined write; otherwise 0 */
    uint8_t *bytes;
    size_t room;
    uint64_t moved_pages; /* D11 of write_back.c */
    enum fs_batch batch;
    struct program_id program;
};

#endif
