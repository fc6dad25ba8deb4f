/* SPDX-License-Identifier: MIT
 *
 * cast_test.c: the multicast by hand: three members, a network that loses what the test says, and a
 * registry that takes one view after another. Chance tries the rest: pactfs sim cast-*.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/multicast/cast.h"

#define MEMBERS 3u
#define MS      UINT64_C(1000000)

struct letter {
    struct letter *next;
    uint32_t from, to;
    size_t len;
    uint8_t bytes[];
};

static struct {
    struct cast *members[MEMBERS + 1]; /* by node, from 1 */
    char heard[MEMBERS + 1][256];      /* what each delivered, and V for a view */
    uint64_t sure[MEMBERS + 1];
    bool out[MEMBERS + 1];
    struct letter *first, **last;
    struct cast_view view; /* the registry's */
    uint64_t now;
    uint32_t deaf; /* a bit for each node that hears nothing */
} world;

static void post(uint32_t from, const struct cast_action *action)
{
    struct letter *letter = malloc(sizeof *letter + action->bytes.len);
    *letter = (struct letter){.from = from, .to = action->node, .len = action->bytes.len};
    memcpy(letter->bytes, action->bytes.data, letter->len);
    *world.last = letter;
    world.last = &letter->next;
}

static void pump(uint32_t node)
{
    struct cast_action action;
    char *heard = world.heard[node];
    uint64_t done = 0;
    while (cast_next(world.members[node], &action)) {
        size_t used = strlen(heard);
        if (action.kind == CAST_SEND)
            post(node, &action);
        else if (action.kind == CAST_DELIVER || action.kind == CAST_VIEW)
            snprintf(heard + used, sizeof world.heard[node] - used, "%.*s",
                     action.kind == CAST_VIEW ? 1 : (int)action.bytes.len,
                     action.kind == CAST_VIEW ? "V" : (const char *)action.bytes.data);
        else if (action.kind == CAST_SURE)
            world.sure[node] = action.place;
        else if (action.kind == CAST_OUT)
            world.out[node] = true;
        else if (action.kind == CAST_PROPOSE && action.view->number == world.view.number + 1)
            world.view = *action.view;
        if (action.kind == CAST_DELIVER || action.kind == CAST_VIEW)
            done = action.place;
    }
    if (done) {
        cast_done(world.members[node], world.now, done);
        pump(node);
    }
}

static void deliver_letters(void)
{
    while (world.first) {
        struct letter *letter = world.first;
        world.first = letter->next;
        if (!world.first)
            world.last = &world.first;
        if (world.members[letter->to] && !(world.deaf >> letter->to & 1)) {
            cast_hear(world.members[letter->to], world.now, letter->from,
                      (struct bytes){letter->bytes, letter->len});
            pump(letter->to);
        }
        free(letter);
    }
}

static void pass(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 10) {
        world.now += 10 * MS;
        for (uint32_t node = 1; node <= MEMBERS; node++) {
            if (!world.members[node])
                continue;
            cast_tick(world.members[node], world.now);
            pump(node);
            cast_learn(world.members[node], world.now, &world.view);
            pump(node);
            cast_check(world.members[node]);
        }
        deliver_letters();
    }
}

static void join(uint32_t node, uint64_t life, enum cast_order order)
{
    cast_free(world.members[node]);
    world.members[node] = cast_new(&(struct cast_options){
        .order = order, .self = {node, life}, .timing = timing_of(2000 * MS), .founds = node == 1});
    world.heard[node][0] = 0;
    world.out[node] = false;
    pass(1000);
}

static void say(uint32_t node, const char *text)
{
    assert_true(cast_say(world.members[node], world.now,
                         (struct bytes){(const uint8_t *)text, strlen(text)}));
    pump(node);
}

static void begin(enum cast_order order)
{
    memset(&world, 0, sizeof world);
    world.last = &world.first;
    world.now = 1000 * MS;
    for (uint32_t node = 1; node <= MEMBERS; node++)
        join(node, 1, order);
    assert_int_equal(world.view.count, MEMBERS);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        world.heard[node][0] = 0;
}

static void end(void)
{
    deliver_letters();
    for (uint32_t node = 1; node <= MEMBERS; node++)
        cast_free(world.members[node]);
}

static void all_hear_the_same(void **state)
{
    (void)state;
    for (unsigned order = 0; order < CAST_ORDERS; order++) {
        begin((enum cast_order)order);
        say(2, "a");
        say(3, "b");
        say(1, "c");
        say(2, "d");
        pass(500);
        for (uint32_t node = 1; node <= MEMBERS; node++) {
            assert_int_equal(strlen(world.heard[node]), 4);
            assert_true(strchr(world.heard[node], 'a') < strchr(world.heard[node], 'd'));
            if (order == CAST_SEQUENCER || order == CAST_AGREED)
                assert_string_equal(world.heard[node], world.heard[1]);
        }
        end();
    }
}

/* Only one of the others hears the last words of a member: so both do. */
static void last_words(void **state)
{
    (void)state;
    for (unsigned order = 0; order < CAST_ORDERS; order++) {
        begin((enum cast_order)order);
        world.deaf = 1u << 3;
        say(1, "x");
        deliver_letters();
        cast_free(world.members[1]);
        world.members[1] = NULL;
        world.deaf = 0;
        pass(4000);
        assert_int_equal(world.view.count, 2);
        assert_string_equal(world.heard[2], world.heard[3]);
        assert_string_equal(world.heard[2], "xV");
        say(3, "y");
        pass(500);
        assert_string_equal(world.heard[2], "xVy");
        end();
    }
}

/* What only the dead have heard has not happened; what a member said it says again, once. */
static void said_in_vain(void **state)
{
    (void)state;
    begin(CAST_SEQUENCER);
    world.deaf = 1u << 2 | 1u << 3;
    say(1, "x"); /* node 1 says everything */
    deliver_letters();
    world.deaf = 1u << 1;
    say(2, "y");
    deliver_letters();
    cast_free(world.members[1]);
    world.members[1] = NULL;
    world.deaf = 0;
    pass(4000);
    assert_string_equal(world.heard[2], "Vy");
    assert_string_equal(world.heard[3], "Vy");
    end();
}

/* Who was cut off is told to begin anew, and comes back as another. */
static void cut_off(void **state)
{
    (void)state;
    begin(CAST_AGREED);
    struct cast *away = world.members[3];
    world.members[3] = NULL;
    pass(4000);
    assert_int_equal(world.view.count, 2);
    say(1, "p");
    pass(200);
    world.members[3] = away;
    pass(200);
    assert_true(world.out[3]);
    join(3, 2, CAST_AGREED);
    assert_int_equal(world.view.count, 3);
    say(3, "q");
    pass(500);
    assert_string_equal(world.heard[1], "VpVq");
    assert_string_equal(world.heard[3], "Vq");
    assert_true(world.sure[1] > 0 && world.sure[3] == 2);
    end();
}

/* All have started anew: they begin again, without a past. */
static void lapse(void **state)
{
    (void)state;
    begin(CAST_FIFO);
    for (uint32_t node = 1; node <= MEMBERS; node++) {
        cast_free(world.members[node]);
        world.members[node] = NULL;
    }
    join(1, 2, CAST_FIFO);
    join(2, 2, CAST_FIFO);
    assert_false(world.view.lapse);
    join(3, 2, CAST_FIFO);
    assert_true(world.view.number > 3);
    say(2, "n");
    pass(500);
    assert_non_null(strchr(world.heard[3], 'n'));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_hear_the_same),
        cmocka_unit_test(last_words),
        cmocka_unit_test(said_in_vain),
        cmocka_unit_test(cut_off),
        cmocka_unit_test(lapse),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
