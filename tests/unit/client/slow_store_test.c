/* SPDX-License-Identifier: MIT
 *
 * slow_store_test.c: a change that waits for a chunk delays no other file, and no other client.
 * The primary is said to have chunks, and changes of the stalled file do not get through to it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "distant.h"

#define A      (&distant.clients[0])
#define B      (&distant.clients[1])
#define DIRECT (64u << 10)

static const uint8_t zeros[DIRECT];
static uint64_t cold, other;

/* Further programs on A. */
static struct program {
    struct request request;
    bool waits;
} programs[3];

static struct fs_op write_op(uint64_t ino, uint64_t offset, size_t length)
{
    return (struct fs_op){.code = FS_WRITE, .ino = ino, .offset = offset, .value = {zeros, length}};
}

/* True: the client has answered it by itself. */
static bool is_answered(struct fs_op op)
{
    uint32_t before = A->waits;
    assert_int_equal(client_call(A, op)->err, OK);
    return A->waits == before;
}

static uint64_t make_file(const char *name)
{
    struct fs_op op = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = 0100644};
    assert_int_equal(client_call(A, op)->err, OK);
    return A->request.result.attr.ino;
}

static void done(struct request *request)
{
    OWNER(request, struct program, request)->waits = false;
}

/* An operation without a code is an fsync of op.ino. */
static void start(struct program *program, struct fs_op op)
{
    struct executor *executor = remote_executor(A->remote);
    struct request *request = &program->request;
    request_begin(request);
    request->op = op;
    request->op.cred.checked = true;
    request->target.ino = op.ino;
    request->done = done;
    program->waits = !(op.code ? executor->ops->execute : executor->ops->sync)(executor, request);
}

static int set_up(void **state)
{
    (void)state;
    memset(programs, 0, sizeof programs);
    distant_begin(PRESET_STRONG, MS);
    distant.direct_least = DIRECT;
    distant_pass(FAILOVER);
    cold = make_file("cold");
    other = make_file("other");
    is_answered(write_op(cold, 0, DIRECT));
    is_answered((struct fs_op){0});
    return 0;
}

static int tear_down(void **state)
{
    distant_end(state);
    for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
        if (programs[i].request.ready)
            request_abandon(&programs[i].request);
    return 0;
}

static void delays_nobody_else(struct fs_op change)
{
    distant.stalled = cold;
    start(&programs[0], change);
    start(&programs[1], (struct fs_op){.ino = cold});
    assert_true(is_answered(write_op(other, 0, 10)));
    start(&programs[2], (struct fs_op){.ino = other});
    distant_pass(FAILOVER / 20);
    assert_false(programs[2].waits);

    const uint64_t began = distant_now();
    assert_int_equal(
        client_call(B, (struct fs_op){.code = FS_GETATTR, .ino = other})->result.attr.size, 10);
    assert_int_equal(client_call(B, (struct fs_op){.code = FS_GETATTR, .ino = cold})->err, OK);
    assert_int_equal(
        client_call(A, (struct fs_op){.code = FS_READ, .ino = other, .length = 9})->err, OK);
    assert_in_range(distant_now() - began, 0, FAILOVER / 20);

    assert_true(programs[0].waits && programs[1].waits);
    distant.stalled = 0;
    distant_pass(4 * FAILOVER);
    for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
        assert_true(!programs[i].waits && programs[i].request.err == OK);
}

static void a_write_into_a_page_waits_alone(void **state)
{
    (void)state;
    delays_nobody_else(write_op(cold, 5000, 1));
}

static void a_truncation_into_a_page_waits_alone(void **state)
{
    (void)state;
    delays_nobody_else(
        (struct fs_op){.code = FS_SETATTR, .ino = cold, .set = FS_SET_SIZE, .attr.size = 5000});
}

static void a_sync_still_covers_the_answered_changes_of_other_files(void **state)
{
    (void)state;
    distant.stalled = cold;
    assert_true(is_answered(write_op(cold, 0, PAGE_BYTES)));
    start(&programs[0], (struct fs_op){.ino = other});
    distant_pass(FAILOVER / 4);
    assert_true(programs[0].waits);
    distant.stalled = 0;
    distant_pass(2 * FAILOVER);
    assert_false(programs[0].waits);
}

/* As when the change waits for a silent client's lease on the directory. */
static void a_waiting_name_delays_only_the_sync_of_its_directory(void **state)
{
    (void)state;
    assert_int_equal(client_call(B, (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO})->err,
                     OK);
    distant.stalled = FS_ROOT_INO;
    start(&programs[0],
          (struct fs_op){.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = bytes_from("new")});
    start(&programs[1], (struct fs_op){.ino = FS_ROOT_INO});
    is_answered(write_op(other, 0, 10));
    start(&programs[2], (struct fs_op){.ino = other});
    distant_pass(FAILOVER / 20);
    assert_true(programs[0].waits && programs[1].waits && !programs[2].waits);
    distant.stalled = 0;
    distant_pass(4 * FAILOVER);
    assert_false(programs[0].waits || programs[1].waits);
}

static void pages_in_the_log_are_written_back(void **state)
{
    (void)state;
    for (uint64_t offset = 0; offset < 3 * (uint64_t)BLOCK_SIZE; offset += 10000)
        assert_true(is_answered(write_op(other, offset, 10000)));
    assert_true(is_answered(write_op(other, 12, 4)));
    assert_false(is_answered(write_op(cold, 5000, 1)));
    assert_true(is_answered(write_op(cold, 5001, 1)));

    is_answered(write_op(cold, 100, DIRECT));
    assert_true(is_answered(write_op(cold, 100 + DIRECT, 1)));
    assert_false(is_answered(write_op(cold, 5002, 1)));

    distant_pass(6 * FAILOVER);
    assert_false(is_answered(write_op(other, 12, 4)));
}

static void another_writer_voids_what_is_known(void **state)
{
    (void)state;
    assert_true(is_answered(write_op(other, 0, 100)));
    assert_int_equal(client_call(B, write_op(other, 0, DIRECT))->err, OK);
    distant_pass(FAILOVER);
    assert_false(is_answered(write_op(other, DIRECT, PAGE_BYTES)));
    assert_true(is_answered(write_op(other, DIRECT + 1, 1)));
    assert_false(is_answered(write_op(other, 1, 1)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_write_into_a_page_waits_alone),
        TEST(a_truncation_into_a_page_waits_alone),
        TEST(a_sync_still_covers_the_answered_changes_of_other_files),
        TEST(a_waiting_name_delays_only_the_sync_of_its_directory),
        TEST(pages_in_the_log_are_written_back),
        TEST(another_writer_voids_what_is_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
