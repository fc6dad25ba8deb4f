/* SPDX-License-Identifier: MIT
 *
 * late_names_test.c: a change that arrives after a suspension is refused if others have used its
 * name meanwhile, and only then.
 */
#include "journal_world.h"

#include "../mutants.h"

static uint64_t dir;

/* The client gets an exclusive lease on `dir`, and then loses its network. */
static void begin_outage(void)
{
    make(FS_MKNOD, dir, "lock");
    assert_int_equal(call(named(FS_UNLINK, dir, "lock")), OK);
    assert_int_equal(sync_file(0), OK);
    set_outage(true);
}

static int in_outage(void **state)
{
    (void)state;
    begin(without_grace, (struct remote_options){.behind = true});
    w.program = (struct program_id){.group = 100};
    dir = make(FS_MKDIR, FS_ROOT_INO, "dir");
    begin_outage();
    return 0;
}

static void other_uses(uint64_t in, const char *name)
{
    assert_int_equal(other(named(FS_MKNOD, in, name)).err, OK);
    assert_int_equal(other(named(FS_UNLINK, in, name)).err, OK);
}

static void change_primary(void)
{
    fail_over();
    start_client(true, 0);
    set_outage(true);
}

static void expect_lock(uint64_t in, bool granted)
{
    set_outage(false);
    pass(2 * FAILOVER);
    assert_true(w.suspensions > 0);
    assert_int_equal(other(named(FS_LOOKUP, in, "lock")).err, granted ? OK : ERR_NOENT);
    assert_int_equal(w.kept, !granted);
    assert_int_equal(call(named(FS_UNLINK, in, "lock")), granted ? OK : ERR_IO);
}

static void a_lock_that_another_client_has_held_is_refused(void **state)
{
    (void)state;
    make(FS_MKNOD, dir, "lock");
    other_uses(dir, "lock");
    expect_lock(dir, false);
}

static void every_later_primary_knows(void **state)
{
    (void)state;
    make(FS_MKNOD, dir, "lock");
    change_primary();
    assert_int_equal(other(named(FS_MKNOD, dir, "lock")).err, OK);
    change_primary();
    assert_int_equal(other(named(FS_UNLINK, dir, "lock")).err, OK);
    change_primary();
    expect_lock(dir, false);
}

static void a_rename_in_a_transaction_counts(void **state)
{
    struct fs_op rename = named(FS_RENAME, dir, "lock");
    (void)state;
    rename.ino2 = FS_ROOT_INO;
    rename.name2 = bytes_from("result");
    rename.txn = 7;
    make(FS_MKNOD, dir, "lock");
    assert_int_equal(other(named(FS_MKNOD, dir, "lock")).err, OK);
    assert_int_equal(other((struct fs_op){.code = FS_BEGIN, .txn = rename.txn}).err, OK);
    assert_int_equal(other(rename).err, OK);
    assert_int_equal(other((struct fs_op){.code = FS_COMMIT, .txn = rename.txn}).err, OK);
    expect_lock(dir, false);
}

static void so_does_a_lock_within_one_transaction(void **state)
{
    struct fs_op ops[] = {{.code = FS_BEGIN},
                          named(FS_MKNOD, dir, "lock"),
                          named(FS_UNLINK, dir, "lock"),
                          {.code = FS_COMMIT}};
    (void)state;
    make(FS_MKNOD, dir, "lock");
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        ops[i].txn = 7;
        assert_int_equal(other(ops[i]).err, OK);
    }
    expect_lock(dir, false);
}

static void so_does_a_use_during_the_replay_in_a_new_directory(void **state)
{
    const uint64_t inner = make(FS_MKDIR, dir, "inner");
    (void)state;
    make(FS_MKNOD, inner, "lock");
    other_uses(dir, "unrelated");
    set_outage(false);
    while (!w.suspensions)
        step(NULL);
    w.deaf = true; /* so the client sends only its first change */
    pass(FAILOVER);
    change_primary();
    other_uses(inner, "lock");
    expect_lock(inner, false);
}

static void other_names_and_the_own_replay_do_not(void **state)
{
    char name[16];
    (void)state;
    make(FS_MKNOD, dir, "lock");
    assert_int_equal(call(named(FS_UNLINK, dir, "lock")), OK);
    make(FS_MKNOD, dir, "lock");
    other_uses(FS_ROOT_INO, "lock");
    for (uint32_t i = 0; i < 1000; i++) {
        snprintf(name, sizeof name, "%u", i);
        other_uses(dir, name);
    }
    expect_lock(dir, true);
}

static void nor_does_a_use_in_an_earlier_outage(void **state)
{
    (void)state;
    make(FS_MKNOD, dir, "file");
    other_uses(dir, "lock");
    set_outage(false);
    pass(3 * FAILOVER);
    begin_outage();
    make(FS_MKNOD, dir, "lock");
    other_uses(dir, "unrelated");
    expect_lock(dir, true);
    assert_int_equal(w.suspensions, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, in_outage, end)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lock_that_another_client_has_held_is_refused),
        TEST(every_later_primary_knows),
        TEST(a_rename_in_a_transaction_counts),
        TEST(so_does_a_lock_within_one_transaction),
        TEST(so_does_a_use_during_the_replay_in_a_new_directory),
        TEST(other_names_and_the_own_replay_do_not),
        TEST(nor_does_a_use_in_an_earlier_outage),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
