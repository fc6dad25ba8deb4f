/* SPDX-License-Identifier: MIT */
#include "manager_locks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "manager.h"

#define BIT(node) (1u << (node))
#define HEARTBEAT (FAILOVER / 10)

static uint64_t serials[8]; /* of the slots; they only grow, also from test to test */

/* Another client, at the same place. Returns its session. */
static uint64_t another(struct manager *m)
{
    struct message open = {.kind = MESSAGE_OPEN, .serial = 77};
    manager_forget(m);
    manager_give(m, AGENT, &open);
    manager_pass(m, 100 * MS);
    const struct message *opened = manager_got(m, AGENT, MESSAGE_OPENED);
    assert_non_null(opened);
    return opened->session;
}

static struct asked asked_lock(uint32_t slot, enum lock_type type, uint32_t flags)
{
    struct asked asked = {.slot = slot, .serial = ++serials[slot]};
    asked.op.code = FS_LOCK;
    asked.op.ino = FS_ROOT_INO;
    asked.op.flags = flags;
    asked.op.offset = flags ? 5 : 0;
    asked.op.lock = (struct lock){
        .ino = FS_ROOT_INO, .owner = 9, .first = 0, .last = 99, .type = type, .pid = 1};
    return asked;
}

/* `session` asks from a slot; what it is answered now. */
static enum err locks(struct manager *m, uint64_t session, uint32_t slot, enum lock_type type)
{
    uint64_t own = m->session;
    struct asked asked = asked_lock(slot, type, 0);
    m->session = session;
    enum err err = manager_do(m, &asked, NULL);
    m->session = own;
    return err;
}

static void renews(struct manager *m, uint64_t session)
{
    struct message renew = {.kind = MESSAGE_RENEW, .session = session};
    manager_give(m, AGENT, &renew);
}

/* K1, K2: nobody gets a lock before the one who has some has said so. */
void locks_outlive_a_reign(void **state)
{
    struct manager *m = *state;
    uint64_t number = m->view.number, other = another(m);
    assert_int_equal(locks(m, m->session, 0, LOCK_EXCLUSIVE), OK);
    assert_int_equal(locks(m, other, 1, LOCK_SHARED), ERR_HELD);
    manager_view(m, number + 1, 2, BIT(1) | BIT(2));
    manager_view(m, number + 2, SELF, BIT(1));
    manager_pass(m, HEARTBEAT);
    renews(m, m->session);
    assert_int_equal(locks(m, other, 2, LOCK_SHARED), ERR_AGAIN);
    manager_pass(m, HEARTBEAT);
    const struct message *claim = manager_got(m, AGENT, MESSAGE_CLAIM);
    assert_non_null(claim);
    assert_int_equal(claim->session, m->session);
    struct lock held = asked_lock(0, LOCK_EXCLUSIVE, 0).op.lock;
    struct message claimed = {.kind = MESSAGE_CLAIMED, .session = m->session, .claim.locks = &held};
    claimed.claim.lock_count = 1;
    claimed.serial = claim->serial;
    manager_give(m, AGENT, &claimed);
    assert_int_equal(locks(m, other, 2, LOCK_SHARED), ERR_HELD);
    assert_int_equal(locks(m, m->session, 0, LOCK_NONE), OK);
    assert_int_equal(locks(m, other, 2, LOCK_SHARED), OK);
}

/* K3: a member lacks the record that ends the session: the next primary may be that one. */
void locks_wait_for_the_end_of_their_holder(void **state)
{
    struct manager *m = *state;
    uint64_t other = another(m);
    struct message reply;
    assert_int_equal(locks(m, m->session, 0, LOCK_EXCLUSIVE), OK);
    m->alive[2] = true;
    m->has[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, BIT(1) | BIT(2));
    manager_pass(m, HEARTBEAT);
    struct message close = {.kind = MESSAGE_CLOSE, .session = m->session};
    manager_give(m, AGENT, &close);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(locks(m, other, 1, LOCK_EXCLUSIVE), ERR_AGAIN);
    m->takes[2] = true;
    manager_forget(m);
    struct asked asked = asked_lock(1, LOCK_EXCLUSIVE, 0);
    m->session = other;
    for (int i = 0; i < 50; i++) {
        manager_forget(m);
        manager_ask(m, &asked);
        manager_pass(m, HEARTBEAT);
        if (manager_reply(m, &asked, &reply) && reply.err == OK)
            return;
    }
    fail();
}

/* K4 */
void locks_of_one_that_is_silent(void **state)
{
    struct manager *m = *state;
    uint64_t other = another(m), own = m->session;
    assert_int_equal(locks(m, own, 0, LOCK_EXCLUSIVE), OK);
    for (int i = 0; i < 40; i++) { /* nobody wants it */
        renews(m, other);
        manager_pass(m, HEARTBEAT);
    }
    renews(m, own);
    assert_int_equal(locks(m, other, 1, LOCK_EXCLUSIVE), ERR_HELD);
    for (int i = 0; i < 11; i++) {
        renews(m, other);
        manager_pass(m, HEARTBEAT);
        assert_int_equal(locks(m, other, 1, LOCK_EXCLUSIVE), ERR_HELD);
    }
    manager_pass(m, 4 * HEARTBEAT);
    assert_int_equal(locks(m, other, 1, LOCK_EXCLUSIVE), ERR_AGAIN);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(locks(m, other, 1, LOCK_EXCLUSIVE), OK);
    assert_int_equal(locks(m, own, 0, LOCK_NONE), ERR_SESSION);
}

/* client_leases.c, HL2: a silent client may still grant delegated locks, and read its cache. */
void locks_last_as_long_as_a_long_lease(void **state)
{
    struct manager *m = *state;
    struct asked look = {.slot = 2, .serial = ++serials[2], .caches = true};
    struct message reply;
    m->contract.lease_ns = 4 * FAILOVER;
    manager_restart(m);
    manager_pass(m, 6 * FAILOVER);
    uint64_t other = another(m);
    look.op = (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO, .cred.checked = true};
    assert_int_equal(locks(m, m->session, 0, LOCK_EXCLUSIVE), OK);
    assert_int_equal(manager_do(m, &look, &reply), OK);
    assert_true(reply.reply.lease.left_ns > 3 * FAILOVER &&
                reply.reply.lease.left_ns <= 4 * FAILOVER);
    for (uint64_t passed = 0; passed < reply.reply.lease.left_ns; passed += HEARTBEAT) {
        renews(m, other);
        manager_pass(m, HEARTBEAT);
        assert_int_not_equal(locks(m, other, 1, LOCK_EXCLUSIVE), OK);
    }
    for (int i = 0; locks(m, other, 1, LOCK_EXCLUSIVE) != OK; i++) {
        assert_true(i < 20);
        renews(m, other);
        manager_pass(m, HEARTBEAT);
    }
}

/* K5: the request comes again when what it took has been given back. Its answer says once more
 * which changes are to be seen behind it. */
void locks_asked_for_long_ago(void **state)
{
    struct manager *m = *state;
    uint64_t other = another(m);
    struct asked again = asked_lock(0, LOCK_EXCLUSIVE, 0);
    struct message first, repeated;
    assert_int_equal(manager_do(m, &again, &first), OK);
    assert_int_equal(locks(m, m->session, 1, LOCK_NONE), OK);
    assert_int_equal(manager_do(m, &again, &repeated), OK);
    assert_true(stamp_compare(first.reply.stamp, STAMP_ZERO) > 0);
    assert_true(stamp_compare(repeated.reply.stamp, first.reply.stamp) >= 0);
    assert_int_equal(locks(m, other, 2, LOCK_EXCLUSIVE), OK);
}

void locks_that_are_waited_for(void **state)
{
    struct manager *m = *state;
    uint64_t other = another(m), own = m->session;
    assert_int_equal(locks(m, own, 0, LOCK_EXCLUSIVE), OK);
    struct asked asked = asked_lock(1, LOCK_SHARED, FS_LOCK_WAIT);
    m->session = other;
    assert_int_equal(manager_do(m, &asked, NULL), ERR_QUEUED);
    m->session = own;
    assert_int_equal(locks(m, own, 0, LOCK_NONE), OK);
    const struct message *granted = manager_got(m, AGENT, MESSAGE_GRANTED);
    assert_non_null(granted);
    assert_true(granted->session == other && granted->granted.wait == 5);
    assert_int_equal(locks(m, own, 0, LOCK_EXCLUSIVE), ERR_HELD);
    asked = asked_lock(1, LOCK_SHARED, FS_LOCK_WAIT);
    m->session = other;
    assert_int_equal(manager_do(m, &asked, NULL), OK);
    m->session = own;
}

static void checkpoint_failed(struct store_sync *sync, enum err err)
{
    (void)sync;
    assert_int_not_equal(err, OK);
}

/* The store stops in work of its own, and the first lock of a session finds that out. No program
 * gets an error for it: another replica will give the lock. */
void locks_on_a_store_that_has_stopped(void **state)
{
    struct manager *m = *state;
    struct store_sync sync = {.done = checkpoint_failed};
    struct store_status status = {0};
    struct asked asked = asked_lock(0, LOCK_EXCLUSIVE, 0);
    struct message reply;
    sim_io_error_at(m->env, 1);
    store_checkpoint(m->store, &sync);
    while (!status.failed) {
        assert_true(sim_step(m->sim));
        store_status(m->store, &status);
    }
    manager_forget(m);
    manager_ask(m, &asked);
    manager_pass(m, HEARTBEAT);
    assert_true(!manager_reply(m, &asked, &reply) || reply.err == ERR_AGAIN);
}
