/* SPDX-License-Identifier: MIT
 *
 * way_cell_test.c: nodes of other cells are asked where a cell is, but not those that do not know
 * the question again and again.
 */
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "../tls/ends.h"
#include "core/wire/message.h"
#include "node/discovery/homes.h"
#include "node/discovery/search.h"

#define REFUSES "{\"ok\":false,\"code\":\"USAGE\",\"error\":\"There is no request 'locate'.\"}"
#define KNOWS   "{\"ok\":true,\"addresses\":[{\"address\":\"10.0.0.7:4700\",\"ttl\":60}]}"

static struct {
    char home[TEST_PATH_MAX], cells[TEST_PATH_MAX], found[64];
    const char *answer;
    uint32_t asked;
    atomic_bool over;
} t;

static void on_call(void *ctx, uint32_t from, struct bytes bytes)
{
    struct end *end = ctx;
    struct arena arena;
    struct message message;
    arena_init(&arena);
    assert_int_equal(wire_decode(bytes, &arena, &message), OK);
    struct message answer = {
        .kind = MESSAGE_ANSWER, .serial = message.serial, .call.text = bytes_from(t.answer)};
    t.asked++;
    assert_int_equal(wire_send(end->net, from, &answer, NULL, 0, &arena), OK);
    arena_free(&arena);
}

static void found(void *ctx, const char *address, uint32_t ttl_s)
{
    (void)ctx, (void)ttl_s;
    snprintf(t.found, sizeof t.found, "%s", address);
}

static void *run(void *ctx)
{
    struct where_search search = {.cell = "away.example.org"};
    (void)ctx;
    where_gather(&search, WHERE_BIT(WHERE_CELL), 0, found);
    atomic_store(&t.over, true);
    return NULL;
}

static void look(const char *address, uint32_t asked)
{
    pthread_t thread;
    t.found[0] = '\0';
    atomic_store(&t.over, false);
    assert_int_equal(pthread_create(&thread, NULL, run, NULL), 0);
    ends_watch("the search");
    while (!atomic_load(&t.over))
        uv_run(&ends.loop, UV_RUN_NOWAIT);
    ends_watched();
    pthread_join(thread, NULL);
    assert_string_equal(t.found, address);
    assert_int_equal(t.asked, asked);
}

/* A home of a cell whose only node is the first end. */
static void join(void)
{
    static struct cell_file file = {.role = ROLE_CLIENT, .name = "near", .self = "x"};
    struct cell_place place = {.number = 1, .name = "alpha"};
    struct store_error error;
    char path[TEST_PATH_MAX + 8];
    memset(file.uuid, CELL, sizeof file.uuid);
    snprintf(place.address, sizeof place.address, "%s", transport_address(ends.end[0].t));
    assert_int_equal(cell_file_place(&file, &place), OK);
    assert_int_equal(cell_file_save(t.home, &file, &error), OK);
    snprintf(path, sizeof path, "%s/tls", t.home);
    assert_int_equal(symlink(ends.dir, path), 0);
    assert_true(homes_joined(t.home, &file));
}

static void a_refusal_is_not_remembered(void **state)
{
    (void)state;
    ends_open(0, "node-1", 1);
    ends.end[0].net->ops->listen(ends.end[0].net, on_call, &ends.end[0]);
    join();
    t.answer = KNOWS;
    look("10.0.0.7:4700", 1);
    t.answer = REFUSES;
    look("", 2);
    t.answer = KNOWS;
    look("10.0.0.7:4700", 3);
}

static int begin(void **state)
{
    ends_begin(state);
    folder_make(t.home);
    folder_make(t.cells);
    return setenv("PACTFS_CELLS", t.cells, 1) || setenv("PACTFS_WAYS", "cell", 1);
}

static int end(void **state)
{
    folder_remove(t.home);
    folder_remove(t.cells);
    return ends_end(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_refusal_is_not_remembered, begin, end)};
    return cmocka_run_group_tests_name("way_cell", tests, NULL, NULL);
}
