/* SPDX-License-Identifier: MIT
 *
 * voting_test.c: copies that vote, by hand: node 1 is the replica, the test is all the others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/base/timeline.h"
#include "core/replica/primary_backup/quorum/voting.h"
#include "core/txn/three_phase_commit.h"
#include "manager.h"

#define LIFE(node) (100u + (node))

static struct stamp last_of(const struct manager *m)
{
    return store_last_stamp(m->store);
}

/* The node says that it has everything, and wants to be a replica. */
static void join(struct manager *m, uint32_t node)
{
    struct message ask = {.kind = MESSAGE_JOIN,
                          .position.last = last_of(m),
                          .position.durable = last_of(m),
                          .position.whole = true,
                          .position.incarnation = m->life[node]};
    m->alive[node] = m->takes[node] = true;
    m->has[node] = last_of(m);
    manager_give(m, node, &ask);
    manager_pass(m, FAILOVER / 2);
}

/* Nodes 1, 2 and 3 vote, and node 1 is the primary. */
static int set_up_with(void **state, void (*make_manager)(struct manager *m))
{
    static struct manager m;
    struct rm_status status;
    make_manager(&m);
    for (uint32_t node = 2; node <= 3; node++) {
        m.life[node] = LIFE(node);
        join(&m, node);
    }
    rm_status(m.manager, &status);
    assert_true(status.leads && status.view.count == 3);
    *state = &m;
    return 0;
}

static int set_up(void **state)
{
    return set_up_with(state, manager_new_voting);
}

static int set_up_leasing(void **state)
{
    return set_up_with(state, manager_new_voting_leasing);
}

static void new_with_witness(struct manager *m)
{
    static const struct rm_place places[] = {
        {.node = 1, .votes = 1}, {.node = 2, .votes = 1}, {.node = 3, .votes = 1, .witness = true}};
    manager_new_voting_leasing(m);
    rm_assigned(m->manager, places, 3);
}

static int set_up_witness(void **state)
{
    return set_up_with(state, new_with_witness);
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static const struct fs_op make = {.code = FS_MKNOD,
                                  .ino = FS_ROOT_INO,
                                  .name = {(const uint8_t *)"a", 1},
                                  .mode = S_IFREG | 0644,
                                  .cred.checked = true};
static const struct fs_op look = {.code = FS_GETATTR, .ino = FS_ROOT_INO, .cred.checked = true};

/* A client asks for this. */
static void ask(struct manager *m, const struct fs_op *op)
{
    struct message open = {.kind = MESSAGE_OPEN, .serial = 1000};
    manager_forget(m);
    manager_give(m, AGENT, &open);
    const struct message *opened = manager_got(m, AGENT, MESSAGE_OPENED);
    assert_non_null(opened);
    struct message request = {
        .kind = MESSAGE_REQUEST, .session = opened->session, .serial = 1, .request.op = *op};
    memcpy(request.visit.seal, opened->visit.seal, sizeof request.visit.seal);
    manager_give(m, AGENT, &request);
}

static bool answers(const struct manager *m)
{
    const struct message *reply = manager_got(m, AGENT, MESSAGE_REPLY);
    assert_true(!reply || reply->err == OK);
    return reply != NULL;
}

static struct poll poll_of(const struct manager *m)
{
    const struct object_key key = GROUP_OBJECT;
    struct object_version version;
    struct poll poll;
    assert_int_equal(store_get(m->store, key, STAMP_MAX, &version), OK);
    assert_int_equal(poll_decode(version.value, &poll), OK);
    return poll;
}

/* --- VN1: what is committed --- */

static void one_disk_of_three_is_not_enough(void **state)
{
    struct manager *m = *state;
    m->takes[2] = m->takes[3] = false;
    ask(m, &make);
    manager_pass(m, FAILOVER / 10);
    assert_false(answers(m));
    m->takes[2] = true;
    m->has[2] = last_of(m);
    manager_pass(m, FAILOVER / 10);
    assert_true(answers(m));
}

/* It has the log, and not what it promised: it is another replica, until all agree on it. */
static void new_disk_is_not_the_old_one(void **state)
{
    struct manager *m = *state;
    m->alive[3] = false;
    m->life[2] = LIFE(7);
    manager_pass(m, FAILOVER / 10);
    ask(m, &make);
    m->has[2] = last_of(m);
    manager_pass(m, FAILOVER / 10);
    assert_false(answers(m));
}

static void on_stopped(void *ctx)
{
    *(bool *)ctx = true;
}

/* shutdown.h, SD4 and SD5. The successor sends no first record. */
static void stopping_primary_waits_for_its_successor(void **state)
{
    struct manager *m = *state;
    bool stopped = false;
    manager_forget(m);
    rm_stop(m->manager, on_stopped, &stopped);
    manager_pass(m, FAILOVER * 3 / 4);
    assert_non_null(manager_got(m, 2, MESSAGE_RESIGN));
    assert_false(stopped);
    manager_pass(m, FAILOVER);
    assert_true(stopped);
}

static void note_outcome(void *ctx, enum err err)
{
    *(enum err *)ctx = err;
}

/* The administrator has chosen the witness, which never has everything. */
static void stopping_primary_takes_any_successor(void **state)
{
    struct manager *m = *state;
    enum err outcome = OK;
    bool stopped = false;
    rm_hand_over(m->manager, 3, note_outcome, &outcome);
    manager_forget(m);
    rm_stop(m->manager, on_stopped, &stopped);
    manager_pass(m, FAILOVER / 10);
    const struct message *resign = manager_got(m, 2, MESSAGE_RESIGN);
    assert_non_null(resign);
    assert_int_equal(resign->resign.successor, 2);
    assert_int_equal(outcome, ERR_TIMEOUT);
    manager_pass(m, 2 * FAILOVER);
    assert_true(stopped);
}

/* --- VN2: reads --- */

static void read_waits_for_a_word_of_another(void **state)
{
    struct manager *m = *state;
    m->alive[2] = m->alive[3] = false;
    ask(m, &look);
    assert_true(answers(m)); /* it has a lease */
    manager_pass(m, FAILOVER / 10);
    ask(m, &look);
    manager_pass(m, 10 * MS);
    assert_false(answers(m));
    m->alive[3] = true;
    manager_pass(m, FAILOVER / 10);
    assert_true(answers(m));
}

/* --- VP2: who votes --- */

static void old_voters_agree_on_new_ones(void **state)
{
    struct manager *m = *state;
    struct poll poll;
    m->alive[3] = false;
    m->life[4] = LIFE(4);
    m->takes[2] = false; /* nothing is committed any more */
    join(m, 4);
    poll = poll_of(m);
    assert_non_null(seats_find(&poll.seats, 4));
    assert_int_equal(poll.before.count, 3);
}

/* Its old store may say that it votes, and then it never asks to join. */
static void assigned_replica_is_told_that_it_is_no_member(void **state)
{
    static const struct rm_place places[] = {
        {.node = 1, .votes = 1}, {.node = 2, .votes = 1}, {.node = 4, .votes = 1}};
    struct manager *m = *state;
    rm_assigned(m->manager, places, 3);
    manager_forget(m);
    manager_pass(m, FAILOVER / 2);
    const struct message *heartbeat = manager_got(m, 4, MESSAGE_HEARTBEAT);
    assert_non_null(heartbeat);
    assert_false(view_has(&heartbeat->heartbeat.view, 4));
}

/* --- VE1: promises --- */

/* Node 2 has been elected, and its log is as the one here. */
static void follow_2(struct manager *m, uint64_t number)
{
    struct message beat = {.kind = MESSAGE_HEARTBEAT,
                           .heartbeat.view = {.number = number, .primary = 2}};
    for (uint32_t node = 1; node <= 3; node++)
        view_add(&beat.heartbeat.view, node);
    memset(m->alive, 0, sizeof m->alive);
    manager_give(m, 2, &beat);
}

static void ask_for_vote(struct manager *m, uint32_t node, uint64_t number)
{
    struct message flush = {.kind = MESSAGE_FLUSH,
                            .number = number,
                            .flush.newest_view = number,
                            .flush.last = last_of(m)};
    manager_give(m, node, &flush);
}

static void vote_waits_for_the_disk(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    manager_pass(m, FAILOVER / 8);
    manager_forget(m);
    ask_for_vote(m, 3, 6);
    assert_null(manager_got(m, 3, MESSAGE_FLUSHED));
    manager_pass(m, 10 * MS);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSHED));
    assert_int_equal(manager_got(m, 3, MESSAGE_FLUSHED)->err, OK);
}

/* It has promised the view that it follows, though it did not vote in it. */
static void no_vote_before_the_view_it_follows(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    manager_pass(m, FAILOVER / 8);
    manager_forget(m);
    ask_for_vote(m, 3, 4);
    manager_pass(m, 10 * MS);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSHED));
    assert_int_equal(manager_got(m, 3, MESSAGE_FLUSHED)->err, ERR_MOVED);
}

/* The connection broke, and the primary lives: it may answer reads yet. */
static void no_vote_while_the_primary_has_a_lease(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    rm_lost(m->manager, 2);
    manager_forget(m);
    ask_for_vote(m, 3, 6);
    manager_pass(m, FAILOVER / 20);
    assert_null(manager_got(m, 3, MESSAGE_FLUSHED));
    manager_pass(m, FAILOVER / 20);
    ask_for_vote(m, 3, 6);
    manager_pass(m, 10 * MS);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSHED));
}

/* --- clones: abstain.c --- */

static void new_with_fence(struct manager *m)
{
    manager_new_voting(m);
    manager_restart(m);
    manager_pass(m, 2 * FAILOVER);
}

static int set_up_fence(void **state)
{
    return set_up_with(state, new_with_fence);
}

/* Does it answer a pre-vote request? */
static bool would_vote(struct manager *m)
{
    manager_forget(m);
    manager_give(
        m, 3,
        &(struct message){
            .kind = MESSAGE_FLUSH, .number = 9, .flush.pre_vote = true, .flush.newest_view = 8});
    return manager_got(m, 3, MESSAGE_FLUSHED) != NULL;
}

/* VA1 */
static void fenced_replica_takes_no_part_in_elections(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    manager_pass(m, FAILOVER / 8);
    assert_true(would_vote(m));
    manager_incarnation(m, FENCE_CLONE);
    follow_2(m, 5); /* its log lacks the first record of that view */
    manager_forget(m);
    manager_pass(m, 5 * FAILOVER);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    assert_false(would_vote(m));
}

/* VA1: the clone has not been elected, so it has committed nothing. */
static void confirmed_primary_is_not_fenced(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, 2 * FAILOVER);
    follow_2(m, 5);
    manager_pass(m, FAILOVER / 8);
    assert_true(would_vote(m));
}

/* FC8 of fence.h */
static void outdated_home_stands_in_no_election(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    m->guard.face.standing.outdated = true;
    manager_incarnation(m, FENCE_NONE);
    manager_forget(m);
    manager_pass(m, 5 * FAILOVER);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    m->guard.face.standing.outdated = false;
    manager_incarnation(m, FENCE_NONE);
    manager_pass(m, FAILOVER);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSH));
}

static void pause_for_a_clone(struct manager *m)
{
    sim_pause(m->env);
    sim_advance(m->sim, 3000 * MS);
    sim_resume(m->env);
}

/* VA2 */
static void paused_replica_asks_the_registry_before_it_votes(void **state)
{
    struct manager *m = *state;
    follow_2(m, 5);
    pause_for_a_clone(m);
    assert_false(would_vote(m));
    manager_pass(m, 10 * MS);
    assert_true(would_vote(m));

    m->away = true;
    pause_for_a_clone(m);
    manager_pass(m, 4000 * MS);
    assert_false(would_vote(m));
    manager_pass(m, 2000 * MS);
    assert_true(would_vote(m));
}

/* --- the silence of a primary, and of the others --- */

static void hear_nobody(struct manager *m)
{
    struct rm_status status;
    memset(m->alive, 0, sizeof m->alive);
    manager_pass(m, FAILOVER / 4);
    rm_status(m->manager, &status);
    assert_false(status.leads);
}

/* The next primary falls silent. Does the replica want to take its place by then? */
static bool stands_within(struct manager *m, uint64_t silence)
{
    follow_2(m, 50);
    manager_forget(m);
    manager_pass(m, silence);
    return manager_got(m, 3, MESSAGE_FLUSH) != NULL;
}

/* A cable was pulled: that says nothing of how long silences are. */
static void primary_cut_off_is_as_quick_as_before(void **state)
{
    struct manager *m = *state;
    hear_nobody(m);
    assert_true(stands_within(m, FAILOVER * 3 / 10));
}

static void primary_answered_late_is_more_patient(void **state)
{
    struct manager *m = *state;
    struct message late = {.kind = MESSAGE_HEARD, .position.incarnation = LIFE(2)};
    hear_nobody(m);
    manager_give(m, 2, &late);
    assert_false(stands_within(m, FAILOVER * 3 / 10));
    manager_pass(m, FAILOVER * 2 / 10);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSH));
}

/* --- a log that is not the primary's --- */

static void other_log_does_not_count(void **state)
{
    struct manager *m = *state;
    struct rm_status status;
    struct message beat = {.kind = MESSAGE_HEARTBEAT,
                           .heartbeat.sent_ns = 9,
                           .heartbeat.committed = {UINT64_MAX / 2, 2},
                           .heartbeat.view = {.number = 5, .primary = 2}};
    for (uint32_t node = 1; node <= 3; node++)
        view_add(&beat.heartbeat.view, node);
    memset(m->alive, 0, sizeof m->alive);
    manager_forget(m);
    manager_give(m, 2, &beat); /* the first record of view 5 is not here */
    assert_non_null(manager_got(m, 2, MESSAGE_HEARD));
    assert_int_equal(manager_got(m, 2, MESSAGE_HEARD)->position.durable.time, 0);
    rm_status(m->manager, &status);
    assert_true(stamp_compare(status.committed, beat.heartbeat.committed) < 0);
}

/* --- stamps --- */

/* The clock has gone back, and what was not synced is on another disk, perhaps. */
static void no_stamp_is_given_twice(void **state)
{
    static struct manager m;
    (void)state;
    manager_new_voting(&m);
    manager_pass(&m, 10 * FAILOVER);
    struct stamp last = last_of(&m);
    manager_restart(&m);
    manager_pass(&m, FAILOVER);
    assert_true(last_of(&m).time > last.time + 16 * UINT64_C(1000)); /* a record counts 16 */
    manager_free(&m);
}

/* --- the leases of clients: inherit.c --- */

#define TERM    (FAILOVER * 2 / 5)
#define HORIZON (TERM + TERM / 4)

static uint64_t lease_granted(struct manager *m)
{
    struct message renew = {.kind = MESSAGE_RENEW, .session = m->session, .renew.caches = true};
    manager_give(m, AGENT, &renew);
    assert_non_null(manager_got(m, AGENT, MESSAGE_RENEWED));
    return manager_got(m, AGENT, MESSAGE_RENEWED)->terms.lease.left_ns;
}

/* VI1 */
static void lease_counts_from_an_answered_heartbeat(void **state)
{
    struct manager *m = *state;
    m->alive[2] = false;
    manager_pass(m, FAILOVER);
    assert_true(lease_granted(m) > TERM * 3 / 4); /* one other vote is enough */
    m->alive[3] = false;
    manager_pass(m, FAILOVER / 8);
    assert_in_range(lease_granted(m), 1, TERM - FAILOVER / 8);
}

static void beat(struct manager *m, uint32_t primary, uint64_t number, uint64_t serial)
{
    struct message heartbeat = {.kind = MESSAGE_HEARTBEAT,
                                .number = number,
                                .heartbeat.sent_ns = serial,
                                .heartbeat.view = {.number = number, .primary = primary}};
    for (uint32_t node = 1; node <= 3; node++)
        view_add(&heartbeat.heartbeat.view, node);
    memset(m->alive, 0, sizeof m->alive);
    manager_give(m, primary, &heartbeat);
}

/* The horizon in its vote for node 3 in view 6, which is asked for after `wait`. */
static uint64_t horizon_told(struct manager *m, uint64_t wait)
{
    manager_pass(m, wait);
    manager_forget(m);
    ask_for_vote(m, 3, 6);
    manager_pass(m, 10 * MS);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSHED));
    assert_int_equal(manager_got(m, 3, MESSAGE_FLUSHED)->err, OK);
    return manager_got(m, 3, MESSAGE_FLUSHED)->flush.leases_ns;
}

/* VI2 */
static void vote_tells_of_leases(void **state)
{
    beat(*state, 2, 5, 9);
    assert_in_range(horizon_told(*state, FAILOVER / 8), HORIZON - FAILOVER / 8 - 10 * MS,
                    HORIZON - FAILOVER / 8);
}

static void start_assumes_leases(void **state)
{
    struct manager *m = *state;
    memset(m->alive, 0, sizeof m->alive);
    manager_restart(m);
    assert_true(horizon_told(m, FAILOVER / 8) >= HORIZON - FAILOVER / 8 - 10 * MS);
}

static void resignation_ends_the_horizon(void **state)
{
    struct message resign = {.kind = MESSAGE_RESIGN, .resign.sent_ns = 10, .resign.successor = 3};
    beat(*state, 2, 5, 9);
    manager_give(*state, 2, &resign);
    assert_int_equal(horizon_told(*state, 0), 0);
}

static void overtaken_resignation_does_not(void **state)
{
    struct message resign = {.kind = MESSAGE_RESIGN, .resign.sent_ns = 8, .resign.successor = 3};
    beat(*state, 2, 5, 9);
    manager_give(*state, 2, &resign);
    assert_true(horizon_told(*state, 0) >= HORIZON - 10 * MS);
}

/* Node 3 answers the replica's next request for a vote, or for the word that it would. */
static void vote_for_it(struct manager *m, bool only_would, uint64_t left_ns)
{
    const struct message *asked = NULL;
    manager_forget(m);
    for (int i = 0; i < 1000 && !(asked && asked->flush.pre_vote == only_would); i++) {
        manager_pass(m, 5 * MS);
        asked = manager_got(m, 3, MESSAGE_FLUSH);
    }
    assert_true(asked && asked->flush.pre_vote == only_would);
    struct message vote = {.kind = MESSAGE_FLUSHED,
                           .number = asked->number,
                           .flush.pre_vote = only_would,
                           .flush.incarnation = LIFE(3),
                           .flush.leases_ns = left_ns};
    manager_give(m, 3, &vote);
}

/* VI3: its vote for node 3 knows nothing of a lease that node 2 would rest on this answer. */
static void candidate_that_voted_backs_no_old_primary(void **state)
{
    struct manager *m = *state;
    beat(m, 2, 5, 9);
    horizon_told(m, FAILOVER / 8);
    vote_for_it(m, true, 0);
    manager_pass(m, 20 * MS); /* its own vote is on the disk */
    manager_forget(m);
    beat(m, 2, 5, 10);
    assert_null(manager_got(m, 2, MESSAGE_HEARD));
}

/* VI4: node 3 has heard the old primary for longer. */
static void elected_primary_waits_for_the_leases_of_its_voters(void **state)
{
    struct manager *m = *state;
    struct asked read = {.slot = 0, .serial = 1, .op = look};
    struct asked change = {.slot = 1, .serial = 1, .op = make};
    struct message reply;
    beat(m, 2, 5, 9);
    manager_pass(m, FAILOVER);
    vote_for_it(m, true, 0);
    vote_for_it(m, false, HORIZON);
    m->alive[3] = true;
    manager_pass(m, HORIZON / 4);
    assert_int_equal(manager_do(m, &read, NULL), OK);
    manager_ask(m, &change);
    manager_pass(m, HORIZON / 2);
    assert_false(manager_reply(m, &change, &reply));
    manager_pass(m, HORIZON / 2);
    assert_true(manager_reply(m, &change, &reply));
}

/* VI5 */
static void old_voters_stay_while_leases_last(void **state)
{
    struct manager *m = *state;
    struct message ask = {.kind = MESSAGE_JOIN,
                          .position.last = last_of(m),
                          .position.durable = last_of(m),
                          .position.whole = true,
                          .position.incarnation = LIFE(4)};
    uint64_t left = lease_granted(m);
    m->alive[4] = m->takes[4] = true;
    m->life[4] = LIFE(4);
    m->has[4] = last_of(m);
    manager_give(m, 4, &ask);
    manager_pass(m, left);
    assert_int_equal(poll_of(m).before.count, 3);
    manager_pass(m, HORIZON);
    assert_int_equal(poll_of(m).before.count, 0);
    assert_int_equal(poll_of(m).seats.count, 4);
}

/* clients/prepared.c, Q7: a later primary may have prepared the transaction. */
static void unconfirmed_primary_informs_nobody(void **state)
{
    struct manager *m = *state;
    static const uint8_t other_volume[16] = {9};
    struct message inquire = {
        .kind = MESSAGE_INQUIRE, .inquiry.txn = 77, .inquiry.sender = {other_volume, 16}};
    m->alive[2] = m->alive[3] = false;
    manager_pass(m, FAILOVER / 10);
    manager_give(m, 5, &inquire);
    manager_pass(m, 10 * MS);
    assert_null(manager_got(m, 5, MESSAGE_INFORM));
    m->alive[3] = true;
    manager_pass(m, FAILOVER / 10);
    assert_non_null(manager_got(m, 5, MESSAGE_INFORM));
    assert_int_equal(manager_got(m, 5, MESSAGE_INFORM)->inquiry.state, PARTICIPANT_GONE);
}

/* The session was opened in a view that this primary has not heard of. */
static void deposed_primary_ends_no_session(void **state)
{
    struct manager *m = *state;
    struct message renew = {.kind = MESSAGE_RENEW, .session = 4242, .number = 99};
    manager_forget(m);
    manager_give(m, OTHER, &renew);
    assert_null(manager_got(m, OTHER, MESSAGE_RENEWED));
    assert_non_null(manager_got(m, OTHER, MESSAGE_MOVED));
}

/* A client that answers from its cache sends no requests; its leases need heartbeats. */
static void renewals_keep_the_primary_awake(void **state)
{
    struct manager *m = *state;
    for (uint64_t passed = 0; passed < 22 * FAILOVER; passed += TERM / 2) {
        manager_forget(m);
        assert_true(lease_granted(m) > TERM * 3 / 4);
        manager_pass(m, TERM / 2);
    }
}

/* --- the witness --- */

/* Makes files one after another. Returns the longest wait; *told: how often the witness was. */
static uint64_t make_files(struct manager *m, uint32_t from, uint32_t to, uint32_t *told)
{
    uint64_t longest = 0;
    *told = 0;
    for (uint32_t i = from; i < to; i++) {
        const uint8_t name[] = {(uint8_t)('a' + i / 26), (uint8_t)('a' + i % 26)};
        struct asked change = {.serial = i + 1, .op = make};
        uint64_t began = sim_now(m->sim);
        change.op.name = (struct bytes){name, sizeof name};
        assert_int_equal(manager_do(m, &change, NULL), OK);
        if (sim_now(m->sim) - began > longest)
            longest = sim_now(m->sim) - began;
        *told += manager_got(m, 3, MESSAGE_WITNESS) != NULL;
    }
    return longest;
}

static void witness_is_spared_until_the_backup_is_silent(void **state)
{
    struct manager *m = *state;
    const uint64_t tick = FAILOVER / 80;
    uint32_t told;
    make_files(m, 0, 40, &told);
    assert_in_range(told, 1, 10);
    m->alive[2] = false;
    assert_in_range(make_files(m, 40, 42, &told), FAILOVER / 10, FAILOVER / 4);
    assert_in_range(make_files(m, 42, 60, &told), 0, tick - 1);
    assert_int_equal(told, 18);
}

/* VW5: a change is not answered from one disk while the backup answers and its disk may work. */
static void witness_does_not_overtake_a_backup_that_answers(void **state)
{
    struct manager *m = *state;
    manager_pass(m, FAILOVER);
    struct stamp both_have = last_of(m);
    m->takes[2] = false;
    manager_forget(m);
    const struct asked change = {.serial = 1, .op = make};
    struct message reply;
    manager_ask(m, &change);
    manager_pass(m, 3 * FAILOVER);
    assert_true(stamp_less(both_have, last_of(m)));
    assert_null(manager_got(m, 3, MESSAGE_WITNESS));
    assert_false(manager_reply(m, &change, &reply));
    manager_pass(m, 2 * FAILOVER);
    assert_non_null(manager_got(m, 3, MESSAGE_WITNESS));
}

/* VW5: node 2 has handed over, and its first answer in the new view is still on its way. */
static void witness_waits_for_the_former_primary(void **state)
{
    struct manager *m = *state;
    struct rm_status status;
    beat(m, 2, 5, 9);
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN, .resign.sent_ns = 10});
    vote_for_it(m, true, 0);
    vote_for_it(m, false, 0);
    m->alive[3] = true;
    manager_pass(m, FAILOVER / 40);
    rm_status(m->manager, &status);
    assert_int_equal(status.view.primary, SELF);
    assert_null(manager_got(m, 3, MESSAGE_WITNESS));
    manager_pass(m, FAILOVER / 10);
    assert_non_null(manager_got(m, 3, MESSAGE_WITNESS));
}

/* Its clone had answered, and the volume is idle. */
static void witness_that_has_lost_its_note_is_told_again(void **state)
{
    struct manager *m = *state;
    manager_pass(m, FAILOVER);
    assert_true(stamp_equal(m->has[3], last_of(m)));
    m->has[3] = STAMP_ZERO;
    manager_pass(m, FAILOVER);
    assert_true(stamp_equal(m->has[3], last_of(m)));
}

/* --- VW6: node 1 is the witness, and node 2 the primary --- */

#define SEEN_AT 5000u /* the offset of what it was told in view 10 */

struct telling {
    uint64_t view, lapse, committed;
    uint64_t fork;  /* from the timeline of view 10; 0: that is the newest */
    uint32_t write; /* W, of three votes; 0: two */
};

/* True: it has noted the tip. */
static bool tell_witness(struct manager *m, struct telling t)
{
    const struct votes *v = primary_of(m->manager)->votes;
    const struct view view = {
        .number = t.view, .lapse = t.lapse, .primary = 2, .count = 3, .members = {1, 2, 3}};
    const struct poll poll = {
        .view = t.view,
        .primary = 2,
        .seats = {.count = 3,
                  .of = {{1, 1, true, v->life}, {2, 1, false, LIFE(2)}, {3, 1, false, LIFE(3)}},
                  .write = t.write ? t.write : 2,
                  .read = 2}};
    struct ancestry ancestry = {.count = 0};
    uint8_t body[POLL_BYTES], encoded[ANCESTRY_BYTES];
    ancestry_fork(&ancestry, 0, 10);
    if (t.fork)
        ancestry_fork(&ancestry, t.fork, t.view);
    manager_give(
        m, 2,
        &(struct message){.kind = MESSAGE_HEARTBEAT, .number = t.view, .heartbeat.view = view});
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_WITNESS,
                                   .body = poll_encode(&poll, body),
                                   .witness = {{t.fork ? 2 * SEEN_AT : SEEN_AT, 2},
                                               {t.committed, 2},
                                               ancestry_encode(&ancestry, encoded)}});
    manager_pass(m, FAILOVER / 100);
    return v->witness && v->seen.view == t.view;
}

static int set_up_as_witness(void **state)
{
    static struct manager m;
    manager_new_voting(&m);
    become_follower(primary_of(m.manager), false);
    set_whole(primary_of(m.manager), false);
    *state = &m;
    return 0;
}

static void witness_keeps_the_proof_of_a_loss(void **state)
{
    struct manager *m = *state;
    assert_true(tell_witness(m, (struct telling){.view = 10}));
    manager_restart(m);
    m->guard.disk_refuses = true;
    assert_false(tell_witness(m, (struct telling){.view = 11, .fork = SEEN_AT - 1}));
    m->guard.disk_refuses = false;
    assert_true(tell_witness(m, (struct telling){.view = 11, .fork = SEEN_AT - 1}));
    assert_int_equal(m->guard.losses, 2);
}

/* VA1. The first primary names a record with a late timestamp, which the next one lacks. */
static void fenced_voter_owes_no_record_of_an_earlier_view(void **state)
{
    struct manager *m = *state;
    struct message late = {.kind = MESSAGE_HEARTBEAT, .heartbeat.last = {10 * SEEN_AT, 2}};
    assert_true(tell_witness(m, (struct telling){.view = 10}));
    manager_incarnation(m, FENCE_CLONE);
    late.heartbeat.view = primary_of(m->manager)->group.view;
    manager_give(m, 2, &late);
    assert_true(primary_of(m->manager)->durability.fenced);
    assert_true(tell_witness(m, (struct telling){.view = 11, .fork = SEEN_AT}));
    beat(m, 2, 11, 1);
    assert_false(primary_of(m->manager)->durability.fenced);
}

static void failover_proves_no_loss(void **state)
{
    struct manager *m = *state;
    assert_true(tell_witness(m, (struct telling){.view = 10}));
    assert_true(tell_witness(m, (struct telling){.view = 11, .fork = SEEN_AT}));
    assert_int_equal(m->guard.losses, 0);
}

static void uncommitted_tip_proves_no_loss(void **state)
{
    struct manager *m = *state;
    assert_true(tell_witness(m, (struct telling){.view = 10, .committed = 100, .write = 3}));
    assert_true(tell_witness(m, (struct telling){.view = 11, .fork = 100, .write = 3}));
    assert_int_equal(m->guard.losses, 0);
    assert_true(tell_witness(m, (struct telling){.view = 12, .fork = 99, .write = 3}));
    assert_int_equal(m->guard.losses, 1);
}

static void rescue_has_accepted_the_loss(void **state)
{
    struct manager *m = *state;
    assert_true(tell_witness(m, (struct telling){.view = 10}));
    assert_true(tell_witness(m, (struct telling){.view = 11, .lapse = 11, .fork = 1}));
    assert_int_equal(m->guard.losses, 0);
}

int voting_run(void)
{
#define AS_WITNESS(name) cmocka_unit_test_setup_teardown(name, set_up_as_witness, tear_down)
#define LEASING(name)    cmocka_unit_test_setup_teardown(name, set_up_leasing, tear_down)
#define WITNESS(name)    cmocka_unit_test_setup_teardown(name, set_up_witness, tear_down)
#define FENCE(name)      cmocka_unit_test_setup_teardown(name, set_up_fence, tear_down)
#define TEST(name)       cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(one_disk_of_three_is_not_enough),
        TEST(new_disk_is_not_the_old_one),
        TEST(stopping_primary_waits_for_its_successor),
        WITNESS(stopping_primary_takes_any_successor),
        TEST(read_waits_for_a_word_of_another),
        TEST(old_voters_agree_on_new_ones),
        TEST(assigned_replica_is_told_that_it_is_no_member),
        TEST(vote_waits_for_the_disk),
        TEST(no_vote_before_the_view_it_follows),
        TEST(primary_cut_off_is_as_quick_as_before),
        TEST(primary_answered_late_is_more_patient),
        TEST(other_log_does_not_count),
        FENCE(fenced_replica_takes_no_part_in_elections),
        FENCE(confirmed_primary_is_not_fenced),
        FENCE(outdated_home_stands_in_no_election),
        FENCE(paused_replica_asks_the_registry_before_it_votes),
        TEST(no_vote_while_the_primary_has_a_lease),
        cmocka_unit_test(no_stamp_is_given_twice),
        LEASING(lease_counts_from_an_answered_heartbeat),
        LEASING(vote_tells_of_leases),
        LEASING(start_assumes_leases),
        LEASING(resignation_ends_the_horizon),
        LEASING(overtaken_resignation_does_not),
        LEASING(candidate_that_voted_backs_no_old_primary),
        LEASING(elected_primary_waits_for_the_leases_of_its_voters),
        LEASING(old_voters_stay_while_leases_last),
        LEASING(unconfirmed_primary_informs_nobody),
        LEASING(deposed_primary_ends_no_session),
        LEASING(renewals_keep_the_primary_awake),
        WITNESS(witness_is_spared_until_the_backup_is_silent),
        WITNESS(witness_does_not_overtake_a_backup_that_answers),
        WITNESS(witness_waits_for_the_former_primary),
        WITNESS(witness_that_has_lost_its_note_is_told_again),
        AS_WITNESS(witness_keeps_the_proof_of_a_loss),
        AS_WITNESS(failover_proves_no_loss),
        AS_WITNESS(fenced_voter_owes_no_record_of_an_earlier_view),
        AS_WITNESS(uncommitted_tip_proves_no_loss),
        AS_WITNESS(rescue_has_accepted_the_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
