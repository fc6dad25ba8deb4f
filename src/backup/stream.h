/* SPDX-License-Identifier: MIT
 *
 * stream.h: the states of a local volume as a chain of backups that is never stored. A thread
 * writes each backup into a pipe, from which the caller restores it.
 *
 * Invariants
 *   ST1  From backup_stream_begin to backup_stream_end, only that thread uses the source.
 *   ST2  States come oldest first, and each is an increment of the one before. One store has one
 *        history, so no timelines are compared.
 */
#ifndef PACTFS_BACKUP_STREAM_H
#define PACTFS_BACKUP_STREAM_H

#include <pthread.h>

#include "backup/chain.h"
#include "backup/save.h"

/* Zero, but for `source`, which is open and not held. */
struct backup_stream {
    struct source *source;
    /* private */
    uint64_t at;      /* of the last state */
    struct save save; /* of the last state */
    pthread_t thread;
    int fd;
    enum err err; /* the thread's */
};

/* The snapshot with this number, or with 0 the present state. `before` is the last state, or NULL.
 * After OK, *out is reached (bt_reach) and backup_stream_end must follow. With a sentence. */
enum err backup_stream_begin(struct backup_stream *stream, uint64_t snapshot,
                             const struct chain *before, struct chain *out,
                             struct store_error *error);
/* `restored` is the result of reading the chain. OK: that is OK too, and the chain had all of the
 * state. After an error, which has a sentence, the chain has been freed. */
enum err backup_stream_end(struct backup_stream *stream, struct chain *chain, enum err restored,
                           struct store_error *error);
/* Has a file changed since the last state? */
enum err backup_stream_find_change(struct backup_stream *stream, bool *changed);
void backup_stream_free(struct backup_stream *stream);

#endif
