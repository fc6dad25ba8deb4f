/* SPDX-License-Identifier: MIT
 *
 * log.h: appending to the log (log.c), and the segment files made ahead of it (spare.c).
 */
#ifndef PACTFS_STORE_LOG_H
#define PACTFS_STORE_LOG_H

#include "core/env/env.h"
#include "core/store/frame.h"
#include "core/store/segments.h"
#include "core/store/store.h"

/* --- log.c: appending --- */

/* Bytes accepted for the log and not yet written: a run at one place. */
struct log_piece {
    struct log_piece *next;
    struct place place;
    uint32_t len, room; /* room: of data, when it is our own and may still grow */
    uint32_t whole;     /* offset behind the last record that ends in it; 0: none does */
    uint8_t *data;
    struct shared *owner; /* keeps data alive; NULL: data follows this struct */
    bool closed;          /* a job was given it: it must not grow */
    bool written;
};

#define FLUSH_IOV_MAX   256u
#define FLUSH_FILES_MAX 64u

/* One job that writes and/or syncs. */
struct log_flush {
    struct env_job job;
    struct store *store;
    bool busy, sync;
    bool found_no_space; /* a write of its last run did */
    bool lacks_space;    /* L6: from then on, until it has ended */
    bool deferred;       /* L6: it is busy, and waits for the timer */
    uint64_t began_ns;
    struct segment *ahead; /* zeros are written to it behind the log's end, or NULL */
    uint32_t ahead_at;
    struct place start, end; /* the part of the log that it writes */
    struct env_iov iov[FLUSH_IOV_MAX];
    struct {
        struct segment *segment;
        uint32_t offset, iov_first, iov_count;
    } writes[FLUSH_FILES_MAX];
    uint32_t write_count;
    struct segment *syncs[FLUSH_FILES_MAX];
    uint32_t sync_count;
    enum err err;
};

struct log {
    struct segment *head;
    struct log_piece *first, *last; /* in order of their place */
    struct log_piece *unsent;       /* the first not yet given to a job */
    uint64_t pending;               /* bytes in pieces */
    uint64_t appended_bytes;        /* since the store was opened */
    struct place appended, written, durable;
    struct place whole; /* behind the last record that is written; a job may end inside the next */
    bool writes_out;    /* write_out.h */
    uint64_t written_out; /* likewise: up to this LSN */
    uint64_t sequence;    /* of the next record */
    uint32_t incarnation;
    uint32_t segment_size; /* of the segment files that are made now: see spare.c */
    struct log_flush writer, syncer;
    struct segment_list unsynced; /* written to since the last sync began, in order */
    struct store_sync *waiting;   /* in order of lsn */
    bool sync_wanted, timer_running;
    bool outlasts_full_disk; /* L6 */
    uint64_t switched_ns;    /* when the head last changed */
    uint32_t switches;       /* of the head, since the last sync began */
    bool fast;               /* soon after the time before */
    uint32_t small;          /* jobs in a row that wrote little */
    bool wrote_ahead; /* the writer ran since the last sync began: now the sync comes first */
    struct env_timer timer;
};

/* L6 of log.c */
static inline bool log_lacks_space(const struct log *log)
{
    return log->writer.lacks_space || log->syncer.lacks_space;
}

/* What a record is for says how many of the segments that are held back are kept from it
 * (spare.c). */
enum log_claim {
    CLAIM_NEW,     /* all */
    CLAIM_SHIPPED, /* all but one: the primary has committed it already */
    CLAIM_FREES,   /* all but two, never the last */
    CLAIM_CLEANER, /* none */
};

/* Appends one record; the entries' places are filled in. AGAIN: a segment is being made; NOSPC,
 * LIMIT, FAILED. */
struct append {
    struct entry *entries;
    uint32_t count;
    struct stamp stamp;
    uint32_t flags;     /* of the frame */
    uint64_t kept_from; /* as in record_out */
    enum log_claim claim;
    /* where the payload is: in one run, kept alive by owner (NULL: it is copied); or one write for
     * each entry; or payloads[i], which is copied */
    struct bytes payload;
    struct shared *owner;
    const struct write *writes;
    const uint8_t *const *payloads;
    /* in: the encoded Record, or empty: it is made from the entries; out: as it is in the log, in
     * memory that stays until the loop goes on */
    struct bytes head;
};
enum err log_append(struct store *store, struct append *append);
/* The next record goes into another segment. AGAIN: there is none ready; NOSPC; FAILED. */
enum err log_seal(struct store *store);
void log_init(struct store *store);
void log_release(struct store *store); /* frees what waits; for store_free */
/* Starts what can be started: writes, syncs. Called after appends and at the end of jobs. */
void log_kick(struct store *store);
/* The bytes at `place`, when they are not in a file yet: NULL or a pointer to `len` bytes. */
const uint8_t *log_pending_bytes(struct store *store, struct place place, uint32_t len);
bool log_idle(const struct store *store);

/* --- spare.c: segment files made ahead --- */

#define SPARE_BATCH 4u
struct spare_job {
    struct env_job job;
    struct store *store;
    struct env_file *files[SPARE_BATCH];
    uint32_t size;                /* of each */
    uint32_t first, wanted, made; /* numbers from `first` on */
    uint32_t essential;           /* so many are tried even if no space is reported */
    enum err err;
    bool busy;
};
void spare_kick(struct store *store);
/* Segments are from now on large enough for so many bytes, up to limits.segment_bytes. Changes no
 * file: for a store that is being opened. */
void spare_size_for(struct store *store, uint64_t bytes);
/* The head is full: enlarges it and the spares, if the store has outgrown their size. */
void spare_grow(struct store *store, enum log_claim claim);
/* Enlarges the head and the spares to hold so many bytes. After an error (NOSPC) they are as
 * before. */
enum err spare_enlarge(struct store *store, uint64_t bytes);
/* A spare has become the head: see how fast they go, and make more. */
void spare_taken(struct store *store);
uint32_t spare_count(const struct store *store);
/* May a record with the claim go into what is left of the head? */
bool spare_head_open(const struct store *store, enum log_claim claim);
/* Is there one that the claim may have? */
bool spare_may_take(const struct store *store, enum log_claim claim);
/* Takes the next spare as head; NULL when there is none that the claim may have. */
struct segment *spare_take(struct store *store, enum log_claim claim);
void spare_timer_fired(struct env_timer *timer);
/* Makes segment files, blocking: also for store_open. Fills made and files; the error is that of
 * the first that could not be made. */
void spare_make(struct spare_job *spare);
/* Makes the one that a store needs to begin with; OK on a full disk too. Before the loop runs. */
enum err spare_first(struct store *store);
void spare_start(struct store *store); /* on the loop, after that */
/* Gives a spare's disk space up, so that a checkpoint can be written on a full disk. */
bool spare_sacrifice(struct store *store);
bool spare_is_expendable(const struct store *store); /* there is one to give up */
/* Gives up what was made for a log that ran fast, now that it rests. */
void spare_trim(struct store *store);

#endif
