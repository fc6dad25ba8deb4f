/* SPDX-License-Identifier: MIT
 *
 * numbering.c: see numbering.h.
 */
#include "core/replica/numbering.h"

#include "core/base/assert.h"
#include "core/fs/fs.h"

#define GIVEN_MOST 64u
#define OWN_MOST   (UINT64_C(1) << 16) /* given between two looks at the store */

void numbering_resume(struct numbering *numbering)
{
    numbering_keep_off(numbering, store_last_ino(numbering->store) + 1);
    numbering_keep_off(numbering, FS_ROOT_INO + 1);
    numbering->own = (struct ino_range){0};
}

void numbering_keep_off(struct numbering *numbering, uint64_t ino)
{
    if (numbering->counted < ino)
        numbering->counted = ino;
}

/* Empty: counting is over. */
static struct ino_range count_off(struct numbering *numbering, uint64_t count)
{
    uint64_t from = numbering->counted;
    INVARIANT(from > FS_ROOT_INO && count <= COUNTED_LOAN);
    if (from > DRAWN_INO - count) {
        numbering_keep_off(numbering, DRAWN_INO);
        return (struct ino_range){0};
    }
    numbering->counted += count;
    return (struct ino_range){from, numbering->counted};
}

static uint64_t draw(const struct numbering *numbering, uint64_t from, uint64_t count)
{
    return from + numbering->env->ops->random(numbering->env) % count;
}

/* IN2. An unreadable index is about to stop the replica; a few random numbers do until then. */
static struct ino_range free_from(const struct numbering *numbering, uint64_t from, uint64_t most)
{
    uint64_t taken;
    if (store_next_ino(numbering->store, from, &taken) != OK)
        taken = from + GIVEN_MOST;
    INVARIANT(taken >= from);
    return (struct ino_range){from, taken - from < most ? taken : from + most};
}

/* It begins in the lower half, so that it never has to turn back (IN3). */
static void find_own(struct numbering *numbering, uint32_t count)
{
    struct ino_range *own = &numbering->own;
    uint64_t from = own->from ? own->from : draw(numbering, DRAWN_INO, (LENT_INO - DRAWN_INO) / 2);
    *own = free_from(numbering, from, OWN_MOST);
    for (uint64_t hop = 1; own->to - own->from < count; hop *= 2)
        *own = free_from(numbering, own->to + hop, OWN_MOST);
    INVARIANT(own->from >= from && own->to <= LENT_INO); /* IN3, IN1 */
}

uint64_t numbering_give(struct numbering *numbering, uint32_t count)
{
    struct ino_range *own = &numbering->own;
    INVARIANT(count > 0 && count <= GIVEN_MOST);
    uint64_t counted = count_off(numbering, count).from;
    if (counted)
        return counted;
    if (own->to - own->from < count)
        find_own(numbering, count);
    own->from += count;
    return own->from - count;
}

struct ino_range numbering_lend(struct numbering *numbering, uint64_t most)
{
    INVARIANT(most > 0 && most <= COUNTED_LOAN);
    struct ino_range loan = count_off(numbering, COUNTED_LOAN);
    if (!loan.to)
        loan = free_from(numbering, draw(numbering, LENT_INO, APART_INO - LENT_INO - most), most);
    INVARIANT(loan.to <= APART_INO); /* IN1 */
    return loan;
}
