/* SPDX-License-Identifier: MIT
 *
 * read_window_test.c: how far files are read ahead, on modelled links.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/client/read_window.h"

#define MS     UINT64_C(1000000)
#define PIECE  ((uint64_t)FS_IO_MAX)
#define PIECES 200u

static struct read_window window;
static uint64_t now;

static int begin(void **state)
{
    (void)state;
    window = (struct read_window){0};
    now = MS;
    return 0;
}

static uint32_t read_piece(uint64_t ino, uint64_t index, int64_t version)
{
    const struct fs_op op = {.ino = ino, .offset = index * PIECE, .length = PIECE};
    return read_window_read(&window, &op, version, ++now);
}

/* Reads a file over a link that carries a piece in `each_ns`. Returns the last window. */
static uint32_t read_file(uint64_t ino, uint64_t round_trip_ns, uint64_t each_ns)
{
    uint64_t asked[PIECES] = {0}, arrived = 0;
    uint32_t next = 0, ahead = 0;
    for (uint32_t i = 0; i < PIECES; i++) {
        ahead = read_piece(ino, i, 1);
        while (next <= i + ahead && next < PIECES)
            asked[next++] = now;
        const uint64_t earliest = asked[i] + round_trip_ns;
        now = arrived = (arrived > earliest ? arrived : earliest) + each_ns;
        read_window_fetched(&window, asked[i], now, true);
    }
    return ahead;
}

static void a_long_link_is_kept_full(void **state)
{
    (void)state;
    assert_int_equal(read_file(7, 30 * MS, 2 * MS), READ_WINDOW_MOST);
    assert_in_range(now, 0, 3 * MS * PIECES);
    assert_int_equal(read_file(8, 30 * MS, 2 * MS), READ_WINDOW_MOST);
}

static void a_slow_link_gets_a_short_queue(void **state)
{
    (void)state;
    read_file(7, 30 * MS, 2 * MS);
    assert_int_equal(read_file(8, 30 * MS, 200 * MS), READ_WINDOW_LEAST);
}

static void streams_share_the_window(void **state)
{
    (void)state;
    read_file(7, 30 * MS, 2 * MS);
    for (uint32_t i = 0; i < 40; i++)
        read_piece(8 + i % 2, i / 2, 1);
    assert_int_equal(read_piece(8, 20, 1), READ_WINDOW_MOST / 2);
}

static void a_stream_begins_anywhere_and_outlasts_random_reads(void **state)
{
    (void)state;
    for (uint32_t i = 100; i < 110; i++)
        read_piece(7, i, 0);
    for (uint64_t i = 0; i < 100; i++)
        assert_int_equal(read_piece(7, 1000 + 2 * i, 1), 0);
    assert_int_equal(read_piece(7, 110, 1), READ_WINDOW_LEAST);
}

static void a_changing_file_is_not_read_ahead(void **state)
{
    (void)state;
    read_piece(7, 0, 1);
    for (uint32_t i = 1; i < 10; i++)
        assert_int_equal(read_piece(7, i, 1 + i), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_long_link_is_kept_full, begin),
        cmocka_unit_test_setup(a_slow_link_gets_a_short_queue, begin),
        cmocka_unit_test_setup(streams_share_the_window, begin),
        cmocka_unit_test_setup(a_stream_begins_anywhere_and_outlasts_random_reads, begin),
        cmocka_unit_test_setup(a_changing_file_is_not_read_ahead, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
