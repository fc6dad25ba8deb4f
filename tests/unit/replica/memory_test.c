/* SPDX-License-Identifier: MIT
 *
 * memory_test.c: a replica manager that answers for what it has in memory, and forgets it:
 * schedules by hand for core/replica/primary_backup/durability.c. And one that hears nobody.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/primary_backup/state.h"
#include "manager.h"

#define ALL       (1u << SELF | 1u << 2 | 1u << 3)
#define HEARTBEAT (FAILOVER / 10)

static int set_up(void **state)
{
    static struct manager m;
    manager_new_synced(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static enum replica_role part_of(const struct manager *m)
{
    return primary_role(m->manager);
}

/* It was a backup of node 2, and starts anew. */
static void start_anew(struct manager *m)
{
    manager_pass(m, FAILOVER);
    manager_view(m, m->view.number + 1, 2, ALL);
    manager_pass(m, HEARTBEAT);
    manager_restart(m);
    manager_pass(m, HEARTBEAT);
    m->proposed.number = 0;
}

static void hear_primary(struct manager *m, uint64_t life)
{
    struct message heartbeat = {.kind = MESSAGE_HEARTBEAT,
                                .heartbeat.sent_ns = 1,
                                .heartbeat.view = m->view,
                                .heartbeat.incarnation = life,
                                .heartbeat.last = store_last_stamp(m->store)};
    manager_give(m, 2, &heartbeat);
}

static uint64_t own_life(struct manager *m)
{
    hear_primary(m, 0);
    const struct message *heard = manager_got(m, 2, MESSAGE_HEARD);
    assert_non_null(heard);
    assert_int_not_equal(heard->position.incarnation, 0);
    return heard->position.incarnation;
}

/* M4: others may have what it has forgotten; it goes on without them only after a long time. */
static void who_has_forgotten_waits_for_the_others(void **state)
{
    struct manager *m = *state;
    start_anew(m);
    manager_pass(m, 3 * FAILOVER);
    assert_int_equal(part_of(m), ROLE_CANDIDATE);
    assert_int_equal(m->proposed.number, 0);
    manager_pass(m, 4 * FAILOVER);
    assert_int_equal(m->proposed.primary, SELF);
    assert_int_equal(m->proposed.lapse, m->proposed.number);
}

/* M3. */
static void memory_comes_back(void **state)
{
    struct manager *m = *state;
    start_anew(m);
    uint64_t life = own_life(m);
    hear_primary(m, life + 1); /* it was long on its way */
    manager_pass(m, 3 * FAILOVER);
    assert_int_equal(m->proposed.number, 0);
    hear_primary(m, life);
    manager_pass(m, 2 * FAILOVER);
    assert_int_equal(m->proposed.primary, SELF);
    assert_int_equal(m->proposed.lapse, 0);
}

/* M2: what an earlier life of a backup had received is not there any more. */
static void word_of_an_earlier_life(void **state)
{
    struct manager *m = *state;
    struct asked asked = {.serial = 1, .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .mode = 0755}};
    struct message reply;
    asked.op.name = (struct bytes){(const uint8_t *)"a", 1};
    m->alive[2] = true;
    m->life[2] = 5;
    m->has[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, 2 * HEARTBEAT);
    m->life[2] = 6;
    manager_pass(m, 2 * HEARTBEAT);
    manager_forget(m);
    manager_ask(m, &asked);
    manager_pass(m, HEARTBEAT);
    struct message ack = {.kind = MESSAGE_ACK,
                          .position.incarnation = 5,
                          .position.last = store_last_stamp(m->store)};
    manager_give(m, 2, &ack);
    assert_false(manager_reply(m, &asked, &reply));
    ack.position.incarnation = 6;
    manager_give(m, 2, &ack);
    assert_true(manager_reply(m, &asked, &reply));
}

/* follow.c, F2 */
static void backup_calls_durable_only_what_its_disk_has(void **state)
{
    struct manager *m = *state;
    struct asked asked = {.serial = 1, .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .mode = 0755}};
    asked.op.name = (struct bytes){(const uint8_t *)"a", 1};
    manager_pass(m, FAILOVER);
    struct stamp before = store_last_stamp(m->store);
    sim_disk_stall(m->env, 4 * HEARTBEAT);
    manager_ask(m, &asked);
    manager_view(m, m->view.number + 1, 2, 1u << SELF | 1u << 2);
    manager_give(m, 2,
                 &(struct message){
                     .kind = MESSAGE_HEARTBEAT, .heartbeat.sent_ns = 1, .heartbeat.view = m->view});
    const struct message *heard = manager_got(m, 2, MESSAGE_HEARD);
    assert_non_null(heard);
    assert_true(stamp_compare(heard->position.last, before) > 0);
    assert_int_equal(stamp_compare(heard->position.durable, before), 0);
    manager_pass(m, 5 * HEARTBEAT);
}

/* M1: a change is there when memory has it; who syncs waits for the disk that stands still. */
static void sync_waits_for_the_disks(void **state)
{
    struct manager *m = *state;
    struct asked change = {.serial = 1, .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .mode = 0755}};
    struct asked sync = {.serial = 2, .durable = true, .op = {FS_GETATTR, .ino = FS_ROOT_INO}};
    struct message reply;
    change.op.name = (struct bytes){(const uint8_t *)"a", 1};
    m->alive[2] = m->takes[2] = m->stuck[2] = true;
    m->life[2] = 5;
    m->has[2] = m->durable[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, 2 * HEARTBEAT);
    assert_int_equal(manager_do(m, &change, NULL), OK);
    manager_ask(m, &sync);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &sync, &reply));
    m->stuck[2] = false;
    manager_pass(m, 2 * HEARTBEAT);
    assert_true(manager_reply(m, &sync, &reply));
}

/* M1: the same when it is asked for again, of the next primary. */
static void repeated_sync_waits_for_the_disks(void **state)
{
    struct manager *m = *state;
    struct asked change = {.serial = 1, .durable = true, .op = {FS_MKDIR, .ino = FS_ROOT_INO}};
    struct asked other = {.slot = 1, .serial = 1, .op = {FS_GETATTR, .ino = FS_ROOT_INO}};
    struct message reply;
    change.op.name = (struct bytes){(const uint8_t *)"a", 1};
    m->alive[2] = m->takes[2] = m->stuck[2] = true;
    m->life[2] = 5;
    m->has[2] = m->durable[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, 2 * HEARTBEAT);
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT);
    manager_view(m, m->view.number + 1, 2, 1u << SELF | 1u << 2);
    manager_pass(m, HEARTBEAT);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, FAILOVER / 4);
    assert_int_equal(manager_do(m, &other, NULL), OK);
    manager_forget(m);
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &change, &reply));
    m->stuck[2] = false;
    manager_pass(m, 2 * HEARTBEAT);
    assert_true(manager_reply(m, &change, &reply));
    assert_int_equal(reply.err, OK);
}

/* C5 of serve.c. The rename reads only objects that the disks have, and writes none. */
static void durable_change_without_a_record_syncs_earlier_ones(void **state)
{
    struct manager *m = *state;
    struct asked make = {.serial = 1, .durable = true, .op = {FS_MKNOD, .ino = FS_ROOT_INO}};
    struct asked write = {.serial = 3, .op = {FS_WRITE, .value = bytes_from("unsynced")}};
    struct asked rename = {.serial = 4, .durable = true, .op = {FS_RENAME, .ino = FS_ROOT_INO}};
    struct message reply;
    m->alive[2] = m->takes[2] = true;
    m->life[2] = 5;
    m->has[2] = m->durable[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, 2 * HEARTBEAT);
    make.op.mode = 0100644;
    make.op.name = rename.op.name = rename.op.name2 = bytes_from("a");
    rename.op.ino2 = FS_ROOT_INO;
    assert_int_equal(manager_do(m, &make, NULL), OK);
    make.serial = 2;
    make.op.name = bytes_from("b");
    assert_int_equal(manager_do(m, &make, &reply), OK);
    write.op.ino = reply.reply.result.attr.ino;
    write.op.cred.checked = true;
    m->stuck[2] = true;
    assert_int_equal(manager_do(m, &write, NULL), OK);
    manager_ask(m, &rename);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &rename, &reply));
    m->stuck[2] = false;
    manager_pass(m, 2 * HEARTBEAT);
    assert_true(manager_reply(m, &rename, &reply));
    assert_int_equal(reply.err, OK);
}

/* M5. */
static void who_has_more_goes_first(void **state)
{
    struct manager *m = *state;
    start_anew(m);
    manager_pass(m, 2 * FAILOVER);
    assert_int_equal(part_of(m), ROLE_CANDIDATE);
    struct message flush = {
        .kind = MESSAGE_FLUSH, .flush.forgot = true, .flush.last = {.time = 1, .node = 1}};
    manager_give(m, 3, &flush);
    assert_int_equal(part_of(m), ROLE_CANDIDATE);
    flush.flush.last = store_last_stamp(m->store);
    flush.flush.last.time++;
    manager_give(m, 3, &flush);
    assert_int_equal(part_of(m), ROLE_BACKUP);
}

/* What it asks the registry for arrives there, and no answer comes back: others are to go on. */
static void primary_that_hears_nobody(void **state)
{
    struct manager *m = *state;
    m->alive[2] = m->takes[2] = true;
    m->has[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << 2);
    manager_pass(m, HEARTBEAT * 2);
    m->proposed.number = 0;
    m->alive[2] = false;
    m->away = true;
    manager_pass(m, FAILOVER * 2);
    assert_int_equal(m->proposed.number, 0);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    m->away = false;
    manager_pass(m, 5 * FAILOVER); /* it steps down, and nobody takes over */
    assert_false(view_has(&m->view, 2));
}

/* M6 */
static int set_up_answered(void **state)
{
    static struct manager m;
    manager_new(&m);
    m.alive[2] = m.takes[2] = true;
    m.has[2] = store_last_stamp(m.store);
    manager_view(&m, m.view.number + 1, SELF, 1u << 1 | 1u << 2);
    manager_pass(&m, FAILOVER);
    m.session = manager_open(&m, AGENT, true);
    *state = &m;
    return 0;
}

/* The record that node 2 is sent for it. */
static const struct message *make_behind(struct manager *m, uint64_t sequence, bool durable)
{
    char name = (char)('a' + sequence);
    struct asked asked = {
        .slot = (uint32_t)sequence,
        .serial = 1,
        .caches = true,
        .durable = durable,
        .behind = {.able = true, .first = 1, .sequence = sequence, .after = sequence - 1},
        .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = {(const uint8_t *)&name, 1}}};
    manager_forget(m);
    manager_ask(m, &asked);
    const struct message *record = manager_got(m, 2, MESSAGE_RECORD);
    assert_non_null(record);
    return record;
}

static void nobody_waits_for_what_was_answered(void **state)
{
    struct manager *m = *state;
    struct message sync = {.kind = MESSAGE_SYNC};
    assert_true(make_behind(m, 1, false)->record.later);
    assert_false(make_behind(m, 2, true)->record.later);
    manager_pass(m, HEARTBEAT);
    assert_true(make_behind(m, 3, false)->record.later);
    assert_null(manager_got(m, 2, MESSAGE_SYNC));
    manager_give(m, AGENT, &sync);
    assert_non_null(manager_got(m, 2, MESSAGE_SYNC));
    make_behind(m, 4, false);
    manager_pass(m, HEARTBEAT);
    assert_non_null(manager_got(m, 2, MESSAGE_SYNC)); /* nobody had to say so */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* W4 of window.c */
static void old_records_leave_memory(void **state)
{
    static const uint8_t data[128u << 10] = {1};
    struct manager *m = *state;
    struct message reply;
    struct asked asked = {
        .serial = 1,
        .op = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .name = bytes_from("f"), .mode = 0100644}};
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    asked.op = (struct fs_op){
        .code = FS_WRITE, .ino = reply.reply.result.attr.ino, .value = {data, sizeof data}};
    asked.op.cred.checked = true;
    for (asked.serial = 2; asked.serial < 18; asked.serial++)
        assert_int_equal(manager_do(m, &asked, NULL), OK);
    const struct window *window = &((const struct primary *)(const void *)m->manager)->window;
    manager_pass(m, 2 * FAILOVER);
    assert_true(window->bytes > 16 * sizeof data);
    manager_pass(m, 4 * FAILOVER);
    assert_in_range(window->bytes, 1, 2 * sizeof data);
    rm_check(m->manager);
}

int memory_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(who_has_forgotten_waits_for_the_others),
        TEST(memory_comes_back),
        TEST(word_of_an_earlier_life),
        TEST(backup_calls_durable_only_what_its_disk_has),
        TEST(sync_waits_for_the_disks),
        TEST(repeated_sync_waits_for_the_disks),
        TEST(durable_change_without_a_record_syncs_earlier_ones),
        TEST(who_has_more_goes_first),
        TEST(old_records_leave_memory),
        TEST(primary_that_hears_nobody),
        cmocka_unit_test_setup_teardown(nobody_waits_for_what_was_answered, set_up_answered,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
