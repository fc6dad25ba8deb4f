/* SPDX-License-Identifier: MIT
 *
 * carried_test.c: what a transaction has done is the same behind a wire: what it read, listed and
 * wrote.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/txn/carried.h"

static const uint8_t text[2 * PAGE_BYTES] = "text";
static const struct object_key inode = {OBJECT_INODE, 7, 0}, gone = {OBJECT_INODE, 8, 0},
                               block = {OBJECT_BLOCK, 7, 3};

static void work(struct workspace *ws)
{
    struct object_version version = {.stamp = {50, 1}, .present = true, .value = {text, 9}};
    struct object_version hole = {.stamp = {60, 2}, .present = true, .pages = 6};
    struct object_version deleted = {.stamp = {70, 2}};
    struct ws_need range = {
        .type = WS_NEED_SCAN, .key = {OBJECT_DIRENT, 1, 0}, .from = 5, .to = 900, .limit = 2};
    struct ws_found found[] = {{{OBJECT_DIRENT, 1, 6}, version}, {{OBJECT_DIRENT, 1, 9}, version}};
    struct ws_range asked = {OBJECT_DIRENT, 1, 5, 900, 2};
    struct ws_scan scan;
    ws_init(ws);
    ws_supply(ws, inode, &version);
    ws_supply(ws, block, &hole);
    ws_supply(ws, gone, &deleted);
    ws_supply_scan(ws, &range, found, 2, true);
    assert_int_equal(ws_get(ws, inode, &version), OK);
    assert_int_equal(ws_get(ws, gone, &version), OK);
    assert_int_equal(ws_get(ws, block, &version), OK);
    assert_int_equal(ws_scan(ws, &asked, &scan), OK);
    ws_put(ws, inode, (struct bytes){text, 20});
    ws_punch(ws, block, 1, 1);
    ws_write_pages(ws, block, 30, (struct bytes){text, PAGE_BYTES + 1}, NULL);
    ws_delete(ws, (struct object_key){OBJECT_DIRENT, 1, 6});
}

struct reads {
    struct object_key keys[8];
    struct stamp stamps[8];
    uint32_t count;
};

static bool note(void *ctx, const struct object_key *key, struct stamp stamp)
{
    struct reads *reads = ctx;
    reads->keys[reads->count] = *key;
    reads->stamps[reads->count++] = stamp;
    return true;
}

static bool same_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    assert_int_equal(range->from, 5);
    assert_int_equal(range->to, 900);
    assert_int_equal(range->limit, 2);
    assert_true(found->more);
    assert_int_equal(found->count, 2);
    assert_int_equal(found->found[1].key.sub, 9);
    assert_int_equal(found->found[1].version.stamp.time, 50);
    ++*(uint32_t *)ctx;
    return true;
}

static void compare_writes(struct workspace *a, struct workspace *b)
{
    struct write_set x = ws_write_set(a), y = ws_write_set(b);
    assert_int_equal(x.count, 4);
    assert_int_equal(y.count, x.count);
    for (size_t i = 0; i < x.count; i++) {
        assert_true(object_key_equal(&x.items[i].key, &y.items[i].key));
        assert_int_equal(x.items[i].action, y.items[i].action);
        assert_int_equal(x.items[i].first_page, y.items[i].first_page);
        assert_int_equal(x.items[i].pages, y.items[i].pages);
        assert_int_equal(x.items[i].value.len, y.items[i].value.len);
        if (x.items[i].value.len)
            assert_memory_equal(x.items[i].value.data, y.items[i].value.data, y.items[i].value.len);
    }
}

static void is_the_same_behind_a_wire(void **state)
{
    (void)state;
    struct workspace here, there;
    struct carried what = {.numbers = 3, .made = (uint64_t[]){90, 91}, .made_count = 2}, came;
    struct reads a = {.count = 0}, b = {.count = 0};
    uint32_t ranges = 0;
    work(&here);
    ws_init(&there);
    struct bytes bytes = carried_pack(&what, &here);
    assert_int_equal(carried_unpack(bytes, &there, &came), OK);
    assert_int_equal(came.numbers, 3);
    assert_int_equal(came.made_count, 2);
    assert_int_equal(came.made[1], 91);
    ws_each_read(&here, note, &a);
    ws_each_read(&there, note, &b);
    assert_int_equal(a.count, b.count);
    for (uint32_t i = 0; i < a.count; i++) {
        bool absent = object_key_equal(&a.keys[i], &gone);
        assert_true(object_key_equal(&a.keys[i], &b.keys[i]));
        assert_int_equal(b.stamps[i].time, absent ? 0 : a.stamps[i].time); /* CA1 */
    }
    ws_each_scan(&there, same_range, &ranges);
    assert_int_equal(ranges, 1);
    compare_writes(&here, &there);
    ws_free(&here);
    ws_free(&there);
    free(came.made);
    free((void *)(uintptr_t)bytes.data);
}

/* CA2 */
static void is_refused_when_cut_off(void **state)
{
    (void)state;
    struct workspace here;
    struct carried what = {.made = (uint64_t[]){90}, .made_count = 1};
    work(&here);
    struct bytes bytes = carried_pack(&what, &here);
    uint32_t refused = 0;
    for (size_t len = 0; len < bytes.len; len++) {
        struct workspace there;
        struct carried came;
        ws_init(&there);
        refused += carried_unpack((struct bytes){bytes.data, len}, &there, &came) == ERR_DECODE;
        free(came.made);
        ws_free(&there);
    }
    assert_true(refused + 4 >= bytes.len); /* between two changes it may end */
    ws_free(&here);
    free((void *)(uintptr_t)bytes.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(is_the_same_behind_a_wire),
        cmocka_unit_test(is_refused_when_cut_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
