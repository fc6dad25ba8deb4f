/* SPDX-License-Identifier: MIT
 *
 * interval_tree_test.c: searches against a plain array, and their cost.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/base/interval_tree.h"

#define FEW   100u
#define SPACE 1000u
#define MANY  10000u

static void finds_exactly_those_that_overlap(void **state)
{
    static struct interval nodes[FEW];
    bool is_in[FEW] = {0};
    struct interval_tree tree = {0};
    struct chance chance;
    (void)state;
    chance_seed(&chance, 1);
    for (uint32_t step = 0; step < 5000; step++) {
        const uint32_t i = chance_below(&chance, FEW);
        if (is_in[i]) {
            interval_remove(&tree, &nodes[i]);
        } else {
            nodes[i].first = chance_below(&chance, SPACE);
            nodes[i].last = nodes[i].first + chance_below(&chance, i % 8 ? 10 : SPACE);
            interval_insert(&tree, &nodes[i]);
        }
        is_in[i] = !is_in[i];
        const uint64_t first = chance_below(&chance, SPACE);
        const uint64_t last = first + chance_below(&chance, 50);
        bool found[FEW] = {0};
        uint64_t before = 0;
        for (const struct interval *at = NULL; (at = interval_next(&tree, first, last, at));) {
            assert_true(at->first >= before && !found[at - nodes]);
            before = at->first;
            found[at - nodes] = true;
        }
        for (uint32_t k = 0; k < FEW; k++)
            assert_int_equal(found[k],
                             is_in[k] && nodes[k].first <= last && first <= nodes[k].last);
    }
}

static void a_search_looks_at_few(void **state)
{
    static struct interval nodes[MANY];
    struct interval_tree tree = {0};
    (void)state;
    for (uint64_t i = 0; i < MANY; i++) {
        nodes[i].first = nodes[i].last = 2 * i;
        interval_insert(&tree, &nodes[i]);
    }
    for (uint64_t i = 0; i < MANY; i++) {
        assert_ptr_equal(interval_next(&tree, 2 * i, 2 * i + 1, NULL), &nodes[i]);
        assert_null(interval_next(&tree, 2 * i, 2 * i + 1, &nodes[i]));
    }
    assert_in_range(tree.visits / MANY, 2, 60);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_exactly_those_that_overlap),
        cmocka_unit_test(a_search_looks_at_few),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
