/* SPDX-License-Identifier: MIT
 *
 * slow_link_test.c: a PBFT replica judges its leader by progress, and does not repeat large
 * payloads (core/replica/pbft/progress.c). The test says what the network reports.
 */
#include "scene.h"

#include "core/replica/pbft/liar.h"

#define SUSPECT (500 * MS)
#define LEADER  0u
#define FAR     (UINT64_C(1) << 30) /* bytes that never all arrive */

static struct net_flow flows[CLIENT + 1];

static struct net_flow flow(struct net *net, uint32_t peer)
{
    (void)net;
    return flows[peer];
}

/* Replica `self`, which a client has asked to write `bytes`. */
static struct scene *asked_to_write(uint32_t self, uint32_t bytes)
{
    static const uint8_t data[100000];
    static struct net_ops ops;
    struct scene *s = scene_new(self, 1);
    memset(flows, 0, sizeof flows);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        flows[node].sent = FAR;
    ops = *s->net->ops;
    ops.flow = flow;
    s->net->ops = &ops;
    struct message write = {
        .serial = 1, .request.op = {.code = FS_WRITE, .length = bytes, .value = {data, bytes}}};
    ask(s, MEMBERS, ASK_ORDERED, letter(s, &s->pass, write));
    return s;
}

static void trickle(struct scene *s, uint64_t *counter, uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns; passed += 50 * MS) {
        *counter += 8192;
        sim_advance(s->sim, 50 * MS);
    }
}

static uint32_t count_sent(const struct scene *s, uint32_t member, enum message_kind kind)
{
    uint32_t count = 0;
    assert_true(s->count <= SAID);
    for (uint32_t i = 0; i < s->count; i++)
        count += s->said[i].to == member + 1 && s->said[i].kind == (uint32_t)kind;
    return count;
}

static void leader_stays_while_its_data_arrives(void **state)
{
    struct scene *s = asked_to_write(1, 10);
    (void)state;
    trickle(s, &flows[LEADER + 1].received, 20 * SUSPECT);
    assert_null(find(s, VOTE_CHANGE, 1, NULL));
    sim_advance(s->sim, 2 * SUSPECT); /* the progress ends */
    assert_non_null(find(s, VOTE_CHANGE, 1, NULL));
    scene_free(s);
}

static void data_of_others_excuses_no_leader(void **state)
{
    struct scene *s = asked_to_write(1, 10);
    (void)state;
    trickle(s, &flows[3].received, 2 * SUSPECT);
    assert_non_null(find(s, VOTE_CHANGE, 1, NULL));
    scene_free(s);
}

static void endless_data_excuses_no_leader(void **state)
{
    struct scene *s = asked_to_write(1, 10);
    (void)state;
    trickle(s, &flows[LEADER + 1].received, (LARGE_GRACE + 2) * SUSPECT);
    assert_non_null(find(s, VOTE_CHANGE, 1, NULL));
    scene_free(s);
}

static void large_proposal_in_transit_is_not_repeated(void **state)
{
    struct scene *s = asked_to_write(LEADER, 100000);
    (void)state;
    trickle(s, &flows[2].arrived, 10 * SUSPECT);
    assert_int_equal(count_sent(s, 1, MESSAGE_PBFT_PROPOSE), 1);
    assert_null(find(s, VOTE_CHANGE, 1, NULL));
    flows[3] = (struct net_flow){0}; /* that connection broke */
    trickle(s, &flows[2].arrived, SUSPECT);
    assert_true(count_sent(s, 2, MESSAGE_PBFT_PROPOSE) > 1);
    scene_free(s);
}

/* Every replica of a demo sends through one. */
static void a_liar_reports_the_flow(void **state)
{
    struct scene *s = asked_to_write(1, 10);
    (void)state;
    struct net *liar = liar_new(&(struct liar_options){.env = s->env, .net = s->net});
    assert_int_equal(net_flow_of(liar, LEADER + 1).sent, FAR);
    liar_free(liar);
    scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leader_stays_while_its_data_arrives),
        cmocka_unit_test(a_liar_reports_the_flow),
        cmocka_unit_test(data_of_others_excuses_no_leader),
        cmocka_unit_test(endless_data_excuses_no_leader),
        cmocka_unit_test(large_proposal_in_transit_is_not_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
