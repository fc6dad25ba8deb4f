/* SPDX-License-Identifier: MIT
 *
 * world.h: simulated cells that run core/ring over a network with random delays. A request to a
 * cell that is down, has moved or is partitioned away times out.
 */
#ifndef PACTFS_TESTS_RING_WORLD_H
#define PACTFS_TESTS_RING_WORLD_H

#include "core/ring/ring.h"

struct world_cell {
    struct world *world;
    struct signer *signer;
    struct ring_record record; /* its number stands for the cell's addresses */
    struct ring *ring;         /* NULL: it is down */
    uint32_t incarnation, side;
    bool base; /* never fails */
};

struct world {
    struct world_cell *cells; /* in the order of the ring */
    uint32_t count;
    struct chance chance;
    uint64_t now_ms, requests;
    int64_t epoch_s;
    bool checks; /* Zave's invariants, after each step */
    struct world_event *events;
    uint32_t event_count, event_room;
};

struct world *world_new(uint32_t count, uint64_t seed);
void world_free(struct world *world);

/* A record that cell `i` signs about `subject`; 0 stands for the cell itself. */
struct ring_record world_record(const struct world *world, uint32_t i, uint8_t subject,
                                uint64_t number);
/* With one contact, unless that is the cell itself. */
void world_start(struct world *world, uint32_t i, uint32_t contact);
void world_stop(struct world *world, uint32_t i);
/* With the contacts that it had. */
void world_restart(struct world *world, uint32_t i);
bool world_is_member(const struct world *world, uint32_t i);
/* Zave's assumption: it is not of the base, and not the last live member in any list. */
bool world_may_fail(const struct world *world, uint32_t i);
uint32_t world_any_member(struct world *world);
/* The running cell with this record; NULL: none. */
struct ring *world_reach(const struct world *world, const struct ring_record *member);

void world_run(struct world *world, uint64_t ms);
/* On each side, every list and predecessor is what it should be. */
bool world_is_ideal(const struct world *world);
/* Runs until then, for `most_ms` at most, and returns how long it took. */
uint64_t world_settle(struct world *world, uint64_t most_ms);

#endif
