/* SPDX-License-Identifier: MIT
 *
 * patience_test.c: a cell that is away for days is looked for a few times a minute.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/discovery/patience.h"

#define MINUTE 60000u
#define DAY    (24u * 60u * MINUTE)

static const uint8_t lab[16] = {1}, other[16] = {2};

/* Somebody wants a search each second; how many asked in all ways, or tried anything. */
static void look(uint64_t from, uint64_t to, bool restless, uint32_t *all, uint32_t *some)
{
    *all = *some = 0;
    for (uint64_t now = from; now < to; now += 1000) {
        enum patience patience = patience_begin(lab, restless ? now : 7, now);
        *all += patience == PATIENCE_ALL;
        *some += patience != PATIENCE_NONE;
    }
}

static void away(void **state)
{
    uint32_t all, some;
    (void)state;
    for (uint32_t i = 0; i < PATIENCE_FEW; i++)
        assert_int_equal(patience_begin(lab, 7, i), PATIENCE_ALL);
    assert_int_equal(patience_begin(lab, 7, 9), PATIENCE_KEPT);
    assert_int_equal(patience_begin(other, 7, 9), PATIENCE_ALL);
    look(MINUTE, 2 * MINUTE, false, &all, &some);
    assert_int_equal(all, 4);
    assert_int_equal(some, 60);
    look(DAY, DAY + 10 * MINUTE, false, &all, &some);
    assert_int_equal(all, 40);
    assert_int_equal(some, 40);
    assert_int_equal(patience_begin(lab, 8, DAY + 10 * MINUTE), PATIENCE_ALL); /* plugged in */
    look(2 * DAY, 2 * DAY + 10 * MINUTE, true, &all, &some);
    assert_in_range(all, 40, 100);
    patience_found(lab);
    patience_found(lab);
    look(3 * DAY, 3 * DAY + 5000, false, &all, &some);
    assert_int_equal(all, 5);
    patience_found(lab);
    patience_found(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(away)};
    return cmocka_run_group_tests_name("patience", tests, NULL, NULL);
}
