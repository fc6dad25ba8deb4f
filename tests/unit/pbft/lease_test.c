/* SPDX-License-Identifier: MIT
 *
 * lease_test.c: authenticators and quorum read leases, at one real replica and in a client's cache.
 */
#include "scene.h"

#include "core/client/routing/quorum_cache.h"
#include "core/replica/pbft/lessor.h"

/* --- authenticators: LT6, BP5 --- */

/* Sends the letter with a worthless signature, and with an authenticator that `by` has made. */
static void ask_by_mac(struct scene *s, enum ask_how how, struct message request, struct signer *by)
{
    uint8_t mac[SIGN_DIGEST];
    struct bytes bytes = letter(s, &s->pass, request);
    ((uint8_t *)(uintptr_t)bytes.data)[SIGN_KEY + SIGN_SIGNATURE] ^= 1;
    struct message m = {.kind = MESSAGE_PBFT_ASK,
                        .serial = 1,
                        .pbft_ask = {.how = how, .whole = true},
                        .body =
                            letter_authenticator(by, &s->written, s->signers[s->self]->key, mac)};
    s->count = 0;
    speak(s, MEMBERS, &m, bytes);
    sim_advance(s->sim, 10 * MS);
}

static const struct message look_up = {
    .serial = 100,
    .slot = 1,
    .request = {.caches = true, .op = {.code = FS_LOOKUP, .name = {(const uint8_t *)"x", 1}}}};

static void test_a_read_needs_only_its_authenticator(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    ask_by_mac(s, ASK_NOW, look_up, s->signers[0]);
    assert_null(find_answer(s));
    ask_by_mac(s, ASK_NOW, look_up, s->client);
    assert_non_null(find_answer(s));
    scene_free(s);
}

static void test_an_authenticator_suffices_to_prepare(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    ask_by_mac(s, ASK_ORDERED, mkdir_x(1, 0), s->client);
    struct sheet *batch = batch_at(s, 0, 0, &s->written.bytes, 1);
    propose(s, 0, 0, batch, NULL);
    sim_advance(s->sim, 20 * MS);
    assert_non_null(find(s, VOTE_PREPARE, 0, batch->digest));
    sheet_unref(batch);
    scene_free(s);
}

static void test_a_bad_signature_deposes_no_leader(void **state)
{
    (void)state;
    for (uint32_t self = 0; self < 2; self++) {
        struct scene *s = scene_new(self, 1);
        ask_by_mac(s, ASK_ORDERED, mkdir_x(1, 0), s->client);
        sim_advance(s->sim, 3000 * MS);
        assert_null(find(s, VOTE_PROPOSE, 0, NULL));
        assert_null(find(s, VOTE_CHANGE, 1, NULL));
        scene_free(s);
    }
}

/* --- the replica's side: lessor.h --- */

static bool gets_lease(struct scene *s, uint64_t serial)
{
    struct message request = look_up;
    request.serial = serial;
    ask_by_mac(s, ASK_NOW, request, s->client);
    const struct said *said = find_answer(s);
    assert_non_null(said);
    return said->leased;
}

static struct bytes mkdir_of_another(struct scene *s)
{
    struct signer *other = sim_signer_new(WORLD, CLIENT + 1);
    struct pass pass;
    pass_sign(s->administrator, s->identity.uuid, other->key, &pass);
    struct bytes bytes = letter_by(s, other, &pass, mkdir_x(1, 0));
    free(other);
    return bytes;
}

/* order_one takes half a term. */
static void assert_waits(struct scene *s, struct bytes change)
{
    assert_null(order_one(s, change, 0));
    assert_int_equal(look_up_x(s)->err, ERR_NOENT);
    sim_advance(s->sim, READ_LEASE_NS);
    assert_int_equal(look_up_x(s)->err, OK);
}

static void test_another_client_waits_and_leases_pause(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    assert_false(look_up_x(s)->leased); /* it has not asked for one */
    assert_true(gets_lease(s, 100));
    assert_waits(s, mkdir_of_another(s));
    assert_false(gets_lease(s, 200));
    sim_advance(s->sim, LESSOR_REST_NS);
    assert_true(gets_lease(s, 300));
    scene_free(s);
}

static void test_the_holder_does_not_wait(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    assert_true(gets_lease(s, 100));
    assert_non_null(order_one(s, letter(s, &s->pass, mkdir_x(101, 0)), 0));
    assert_true(gets_lease(s, 102));
    scene_free(s);
}

static void test_a_change_from_before_the_lease_waits(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    assert_true(gets_lease(s, 100));
    assert_waits(s, letter(s, &s->pass, mkdir_x(99, 0)));
    scene_free(s);
}

/* BP6 */
static void test_a_lagging_replica_grants_nothing(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    ask(s, MEMBERS, ASK_ORDERED, letter(s, &s->pass, mkdir_x(99, 0)));
    assert_false(gets_lease(s, 100));
    scene_free(s);
}

static void test_a_lease_outlives_a_restart(void **state)
{
    struct scene *s = scene_new(1, 1);
    (void)state;
    assert_true(gets_lease(s, 100));
    end_life(s, false);
    begin_life(s);
    assert_waits(s, mkdir_of_another(s));
    scene_free(s);
}

static void test_a_lease_outlives_a_state_transfer(void **state)
{
    struct lessor *lessor = calloc(1, sizeof *lessor);
    struct message request = look_up;
    (void)state;
    assert_non_null(lessor);
    request.session = 7;
    request.request.op.cred.checked = true;
    assert_true(lessor_grant(lessor, &request, &(struct fs_result){0}, MS));
    assert_true(lessor_may_answer(lessor, MS));
    lessor_transfer_begins(lessor);
    assert_false(lessor_may_answer(lessor, READ_LEASE_NS));
    assert_true(lessor_may_answer(lessor, READ_LEASE_NS + MS));
    free(lessor);
}

/* --- the client's side: quorum_cache.h --- */

#define DIRECTORY 5u
#define CHILD     6u
#define ELSEWHERE 7u

static const struct fs_op name = {.code = FS_LOOKUP,
                                  .cred.checked = true,
                                  .ino = DIRECTORY,
                                  .name = {(const uint8_t *)"x", 1}},
                          attributes = {.code = FS_GETATTR, .cred.checked = true, .ino = CHILD};

static bool begin(struct quorum_cache *cache, uint32_t slot, uint64_t serial, struct fs_op op)
{
    return quorum_cache_begin(cache,
                              &(struct message){.slot = slot, .serial = serial, .request.op = op});
}

static void end(struct quorum_cache *cache, uint32_t slot, struct fs_op op, uint64_t ino)
{
    struct message reply = {.slot = slot, .err = ino ? OK : ERR_IO, .reply.result.attr.ino = ino};
    quorum_cache_end(cache, &op, &reply, MS);
}

static bool has(const struct quorum_cache *cache, const struct fs_op *op, uint64_t now_ns)
{
    struct fs_attr attr;
    uint64_t ino = op->ino;
    return quorum_cache_may_answer(cache, op) &&
           (op->code != FS_LOOKUP || quorum_cache_name(cache, op, now_ns, &ino)) &&
           quorum_cache_attr(cache, ino, now_ns, &attr) && attr.ino == CHILD;
}

static int fill_cache(void **state)
{
    struct quorum_cache *cache = *state = calloc(1, sizeof *cache);
    assert_non_null(cache);
    assert_true(begin(cache, 0, 10, name));
    end(cache, 0, name, CHILD);
    return 0;
}

static int free_cache(void **state)
{
    free(*state);
    return 0;
}

static void test_entries_expire(void **state)
{
    assert_true(has(*state, &name, READ_LEASE_TRUSTED_NS));
    assert_true(has(*state, &attributes, READ_LEASE_TRUSTED_NS));
    assert_false(has(*state, &name, READ_LEASE_TRUSTED_NS + MS));
    assert_false(has(*state, &attributes, READ_LEASE_TRUSTED_NS + MS));
}

static void test_a_change_suspends_the_cache(void **state)
{
    const struct fs_op change = {.code = FS_SETATTR, .ino = ELSEWHERE};
    begin(*state, 1, 11, change);
    assert_false(has(*state, &name, MS));
    assert_false(begin(*state, 0, 12, name));
    end(*state, 1, change, ELSEWHERE);
    assert_true(has(*state, &name, MS));
}

static void test_a_change_drops_its_inodes(void **state)
{
    const struct fs_op make = {.code = FS_MKDIR, .ino = DIRECTORY},
                       unlink_other_name = {.code = FS_UNLINK, .ino = ELSEWHERE};
    begin(*state, 1, 11, make);
    end(*state, 1, make, ELSEWHERE);
    assert_false(has(*state, &name, MS));
    assert_true(has(*state, &attributes, MS));
    begin(*state, 1, 12, unlink_other_name);
    end(*state, 1, unlink_other_name, CHILD);
    assert_false(has(*state, &attributes, MS));
}

static void test_a_read_that_a_change_overtakes_is_not_kept(void **state)
{
    const struct fs_op change = {.code = FS_SETATTR, .ino = CHILD};
    assert_true(begin(*state, 0, 11, attributes));
    begin(*state, 1, 12, change);
    end(*state, 1, change, CHILD);
    end(*state, 0, attributes, CHILD);
    assert_false(has(*state, &attributes, MS));
}

static void test_a_change_that_is_given_up_drops_all(void **state)
{
    begin(*state, 1, 20, (struct fs_op){.code = FS_UNLINK, .ino = ELSEWHERE});
    assert_false(begin(*state, 1, 19, name)); /* QC4: the clock was set back */
    assert_false(has(*state, &attributes, MS));
    assert_true(begin(*state, 1, 21, name));
}

/* QC1 */
static void test_a_lease_needs_a_quorum(void **state)
{
    struct scene *s = scene_new(1, 1);
    const struct letter_name asked = {1, 2, 3};
    (void)state;
    for (uint32_t grantors = 2; grantors <= 3; grantors++) {
        struct belief belief = {0};
        enum belief_state last = BELIEF_OPEN;
        for (uint32_t i = 0; i < 3; i++) {
            uint8_t body[TESTIMONY_BYTES];
            struct testimony t = {.node = i + 1, .letter = asked, .leased = i < grantors};
            struct message m = {.kind = MESSAGE_PBFT_ANSWER, .payload = bytes_from("contents")};
            contents_digest(s->client, m.payload, (struct bytes){NULL, 0}, t.digest);
            m.body = testimony_give(s->signers[i], m.volume, s->client->key, &t, body);
            last = belief_take(&belief, s->client, &s->charter, &asked, &m);
        }
        assert_int_equal(last, BELIEF_HELD);
        assert_int_equal(belief.leased, grantors == 3);
        belief_forget(&belief);
    }
    scene_free(s);
}

#define CACHE_TEST(test) cmocka_unit_test_setup_teardown(test, fill_cache, free_cache)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_read_needs_only_its_authenticator),
        cmocka_unit_test(test_an_authenticator_suffices_to_prepare),
        cmocka_unit_test(test_a_bad_signature_deposes_no_leader),
        cmocka_unit_test(test_another_client_waits_and_leases_pause),
        cmocka_unit_test(test_the_holder_does_not_wait),
        cmocka_unit_test(test_a_change_from_before_the_lease_waits),
        cmocka_unit_test(test_a_lagging_replica_grants_nothing),
        cmocka_unit_test(test_a_lease_outlives_a_restart),
        cmocka_unit_test(test_a_lease_outlives_a_state_transfer),
        CACHE_TEST(test_entries_expire),
        CACHE_TEST(test_a_change_suspends_the_cache),
        CACHE_TEST(test_a_change_drops_its_inodes),
        CACHE_TEST(test_a_read_that_a_change_overtakes_is_not_kept),
        CACHE_TEST(test_a_change_that_is_given_up_drops_all),
        cmocka_unit_test(test_a_lease_needs_a_quorum),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
