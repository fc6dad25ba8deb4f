/* SPDX-License-Identifier: MIT
 *
 * joining_test.c: joined writes are sent as one, and are recovered, refused and ordered as their
 * parts would be.
 */
#include "journal_world.h"

#define PART  8192u
#define PARTS 24u

static uint8_t data[3u << 20];
static void (*write_region)(struct unsent_region *region, size_t at, const void *bytes, size_t len);
static uint64_t journaled;

static void count_write(struct unsent_region *region, size_t at, const void *bytes, size_t len)
{
    journaled += len;
    write_region(region, at, bytes, len);
}

static int writing_back(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(i + i / 4093);
    begin(without_grace, (struct remote_options){.behind = true});
    w.region.size = (size_t)2 * UNSENT_LEAST;
    write_region = w.region.write;
    w.region.write = count_write;
    return 0;
}

static uint64_t new_file(const char *name)
{
    const uint64_t ino = make(FS_MKNOD, make(FS_MKDIR, FS_ROOT_INO, name), "file");
    pass(50 * MS); /* after an fsync, the client would expect the next one behind the first write */
    return ino;
}

static void write_parts(uint64_t ino, size_t from, size_t to, size_t part)
{
    for (size_t at = from; at < to; at += part) {
        const struct fs_op op = {
            .code = FS_WRITE, .ino = ino, .offset = at, .value = {data + at, part}};
        assert_int_equal(call(op), OK);
        assert_int_equal(w.request.result.length, part);
    }
}

static void expect_data(uint64_t ino, size_t size)
{
    for (size_t at = 0; at <= size; at += FS_IO_MAX) {
        const size_t len = size - at < FS_IO_MAX ? size - at : FS_IO_MAX;
        const struct message read =
            other((struct fs_op){.code = FS_READ, .ino = ino, .offset = at, .length = FS_IO_MAX});
        assert_int_equal(read.err, OK);
        assert_int_equal(read.payload.len, len);
        assert_true(!len || memcmp(read.payload.data, data + at, len) == 0);
    }
}

static uint64_t requests(void)
{
    struct remote_status status;
    remote_status(w.remote, &status);
    return status.requests;
}

static void a_mebibyte_is_one_request_and_is_journaled_once(void **state)
{
    const size_t parts[] = {4096, 65536, 131072};
    (void)state;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const uint64_t ino = new_file((char[]){(char)('a' + i), 0}), before = requests();
        journaled = 0;
        write_parts(ino, 0, FS_IO_MAX, parts[i]);
        assert_int_equal(requests() - before, 1);
        assert_in_range(journaled, FS_IO_MAX, FS_IO_MAX + FS_IO_MAX / parts[i] * 2048);
        assert_true(w.letter_count > 0); /* it is full, so it is not held */
        expect_data(ino, FS_IO_MAX);
    }
}

static void odd_parts_arrive_whole(void **state)
{
    const uint64_t ino = new_file("tar"), before = requests();
    (void)state;
    write_parts(ino, 0, (size_t)250 * 10240, 10240);
    assert_in_range(requests() - before, 3, 8);
    expect_data(ino, (size_t)250 * 10240);
}

static void a_crash_at_any_write_keeps_each_answered_part(void **state)
{
    (void)state;
    for (uint32_t writes = 1; w.crashes + 1 == writes; writes++) {
        char name[16];
        snprintf(name, sizeof name, "%u", writes);
        const uint64_t ino = new_file(name);
        w.writes_left = writes;
        for (size_t i = 0; i < PARTS; i++) { /* an append would show a part that is made twice */
            const struct fs_op op = {.code = FS_WRITE,
                                     .ino = ino,
                                     .flags = FS_WRITE_APPEND,
                                     .value = {data + i * PART, PART}};
            assert_int_equal(call(op), OK);
        }
        if (!w.writes_left)
            restart();
        w.writes_left = FOREVER;
        assert_int_equal(sync_file(ino), OK);
        expect_data(ino, (size_t)PARTS * PART);
    }
    assert_true(w.crashes > 4 * PARTS);
    assert_int_equal(w.kept, 0);
}

static void after_a_reboot_all_parts_are_sent(void **state)
{
    const uint64_t ino = new_file("reboot");
    (void)state;
    write_parts(ino, 0, (size_t)PARTS * PART, PART);
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    assert_int_equal(sync_file(0), OK);
    expect_data(ino, (size_t)PARTS * PART);
}

static void a_change_in_between_keeps_its_place(void **state)
{
    const uint64_t ino = new_file("order");
    const struct fs_op empty = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE};
    (void)state;
    write_parts(ino, 0, 65536, PART);
    assert_int_equal(call(empty), OK);
    write_parts(ino, 65536, 131072, PART);
    memset(data, 0, 65536);
    expect_data(ino, 131072);
}

static void a_late_write_is_refused_whole_and_kept(void **state)
{
    const uint64_t ino = new_file("late");
    const struct fs_op theirs = {.code = FS_WRITE, .ino = ino, .value = {data, 5}};
    (void)state;
    set_outage(true);
    write_parts(ino, 0, (size_t)PARTS * PART, PART);
    assert_int_equal(other(theirs).err, OK);
    set_outage(false);
    assert_int_not_equal(sync_file(ino), OK);
    assert_int_equal(w.kept, 1); /* journal_world.c has checked its sum */
    expect_data(ino, 5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, writing_back, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_mebibyte_is_one_request_and_is_journaled_once),
        TEST(odd_parts_arrive_whole),
        TEST(a_crash_at_any_write_keeps_each_answered_part),
        TEST(after_a_reboot_all_parts_are_sent),
        TEST(a_change_in_between_keeps_its_place),
        TEST(a_late_write_is_refused_whole_and_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
