/* SPDX-License-Identifier: MIT
 *
 * acl_test.c: two changes of one access control list become one list.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/fs/acl.h"
#include "core/replica/reconcile/merge.h"
#include "rooms.h"

struct named {
    uint32_t uid, perm; /* uid 0: there is none */
};

/* "rw-r--r--", and entries for users, in order. */
static struct bytes list(struct arena *arena, const struct named users[2])
{
    const struct named entries[] = {
        {ACL_USER_OBJ, 6}, {ACL_GROUP_OBJ, 4}, {ACL_MASK, 6}, {ACL_OTHER, 4}};
    struct cursor c = cursor_over(arena_alloc(arena, 64), 64);
    const uint8_t *start = c.at;
    put_u32(&c, 2);
    for (uint32_t i = 0; i < 4; i++) {
        for (uint32_t user = 0; i == 1 && user < 2; user++) {
            if (!users[user].uid)
                continue;
            put_u16(&c, ACL_USER);
            put_u16(&c, (uint16_t)users[user].perm);
            put_u32(&c, users[user].uid);
        }
        put_u16(&c, (uint16_t)entries[i].uid);
        put_u16(&c, (uint16_t)entries[i].perm);
        put_u32(&c, UINT32_MAX);
    }
    return (struct bytes){start, 64 - cursor_left(&c)};
}

static const struct merged {
    struct named was[2], mine[2], now[2], then[2];
} cases[] = {
    {{{0}}, {{7, 6}}, {{8, 4}}, {{7, 6}, {8, 4}}},            /* each adds one */
    {{{7, 6}, {8, 4}}, {{8, 4}}, {{7, 6}, {8, 6}}, {{8, 6}}}, /* one goes, one changes */
    {{{7, 4}}, {{7, 6}}, {{7, 5}}, {{7, 7}}},                 /* each adds a right */
    {{{7, 4}}, {{7, 4}}, {{0}}, {{0}}},                       /* the other removed it */
};

void lists_are_merged(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct acl_merge merge = {.was = list(&arena, cases[i].was),
                                  .mine = list(&arena, cases[i].mine),
                                  .now = list(&arena, cases[i].now),
                                  .mode_was = 0644,
                                  .mode = 0664,
                                  .access = true};
        struct bytes then = list(&arena, cases[i].then), got = acl_merge(&arena, &merge);
        if (!cases[i].then[0].uid) { /* no mask is needed */
            assert_true(acl_valid(got) && acl_minimal(got));
            continue;
        }
        assert_int_equal(got.len, then.len);
        assert_memory_equal(got.data, then.data, then.len);
    }
    arena_free(&arena);
}
