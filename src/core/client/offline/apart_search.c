/* SPDX-License-Identifier: MIT
 *
 * apart_search.c: names for changes that have come without one (apart_names.c has room for some):
 * they are looked for in the directories of the copy, before a round is sent. That takes a look at
 * each name, in small steps.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/dir.h"

#define LOOKED 2048u /* objects in one turn of the loop */

struct wanted {
    uint64_t ino;
    uint32_t entry;
};

struct name_search {
    struct apart_agent *agent;
    struct wanted *wanted; /* in the order of inodes */
    uint32_t count, room;
    struct object_key at;
    struct arena arena; /* of one turn */
    struct env_timer timer;
};

static bool lacks_name(const struct entry *entry)
{
    const struct fs_op *op = &entry->change.op;
    return is_of_inode(op) && !entry->dropped && !entry->change.nameless && !op->name2.len &&
           op->ino != FS_ROOT_INO;
}

static int by_ino(const void *a, const void *b)
{
    const struct wanted *x = a, *y = b;
    return x->ino < y->ino ? -1 : x->ino > y->ino;
}

/* The first that wants this inode's name, or `count`. */
static uint32_t place_of(const struct name_search *s, uint64_t ino)
{
    uint32_t low = 0, high = s->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (s->wanted[middle].ino < ino)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void found(struct name_search *s, uint64_t dir, const struct dir_entry *name)
{
    struct apart_round *round = &s->agent->round;
    uint8_t *kept = NULL;
    for (uint32_t i = place_of(s, name->ino); i < s->count && s->wanted[i].ino == name->ino; i++) {
        struct fs_op *op = &round->entries[s->wanted[i].entry].change.op;
        if (!kept)
            kept = arena_copy(&round->arena, name->name.data, name->name.len);
        op->ino2 = dir;
        op->name2 = (struct bytes){kept, name->name.len};
    }
}

static bool look_at(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct name_search *s = ctx;
    struct dir_bucket bucket = {.key = *key};
    if (key->kind != OBJECT_DIRENT)
        return false;
    if (bucket_decode(&s->arena, version->value, &bucket) != OK)
        return true;
    for (uint32_t i = 0; i < bucket.count; i++)
        found(s, key->ino, &bucket.entries[i]);
    return true;
}

static void fire(struct env_timer *timer)
{
    struct name_search *s = OWNER(timer, struct name_search, timer);
    struct apart_agent *a = s->agent;
    struct store_walk walk = {.from = s->at, .at = a->round.pin.at, .most = LOOKED, .brief = true};
    enum err err = a->round.active ? store_walk(a->options.store, &walk, look_at, s) : ERR_STALE;
    arena_reset(&s->arena);
    s->at = walk.next;
    if (err == OK && walk.more && walk.next.kind == OBJECT_DIRENT) {
        a->options.env->ops->timer_start(a->options.env, &s->timer, 0);
        return;
    }
    names_search_end(a);
    return_named(a); /* one that was not found lies in the root */
}

bool names_search(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    struct name_search *s = zalloc(sizeof *s);
    for (uint32_t i = 0; i < round->count; i++) {
        const struct entry *entry = &round->entries[i];
        if (!lacks_name(entry))
            continue;
        s->wanted = grow(s->wanted, s->count, &s->room, sizeof *s->wanted);
        s->wanted[s->count++] =
            (struct wanted){entry->source ? entry->source : entry->change.op.ino, i};
    }
    arena_init(&s->arena);
    s->agent = a;
    s->at = (struct object_key){.kind = OBJECT_DIRENT};
    s->timer.fire = fire;
    round->search = s;
    if (!s->count) {
        names_search_end(a);
        return false;
    }
    qsort(s->wanted, s->count, sizeof *s->wanted, by_ino);
    a->options.env->ops->timer_start(a->options.env, &s->timer, 0);
    return true;
}

void names_search_end(struct apart_agent *a)
{
    struct name_search *s = a->round.search;
    if (!s)
        return;
    a->options.env->ops->timer_stop(a->options.env, &s->timer);
    arena_free(&s->arena);
    free(s->wanted);
    free(s);
    a->round.search = NULL;
}
