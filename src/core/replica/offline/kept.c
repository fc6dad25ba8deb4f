/* SPDX-License-Identifier: MIT
 *
 * kept.c: see kept.h. Every inode that is kept is looked at once, since its name was heard of or
 * this began: names in it are kept, too, and its blocks go to the fetcher. So what is not kept is
 * known before all is here, and goes also when the disk is full.
 */
#include "core/replica/offline/kept.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/fs/dir.h"
#include "core/replica/offline/fetcher.h"
#include "core/replica/reconcile/ino_set.h"

#define LOOKED  256u  /* inodes in one turn of the loop */
#define NAMES   1024u /* buckets of names in one */
#define LET_GO  64u   /* blocks in one */
#define REST_NS UINT64_C(5000000)
#define WHOLE   1024u

struct kept {
    struct kept_options options;
    struct store_keeper keeper;
    struct ino_set set, also;
    struct ino_set dirs, names_in; /* with names of roots; and these names, as numbers */
    uint64_t *queue;               /* to be looked at */
    uint32_t queued, queue_room;
    uint32_t looked;         /* the names in so many of them are known */
    struct object_key names; /* KIND NONE, or where the names of the next one go on */
    struct fetcher *fetcher;
    bool keeps_all; /* no part was chosen */
    bool lets_go;   /* of all that is not kept */
    struct object_key let_go;
    struct ino_set loose, going; /* KP4: files that are not kept; and those that are let go now */
    uint32_t gone;               /* so many of `going` */
    struct object_key go;
    bool (*owes)(void *ctx);
    void *owes_ctx;
    bool may;
    uint64_t whole[WHOLE]; /* files of which nothing is elsewhere */
    struct arena arena;
    struct env_timer timer;
};

static void go_on(struct kept *k, uint64_t after_ns)
{
    k->options.env->ops->timer_start(k->options.env, &k->timer, after_ns);
}

/* --- what is kept --- */

static void look_later(struct kept *k, uint64_t ino)
{
    k->queue = grow(k->queue, k->queued, &k->queue_room, sizeof *k->queue);
    k->queue[k->queued++] = ino;
}

static void keep(struct kept *k, uint64_t ino)
{
    if (!ino || ino_set_has(&k->set, ino))
        return;
    ino_set_add(&k->set, ino);
    look_later(k, ino);
}

/* Two names with one number would only keep more. */
static uint64_t number_of(uint64_t dir, struct bytes name)
{
    return checksum64(name.data, name.len, dir) | 1;
}

static void keep_names(struct kept *k, uint64_t dir, struct bytes value)
{
    struct dir_bucket bucket = {0};
    bool all = ino_set_has(&k->set, dir);
    arena_reset(&k->arena);
    if ((!all && !ino_set_has(&k->dirs, dir)) || bucket_decode(&k->arena, value, &bucket) != OK)
        return;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (all || ino_set_has(&k->names_in, number_of(dir, bucket.entries[i].name)))
            keep(k, bucket.entries[i].ino);
}

/* KP2 */
static void named(void *ctx, uint64_t dir, struct bytes bucket)
{
    struct kept *k = ctx;
    if (k->keeps_all || (k->may && MUTANT(part_hears_no_names)))
        return;
    keep_names(k, dir, bucket);
    if (k->queued && k->may)
        go_on(k, 0);
}

static bool owes(const struct kept *k)
{
    return k->owes && k->owes(k->owes_ctx);
}

static uint64_t *whole_at(struct kept *k, uint64_t ino)
{
    return &k->whole[checksum64(&ino, sizeof ino, 0) % WHOLE];
}

static bool is_kept(const struct kept *k, uint64_t ino)
{
    return k->keeps_all || ino_set_has(&k->set, ino) || ino_set_has(&k->also, ino);
}

static bool wants(void *ctx, uint64_t ino)
{
    return is_kept(ctx, ino);
}

static void lacks(void *ctx, const struct object_key *block)
{
    struct kept *k = ctx;
    if (*whole_at(k, block->ino) == block->ino)
        *whole_at(k, block->ino) = 0;
    if (is_kept(k, block->ino))
        fetcher_add(k->fetcher, (struct block_range){*block, *block});
}

static bool keeps(void *ctx, uint64_t ino)
{
    struct kept *k = ctx;
    if (is_kept(k, ino))
        return true;
    if (owes(k) && !MUTANT(part_forgets_owed)) { /* KP4 */
        ino_set_add(&k->loose, ino);
        return true;
    }
    if (*whole_at(k, ino) == ino)
        *whole_at(k, ino) = 0;
    return false;
}

void kept_choose(struct kept *k, const struct follower_part *part)
{
    ino_set_free(&k->set);
    ino_set_free(&k->dirs);
    ino_set_free(&k->names_in);
    k->queued = k->looked = 0;
    k->names = k->let_go = (struct object_key){0};
    k->keeps_all = !part;
    k->lets_go = !k->keeps_all;
    if (k->keeps_all) {
        fetcher_add(k->fetcher, all_blocks());
        return;
    }
    for (uint32_t i = 0; i < part->count; i++)
        keep(k, part->roots[i]);
    for (uint32_t i = 0; i < part->name_count; i++) {
        const struct follower_name *one = &part->names[i];
        ino_set_add(&k->names_in, number_of(one->dir, one->name));
        if (!ino_set_has(&k->dirs, one->dir))
            look_later(k, one->dir);
        ino_set_add(&k->dirs, one->dir);
    }
    for (uint32_t i = 0; i < k->also.table.count; i++)
        look_later(k, ino_set_at(&k->also, i));
}

void kept_also(struct kept *k, const uint64_t *inos, uint32_t count)
{
    struct ino_set before = k->also;
    k->also = (struct ino_set){0};
    for (uint32_t i = 0; i < count; i++) {
        if (!ino_set_has(&before, inos[i]))
            look_later(k, inos[i]);
        ino_set_add(&k->also, inos[i]);
    }
    for (uint32_t i = 0; i < before.table.count; i++)
        if (!is_kept(k, ino_set_at(&before, i)))
            ino_set_add(&k->loose, ino_set_at(&before, i));
    ino_set_free(&before);
}

bool kept_was_chosen(const struct kept *k, uint64_t ino)
{
    return ino_set_has(&k->set, ino);
}

/* --- looking --- */

static bool look_at_names(void *ctx, const struct object_key *key,
                          const struct object_version *version)
{
    struct kept *k = ctx;
    if (key->kind != OBJECT_DIRENT || key->ino != k->names.ino) {
        k->names.kind = OBJECT_NONE;
        return false;
    }
    keep_names(k, key->ino, version->value);
    return true;
}

static enum err look_at_dir(struct kept *k)
{
    struct store_walk walk = {.from = k->names, .at = STAMP_MAX, .most = NAMES, .brief = true};
    enum err err = store_walk(k->options.store, &walk, look_at_names, k);
    if (k->names.kind && walk.more)
        k->names = walk.next;
    else
        k->names.kind = OBJECT_NONE;
    return err;
}

/* False: there is nothing to look at, or it has to wait. */
static bool look_on(struct kept *k)
{
    if (k->names.kind) {
        enum err err = look_at_dir(k);
        if (err != OK)
            k->options.failed(k->options.group, err);
        return err == OK;
    }
    if (k->looked < k->queued) {
        k->names = (struct object_key){OBJECT_DIRENT, k->queue[k->looked++], 0};
        fetcher_add(k->fetcher, blocks_of(k->names.ino));
        return true;
    }
    k->looked = k->queued = 0;
    return false;
}

/* Whatever is kept is in the set. */
static bool knows_all(const struct kept *k)
{
    return !k->names.kind && k->looked == k->queued;
}

static bool has_all(const struct kept *k)
{
    return knows_all(k) && fetcher_is_done(k->fetcher);
}

static enum err let_go(struct kept *k, struct object_key *at)
{
    enum err err = store_let_go(k->options.store, at, LET_GO);
    for (uint32_t i = 0; i < WHOLE; i++) /* to look at a large file takes long: once is enough */
        if (!is_kept(k, k->whole[i]))
            k->whole[i] = 0;
    if (err == ERR_FAILED || err == ERR_IO)
        k->options.failed(k->options.group, err);
    return err;
}

/* False: there is none. */
static bool next_going(struct kept *k)
{
    if (k->gone == k->going.table.count) {
        ino_set_free(&k->going);
        k->going = k->loose;
        k->loose = (struct ino_set){0};
        k->gone = 0;
    }
    if (k->gone == k->going.table.count)
        return false;
    k->go = (struct object_key){OBJECT_BLOCK, ino_set_at(&k->going, k->gone++), 0};
    return true;
}

/* False: that was all, or it has to wait. */
static bool let_some_go(struct kept *k)
{
    if (!knows_all(k) || owes(k))
        return false;
    if (k->go.kind || next_going(k)) {
        uint64_t ino = k->go.ino;
        enum err err = let_go(k, &k->go);
        if (err == ERR_NOENT || k->go.ino != ino)
            k->go.kind = OBJECT_NONE;
        return err == OK || err == ERR_NOENT;
    }
    if (k->lets_go) {
        enum err err = let_go(k, &k->let_go);
        k->lets_go = err != ERR_NOENT;
        return err == OK;
    }
    return false;
}

static void fire(struct env_timer *timer)
{
    struct kept *k = OWNER(timer, struct kept, timer);
    uint32_t looked = 0;
    if (!k->may || !store_has_room(k->options.store))
        return; /* the next tick goes on */
    while (looked < LOOKED && look_on(k))
        looked += k->names.kind && k->names.sub ? LOOKED / 4 : 1; /* a large directory */
    if (looked >= LOOKED)
        go_on(k, 0);
    else if (let_some_go(k))
        go_on(k, REST_NS);
}

/* --- what comes --- */

void kept_deliver(struct kept *k, uint32_t from, const struct message *m)
{
    fetcher_deliver(k->fetcher, from, m);
}

/* --- from time to time --- */

void kept_hold(struct kept *k)
{
    k->may = false;
    fetcher_pause(k->fetcher);
    memset(k->whole, 0, sizeof k->whole);
}

void kept_tick(struct kept *k, bool may)
{
    if (may != k->may)
        kept_hold(k);
    k->may = may;
    if (!may)
        return;
    fetcher_tick(k->fetcher);
    if (!knows_all(k) || k->lets_go || k->loose.table.count || k->going.table.count)
        go_on(k, 0);
}

/* --- for who changes the copy --- */

bool kept_lacks(struct kept *k, uint64_t ino)
{
    uint64_t *known = whole_at(k, ino);
    struct object_key block = {OBJECT_BLOCK, ino, 0};
    if (*known == ino || (k->keeps_all && has_all(k)))
        return false;
    if (store_find_elsewhere(k->options.store, &block) != ERR_NOENT)
        return true;
    *known = ino;
    return false;
}

void kept_status(const struct kept *k, bool *all, bool *full)
{
    *all = has_all(k);
    *full = fetcher_lacks_space(k->fetcher) && !*all;
}

void kept_set_debtor(struct kept *k, bool (*owes_any)(void *ctx), void *ctx)
{
    k->owes = owes_any;
    k->owes_ctx = ctx;
}

/* --- life --- */

struct kept *kept_new(const struct kept_options *options)
{
    struct kept *k = zalloc(sizeof *k);
    k->options = *options;
    k->keeper = (struct store_keeper){.keeps = keeps, .named = named, .lacks = lacks, .ctx = k};
    k->fetcher = fetcher_new(&(struct fetcher_options){.env = options->env,
                                                       .group = options->group,
                                                       .store = options->store,
                                                       .retry_ns = options->retry_ns,
                                                       .wants = wants,
                                                       .failed = options->failed,
                                                       .ctx = k});
    k->timer.fire = fire;
    arena_init(&k->arena);
    store_set_keeper(options->store, &k->keeper);
    return k;
}

void kept_free(struct kept *k)
{
    if (!k)
        return;
    k->options.env->ops->timer_stop(k->options.env, &k->timer);
    fetcher_stop(k->fetcher);
    kept_abandon(k);
}

void kept_abandon(struct kept *k)
{
    if (!k)
        return;
    store_set_keeper(k->options.store, NULL);
    fetcher_free(k->fetcher);
    arena_free(&k->arena);
    ino_set_free(&k->set);
    ino_set_free(&k->dirs);
    ino_set_free(&k->names_in);
    ino_set_free(&k->loose);
    ino_set_free(&k->going);
    ino_set_free(&k->also);
    free(k->queue);
    free(k);
}
