/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the change feed share.
 *
 *   feed.c      the list of events, their release, and closes
 *   commits.c   the events of a commit
 *   steps.c     those of a transaction that takes several commits
 *   names.c     their paths
 *   reading.c   the part of an event that one reader may see
 */
#ifndef PACTFS_REPLICA_FEED_PRIVATE_H
#define PACTFS_REPLICA_FEED_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/replica/feed/feed.h"
#include "core/replica/feed/names.h"
#include "core/store/observer.h"

struct feed_event {
    enum event_kind kind;
    bool is_dir;
    struct stamp stamp;
    uint64_t session;
    uint64_t unlinked;          /* as in struct event */
    struct feed_name *at;       /* NULL: a rescan of everything */
    struct feed_name *from;     /* RENAME; else NULL */
    struct feed_name *replaced; /* RENAME: what had the new name; or NULL */
};

/* What one commit does to one entry or inode. */
struct feed_change {
    enum event_kind kind;    /* REMOVE, CREATE, MODIFY or ATTRIB */
    struct feed_entry entry; /* of the last two, only entry.ino */
    struct feed_name *name;
    uint32_t depth, index;
    uint32_t step; /* of its transaction, if that has several; 0: it was written ahead */
    bool moved;    /* the same inode has both a REMOVE and a CREATE */
};

/* What a commit is to a transaction that takes several. */
enum feed_phase {
    PHASE_NONE,
    PHASE_HIDDEN,  /* it changes only what no name leads to */
    PHASE_APPLIES, /* a part takes effect */
    PHASE_LAST,    /* the rest does */
    PHASE_ABORTED, /* nothing of it is left */
};

struct feed_step {
    uint64_t txn;
    enum feed_phase phase;
};

struct feed {
    struct store_observer observer;
    struct feed_options options;
    struct arena scratch;
    struct feed_names names;
    /* Event n is events[n % options.events], for first <= n < next. */
    struct feed_event *events;
    uint64_t first, released, next;
    uint64_t merges_from;        /* FE4 */
    struct hash_table writers;   /* the last writer of each file */
    struct hash_table steppings; /* transactions between two of their commits */
    uint32_t held_count;         /* of all their changes */
    /* The commit that is being made. */
    struct feed_author author;
    struct feed_step step;
    struct feed_change *changes;
    uint32_t change_count, change_room;
    bool forgets_directories, unreadable;
};

static inline struct feed_event *feed_event_at(const struct feed *feed, uint64_t number)
{
    INVARIANT(feed->first <= number && number < feed->next);
    return &feed->events[number % feed->options.events];
}

/* feed.c. Appends an event of the newest commit, and takes over its names. */
void feed_append(struct feed *feed, struct feed_event event);
/* The newest commit has created or written this file. True: an earlier MODIFY stands for that. */
bool feed_written(struct feed *feed, uint64_t ino, enum event_kind kind);
/* Appends an event with all present names of the inode, if it has some. */
void feed_append_inode(struct feed *feed, enum event_kind kind, uint64_t ino, uint64_t session);

/* commits.c: the functions of `observer`. */
void commits_before(struct store_observer *observer, const struct write_set *writes);
void commits_after(struct store_observer *observer);
/* Appends to `changes`. */
struct feed_change *commits_note(struct feed *feed, enum event_kind kind, struct feed_entry entry);
/* Gives a change the present path of its entry. */
void commits_name(struct feed *feed, struct feed_change *change);
/* Sorts `changes` by inode, and pairs removals with creations. True: a directory moves. */
bool commits_mark_moves(struct feed *feed);

/* steps.c. Before the differences of a commit are noted: sets `step`, and then `author`. */
void steps_recognise(struct feed *feed, const struct write_set *writes);
/* Of a commit that is a step. Before it, its changes are held. After it, they are replaced by none,
 * or by all of the transaction's. */
void steps_hold(struct feed *feed);
void steps_end(struct feed *feed);
void steps_free(struct feed *feed);

/* reading.c. Appends the event as the reader sees it, which may be nothing. */
void reading_add(struct feed *feed, const struct feed_reader *reader, uint64_t number,
                 struct text *events);
void reading_add_rescan(struct text *events, uint64_t number, uint64_t since_ns);

#endif
