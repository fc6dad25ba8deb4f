/* SPDX-License-Identifier: MIT
 *
 * move_test.c: the steps of a move, and random moves with failovers and cancellations, in which the
 * number of complete replicas never falls.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/membership/move.h"

#define NODES 5u

/* Replicas on nodes 1 to 3, of which the first, the primary's, moves to node 4. */
struct world {
    struct placement_node nodes[NODES];
    struct placement p;
    struct replica_move move;
};

static struct world world_new(void)
{
    struct world w = {.p = {.node_count = NODES, .wanted = 3, .count = 3, .replicas = {1, 2, 3}},
                      .move = {.from = 1, .to = 4, .primary = true}};
    w.p.view = (struct view){.number = 1, .primary = 1, .count = 3, .members = {1, 2, 3}};
    for (uint32_t i = 0; i < NODES; i++)
        w.nodes[i] = (struct placement_node){.number = i + 1, .alive = true, .available = 100};
    return w;
}

/* The replicas as decimal digits, in their order. */
static uint32_t replicas(const struct world *w)
{
    uint32_t digits = 0;
    for (uint32_t i = 0; i < w->p.count; i++)
        digits = digits * 10 + w->p.replicas[i];
    return digits;
}

static bool has(const struct world *w, uint32_t node)
{
    for (uint32_t i = 0; i < w->p.count; i++)
        if (w->p.replicas[i] == node)
            return true;
    return false;
}

/* Takes a step, and lets it take effect. */
static enum placement_step step(struct world *w)
{
    struct placement_node nodes[NODES];
    memcpy(nodes, w->nodes, sizeof nodes);
    w->p.nodes = nodes;
    enum placement_step next = move_next(&w->p, nodes, &w->move);
    w->p.nodes = NULL;
    if (next == PLACEMENT_HAND_OVER)
        w->p.view.primary = w->p.to;
    assert_true(has(w, w->p.view.primary) && view_has(&w->p.view, w->p.view.primary));
    for (uint32_t node = 1; node <= NODES; node++)
        if (!has(w, node))
            view_remove(&w->p.view, node);
    return next;
}

static struct world copying(void)
{
    struct world w = world_new();
    assert_int_equal(step(&w), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&w), 1234);
    return w;
}

static void copies_hands_over_and_drops(void **state)
{
    (void)state;
    struct world w = copying();
    assert_int_equal(step(&w), PLACEMENT_STAY);
    view_add(&w.p.view, 4);
    assert_int_equal(step(&w), PLACEMENT_HAND_OVER);
    assert_int_equal(w.p.view.primary, 4);
    assert_int_equal(step(&w), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&w), 234);
    assert_int_equal(w.move.to, 0);
}

static void waits_for_an_absent_replica(void **state)
{
    (void)state;
    struct world w = copying();
    w.move = (struct replica_move){.from = 2, .to = 4};
    view_add(&w.p.view, 4);
    view_remove(&w.p.view, 3);
    assert_int_equal(step(&w), PLACEMENT_STAY);
    w.p.lost = 1u << 2;
    assert_int_equal(step(&w), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&w), 1254);
    w.p.lost = 0;
    view_add(&w.p.view, 5);
    assert_int_equal(step(&w), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&w), 154);
    assert_int_equal(w.p.view.primary, 1);
}

static void a_lost_source_gets_no_second_replacement(void **state)
{
    (void)state;
    struct world w = copying();
    w.p.view.primary = 2;
    view_remove(&w.p.view, 1);
    w.p.lost = 1;
    assert_int_equal(step(&w), PLACEMENT_STAY);
}

static void fewer_replicas_do_not_cut_it_short(void **state)
{
    (void)state;
    struct world w = copying();
    w.p.wanted = 2;
    assert_int_equal(step(&w), PLACEMENT_STAY);
}

static void abandoned(void **state)
{
    (void)state;
    for (int cause = 0; cause < 4; cause++) {
        struct world w = copying();
        w.move.cancelled = cause == 0;
        w.p.lost = cause == 1 ? 1u << 3 : 0;
        w.nodes[3].leaving = cause == 2;
        w.nodes[0].named = cause == 3;
        assert_int_equal(step(&w), PLACEMENT_CHANGE);
        assert_int_equal(replicas(&w), 123);
        assert_int_equal(w.move.to, 0);
    }
}

static void cancelled_late(void **state)
{
    (void)state;
    struct world w = copying();
    view_add(&w.p.view, 4);
    assert_int_equal(step(&w), PLACEMENT_HAND_OVER);
    w.move.cancelled = true;
    struct world needed = w;
    assert_int_equal(step(&w), PLACEMENT_HAND_OVER);
    assert_int_equal(w.p.view.primary, 1);
    assert_int_equal(step(&w), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&w), 123);

    view_remove(&needed.p.view, 1);
    assert_int_equal(step(&needed), PLACEMENT_CHANGE);
    assert_int_equal(replicas(&needed), 1234);
    assert_int_equal(needed.move.to, 0);
}

static void disturb(struct world *w, struct chance *chance)
{
    uint32_t node = w->p.replicas[chance_below(chance, w->p.count)];
    uint64_t what = chance_below(chance, 12);
    if (what == 0)
        w->move.cancelled = true;
    else if (what <= 2 && view_has(&w->p.view, node))
        w->p.view.primary = node;
    else if (what <= 4 && node != w->p.view.primary)
        view_remove(&w->p.view, node);
    else
        view_add(&w->p.view, node);
}

static void random_moves_end(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct chance chance;
        struct world w = world_new();
        chance_seed(&chance, seed);
        struct replica_move move = {.from = 1 + (uint32_t)chance_below(&chance, 3),
                                    .to = 4,
                                    .primary = chance_below(&chance, 2)};
        w.move = move;
        for (unsigned steps = 0; w.move.to; steps++) {
            assert_true(steps < 1000);
            disturb(&w, &chance);
            uint32_t complete = w.p.view.count;
            move = w.move;
            step(&w);
            assert_true(w.p.view.count == complete || w.p.view.count >= w.p.wanted);
        }
        assert_int_equal(has(&w, move.from), move.cancelled);
        assert_true(move.cancelled || (has(&w, 4) && w.p.count == 3));
        assert_true(move.cancelled || !move.primary || w.p.view.primary == 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_hands_over_and_drops),
        cmocka_unit_test(waits_for_an_absent_replica),
        cmocka_unit_test(a_lost_source_gets_no_second_replacement),
        cmocka_unit_test(fewer_replicas_do_not_cut_it_short),
        cmocka_unit_test(abandoned),
        cmocka_unit_test(cancelled_late),
        cmocka_unit_test(random_moves_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
