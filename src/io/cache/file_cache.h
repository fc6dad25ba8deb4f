/* SPDX-License-Identifier: MIT
 *
 * file_cache.h: an executor between a mount and its volume that keeps file contents on the local
 * disk. With `whole_files` it is the download/upload model of AFS (Howard et al. 1988). Otherwise
 * it keeps only what is read, and passes all changes on: FC3 to FC5 do not apply.
 *
 * Invariants
 *   FC1  A read returns what the volume would return. It first learns the file's version from the
 *        executor below, mostly under a lease, and uses only pieces of that version (reading.c).
 *   FC2  Whatever goes wrong in the cache, the request goes to the volume instead. The exception is
 *        a draft that cannot be read back: that is an error.
 *   FC3  An open file is downloaded in the background until its last close (download.c). A file
 *        that does not fit is read remotely, and evicts nothing.
 *   FC4  Writes of an edition (core/client/transaction/editions.h) go to a draft. They are uploaded
 *        before any other change in its transaction, and before the commit (writing.c).
 *   FC5  A draft is deleted when it is published or loses a conflict. After any other failure, or a
 *        crash, it is saved for the user, and never published by itself. After an error the cache
 *        keeps only the newest ones (DR4 of draft.h).
 *   FC6  Without `whole_files`, a file that keeps changing is read remotely. Each new version would
 *        cost a block map and a whole piece.
 */
#ifndef PACTFS_IO_CACHE_FILE_CACHE_H
#define PACTFS_IO_CACHE_FILE_CACHE_H

#include "core/client/executor.h"
#include "core/client/transaction/editions.h"
#include "io/cache/disk.h"

struct file_cache;

/* All stay the caller's, and outlive the cache. */
struct file_cache_options {
    struct env *env;
    struct executor *inner;
    struct disk *disk;
    bool whole_files;
    bool sealed_only; /* files may change without leases being recalled until they are immutable */
    bool frozen;      /* `inner` shows a past state */
    /* The timeline that wrote this offset (core/base/timeline.h), or 0. May be NULL. */
    uint64_t (*timeline_at)(void *ctx, uint64_t offset);
    void *ctx;
};

struct file_cache_status {
    uint64_t hit_bytes;     /* read from the disk */
    uint64_t fetched_bytes; /* downloaded into the cache */
    uint64_t damaged;       /* pieces that failed their checksum */
    enum err failure;       /* why the cache takes nothing now; or OK */
    uint32_t in_flight;     /* its own requests to `inner` */
};

struct file_cache *file_cache_new(const struct file_cache_options *options);
/* Requests in a transaction that is no edition's must not change a file that they read. */
struct executor *file_cache_executor(struct file_cache *cache);
/* For editions_options. */
struct edition_observer file_cache_observer(struct file_cache *cache);

/* Does a saved draft hold the changes that had this edition_transaction.origin? It blocks. */
bool file_cache_has_saved(struct disk *disk, uint64_t origin);

/* A program has opened a file for reading / has closed a file. `file` is unique to the opening. */
void file_cache_opened(struct file_cache *cache, uint64_t file, uint64_t ino, struct fs_cred cred);
void file_cache_closed(struct file_cache *cache, uint64_t file);

struct file_cache_status file_cache_status(const struct file_cache *cache);

/* No request is under way, and no edition is left. Stops all downloads, and calls done(ctx) from
 * the loop when the cache may be freed. */
void file_cache_drain(struct file_cache *cache, void (*done)(void *ctx), void *ctx);
void file_cache_free(struct file_cache *cache);

#endif
