/* SPDX-License-Identifier: MIT
 *
 * disk.h: the directory that caches one volume's files. All mounts of a home share it.
 *
 *     HOME/cache/UUID/state          size limit, bytes in use, the volume's name; also the lock
 *     HOME/cache/UUID/blocks/        pieces of files: the data, then a checksum for each 32 KiB
 *     HOME/cache/UUID/unpublished/   drafts (draft.h)
 *
 * Invariants
 *   CD1  A piece's name identifies its contents, so a piece never changes and needs no lock to be
 *        read. Nothing is synced: the checksums, which also cover the name, detect a torn piece.
 *   CD2  Space is taken only under the lock, after the least recently used pieces have made room.
 *        The directory stays within its limit, and leaves 5 % of the disk free, at most 1 GiB.
 *        It also leaves 5 % of the inodes, at most 65,536.
 *   CD3  Drafts count toward the limit, and are never evicted to make room.
 *   CD4  Only the owner can read the directory. A deleted one is created again.
 *
 * All functions but disk_usage block, and may be called from several threads.
 */
#ifndef PACTFS_IO_CACHE_DISK_H
#define PACTFS_IO_CACHE_DISK_H

#include "core/env/env.h"

#define PIECE_SIZE         (1u << 20)
#define DISK_LIMIT_DEFAULT (UINT64_C(10) << 30)
#define DISK_LIMIT_LEAST   (UINT64_C(8) << 20)
#define DISK_NAME_MAX      64u

struct disk;

struct disk_place {
    const char *home, *uuid;
    const char *volume; /* its name; NULL: as recorded */
    uint64_t limit;     /* bytes; 0: as recorded, or DISK_LIMIT_DEFAULT */
};

struct piece_key {
    uint64_t ino, index;
    uint64_t version; /* differs whenever the contents do */
    uint32_t length;  /* 1 to PIECE_SIZE */
};

struct disk_usage {
    uint64_t limit, pieces, drafts; /* bytes */
    uint64_t capacity;              /* for pieces, given the drafts and the disk's free space */
    bool short_of_space;            /* the disk, and not the limit, bounds the capacity now */
    char volume[DISK_NAME_MAX];
};

/* Copies `place`, and touches nothing yet. Never NULL. */
struct disk *disk_new(const struct disk_place *place);
void disk_free(struct disk *disk);
const char *disk_path(const struct disk *disk);
/* As of the last time that this process held the lock; zeros before. */
struct disk_usage disk_usage(struct disk *disk);
/* The space that the pieces of such a file take. */
uint64_t disk_cost(uint64_t file_size);

/* Errors of the following: ACCES also if another user owns the directory; LOCKED if another process
 * keeps the lock for seconds; NOSPC if the disk is full; LIMIT if drafts fill the cache. */

/* Creates the directory if necessary, and updates disk_usage. */
enum err disk_open(struct disk *disk);
/* Also evicts what exceeds CD2. `recount`: first measures the directory. */
enum err disk_trim(struct disk *disk, bool recount);
/* Removes all pieces. */
enum err disk_clear(struct disk *disk);

/* Reads into.len bytes from `offset` in the piece, and marks it as used; with into.len 0 it only
 * does the latter. NOENT: it is not there. CORRUPT: it is damaged. */
enum err disk_load(struct disk *disk, const struct piece_key *key, uint32_t offset,
                   struct env_iov into);
/* Replaces a damaged one. */
enum err disk_store(struct disk *disk, const struct piece_key *key, const uint8_t *data);

/* --- for draft.c --- */

/* Takes the lock, with room for `bytes` more. Not held after an error. */
enum err disk_lock(struct disk *disk, uint64_t bytes);
/* Drafts have grown by so many bytes meanwhile. */
void disk_unlock(struct disk *disk, int64_t grown);
/* The descriptor of unpublished/, once the lock has been held. It stays the disk's. */
int disk_drafts(const struct disk *disk);
/* As pwrite(2) and pread(2) of all bytes. Reading beyond the end gives CORRUPT. */
enum err disk_write_all(int fd, struct bytes data, uint64_t offset);
enum err disk_read_all(int fd, struct env_iov into, uint64_t offset);
/* Calls `each` for the names in a directory that do not begin with a dot. */
enum err disk_each_name(int dir, void (*each)(void *ctx, const char *name), void *ctx);

#endif
