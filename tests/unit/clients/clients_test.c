/* SPDX-License-Identifier: MIT
 *
 * clients_test.c: laws of core/replica/clients that one file could break for another. Each test is
 * one schedule, by hand, at one replica manager.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/replica/clients/throttle.h"
#include "core/txn/staged.h"
#include "manager.h"

#define FILES 8u
#define TXN   77u

static struct manager m;

static int tear_down(void **state)
{
    (void)state;
    manager_free(&m);
    return 0;
}

static struct message ask(bool other, struct asked asked)
{
    static uint64_t serial;
    struct message reply;
    asked.other = other;
    asked.serial = ++serial;
    assert_int_equal(manager_do(&m, &asked, &reply), OK);
    return reply;
}

/* --- prepared.c, Q2: nobody is given a lease on what a prepared transaction writes --- */

static int set_up_agents(void **state)
{
    (void)state;
    manager_new(&m);
    m.session = manager_open(&m, AGENT, true);
    m.other = manager_open(&m, OTHER, false);
    return 0;
}

/* OTHER's transaction has changed the file; another volume decides whether it takes effect. */
static void prepare(uint64_t ino)
{
    struct staged staged = {.state = PARTICIPANT_WORKING, .count = 2, .volumes = {{1}, {2}}};
    struct arena arena;
    arena_init(&arena);
    ask(true, (struct asked){.op = {.code = FS_BEGIN, .txn = TXN}});
    ask(true,
        (struct asked){
            .op = {.code = FS_SETATTR, .txn = TXN, .ino = ino, .set = FS_SET_MODE, .mode = 0600}});
    ask(true, (struct asked){
                  .op = {.code = FS_PREPARE, .txn = TXN, .value = staged_encode(&staged, &arena)}});
    arena_free(&arena);
}

static struct message remove_name(struct bytes name)
{
    return ask(false, (struct asked){.caches = true,
                                     .behind = {.able = true, .first = 1},
                                     .op = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = name}});
}

static void removing_beside_what_is_prepared(void **state)
{
    char names[FILES][2];
    struct bytes listed[FILES];
    uint64_t inos[FILES];
    (void)state;
    for (uint32_t i = 0; i < FILES; i++) {
        snprintf(names[i], sizeof names[i], "%u", i);
        ask(true, (struct asked){.op = {.code = FS_MKNOD,
                                        .ino = FS_ROOT_INO,
                                        .name = {(const uint8_t *)names[i], 1},
                                        .mode = S_IFREG | 0644}});
    }
    struct message list = ask(true, (struct asked){.op = {.code = FS_READDIR,
                                                          .ino = FS_ROOT_INO,
                                                          .length = FILES + 2,
                                                          .flags = FS_READDIR_PLUS}});
    uint32_t count = 0;
    for (uint32_t i = 0; i < list.reply.result.entry_count; i++) {
        const struct fs_entry *entry = &list.reply.result.entries[i];
        if (entry->name.data[0] == '.')
            continue;
        listed[count] = (struct bytes){(const uint8_t *)names[entry->name.data[0] - '0'], 1};
        inos[count++] = entry->attr.ino;
    }
    assert_int_equal(count, FILES);
    prepare(inos[4]);
    remove_name(listed[0]);
    struct message reply = remove_name(listed[1]);
    uint32_t leased = 0;
    for (uint32_t i = 0; i < reply.reply.lease.object_count; i++) {
        assert_int_not_equal(reply.reply.lease.objects[i].key.ino, inos[4]);
        leased += reply.reply.lease.objects[i].key.ino == inos[5];
    }
    assert_int_equal(leased, 1);
}

/* --- snapshot_read.c, A3: what is read of an earlier state ends with the reign --- */

static int set_up_stateless(void **state)
{
    (void)state;
    manager_new_stateless(&m, 0);
    return 0;
}

static void earlier_state_ends_with_the_reign(void **state)
{
    struct message open = {.kind = MESSAGE_OPEN, .serial = 100};
    (void)state;
    manager_give(&m, AGENT, &open);
    const struct message *opened = manager_got(&m, AGENT, MESSAGE_OPENED);
    assert_non_null(opened);
    struct message begin = {.kind = MESSAGE_REQUEST,
                            .session = opened->session,
                            .serial = 1,
                            .request.op = {.code = FS_BEGIN, .txn = TXN, .flags = FS_BEGIN_AT}};
    begin.request.op.offset = store_last_stamp(m.store).time;
    begin.visit = opened->visit;
    manager_give(&m, AGENT, &begin);
    manager_pass(&m, 50 * MS);
    const struct message *reply = manager_got(&m, AGENT, MESSAGE_REPLY);
    assert_non_null(reply);
    assert_int_equal(reply->err, OK);
    uint64_t number = m.view.number;
    manager_view(&m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(&m, number + 2, SELF, 1u << 1);
    manager_pass(&m, FAILOVER);
}

/* --- lease_supply.c: who makes files without end does not have a lease on all of them --- */

#define LEASES 4u

static int set_up_few_leases(void **state)
{
    (void)state;
    manager_new_leasing(&m, LEASES);
    return 0;
}

static struct message make_answered(uint64_t sequence)
{
    char name = (char)('a' + sequence);
    struct message reply;
    struct asked asked = {
        .slot = (uint32_t)sequence,
        .serial = 1,
        .caches = true,
        .behind = {.able = true, .first = 1, .sequence = sequence, .after = sequence - 1},
        .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = {(const uint8_t *)&name, 1}}};
    assert_int_equal(manager_do(&m, &asked, &reply), OK);
    return reply;
}

static void answered_changes_bring_no_leases_without_end(void **state)
{
    (void)state;
    make_answered(1);
    manager_pass(&m, FAILOVER);
    assert_null(manager_got(&m, AGENT, MESSAGE_RECALL));
    for (uint64_t i = 2; i < 3 * LEASES; i++)
        make_answered(i);
    manager_pass(&m, FAILOVER / 4);
    const struct message *recall = manager_got(&m, AGENT, MESSAGE_RECALL);
    assert_non_null(recall);
    assert_true(recall->recall.ino_count > 0);
}

/* --- stateful.c: an answer that was lost, and is given again, says the same --- */

static int set_up_syncing(void **state)
{
    (void)state;
    manager_new_syncing(&m);
    return 0;
}

static void answers_again_what_it_came_to(void **state)
{
    (void)state;
    uint64_t made = make_answered(1).reply.result.attr.ino;
    assert_true(made > FS_ROOT_INO);
    manager_forget(&m);
    assert_int_equal(make_answered(1).reply.result.attr.ino, made);
}

/* --- throttle.h: small changes pass large writes --- */

static uint64_t make_file(const char *name)
{
    const struct fs_op op = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = S_IFREG | 0666};
    return ask(true, (struct asked){.op = op}).reply.result.attr.ino;
}

/* Does it enter the log at once? Only AGENT's writes are large. */
static bool is_logged(bool other, uint32_t slot, uint64_t ino)
{
    static uint8_t data[THROTTLE_LEAST];
    static uint64_t serial = 1000;
    const struct stamp before = store_last_stamp(m.store);
    const struct fs_op op = {
        .code = FS_WRITE, .ino = ino, .value = {data, other ? PAGE_BYTES : sizeof data}};
    memset(data, 1, sizeof data);
    manager_ask(&m, &(struct asked){.other = other, .slot = slot, .serial = ++serial, .op = op});
    return stamp_compare(before, store_last_stamp(m.store)) < 0;
}

static int set_up_with_backup(void **state)
{
    (void)state;
    manager_new(&m);
    m.other = manager_open(&m, OTHER, false);
    m.alive[2] = m.takes[2] = true;
    m.has[2] = store_last_stamp(m.store);
    manager_view(&m, m.view.number + 1, SELF, 1u << 1 | 1u << 2);
    manager_pass(&m, FAILOVER);
    return 0;
}

static void small_changes_pass_large_writes(void **state)
{
    (void)state;
    const uint64_t large = make_file("large"), small = make_file("small");
    for (int round = 0; round < 6; round++) { /* WT2: each halves the limit */
        m.stuck[2] = true;
        m.durable[2] = m.has[2];
        is_logged(false, 0, large);
        is_logged(true, 0, small);
        manager_pass(&m, 200 * MS);
        m.stuck[2] = false;
        manager_pass(&m, FAILOVER / 3);
    }
    assert_true(is_logged(false, 0, large));
    assert_false(is_logged(false, 1, large));
    assert_true(is_logged(true, 0, small));
    manager_pass(&m, FAILOVER / 4);
    assert_int_equal(manager_got(&m, AGENT, MESSAGE_REPLY)->slot, 1); /* WT1 */
    manager_pass(&m, THROTTLE_LASTS_NS);
    assert_true(is_logged(false, 0, large) && is_logged(false, 1, large)); /* WT4 */
}

/* WT2, WT3 */
static void only_slowed_neighbours_lower_the_limit(void **state)
{
    (void)state;
    struct throttle t = {0};
    uint64_t now = 10 * MS;
    throttle_answered(&t, throttle_probe(&t, OTHER, 0), now);
    for (uint64_t i = 1; i <= THROTTLE_WRITES + 8; i++)
        throttle_logged(&t, &(struct throttled_write){{i, SELF}, AGENT, THROTTLE_LARGE});
    for (int i = 0; i < 8; i++, now += 100 * MS) {
        throttle_answered(&t, throttle_probe(&t, OTHER, now), now + 15 * MS);
        throttle_answered(&t, throttle_probe(&t, AGENT, now + 20 * MS), now + 90 * MS);
    }
    assert_true(throttle_admits(&t, now));
    for (int i = 0; i < 8; i++) /* side by side, so they halve it once */
        throttle_answered(&t, throttle_probe(&t, OTHER, now), now + 30 * MS);
    assert_false(throttle_admits(&t, now + 30 * MS));
    assert_true(throttle_stable(&t, (struct stamp){9, SELF}));
    assert_true(throttle_admits(&t, now + 30 * MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(removing_beside_what_is_prepared, set_up_agents, tear_down),
        cmocka_unit_test_setup_teardown(earlier_state_ends_with_the_reign, set_up_stateless,
                                        tear_down),
        cmocka_unit_test_setup_teardown(answered_changes_bring_no_leases_without_end,
                                        set_up_few_leases, tear_down),
        cmocka_unit_test_setup_teardown(answers_again_what_it_came_to, set_up_syncing, tear_down),
        cmocka_unit_test_setup_teardown(small_changes_pass_large_writes, set_up_with_backup,
                                        tear_down),
        cmocka_unit_test(only_slowed_neighbours_lower_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
