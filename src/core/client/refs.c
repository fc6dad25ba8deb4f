/* SPDX-License-Identifier: MIT
 *
 * refs.c: linear probing with removal by moving back (Knuth, vol. 3, 6.4, algorithm R): no
 * tombstones, so a table that sees a million lookups and forgets stays as fast as it was.
 *
 * A table that grows is there twice for a moment. So there are many small ones, and an inode's
 * number says which has it: they grow one after another, and in small steps. That, and giving
 * memory back when the kernel forgets, is why this is no core/base/hash_table.h, which doubles and
 * never shrinks: a mount has an entry for every inode that the kernel knows.
 *
 * Law
 *   T1  From an entry's home place to where it is there is no empty place.
 *   T2  used <= 3/4 size; a part grows by an eighth, and halves when used < size / 8.
 */
#include "core/client/refs.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define SIZE_FIRST 16u

STATIC_ASSERT(sizeof(struct ref) == 64, "a million inodes take 96 MB at most");
STATIC_ASSERT((REFS_PARTS & (REFS_PARTS - 1)) == 0, "some bits of a hash say which part");

static uint64_t hash_of(uint64_t ino)
{
    return ino * UINT64_C(0x9e3779b97f4a7c15);
}

/* The upper bits of the product count. */
static uint32_t part_of(uint64_t ino)
{
    return (uint32_t)(hash_of(ino) >> 32) / (UINT32_MAX / REFS_PARTS + 1);
}

/* A part is of any size: the next bits, as a fraction of it (Lemire 2019, "Fast random integer
 * generation in an interval"). */
static uint32_t home_of(const struct refs_part *part, uint64_t ino)
{
    uint64_t hash = hash_of(ino) * REFS_PARTS >> 32;
    return (uint32_t)(hash * part->size >> 32);
}

static uint32_t behind(const struct refs_part *part, uint32_t at)
{
    return at + 1 == part->size ? 0 : at + 1;
}

/* So many places, going forward. */
static uint32_t distance(const struct refs_part *part, uint32_t from, uint32_t to)
{
    return to >= from ? to - from : to + (part->size - from);
}

static struct ref *find(const struct refs_part *part, uint64_t ino)
{
    if (!part->size)
        return NULL;
    for (uint32_t at = home_of(part, ino); part->table[at].ino; at = behind(part, at))
        if (part->table[at].ino == ino)
            return &part->table[at];
    return NULL;
}

struct ref *refs_find(const struct refs *refs, uint64_t ino)
{
    return find(&refs->parts[part_of(ino)], ino);
}

static struct ref *place(struct refs_part *part, uint64_t ino)
{
    uint32_t at = home_of(part, ino);
    while (part->table[at].ino)
        at = behind(part, at);
    return &part->table[at];
}

static void resize(struct refs_part *part, uint32_t size)
{
    struct refs_part old = *part;
    INVARIANT(size > old.used);
    part->table = zarray(size, sizeof *part->table);
    part->size = size;
    for (uint32_t i = 0; i < old.size; i++)
        if (old.table[i].ino)
            *place(part, old.table[i].ino) = old.table[i];
    free(old.table);
}

struct ref *refs_add(struct refs *refs, uint64_t ino)
{
    struct refs_part *part = &refs->parts[part_of(ino)];
    INVARIANT(ino != 0);
    struct ref *ref = find(part, ino);
    if (ref)
        return ref;
    if (!part->size)
        resize(part, SIZE_FIRST);
    else if (part->used + 1 > part->size / 4 * 3)
        resize(part, part->size + part->size / 8);
    ref = place(part, ino);
    *ref = (struct ref){.ino = ino};
    part->used++;
    refs->used++;
    return ref;
}

void refs_remove(struct refs *refs, struct ref *ref)
{
    struct refs_part *part = &refs->parts[part_of(ref->ino)];
    INVARIANT(part->used > 0 && ref->ino != 0);
    uint32_t hole = (uint32_t)(ref - part->table);
    for (uint32_t at = behind(part, hole); part->table[at].ino; at = behind(part, at)) {
        uint32_t home = home_of(part, part->table[at].ino);
        /* It may move into the hole unless its home lies behind the hole, up to where it is. */
        if (distance(part, home, at) >= distance(part, hole, at)) {
            part->table[hole] = part->table[at];
            hole = at;
        }
    }
    part->table[hole] = (struct ref){0};
    part->used--;
    refs->used--;
    if (part->size > SIZE_FIRST && part->used < part->size / 8)
        resize(part, part->size / 2 > SIZE_FIRST ? part->size / 2 : SIZE_FIRST);
}

struct ref *refs_next(const struct refs *refs, const struct ref *ref)
{
    uint32_t at = ref ? part_of(ref->ino) : 0;
    uint32_t i = ref ? (uint32_t)(ref - refs->parts[at].table) + 1 : 0;
    for (; at < REFS_PARTS; at++, i = 0)
        for (; i < refs->parts[at].size; i++)
            if (refs->parts[at].table[i].ino)
                return &refs->parts[at].table[i];
    return NULL;
}

void refs_free(struct refs *refs)
{
    for (uint32_t i = 0; i < REFS_PARTS; i++)
        free(refs->parts[i].table);
    *refs = (struct refs){0};
}

void refs_check(const struct refs *refs)
{
    uint32_t used = 0;
    for (uint32_t i = 0; i < REFS_PARTS; i++) {
        const struct refs_part *part = &refs->parts[i];
        uint32_t here = 0;
        for (uint32_t at = 0; at < part->size; at++) {
            if (!part->table[at].ino)
                continue;
            here++;
            INVARIANT(refs_find(refs, part->table[at].ino) == &part->table[at]);
        }
        INVARIANT(here == part->used);
        INVARIANT(part->size == 0 || here <= part->size / 4 * 3);
        used += here;
    }
    INVARIANT(used == refs->used);
}
