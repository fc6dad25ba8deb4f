/* SPDX-License-Identifier: MIT */
#include "core/replica/reconcile/ino_set.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/bytes.h"

#define ROOM_FIRST 256u /* a power of two */

static uint64_t *place_of(const struct ino_set *set, uint64_t ino)
{
    uint32_t at = (uint32_t)checksum64(&ino, sizeof ino, 0) & (set->room - 1);
    while (set->slots[at] && set->slots[at] != ino)
        at = (at + 1) & (set->room - 1);
    return &set->slots[at];
}

bool ino_set_has(const struct ino_set *set, uint64_t ino)
{
    return set->count && *place_of(set, ino) == ino;
}

/* A quarter stays free, so that the way to a number is short. */
static void make_room(struct ino_set *set)
{
    if (set->count * 4 < set->room * 3)
        return;
    struct ino_set larger = {.count = set->count, .room = set->room ? 2 * set->room : ROOM_FIRST};
    larger.slots = zarray(larger.room, sizeof *larger.slots);
    for (uint32_t i = 0; i < set->room; i++)
        if (set->slots[i])
            *place_of(&larger, set->slots[i]) = set->slots[i];
    free(set->slots);
    *set = larger;
}

void ino_set_add(struct ino_set *set, uint64_t ino)
{
    make_room(set);
    uint64_t *place = place_of(set, ino);
    set->count += *place == 0;
    *place = ino;
}

void ino_set_free(struct ino_set *set)
{
    free(set->slots);
    *set = (struct ino_set){0};
}
