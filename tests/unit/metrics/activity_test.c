/* SPDX-License-Identifier: MIT
 *
 * activity_test.c: what is counted of requests, and who is seen while somebody looks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/metrics/busiest.h"

#define MS UINT64_C(1000000)

/* One request, as it ended. */
struct world {
    struct activity activity;
    struct fs_op op;
    struct fs_result result;
    struct waited waited;
    uint64_t now_ns;
    enum err err;
    uint32_t told;
};

static void note(struct world *w, uint32_t who, uint64_t took_ns)
{
    activity_note(&w->activity, &(struct activity_event){.op = &w->op,
                                                         .result = &w->result,
                                                         .waited = &w->waited,
                                                         .err = w->err,
                                                         .who = who,
                                                         .now_ns = w->now_ns,
                                                         .took_ns = took_ns});
}

static void tell(void *ctx, const struct activity_event *event)
{
    struct world *w = ctx;
    (void)event;
    w->told++;
}

static void every_operation_has_a_kind(void **state)
{
    (void)state;
    for (enum fs_code code = FS_FORMAT; code < FS_CODE_COUNT; code++) {
        struct world w = {.op = {.code = code}};
        uint32_t kinds = 0;
        note(&w, 1, 5 * MS);
        for (enum act act = 0; act < ACT_COUNT; act++)
            kinds += histogram_count(&w.activity.took[act]) == 1;
        assert_int_equal(kinds, 1);
        /* The table has no hole: only a LOOKUP is one. */
        assert_int_equal(histogram_count(&w.activity.took[ACT_LOOKUP]), code == FS_LOOKUP);
    }
    for (enum act act = 0; act < ACT_COUNT; act++)
        assert_non_null(act_name(act));
    for (enum wait_cause wait = 0; wait < WAIT_COUNT; wait++)
        assert_true(wait_name(wait) && wait_text(wait));
}

static void failures_and_bytes_are_counted(void **state)
{
    struct world w = {.op = {.code = FS_READ}, .result = {.length = 100}};
    (void)state;
    note(&w, 1, MS);
    w.op.code = FS_WRITE;
    note(&w, 1, MS);
    w.err = ERR_NOENT; /* an answer like any other */
    note(&w, 1, MS);
    assert_int_equal(w.activity.failed, 0);
    w.err = ERR_TIMEOUT;
    note(&w, 1, MS);
    assert_int_equal(w.activity.failed, 1);
    assert_int_equal(w.activity.bytes_read, 100);
    assert_int_equal(w.activity.bytes_written, 100);
}

static void what_it_waited_for_adds_up(void **state)
{
    struct world w = {.op = {.code = FS_WRITE}};
    (void)state;
    waited_begin(&w.waited, WAIT_READ, 10 * MS);
    waited_end(&w.waited, 12 * MS);
    waited_end(&w.waited, 90 * MS); /* it does not wait */
    waited_begin(&w.waited, WAIT_SYNC, 20 * MS);
    waited_end(&w.waited, 25 * MS);
    waited_begin(&w.waited, WAIT_READ, 30 * MS);
    waited_end(&w.waited, 34 * MS);
    assert_int_equal(waited_most(&w.waited), WAIT_READ);
    note(&w, 1, 20 * MS);
    note(&w, 1, 20 * MS);
    assert_int_equal(w.activity.waited_us[WAIT_READ], 12000);
    assert_int_equal(w.activity.waited_us[WAIT_SYNC], 10000);
    waited_add(&w.waited, WAIT_SYNC, UINT64_MAX); /* it stops at the end of its range */
    assert_int_equal(w.waited.us[WAIT_SYNC], UINT32_MAX);
}

static void slow_ones_are_told(void **state)
{
    const uint64_t slow_ns = 100 * MS;
    struct world w = {.op = {.code = FS_WRITE}};
    (void)state;
    w.activity.slow_ns = &slow_ns;
    w.activity.slow = tell;
    w.activity.ctx = &w;
    note(&w, 1, slow_ns - 1);
    assert_int_equal(w.told, 0);
    note(&w, 1, slow_ns);
    assert_int_equal(w.told, 1);
    w.op.code = FS_LOCK;
    w.op.flags = FS_LOCK_WAIT; /* another program has it */
    note(&w, 1, 50 * slow_ns);
    assert_int_equal(w.told, 1);
}

static const struct busiest_row *find(const struct busiest_row *rows, uint32_t count, uint64_t key)
{
    for (uint32_t i = 0; i < count; i++)
        if (rows[i].key == key)
            return &rows[i];
    return NULL;
}

static void the_busiest_have_rows(void **state)
{
    struct world w = {.op = {.code = FS_WRITE, .ino = 5}, .now_ns = MS};
    (void)state;
    assert_null(w.activity.busiest);
    assert_null(busiest_look(&w.activity.busiest, w.now_ns)); /* V1: it begins */
    for (uint32_t i = 0; i < 2 * BUSIEST_FILES; i++) {        /* all rows are taken, by two each */
        w.op.ino = 100 + i % BUSIEST_FILES;
        note(&w, 50000 + i % BUSIEST_USERS, MS);
    }
    for (uint32_t i = 0; i < 10000; i++) {
        bool busy = i % 8 == 0;
        w.op.ino = busy ? 5 : 1000 + i; /* the others once each */
        w.op.cred.uid = 7;
        note(&w, busy ? 42 : 100 + i, busy ? 3 * MS : MS);
    }
    w.now_ns += BUSIEST_NS;
    const struct busiest_window *window = busiest_look(&w.activity.busiest, w.now_ns);
    assert_non_null(window);
    assert_int_equal(histogram_count(&window->took), 10000 + 2 * BUSIEST_FILES);
    assert_int_equal(window->acts[ACT_WRITE], 10000 + 2 * BUSIEST_FILES);
    assert_int_equal(window->file_count, BUSIEST_FILES);
    assert_int_equal(window->user_count, BUSIEST_USERS);
    const struct busiest_row *file = find(window->files, window->file_count, 5);
    const struct busiest_row *user =
        find(window->users, window->user_count, UINT64_C(42) << 32 | 7);
    assert_true(file && user); /* V3 */
    assert_true(file->count >= 1250 && file->count - file->over <= 1250);
    assert_int_equal(file->longest_ns, 3 * MS);
    assert_int_equal(file->last, 42);
    activity_free(&w.activity);
}

static void busiest_ends_when_nobody_looks(void **state)
{
    struct world w = {.op = {.code = FS_WRITE, .ino = 5}, .now_ns = MS};
    (void)state;
    busiest_look(&w.activity.busiest, w.now_ns);
    w.now_ns += BUSIEST_STAY_NS - 1;
    note(&w, 1, MS);
    assert_non_null(w.activity.busiest);
    w.now_ns += 1;
    note(&w, 1, MS);
    assert_null(w.activity.busiest);
    /* Who looks again after that does not get what was long ago. */
    busiest_look(&w.activity.busiest, w.now_ns);
    w.now_ns += BUSIEST_STAY_NS;
    assert_null(busiest_look(&w.activity.busiest, w.now_ns));
    activity_free(&w.activity);
}

static void found(struct world *w, uint64_t parent, const char *name, uint64_t ino)
{
    w->op = (struct fs_op){.code = FS_LOOKUP, .ino = parent, .name = bytes_from(name)};
    w->result.attr.ino = ino;
    note(w, 1, MS);
}

static void paths_are_put_together(void **state)
{
    struct world w = {.now_ns = MS};
    struct text path = {0};
    (void)state;
    busiest_look(&w.activity.busiest, w.now_ns);
    w.result.attr.mode = 0040755;
    found(&w, FS_ROOT_INO, "src", 10);
    w.result.attr.mode = 0100644;
    for (uint64_t ino = 1000; ino < 1000 + 4 * BUSIEST_NAMES; ino++) /* a directory outlasts them */
        found(&w, 10, "tmp", ino);
    found(&w, 10, "ma\nin.c", 11);
    found(&w, 99, "lost", 12);
    found(&w, 11, "..", 10); /* says nothing new */
    assert_true(busiest_path(w.activity.busiest, 11, &path));
    assert_string_equal(text_string(&path), "/src/ma\\x0ain.c");
    text_clear(&path);
    assert_true(busiest_path(w.activity.busiest, 12, &path));
    assert_string_equal(text_string(&path), ".../lost");
    text_clear(&path);
    assert_true(busiest_path(w.activity.busiest, FS_ROOT_INO, &path));
    assert_string_equal(text_string(&path), "/");
    text_clear(&path);
    assert_false(busiest_path(w.activity.busiest, 13, &path));
    found(&w, 21, "a", 20); /* two directories, each in the other: an old name */
    found(&w, 20, "b", 21);
    busiest_path(w.activity.busiest, 20, &path);
    text_free(&path);
    activity_free(&w.activity);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_operation_has_a_kind),
        cmocka_unit_test(failures_and_bytes_are_counted),
        cmocka_unit_test(what_it_waited_for_adds_up),
        cmocka_unit_test(slow_ones_are_told),
        cmocka_unit_test(the_busiest_have_rows),
        cmocka_unit_test(busiest_ends_when_nobody_looks),
        cmocka_unit_test(paths_are_put_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
