/* SPDX-License-Identifier: MIT
 *
 * staged_test.c: what core/txn/staged.h writes it reads again, and nothing else.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/txn/staged.h"

static const uint8_t text[3 * PAGE_BYTES] = "changed";

static struct write writes[] = {
    {.action = WRITE_PUT, .key = {OBJECT_INODE, 7, 0}, .value = {text, 100}},
    {.action = WRITE_DELETE, .key = {OBJECT_DIRENT, 7, 99}},
    {.action = WRITE_PAGES,
     .key = {OBJECT_BLOCK, 7, 3},
     .value = {text, 2 * PAGE_BYTES + 1},
     .first_page = 29,
     .pages = 3},
    {.action = WRITE_PUNCH, .key = {OBJECT_BLOCK, 7, 4}, .first_page = 0, .pages = 32},
    {.action = WRITE_DELETE, .key = {OBJECT_BLOCK, 7, 5}},
};
#define WRITES (sizeof writes / sizeof *writes)

static void compare(void *ctx, const struct write *found)
{
    uint32_t *at = ctx;
    const struct write *w = &writes[*at];
    assert_true(*at < WRITES);
    assert_int_equal(found->action, w->action);
    assert_true(object_key_equal(&found->key, &w->key));
    assert_int_equal(found->first_page, w->first_page);
    assert_int_equal(found->pages, w->pages);
    assert_int_equal(found->value.len, w->value.len);
    if (w->value.len)
        assert_memory_equal(found->value.data, w->value.data, w->value.len);
    ++*at;
}

/* One change may be more than a group holds; else there are as many in it as fit. */
static void changes_come_back_in_order(void **state)
{
    (void)state;
    for (uint32_t most = 1; most < 20000; most += 997) {
        struct arena arena;
        struct write_set all = {writes, WRITES};
        uint32_t at = 0, seen = 0, groups = 0;
        arena_init(&arena);
        for (; at < WRITES; groups++) {
            uint32_t from = at;
            struct bytes group = staged_pack(&all, &at, most, &arena);
            assert_true(at > from && (group.len <= most || at == from + 1));
            assert_int_equal(staged_unpack(group, compare, &seen), OK);
            assert_int_equal(seen, at);
        }
        assert_true(most > 1 || groups == WRITES);
        arena_free(&arena);
    }
}

static void ignore(void *ctx, const struct write *write)
{
    (void)ctx;
    (void)write;
}

static void what_is_cut_or_illegal_is_refused(void **state)
{
    (void)state;
    struct arena arena;
    struct write_set all = {writes, WRITES};
    uint32_t at = 0;
    arena_init(&arena);
    struct bytes group = staged_pack(&all, &at, 1u << 20, &arena);
    size_t first = STAGED_CHANGE + 100;
    for (size_t len = 1; len < first; len++)
        assert_int_equal(staged_unpack((struct bytes){group.data, len}, ignore, NULL), ERR_DECODE);
    struct write illegal[] = {
        {.action = WRITE_PUT, .key = {OBJECT_SESSION, 7, 0}, .value = {text, 1}},
        {.action = WRITE_PUT, .key = {OBJECT_NOTE, 0, 0}, .value = {text, 1}},
        {.action = WRITE_PUT, .key = {OBJECT_BLOCK, 7, 0}, .value = {text, 1}},
        {.action = WRITE_PUT, .key = {OBJECT_INODE, 7, 0}, .value = {text, OBJECT_VALUE_MAX + 1}},
        {.action = WRITE_PUNCH, .key = {OBJECT_BLOCK, 7, 0}, .first_page = 31, .pages = 2},
        {.action = WRITE_PAGES, .key = {OBJECT_BLOCK, 7, 0}, .value = {text, 1}, .pages = 2},
    };
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        struct write_set one = {&illegal[i], 1};
        at = 0;
        group = staged_pack(&one, &at, 1u << 20, &arena);
        assert_int_equal(staged_unpack(group, ignore, NULL), ERR_DECODE);
    }
    arena_free(&arena);
}

static void heads_come_back(void **state)
{
    (void)state;
    struct arena arena;
    struct staged s = {.state = PARTICIPANT_PREPARED,
                       .three_phase = true,
                       .self = 1,
                       .count = 2,
                       .volumes = {{1}, {2}},
                       .last_ino = 77,
                       .groups = 3,
                       .applied = 2,
                       .locks = 1},
                  out;
    arena_init(&arena);
    struct bytes value = staged_encode(&s, &arena);
    assert_int_equal(staged_decode(value, &out), OK);
    assert_memory_equal(out.volumes, s.volumes, sizeof s.volumes);
    assert_int_equal(out.last_ino, 77);
    assert_false(staged_is_done(&out));
    for (size_t len = 0; len < value.len; len++)
        assert_int_equal(staged_decode((struct bytes){value.data, len}, &out), ERR_DECODE);
    s.self = 2;
    assert_int_equal(staged_decode(staged_encode(&s, &arena), &out), ERR_DECODE);
    s.self = 1;
    s.applied = 4;
    assert_int_equal(staged_decode(staged_encode(&s, &arena), &out), ERR_DECODE);
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_come_back_in_order),
        cmocka_unit_test(what_is_cut_or_illegal_is_refused),
        cmocka_unit_test(heads_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
