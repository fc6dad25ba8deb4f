/* SPDX-License-Identifier: MIT
 *
 * vacancies.c: see vacancies.h.
 */
#include "core/store/vacancies.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define DELETIONS_LEAST 16u
#define VACANCIES_MOST  16384u /* VA3: about 1.5 MiB */

static struct object_key end_of(const struct vacancy *vacancy)
{
    return (struct object_key){vacancy->from.kind, vacancy->from.ino, vacancy->to};
}

/* Those that overlap are equal (VA2). */
static int compare(const struct vacancy *a, const struct vacancy *b)
{
    const struct object_key a_end = end_of(a), b_end = end_of(b);
    if (object_key_compare(&a_end, &b->from) < 0)
        return -1;
    return object_key_compare(&b_end, &a->from) < 0;
}

RB_PROTOTYPE(vacancy_tree, vacancy, link, compare)
RB_GENERATE(vacancy_tree, vacancy, link, compare)

static struct vacancy *find(struct vacancies *all, const struct object_key *key)
{
    struct vacancy probe = {.from = *key, .to = key->sub};
    return RB_FIND(vacancy_tree, &all->tree, &probe);
}

const struct vacancy *vacancy_at(struct vacancies *all, const struct object_key *key)
{
    return find(all, key);
}

static void forget(struct vacancies *all, struct vacancy *vacancy)
{
    RB_REMOVE(vacancy_tree, &all->tree, vacancy);
    all->count--;
    free(vacancy);
}

void vacancies_clear(struct vacancies *all)
{
    for (struct vacancy *one = RB_MIN(vacancy_tree, &all->tree), *next; one; one = next) {
        next = RB_NEXT(vacancy_tree, &all->tree, one);
        forget(all, one);
    }
}

static void extend(struct vacancy *vacancy, const struct vacancy *other)
{
    if (other->from.sub < vacancy->from.sub)
        vacancy->from.sub = other->from.sub;
    if (other->to > vacancy->to)
        vacancy->to = other->to;
    if (stamp_compare(vacancy->since, other->since) < 0)
        vacancy->since = other->since;
    if (other->deletions > vacancy->deletions)
        vacancy->deletions = other->deletions;
}

void vacancies_add(struct vacancies *all, const struct vacancy *found)
{
    if (found->deletions < DELETIONS_LEAST)
        return;
    INVARIANT(found->from.sub <= found->to);
    struct vacancy *vacancy = allocated(malloc(sizeof *vacancy));
    *vacancy = *found;
    for (struct vacancy *other; (other = RB_FIND(vacancy_tree, &all->tree, vacancy));) {
        extend(vacancy, other);
        forget(all, other);
    }
    if (all->count == VACANCIES_MOST)
        vacancies_clear(all);
    RB_INSERT(vacancy_tree, &all->tree, vacancy);
    all->count++;
}

static void split(struct vacancies *all, struct vacancy *vacancy, uint64_t sub)
{
    struct vacancy low = *vacancy, high = *vacancy;
    forget(all, vacancy);
    if (low.from.sub < sub && sub < high.to)
        low.deletions = high.deletions = low.deletions / 2;
    low.to = sub - 1;
    high.from.sub = sub + 1;
    if (low.from.sub < sub)
        vacancies_add(all, &low);
    if (sub < high.to)
        vacancies_add(all, &high);
}

/* VA1 */
void vacancies_note(struct vacancies *all, const struct object_key *key, struct stamp stamp,
                    bool is_present)
{
    struct vacancy *vacancy = find(all, key);
    if (vacancy && is_present)
        split(all, vacancy, key->sub);
    else if (vacancy && stamp_compare(vacancy->since, stamp) < 0)
        vacancy->since = stamp;
}
