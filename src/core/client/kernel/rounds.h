/* SPDX-License-Identifier: MIT
 *
 * rounds.h: revalidating the kernel's pages and size of one file. Private to pages.c, rounds.c
 * and fills.c.
 */
#ifndef PACTFS_CLIENT_KERNEL_ROUNDS_H
#define PACTFS_CLIENT_KERNEL_ROUNDS_H

#include "core/client/kernel/kernel_private.h"

enum round_phase { ROUND_NONE, ROUND_FETCHING, ROUND_DROPPING, ROUND_SIZING, ROUND_PAUSED };

/* Held calls, linked by `next`. */
struct held {
    struct kernel_call *waiting; /* for a round that begins later */
    struct kernel_call *noted;   /* the present round began after the agent had answered them */
};

/* fills.c */
struct short_fills {
    struct held held;     /* `noted`: the present peek began after them */
    uint64_t kernel_size; /* by the last peek that counted */
    struct kernel_job peek, shrink;
    bool peeking, peek_counts;
    struct env_timer pause, bound;
    uint32_t doubled; /* the pause, so many times */
    uint32_t work;    /* peeking, and a shrink: meanwhile the file stays */
};

/* A file with cached descriptors, or with a round. */
struct cached_file {
    struct kernel_cache *cache;
    uint64_t ino;
    uint32_t opens;  /* cached descriptors, with those whose OPEN is held */
    int64_t version; /* no page in the kernel is older, and no reply that it will still accept */
    bool sized;      /* nor is the kernel's size */
    struct held readers; /* GETATTRs for a read, and OPENs: they need pages and size */
    struct held others;  /* other replies that carry the size: they need the pages only */
    struct env_timer bound;
    struct short_fills fills;
    /* The round */
    enum round_phase phase;
    uint32_t tries;
    uint32_t overtaken;     /* by so many own changes that were not held: RO6 */
    struct request request; /* its result is the round's target */
    struct kernel_job job;
    struct env_timer pause;
    void (*idle)(struct cached_file *file); /* after the last round; may free the file */
};

/* Are the kernel's pages of this version or newer, and for a reader also its size? */
bool round_covers(const struct cached_file *file, int64_t version, bool reader);
/* Holds the call until a round has covered its result; it may be answered before this returns. */
void round_hold(struct cached_file *file, struct kernel_call *call);
/* Begins a round unless one runs. It may end, and `idle` run, before this returns. */
void round_begin(struct cached_file *file);
/* Stops holding the replies to truncations that have left less than `size`. */
void round_release_truncations(struct cached_file *file, uint64_t size);
/* Moves the waiting calls to the noted ones. */
void held_note(struct held *held);
/* Holds a short fill until the kernel's size is no larger; it may be answered at once. */
void fills_hold(struct cached_file *file, struct kernel_call *call);

#endif
