/* SPDX-License-Identifier: MIT
 *
 * name_hints.c: see name_hints.h. A set-associative cache: an inode is in one of the WAYS slots of
 * the set that its hash selects.
 */
#include "core/replica/name_hints.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define WAYS       8u
#define SIZE_LEAST 256u

static uint64_t hash(uint64_t ino)
{
    return ino * UINT64_C(0x9e3779b97f4a7c15);
}

static struct name_hint *set_of(const struct name_hints *hints, uint64_t ino)
{
    return &hints->slots[(hash(ino) >> 32 & (hints->size / WAYS - 1)) * WAYS];
}

static struct name_hint *slot_with(struct name_hint *set, uint64_t ino)
{
    for (uint32_t i = 0; i < WAYS; i++)
        if (set[i].ino == ino)
            return &set[i];
    return NULL;
}

struct name_hint *name_hints_find(const struct name_hints *hints, uint64_t ino)
{
    return hints->size && ino ? slot_with(set_of(hints, ino), ino) : NULL;
}

/* Each set splits in two, so every hint finds a slot. */
static void enlarge(struct name_hints *hints)
{
    const struct name_hints old = *hints;
    hints->size = old.size ? 2 * old.size : SIZE_LEAST;
    hints->slots = zarray(hints->size, sizeof *hints->slots);
    for (uint32_t i = 0; i < old.size; i++) {
        if (!old.slots[i].ino)
            continue;
        struct name_hint *slot = slot_with(set_of(hints, old.slots[i].ino), 0);
        INVARIANT(slot != NULL);
        *slot = old.slots[i];
    }
    free(old.slots);
}

struct name_hint *name_hints_take(struct name_hints *hints, uint64_t ino, bool evicts)
{
    struct name_hint *slot = name_hints_find(hints, ino);
    INVARIANT(ino != 0);
    if (slot)
        return slot;
    while (!(slot = hints->size ? slot_with(set_of(hints, ino), 0) : NULL) &&
           hints->size < NAME_HINTS_MAX)
        enlarge(hints);
    if (!slot && !evicts)
        return NULL;
    if (!slot)
        slot = &set_of(hints, ino)[hints->evicted++ % WAYS];
    *slot = (struct name_hint){.ino = ino};
    return slot;
}

void name_hints_free(struct name_hints *hints)
{
    free(hints->slots);
    *hints = (struct name_hints){0};
}
