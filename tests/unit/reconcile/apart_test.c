/* SPDX-License-Identifier: MIT
 *
 * apart_test.c: what people expect when two machines that were apart meet again: each row is what
 * follows from the law in core/replica/reconcile/replay.h, whoever comes back first.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/replica/reconcile/trace.h"
#include "machines.h"
#include "rooms.h"
#include "rows.h"

static struct world world;

static bool try_row(const struct row *row, bool b_first)
{
    char tree[4096];
    const char *then = b_first && row->b_first ? row->b_first : row->then;
    world_begin(&world, 2);
    play(&world, 0, row->before);
    machine_take(&world, 1);
    machine_take(&world, 2);
    play(&world, 1, row->a);
    play(&world, 2, row->b);
    for (uint32_t i = 0; i < 2; i++)
        machine_return_folded(&world, b_first ? 2 - i : 1 + i);
    print_tree(&world.volume, tree, sizeof tree);
    world_end(&world);
    if (strcmp(tree, then) == 0)
        return true;
    print_error("%s (%s first): '%s', not '%s'\n", row->name, b_first ? "B" : "A", tree, then);
    return false;
}

static void rows_follow(void **state)
{
    uint32_t wrong = 0;
    (void)state;
    for (size_t i = 0; i < row_count; i++)
        wrong += (try_row(&rows[i], false) ? 0u : 1u) + (try_row(&rows[i], true) ? 0u : 1u);
    assert_int_equal(wrong, 0);
}

/* Its changes went to the volume; it was away all the same, and has not seen what became of them.
 */
static void goes_on_with_its_own(void **state)
{
    static const char *const later[][2] = {
        {"w f aa", "f=aa f~B=b"},         {"rm f", "f=b"},
        {"a f a", "f=aa f~B=b"},          {"s f aa", "f=aa f~B=b"},
        {"mv f g;w g aa", "g=aa g~B=b"},  {"chmod 600 f", "f=b[600] f~A=a[600]"},
        {"w f aa;w f aaa", "f=aaa f~B=b"}};
    char tree[4096];
    (void)state;
    for (uint32_t i = 0; i < sizeof later / sizeof *later; i++) {
        world_begin(&world, 2);
        play(&world, 0, "w f old");
        machine_take(&world, 1);
        machine_take(&world, 2);
        play(&world, 1, "w f a");
        play(&world, 2, "w f b");
        machine_return_folded(&world, 1);
        machine_return_folded(&world, 2);
        play(&world, 1, later[i][0]);
        machine_return_folded(&world, 1);
        print_tree(&world.volume, tree, sizeof tree);
        assert_string_equal(tree, later[i][1]);
        world_end(&world);
    }
}

/* It takes no name from a file that its author may not write any more. */
static void may_not_come_back(void **state)
{
    char tree[4096];
    (void)state;
    world_begin(&world, 2);
    play(&world, 0, "w f old;chmod 666 f");
    machine_take(&world, 1);
    machine_take(&world, 2);
    play(&world, 1, "as 9;w f a");
    play(&world, 2, "w f b;chmod 600 f");
    machine_return_folded(&world, 1);
    machine_return_folded(&world, 2);
    play(&world, 1, "as 9;w f aa");
    machine_return_folded(&world, 1);
    print_tree(&world.volume, tree, sizeof tree);
    assert_string_equal(tree, "f=b[600] f~A=aa[600]");
    world_end(&world);
}

/* The name of what lies beside a file in the root. */
static void find_beside(struct fixture *f, char name[256])
{
    struct fs_op op = {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = ROOM};
    assert_int_equal(fixture_apply(f, &op), OK);
    for (uint32_t i = 0; i < f->result.entry_count; i++) {
        struct bytes one = f->result.entries[i].name;
        if (one.len > 2)
            snprintf(name, 256, "%.*s", (int)one.len, (const char *)one.data);
    }
}

/* Nothing that others have done to its conflict copy is lost when it goes on with its version. */
static void others_touch_its_own(void **state)
{
    static const char *const cases[][2] = {{"a %s x", "f=aa f~A=ax f~V=b"},
                                           {"attr q %s", "f=aa{q} f~V=b"},
                                           {"chmod 600 %s", "f=aa[600] f~V=b"},
                                           {"mv %s k", "f=b k=aa"},
                                           {"rm %s", "f=aa f~V=b"},
                                           {"mv %s f", "f=aa"}};
    char tree[4096], name[256] = "", script[512];
    (void)state;
    for (uint32_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        world_begin(&world, 1);
        play(&world, 0, "w f old");
        machine_take(&world, 1);
        play(&world, 1, "w f a");
        play(&world, 0, "w f b");
        machine_return_folded(&world, 1);
        find_beside(&world.volume, name);
        const char *at = strchr(cases[i][0], '%');
        snprintf(script, sizeof script, "%.*s%s%s", (int)(at - cases[i][0]), cases[i][0], name,
                 at + 2);
        play(&world, 0, script);
        play(&world, 1, "w f aa");
        machine_return_folded(&world, 1);
        print_tree(&world.volume, tree, sizeof tree);
        assert_string_equal(tree, cases[i][1]);
        world_end(&world);
    }
}

/* Its file was renamed; then it makes another one of that name, which is the same for now. */
static void made_like_its_own(void **state)
{
    static const char *const steps[] = {"w e a", "w f b", "w f c"};
    char tree[4096];
    (void)state;
    world_begin(&world, 1);
    play(&world, 0, "w e old");
    machine_take(&world, 1);
    for (uint32_t i = 0; i < 3; i++) {
        play(&world, 1, steps[i]);
        if (i == 0)
            play(&world, 0, "w e b;mv e f");
        machine_return_folded(&world, 1);
    }
    print_tree(&world.volume, tree, sizeof tree);
    assert_non_null(strstr(tree, "=a"));
    assert_non_null(strstr(tree, "=b"));
    assert_non_null(strstr(tree, "=c"));
    world_end(&world);
}

/* It copies a file, which others have given that very name; and goes on with both. */
static void copied_and_renamed(void **state)
{
    char tree[4096];
    (void)state;
    world_begin(&world, 1);
    play(&world, 0, "w e 1");
    machine_take(&world, 1);
    play(&world, 0, "mv e f");
    play(&world, 1, "w f 1");
    machine_return_folded(&world, 1);
    play(&world, 1, "w e a;w f b");
    machine_return_folded(&world, 1);
    print_tree(&world.volume, tree, sizeof tree);
    assert_non_null(strstr(tree, "=a"));
    assert_non_null(strstr(tree, "=b"));
    world_end(&world);
}

static size_t count_names(struct fixture *f, const char *dir)
{
    if (do_lookup(f, FS_ROOT_INO, dir) != OK)
        return 0;
    struct fs_op op = {.code = FS_READDIR, .ino = f->result.attr.ino, .length = ROOM};
    assert_int_equal(fixture_apply(f, &op), OK);
    return f->result.entry_count;
}

static int64_t mtime_of(struct fixture *f, const char *name)
{
    assert_int_equal(do_lookup(f, FS_ROOT_INO, name), OK);
    return f->result.attr.mtime;
}

/* Its removal is too much for one change; it stays whole all the same. */
static void large_directory_moves(void **state)
{
    char script[64];
    (void)state;
    for (uint32_t b_first = 0; b_first < 2; b_first++) {
        world_begin(&world, 2);
        play(&world, 0, "mk d");
        for (uint32_t i = 0; i < 1010; i++) {
            snprintf(script, sizeof script, "w d/%u text", (unsigned)i);
            play(&world, 0, script);
        }
        size_t names = count_names(&world.volume, "d");
        machine_take(&world, 1);
        machine_take(&world, 2);
        play(&world, 1, "mv d e");
        play(&world, 2, "rmr d");
        machine_return_folded(&world, b_first ? 2 : 1);
        int64_t moved = b_first ? 0 : mtime_of(&world.volume, "e");
        machine_return_folded(&world, b_first ? 1 : 2);
        assert_int_equal(count_names(&world.volume, "e"), names);
        /* No entry was removed and put back: programs would have missed it meanwhile. */
        assert_true(b_first || mtime_of(&world.volume, "e") == moved);
        world_end(&world);
    }
}

/* What has no name left is gone for good, as when a machine was away for too long. */
static void give_up(struct world *w)
{
    for (size_t i = w->volume.count; i > 0; i--) {
        if (i > w->volume.count)
            continue;
        const struct object_key key = w->volume.items[i - 1]->key;
        struct fs_op op = {.code = FS_RECLAIM, .ino = key.sub};
        if (key.kind == OBJECT_ORPHAN && key.ino == 0)
            assert_int_equal(fixture_apply(&w->volume, &op), OK);
    }
}

static void what_was_given_up(void **state)
{
    static const struct {
        const char *before, *a, *b, *then;
    } cases[] = {
        {"w f old", "w f a", "rm f", "f=a[600]"},
        {"w f old", "a f a", "rm f", "f=olda[600]"},
        {"w f old", "mv f g", "rm f", ""},
        {"w f old", "chmod 600 f", "rm f", ""},
        {"mk d;w d/f 1", "w d/f a;mk d/e;w d/e/g a", "rmr d",
         "found~A/[700] found~A/e/ found~A/e/g=a found~A/f=a[600]"},
    };
    char tree[4096];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        world_begin(&world, 1);
        play(&world, 0, cases[i].before);
        machine_take(&world, 1);
        play(&world, 1, cases[i].a);
        play(&world, 0, cases[i].b);
        give_up(&world);
        machine_return_folded(&world, 1);
        print_tree(&world.volume, tree, sizeof tree);
        assert_string_equal(tree, cases[i].then);
        world_end(&world);
    }
}

/* Nobody knows any more what the others did meanwhile. */
static void away_for_too_long(void **state)
{
    static const struct {
        const char *before, *a, *b, *then;
    } cases[] = {
        {"w f old", "w f a", "w f b", "f=b found~A/ found~A/f=a"},
        {"w f old", "s f a", "w g b", "f=old found~A/ found~A/f=a g=b"},
        {"w f old", "w f a;w f aa;a f a", "w f b", "f=b found~A/ found~A/f=aaa"},
        {"mk g;mk h;w h/d 1", "w g/f a;rmr h", "mv g h/e",
         "found~A/ found~A/h/ found~A/h/e/ found~A/h/e/f=a h/ h/d=1 h/e/"},
        {"w f old;w g 1", "mv f h;rm g;chmod 600 h", "w f b", "f=b g=1"},
        {"mk d;w d/x 1", "w d/x a;mk d/e;w d/e/y a", "w d/x b",
         "d/ d/x=b found~A/ found~A/d/ found~A/d/e/ found~A/d/e/y=a found~A/d/x=a"},
        {"w f old", "w n 1;mv n m;w k 2;mv k m;w o 3;rm o;w p 4;chmod 600 p;ln p q", "w f b",
         "f=b found~A/ found~A/m=2 found~A/p=4[600] found~A/q=4[600]"},
        {"mk d;w d/x 1;chown 7 d;chmod 750 d", "w d/x a", "w d/x b",
         "d/[750](7) d/x=b found~A/ found~A/d/[750](7) found~A/d/x=a"},
    };
    char tree[4096];
    (void)state;
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        world_begin(&world, 1);
        play(&world, 0, cases[i / 2].before);
        machine_take(&world, 1);
        play(&world, 1, cases[i / 2].a);
        play(&world, 0, cases[i / 2].b);
        world_forget(&world);
        if (i % 2)
            machine_return_folded(&world, 1);
        else
            machine_return(&world, 1, ROOM);
        print_tree(&world.volume, tree, sizeof tree);
        assert_string_equal(tree, cases[i / 2].then);
        world_end(&world);
    }
}

/* However many changes there are: what they need is fetched together. */
static void batches_are_quick(void **state)
{
    char script[64];
    (void)state;
    world_begin(&world, 1);
    play(&world, 0, "mk d");
    machine_take(&world, 1);
    for (uint32_t i = 0; i < 200; i++) {
        snprintf(script, sizeof script, "w d/%u text", (unsigned)i);
        play(&world, 1, script);
    }
    assert_in_range(machine_return_at_once(&world, 1), 1, 16);
    assert_int_equal(count_names(&world.volume, "d"), count_names(&world.machines[1].copy, "d"));
    world_end(&world);
}

/* However many directories are below one whose files belong together: has anybody changed them? */
static void sets_are_quick(void **state)
{
    char script[64];
    struct machine *m = &world.machines[1];
    struct apart_change change;
    (void)state;
    world_begin(&world, 1);
    play(&world, 0, "mk d");
    for (uint32_t i = 0; i < 60; i++) {
        snprintf(script, sizeof script, "mk d/%u;w d/%u/file text", (unsigned)i, (unsigned)i);
        play(&world, 0, script);
    }
    machine_take(&world, 1);
    play(&world, 1, "mk d/new");
    assert_int_equal(change_decode(m->log[0].bytes, &m->arena, &change), OK);
    change.set = change.op.ino;
    change.set_dir = FS_ROOT_INO;
    change.set_name = bytes_from("d");
    m->log[0].bytes = change_encode(&change, &m->arena);
    assert_in_range(machine_return_at_once(&world, 1), 1, 16);
    assert_int_equal(count_names(&world.volume, "d"), count_names(&world.machines[1].copy, "d"));
    world_end(&world);
}

/* Larger than what is copied: the later version keeps the name, the other one is beside. */
static void large_files_change_places(void **state)
{
    static uint8_t block[FS_IO_MAX];
    char tree[64];
    (void)state;
    memset(block, 'x', sizeof block);
    world_begin(&world, 1);
    play(&world, 0, "w f old");
    machine_take(&world, 1);
    assert_int_equal(do_lookup(&world.volume, FS_ROOT_INO, "f"), OK);
    uint64_t ino = world.volume.result.attr.ino;
    for (uint64_t i = 0; i < 2; i++) {
        struct fs_op op = {.code = FS_WRITE,
                           .ino = ino,
                           .offset = i * sizeof block,
                           .value = {block, sizeof block}};
        assert_int_equal(machine_do(&world, 0, &op), OK);
    }
    play(&world, 1, "w f a");
    machine_return_folded(&world, 1);
    assert_int_equal(do_lookup(&world.volume, FS_ROOT_INO, "f"), OK);
    assert_int_equal(read_file(&world.volume, world.volume.result.attr.ino, (uint8_t *)tree, 64),
                     1);
    assert_int_equal(*tree, 'a');
    assert_int_equal(do_getattr(&world.volume, ino), OK);
    assert_int_equal(world.volume.result.attr.size, 2 * sizeof block);
    assert_int_equal(world.volume.result.attr.nlink, 1);
    world_end(&world);
}

/* Others have removed a file, and given its name to another one; nobody knows its age any more. */
static void comes_back_without_traces(void **state)
{
    char tree[4096];
    (void)state;
    world_begin(&world, 2);
    play(&world, 0, "w f old");
    world_forget(&world); /* all have seen who made it */
    machine_take(&world, 1);
    machine_take(&world, 2);
    play(&world, 0, "rm f;w f new");
    play(&world, 1, "w f a");
    play(&world, 2, "mv f g");
    machine_return_folded(&world, 1);
    print_tree(&world.volume, tree, sizeof tree);
    assert_string_equal(tree, "f=a f~V=new");
    machine_return_folded(&world, 2);
    print_tree(&world.volume, tree, sizeof tree);
    assert_string_equal(tree, "f=new g=a");
    world_end(&world);
}

/* A file was removed, and comes back for one line; who appends another and then writes it anew has
 * not seen the first. */
static void own_line_hides_no_other(void **state)
{
    const char *const scripts[] = {"w f x;rm f", "a f <1>", "a f <2>;w f <3>"};
    char tree[4096];
    (void)state;
    world_begin(&world, 3);
    play(&world, 0, "w f old");
    for (uint32_t node = 1; node <= 3; node++)
        machine_take(&world, node);
    for (uint32_t node = 1; node <= 3; node++)
        play(&world, node, scripts[node - 1]);
    for (uint32_t node = 1; node <= 3; node++)
        machine_return(&world, node, ROOM);
    print_tree(&world.volume, tree, sizeof tree);
    assert_non_null(strstr(tree, "<1>"));
    assert_non_null(strstr(tree, "<3>"));
    world_end(&world);
}

static uint32_t count_kept(const struct fixture *f)
{
    const struct object_key first = trace_key(0, TRACE_TOLD);
    uint32_t count = 0;
    for (size_t i = 0; i < f->count; i++) {
        struct object_key key = f->items[i]->key;
        struct trace told;
        count += key.kind == first.kind && key.ino == first.ino &&
                 (key.sub & ~TRACE_HASH) == first.sub &&
                 trace_decode(f->items[i]->value, &told) == OK && told.fate == APART_KEPT;
    }
    return count;
}

/* The calls of connected machines are not folded. */
static void against_connected_machines(void **state)
{
    static const struct {
        const char *before, *connected, *offline, *then;
        bool kept; /* a removal is listed */
    } cases[] = {
        {"mk d;w d/f 1", "mv d/f g", "rmr d", "g=1", true},
        {"mk d;w d/f 1", "mv d/f g;mv g d/f;mv d/f g", "rmr d", "g=1", true},
        {"mk d;w d/f 1;w g 2", "mv g d/g;mv d/g g", "rmr d", "g=2", false},
        {"mk d;w d/f 1;w g 2;ln g h", "mv g d/g;mv d/g d/h", "rmr d", "d/ d/h=2 h=2", true},
        {"w f old", "w f v;rm f", "mv f g;a g a", "g=olda", true},
        {"mk d;w f 1", "a f v", "ln f d/g;w d/g a;rmr d", "d/ d/g=1v d/g~A=a f=1v", true},
        {"mk d;w f 1", "ln f d/g", "mv f h;rmr d", "d/ d/g=1 h=1", true},
        {"mk d;w f 1;ln f d/g", "rm f", "rmr d", "d/ d/g=1", true},
        {"w f old", "e f v;rm f", "w f a", "f=a", false},
        {"w f old", "e f v;mv f g", "w f a", "g=a g~V=v", false},
        {"w f old", "w f u;e f v", "w f a", "f=a f~V=v", false},
        {"w f old", "e f v", "mv f g;w g a", "g=a g~V=v", false},
    };
    char tree[4096];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        world_begin(&world, 1);
        play(&world, 0, cases[i].before);
        machine_take(&world, 1);
        play(&world, 0, cases[i].connected);
        play(&world, 1, cases[i].offline);
        machine_return_folded(&world, 1);
        print_tree(&world.volume, tree, sizeof tree);
        assert_string_equal(tree, cases[i].then);
        assert_int_equal(count_kept(&world.volume) > 0, cases[i].kept);
        world_end(&world);
    }
}

/* A program that still has it open would write into a version that is not its own. */
static void a_removed_file_that_stays_is_stale(void **state)
{
    static const char *const cases[][2] = {
        {"w d/f v", "rm d/f"},          {"w d/f v", "rmr d"},
        {"mv d/f g", "rmr d"},          {"mv d e", "rmr d"},
        {"ln d/f g", "rm d/f"},         {"w d/f v", "mv h d/f"},
        {"mv d/f g;mv g d/f", "rmr d"}, {"w d/f v", "mk e;mv d e/d;rmr e"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        world_begin(&world, 1);
        play(&world, 0, "w h 2;mk d;w d/f 1");
        struct fs_op op = {.code = FS_SEEK,
                           .flags = FS_SEEK_VERSION,
                           .ino = world.volume.result.attr.ino,
                           .version.node = 1};
        machine_take(&world, 1);
        play(&world, 0, cases[i][0]);
        play(&world, 1, cases[i][1]);
        machine_return_folded(&world, 1);
        assert_int_equal(do_getattr(&world.volume, op.ino), OK);
        assert_int_equal(machine_do(&world, 0, &op), OK);
        assert_int_equal(do_getattr(&world.volume, world.volume.result.offset), ERR_STALE);
        world_end(&world);
    }
}

/* Also when the change was made before the one that the file had last. */
static void each_change_renews_the_change_time(void **state)
{
    static const char *const changes[] = {"a f a", "chmod 600 f", "mv f g", "ln f g"};
    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        world_begin(&world, 1);
        play(&world, 0, "w f old");
        machine_take(&world, 1);
        play(&world, 1, changes[i]);
        play(&world, 0, "a f v");
        assert_int_equal(do_lookup(&world.volume, FS_ROOT_INO, "f"), OK);
        const struct fs_attr before = world.volume.result.attr;
        machine_return_folded(&world, 1);
        assert_int_equal(do_getattr(&world.volume, before.ino), OK);
        assert_true(world.volume.result.attr.ctime > before.ctime);
        world_end(&world);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_follow),
        cmocka_unit_test(goes_on_with_its_own),
        cmocka_unit_test(others_touch_its_own),
        cmocka_unit_test(may_not_come_back),
        cmocka_unit_test(made_like_its_own),
        cmocka_unit_test(copied_and_renamed),
        cmocka_unit_test(large_directory_moves),
        cmocka_unit_test(what_was_given_up),
        cmocka_unit_test(away_for_too_long),
        cmocka_unit_test(large_files_change_places),
        cmocka_unit_test(batches_are_quick),
        cmocka_unit_test(sets_are_quick),
        cmocka_unit_test(lists_are_merged),
        cmocka_unit_test(anything_goes),
        cmocka_unit_test(comes_back_without_traces),
        cmocka_unit_test(own_line_hides_no_other),
        cmocka_unit_test(a_removed_file_that_stays_is_stale),
        cmocka_unit_test(named_files_stay_usable),
        cmocka_unit_test(against_connected_machines),
        cmocka_unit_test(each_change_renews_the_change_time),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
