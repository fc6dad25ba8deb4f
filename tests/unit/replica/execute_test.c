/* SPDX-License-Identifier: MIT
 *
 * execute_test.c: operations on one copy: their phases, who wins, what a restart leaves; commits on
 * which others decide; copies that carry out the same.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/store/replicate.h"
#include "fixture.h"

static void makes_the_root_once(void **state)
{
    (void)state;
    struct fixture f;
    struct fs_attr first, second;
    fixture_new(&f, NULL);
    assert_int_equal(fixture_getattr(&f, FS_ROOT_INO, &first), OK);
    assert_int_equal(first.mode, 040755);
    assert_int_equal(fixture_make(&f, FS_ROOT_INO, "a"), 2);
    fixture_sync(&f);
    fixture_restart(&f, false);
    assert_int_equal(fixture_getattr(&f, FS_ROOT_INO, &second), OK);
    assert_true(first.btime == second.btime);
    /* Inode numbers are never used again. */
    assert_int_equal(fixture_make(&f, FS_ROOT_INO, "b"), 3);
    fixture_free(&f);
}

static void a_read_waits_for_the_disk(void **state)
{
    (void)state;
    struct fixture f;
    struct request request = {0};
    uint8_t into[16] = {0};
    bool waited;
    fixture_new(&f, NULL);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(fixture_write(&f, ino, 0, "hello"), OK);
    request_for(&request, FS_GETATTR, ino);
    request.durable = true;
    assert_int_equal(fixture_run(&f, &request, &waited), OK);
    assert_true(waited);
    request_end(&request);
    fixture_restart(&f, true);
    fixture_cold(&f);
    request_for(&request, FS_READ, ino);
    request.op.length = sizeof into;
    request.into = into;
    assert_int_equal(fixture_run(&f, &request, &waited), OK);
    assert_true(waited);
    assert_int_equal(request.result.length, 5);
    assert_memory_equal(into, "hello", 5);
    request_free(&request);
    fixture_free(&f);
}

static bool both_done(void *ctx)
{
    return *(uint32_t *)ctx == 2;
}

static void start_write(struct fixture *f, struct request *request, uint64_t ino, uint64_t offset)
{
    request_for(request, FS_WRITE, ino);
    request->op.offset = offset;
    request->op.value = text_bytes("xy");
    request->op.length = 2;
    request->done = count_done;
    assert_false(replica_execute(f->replica, request));
}

/* Two writes into one page, both of which have to read it first: the one that comes second must
 * not undo the first. */
static void the_loser_runs_again(void **state)
{
    (void)state;
    struct fixture f;
    struct request one = {0}, two = {0};
    struct replica_status status;
    uint32_t done = 0;
    fixture_new(&f, NULL);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(fixture_write(&f, ino, 0, "0123456789"), OK);
    fixture_sync(&f);
    fixture_restart(&f, false);
    fixture_cold(&f);
    done = 0;
    one.ctx = two.ctx = &done;
    start_write(&f, &one, ino, 2);
    start_write(&f, &two, ino, 6);
    assert_true(sim_run_until(f.sim, both_done, &done, LIMIT_NS));
    assert_int_equal(one.err, OK);
    assert_int_equal(two.err, OK);
    replica_status(f.replica, &status);
    assert_int_equal(status.conflicts, 1);
    assert_int_equal(status.in_flight, 0);
    request_free(&one);
    request_free(&two);
    assert_string_equal(fixture_read(&f, ino, 0, 20), "01xy45xy89");
    fixture_free(&f);
}

#define RIVALS 12u

/* Many at once: everyone finishes although each commit beats all others that wait. */
static void everyone_finishes(void **state)
{
    (void)state;
    struct fixture f;
    static struct request requests[RIVALS];
    struct replica_status status;
    uint32_t done = 0;
    fixture_new(&f, NULL);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(fixture_write(&f, ino, 0, "------------------------"), OK);
    fixture_sync(&f);
    fixture_restart(&f, false);
    fixture_cold(&f);
    for (uint32_t i = 0; i < RIVALS; i++) {
        requests[i].ctx = &done;
        start_write(&f, &requests[i], ino, i * 2);
    }
    while (done < RIVALS)
        assert_true(sim_step(f.sim));
    for (uint32_t i = 0; i < RIVALS; i++) {
        assert_int_equal(requests[i].err, OK);
        request_free(&requests[i]);
    }
    assert_string_equal(fixture_read(&f, ino, 0, 40), "xyxyxyxyxyxyxyxyxyxyxyxy");
    replica_status(f.replica, &status);
    assert_true(status.conflicts > 0);
    fixture_free(&f);
}

/* After a durable answer the power may fail; the stamp of the next run is later all the same. */
static void durable_means_durable(void **state)
{
    (void)state;
    struct fixture f;
    struct request request = {0};
    fixture_new(&f, NULL);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    request_for(&request, FS_WRITE, ino);
    request.op.value = text_bytes("kept");
    request.op.length = 4;
    request.durable = true;
    assert_int_equal(fixture_run(&f, &request, NULL), OK);
    struct stamp stamp = request.stamp;
    request_free(&request);
    fixture_restart(&f, true);
    assert_string_equal(fixture_read(&f, ino, 0, 10), "kept");
    sim_wall_jump(f.env, -3600 * INT64_C(1000000000));
    request_for(&request, FS_WRITE, ino);
    request.op.value = text_bytes("more");
    request.op.length = 4;
    assert_int_equal(fixture_run(&f, &request, NULL), OK);
    assert_true(stamp_compare(request.stamp, stamp) > 0);
    request_free(&request);
    fixture_free(&f);
}

static void orphans_of_an_earlier_run_go(void **state)
{
    (void)state;
    struct fixture f;
    struct replica_status status;
    char name[16];
    uint64_t inos[40];
    fixture_new(&f, NULL);
    for (uint32_t i = 0; i < 40; i++) {
        snprintf(name, sizeof name, "f%u", i);
        inos[i] = fixture_make(&f, FS_ROOT_INO, name);
        assert_int_equal(fixture_write(&f, inos[i], 0, "data"), OK);
        assert_int_equal(fixture_unlink(&f, FS_ROOT_INO, name), OK);
        /* Still open: as good as ever. */
        assert_string_equal(fixture_read(&f, inos[i], 0, 10), "data");
    }
    fixture_sync(&f);
    fixture_restart(&f, false);
    replica_status(f.replica, &status);
    assert_int_equal(status.orphans, 40);
    /* One more, of this run: somebody has it open. */
    uint64_t mine = fixture_make(&f, FS_ROOT_INO, "mine");
    assert_int_equal(fixture_unlink(&f, FS_ROOT_INO, "mine"), OK);
    sim_advance(f.sim, UINT64_C(1000000000));
    replica_status(f.replica, &status);
    assert_int_equal(status.orphans, 0);
    for (uint32_t i = 0; i < 40; i++)
        assert_int_equal(fixture_getattr(&f, inos[i], NULL), ERR_STALE);
    assert_int_equal(fixture_getattr(&f, mine, NULL), OK);
    fixture_sync(&f);
    fixture_restart(&f, false);
    replica_status(f.replica, &status);
    assert_int_equal(status.orphans, 1);
    fixture_free(&f);
}

static void errors_are_counted(void **state)
{
    (void)state;
    struct fixture f;
    struct replica_status status;
    fixture_new(&f, NULL);
    assert_int_equal(fixture_unlink(&f, FS_ROOT_INO, "none"), ERR_NOENT);
    replica_status(f.replica, &status);
    assert_int_equal(status.failures, 0); /* an answer, not a failure */
    fixture_free(&f);
}

/* --- where others decide --- */

#define ASKED 4u

/* They are asked by an attempt that has its answer, and say something when the test wants it. */
struct others {
    struct replica_ways ways;
    struct fixture *f;
    struct request *asked[ASKED];
    struct write_set writes[ASKED];
    uint32_t fetched;
};

static enum fetch_outcome fetch_counted(void *ctx, struct request *request)
{
    struct others *others = ctx;
    others->fetched++;
    return fetch_needs(&request->ws, others->f->store, &request->read);
}

static uint32_t place_of(const struct others *others, const struct request *request)
{
    for (uint32_t i = 0; i < ASKED; i++)
        if (others->asked[i] == request)
            return i;
    fail_msg("it has not asked");
    return 0;
}

static bool ask_others(void *ctx, struct request *request, const struct write_set *writes)
{
    struct others *others = ctx;
    uint32_t i = place_of(others, NULL);
    others->asked[i] = request;
    others->writes[i] = *writes;
    return false;
}

/* OK: what it changes takes effect. */
static void say(struct others *others, struct request *request, enum err err)
{
    uint32_t i = place_of(others, request);
    others->asked[i] = NULL;
    if (err == OK && others->writes[i].count) {
        assert_int_equal(replica_commit(others->f->replica, &others->writes[i], false), OK);
        request->stamp = store_last_stamp(others->f->store);
    }
    replica_committed(request, err);
}

static void let_others_decide(struct fixture *f, struct others *others)
{
    *others = (struct others){.ways = {.fetch = fetch_counted, .commit = ask_others, .ctx = others},
                              .f = f};
    replica_free(f->replica);
    assert_int_equal(replica_new_member(f->env, f->store, 7, &others->ways, &f->replica), OK);
}

static void start_read(struct fixture *f, struct request *request, uint64_t ino, char *into)
{
    request_for(request, FS_READ, ino);
    request->op.length = 10;
    request->into = (uint8_t *)into;
    request->done = count_done;
    assert_false(replica_execute(f->replica, request));
}

/* One wins, the other loses and is made again from what is there then; a read has the data of the
 * state that it is judged by. */
static void a_commit_waits_for_others(void **state)
{
    (void)state;
    struct fixture f;
    struct others others;
    struct request one = {0}, two = {0}, look = {0};
    struct replica_status status;
    uint32_t done = 0;
    char into[11] = "";
    fixture_new(&f, NULL);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(fixture_write(&f, ino, 0, "0123456789"), OK);
    let_others_decide(&f, &others);
    one.ctx = two.ctx = look.ctx = &done;
    start_write(&f, &one, ino, 2);
    start_write(&f, &two, ino, 6);
    start_read(&f, &look, ino, into);
    assert_int_equal(done, 0);
    say(&others, &two, OK);
    assert_true(done == 1 && two.err == OK && stamp_compare(two.stamp, STAMP_ZERO) > 0);
    say(&others, &look, OK);
    assert_int_equal(done, 2);
    assert_string_equal(into, "0123456789");
    say(&others, &one, ERR_CONFLICT);
    assert_int_equal(done, 2);
    say(&others, &one, OK);
    assert_true(done == 3 && one.err == OK);
    request_end(&look);
    start_read(&f, &look, ino, into);
    say(&others, &look, OK);
    assert_string_equal(into, "01xy45xy89");
    replica_status(f.replica, &status);
    assert_true(status.conflicts == 1 && status.in_flight == 0 && others.fetched > 0);
    request_free(&one);
    request_free(&two);
    request_free(&look);
    fixture_free(&f);
}

/* An error rests on what was read, too; and others may refuse for reasons of their own. */
static void others_judge_errors(void **state)
{
    (void)state;
    struct fixture f;
    struct others others;
    struct request request = {0};
    uint32_t done = 0;
    fixture_new(&f, NULL);
    let_others_decide(&f, &others);
    request_for(&request, FS_LOOKUP, FS_ROOT_INO);
    request.op.name = text_bytes("none");
    request.done = count_done;
    request.ctx = &done;
    assert_false(replica_execute(f.replica, &request));
    say(&others, &request, ERR_CONFLICT);
    assert_int_equal(done, 0);
    say(&others, &request, OK);
    assert_true(done == 1 && request.err == ERR_NOENT);
    request_end(&request);
    assert_false(replica_execute(f.replica, &request));
    say(&others, &request, ERR_MOVED);
    assert_true(done == 2 && request.err == ERR_MOVED);
    request_free(&request);
    fixture_free(&f);
}

/* --- the same operations on two copies --- */

struct copy {
    struct fixture f;
    uint8_t *records;
    size_t length, room;
    uint32_t waited, commits;
};

static void keep_bytes(struct copy *copy, const void *bytes, size_t length)
{
    if (copy->length + length > copy->room) {
        copy->room = 2 * (copy->length + length);
        copy->records = realloc(copy->records, copy->room);
        assert_non_null(copy->records);
    }
    memcpy(copy->records + copy->length, bytes, length);
    copy->length += length;
}

static void keep_record(void *ctx, const struct store_record *record)
{
    struct copy *copy = ctx;
    copy->commits++;
    keep_bytes(copy, &record->stamp.time, sizeof record->stamp.time);
    keep_bytes(copy, &record->stamp.node, sizeof record->stamp.node);
    keep_bytes(copy, record->head.data, record->head.len);
    for (int i = 0; i < record->payload_count; i++)
        keep_bytes(copy, record->payload[i].data, record->payload[i].len);
}

/* Each in a world of its own, with another clock. */
static void copy_new(struct copy *copy, uint32_t node)
{
    static const struct store_identity identity = {.uuid = {1, 2, 3}, .salt = 4711, .created = 1};
    struct store_options options = {
        .path = "/copy", .node = node, .limits = store_limits_default(), .identity = &identity};
    struct store_error error;
    struct fixture *f = &copy->f;
    *copy = (struct copy){.f.disk = sim_disk_new()};
    f->sim = sim_new(node, f->disk);
    f->env = sim_env(f->sim);
    sim_wall_jump(f->env, node * INT64_C(1000000000000));
    assert_int_equal(f->env->ops->dir_make(f->env, "/copy"), OK);
    assert_int_equal(store_format(f->env, &options, &error), OK);
    assert_int_equal(store_open(f->env, &options, &f->store, &error), OK);
    assert_int_equal(replica_new_member(f->env, f->store, node, NULL, &f->replica), OK);
    store_on_record(f->store, keep_record, copy);
}

/* The operation at this place in the order, from which all numbers follow. */
static enum err apply_at(struct copy *copy, uint32_t place, const struct fs_op *op)
{
    struct request request = {0};
    bool waited;
    request_begin(&request);
    request.op = *op;
    request.op.cred.checked = true;
    request.op.now = 1000 + place;
    request.op.new_ino = FS_ROOT_INO + place;
    request.commit_at = (struct stamp){.time = UINT64_C(4096) * (place + 1), .node = 9};
    enum err err = fixture_run(&copy->f, &request, &waited);
    copy->waited += waited;
    request_free(&request);
    return err;
}

static void apply_to_both(struct copy *copies, uint32_t place, const struct fs_op *op, enum err err)
{
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(apply_at(&copies[i], place, op), err);
}

static void compare_and_free(struct copy *copies)
{
    assert_int_equal(copies[0].length, copies[1].length);
    assert_memory_equal(copies[0].records, copies[1].records, copies[0].length);
    for (uint32_t i = 0; i < 2; i++) {
        free(copies[i].records);
        fixture_free(&copies[i].f);
    }
}

static void copies_write_the_same_bytes(void **state)
{
    (void)state;
    static uint8_t large[300000];
    struct copy copies[2];
    const struct bytes a = text_bytes("a"), b = text_bytes("b"), d = text_bytes("d");
    const struct fs_op ops[] = {
        {.code = FS_FORMAT, .ino = FS_ROOT_INO, .mode = 0755},
        {.code = FS_MKNOD, .ino = FS_ROOT_INO, .name = a, .mode = S_IFREG | 0644}, /* 2 */
        {.code = FS_WRITE, .ino = 2, .value = {large, sizeof large}},
        {.code = FS_WRITE, .ino = 2, .offset = 5, .value = b},
        {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = d, .mode = 0755}, /* 5 */
        {.code = FS_RENAME, .ino = FS_ROOT_INO, .name = a, .ino2 = 5, .name2 = b},
        {.code = FS_SETXATTR, .ino = 2, .name = text_bytes("user.a"), .value = d},
        {.code = FS_SYMLINK, .ino = 5, .name = a, .value = d},
        {.code = FS_SETATTR, .ino = 2, .set = FS_SET_SIZE, .attr.size = 140001},
        {.code = FS_UNLINK, .ino = 5, .name = b},
        {.code = FS_RECLAIM, .ino = 2},
    };
    memset(large, 'x', sizeof large);
    copy_new(&copies[0], 1);
    copy_new(&copies[1], 2);
    fixture_cold(&copies[1].f);
    for (uint32_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        apply_to_both(copies, i, &ops[i], OK);
        fixture_sync(&copies[1].f); /* what is read next is on the disk */
    }
    assert_true(copies[0].waited == 0 && copies[1].waited > 0);
    compare_and_free(copies);
}

/* Each step is a commit of its own, behind the one before it. */
static void copies_take_the_same_steps(void **state)
{
    (void)state;
    struct copy copies[2];
    uint32_t place = 2;
    struct fs_op op = {.code = FS_FORMAT, .ino = FS_ROOT_INO, .mode = 0755};
    copy_new(&copies[0], 1);
    copy_new(&copies[1], 2);
    apply_to_both(copies, 0, &op, OK);
    op = (struct fs_op){
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = text_bytes("a"), .mode = S_IFREG | 0644};
    apply_to_both(copies, 1, &op, OK);
    for (; place < FS_TRIM_MAX + 4; place++) {
        op = (struct fs_op){.code = FS_WRITE,
                            .ino = 2,
                            .offset = (place - 2) * (uint64_t)BLOCK_SIZE,
                            .value = text_bytes("x")};
        apply_to_both(copies, place, &op, OK);
    }
    uint32_t before = copies[0].commits;
    op = (struct fs_op){.code = FS_SETATTR, .ino = 2, .set = FS_SET_SIZE};
    apply_to_both(copies, place, &op, OK);
    assert_true(copies[0].commits - before > 1);
    compare_and_free(copies);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(makes_the_root_once),
        cmocka_unit_test(a_read_waits_for_the_disk),
        cmocka_unit_test(the_loser_runs_again),
        cmocka_unit_test(everyone_finishes),
        cmocka_unit_test(durable_means_durable),
        cmocka_unit_test(orphans_of_an_earlier_run_go),
        cmocka_unit_test(errors_are_counted),
        cmocka_unit_test(a_commit_waits_for_others),
        cmocka_unit_test(others_judge_errors),
        cmocka_unit_test(copies_write_the_same_bytes),
        cmocka_unit_test(copies_take_the_same_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
