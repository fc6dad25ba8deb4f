/* SPDX-License-Identifier: MIT
 *
 * apart_log.h: what is done on a machine's copy, as it is written down and read again; for the
 * files of apart_private.h.
 */
#ifndef PACTFS_AGENT_APART_LOG_H
#define PACTFS_AGENT_APART_LOG_H

#include "core/client/offline/apart.h"

/* As request.record: writes down what the request has changed. */
enum err log_write_down(struct request *request);
void log_load(struct apart_agent *a); /* what the note and the log say */
void log_keep(struct apart_agent *a); /* the note */
/* Reads the changes behind kept.done up to kept.round_end into the round. */
enum err log_read(struct apart_agent *a);
/* Forgets some of those up to kept.done: one bounded step. */
void log_forget(struct apart_agent *a);
uint64_t log_last(const struct apart_agent *a);
/* All up to this one are in the log, or never will be. */
uint64_t log_written(const struct apart_agent *a);
/* The next number is given to a change that may be written down later. */
uint64_t log_promise(struct apart_agent *a);
void log_settle(struct apart_agent *a, uint64_t number); /* it has been, or never will be */

struct log_walk {
    uint64_t from, to;   /* numbers of changes */
    struct arena *arena; /* has what a change points at */
    bool (*each)(struct log_walk *walk, uint64_t number, const struct apart_change *change);
    void *ctx;
};
/* In their order, until `each` answers false. Errors are those of the store. */
enum err log_each(const struct apart_agent *a, struct log_walk *walk);

#endif
