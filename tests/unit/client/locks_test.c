/* SPDX-License-Identifier: MIT
 *
 * What an agent does about locks when primaries change and sessions end, in schedules by hand; the
 * scenario primary-locks has those by chance.
 */
#include "../mutants.h"
#include "managers.h"

static struct fs_op lock_op(uint64_t ino, enum lock_type type, uint64_t first, uint64_t last)
{
    return (struct fs_op){
        .code = FS_LOCK,
        .ino = ino,
        .lock = {.ino = ino, .owner = 5, .first = first, .last = last, .type = type}};
}

static enum err locks(struct managers *all, uint64_t ino, enum lock_type type)
{
    struct ask one = {0};
    struct fs_op op = lock_op(ino, type, 0, 9);
    ask_op(all, &one, &op);
    if (!one.done)
        ask_wait(all, &one);
    enum err err = one.request.err;
    ask_end(&one);
    return err;
}

static struct managers *begun(uint64_t seed)
{
    struct managers *all = managers_new(seed, 3);
    managers_view(all, 1, 1);
    managers_agent(all, (struct remote_options){0});
    assert_int_equal(begin(all, SECOND), OK);
    return all;
}

static void nothing_to_give_back_costs_nothing(void **state)
{
    (void)state;
    struct managers *all = begun(1);
    struct ask one = {0};
    struct fs_op op = lock_op(3, LOCK_NONE, 0, LOCK_END);
    ask_op(all, &one, &op);
    assert_false(one.out); /* at once */
    assert_int_equal(one.request.err, OK);
    assert_int_equal(managers_heard(all, MESSAGE_REQUEST), 0);
    ask_end(&one);
    managers_free(all);
}

/* Where programs say so when they want to see what others did. */
static void nothing_to_give_back_synchronises(void **state)
{
    (void)state;
    struct managers *all = managers_new(1, 3);
    managers_view(all, 1, 1);
    managers_agent(all, (struct remote_options){.sync = SYNC_WEAK});
    assert_int_equal(begin(all, SECOND), OK);
    assert_int_equal(locks(all, 3, LOCK_NONE), OK);
    assert_int_equal(managers_heard(all, MESSAGE_REQUEST), 1);
    managers_free(all);
}

/* W5 */
static void a_lost_session_takes_its_locks(void **state)
{
    (void)state;
    struct managers *all = begun(2);
    struct executor *executor = remote_executor(all->remote);
    struct lock lock = {.ino = 3, .owner = 5};
    struct ask there = {0}, elsewhere = {0};
    assert_int_equal(locks(all, 3, LOCK_EXCLUSIVE), OK);
    assert_false(executor->ops->lock_lost(executor, NULL));
    all->nodes[1].serves = false;
    remote_lost(all->remote, 1);
    sim_advance(all->sim, 10 * MS);
    ask(all, &there, FS_SETATTR, 3); /* neither is sent */
    ask(all, &elsewhere, FS_SETATTR, 4);
    all->ended = 100 + all->sessions;
    all->nodes[1].serves = true;
    ask_wait(all, &there);
    ask_wait(all, &elsewhere);
    assert_int_equal(there.request.err, ERR_LOCK_LOST);
    assert_int_equal(elsewhere.request.err, OK);
    assert_int_equal(all->effects[3], 0);
    assert_true(executor->ops->lock_lost(executor, &lock));
    assert_int_equal(locks(all, 3, LOCK_SHARED), ERR_LOCK_LOST);
    assert_int_equal(locks(all, 3, LOCK_NONE), ERR_LOCK_LOST);
    assert_false(executor->ops->lock_lost(executor, &lock));
    assert_int_equal(locks(all, 3, LOCK_SHARED), OK);
    ask_end(&there);
    ask_end(&elsewhere);
    managers_free(all);
}

static void claim(struct managers *all, uint32_t from, uint64_t number)
{
    struct message message = {.kind = MESSAGE_CLAIM, .session = 101, .number = number, .serial = 1};
    remote_deliver(all->remote, from, &message);
    sim_advance(all->sim, 10 * MS);
}

/* W3: what is being given back, or made weaker, is not claimed. */
static void claims_are_what_is_sure(void **state)
{
    (void)state;
    struct managers *all = begun(3);
    struct ask back = {0}, weaker = {0};
    assert_int_equal(locks(all, 3, LOCK_EXCLUSIVE), OK);
    assert_int_equal(locks(all, 4, LOCK_EXCLUSIVE), OK);
    assert_int_equal(locks(all, 5, LOCK_EXCLUSIVE), OK);
    claim(all, 2, 2);
    assert_int_equal(all->claimed_count, 3);
    all->nodes[1].swallows = true;
    struct fs_op op = lock_op(3, LOCK_NONE, 0, 4);
    ask_op(all, &back, &op);
    op = lock_op(4, LOCK_SHARED, 0, 99);
    ask_op(all, &weaker, &op);
    sim_advance(all->sim, 10 * MS);
    claim(all, 2, 3);
    assert_int_equal(all->claimed_count, 3);
    for (uint32_t i = 0; i < 3; i++) {
        const struct lock *lock = &all->claimed[i];
        assert_int_equal(lock->first, lock->ino == 3 ? 5 : 0);
        assert_int_equal(lock->type, lock->ino == 4 ? LOCK_SHARED : LOCK_EXCLUSIVE);
    }
    all->nodes[1].mute = true;
    managers_view(all, 3, 2);
    ask_wait(all, &back);
    ask_wait(all, &weaker);
    assert_int_equal(weaker.request.err, OK);
    ask_end(&back);
    ask_end(&weaker);
    managers_free(all);
}

/* W3: it was given by one that is the primary no more. */
static void a_late_answer_counts_no_more(void **state)
{
    (void)state;
    struct managers *all = begun(4);
    struct ask one = {0};
    all->nodes[1].swallows = true;
    struct fs_op op = lock_op(3, LOCK_EXCLUSIVE, 0, 4);
    ask_op(all, &one, &op);
    sim_advance(all->sim, 10 * MS);
    claim(all, 2, 2);
    assert_int_equal(all->claimed_count, 0);
    struct message late = {
        .kind = MESSAGE_REPLY, .session = 101, .slot = 0, .serial = 1, .number = 1};
    remote_deliver(all->remote, 1, &late);
    assert_int_equal(one.done, 0);
    late.number = 2;
    remote_deliver(all->remote, 2, &late);
    assert_int_equal(one.done, 1);
    ask_end(&one);
    managers_free(all);
}

/* W4: the primary may have taken the session for dead since. */
static void an_old_answer_is_asked_for_again(void **state)
{
    (void)state;
    struct managers *all = begun(5);
    struct ask one = {0};
    all->nodes[1].swallows = true;
    struct fs_op op = lock_op(3, LOCK_EXCLUSIVE, 0, 4);
    ask_op(all, &one, &op);
    sim_advance(all->sim, 3 * SECOND); /* more than `failover` */
    struct message old = {
        .kind = MESSAGE_REPLY, .session = 101, .slot = 0, .serial = 1, .number = 1};
    remote_deliver(all->remote, 1, &old);
    assert_int_equal(one.done, 0);
    all->nodes[1].swallows = false;
    ask_wait(all, &one);
    assert_int_equal(one.request.err, OK);
    ask_end(&one);
    managers_free(all);
}

/* --- delegations --- */

#define LEASE (800 * MS)

static struct fs_op trusted_lock(enum lock_type type)
{
    struct fs_op op = lock_op(3, type, 0, 9);
    op.cred.checked = true;
    return op;
}

/* The primary delegates file 3 with the fourth lock, and answers nothing afterwards. */
static struct managers *delegated(void)
{
    struct managers *all = managers_new(1, 3);
    struct fs_op op = trusted_lock(LOCK_SHARED);
    managers_view(all, 1, 1);
    managers_agent(all, (struct remote_options){.caches = true, .delegations = true});
    assert_int_equal(begin(all, SECOND), OK);
    all->nodes[1].swallows = true;
    for (uint64_t number = 1; number <= 4; number++) {
        struct ask one = {0};
        struct message reply = {.kind = MESSAGE_REPLY,
                                .number = 1,
                                .session = 101,
                                .serial = number,
                                .reply.result.delegation = number == 4 ? number : 0,
                                .reply.lease = {.left_ns = LEASE, .epoch = 1}};
        ask_op(all, &one, &op);
        sim_advance(all->sim, MS);
        remote_deliver(all->remote, 1, &reply);
        assert_int_equal(one.done, 1);
        ask_end(&one);
    }
    return all;
}

/* After false, the agent has given up. */
static bool grants(struct managers *all, enum lock_type type)
{
    struct ask one = {0};
    struct fs_op op = trusted_lock(type);
    ask_op(all, &one, &op);
    bool here = !one.out;
    if (here)
        assert_int_equal(one.request.err, OK);
    else
        remote_give_up(all->remote);
    ask_end(&one);
    return here;
}

/* DC1 */
static void delegation_needs_the_lease(void **state)
{
    (void)state;
    struct managers *all = delegated();
    sim_advance(all->sim, LEASE / 2);
    assert_true(grants(all, LOCK_EXCLUSIVE));
    sim_advance(all->sim, LEASE / 2);
    assert_false(grants(all, LOCK_NONE));
    managers_free(all);
}

/* DC5 */
static void a_claim_ends_delegations(void **state)
{
    (void)state;
    struct managers *all = delegated();
    assert_true(grants(all, LOCK_EXCLUSIVE));
    claim(all, 2, 2);
    assert_int_equal(all->claimed_count, 1);
    assert_int_equal(all->claimed[0].type, LOCK_EXCLUSIVE);
    assert_false(grants(all, LOCK_NONE));
    managers_free(all);
}

/* DC6 */
static void an_unused_delegation_is_returned(void **state)
{
    (void)state;
    struct managers *all = delegated();
    assert_true(grants(all, LOCK_EXCLUSIVE));
    assert_int_equal(managers_heard(all, MESSAGE_CLAIMED), 0);
    sim_advance(all->sim, 5 * SECOND);
    assert_int_equal(managers_heard(all, MESSAGE_CLAIMED), 1);
    assert_int_equal(all->claimed_count, 1);
    assert_int_equal(all->claimed[0].type, LOCK_EXCLUSIVE);
    managers_free(all);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_to_give_back_costs_nothing),
        cmocka_unit_test(nothing_to_give_back_synchronises),
        cmocka_unit_test(a_lost_session_takes_its_locks),
        cmocka_unit_test(claims_are_what_is_sure),
        cmocka_unit_test(a_late_answer_counts_no_more),
        cmocka_unit_test(an_old_answer_is_asked_for_again),
        cmocka_unit_test(delegation_needs_the_lease),
        cmocka_unit_test(a_claim_ends_delegations),
        cmocka_unit_test(an_unused_delegation_is_returned),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
