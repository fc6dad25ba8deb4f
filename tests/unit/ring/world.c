/* SPDX-License-Identifier: MIT
 *
 * world.c: see world.h.
 */
#include "world.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "sim/signer.h"

#define DELAY_MS 60u /* of a message, at most */

struct world_event {
    uint64_t at_ms;
    enum { TICK, REQUEST, REPLY } kind;
    uint32_t cell, incarnation; /* that ticks, or has asked */
    enum ring_task task;
    uint32_t to;
    uint64_t number;              /* of the record by which `to` was addressed */
    struct ring_message *message; /* NULL in a REPLY: a timeout */
};

/* --- a heap of events --- */

static void push(struct world *world, struct world_event event)
{
    world->events = grow(world->events, world->event_count, &world->event_room, sizeof event);
    uint32_t at = world->event_count++;
    for (; at && world->events[(at - 1) / 2].at_ms > event.at_ms; at = (at - 1) / 2)
        world->events[at] = world->events[(at - 1) / 2];
    world->events[at] = event;
}

static struct world_event pop(struct world *world)
{
    struct world_event *events = world->events;
    struct world_event first = events[0], last = events[--world->event_count];
    uint32_t at = 0;
    for (uint32_t child; (child = 2 * at + 1) < world->event_count; at = child) {
        child += child + 1 < world->event_count && events[child + 1].at_ms < events[child].at_ms;
        if (events[child].at_ms >= last.at_ms)
            break;
        events[at] = events[child];
    }
    events[at] = last;
    events[world->event_count].message = NULL; /* it has another owner now */
    return first;
}

/* --- cells --- */

static int64_t wall_s(const struct world *world)
{
    return world->epoch_s + (int64_t)(world->now_ms / 1000);
}

struct ring_record world_record(const struct world *world, uint32_t i, uint8_t subject,
                                uint64_t number)
{
    struct ring_location location = {.subject = {subject},
                                     .number = number,
                                     .expires = wall_s(world) + RING_LIFETIME_S,
                                     .name = "cell",
                                     .address_count = 1,
                                     .addresses = {"host:4700"}};
    struct ring_record record;
    ring_record_sign(world->cells[i].signer, &location, &record);
    return record;
}

static int by_position(const void *a, const void *b)
{
    uint64_t one = ((const struct world_cell *)a)->record.member;
    uint64_t other = ((const struct world_cell *)b)->record.member;
    return (one > other) - (one < other);
}

static uint32_t index_of(const struct world *world, const struct ring_record *member)
{
    uint32_t low = 0, high = world->count - 1;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (world->cells[middle].record.member < member->member)
            low = middle + 1;
        else
            high = middle;
    }
    INVARIANT(world->cells[low].record.member == member->member);
    return low;
}

struct world *world_new(uint32_t count, uint64_t seed)
{
    struct world *world = zalloc(sizeof *world);
    world->cells = zarray(count, sizeof *world->cells);
    world->count = count;
    world->epoch_s = 1800000000;
    chance_seed(&world->chance, seed);
    for (uint32_t i = 0; i < count; i++) {
        world->cells[i].world = world;
        world->cells[i].signer = sim_signer_new(seed, i);
        world->cells[i].record = world_record(world, i, 0, 1);
    }
    qsort(world->cells, count, sizeof *world->cells, by_position);
    return world;
}

void world_free(struct world *world)
{
    for (uint32_t i = 0; i < world->count; i++) {
        ring_free(world->cells[i].ring);
        free(world->cells[i].signer);
    }
    for (uint32_t i = 0; i < world->event_count; i++)
        free(world->events[i].message);
    free(world->events);
    free(world->cells);
    free(world);
}

static uint64_t after_delay(struct world *world)
{
    return world->now_ms + 1 + chance_below(&world->chance, DELAY_MS);
}

static void send_request(void *ctx, enum ring_task task, const struct ring_record *to,
                         const struct ring_message *request)
{
    struct world_cell *cell = ctx;
    struct world *world = cell->world;
    struct ring_message *copy = allocated(malloc(sizeof *copy));
    memcpy(copy, request, offsetof(struct ring_message, successors));
    world->requests++;
    push(world,
         (struct world_event){after_delay(world), REQUEST, (uint32_t)(cell - world->cells),
                              cell->incarnation, task, index_of(world, to), to->number, copy});
}

void world_start(struct world *world, uint32_t i, uint32_t contact)
{
    struct world_cell *cell = &world->cells[i];
    INVARIANT(!cell->ring);
    cell->ring = ring_new(&cell->record, send_request, cell, chance_next(&world->chance));
    ring_introduce(cell->ring, &world->cells[contact].record);
    push(world, (struct world_event){.at_ms = after_delay(world),
                                     .kind = TICK,
                                     .cell = i,
                                     .incarnation = cell->incarnation});
}

void world_stop(struct world *world, uint32_t i)
{
    ring_free(world->cells[i].ring);
    world->cells[i].ring = NULL;
    world->cells[i].incarnation++;
}

void world_restart(struct world *world, uint32_t i)
{
    struct ring *old = world->cells[i].ring;
    world->cells[i].ring = NULL;
    world->cells[i].incarnation++;
    world_start(world, i, i);
    for (uint32_t k = 0; k < old->contact_count; k++)
        ring_introduce(world->cells[i].ring, &old->contacts[k].record);
    ring_free(old);
}

bool world_is_member(const struct world *world, uint32_t i)
{
    return world->cells[i].ring && world->cells[i].ring->joined;
}

uint32_t world_any_member(struct world *world)
{
    for (;;) {
        uint32_t i = chance_below(&world->chance, world->count);
        if (world_is_member(world, i))
            return i;
    }
}

struct ring *world_reach(const struct world *world, const struct ring_record *member)
{
    const struct world_cell *cell = &world->cells[index_of(world, member)];
    return cell->record.number == member->number ? cell->ring : NULL;
}

/* --- Zave's invariants --- */

static uint32_t first_live_successor(const struct world *world, uint32_t i)
{
    const struct ring *ring = world->cells[i].ring;
    for (uint32_t k = 0;; k++) {
        INVARIANT(k < ring->successor_count); /* OneLiveSuccessor */
        uint32_t next = index_of(world, &ring->successors[k]);
        if (world_is_member(world, next))
            return next;
    }
}

bool world_may_fail(const struct world *world, uint32_t i)
{
    for (uint32_t m = 0; m < world->count; m++) {
        uint32_t others = 0;
        if (m == i || !world_is_member(world, m))
            continue;
        for (uint32_t k = 0; k < world->cells[m].ring->successor_count; k++) {
            uint32_t next = index_of(world, &world->cells[m].ring->successors[k]);
            others += next != i && world_is_member(world, next);
        }
        if (others == 0)
            return false;
    }
    return !world->cells[i].base;
}

/* BaseNotSkipped */
static void check_base(const struct world *world, uint32_t i)
{
    const struct ring *ring = world->cells[i].ring;
    for (uint32_t k = 0; k < ring->successor_count; k++) {
        uint32_t next = index_of(world, &ring->successors[k]);
        while ((i = (i + 1) % world->count) != next)
            INVARIANT(!world->cells[i].base);
    }
}

/* AtLeastOneRing, AtMostOneRing, ConnectedAppendages: every member reaches one base member.
 * OrderedRing: the way from there back to it goes round once. */
static void check_invariants(const struct world *world)
{
    uint32_t base = 0, rounds = 0;
    while (!world->cells[base].base)
        base++;
    for (uint32_t i = 0; i < world->count; i++) {
        if (!world_is_member(world, i))
            continue;
        check_base(world, i);
        uint32_t at = i, steps = 0;
        do {
            uint32_t next = first_live_successor(world, at);
            rounds += i == base && next <= at;
            at = next;
            INVARIANT(++steps <= world->count);
        } while (at != base);
    }
    INVARIANT(rounds == 1);
}

/* --- running --- */

static void deliver(struct world *world, struct world_event event)
{
    struct world_cell *to = &world->cells[event.to];
    struct ring_message *request = event.message;
    event.kind = REPLY;
    event.message = NULL;
    event.at_ms = world->now_ms + RING_TIMEOUT_MS;
    if (to->ring && to->record.number == event.number &&
        to->side == world->cells[event.cell].side) {
        event.message = allocated(malloc(sizeof *request));
        event.at_ms = after_delay(world);
        ring_answer(to->ring, request, event.message);
        ring_tick(to->ring, world->now_ms, wall_s(world));
    }
    free(request);
    push(world, event);
}

static void step(struct world *world, struct world_event event)
{
    struct world_cell *cell = &world->cells[event.cell];
    world->now_ms = event.at_ms;
    if (event.kind == REQUEST) {
        deliver(world, event);
        return;
    }
    if (event.incarnation == cell->incarnation) {
        if (event.kind == REPLY)
            ring_reply(cell->ring, event.task, event.message);
        ring_tick(cell->ring, world->now_ms, wall_s(world));
        event.at_ms += RING_TICK_MS;
        if (event.kind == TICK)
            push(world, event);
        else if (world->checks && event.task == RING_STABILISING) /* no other changes a list */
            check_invariants(world);
    }
    free(event.message);
}

void world_run(struct world *world, uint64_t ms)
{
    uint64_t end_ms = world->now_ms + ms;
    while (world->event_count && world->events[0].at_ms <= end_ms)
        step(world, pop(world));
    world->now_ms = end_ms;
}

static bool is_ideal(const struct world *world, uint32_t i)
{
    const struct world_cell *cell = &world->cells[i];
    const struct ring *ring = cell->ring;
    uint32_t count = 0;
    for (uint32_t k = (i + 1) % world->count; k != i && count < RING_SUCCESSORS;
         k = (k + 1) % world->count) {
        const struct world_cell *next = &world->cells[k];
        if (!next->ring || next->side != cell->side)
            continue;
        if (count == ring->successor_count ||
            world_reach(world, &ring->successors[count]) != next->ring ||
            (count == 0 && next->ring->predecessor.member != cell->record.member))
            return false;
        count++;
    }
    return ring->joined && count == ring->successor_count;
}

bool world_is_ideal(const struct world *world)
{
    for (uint32_t i = 0; i < world->count; i++)
        if (world->cells[i].ring && !is_ideal(world, i))
            return false;
    return true;
}

uint64_t world_settle(struct world *world, uint64_t most_ms)
{
    uint64_t begun_ms = world->now_ms;
    while (!world_is_ideal(world) && world->now_ms - begun_ms < most_ms)
        world_run(world, RING_TICK_MS);
    return world->now_ms - begun_ms;
}
