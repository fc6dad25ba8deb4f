/* SPDX-License-Identifier: MIT
 *
 * fetcher.h: fetches the pages that a hoard lacks (store/elsewhere.h) from the primary, apart from
 * the log, and without delaying the client's own requests on a slow link.
 *
 * Invariants
 *   FT1  A page that is elsewhere, in a range that was added, of a file that is wanted, is in a
 *        queued range or in a fetch.
 *   FT2  Only missing pages are asked for, and none by two fetches at once.
 *   FT3  The pages under way fit a congestion window (base/congestion.h).
 *   FT4  Searching only reads the store, and goes on while the fetcher is paused.
 */
#ifndef PACTFS_REPLICA_OFFLINE_FETCHER_H
#define PACTFS_REPLICA_OFFLINE_FETCHER_H

#include "core/replica/group.h"
#include "core/store/elsewhere.h"

#define FETCHER_SPARE (UINT64_C(192) << 20) /* of the disk, for offline changes */

struct fetcher;

struct fetcher_options {
    struct env *env;
    struct group *group; /* all of these outlive it */
    struct store *store;
    uint64_t retry_ns; /* a fetch without progress is repeated after this time */
    bool (*wants)(void *ctx, uint64_t ino);
    void (*failed)(struct group *group, enum err err); /* the store has */
    void *ctx;
};

/* Never NULL. It is paused. */
struct fetcher *fetcher_new(const struct fetcher_options *options);
void fetcher_stop(struct fetcher *f); /* its timer; a process that has died needs not */
void fetcher_free(struct fetcher *f);
/* These blocks may lack pages, now or after the commit that is being made. */
void fetcher_add(struct fetcher *f, struct block_range range);
/* It neither sends nor stores anything until the next tick. */
void fetcher_pause(struct fetcher *f);
/* From time to time, while the store may be filled. */
void fetcher_tick(struct fetcher *f);
/* OBJECTS with the stamp ZERO. */
void fetcher_deliver(struct fetcher *f, uint32_t from, const struct message *message);
/* Nothing of FT1 is missing. */
bool fetcher_is_done(const struct fetcher *f);
/* The disk is nearly full, so nothing is asked for. */
bool fetcher_lacks_space(const struct fetcher *f);

#endif
