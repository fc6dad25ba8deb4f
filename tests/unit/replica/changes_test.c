/* SPDX-License-Identifier: MIT
 *
 * changes_test.c: what a backup is told of a volume: core/replica/changes.c, and the blocks of one
 * file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/replica/changes.h"
#include "fixture.h"

#define MOST 12000u

struct found {
    uint64_t inos[MOST];
    uint32_t count, pages;
};

static int set_up(void **state)
{
    static struct fixture f;
    fixture_new(&f, NULL);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    fixture_free(*state);
    return 0;
}

static void list(struct fixture *f, uint32_t kind, uint64_t since, struct found *found)
{
    struct request request = {0};
    struct store_pin pin;
    struct stamp at = store_last_stamp(f->store);
    uint64_t from = 0, block = 0;
    store_pin(f->store, at, &pin);
    *found = (struct found){0};
    do {
        request_for(&request, FS_SEEK, from);
        request.op.changes = (struct fs_changes){.kind = kind, .since = since, .block = block};
        assert_int_equal(changes_list(f->store, at, &request), OK);
        for (uint32_t i = 0; i < request.result.entry_count; i++) {
            assert_true(found->count < MOST);
            assert_true(request.result.entries[i].cookie >= from);
            found->inos[found->count++] = request.result.entries[i].attr.ino;
        }
        assert_true(request.result.offset == 0 || request.result.offset > from ||
                    (request.result.offset == from && request.result.length > block));
        from = request.result.offset;
        block = request.result.length;
        found->pages++;
        request_end(&request);
    } while (from);
    request_free(&request);
    store_unpin(f->store, &pin);
}

static bool has(const struct found *found, uint64_t ino)
{
    uint32_t times = 0;
    for (uint32_t i = 0; i < found->count; i++)
        times += found->inos[i] == ino;
    assert_true(times <= 1);
    return times == 1;
}

/* As a kernel with a write-back cache does: the time of the change comes later, or never. */
static void write_quietly(struct fixture *f, uint64_t ino, const char *text)
{
    struct request request = {0};
    request_for(&request, FS_WRITE, ino);
    request.op.value = text_bytes(text);
    request.op.flags = FS_WRITE_CACHED;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    request_free(&request);
}

/* CH1 */
static void test_each_change_is_told(void **state)
{
    static struct found inodes, blocks;
    struct fixture *f = *state;
    uint64_t same = fixture_make(f, FS_ROOT_INO, "same"), a = fixture_make(f, FS_ROOT_INO, "a");
    uint64_t quiet = fixture_make(f, FS_ROOT_INO, "quiet"), gone = fixture_make(f, 1, "gone");
    fixture_write(f, a, 0, "1");
    fixture_write(f, quiet, 0, "1234");
    fixture_write(f, same, 0, "1");
    fixture_sync(f);
    uint64_t since = store_last_stamp(f->store).time;
    list(f, OBJECT_INODE, since, &inodes);
    list(f, OBJECT_BLOCK, since, &blocks);
    assert_int_equal(inodes.count + blocks.count, 0);

    fixture_write(f, a, 0, "2");
    write_quietly(f, quiet, "4321");
    fixture_unlink(f, FS_ROOT_INO, "gone");
    list(f, OBJECT_INODE, since, &inodes);
    list(f, OBJECT_BLOCK, since, &blocks);
    assert_true(has(&inodes, a) && has(&inodes, FS_ROOT_INO));
    assert_false(has(&inodes, same) || has(&inodes, quiet) || has(&inodes, gone));
    assert_int_equal(blocks.count, 1); /* the others are in the first list */
    assert_true(has(&blocks, quiet));
    list(f, OBJECT_INODE, 0, &inodes);
    assert_int_equal(inodes.count, 4);
}

/* CH1: a link may give it a name when nothing else of it changes. */
static void test_without_a_name(void **state)
{
    static struct found found;
    struct fixture *f = *state;
    struct request request = {0};
    request_for(&request, FS_TMPFILE, FS_ROOT_INO);
    request.op.new_ino = replica_new_ino(f->replica);
    request.op.mode = 0600;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    list(f, OBJECT_INODE, 0, &found);
    assert_true(has(&found, request.result.attr.ino));
    request_free(&request);
}

/* CH2 */
static void test_many_come_in_pages(void **state)
{
    static struct found found;
    struct fixture *f = *state;
    uint64_t last = 0;
    for (unsigned i = 0; i < 2 * CHANGES_LOOK; i++) {
        char name[16];
        snprintf(name, sizeof name, "%u", i);
        last = fixture_make(f, FS_ROOT_INO, name);
    }
    uint64_t since = store_last_stamp(f->store).time;
    list(f, OBJECT_INODE, 0, &found);
    assert_int_equal(found.count, 2 * CHANGES_LOOK + 1);
    assert_true(found.pages >= 3);
    fixture_write(f, last, 0, "x");
    list(f, OBJECT_INODE, since, &found);
    assert_int_equal(found.count, 1);
    assert_true(has(&found, last));
}

/* CH2: of a file with more blocks than one request looks at, too. */
static void test_large_file_comes_in_pages(void **state)
{
    static struct found found;
    struct fixture *f = *state;
    uint64_t large = fixture_make(f, FS_ROOT_INO, "large");
    uint64_t quiet = fixture_make(f, FS_ROOT_INO, "quiet");
    for (uint64_t i = 0; i < 2 * CHANGES_LOOK; i++)
        fixture_write(f, large, i * BLOCK_SIZE, "x");
    fixture_write(f, quiet, 0, "1234");
    fixture_sync(f);
    uint64_t since = store_last_stamp(f->store).time;
    write_quietly(f, quiet, "4321");
    list(f, OBJECT_BLOCK, since, &found);
    assert_true(found.count == 1 && has(&found, quiet));
    assert_true(found.pages >= 3);
    write_quietly(f, large, "y");
    list(f, OBJECT_BLOCK, since, &found);
    assert_true(found.count == 2 && has(&found, large));
}

static void test_blocks_of_a_file(void **state)
{
    struct fixture *f = *state;
    struct request request = {0};
    uint64_t ino = fixture_make(f, FS_ROOT_INO, "file");
    fixture_write(f, ino, 0, "first");
    fixture_write(f, ino, 7 * BLOCK_SIZE + 2 * PAGE_BYTES, "second");
    uint64_t since = store_last_stamp(f->store).time;
    fixture_write(f, ino, 7 * BLOCK_SIZE, "third");
    request_for(&request, FS_SEEK, ino);
    request.op.flags = FS_SEEK_BLOCKS;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    struct cursor c = cursor_over(request.result.value.data, request.result.value.len);
    assert_int_equal(get_u64(&c), 0);
    assert_int_equal(get_u32(&c), 1);
    assert_true(get_u64(&c) <= since);
    assert_int_equal(get_u64(&c), 7);
    assert_int_equal(get_u32(&c), 5);
    assert_true(get_u64(&c) > since);
    assert_true(cursor_left(&c) == 0 && !c.bad && request.result.offset == 0);
    request_free(&request);
}

static void test_changed_pages_of_a_block(void **state)
{
    static const uint32_t runs[] = {0x3, 0x4, 0x10, UINT32_C(1) << 31}; /* older, newer, in turns */
    struct fixture *f = *state;
    struct request request = {0};
    uint64_t ino = fixture_make(f, FS_ROOT_INO, "file");
    for (uint64_t page = 0; page < 5; page += page == 2 ? 2 : 1)
        fixture_write(f, ino, page * PAGE_BYTES, "old");
    uint64_t since = store_last_stamp(f->store).time;
    fixture_write(f, ino, UINT64_C(2) * PAGE_BYTES, "new");
    fixture_write(f, ino, UINT64_C(31) * PAGE_BYTES, "new");
    request_for(&request, FS_SEEK, ino);
    request.op.flags = FS_SEEK_BLOCKS;
    request.op.length = since;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    request.at = store_last_stamp(f->store);
    changes_split_blocks(f->store, &request);
    struct cursor c = cursor_over(request.result.value.data, request.result.value.len);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(get_u64(&c), 0);
        assert_int_equal(get_u32(&c), runs[i]);
        assert_int_equal(get_u64(&c) > since, i % 2);
    }
    assert_true(cursor_left(&c) == 0 && !c.bad && request.result.next_block == 0);
    request_free(&request);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_change_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_without_a_name, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_many_come_in_pages, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_large_file_comes_in_pages, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_blocks_of_a_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_changed_pages_of_a_block, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
