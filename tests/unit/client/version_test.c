/* SPDX-License-Identifier: MIT
 *
 * version_test.c: real clients and a real primary agree on an inode's version, and every change
 * raises it, also when clocks stand still or go back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/fs/inode.h"
#include "core/fs/precondition.h"
#include "core/fs/version.h"
#include "distant.h"

#define A (&distant.clients[0])
#define B (&distant.clients[1])

static uint64_t file;

static struct fs_attr run(struct client *client, struct fs_op op)
{
    assert_int_equal(client_call(client, op)->err, OK);
    return client->request.result.attr;
}

static struct fs_attr look(struct client *client, uint64_t ino)
{
    return run(client, (struct fs_op){.code = FS_GETATTR, .ino = ino});
}

static struct fs_op overwrite(int64_t now)
{
    return (struct fs_op){.code = FS_WRITE, .ino = file, .value = bytes_from("x"), .now = now};
}

static struct fs_op named(enum fs_code code, const char *name, int64_t now)
{
    return (struct fs_op){
        .code = code, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = 0100644, .now = now};
}

static int set_up(void **state)
{
    (void)state;
    distant_begin(PRESET_STRONG, MS);
    distant_pass(FAILOVER);
    file = run(A, named(FS_MKNOD, "file", 0)).ino;
    distant_pass(FAILOVER / 10);
    run(A, overwrite(0));
    return 0;
}

/* A makes the change. Returns whether B finds other contents afterwards. */
static bool is_counted_as_data(uint64_t ino, struct fs_op op)
{
    const struct fs_attr before = look(B, ino);
    run(A, op);
    const struct fs_attr after = look(B, ino);
    assert_int_equal(after.ctime, op.now);
    assert_true(fs_version_precedes(&before, &after));
    assert_int_not_equal(fs_version_tag(&before), fs_version_tag(&after));
    return !fs_same_contents(&before, &after);
}

static void every_change_counts_while_the_clock_stands(void **state)
{
    (void)state;
    const int64_t now = look(A, file).ctime - 1000;
    const struct bytes name = bytes_from("user.name");
    struct fs_op attributes[] = {
        {.code = FS_SETATTR, .ino = file, .set = FS_SET_MODE, .attr.mode = 0600},
        {.code = FS_SETXATTR, .ino = file, .name = name},
        {.code = FS_REMOVEXATTR, .ino = file, .name = name},
        {.code = FS_LINK, .ino = file, .ino2 = FS_ROOT_INO, .name2 = name},
        {.code = FS_RENAME,
         .ino = FS_ROOT_INO,
         .name = name,
         .ino2 = FS_ROOT_INO,
         .name2 = bytes_from("second")},
        named(FS_UNLINK, "second", 0)};
    struct fs_op data[] = {overwrite(0),
                           overwrite(0),
                           {.code = FS_SETATTR, .ino = file, .set = FS_SET_SIZE, .attr.size = 9},
                           {.code = FS_COPY, .ino = file, .ino2 = file, .offset2 = 4, .length = 1},
                           {.code = FS_FALLOCATE, .ino = file, .flags = 3, .length = 1}};
    for (size_t i = 0; i < sizeof data / sizeof *data; i++) {
        data[i].now = now;
        assert_true(is_counted_as_data(file, data[i]));
    }
    for (size_t i = 0; i < sizeof attributes / sizeof *attributes; i++) {
        attributes[i].now = now;
        assert_false(is_counted_as_data(file, attributes[i]));
    }
    assert_true(is_counted_as_data(FS_ROOT_INO, named(FS_MKNOD, "new", now)));
}

static void a_restored_mtime_hides_no_write(void **state)
{
    (void)state;
    const struct fs_attr before = look(B, file);
    run(A, overwrite(0));
    run(A, (struct fs_op){.code = FS_SETATTR, .ino = file, .set = FS_SET_MTIME, .attr = before});
    const struct fs_attr after = look(B, file);
    assert_true(after.mtime == before.mtime && after.size == before.size);
    assert_false(fs_same_contents(&before, &after));
}

static void the_cache_counts_as_the_primary_does(void **state)
{
    (void)state;
    const uint32_t waits = A->waits;
    const struct fs_attr first = run(A, overwrite(0)), second = run(A, overwrite(0));
    assert_true(first.ctime < second.ctime); /* no time has passed */
    run(A, overwrite(1));
    const struct fs_attr answered = run(A, overwrite(1));
    assert_int_equal(A->waits, waits);
    const struct fs_attr made = look(B, file);
    assert_int_equal(made.version, second.version + 2);
    assert_memory_equal(&made, &answered, sizeof made);
}

static void no_clock_exhausts_the_counter(void **state)
{
    (void)state;
    assert_true(is_counted_as_data(file, overwrite(INT64_MAX)));
    assert_true(is_counted_as_data(file, overwrite(1)));
}

struct outcome {
    struct inode inode; /* without its byte fields */
    uint64_t precondition;
};

/* Truncates a file whose counter is `version` at the time 100, which is also its ctime. */
static struct outcome truncated(int64_t version, bool versioned)
{
    struct outcome out = {
        .inode = {
            .ino = 2, .mode = FS_REG, .nlink = 1, .mtime = 100, .ctime = 100, .version = version}};
    const struct fs_op op = {
        .code = FS_SETATTR, .ino = 2, .set = FS_SET_SIZE, .attr.size = 1, .now = 100};
    struct workspace ws;
    struct fs_result result;
    ws_init(&ws);
    struct object_version stored = {
        .present = true, .stamp = {1, 1}, .value = inode_encode(&ws.arena, &out.inode)};
    ws_supply(&ws, key_inode(2), &stored);
    assert_int_equal(fs_apply(&ws, &(struct fs_volume){.versioned = versioned}, &op, &result), OK);
    assert_int_equal(result.attr.version != 0, versioned);
    assert_int_equal(ws_get(&ws, key_inode(2), &stored), OK);
    assert_int_equal(inode_decode(&ws.arena, 2, stored.value, &out.inode), OK);
    out.precondition = fs_precondition(&ws);
    ws_free(&ws);
    return out;
}

static void a_late_change_notices_another_of_the_same_time(void **state)
{
    (void)state;
    assert_int_not_equal(truncated(100, true).precondition, truncated(101, true).precondition);
}

/* A counter that equals its time takes no bytes. */
static void a_volume_that_does_not_count_stores_no_lead(void **state)
{
    (void)state;
    const struct outcome old = truncated(105, false);
    assert_true(old.inode.version == old.inode.ctime && old.inode.data_version == old.inode.mtime);
    assert_int_equal(truncated(105, true).inode.data_version, 106);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, distant_end)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(every_change_counts_while_the_clock_stands),
        TEST(a_restored_mtime_hides_no_write),
        TEST(the_cache_counts_as_the_primary_does),
        TEST(no_clock_exhausts_the_counter),
        cmocka_unit_test(a_late_change_notices_another_of_the_same_time),
        cmocka_unit_test(a_volume_that_does_not_count_stores_no_lead),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
