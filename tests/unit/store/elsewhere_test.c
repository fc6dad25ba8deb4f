/* SPDX-License-Identifier: MIT
 *
 * elsewhere_test.c: a store that has the bytes of some files only: the laws of elsewhere.h, while
 * records come, objects are adopted, segments cleaned, and the index made anew.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/store/elsewhere.h"
#include "pair.h"

#define FIRST     100u /* the file with the first blocks; the next one has the others */
#define SNAPSHOTS 12u
#define LONG_NS   UINT64_C(60000000000)

struct moment {
    struct stamp at; /* ZERO: it was deleted */
    uint32_t commit;
};

struct game {
    struct pair pair;
    struct moment moments[SNAPSHOTS];
    uint32_t taken; /* so many snapshots were */
    bool kept[2];
    bool rebuilt;    /* an index that was made again may know older stamps (replicate.h) */
    uint32_t looked; /* at blocks in snapshots */
    uint32_t named;  /* buckets of names that came */
    struct store_keeper keeper;
};

static bool keeps(void *ctx, uint64_t ino)
{
    const struct game *g = ctx;
    return g->kept[ino - FIRST];
}

static void named(void *ctx, uint64_t dir, struct bytes bucket)
{
    struct game *g = ctx;
    (void)bucket;
    assert_int_equal(dir, 1);
    g->named++;
}

static void lacks(void *ctx, const struct object_key *block)
{
    (void)ctx;
    assert_int_equal(block->kind, OBJECT_BLOCK);
}

static void begin(struct game *g, uint64_t seed)
{
    *g = (struct game){.kept = {true, false}};
    pair_new_partial(&g->pair, seed);
    g->keeper = (struct store_keeper){.keeps = keeps, .named = named, .lacks = lacks, .ctx = g};
    store_set_keeper(g->pair.to.store, &g->keeper);
}

/* --- snapshots --- */

/* A commit that says that there is one, or not any more. */
static void say(struct game *g, uint32_t i, bool there)
{
    static const uint8_t name[] = "a snapshot";
    struct world *w = &g->pair.from;
    struct write write = {.action = there ? WRITE_PUT : WRITE_DELETE,
                          .key = snapshot_key(i + 1),
                          .value = {name, there ? sizeof name : 0}};
    uint64_t lsn;
    struct stamp stamp = hlc_next(&w->clock, w->env->ops->wall_ns(w->env));
    stamp.node = w->options.node;
    w->clock.last = stamp;
    while (!store_has_room(w->store) && sim_step(w->sim))
        ;
    assert_int_equal(store_commit(w->store, &(struct write_set){&write, 1}, stamp, true, &lsn), OK);
    w->history[++w->commits] = w->now;
    pair_ship(&g->pair);
    g->moments[i] = (struct moment){there ? stamp : STAMP_ZERO, w->commits};
}

static void take_or_delete(struct game *g)
{
    if (g->taken < SNAPSHOTS && world_random(&g->pair.from) % 3)
        say(g, g->taken++, true);
    else if (g->taken)
        say(g, (uint32_t)(world_random(&g->pair.from) % g->taken), false);
}

/* As it was, or elsewhere. */
static void check_moments(struct game *g)
{
    struct world *to = &g->pair.to;
    for (uint32_t i = 0; i < g->taken; i++) {
        to->at = g->moments[i].at;
        if (!to->at.time || !store_readable(to->store, to->at))
            continue;
        for (uint32_t what = 0; what < SMALLS + BLOCKS; what++) {
            enum err err = OK;
            const struct model *then = &g->pair.from.history[g->moments[i].commit];
            assert_true(world_same(to, then, what, &err) || err == ERR_ELSEWHERE);
            g->looked += err == OK && what >= SMALLS;
        }
    }
    to->at = STAMP_ZERO;
}

static void set_true(struct store_sync *sync, enum err err)
{
    assert_int_equal(err, OK);
    sync->lsn = UINT64_MAX;
}

static bool is_over(void *ctx)
{
    return ((struct store_sync *)ctx)->lsn == UINT64_MAX;
}

static void clean(struct world *w)
{
    struct store_sync sync = {.done = set_true};
    store_clean(w->store, &sync);
    assert_true(sim_run_until(w->sim, is_over, &sync, LONG_NS));
}

static void open_anew(struct game *g)
{
    struct world *to = &g->pair.to;
    assert_true(world_sync(to));
    if (world_random(to) % 2)
        assert_int_equal(world_close(to), OK);
    else
        world_die(to, false);
    to->options.rebuild_index = world_random(to) % 4 == 0;
    g->rebuilt |= to->options.rebuild_index;
    pair_open_to(&g->pair);
    to->options.rebuild_index = false;
    store_set_keeper(to->store, &g->keeper);
}

/* --- filling --- */

struct giving {
    struct store_export export; /* first */
    struct store_sync sync;
};

static void given(struct store_export *export)
{
    ((struct giving *)(void *)export)->sync.lsn = UINT64_MAX;
}

static void fill_block(struct game *g, struct object_key block)
{
    struct store *from = g->pair.from.store;
    enum err err;
    struct giving giving = {.export = {.keys = &block,
                                       .count = 1,
                                       .at = STAMP_MAX,
                                       .most_bytes = 1,
                                       .overflow = OVERFLOW_OMITS,
                                       .done = given}};
    if (!store_export(from, &giving.export))
        assert_true(sim_run_until(g->pair.from.sim, is_over, &giving.sync, LONG_NS));
    assert_int_equal(giving.export.err, OK);
    const struct store_filling filling = {.block = block,
                                          .object = {giving.export.head, giving.export.payload, 0},
                                          .last = store_last_stamp(from)};
    while ((err = store_fill(g->pair.to.store, &filling)) != OK)
        assert_true(err == ERR_AGAIN && sim_step(g->pair.to.sim));
    store_export_free(&giving.export);
}

static void fill(struct game *g)
{
    for (uint32_t i = 0; i < 2; i++) {
        struct object_key block = {OBJECT_BLOCK, FIRST + i, 0};
        while (g->kept[i] && store_find_elsewhere(g->pair.to.store, &block) == OK)
            fill_block(g, block);
    }
}

static void let_go(struct game *g)
{
    struct object_key at = {0};
    enum err err;
    while ((err = store_let_go(g->pair.to.store, &at, 1)) != ERR_NOENT)
        assert_true(err == OK || (err == ERR_AGAIN && sim_step(g->pair.to.sim)));
}

/* --- looking --- */

/* E1, E2 */
static void check(struct game *g)
{
    struct world *to = &g->pair.to;
    to->now = g->pair.from.now;
    for (uint32_t what = 0; what < SMALLS + BLOCKS; what++) {
        enum err err = OK;
        if (world_same(to, &to->now, what, &err))
            continue;
        assert_true(what >= SMALLS);
        assert_int_equal(err, ERR_ELSEWHERE);
        struct object_key block = world_block(what - SMALLS);
        assert_int_equal(store_find_elsewhere(to->store, &block), OK);
    }
    if (!g->rebuilt && !g->taken)
        pair_digests_equal(&g->pair);
    check_moments(g);
    store_check(to->store);
}

/* After everything wanted was fetched, and all else let go. */
static void check_kept(struct game *g)
{
    fill(g);
    let_go(g);
    for (uint32_t i = 0; i < BLOCKS; i++) {
        enum err err = OK;
        bool same = world_same(&g->pair.to, &g->pair.from.now, SMALLS + i, &err);
        bool holds = false;
        for (uint32_t c = 0; c < BLOCK_PAGES; c++)
            holds |= g->pair.from.now.page[i][c].seed != 0;
        assert_true(same == (g->kept[world_block(i).ino - FIRST] || !holds));
    }
    check(g);
}

static void step(struct game *g)
{
    struct pair *p = &g->pair;
    switch (world_random(&p->from) % 10) {
    case 0:
        g->kept[world_random(&p->from) % 2] ^= true;
        break;
    case 1:
        check_kept(g);
        break;
    case 2:
        clean(&p->to);
        break;
    case 3:
        open_anew(g);
        break;
    case 4: /* the log does not reach back */
        p->hold = true;
        pair_commits(p, 10);
        p->hold = false;
        assert_true(pair_repair(p, 3));
        g->rebuilt = false;
        break;
    case 5:
        take_or_delete(g);
        break;
    default:
        pair_commits(p, 10);
        break;
    }
}

static void anything_goes(void **state)
{
    static struct game g;
    const char *one = getenv("ELSEWHERE_SEED");
    uint64_t from = one ? strtoull(one, NULL, 10) : 1, to = getenv("PACTFS_SOAK") ? 3000 : 20;
    uint32_t looked = 0;
    (void)state;
    for (uint64_t seed = from; seed <= (one ? from : to); seed++) {
        begin(&g, seed);
        pair_commits(&g.pair, 5);
        for (uint32_t i = 0; i < 40; i++) {
            step(&g);
            check(&g);
        }
        assert_true(g.named > 0);
        looked += g.looked;
        g.kept[0] = g.kept[1] = true;
        fill(&g);
        pair_same(&g.pair);
        pair_free(&g.pair);
    }
    assert_true(looked > 0);
}

/* E2: bytes of another version than the one here stay out. */
static void only_the_same_version(void **state)
{
    static struct game g;
    struct object_key block = world_block(2);
    (void)state;
    begin(&g, 7);
    while (store_find_elsewhere(g.pair.to.store, &block) != OK) {
        block = world_block(2);
        pair_commits(&g.pair, 1);
    }
    struct store_export export = {
        .keys = &block, .count = 1, .at = STAMP_MAX, .most_bytes = 1, .done = given};
    g.pair.hold = true;
    struct object_version before, after;
    assert_int_equal(store_get(g.pair.from.store, block, STAMP_MAX, &before), OK);
    do { /* which `to` has not heard of */
        pair_commits(&g.pair, 1);
        assert_int_equal(store_get(g.pair.from.store, block, STAMP_MAX, &after), OK);
    } while (stamp_compare(before.stamp, after.stamp) == 0);
    assert_true(store_export(g.pair.from.store, &export));
    struct store_filling filling = {.block = block,
                                    .object = {export.head, export.payload, 0},
                                    .last = store_last_stamp(g.pair.from.store)};
    assert_int_equal(store_fill(g.pair.to.store, &filling), ERR_AGAIN);
    store_export_free(&export);
    pair_free(&g.pair);
}

/* E4 */
static void no_copy_for_others(void **state)
{
    static struct game g;
    struct store_error error = {""};
    struct store *store;
    (void)state;
    begin(&g, 3);
    pair_commits(&g.pair, 3);
    struct world *to = &g.pair.to;
    assert_int_equal(world_close(to), OK);
    to->options.partial = false;
    to->sim = sim_new(1, to->disk);
    assert_int_equal(store_open(sim_env(to->sim), &to->options, &store, &error), ERR_NOT_A_STORE);
    assert_non_null(strstr(error.text, "is a hoard"));
    sim_free(to->sim);
    to->sim = NULL;
    pair_free(&g.pair);
}

/* E3: a peer that says that its bytes are elsewhere is not believed. */
static void replicas_want_bytes(void **state)
{
    static struct pair p;
    (void)state;
    pair_new(&p, 5);
    pair_commits(&p, 60);
    struct object_key keys[] = {world_block(0), world_block(1), world_block(2), world_block(3)};
    struct store_export export = {.keys = keys,
                                  .count = 4,
                                  .at = STAMP_MAX,
                                  .most_bytes = UINT32_MAX,
                                  .bare = true,
                                  .done = given};
    assert_true(store_export(p.from.store, &export));
    assert_int_equal(export.payload.len, 0);
    struct store_shipped shipped = {export.head, export.payload, NULL};
    assert_int_equal(store_adopt(p.to.store, &shipped), ERR_DECODE);
    store_export_free(&export);
    pair_same(&p);
    pair_free(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(anything_goes),
        cmocka_unit_test(only_the_same_version),
        cmocka_unit_test(no_copy_for_others),
        cmocka_unit_test(replicas_want_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
