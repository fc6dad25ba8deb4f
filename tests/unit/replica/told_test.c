/* SPDX-License-Identifier: MIT
 *
 * told_test.c: who hears of conflicts: the listing of core/replica/reconcile/serving/told.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/replica/reconcile/trace.h"
#include "manager.h"

static uint32_t hears(struct manager *m, uint32_t uid)
{
    static uint64_t serial;
    struct message reply;
    struct asked asked = {
        .serial = ++serial,
        .op = {.code = FS_READDIR, .ino = FS_TOLD_INO, .length = 100, .cred.uid = uid}};
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    return reply.reply.result.entry_count;
}

static void tell(struct manager *m, uint64_t hash, uint32_t asker)
{
    uint8_t value[TRACE_BYTES];
    struct stamp at = store_last_stamp(m->store);
    struct trace told = {
        .when = at, .ino = FS_ROOT_INO, .name = bytes_from("name"), .asker = asker};
    struct write write = {.action = WRITE_PUT,
                          .key = trace_key(0, TRACE_TOLD | hash),
                          .value = trace_encode(&told, value)};
    uint64_t lsn;
    at.time++;
    assert_int_equal(store_commit(m->store, &(struct write_set){&write, 1}, at, false, &lsn), OK);
}

/* Of what became of a rule, also who does not own the directory. */
static void who_asked_hears_of_it(void **state)
{
    static struct manager m;
    (void)state;
    manager_new_apart(&m);
    tell(&m, 1, 0);
    assert_int_equal(hears(&m, 0), 1);
    assert_int_equal(hears(&m, 7), 0);
    tell(&m, 2, 7 + 1);
    assert_int_equal(hears(&m, 0), 2);
    assert_int_equal(hears(&m, 7), 1);
    assert_int_equal(hears(&m, 8), 0);
    manager_free(&m);
}

int told_run(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(who_asked_hears_of_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
