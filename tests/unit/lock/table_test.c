/* SPDX-License-Identifier: MIT
 *
 * The table of locks against a naive one, by chance; and what chance says little about, by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "core/lock/table.h"
#include "naive.h"

/* --- by chance --- */

struct pair {
    struct lock_table *table;
    struct naive naive;
    struct chance chance;
    uint64_t number, steps;
    uint32_t outcomes[ERR_COUNT], granted;
};

static struct naive_ask draw(struct chance *chance)
{
    uint32_t a = chance_below(chance, NAIVE_BYTES), b = chance_below(chance, NAIVE_BYTES);
    struct naive_ask ask = {.file = chance_below(chance, NAIVE_FILES),
                            .session = chance_below(chance, NAIVE_SESSIONS),
                            .owner = chance_below(chance, NAIVE_OWNERS),
                            .first = a < b ? a : b,
                            .last = a < b ? b : a,
                            .type = (enum lock_type)chance_below(chance, 3),
                            .whole = chance_below(chance, 4) == 0};
    if (ask.whole) {
        ask.first = 0;
        ask.last = NAIVE_BYTES - 1;
    }
    return ask;
}

struct seen {
    enum lock_type held[2][NAIVE_FILES][NAIVE_OWNERS][NAIVE_BYTES];
};

static void see(void *ctx, const struct lock *lock)
{
    struct seen *seen = ctx;
    uint64_t last = lock->last == LOCK_END ? NAIVE_BYTES - 1 : lock->last;
    for (uint64_t i = lock->first; i <= last; i++)
        seen->held[lock->whole][lock->ino - 1][lock->owner - 1][i] = lock->type;
}

static void compare(struct pair *pair)
{
    uint64_t session, number;
    for (uint32_t s = 0; s < NAIVE_SESSIONS; s++) {
        struct seen seen = {0};
        lock_each(pair->table, s + 1, see, &seen);
        for (uint32_t whole = 0; whole < 2; whole++)
            for (uint32_t file = 0; file < NAIVE_FILES; file++)
                assert_memory_equal(seen.held[whole][file],
                                    pair->naive.held[whole][file][(size_t)s * NAIVE_OWNERS],
                                    sizeof seen.held[whole][file]);
    }
    for (uint32_t i = 0; i < pair->naive.granted_count; i++) {
        assert_true(lock_granted(pair->table, &session, &number));
        assert_int_equal(number, pair->naive.granted[i]);
    }
    assert_false(lock_granted(pair->table, &session, &number));
    pair->granted += pair->naive.granted_count;
    pair->naive.granted_count = 0;
    lock_check(pair->table);
}

/* The table made again from what it says of itself: nobody notices. */
struct copy {
    struct lock_table *table;
    uint64_t session;
    struct wait_of {
        struct lock_waiting waiting;
        uint64_t session;
    } waits[512];
    uint32_t count;
};

static void copy_lock(void *ctx, const struct lock *lock)
{
    struct copy *copy = ctx;
    assert_int_equal(lock_note(copy->table, copy->session, lock), OK);
}

static void copy_wait(void *ctx, const struct lock_waiting *waiting)
{
    struct copy *copy = ctx;
    uint32_t at = copy->count++;
    assert_in_range(copy->count, 1, sizeof copy->waits / sizeof *copy->waits);
    for (; at && copy->waits[at - 1].waiting.place > waiting->place; at--)
        copy->waits[at] = copy->waits[at - 1];
    copy->waits[at] = (struct wait_of){*waiting, copy->session};
}

static void make_again(struct pair *pair)
{
    static struct copy copy;
    copy.table = lock_table_new();
    copy.count = 0;
    for (copy.session = 1; copy.session <= NAIVE_SESSIONS; copy.session++) {
        lock_each(pair->table, copy.session, copy_lock, &copy);
        lock_each_wait(pair->table, copy.session, copy_wait, &copy);
    }
    for (uint32_t i = 0; i < copy.count; i++)
        lock_wait_again(copy.table, copy.waits[i].session, &copy.waits[i].waiting);
    lock_table_free(pair->table);
    pair->table = copy.table;
}

static void test_one(struct pair *pair, const struct naive_ask *ask)
{
    struct lock lock = naive_lock(ask), found;
    uint64_t session;
    bool blocked = lock_test(pair->table, ask->session + 1, &lock, &found, &session);
    assert_int_equal(blocked, naive_blocked(&pair->naive, ask));
    if (!blocked)
        return;
    assert_true(found.first <= lock.last && lock.first <= found.last);
    assert_true(found.type == LOCK_EXCLUSIVE || lock.type == LOCK_EXCLUSIVE);
    assert_true(session != ask->session + 1 || found.owner != lock.owner);
}

static void step(struct pair *pair)
{
    struct chance *chance = &pair->chance;
    struct naive_ask ask = draw(chance);
    struct lock lock = naive_lock(&ask);
    uint32_t what = chance_below(chance, 100);
    uint64_t earlier = 1 + chance_below(chance, (uint32_t)pair->number + 1);
    enum err err = OK, expected = OK;
    lock_place(pair->table, ++pair->steps);
    if (chance_below(chance, 8) == 0)
        make_again(pair);
    if (what < 2) {
        lock_drop_session(pair->table, ask.session + 1);
        naive_drop(&pair->naive, ask.session);
    } else if (what < 10) {
        uint32_t i = 0;
        while (i < pair->naive.wait_count && pair->naive.waits[i].number != earlier)
            i++;
        if (i < pair->naive.wait_count)
            ask = pair->naive.waits[i].ask;
        lock = naive_lock(&ask);
        assert_int_equal(lock_cancel(pair->table, ask.session + 1, &lock, earlier),
                         naive_cancel(&pair->naive, earlier));
    } else if (what < 50 && ask.type) {
        err = lock_wait(pair->table, ask.session + 1, &lock, ++pair->number);
        expected = naive_wait(&pair->naive, &ask, pair->number);
    } else {
        test_one(pair, &ask);
        err = lock_take(pair->table, ask.session + 1, &lock);
        expected = naive_take(&pair->naive, &ask);
    }
    assert_int_equal(err, expected);
    pair->outcomes[err]++;
    compare(pair);
}

static void as_the_naive_one(void **state)
{
    static struct pair pair;
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        pair.naive = (struct naive){0};
        pair.number = pair.steps = 0;
        pair.table = lock_table_new();
        chance_seed(&pair.chance, seed);
        for (int i = 0; i < 400; i++)
            step(&pair);
        lock_table_free(pair.table);
    }
    /* It was worth it. */
    assert_true(pair.outcomes[OK] > 1000 && pair.outcomes[ERR_HELD] > 1000);
    assert_true(pair.outcomes[ERR_QUEUED] > 1000 && pair.outcomes[ERR_DEADLOCK] > 100);
    assert_true(pair.granted > 100);
}

/* --- by hand --- */

static struct lock lock_on(uint64_t ino, uint64_t owner, uint64_t first, uint64_t last,
                           enum lock_type type) /* lint: parameters-ok: a lock in one line */
{
    return (struct lock){.ino = ino, .owner = owner, .first = first, .last = last, .type = type};
}

/* A writer waits for a reader; readers that come later wait behind it, one that reads already does
 * not. */
static void writers_do_not_starve(void **state)
{
    struct lock_table *table = lock_table_new();
    struct lock reader = lock_on(1, 1, 0, LOCK_END, LOCK_SHARED);
    struct lock writer = lock_on(1, 2, 0, LOCK_END, LOCK_EXCLUSIVE);
    struct lock later = lock_on(1, 3, 0, LOCK_END, LOCK_SHARED);
    struct lock more = lock_on(1, 1, 5, 9, LOCK_SHARED);
    uint64_t session, number;
    (void)state;
    assert_int_equal(lock_take(table, 7, &reader), OK);
    assert_int_equal(lock_wait(table, 7, &writer, 1), ERR_QUEUED);
    assert_int_equal(lock_wait(table, 7, &later, 2), ERR_QUEUED);
    assert_int_equal(lock_wait(table, 7, &more, 3), OK);
    reader.type = LOCK_NONE;
    assert_int_equal(lock_take(table, 7, &reader), OK);
    assert_true(lock_granted(table, &session, &number));
    assert_int_equal(number, 1);
    assert_false(lock_granted(table, &session, &number));
    writer.type = LOCK_NONE;
    assert_int_equal(lock_take(table, 7, &writer), OK);
    assert_true(lock_granted(table, &session, &number));
    assert_int_equal(number, 2);
    assert_int_equal(lock_wait(table, 7, &later, 2), OK); /* asked about again */
    lock_table_free(table);
}

/* Two readers of a whole file want to write: as with flock(2), each gives up what it has first. */
static void two_that_want_more(void **state)
{
    struct lock_table *table = lock_table_new();
    struct lock a = lock_on(1, 1, 0, LOCK_END, LOCK_SHARED),
                b = lock_on(1, 2, 0, LOCK_END, LOCK_SHARED);
    uint64_t session, number;
    (void)state;
    a.whole = b.whole = true;
    assert_int_equal(lock_take(table, 1, &a), OK);
    assert_int_equal(lock_take(table, 2, &b), OK);
    a.type = b.type = LOCK_EXCLUSIVE;
    assert_int_equal(lock_wait(table, 1, &a, 1), ERR_QUEUED);
    assert_int_equal(lock_wait(table, 2, &b, 1), OK);
    struct lock in_the_way;
    assert_true(lock_waited_for(table, 2, &in_the_way));
    assert_false(lock_waited_for(table, 1, &in_the_way)); /* it has given up what it had */
    b.type = LOCK_NONE;
    assert_int_equal(lock_take(table, 2, &b), OK);
    assert_true(lock_granted(table, &session, &number));
    assert_int_equal(session, 1);
    lock_table_free(table);
}

/* The same with ranges: the second is told. */
static void a_circle_is_refused(void **state)
{
    struct lock_table *table = lock_table_new();
    struct lock a = lock_on(1, 1, 0, 9, LOCK_SHARED), b = lock_on(1, 2, 0, 9, LOCK_SHARED);
    (void)state;
    assert_int_equal(lock_take(table, 1, &a), OK);
    assert_int_equal(lock_take(table, 2, &b), OK);
    a.type = b.type = LOCK_EXCLUSIVE;
    assert_int_equal(lock_wait(table, 1, &a, 1), ERR_QUEUED);
    assert_int_equal(lock_wait(table, 2, &b, 1), ERR_DEADLOCK);
    assert_int_equal(lock_count_all(table), 2);
    lock_drop_session(table, 2);
    assert_int_equal(lock_wait(table, 1, &a, 1), OK);
    lock_table_free(table);
}

static void there_is_a_limit(void **state)
{
    struct lock_table *table = lock_table_new();
    struct lock lock = lock_on(1, 1, 0, LOCK_END, LOCK_EXCLUSIVE);
    enum err err = lock_take(table, 1, &lock);
    uint64_t at = 0;
    (void)state;
    lock.type = LOCK_NONE;
    while (err == OK) { /* every second byte is given back */
        lock.first = lock.last = at += 2;
        err = lock_take(table, 1, &lock);
    }
    assert_int_equal(err, ERR_NOLCK);
    assert_in_range(lock_count(table, 1), LOCKS_MAX - 2, LOCKS_MAX);
    lock.type = LOCK_SHARED;
    assert_int_equal(lock_wait(table, 1, &lock, 1), ERR_NOLCK);
    lock.ino = 2;
    assert_int_equal(lock_take(table, 2, &lock), OK); /* others are not concerned */
    lock = lock_on(1, 1, 0, LOCK_END, LOCK_NONE);
    assert_int_equal(lock_take(table, 1, &lock), OK); /* what leaves less is never refused */
    assert_int_equal(lock_count(table, 1), 0);
    lock_table_free(table);
}

/* Each lock has its own owner and file, as with flock. Returns how many the process got. */
static uint32_t take_all(struct lock_table *table, uint32_t pid)
{
    for (uint32_t count = 0;; count++) {
        const uint64_t number = (uint64_t)pid << 32 | count;
        struct lock lock = lock_on(number, number, 0, 0, LOCK_EXCLUSIVE);
        lock.pid = pid;
        if (!lock_has_room(table, 1, &lock, 0))
            return count;
        assert_int_equal(lock_take(table, 1, &lock), OK);
    }
}

static void no_process_takes_the_last_locks(void **state)
{
    struct lock_table *table = lock_table_new();
    const uint64_t number = UINT64_C(1) << 32;
    struct lock first = lock_on(number, number, 0, 0, LOCK_NONE);
    (void)state;
    assert_in_range(take_all(table, 1), 10900, 11000);
    assert_in_range(take_all(table, 2), 3600, 3700);
    assert_in_range(take_all(table, 3), 1200, 1250);
    first.pid = 1;
    assert_true(lock_has_room(table, 1, &first, 0));
    lock_table_free(table);
}

static void exclusive_becomes_shared(void **state)
{
    struct lock_table *table = lock_table_new();
    struct lock all = lock_on(1, 1, 0, 99, LOCK_EXCLUSIVE),
                part = lock_on(1, 1, 10, 19, LOCK_SHARED);
    struct lock other = lock_on(1, 2, 15, 15, LOCK_SHARED);
    (void)state;
    assert_int_equal(lock_take(table, 0, &all), OK);
    assert_int_equal(lock_take(table, 0, &other), ERR_HELD);
    lock_soften(table, 0, &part);
    assert_int_equal(lock_take(table, 0, &other), OK);
    other.first = 5;
    assert_int_equal(lock_take(table, 0, &other), ERR_HELD);
    assert_int_equal(lock_note(table, 0, &other), OK); /* not asked */
    assert_int_equal(lock_count(table, 0), 4);
    lock_table_free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_the_naive_one),
        cmocka_unit_test(writers_do_not_starve),
        cmocka_unit_test(two_that_want_more),
        cmocka_unit_test(a_circle_is_refused),
        cmocka_unit_test(there_is_a_limit),
        cmocka_unit_test(no_process_takes_the_last_locks),
        cmocka_unit_test(exclusive_becomes_shared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
