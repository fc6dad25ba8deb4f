/* SPDX-License-Identifier: MIT
 *
 * worker_notes.h: the job workers of a machine, for status and the dashboard. Each keeps a note in
 * HOME/workers, locked while it lives, so that nobody has to read a queue in a mount that may hang:
 *
 *     {"worker", "queue", "slots", "running", "paused": why it takes no jobs, or null, ...}
 */
#ifndef PACTFS_NODE_WORKER_NOTES_H
#define PACTFS_NODE_WORKER_NOTES_H

#include <jansson.h>

/* Replaces the note. *held is its descriptor, at first -1. Failures are ignored: the home may be
 * another user's. */
void worker_notes_write(const char *home, const char *worker, const json_t *note, int *held);

/* The notes of those that live; it removes the others. The caller's. */
json_t *worker_notes_read(const char *home);

#endif
