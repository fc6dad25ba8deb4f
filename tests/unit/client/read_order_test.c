/* SPDX-License-Identifier: MIT
 *
 * read_order_test.c: which files are read ahead for readers in order, and how few for others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/client/read_order.h"
#include "core/fs/inode.h"

#define FILES  401u /* a prime, so that each stride visits all */
#define MEDIUM 400000u
#define SMALL  3000u
#define DIRS   17u

/* The listing has the files in the order of their numbers times this; likewise for inodes. */
enum stride { BY_NAME = 1, AS_LISTED = 150, BY_INODE = 97 };

static struct read_order order;
static uint64_t inos[DIRS][FILES], size;
static bool predicted[DIRS * 1000], wanted[DIRS * 1000];
static uint32_t hits;

static void add_entry(uint64_t dir, uint32_t number, uint64_t ino)
{
    char name[16];
    snprintf(name, sizeof name, "%07u.jpg", number);
    const struct fs_entry entry = {.name = bytes_from(name),
                                   .attr = {.ino = ino, .mode = FS_REG, .size = size}};
    read_order_listed(&order, dir, &entry);
}

static void list(uint32_t dir, uint64_t file_size)
{
    size = file_size;
    for (uint32_t i = 0; i < FILES; i++)
        inos[dir][i * BY_INODE % FILES] = dir * 1000 + 100 + i;
    read_order_relist(&order, dir + 1);
    for (uint32_t i = 0; i < FILES; i++)
        add_entry(dir + 1, i * AS_LISTED % FILES, inos[dir][i * AS_LISTED % FILES]);
}

static void follow_plan(uint64_t ino, uint64_t end)
{
    struct read_plan plan;
    read_order_plan(&order, ino, end, &plan);
    for (uint32_t i = 0; i < plan.count; i++)
        predicted[plan.files[i].ino] |= plan.files[i].ino != ino;
}

static void read_file(uint64_t ino, uint64_t end)
{
    hits += predicted[ino];
    wanted[ino] = true;
    read_order_opened(&order, ino);
    follow_plan(ino, 0);
    follow_plan(ino, end);
}

static uint32_t wasted(void)
{
    uint32_t count = 0;
    for (uint32_t ino = 0; ino < DIRS * 1000; ino++)
        count += predicted[ino] && !wanted[ino];
    return count;
}

static int forget_all(void **state)
{
    (void)state;
    read_order_free(&order);
    order = (struct read_order){0};
    memset(predicted, 0, sizeof predicted);
    memset(wanted, 0, sizeof wanted);
    hits = 0;
    return 0;
}

static void each_order_is_followed_after_a_few_files(void **state)
{
    const enum stride strides[] = {BY_NAME, AS_LISTED, BY_INODE};
    for (size_t s = 0; s < sizeof strides / sizeof *strides; s++) {
        list(0, MEDIUM);
        for (uint32_t i = 0; i < 200; i++)
            read_file(inos[0][i * strides[s] % FILES], MEDIUM);
        assert_in_range(hits, 196, 198);
        assert_in_range(wasted(), 1, READ_ORDER_AHEAD);
        forget_all(state);
    }
}

static void readers_that_take_turns_are_all_followed(void **state)
{
    struct read_plan plan;
    (void)state;
    for (uint32_t dir = 0; dir < 16; dir++)
        list(dir, MEDIUM);
    for (uint32_t i = 0; i < 100; i++)
        for (uint32_t dir = 0; dir < 16; dir++)
            read_file(inos[dir][i], MEDIUM);
    assert_true(hits >= 16 * 93);
    read_order_plan(&order, inos[3][99], 0, &plan);
    assert_int_equal(plan.readers, 16);
}

static void a_random_reader_wastes_under_a_hundredth(void **state)
{
    uint64_t random = 1;
    uint32_t waste = 0;
    for (uint32_t round = 0; round < 100; round++) {
        list(0, MEDIUM);
        for (uint32_t i = 0; i < 100; i++) {
            random = random * UINT64_C(6364136223846793005) + 1;
            read_file(inos[0][(random >> 33) % FILES], MEDIUM);
        }
        waste += wasted();
        forget_all(state);
    }
    assert_in_range(waste, 0, 100);
}

/* Chance favours a small directory that is read whole: each file soon has neighbours that were. */
static void a_shuffled_small_directory_is_seldom_taken_for_an_order(void **state)
{
    uint64_t random = 1;
    uint32_t mistaken = 0;
    size = MEDIUM;
    for (uint32_t round = 0; round < 200; round++) {
        uint64_t left[40];
        for (uint32_t i = 0; i < 40; i++)
            add_entry(1, i * 17 % 40, left[i] = 100 + i * 23 % 40);
        for (uint32_t count = 40; count > 0; count--) {
            random = random * UINT64_C(6364136223846793005) + 1;
            uint64_t *drawn = &left[(random >> 33) % count];
            read_file(*drawn, MEDIUM);
            *drawn = left[count - 1];
        }
        mistaken += hits > 0;
        forget_all(state);
    }
    assert_in_range(mistaken, 0, 10);
}

static void a_reader_of_headers_gets_only_small_files(void **state)
{
    (void)state;
    list(0, MEDIUM);
    for (uint32_t i = 0; i < 100; i++)
        read_file(inos[0][i], 16384);
    assert_int_equal(hits + wasted(), 0);
    list(1, SMALL);
    for (uint32_t i = 0; i < 100; i++)
        read_file(inos[1][i], 100);
    assert_true(hits >= 96);
}

static void the_next_directory_needs_no_new_evidence(void **state)
{
    (void)state;
    list(0, SMALL);
    list(1, SMALL);
    for (uint32_t i = 0; i < FILES; i++)
        read_file(inos[1][i], SMALL);
    hits = 0;
    for (uint32_t i = 0; i < 10; i++)
        read_file(inos[0][i], SMALL);
    assert_int_equal(hits, 9);
}

static void memory_is_bounded_and_the_newest_listing_stays(void **state)
{
    (void)state;
    size = SMALL;
    for (uint32_t i = 0; i < 400000; i++) {
        add_entry(i < 200000 ? 100000 + i / 3 : 99999, i, 1000000 + i);
        assert_true(order.memory <= READ_ORDER_MEMORY);
    }
    assert_true(order.places.count < 100000);
    list(0, SMALL);
    for (uint32_t i = 0; i < 100; i++)
        read_file(inos[0][i], SMALL);
    assert_true(hits >= 96);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_order_is_followed_after_a_few_files),
        cmocka_unit_test_teardown(readers_that_take_turns_are_all_followed, forget_all),
        cmocka_unit_test(a_random_reader_wastes_under_a_hundredth),
        cmocka_unit_test(a_shuffled_small_directory_is_seldom_taken_for_an_order),
        cmocka_unit_test_teardown(a_reader_of_headers_gets_only_small_files, forget_all),
        cmocka_unit_test_teardown(the_next_directory_needs_no_new_evidence, forget_all),
        cmocka_unit_test_teardown(memory_is_bounded_and_the_newest_listing_stays, forget_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
