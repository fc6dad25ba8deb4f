/* SPDX-License-Identifier: MIT
 *
 * starved.h: commits that wait until the disk has room. The law is in starved.c.
 */
#ifndef PACTFS_REPLICA_STARVED_H
#define PACTFS_REPLICA_STARVED_H

#include "core/env/env.h"
#include "core/store/store.h"

struct chunk_keeper;
struct request;

/* A request's part of it. */
struct starving {
    uint64_t since; /* when it first had no room; 0: it has not waited */
    uint64_t bytes; /* that it takes */
    bool frees;     /* it gives more back */
};

struct starved {
    struct env *env;
    struct store *store;
    struct request *first, **end;
    struct env_timer timer;
    void (*resume)(struct request *request); /* of local.c: makes another attempt */
    enum store_space elsewhere;              /* with the other replicas of the volume */
    struct chunk_keeper *chunks;             /* empties the logs; or NULL */
    uint64_t most_ns;                        /* that a request waits */
    enum err late;                           /* its answer then */
    bool moves;                              /* X4 */
    bool given_up;                           /* somebody waited in vain: nobody else waits */
};

void starved_init(struct starved *starved, struct env *env, struct store *store,
                  void (*resume)(struct request *request));
/* Is there room for what the request is about to commit? OK: yes, or the commit itself says what is
 * wrong; AGAIN: the attempt is to be undone, and the request handed to starved_wait; NOSPC,
 * MOVED, or `late`. */
enum err starved_ask(struct starved *starved, struct request *request,
                     const struct write_set *writes, bool frees);
void starved_wait(struct starved *starved, struct request *request);
/* Those who wait are answered at once; one may free everything. */
void starved_end(struct starved *starved);

#endif
