/* SPDX-License-Identifier: MIT
 *
 * touch.c: what an update reads and writes, as hashes. Two that do not touch the same do the same
 * in either order (Bernstein's conditions, 1966). Another hash by accident costs a moment's work.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/replica/gossip/private.h"

#define READS        1u
#define WRITES       2u
#define RANGE        4u /* of all objects of a kind and an inode: searched, or one was changed */
#define FLAGS        7u
#define TOUCHES_MOST 700u /* more are taken for everything: they are kept in one small value */

static uint64_t name_of(const struct object_key *key, uint64_t sub, uint32_t range)
{
    uint64_t words[] = {key->kind, key->ino, sub, range};
    return (checksum64(words, sizeof words, 0) & ~(uint64_t)FLAGS) | range;
}

struct touching {
    uint64_t *list;
    uint32_t count, room;
};

static void touch(struct touching *t, uint64_t name, uint32_t how)
{
    t->list = grow(t->list, t->count, &t->room, sizeof *t->list);
    t->list[t->count++] = name | how;
}

static bool read_one(void *ctx, const struct object_key *key, struct stamp stamp)
{
    (void)stamp;
    touch(ctx, name_of(key, key->sub, 0), READS);
    return true;
}

static bool read_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    (void)found;
    touch(ctx, name_of(&range->key, 0, RANGE), READS);
    return true;
}

static int by_name(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

/* They are in order; each name stays once. */
static struct touches tidy(struct touching *t)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < t->count; i++)
        if (kept && (t->list[kept - 1] | 3) == (t->list[i] | 3))
            t->list[kept - 1] |= t->list[i];
        else
            t->list[kept++] = t->list[i];
    if (kept > TOUCHES_MOST) {
        t->list[0] = UINT64_MAX;
        kept = 1;
    }
    return (struct touches){t->list, kept};
}

struct touches touches_of(struct workspace *ws, const struct write_set *writes)
{
    struct touching t = {0};
    ws_each_read(ws, read_one, &t);
    ws_each_scan(ws, read_range, &t);
    for (size_t i = 0; i < writes->count; i++) {
        const struct object_key *key = &writes->items[i].key;
        touch(&t, name_of(key, key->sub, 0), WRITES);
        touch(&t, name_of(key, 0, RANGE), WRITES);
    }
    if (t.count)
        qsort(t.list, t.count, sizeof *t.list, by_name);
    return tidy(&t);
}

static bool is_everything(const struct touches *touches)
{
    return touches->count && touches->list[touches->count - 1] == UINT64_MAX;
}

static bool matters(uint64_t a, uint64_t b)
{
    if (a & RANGE)
        return (a & READS && b & WRITES) || (a & WRITES && b & READS);
    return (a | b) & WRITES;
}

bool touches_meet(const struct touches *a, const struct touches *b)
{
    if (is_everything(a) || is_everything(b))
        return true;
    for (uint32_t i = 0, k = 0; i < a->count && k < b->count;) {
        uint64_t x = a->list[i] | 3, y = b->list[k] | 3;
        if (x == y && matters(a->list[i], b->list[k]))
            return true;
        i += x <= y;
        k += y <= x;
    }
    return false;
}

static uint32_t word_of(uint64_t name)
{
    return (uint32_t)(name >> 9) % TOUCH_FILTER_WORDS;
}

void touch_filter_add(struct touch_filter *filter, const struct touches *touches)
{
    if (is_everything(touches))
        memset(filter, 0xff, sizeof *filter);
    for (uint32_t i = 0; i < touches->count; i++) {
        uint64_t name = touches->list[i], bit = UINT64_C(1) << (name >> 3 & 63);
        filter->reads[word_of(name)] |= name & READS ? bit : 0;
        filter->writes[word_of(name)] |= name & WRITES ? bit : 0;
    }
}

bool touch_filter_may_meet(const struct touch_filter *filter, const struct touches *touches)
{
    uint64_t hits = !touches->count || is_everything(touches);
    for (uint32_t i = 0; i < touches->count; i++) {
        uint64_t name = touches->list[i];
        uint64_t rivals = name & WRITES ? filter->reads[word_of(name)] : 0;
        rivals |= name & READS || !(name & RANGE) ? filter->writes[word_of(name)] : 0;
        hits |= rivals >> (name >> 3 & 63);
    }
    return hits & 1;
}

void touches_add(struct touches *to, const struct touches *more)
{
    struct touching t = {0};
    if (is_everything(to))
        return;
    for (uint32_t i = 0, k = 0; i < to->count || k < more->count;)
        if (k == more->count || (i < to->count && to->list[i] <= more->list[k]))
            touch(&t, to->list[i++], 0);
        else
            touch(&t, more->list[k++], 0);
    free(to->list);
    *to = tidy(&t);
}

uint64_t touch_of(const struct object_key *key)
{
    return name_of(key, key->sub, 0);
}

uint64_t touch_of_range(const struct object_key *range)
{
    return name_of(range, 0, RANGE);
}

bool touches_write_name(const struct touches *touches, uint64_t name)
{
    uint32_t low = 0, high = touches->count;
    INVARIANT(!(name & (READS | WRITES)));
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (touches->list[middle] < name)
            low = middle + 1;
        else
            high = middle;
    }
    bool found = low < touches->count && (touches->list[low] | READS) == (name | READS | WRITES);
    return found || is_everything(touches);
}

bool touches_writes_in(const struct touches *touches, const struct object_key *range)
{
    return touches_write_name(touches, touch_of_range(range));
}

bool touches_writes(const struct touches *touches, const struct object_key *key)
{
    return touches_write_name(touches, touch_of(key));
}
