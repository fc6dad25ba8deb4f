/* SPDX-License-Identifier: MIT
 *
 * scrub_test.c: comparing a PBFT replica with the others does not hold up its clients, and ends
 * also when the replicas are slow (core/replica/pbft: form.c, give.c and BC4 of copy.c). Hashing
 * takes a nanosecond for each byte here.
 */
#include "scene.h"

#define MIB     (UINT64_C(1) << 20)
#define DATA    (12 * MIB) /* all in the first page */
#define SUSPECT (500 * MS)
#define RETRY   (125 * MS)
#define SELF    1u
#define ASKER   3u

static uint64_t hashed; /* bytes, by the real replica */
static const struct signer_ops *plain_signer;
static const struct env_ops *plain_env;

static void counted_digest(struct signer *signer, const struct bytes *pieces, uint32_t count,
                           uint8_t out[SIGN_DIGEST])
{
    for (uint32_t i = 0; i < count; i++)
        hashed += pieces[i].len;
    plain_signer->digest(signer, pieces, count, out);
}

static uint64_t clock_with_hashing(struct env *env)
{
    return plain_env->mono_ns(env) + hashed;
}

static void count_hashing(struct scene *s)
{
    static struct signer_ops signer;
    static struct env_ops env;
    signer = *(plain_signer = s->signers[SELF]->ops);
    env = *(plain_env = s->env->ops);
    signer.digest = counted_digest;
    env.mono_ns = clock_with_hashing;
    s->signers[SELF]->ops = &signer;
    s->env->ops = &env;
    hashed = 0;
}

/* Unlike speak, it lets no time pass. */
static void send_state(struct scene *s, uint32_t member, struct message_pbft_state state)
{
    struct message m = {.kind = MESSAGE_PBFT_STATE, .pbft_state = state};
    struct arena arena;
    arena_init(&arena);
    memcpy(m.volume, s->identity.uuid, sizeof m.volume);
    assert_int_equal(wire_send(s->nets[member], SELF + 1, &m, NULL, 0, &arena), OK);
    arena_free(&arena);
}

static uint32_t count_said(const struct scene *s, enum state_kind kind)
{
    uint32_t count = 0;
    assert_true(s->count <= SAID);
    for (uint32_t i = 0; i < s->count; i++)
        count += s->said[i].kind == MESSAGE_PBFT_STATE && s->said[i].count == kind;
    return count;
}

/* --- a replica is asked for a page --- */

static void write_file(struct scene *s)
{
    static uint8_t data[2 * BLOCK_SIZE];
    struct message m = {.serial = 1,
                        .request.op = {.code = FS_MKNOD, .name = bytes_from("f"), .mode = 0100644}};
    uint64_t ino = order_one(s, letter(s, &s->pass, m), 0)->attr.ino;
    m = (struct message){.kind = MESSAGE_REQUEST, .session = letter_session(s->client->key)};
    memcpy(m.volume, s->identity.uuid, sizeof m.volume);
    memset(data, 1, sizeof data);
    for (uint64_t at = 0; at < DATA; at += sizeof data) {
        m.serial = s->began_us + 2 + at / sizeof data;
        m.request.op = (struct fs_op){.code = FS_WRITE,
                                      .ino = ino,
                                      .offset = at,
                                      .length = sizeof data,
                                      .value = {data, sizeof data},
                                      .cred.checked = true};
        struct written_letter written = letter_write(s->client, &s->pass, &m, &s->kept);
        letter_sign(s->client, &written);
        assert_int_equal(order_one(s, written.bytes, 0)->err, OK);
    }
}

/* It holds a state with a large file for each of the others. */
static struct scene *holding(void)
{
    struct scene *s = scene_new(SELF, 1);
    write_file(s);
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (i != SELF)
            send_state(s, i,
                       (struct message_pbft_state){.step = STATE_HOLD, .height = s->height - 1});
    sim_advance(s->sim, 2 * RETRY);
    sim_again_per_mille(s->env, 0); /* all is in the page cache, and no read ends a turn */
    count_hashing(s);
    s->count = 0;
    return s;
}

static struct message_pbft_state first_page(const struct scene *s, bool scrub)
{
    return (struct message_pbft_state){.step = STATE_PAGE, .height = s->height - 1, .end = scrub};
}

/* Returns the most bytes that one event hashed. */
static uint64_t await_pages(struct scene *s, uint32_t count)
{
    uint64_t most = 0;
    while (count_said(s, STATE_ENTRIES) < count) {
        uint64_t before = hashed;
        assert_true(sim_step(s->sim));
        most = hashed - before > most ? hashed - before : most;
    }
    return most;
}

static void await_hashing(struct scene *s)
{
    while (hashed < MIB)
        assert_true(sim_step(s->sim));
}

static void let_a_client_wait(struct scene *s)
{
    ask(s, MEMBERS, ASK_ORDERED, letter(s, &s->pass, mkdir_x(1, 1)));
}

/* The share of the time that went into hashing a page for each of the others. */
static uint64_t percent_hashing(struct scene *s, bool scrub)
{
    uint64_t began = clock_with_hashing(s->env), before = hashed;
    s->count = 0;
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (i != SELF)
            send_state(s, i, first_page(s, scrub));
    await_pages(s, MEMBERS - 1);
    assert_true(hashed - before >= (MEMBERS - 1) * DATA);
    return 100 * (hashed - before) / (clock_with_hashing(s->env) - began);
}

static void a_page_is_hashed_in_slices(void **state)
{
    struct scene *s = holding();
    (void)state;
    send_state(s, ASKER, first_page(s, false));
    assert_in_range(await_pages(s, 1), 1, 5 * MIB);
    assert_true(hashed >= DATA);
    scene_free(s);
}

static void scrubs_give_way_to_clients(void **state)
{
    struct scene *s = holding();
    (void)state;
    let_a_client_wait(s);
    assert_in_range(percent_hashing(s, true), 10, 30);
    scene_free(s);
}

static void nothing_else_is_throttled(void **state)
{
    (void)state;
    for (uint32_t scrub = 0; scrub < 2; scrub++) {
        struct scene *s = holding();
        if (!scrub)
            let_a_client_wait(s);
        assert_in_range(percent_hashing(s, scrub), 60, 100);
        scene_free(s);
    }
}

static void a_repeated_question_is_not_hashed_again(void **state)
{
    struct scene *s = holding();
    (void)state;
    let_a_client_wait(s);
    send_state(s, ASKER, first_page(s, true));
    await_hashing(s);
    send_state(s, ASKER, first_page(s, true));
    await_pages(s, 1);
    assert_int_equal(count_said(s, STATE_HELD), 1);
    struct bytes page = s->state;
    send_state(s, ASKER, first_page(s, true));
    await_pages(s, 2);
    assert_int_equal(s->state.len, page.len);
    assert_memory_equal(s->state.data, page.data, page.len);
    assert_in_range(hashed, DATA, DATA + MIB);
    scene_free(s);
}

/* The asker goes on as soon as f + 1 have answered. */
static void an_outdated_page_is_given_up(void **state)
{
    struct scene *s = holding();
    struct message_pbft_state last = first_page(s, true);
    (void)state;
    let_a_client_wait(s);
    send_state(s, ASKER, first_page(s, true));
    await_hashing(s);
    last.from.kind = OBJECT_KIND_COUNT - 1;
    send_state(s, ASKER, last);
    sim_advance(s->sim, SUSPECT);
    assert_int_equal(count_said(s, STATE_ENTRIES), 1);
    assert_in_range(hashed, MIB, DATA / 2);
    scene_free(s);
}

/* --- a replica asks slow ones --- */

static void scrub_ended(struct rm_scrub *scrub)
{
    (void)scrub;
}

/* Two of the others say so, and a tick passes. */
static void say_held(struct scene *s, uint64_t held, uint64_t reached)
{
    for (uint32_t i = 0; i <= 2; i += 2)
        send_state(
            s, i,
            (struct message_pbft_state){.step = STATE_HELD, .height = held, .reached = reached});
    sim_advance(s->sim, RETRY);
}

static struct scene *scrubbing(struct rm_scrub *scrub)
{
    struct scene *s = scene_new(SELF, 1);
    order_one(s, letter(s, &s->pass, mkdir_x(1, 0)), 0);
    *scrub = (struct rm_scrub){.done = scrub_ended};
    rm_scrub(s->rm, scrub);
    sim_advance(s->sim, 100 * MS);
    return s;
}

/* True: the attempt was given up. */
static bool wait_for_page(struct scene *s, uint64_t ns)
{
    s->count = 0;
    for (uint64_t passed = 0; passed < ns && !count_said(s, STATE_HOLD); passed += RETRY)
        say_held(s, 1, 1);
    return count_said(s, STATE_HOLD) != 0;
}

static void a_slow_page_is_awaited_but_not_for_ever(void **state)
{
    struct rm_scrub scrub;
    struct scene *s = scrubbing(&scrub);
    (void)state;
    say_held(s, 0, 1);
    say_held(s, 1, 1);
    assert_int_not_equal(count_said(s, STATE_PAGE), 0);
    assert_false(wait_for_page(s, 10 * SUSPECT));
    assert_true(wait_for_page(s, LARGE_GRACE * SUSPECT));
    scene_free(s);
}

/* Clients keep the volume too busy to hold the present state, and too slow for 16 batches. */
static void a_slow_volume_is_awaited(void **state)
{
    struct rm_scrub scrub;
    struct scene *s = scrubbing(&scrub);
    (void)state;
    say_held(s, 0, 1);
    sim_advance(s->sim, 7 * RETRY); /* the second attempt names a height to come */
    const uint64_t target = 1 + 16;
    while (s->height <= target) {
        say_held(s, 0, s->height - 1);
        say_held(s, 0, s->height - 1);
        order_one(s, letter(s, &s->pass, mkdir_x(s->height, 0)), 0);
    }
    say_held(s, target, target);
    assert_int_not_equal(count_said(s, STATE_PAGE), 0);
    scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_is_hashed_in_slices),
        cmocka_unit_test(scrubs_give_way_to_clients),
        cmocka_unit_test(nothing_else_is_throttled),
        cmocka_unit_test(a_repeated_question_is_not_hashed_again),
        cmocka_unit_test(an_outdated_page_is_given_up),
        cmocka_unit_test(a_slow_page_is_awaited_but_not_for_ever),
        cmocka_unit_test(a_slow_volume_is_awaited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
