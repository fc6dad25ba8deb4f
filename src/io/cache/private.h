/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of the file cache share.
 *
 *   file_cache.c   the executor; reads outside of editions' transactions; the disk's health
 *   version.c      versions of files, and the keys of their pieces
 *   reading.c      reading one version from the disk, and fetching missing pieces
 *   download.c     the background download of open files
 *   writing.c      requests in editions' transactions: drafts
 *   upload.c       sending a draft to the primary
 */
#ifndef PACTFS_IO_CACHE_PRIVATE_H
#define PACTFS_IO_CACHE_PRIVATE_H

#include <sys/queue.h>

#include "io/cache/draft.h"
#include "io/cache/file_cache.h"

#define FROZEN_ATTRS  256u /* powers of two */
#define FILES_WATCHED 1024u

/* Where a version's block map and data are asked for. */
struct source {
    uint64_t txn; /* one that shows the version; 0: the volume, which may have moved on */
    struct fs_cred cred;
    struct fs_handle handle; /* of the open file that reads */
};

struct map_fetch;

struct file_version {
    TAILQ_ENTRY(file_version) link;
    struct fs_attr attr;
    uint32_t refs;
    uint64_t **segments; /* of piece_key.version, as far as they were fetched */
    struct map_fetch *fetch;
    bool downloaded; /* all pieces were seen on the disk, and none has been missed since */
};

enum reading_goal {
    READING_DATA,  /* the bytes, in `into` */
    READING_PIECE, /* the pieces, on the disk or on their way there */
    READING_KEY,   /* only their keys */
};

/* The caller's memory until `done`. */
struct reading {
    struct file_cache *cache;
    struct file_version *version;
    struct source source;
    enum reading_goal goal;
    struct range range; /* within the version's size; `from` advances */
    uint8_t *into;
    void (*done)(struct reading *reading, bool ok); /* once, maybe at once */
    /* private */
    struct reading *next; /* among those that wait for the same thing */
    struct piece_key key;
};

struct frozen_attr {
    uint64_t txn;
    struct fs_attr attr;
};

/* FC6 */
struct churn {
    uint64_t ino;
    int64_t version;
    uint64_t seen_ns;       /* when that was first seen */
    uint32_t quick_changes; /* in a row */
};

struct call_frame;
struct downloads;
struct fetch;
struct load;
struct writing;

struct file_cache {
    struct executor executor; /* first */
    struct file_cache_options options;
    struct file_cache_status status;
    struct call_frame *frames;
    uint32_t jobs;
    TAILQ_HEAD(version_list, file_version) versions; /* most recently used first */
    uint32_t version_count;
    struct frozen_attr frozen[FROZEN_ATTRS];
    struct churn churn[FILES_WATCHED];
    struct fetch *fetches;
    uint32_t fetch_count;
    struct reading *starved; /* wait for a fetch to end */
    LIST_HEAD(, load) loads; /* for which readings wait */
    uint32_t hung;           /* CR4: jobs that were given up, and have not ended */
    uint32_t store_ticks;
    bool storing;
    struct downloads *downloads;
    struct writing *writings;
    struct env_timer timer;
    struct env_job trim;
    enum err trimmed, logged;
    bool counted, trimming;
    void (*drained)(void *ctx);
    void *drained_ctx;
};

/* --- file_cache.c --- */

/* Ends a request that the cache was given. */
void cache_answer(struct file_cache *cache, struct request *request);
/* Hands `op` to the executor below, as the cache's own request; `done` runs once, maybe at once,
 * and begins with cache_answered. request->ctx is the caller's; `into` is for a read. */
void cache_ask(struct file_cache *cache, struct request *request, const struct fs_op *op,
               uint8_t *into, void (*done)(struct request *request));
void cache_answered(struct file_cache *cache);
/* Runs a job; its `done` begins with cache_job_done. */
void cache_submit(struct file_cache *cache, struct env_job *job, void (*run)(struct env_job *job),
                  void (*done)(struct env_job *job));
void cache_job_done(struct file_cache *cache);
/* The outcome of storing a piece. After an error none is fetched for some seconds. */
void cache_note_store(struct file_cache *cache, enum err err);
/* May the file be in the cache? / Is there room now for pieces that take so many bytes? */
bool cache_covers(const struct file_cache *cache, const struct fs_attr *attr);
bool cache_has_room(const struct file_cache *cache, uint64_t bytes);
__attribute__((format(printf, 2, 3))) void cache_log(const struct file_cache *cache,
                                                     const char *format, ...);
/* Without what points into the request's memory. */
struct fs_cred cred_copy(const struct fs_cred *cred);

/* --- version.c --- */

bool file_version_same(const struct fs_attr *a, const struct fs_attr *b);
/* With a reference, for file_version_put. */
struct file_version *file_version_get(struct file_cache *cache, const struct fs_attr *attr);
void file_version_put(struct file_version *version);
void file_version_forget_all(struct file_cache *cache);
/* False: the block map has to be fetched first. key->version is 0 for a hole. */
bool file_version_key(const struct file_version *version, uint64_t index, struct piece_key *key);
/* Fetches the part of the map that the reading needs next; then reading_resume. */
void file_version_fetch_map(struct reading *reading);

/* --- reading.c --- */

void reading_start(struct reading *reading);
/* Continues, or fails, each of a list of waiting readings. */
void reading_resume(struct reading *list, bool ok);
/* Every two seconds: gives up waiting for a disk that hangs. */
void reading_tick(struct file_cache *cache);

/* --- download.c --- */

void downloads_new(struct file_cache *cache);
void downloads_stop(struct file_cache *cache);
void downloads_free(struct file_cache *cache);

/* --- writing.c --- */

/* NULL: the transaction is no edition's. */
struct writing *writing_find(const struct file_cache *cache, uint64_t txn);
/* Ends with cache_answer. */
void writing_execute(struct writing *writing, struct request *request);

/* --- upload.c --- */

/* The caller's memory until `done`; the draft and the ranges do not change meanwhile. */
struct upload {
    struct file_cache *cache;
    const struct draft *draft;
    const struct ranges *ranges;                       /* not empty */
    struct fs_op op;                                   /* a write without offset and value */
    void (*done)(struct upload *upload, enum err err); /* once, later */
    struct fs_attr attr; /* out: after the write that the primary made last */
    /* private */
    uint64_t at, bytes;
    uint32_t parts;
    enum err err;
};
void upload_start(struct upload *upload);

#endif
