/* SPDX-License-Identifier: MIT
 *
 * slow_link_test.c: a replica manager judges peers by their progress: S2 and S5 of
 * primary_backup/stream.c, PE1 of peer.h, J8 of clients/write_back.c. The test says what the
 * network reports.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "manager.h"

#define HEARTBEAT (FAILOVER / 10)
#define SUSPECT   (FAILOVER / 2)
#define BACKUP    2u
#define FAR       (UINT64_C(1) << 30) /* bytes that never all arrive */

static struct net_flow flows[OTHER + 1];
static struct net_ops ops;

static struct net_flow flow(struct net *net, uint32_t peer)
{
    (void)net;
    return flows[peer];
}

static int set_up_with(void **state, void (*make_manager)(struct manager *m))
{
    static struct manager m;
    memset(flows, 0, sizeof flows);
    make_manager(&m);
    ops = *m.net.ops;
    ops.flow = flow;
    m.net.ops = &ops;
    *state = &m;
    return 0;
}

/* A grace period would keep a client's session whether or not its data moves. */
static void without_grace(struct manager *m)
{
    manager_new_with(m, &(struct contract){.grace = {.is_set = true}});
}

static int set_up(void **state)
{
    return set_up_with(state, without_grace);
}

static int set_up_voting(void **state)
{
    return set_up_with(state, manager_new_voting);
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

/* Time passes, and `counter` grows by `step` in each half of a heartbeat. */
static void trickle(struct manager *m, uint64_t *counter, uint64_t step, uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns; passed += HEARTBEAT / 2) {
        *counter += step;
        manager_pass(m, HEARTBEAT / 2);
    }
}

static struct asked make(enum fs_code code, uint32_t slot, const char *name)
{
    return (struct asked){.slot = slot,
                          .serial = 1,
                          .op = {.code = code,
                                 .ino = FS_ROOT_INO,
                                 .mode = code == FS_MKNOD ? S_IFREG | 0644 : 0755,
                                 .name = {(const uint8_t *)name, strlen(name)}}};
}

/* --- the primary and a backup --- */

/* A member that answers heartbeats. */
static void add_backup(struct manager *m)
{
    m->alive[BACKUP] = true;
    m->has[BACKUP] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF | 1u << BACKUP);
    manager_pass(m, 2 * HEARTBEAT);
    manager_forget(m);
}

static void send_a_record(struct manager *m)
{
    struct asked asked = make(FS_MKDIR, 0, "a");
    flows[BACKUP].sent = FAR;
    manager_ask(m, &asked);
}

static uint32_t records_sent(const struct manager *m)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->sent_count; i++)
        count += m->sent[i].to == BACKUP && m->sent[i].message.kind == MESSAGE_RECORD;
    return count;
}

static void backup_stays_while_a_record_comes_closer(void **state)
{
    struct manager *m = *state;
    add_backup(m);
    send_a_record(m);
    trickle(m, &flows[BACKUP].arrived, 4096, 10 * FAILOVER);
    assert_true(view_has(&m->view, BACKUP));
    assert_int_equal(records_sent(m), 1);
    manager_pass(m, SUSPECT + HEARTBEAT); /* the progress ends */
    assert_false(view_has(&m->view, BACKUP));
}

static void busy_link_does_not_excuse_a_dead_disk(void **state)
{
    struct manager *m = *state;
    add_backup(m);
    m->durable[BACKUP] = m->has[BACKUP];
    m->takes[BACKUP] = m->stuck[BACKUP] = true;
    send_a_record(m);
    trickle(m, &flows[BACKUP].arrived, 4096, SUSPECT + HEARTBEAT);
    assert_false(view_has(&m->view, BACKUP));
}

/* A primary whose only backup is silent removes it, or steps down. */
static bool counts_on_backup(const struct manager *m)
{
    return primary_role(m->manager) == ROLE_PRIMARY && view_has(&m->view, BACKUP);
}

static void delayed_heartbeats_are_excused_for_a_while(void **state)
{
    struct manager *m = *state;
    add_backup(m);
    m->alive[BACKUP] = false;
    trickle(m, &flows[BACKUP].received, 4096, 2 * FAILOVER);
    assert_true(counts_on_backup(m));
    trickle(m, &flows[BACKUP].received, 4096, FAILOVER);
    assert_false(counts_on_backup(m));
}

static void fast_link_excuses_no_silence(void **state)
{
    struct manager *m = *state;
    add_backup(m);
    m->alive[BACKUP] = false;
    trickle(m, &flows[BACKUP].received, 10u << 20, SUSPECT + HEARTBEAT);
    assert_false(counts_on_backup(m));
}

/* Records that are sent of twelve writes of 256 KiB, which the backup does not acknowledge. */
static uint32_t window_at(struct manager *m, uint64_t bytes_per_s)
{
    static uint8_t data[256u << 10];
    struct asked asked = make(FS_MKNOD, 0, "file");
    struct message reply;
    memset(data, 1, sizeof data);
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    uint64_t ino = reply.reply.result.attr.ino;
    add_backup(m);
    flows[BACKUP] = (struct net_flow){.sent = FAR, .bytes_per_s = bytes_per_s};
    for (uint32_t i = 0; i < 12; i++) {
        asked = (struct asked){.slot = 1 + i, .serial = 1};
        asked.op = (struct fs_op){.code = FS_WRITE,
                                  .ino = ino,
                                  .offset = i * sizeof data,
                                  .length = sizeof data,
                                  .value = {data, sizeof data}};
        manager_ask(m, &asked);
    }
    manager_pass(m, HEARTBEAT);
    return records_sent(m);
}

static void window_is_small_on_a_slow_link(void **state)
{
    assert_in_range(window_at(*state, 625000), 1, 2);
}

static void window_is_large_on_a_fast_link(void **state)
{
    assert_int_equal(window_at(*state, 125000000), 12);
}

/* Node 2 was the primary, and node 3 has records that the candidate lacks. */
static void candidate_waits_for_records_in_transit(void **state)
{
    struct manager *m = *state;
    flows[3].received = 1;
    manager_view(m, m->view.number + 1, 2, 1u << SELF | 1u << 2 | 1u << 3);
    m->proposed.number = 0;
    for (int i = 0; i < 200 && primary_role(m->manager) != ROLE_CANDIDATE; i++)
        manager_pass(m, 10 * MS);
    trickle(m, &flows[3].received, 4096, FAILOVER / 2 + 2 * HEARTBEAT);
    assert_int_equal(m->proposed.number, 0);
    manager_pass(m, SUSPECT); /* the progress ends */
    assert_int_equal(m->proposed.primary, SELF);
    assert_int_not_equal(m->proposed.number, 0);
}

static void elected_primary_stays_while_its_link_is_loaded(void **state)
{
    struct manager *m = *state;
    flows[SELF].arrived = 1;
    for (uint32_t node = 2; node <= 3; node++) {
        struct stamp last = store_last_stamp(m->store);
        struct message join = {.kind = MESSAGE_JOIN,
                               .position.last = last,
                               .position.durable = last,
                               .position.whole = true,
                               .position.incarnation = node};
        m->alive[node] = m->takes[node] = true;
        m->life[node] = node;
        m->has[node] = last;
        manager_give(m, node, &join);
        manager_pass(m, FAILOVER / 2);
    }
    m->alive[2] = m->alive[3] = false;
    trickle(m, &flows[SELF].arrived, 4096, FAILOVER);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    manager_pass(m, FAILOVER / 2); /* the progress ends */
    assert_int_not_equal(primary_role(m->manager), ROLE_PRIMARY);
}

static uint64_t newest_vote(const struct manager *m)
{
    const struct message *question = manager_got(m, BACKUP, MESSAGE_KEYS);
    assert_non_null(question);
    return question->serial;
}

/* V5 of repair/doubt.c: an answer counts only for the vote that is under way. */
static void vote_on_an_object_waits_for_an_answer_in_transit(void **state)
{
    struct manager *m = *state;
    struct message_name root = {.key = {OBJECT_INODE, FS_ROOT_INO, 0}};
    add_backup(m);
    m->takes[BACKUP] = true; /* the record of the absent client's holdings */
    manager_give(
        m, BACKUP,
        &(struct message){.kind = MESSAGE_KEYS, .range.names = &root, .range.name_count = 1});
    manager_pass(m, 2 * HEARTBEAT);
    uint64_t first = newest_vote(m);
    trickle(m, &flows[BACKUP].received, 4096, 3 * FAILOVER);
    assert_int_equal(newest_vote(m), first);
    manager_pass(m, 2 * FAILOVER); /* the progress ends */
    assert_int_not_equal(newest_vote(m), first);
}

/* --- the primary and a client that writes back --- */

/* AGENT has an exclusive lease on the root, and OTHER waits for it. */
static struct asked recall(struct manager *m)
{
    struct asked first = make(FS_MKDIR, 1, "a");
    struct asked look = {
        .serial = 1, .other = true, .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
    struct message reply;
    first.caches = true;
    first.behind = (struct message_behind){.able = true, .first = 1};
    m->other = manager_open(m, OTHER, false);
    m->session = manager_open(m, AGENT, true);
    assert_int_equal(manager_do(m, &first, &reply), OK);
    assert_true(reply.reply.lease.exclusive);
    manager_forget(m);
    manager_ask(m, &look);
    return look;
}

/* AGENT renews its session, and says that it owes `owed` changes; `step` bytes come each time. */
static void renew_for(struct manager *m, uint64_t owed, uint64_t step, uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns; passed += HEARTBEAT) {
        struct message renew = {.kind = MESSAGE_RENEW,
                                .session = m->session,
                                .renew.caches = true,
                                .renew.behind = {.able = true, .first = 1, .sequence = owed}};
        manager_give(m, AGENT, &renew);
        trickle(m, &flows[AGENT].received, step, HEARTBEAT);
    }
}

static enum err session_state(const struct manager *m)
{
    return manager_got(m, AGENT, MESSAGE_RENEWED)->err;
}

static void session_lasts_while_its_data_comes(void **state)
{
    struct manager *m = *state;
    struct asked look = recall(m);
    struct message reply;
    renew_for(m, 1, 4096, 10 * FAILOVER);
    assert_int_equal(session_state(m), OK);
    assert_false(manager_reply(m, &look, &reply));
    renew_for(m, 1, 0, 2 * FAILOVER + 2 * HEARTBEAT); /* the progress ends */
    assert_int_equal(session_state(m), ERR_SESSION);
    assert_true(manager_reply(m, &look, &reply));
}

static void other_traffic_does_not_keep_a_lease(void **state)
{
    struct manager *m = *state;
    recall(m);
    renew_for(m, 0, 4096, 2 * FAILOVER + 2 * HEARTBEAT);
    assert_int_equal(session_state(m), ERR_SESSION);
}

/* It owes nothing, but its answer to the recall is queued behind a write. */
static void client_is_heard_while_a_write_arrives(void **state)
{
    struct manager *m = *state;
    recall(m);
    trickle(m, &flows[AGENT].received, 4096, FAILOVER);
    renew_for(m, 0, 0, HEARTBEAT);
    assert_int_equal(session_state(m), OK);
}

/* Its own link is idle: the change waits for the link to a backup. */
static void session_lasts_while_the_replicas_are_slow(void **state)
{
    struct manager *m = *state;
    struct asked owed = make(FS_MKDIR, 2, "b");
    add_backup(m);
    m->takes[BACKUP] = true;
    recall(m);
    m->takes[BACKUP] = false;
    flows[BACKUP].sent = FAR;
    owed.caches = true;
    owed.behind = (struct message_behind){.able = true, .first = 1, .sequence = 1};
    manager_ask(m, &owed);
    for (int i = 0; i < 50; i++) {
        flows[BACKUP].arrived += 4096;
        renew_for(m, 1, 0, HEARTBEAT);
    }
    assert_true(view_has(&m->view, BACKUP));
    assert_int_equal(session_state(m), OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(backup_stays_while_a_record_comes_closer),
        TEST(busy_link_does_not_excuse_a_dead_disk),
        TEST(delayed_heartbeats_are_excused_for_a_while),
        TEST(fast_link_excuses_no_silence),
        TEST(vote_on_an_object_waits_for_an_answer_in_transit),
        TEST(window_is_small_on_a_slow_link),
        TEST(window_is_large_on_a_fast_link),
        TEST(candidate_waits_for_records_in_transit),
        cmocka_unit_test_setup_teardown(elected_primary_stays_while_its_link_is_loaded,
                                        set_up_voting, tear_down),
        TEST(session_lasts_while_its_data_comes),
        TEST(other_traffic_does_not_keep_a_lease),
        TEST(client_is_heard_while_a_write_arrives),
        TEST(session_lasts_while_the_replicas_are_slow),
    };
    return cmocka_run_group_tests_name("slow links", tests, NULL, NULL);
}
