/* SPDX-License-Identifier: MIT
 *
 * known_sets_test.c: a change in a deep tree reads few ancestors, and still finds its set.
 */
#include "world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "core/replica/gossip/private.h"

#define DEEP    300u
#define SHALLOW 48u
#define READS   100u /* objects for one change */

static struct world w;
static uint64_t dirs[DEEP];

static uint64_t make_directory(struct replica *r, uint64_t dir, const char *name)
{
    struct fs_op op = {.code = FS_MKDIR, .ino = dir, .name = text(name), .mode = 0755};
    return replica_do(r, &op) == OK ? r->result.attr.ino : 0;
}

static void make_tree(struct replica *r, uint32_t depth)
{
    for (uint32_t i = 0; i < depth; i++) {
        dirs[i] = make_directory(r, i ? dirs[i - 1] : FS_ROOT_INO, "d");
        assert_true(dirs[i]);
    }
}

static void cost_does_not_grow_with_the_depth(void **state)
{
    struct replica *r = &w.replicas[0];
    (void)state;
    world_begin(&w, 1, 2);
    make_tree(r, DEEP);
    assert_in_range(r->supplied, DEEP, DEEP * READS);
    r->supplied = 0;
    for (uint32_t i = DEEP; i-- > 0;) {
        struct fs_op op = {
            .code = FS_RMDIR, .ino = i ? dirs[i - 1] : FS_ROOT_INO, .name = text("d")};
        assert_int_equal(replica_do(r, &op), OK);
    }
    assert_in_range(r->supplied, DEEP, DEEP * READS);
    world_end(&w);
}

/* --- KSC1 --- */

struct asking {
    struct journal *journal;
    struct apart_change change;
};

static enum err describe(void *ctx, struct workspace *ws)
{
    struct asking *asking = ctx;
    asking->change = (struct apart_change){.op = asking->change.op};
    return describe_versions(asking->journal, ws, &asking->change);
}

static struct apart_change described(struct replica *r, enum fs_code code, uint64_t dir)
{
    struct asking asking = {r->journal, {.op = {.code = code, .ino = dir, .name = text("x")}}};
    assert_int_equal(fixture_run(&r->volume, describe, &asking), OK);
    return asking.change;
}

/* True: it belongs to a set. */
static bool compare_with_empty_cache(struct replica *r, enum fs_code code, uint64_t dir)
{
    const struct apart_change cached = described(r, code, dir);
    const struct known_sets kept = r->journal->sets;
    r->journal->sets = (struct known_sets){0};
    const struct apart_change read = described(r, code, dir);
    known_sets_clear(&r->journal->sets);
    r->journal->sets = kept;
    assert_int_equal(cached.set, read.set);
    assert_int_equal(cached.set_dir, read.set_dir);
    assert_int_equal(cached.set_name.len, read.set_name.len);
    return read.set != 0;
}

/* Many of these fail, such as a move of a directory into itself. */
static void change_something(struct replica *r, uint64_t side)
{
    static const char *const names[] = {"HEAD", "objects", "refs"};
    const uint32_t at = draw(&w, 3);
    const bool undoes = draw(&w, 3);
    struct fs_op op = {.ino = dirs[at], .mode = 0755};
    switch (draw(&w, 5)) {
    case 0:
        op.code = undoes ? FS_REMOVEXATTR : FS_SETXATTR;
        op.name = text(SET_MARK_NAME);
        break;
    case 1:
        op.code = FS_RENAME;
        op.ino2 = op.ino;
        op.name = text(undoes ? SET_GIT_NAME : "d");
        op.name2 = text(undoes ? "d" : SET_GIT_NAME);
        break;
    case 2:
        op.code = undoes ? FS_RMDIR : FS_MKDIR;
        op.name = text(names[0]);
        make_directory(r, op.ino, names[1]);
        make_directory(r, op.ino, names[2]);
        break;
    case 3: /* the lower part of the tree enters a set, or leaves it */
        op.code = FS_RENAME;
        op.ino = undoes ? side : dirs[4];
        op.ino2 = undoes ? dirs[4] : side;
        op.name = op.name2 = text("d");
        break;
    default:
        op.code = undoes ? FS_RMDIR : FS_MKDIR;
        op.ino = dirs[SHALLOW - 1];
        op.name = text("leaf");
    }
    (void)replica_do(r, &op);
}

static void the_cache_follows_every_change(void **state)
{
    uint32_t in_sets = 0, questions = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct replica *r = &w.replicas[0];
        world_begin(&w, seed, 2);
        make_tree(r, SHALLOW);
        const uint64_t side = make_directory(r, make_directory(r, FS_ROOT_INO, ".git"), "side");
        world_converge(&w);
        for (uint32_t step = 0; step < 100; step++, questions += 2) {
            change_something(&w.replicas[draw(&w, 2)], side);
            if (draw(&w, 3) == 0)
                world_converge(&w);
            if (draw(&w, 20) == 0) {
                world_converge(&w);
                world_tidy(&w);
            }
            in_sets += compare_with_empty_cache(r, FS_MKDIR, dirs[SHALLOW - 1]);
            in_sets += compare_with_empty_cache(r, FS_RMDIR, dirs[SHALLOW - 1]);
        }
        world_end(&w);
    }
    assert_in_range(in_sets, questions / 20, questions - questions / 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cost_does_not_grow_with_the_depth),
        cmocka_unit_test(the_cache_follows_every_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
