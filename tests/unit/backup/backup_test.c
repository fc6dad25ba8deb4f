/* SPDX-License-Identifier: MIT
 *
 * backup_test.c: records of backups, ranges that are wanted, and trees of several backups.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/backup/tree.h"
#include "core/base/chance.h"

#define SIZE 200u

/* --- spans, against one mark for each byte --- */

static void mark(struct spans *spans, bool *wanted, struct chance *chance)
{
    uint64_t at = 0;
    while (at < SIZE) {
        uint64_t from = at + chance_below(chance, 9), to = from + chance_below(chance, 20);
        from = from < SIZE ? from : SIZE;
        to = to < SIZE ? to : SIZE;
        spans_add(spans, from, to);
        for (uint64_t i = from; i < to; i++)
            wanted[i] = true;
        at = to + 1;
    }
}

static void test_spans(void **state)
{
    struct chance chance;
    struct spans spans = {0};
    (void)state;
    chance_seed(&chance, 7);
    for (unsigned round = 0; round < 2000; round++) {
        bool wanted[SIZE] = {false};
        spans_clear(&spans);
        mark(&spans, wanted, &chance);
        for (unsigned take = 0; take < 12; take++) {
            uint64_t from = chance_below(&chance, SIZE), to = from + chance_below(&chance, 60);
            struct span part;
            to = to < SIZE ? to : SIZE;
            while (spans_take(&spans, from, to, &part)) {
                assert_true(part.from >= from && part.from < part.to && part.to <= to);
                for (uint64_t i = part.from; i < part.to; i++) {
                    assert_true(wanted[i]);
                    wanted[i] = false;
                }
            }
            for (uint64_t i = from; i < to; i++)
                assert_false(wanted[i]);
        }
        uint64_t left = 0, counted = 0;
        for (uint64_t i = 0; i < SIZE; i++)
            left += wanted[i];
        assert_int_equal(spans_remain(&spans), left > 0);
        for (struct span part; spans_take(&spans, 0, SIZE, &part);)
            counted += part.to - part.from;
        assert_int_equal(left, counted);
    }
    spans_free(&spans);
}

/* --- trees --- */

#define DIR   0040755u
#define FILE_ 0100644u

static enum err add_item(struct tree *tree, uint64_t ino, uint32_t mode, uint64_t size, bool mapped)
{
    struct backup_record record = {.kind = BACKUP_ITEM, .ino = ino};
    record.item.attr = (struct fs_attr){.ino = ino, .mode = mode, .size = size, .nlink = 1};
    record.item.target = bytes_from("");
    record.item.mapped = mapped;
    return bt_add(tree, &record);
}

static enum err add_names(struct tree *tree, uint64_t ino, const struct backup_name *names,
                          uint32_t count)
{
    return bt_add(tree, &(struct backup_record){
                            .kind = BACKUP_NAMES, .ino = ino, .names = names, .count = count});
}

#define NAME(text, number)                                  \
    {                                                       \
        {(const uint8_t *)(text), sizeof(text) - 1}, number \
    }

/* The newer backup has moved a file, removed another, and linked a third twice. */
static void fill(struct tree *tree)
{
    const struct backup_name newer[] = {NAME("moved", 3), NAME("d", 2)};
    const struct backup_name below[] = {NAME("one", 5), NAME("two", 5)};
    const struct backup_name older[] = {NAME("a", 3), NAME("gone", 4), NAME("d", 2)};
    const struct backup_name before[] = {NAME("one", 5)};
    bt_init(tree);
    assert_int_equal(add_item(tree, 1, DIR, 0, false), OK);
    assert_int_equal(add_names(tree, 1, newer, 2), OK);
    assert_int_equal(add_item(tree, 2, DIR, 0, false), OK);
    assert_int_equal(add_names(tree, 2, below, 2), OK);
    bt_older(tree);
    assert_int_equal(add_item(tree, 1, DIR, 0, false), OK);
    assert_int_equal(add_names(tree, 1, older, 3), OK);
    assert_int_equal(add_item(tree, 2, DIR, 0, false), OK);
    assert_int_equal(add_names(tree, 2, before, 1), OK);
    assert_int_equal(add_item(tree, 3, FILE_, 10, false), OK);
    assert_int_equal(add_item(tree, 4, FILE_, 10, false), OK);
    assert_int_equal(add_item(tree, 5, FILE_, 10, false), OK);
}

static void test_newest_counts(void **state)
{
    struct tree tree;
    (void)state;
    fill(&tree);
    assert_int_equal(bt_reach(&tree, ""), OK);
    assert_int_equal(tree.dir_count, 2);
    assert_int_equal(tree.file_count, 2);
    assert_int_equal(tree.files[0]->item.attr.ino, 3);
    assert_string_equal((const char *)tree.files[0]->name.data, "moved");
    assert_int_equal(tree.files[0]->age, 1);
    assert_int_equal(tree.link_count, 1);
    assert_string_equal((const char *)tree.links[0].name.data, "two");
    assert_false(bt_find(&tree, 4)->reached);
    bt_free(&tree);
}

static void test_part(void **state)
{
    struct tree tree;
    (void)state;
    fill(&tree);
    assert_int_equal(bt_reach(&tree, "d/three"), ERR_NOENT);
    assert_int_equal(bt_reach(&tree, "/d//one/"), OK);
    assert_int_equal(tree.dir_count, 0);
    assert_int_equal(tree.file_count, 1);
    bt_free(&tree);
}

/* What is there can be restored all the same. */
static void test_damage(void **state)
{
    struct tree tree;
    const struct backup_name missing[] = {NAME("x", 9), NAME("y", 2)};
    const struct backup_name itself[] = {NAME("x", 1), NAME("y", 2)};
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        bt_init(&tree);
        add_item(&tree, 2, FILE_, 0, false);
        add_item(&tree, 1, DIR, 0, false);
        assert_int_equal(add_names(&tree, 1, i ? itself : missing, 2), OK);
        assert_int_equal(add_names(&tree, 7, missing, 1), ERR_DECODE);
        assert_int_equal(bt_reach(&tree, ""), ERR_CORRUPT);
        assert_int_equal(tree.file_count, 1);
        bt_free(&tree);
    }
}

static void test_map(void **state)
{
    struct tree tree;
    struct spans spans = {0};
    const uint64_t first[] = {1, 2, 3}, second[] = {1, 5, 9};
    (void)state;
    bt_init(&tree);
    add_item(&tree, 6, FILE_, 12 * BACKUP_UNIT - 5, true);
    struct backup_record record = {.kind = BACKUP_MAP, .ino = 6, .numbers = first, .count = 3};
    assert_int_equal(bt_add(&tree, &record), OK);
    record.numbers = second; /* goes on with data */
    assert_int_equal(bt_add(&tree, &record), OK);
    bt_spans(bt_find(&tree, 6), &spans);
    assert_int_equal(spans.count, 2);
    assert_int_equal(spans.list[0].from, BACKUP_UNIT);
    assert_int_equal(spans.list[0].to, 3 * BACKUP_UNIT);
    assert_int_equal(spans.list[1].from, 6 * BACKUP_UNIT);
    assert_int_equal(spans.list[1].to, 7 * BACKUP_UNIT);
    add_item(&tree, 1, DIR, 0, true);
    record.ino = 1;
    assert_int_equal(bt_add(&tree, &record), ERR_DECODE); /* its numbers are no names */
    spans_free(&spans);
    bt_free(&tree);
}

/* --- records --- */

static void test_records(void **state)
{
    struct arena arena;
    const struct backup_attribute attribute = {bytes_from("user.x"), bytes_from("value")};
    struct backup_record in = {.kind = BACKUP_ITEM, .ino = 17}, out;
    (void)state;
    arena_init(&arena);
    in.item = (struct backup_item){.attr = {.ino = 17,
                                            .mode = FILE_,
                                            .uid = 5,
                                            .size = 1u << 30,
                                            .mtime = -1500000000,
                                            .ctime = INT64_MAX,
                                            .nlink = 3},
                                   .target = bytes_from(""),
                                   .attributes = &attribute,
                                   .attribute_count = 1,
                                   .mapped = true};
    struct bytes bytes = backup_encode(&in, &arena);
    assert_int_equal(backup_decode(&bytes, &arena, &out), OK);
    assert_int_equal(bytes.len, 0);
    assert_memory_equal(&in.item.attr, &out.item.attr, sizeof in.item.attr);
    assert_true(out.item.mapped && out.item.attribute_count == 1);
    assert_memory_equal(out.item.attributes[0].value.data, "value", 5);
    assert_int_equal(backup_decode(&bytes, &arena, &out), ERR_NOENT);
    bytes = bytes_from("\x02\x7a"); /* cut off */
    assert_int_equal(backup_decode(&bytes, &arena, &out), ERR_DECODE);
    bytes = bytes_from("\x02\x7a\x00"); /* a kind of record that a later version may have */
    bytes.len = 3;
    assert_int_equal(backup_decode(&bytes, &arena, &out), OK);
    assert_int_equal(out.kind, BACKUP_UNKNOWN);
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spans), cmocka_unit_test(test_newest_counts),
        cmocka_unit_test(test_part),  cmocka_unit_test(test_damage),
        cmocka_unit_test(test_map),   cmocka_unit_test(test_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
