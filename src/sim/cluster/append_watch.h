/* SPDX-License-Identifier: MIT
 *
 * append_watch.h: watches the appends that reach chunk servers, and the references that reach
 * replicas. No page may come with two contents, and a reference only after every page up to its end
 * has come to its whole chain, of `least` or more (DI1 and DI2 of core/client/direct/direct.h).
 */
#ifndef PACTFS_SIM_CLUSTER_APPEND_WATCH_H
#define PACTFS_SIM_CLUSTER_APPEND_WATCH_H

#include "core/wire/message.h"

#define SIM_CHUNK_PAGES 48u

/* All zero at first, but for `least`. */
struct append_watch {
    uint32_t least;
    struct watched_chunk *chunks;
    uint32_t count, room;
};

/* The message arrives at node `to`. A sentence if it breaks a rule; else NULL. */
const char *append_watch_see(struct append_watch *watch, uint32_t to, const struct message *message,
                             struct arena *arena);
void append_watch_free(struct append_watch *watch);

#endif
