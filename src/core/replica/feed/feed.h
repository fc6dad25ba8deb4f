/* SPDX-License-Identifier: MIT
 *
 * feed.h: the change feed of a primary: its latest commits as a numbered list of events. Each
 * watcher is only a position in that list, so no watcher can delay a writer. The invariants are in
 * feed.c; docs/internals/feed.md gives the design.
 */
#ifndef PACTFS_REPLICA_FEED_FEED_H
#define PACTFS_REPLICA_FEED_FEED_H

#include "core/fs/fs.h"
#include "core/store/store.h"
#include "core/wire/events.h"

#define FEED_EVENTS_MAX 65536u /* that are kept by default */

struct feed;

struct feed_options {
    struct env *env;
    struct store *store; /* both outlive it; the feed becomes its observer */
    uint64_t epoch;      /* random, and not 0 */
    uint32_t events;     /* that are kept; 0: FEED_EVENTS_MAX */
    /* There is work for feed_advance. It runs inside commits, so it must not call the store. */
    void (*wake)(void *ctx);
    void *ctx;
};

/* Who makes a commit. */
struct feed_author {
    uint64_t session;      /* 0: the replica itself */
    uint64_t sequence;     /* as in message_behind */
    uint64_t writes_ahead; /* the transaction whose new inodes it writes (clients/spill.c); or 0 */
    bool changes;          /* it is an operation of the file service, and no upkeep */
    bool finishes;         /* it is a transaction, so the files that it writes are closed */
};

/* Who reads the feed. */
struct feed_reader {
    uint64_t dir, session;
    struct fs_cred cred;
    struct bytes scopes; /* core/wire/scopes.h; empty: no limits */
};

struct feed *feed_new(const struct feed_options *options);
void feed_free(struct feed *feed); /* accepts NULL */

/* Holds for the next commit only. */
void feed_attribute(struct feed *feed, struct feed_author author);
/* A lookup has found this entry, which may save a search. */
void feed_hint(struct feed *feed, uint64_t dir, uint64_t bucket, uint64_t ino);
/* All changes that the notice follows have been made. `trusted`: its sender may write every file,
 * so it is also believed about one whose writer is not known. */
void feed_close(struct feed *feed, uint64_t session, const struct close_notice *notice,
                bool trusted);
/* A write that its client had answered has failed, so the file's next close is a rescan. */
void feed_write_failed(struct feed *feed, uint64_t ino);
/* Events may be missing here. */
void feed_gap(struct feed *feed);

enum feed_work { FEED_IDLE, FEED_UNCOMMITTED, FEED_SEARCHING };
/* Takes one bounded step of a search for names, and releases the events up to `committed` to the
 * readers. Returns why it has to be called again. */
enum feed_work feed_advance(struct feed *feed, struct stamp committed);

/* The position behind every commit so far. */
struct feed_position feed_end(struct feed *feed);
/* Appends the released events that the reader may see to `events`, until that has about `most`
 * bytes, and advances *position. A position that the feed does not have yields a rescan. */
void feed_read(struct feed *feed, const struct feed_reader *reader, struct feed_position *position,
               struct text *events, size_t most);

#endif
