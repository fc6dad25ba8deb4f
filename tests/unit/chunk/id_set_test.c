/* SPDX-License-Identifier: MIT
 *
 * id_set_test.c: the set against an array of flags.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/chunk/id_set.h"

#define IDS 5000u

static bool model[IDS];

static void is_as_the_model(const struct id_set *set)
{
    uint64_t next = ID_NONE;
    for (uint64_t id = IDS; id-- > 0;) {
        next = model[id] ? id : next;
        assert_int_equal(id_set_next(set, id), next);
    }
}

static void change(struct id_set *set, uint64_t id, bool adds)
{
    model[id] = adds;
    (adds ? id_set_add : id_set_remove)(set, id);
}

static void it_grows_and_shrinks_in_any_order(void **state)
{
    static const uint32_t adds_of_100[] = {90, 50, 2, 100, 10, 0, 0, 60};
    struct id_set set = {0};
    uint64_t random = 1;
    (void)state;
    for (uint64_t id = 0; id < IDS; id += 2)
        change(&set, id, true);
    assert_in_range(set.count, 1, IDS / 2 / 250);
    for (size_t round = 0; round < sizeof adds_of_100 / sizeof *adds_of_100; round++) {
        for (uint32_t i = 0; i < 4 * IDS; i++) {
            random = random * UINT64_C(6364136223846793005) + 1;
            change(&set, (random >> 40) % IDS, (random >> 20) % 100 < adds_of_100[round]);
        }
        is_as_the_model(&set);
        if (adds_of_100[round] == 2)
            assert_in_range(set.count, 1, 5);
    }
    id_set_clear(&set);
    assert_int_equal(id_set_next(&set, 0), ID_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_grows_and_shrinks_in_any_order)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
