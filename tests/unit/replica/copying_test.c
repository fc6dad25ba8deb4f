/* SPDX-License-Identifier: MIT
 *
 * copying_test.c: a replica manager that copies from a primary, which the test is: schedules by
 * hand for core/replica/repair/copy.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/store/snapshots.h"
#include "manager.h"

#define DONOR 2u

static const struct stamp at = {.time = 5000000000, .node = DONOR};
static const struct object_key end_key = {UINT8_MAX, UINT64_MAX, UINT64_MAX};

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static uint64_t ignored(const struct manager *m)
{
    struct rm_status status;
    rm_status(m->manager, &status);
    return status.ignored;
}

/* All of the snapshot differs from what is here; it is told this name, and asks for the object. */
static const struct message *asks_for(struct manager *m, struct object_key key)
{
    struct message_leaf leaf = {.last = end_key, .count = 1, .hash = 1};
    struct message_name name = {.key = key, .stamp = at};
    struct message snapshot = {.kind = MESSAGE_SNAPSHOT, .snapshot.at = at};
    manager_give(m, DONOR, &snapshot);
    assert_non_null(manager_got(m, DONOR, MESSAGE_DIGEST));
    struct message leaves = {.kind = MESSAGE_LEAVES,
                             .leaves.at = at,
                             .leaves.next = end_key,
                             .leaves.end = true,
                             .leaves.items = &leaf,
                             .leaves.count = 1};
    manager_give(m, DONOR, &leaves);
    const struct message *keys = manager_got(m, DONOR, MESSAGE_KEYS);
    assert_non_null(keys);
    struct message names = {.kind = MESSAGE_NAMES,
                            .names.at = at,
                            .names.from = keys->range.from,
                            .names.to = keys->range.to,
                            .names.items = &name,
                            .names.count = 1};
    manager_give(m, DONOR, &names);
    const struct message *fetch = manager_got(m, DONOR, MESSAGE_FETCH);
    assert_non_null(fetch);
    return fetch;
}

/* Before it was killed it had asked for something else, under the same number. (What comes cannot
 * be read: so it shows whether it was looked at.) */
static void answer_to_an_earlier_life(void **state)
{
    struct manager *m = *state;
    manager_view(m, m->view.number + 1, DONOR, 1u << DONOR);
    manager_pass(m, FAILOVER);
    const struct message *fetch = asks_for(m, (struct object_key){OBJECT_INODE, 77, 0});
    struct message_name other = {.key = {OBJECT_INODE, 78, 0}, .stamp = at};
    struct message objects = {.kind = MESSAGE_OBJECTS,
                              .objects.at = at,
                              .serial = fetch->serial,
                              .objects.taken = 1,
                              .objects.names = &other,
                              .objects.name_count = 1,
                              .objects.head = {(const uint8_t *)"?", 1}};
    uint64_t before = ignored(m);
    manager_give(m, DONOR, &objects);
    assert_int_equal(ignored(m), before);
    other.key.ino = 77;
    manager_give(m, DONOR, &objects);
    assert_int_equal(ignored(m), before + 1);
}

/* The primary had committed what was given up later, with all replicas that had it. */
static void committed_in_a_past_that_was_given_up(void **state)
{
    struct manager *m = *state;
    struct message reply;
    struct asked make = {.slot = 1, .serial = 1, .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO}};
    make.op.name = (struct bytes){(const uint8_t *)"d", 1};
    make.op.mode = 0755;
    manager_view(m, m->view.number + 1, DONOR, 1u << SELF | 1u << DONOR);
    struct message heartbeat = {.kind = MESSAGE_HEARTBEAT,
                                .heartbeat.sent_ns = 1,
                                .heartbeat.view = m->view,
                                .heartbeat.committed = {.time = UINT64_MAX / 2, .node = DONOR}};
    manager_give(m, DONOR, &heartbeat);
    m->alive[DONOR] = m->takes[DONOR] = true;
    struct rm_status status;
    rm_status(m->manager, &status);
    m->has[DONOR] = status.last;
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << DONOR);
    manager_pass(m, 2 * FAILOVER);
    m->session = manager_open(m, AGENT, false);
    manager_pass(m, FAILOVER);
    m->takes[DONOR] = false;
    manager_forget(m);
    manager_ask(m, &make);
    manager_pass(m, FAILOVER / 10);
    assert_false(manager_reply(m, &make, &reply));
    m->takes[DONOR] = true;
    manager_pass(m, FAILOVER);
    assert_true(manager_reply(m, &make, &reply));
}

/* --- snapshots that are not whole --- */

/* The volume has a snapshot, and something of it is missing here. */
static struct stamp lose_one(struct manager *m)
{
    struct asked take = {.serial = 1, .op = {.code = FS_MKDIR, .ino = FS_SNAPSHOTS_INO}};
    take.op.name = bytes_from("s");
    assert_int_equal(manager_do(m, &take, NULL), OK);
    struct stamp lost = store_last_stamp(m->store);
    while (!store_snapshots_lost(m->store, lost))
        manager_pass(m, MS);
    return lost;
}

/* The node is started anew, and others have gone on without it. */
static void come_back(struct manager *m)
{
    manager_restart(m);
    manager_view(m, m->view.number + 1, DONOR, 1u << DONOR);
    manager_pass(m, FAILOVER);
}

/* Is it asked to compare all that is here with a snapshot of the volume that lacks this? */
static bool compares(struct manager *m, struct stamp lacked)
{
    struct message snapshot = {
        .kind = MESSAGE_SNAPSHOT, .snapshot.at = at, .snapshot.left_out = lacked};
    manager_forget(m);
    manager_give(m, DONOR, &snapshot);
    return manager_got(m, DONOR, MESSAGE_DIGEST) != NULL;
}

static bool joins_whole(struct manager *m)
{
    manager_forget(m);
    manager_pass(m, FAILOVER);
    assert_non_null(manager_got(m, DONOR, MESSAGE_JOIN));
    return manager_got(m, DONOR, MESSAGE_JOIN)->position.whole;
}

static void one_that_lacks_as_much_gives_no_copy(void **state)
{
    struct manager *m = *state;
    struct stamp lost = lose_one(m);
    come_back(m);
    assert_false(joins_whole(m));
    assert_false(compares(m, lost));
    assert_false(compares(m, lost)); /* that was on its way */
    assert_true(joins_whole(m));     /* the log will do */
    assert_true(compares(m, lost));  /* it does not */
    come_back(m);
    assert_true(compares(m, STAMP_ZERO));
}

/* A donor of 0.4 has left it out. Only a scrub asks again. */
static void what_cannot_be_given_is_asked_for_once(void **state)
{
    struct manager *m = *state;
    struct stamp lost = lose_one(m);
    while (!store_snapshots_copied(m->store, lost, STAMP_ZERO))
        manager_pass(m, MS);
    come_back(m);
    assert_true(joins_whole(m));
    assert_true(stamp_compare(store_snapshots_lack(m->store), lost) == 0);
    while (!store_snapshots_copied(m->store, lost, lost)) /* others may have more */
        manager_pass(m, MS);
    come_back(m);
    assert_false(joins_whole(m));
}

static void commit_at(struct manager *m, struct write write, struct stamp stamp)
{
    uint64_t lsn;
    assert_int_equal(store_commit(m->store, &(struct write_set){&write, 1}, stamp, true, &lsn), OK);
}

/* As the primary, it has made and deleted an object in commits that the others never had. Their
 * snapshot lies between the two. */
static void a_snapshot_gets_nothing_of_a_history_that_was_given_up(void **state)
{
    struct manager *m = *state;
    const struct object_key key = {OBJECT_XATTR, 77, 1};
    struct store_digest digest = {.walk = {.at = STAMP_MAX, .most = UINT32_MAX}, .to = end_key};
    struct object_version version;
    struct rm_status status;
    come_back(m);
    store_set_policy(m->store, (struct version_policy){.keep_ns = 1000 * FAILOVER});
    const uint64_t time = store_last_stamp(m->store).time;
    const struct stamp copied = {time + 2, DONOR}, snapshot = {time + 3, DONOR};
    commit_at(m, (struct write){.action = WRITE_PUT, .key = key, .value = bytes_from("x")},
              (struct stamp){time + 1, SELF});
    commit_at(m, (struct write){.action = WRITE_DELETE, .key = key},
              (struct stamp){time + 4, SELF});
    assert_int_equal(store_digest(m->store, &digest), OK);
    struct message_leaf same = {.last = end_key, .count = digest.count, .hash = digest.hash};
    manager_give(m, DONOR, &(struct message){.kind = MESSAGE_SNAPSHOT, .snapshot.at = copied});
    manager_give(
        m, DONOR,
        &(struct message){
            .kind = MESSAGE_LEAVES,
            .leaves = {.at = copied, .next = end_key, .end = true, .items = &same, .count = 1}});
    manager_pass(m, FAILOVER);
    rm_status(m->manager, &status);
    assert_true(status.whole && stamp_compare(status.last, copied) == 0);
    commit_at(m,
              (struct write){.action = WRITE_PUT, .key = snapshot_key(1), .value = bytes_from("s")},
              snapshot);
    assert_int_equal(store_get(m->store, key, snapshot, &version), OK);
    assert_false(version.present);
    assert_int_equal(store_history(m->store, &key), 0);
}

int copying_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(answer_to_an_earlier_life, set_up, tear_down),
        cmocka_unit_test_setup_teardown(committed_in_a_past_that_was_given_up, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_that_lacks_as_much_gives_no_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_snapshot_gets_nothing_of_a_history_that_was_given_up,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_cannot_be_given_is_asked_for_once, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
