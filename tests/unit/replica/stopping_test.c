/* SPDX-License-Identifier: MIT
 *
 * stopping_test.c: a replica manager that is told to stop, also while another member has no room on
 * its disk; and one that waits for a cleaner that gets nowhere.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/replica/group.h"
#include "core/replica/primary_backup/state.h"
#include "core/store/chunked.h"
#include "manager.h"

#define BACKUP 2u

static int set_up(void **state)
{
    static struct manager m;
    struct rm_status status;
    manager_new(&m);
    rm_status(m.manager, &status);
    m.alive[BACKUP] = m.takes[BACKUP] = true;
    m.has[BACKUP] = status.last;
    manager_view(&m, m.view.number + 1, SELF, 1u << SELF | 1u << BACKUP);
    manager_pass(&m, FAILOVER);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static void on_stopped(void *ctx)
{
    *(bool *)ctx = true;
}

/* It goes elsewhere: that there is no room would not be true. */
static void what_waits_for_room_does_not_delay_the_end(void **state)
{
    struct manager *m = *state;
    struct message reply;
    struct asked make = {.slot = 1, .serial = 1, .op = {.code = FS_MKNOD, .ino = FS_ROOT_INO}};
    make.op.name = (struct bytes){(const uint8_t *)"f", 1};
    make.op.mode = S_IFREG | 0644;
    bool stopped = false;
    m->space[BACKUP] = SPACE_AWAITED;
    manager_pass(m, FAILOVER);
    manager_forget(m);
    manager_ask(m, &make);
    manager_pass(m, FAILOVER);
    assert_false(manager_reply(m, &make, &reply));
    assert_null(manager_got(m, AGENT, MESSAGE_MOVED));
    rm_stop(m->manager, on_stopped, &stopped);
    manager_pass(m, 2 * FAILOVER);
    assert_true(stopped);
    assert_false(manager_reply(m, &make, &reply));
    assert_non_null(manager_got(m, AGENT, MESSAGE_MOVED));
}

/* It has not taken what was committed before it said so, and says for ever that there will be room.
 */
static void a_cleaner_is_not_waited_for_without_end(void **state)
{
    struct manager *m = *state;
    struct message reply;
    struct asked make = {.slot = 1, .serial = 1, .op = {.code = FS_MKNOD, .ino = FS_ROOT_INO}};
    make.op.name = (struct bytes){(const uint8_t *)"f", 1};
    make.op.mode = S_IFREG | 0644;
    m->takes[BACKUP] = false;
    manager_forget(m);
    manager_ask(m, &make);
    m->space[BACKUP] = SPACE_AWAITED;
    manager_pass(m, 5 * FAILOVER);
    assert_true(view_has(&m->view, BACKUP));
    assert_false(manager_reply(m, &make, &reply));
    manager_pass(m, 15 * FAILOVER);
    assert_false(view_has(&m->view, BACKUP));
    assert_true(manager_reply(m, &make, &reply));
    assert_int_equal(reply.err, OK);
}

/* lineage.h, LN5: no other replica has to have the record of the last session. */
static void stop_remembers_the_last_change(void **state)
{
    struct manager *m = *state;
    struct lineage loaded;
    struct asked make = {.slot = 1, .serial = 1, .op = {.code = FS_MKNOD, .ino = FS_ROOT_INO}};
    make.op.name = (struct bytes){(const uint8_t *)"f", 1};
    make.op.mode = S_IFREG | 0644;
    bool stopped = false;
    assert_int_equal(manager_do(m, &make, NULL), OK);
    struct stamp changed = store_last_stamp(m->store);
    (void)manager_open(m, OTHER, false);
    assert_true(stamp_less(changed, store_last_stamp(m->store)));
    m->holds = true; /* so that it stops in this view */
    rm_stop(m->manager, on_stopped, &stopped);
    manager_pass(m, 2 * FAILOVER);
    assert_true(stopped);
    lineage_load(&loaded, m->store);
    assert_true(stamp_equal(loaded.start.last, changed));
}

/* A replica that alone knows where a chunk went must not be overwritten as unchanged. */
static void location_of_a_chunk_is_a_change(void **state)
{
    struct manager *m = *state;
    struct write moved = {
        .action = WRITE_PUT, .key = chunk_key(CHUNK_RECORD_INO, 1), .value = bytes_from("disk 2")};
    struct lineage *lineage = &m->guard.lineage;
    lineage_load(lineage, m->store);
    (void)manager_open(m, OTHER, false);
    assert_true(stamp_less(lineage_contents(lineage), store_last_stamp(m->store)));
    assert_int_equal(
        replica_commit(primary_of(m->manager)->replica, &(struct write_set){&moved, 1}, true), OK);
    assert_true(stamp_equal(lineage_contents(lineage), store_last_stamp(m->store)));
}

int stopping_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(location_of_a_chunk_is_a_change, set_up, tear_down),
        cmocka_unit_test_setup_teardown(stop_remembers_the_last_change, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_waits_for_room_does_not_delay_the_end, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_cleaner_is_not_waited_for_without_end, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
