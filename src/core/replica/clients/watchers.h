/* SPDX-License-Identifier: MIT
 *
 * watchers.h: serves the change feed (replica/feed/feed.h) to clients, and takes their notices of
 * closed files. The invariants are in watchers.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_WATCHERS_H
#define PACTFS_REPLICA_CLIENTS_WATCHERS_H

#include "core/base/hash_table.h"
#include "core/env/env.h"
#include "core/replica/clients/bound.h"
#include "core/wire/message.h"

#define WATCHERS_MAX 1024u /* of one volume */

struct call;
struct clients;
struct feed;
struct awaited_close;

/* All zero while nobody watches, but for `events` and the closes. */
struct watchers {
    uint32_t events; /* as in feed_options */
    struct feed *feed;
    uint64_t heard_ns;
    struct hash_table polls;
    struct env_timer timer;
    bool timer_runs;
    struct awaited_close *closes; /* that wait for their session's changes */
    uint32_t close_count, close_room;
};

void watchers_asked(struct clients *c, uint32_t from, const struct message *m);  /* WATCH */
void watchers_closes(struct clients *c, uint32_t from, const struct message *m); /* CLOSES */
/* The call's change is about to be committed. */
void watchers_committing(const struct call *call);
/* The next commit writes new inodes of this transaction ahead; 0: it does not. */
void watchers_writing_ahead(struct clients *c, uint64_t txn);
/* The call has been executed, with or without success. */
void watchers_executed(const struct call *call);
/* Ends the polls of bound clients that were made with other groups than their users have now. */
void watchers_follow_users(struct clients *c, bound_user_fn *user_of, void *ctx);
void watchers_tick(struct clients *c);
/* This replica leads no more. */
void watchers_end(struct clients *c);

#endif
