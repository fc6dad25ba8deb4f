/* SPDX-License-Identifier: MIT
 *
 * merge.c: see merge.h.
 *
 * An entry that is there has a bit more than its permissions. So each bit has two values, and two
 * changes that are made of what was before never differ about it.
 */
#include "core/replica/reconcile/merge.h"

#include "core/fs/acl.h"

#define ACL_VERSION 2u
#define ACL_HEAD    4u
#define ACL_ENTRY   8u
#define THERE       8u
#define ENTRIES     (3 * (ACL_BYTES_MAX / ACL_ENTRY) + 9)

struct entry {
    uint32_t tag, id;
    uint32_t was, mine, now; /* permissions, and THERE */
};

struct entries {
    struct entry *list;
    uint32_t count;
};

/* Which of the three values of an entry. */
enum side { WAS, MINE, NOW };

static uint32_t *value_of(struct entry *entry, enum side side)
{
    return side == WAS ? &entry->was : side == MINE ? &entry->mine : &entry->now;
}

static void add(struct entries *all, const struct entry *entry, uint32_t perm, enum side side)
{
    uint32_t i = 0;
    while (i < all->count && (all->list[i].tag < entry->tag ||
                              (all->list[i].tag == entry->tag && all->list[i].id < entry->id)))
        i++;
    if (i == all->count || all->list[i].tag != entry->tag || all->list[i].id != entry->id) {
        memmove(&all->list[i + 1], &all->list[i], (all->count - i) * sizeof *all->list);
        all->list[i] = (struct entry){.tag = entry->tag, .id = entry->id};
        all->count++;
    }
    *value_of(&all->list[i], side) = perm | THERE;
}

static void add_mode(struct entries *all, uint32_t mode, enum side side)
{
    add(all, &(struct entry){.tag = ACL_USER_OBJ, .id = UINT32_MAX}, mode >> 6 & 7, side);
    add(all, &(struct entry){.tag = ACL_GROUP_OBJ, .id = UINT32_MAX}, mode >> 3 & 7, side);
    add(all, &(struct entry){.tag = ACL_OTHER, .id = UINT32_MAX}, mode & 7, side);
}

static void add_list(struct entries *all, struct bytes acl, enum side side)
{
    struct cursor c = cursor_over(acl.data, acl.len);
    get_u32(&c);
    while (cursor_left(&c) >= ACL_ENTRY) {
        struct entry entry = {.tag = get_u16(&c)};
        uint32_t perm = get_u16(&c);
        entry.id = get_u32(&c);
        if (!(entry.tag & (ACL_USER | ACL_GROUP)))
            entry.id = UINT32_MAX;
        add(all, &entry, perm, side);
    }
}

static bool is_list(struct bytes acl)
{
    return acl.len <= ACL_BYTES_MAX && acl_valid(acl);
}

/* An access list that is not there stands for the mode; a default list, for nothing. */
static void add_side(struct entries *all, const struct acl_merge *merge, struct bytes acl,
                     enum side side)
{
    if (is_list(acl))
        add_list(all, acl, side);
    else if (merge->access)
        add_mode(all, side == NOW ? merge->mode : merge->mode_was, side);
}

struct bytes acl_merge(struct arena *arena, const struct acl_merge *merge)
{
    struct entries all = {arena_alloc(arena, ENTRIES * sizeof *all.list), 0};
    uint32_t groups = 0;
    bool named = false, mask = false;
    add_side(&all, merge, merge->was, WAS);
    add_side(&all, merge, merge->mine, MINE);
    add_side(&all, merge, merge->now, NOW);
    size_t room = ACL_HEAD + (all.count + 1) * ACL_ENTRY;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u32(&c, ACL_VERSION);
    for (uint32_t i = 0; i < all.count; i++) {
        const struct entry *e = &all.list[i];
        uint32_t changed = e->was ^ e->mine, value = (e->now & ~changed) | (e->mine & changed);
        bool last = e->tag == ACL_OTHER;
        if (last && named && !mask) {
            put_u16(&c, ACL_MASK);
            put_u16(&c, (uint16_t)groups);
            put_u32(&c, UINT32_MAX);
        }
        if (!(value & THERE) || (e->tag == ACL_MASK && !named))
            continue;
        named |= e->tag == ACL_USER || e->tag == ACL_GROUP;
        mask |= e->tag == ACL_MASK;
        groups |= e->tag == ACL_OTHER ? 0 : value & 7;
        put_u16(&c, (uint16_t)e->tag);
        put_u16(&c, (uint16_t)(value & 7));
        put_u32(&c, e->id);
    }
    struct bytes list = {start, room - cursor_left(&c)};
    return !c.bad && is_list(list) ? list : merge->mine;
}
