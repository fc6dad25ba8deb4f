/* SPDX-License-Identifier: MIT
 *
 * draft.h: the unpublished changes of one open file, in the cache's directory (disk.h).
 *
 *     unpublished/ID.data   sparse: the written bytes at their offsets
 *     unpublished/ID.log    a header, then one record for each write and each change of size
 *
 * Invariants
 *   DR1  The file's contents are: the base version up to `kept`, zeros from there to `size`, and
 *        the data file wherever `written` says so.
 *   DR2  Data is written before its record, so after a killed process the log describes every
 *        completed write. Nothing is synced.
 *   DR3  The process that uses a draft holds a lock on its log. An unlocked draft is *saved*: its
 *        changes were not published. An unlocked one with an empty log is garbage.
 *   DR4  A saved draft is deleted only by the user, unless it is *failed*: a program got an error
 *        for its changes. Failed ones yield to newer ones, so that retries cannot fill the cache.
 *
 * All functions block. One thread at a time uses a draft. Errors are those of disk.h.
 */
#ifndef PACTFS_IO_CACHE_DRAFT_H
#define PACTFS_IO_CACHE_DRAFT_H

#include "io/cache/disk.h"
#include "io/cache/ranges.h"

#define DRAFT_ID_SIZE 9u

/* The file, and the version on which the changes are based. */
struct draft_base {
    uint64_t ino, size;
    int64_t mtime;
    char name[256]; /* its last component; "": unknown */
};

struct draft_contents {
    struct draft_base base;
    uint64_t kept, size;
    struct ranges written;
    bool overflowed; /* the changes did not fit, and only the report is left */
    int failure;     /* DR4: the program's errno; 0: none is known */
    bool cut_short;  /* a write has failed, so the program had more to write */
};

struct draft {
    struct disk *disk;
    char id[DRAFT_ID_SIZE];
    struct draft_contents contents;
    int data, log;
    uint64_t log_size;
    uint64_t charged; /* of the cache's size */
};

/* `random` chooses the ID. */
enum err draft_create(struct disk *disk, const struct draft_base *base, uint32_t random,
                      struct draft **out);
/* After an error the range holds old or new bytes. LIMIT also if there are too many ranges. */
enum err draft_write(struct draft *draft, uint64_t offset, struct bytes data);
/* Gives the file this size, and then fills `zeros`, which may be empty, with zeros. */
enum err draft_reshape(struct draft *draft, uint64_t size, struct range zeros);
/* Copies the written bytes of that part of the file into `into`, and leaves its other bytes. */
enum err draft_overlay(const struct draft *draft, uint64_t offset, struct env_iov into);
/* Frees the data. A crash is still reported. */
void draft_overflow(struct draft *draft);
/* DR4. Records the error. Then, if drafts take over half of the cache, deletes the oldest other
 * failed ones until the saved ones take a quarter. Returns how many. */
uint32_t draft_fail(struct draft *draft, int number, bool cut_short);
/* A crash is no longer reported. The data can still be read. */
void draft_published(struct draft *draft);
/* Of a published draft: frees the data from `offset` on. */
void draft_release(struct draft *draft, uint64_t offset);
/* Both free `draft`: the first saves its files, the second deletes them. */
void draft_close(struct draft *draft);
void draft_discard(struct draft *draft);

/* --- saved drafts; the disk must have been opened --- */

/* NOENT: there is none with this ID. BUSY: it is in use. */
enum err draft_open(struct disk *disk, const char *id, struct draft **out);
/* DR3. A process leaves garbage if it ends while it creates, publishes or deletes a draft. Its
 * successor must call this before it writes, because its own draft needs the same ID. */
void draft_collect_garbage(struct disk *disk);
/* Calls `each` with every saved draft, which is valid during the call. Deletes garbage. */
void draft_each(struct disk *disk, void (*each)(void *ctx, const struct draft *draft), void *ctx);
/* Nanoseconds since 1970 of its last write. */
uint64_t draft_time(const struct draft *draft);
/* False: parts of the base version are needed. */
bool draft_is_complete(const struct draft_contents *contents);
/* Makes the changes in the file `fd`, which holds the base version if that is needed. */
enum err draft_apply(const struct draft *draft, int fd);

/* Reads a log up to its first torn or invalid record. False: it has no header. Otherwise the caller
 * frees out->written. */
bool draft_decode(struct bytes log, struct draft_contents *out);

#endif
