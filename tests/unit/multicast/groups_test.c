/* SPDX-License-Identifier: MIT
 *
 * groups_test.c: process groups on three simulated nodes, as their programs see them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/multicast/groups/groups.h"
#include "sim/network.h"
#include "sim/registry/registry.h"

#define NODES    3u
#define PROGRAMS 24u
#define MS       UINT64_C(1000000)
#define MIB      (UINT64_C(1) << 20)

struct node {
    struct env *env;
    struct net *net;
    struct groups *groups; /* NULL: down */
};

struct program {
    struct node *node;
    struct group_member *member; /* NULL: disconnected */
    struct byte_queue unsent, received;
    bool leaves, paused;
    uint64_t bytes_per_ms, credit_ns; /* of a slow reader; 0: unlimited */
    struct group_view view;
    struct group_joined joined;
    bool ended;
    enum group_end end;
    uint64_t messages, set, sequence; /* hashes that ignore the order, and that do not */
};

static struct {
    struct sim *sim;
    struct sim_registry *registry;
    struct node nodes[NODES + 1];
    struct program programs[PROGRAMS];
    uint32_t count;
} world;

/* --- nodes --- */

static void send_packet(void *ctx, uint32_t to, const struct env_iov pieces[2])
{
    struct node *node = ctx;
    node->net->ops->send(node->net, to, pieces, 2);
}

static const char *node_name(void *ctx, uint32_t number)
{
    static const char *const names[] = {NULL, "a", "b", "c"};
    (void)ctx;
    return names[number];
}

static void deliver(void *ctx, uint32_t from, struct bytes packet)
{
    groups_deliver(((struct node *)ctx)->groups, from, packet);
}

static void start(uint32_t number)
{
    struct node *node = &world.nodes[number];
    node->env = sim_env_add(world.sim, NULL);
    node->net = sim_net(node->env, number);
    node->net->ops->listen(node->net, deliver, node);
    node->groups = groups_new(
        &(struct groups_options){.env = node->env,
                                 .registry = sim_registry_open(world.registry, node->env, number),
                                 .net = node->net,
                                 .node = number,
                                 .send = send_packet,
                                 .node_name = node_name,
                                 .ctx = node});
}

/* Its last packets go nowhere. */
static void kill_node(uint32_t number)
{
    struct node *node = &world.nodes[number];
    sim_net_partition(world.sim, UINT64_C(1) << number, true);
    groups_stop(node->groups);
    sim_stop(node->env);
    sim_net_partition(world.sim, UINT64_C(1) << number, false);
    groups_free(node->groups);
    node->groups = NULL;
    for (uint32_t i = 0; i < world.count; i++)
        if (world.programs[i].node == node)
            world.programs[i].member = NULL;
}

static void begin(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.sim = sim_new(seed, NULL);
    world.registry = sim_registry_new(world.sim, &(struct sim_registry_options){0});
    for (uint32_t number = 1; number <= NODES; number++)
        start(number);
}

static void end(void)
{
    for (uint32_t number = 1; number <= NODES; number++)
        if (world.nodes[number].groups)
            kill_node(number);
    for (uint32_t i = 0; i < world.count; i++) {
        byte_queue_free(&world.programs[i].unsent);
        byte_queue_free(&world.programs[i].received);
    }
    sim_registry_free(world.registry);
    sim_free(world.sim);
}

/* --- programs --- */

static void note(struct program *p, const struct group_event *event)
{
    assert_false(p->ended);
    assert_int_equal(p->joined.self == 0,
                     event->kind == GROUP_JOINED || (event->kind == GROUP_END && !p->view.number));
    if (event->kind == GROUP_JOINED) {
        p->joined = event->joined;
    } else if (event->kind == GROUP_END) {
        p->ended = true;
        p->end = event->end;
    } else if (event->kind == GROUP_MESSAGE) {
        uint64_t seed = p->view.members[event->sender].id + (event->number << 32) + p->view.number;
        uint64_t hash = checksum64(event->bytes.data, event->bytes.len, seed);
        p->messages++;
        p->set += hash;
        p->sequence = checksum64(&hash, sizeof hash, p->sequence);
    }
}

static void read_events(struct program *p)
{
    struct bytes output, frame;
    struct group_event event;
    while (!p->paused && p->credit_ns <= sim_now(world.sim) &&
           (output = group_member_output(p->member)).len) {
        byte_queue_add(&p->received, output);
        if (p->bytes_per_ms)
            p->credit_ns = sim_now(world.sim) + output.len * MS / p->bytes_per_ms;
        group_member_output_taken(p->member, output.len);
    }
    struct bytes rest = byte_queue_from(&p->received, 0);
    while (group_frame_next(&rest, GROUP_EVENT_MAX, &frame) == GROUP_FRAME_WHOLE) {
        assert_true(group_event_decode(frame, &event, &p->view));
        note(p, &event);
    }
    byte_queue_drop(&p->received, p->received.len - rest.len);
}

static void serve(struct program *p)
{
    while (p->unsent.len && group_member_wants_input(p->member)) {
        struct bytes some = byte_queue_from(&p->unsent, 0);
        some.len = some.len < 50000 ? some.len : 50000;
        group_member_input(p->member, some);
        byte_queue_drop(&p->unsent, some.len);
    }
    if (p->leaves && !p->unsent.len)
        group_member_input_end(p->member);
    groups_turn(p->node->groups);
    read_events(p);
    if (group_member_finished(p->member)) {
        group_member_release(p->member);
        p->member = NULL;
    }
}

static bool turn(void *ctx)
{
    (void)ctx;
    for (uint32_t number = 1; number <= NODES; number++)
        if (world.nodes[number].groups)
            groups_turn(world.nodes[number].groups);
    for (uint32_t i = 0; i < world.count; i++)
        if (world.programs[i].member)
            serve(&world.programs[i]);
    return false;
}

static void pass(uint64_t ms)
{
    sim_run_until(world.sim, turn, NULL, ms * MS);
}

static struct program *join_with(uint32_t node, struct group_request request)
{
    struct program *p = &world.programs[world.count++];
    snprintf(request.name, sizeof request.name, "g");
    request.keep_bytes = request.keep_bytes ? request.keep_bytes : GROUP_KEEP_DEFAULT;
    request.buffer_bytes = request.buffer_bytes ? request.buffer_bytes : GROUP_BUFFER_DEFAULT;
    p->node = &world.nodes[node];
    p->member = group_member_join(p->node->groups, &request);
    assert_non_null(p->member);
    return p;
}

static struct program *join(uint32_t node, enum cast_order order)
{
    return join_with(node, (struct group_request){.order = order, .history = true});
}

static void say(struct program *p, uint32_t count, size_t size)
{
    uint8_t *message = zalloc(size + 1);
    for (uint32_t i = 0; i < count; i++) {
        memset(message, (int)i, size);
        group_frame_put(&p->unsent, (struct bytes){message, size});
    }
    free(message);
}

static void assert_ended(const struct program *p, enum group_end end)
{
    assert_true(p->ended);
    assert_int_equal(p->end, end);
}

static bool has_record(void)
{
    struct bytes value;
    uint64_t revision;
    return sim_registry_peek(world.registry, "group/g", &value, &revision);
}

/* --- the tests --- */

static void run_with_a_crash(uint64_t seed, enum cast_order order)
{
    struct sim_link lossy = sim_link_default();
    struct program *p[NODES + 1];
    uint32_t victim = 1 + (uint32_t)(seed % NODES), first = victim % NODES + 1;
    begin(seed);
    for (uint32_t node = 1; node <= NODES; node++)
        p[node - 1] = join(node, order);
    pass(2000);
    lossy.lost_per_million = lossy.twice_per_million = lossy.reordered_per_million = 20000;
    sim_net_all(world.sim, &lossy);
    for (uint32_t round = 0; round < 40; round++) {
        for (uint32_t i = 0; i < NODES; i++)
            say(p[i], 3, (size_t)round * 100);
        if (round == 20)
            p[NODES] = join(first, CAST_ORDERS);
        if (round == 10 + seed % 20)
            kill_node(victim);
        pass(1 + seed % 3);
    }
    pass(20000);
    const struct program *witness = p[first - 1];
    assert_true(witness->messages >= 240);
    for (uint32_t i = 0; i <= NODES; i++) {
        if (i == victim - 1)
            continue;
        assert_false(p[i]->ended);
        assert_int_equal(p[i]->view.count, 3);
        assert_int_equal(p[i]->set, witness->set);
        if (order == CAST_SEQUENCER || order == CAST_AGREED)
            assert_int_equal(p[i]->sequence, witness->sequence);
    }
    end();
}

static void survivors_and_a_late_member_agree(void **state)
{
    (void)state;
    for (unsigned order = 0; order < CAST_ORDERS; order++)
        for (uint64_t seed = 1; seed <= 12; seed++)
            run_with_a_crash(seed, (enum cast_order)order);
}

static void the_last_to_leave_ends_the_group(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        begin(seed);
        for (uint32_t i = 0; i < 5; i++)
            join(1 + i % NODES, CAST_AGREED);
        pass(3000);
        assert_int_equal(world.programs[0].view.count, 5);
        assert_string_equal(world.programs[0].view.members[1].name, "a#2");
        struct program *other = join(2, CAST_FIFO);
        pass(100);
        assert_ended(other, GROUP_MISMATCH);
        for (uint32_t i = 0; i < 5; i++) {
            say(&world.programs[i], 2, 10);
            world.programs[i].leaves = true;
        }
        pass(900); /* nobody waits for a timeout */
        for (uint32_t i = 0; i < 5; i++)
            assert_ended(&world.programs[i], GROUP_LEFT);
        assert_false(has_record());
        other = join(2, CAST_FIFO);
        pass(100);
        assert_true(other->view.number == 1 && !other->joined.restarted && !other->messages);
        end();
    }
}

static void silent_members_are_replaced_only_on_request(void **state)
{
    (void)state;
    begin(1);
    join(1, CAST_FIFO);
    pass(100);
    kill_node(1);
    struct program *p = join(2, CAST_FIFO);
    pass(11000);
    assert_ended(p, GROUP_SILENT);
    p = join_with(2, (struct group_request){.order = CAST_CAUSAL, .force = true});
    pass(11000);
    assert_true(p->joined.restarted && p->joined.order == CAST_CAUSAL && !p->ended);

    kill_node(2);
    start(2); /* now the node can say that its member has ended */
    p = join(3, CAST_AGREED);
    pass(100);
    assert_true(p->joined.restarted && p->view.number == 1);
    end();
}

static void history_is_whole_or_refused(void **state)
{
    (void)state;
    const struct group_request small = {.history = true, .keep_bytes = 4 * MIB};
    begin(1);
    struct program *a = join_with(1, small);
    say(a, 3, GROUP_MESSAGE_MAX);
    pass(100);
    struct program *b = join_with(2, small);
    pass(1000);
    assert_int_equal(b->set, a->set);

    sim_net_link(world.sim, 1, 3, &(struct sim_link){.least_ns = MS, .bytes_per_s = MIB});
    struct program *c = join_with(3, small);
    pass(1000);
    assert_true(a->view.count == 3 && !c->joined.self);
    kill_node(1); /* in the middle of the transfer */
    pass(8000);
    assert_true(c->messages == 3 && c->set == b->set);

    say(b, 2, GROUP_MESSAGE_MAX);
    pass(100);
    struct program *late = join(2, CAST_ORDERS);
    say(late, 1, 1);
    pass(1000);
    assert_ended(late, GROUP_NO_HISTORY);
    late = join_with(2, (struct group_request){0});
    say(late, 1, 1);
    pass(1000);
    assert_true(late->messages == 1 && c->messages == 6 && c->view.count == 3);
    end();
}

static void a_slow_reader_is_disconnected(void **state)
{
    (void)state;
    for (unsigned safe = 0; safe < 2; safe++) {
        begin(1);
        struct program *a = join(1, CAST_SEQUENCER);
        struct program *slow = join_with(
            2, (struct group_request){.order = CAST_ORDERS, .safe = safe, .buffer_bytes = 2 * MIB});
        pass(1000);
        slow->paused = true;
        say(a, 4000, 1000);
        pass(2000);
        assert_true(a->messages == 4000 && a->view.count == 1);
        slow->paused = false;
        pass(100);
        assert_ended(slow, GROUP_TOO_SLOW);
        end();
    }
}

static void a_slow_replica_slows_the_senders(void **state)
{
    (void)state;
    begin(1);
    struct program *a = join(1, CAST_AGREED);
    pass(100);
    struct program *slow = join_with(
        2, (struct group_request){.order = CAST_ORDERS, .safe = true, .buffer_bytes = 2 * MIB});
    pass(1000);
    slow->bytes_per_ms = 300;
    say(a, 5000, 1000);
    pass(5000);
    assert_true(a->messages < 4000);
    pass(25000);
    assert_false(slow->ended);
    assert_int_equal(slow->messages, 5000);
    assert_int_equal(slow->sequence, a->sequence);
    end();
}

/* Node 1 has the sequencer. A megabyte takes 8 s on a link of node 3. A member joins meanwhile. */
static void run_on_a_slow_link(enum cast_order order, uint32_t sender, size_t size)
{
    const uint32_t count = (uint32_t)(3 * (size_t)GROUP_MESSAGE_MAX / size);
    struct program *p[NODES + 1];
    struct sim_net_figures figures;
    begin(sender);
    for (uint32_t node = 1; node <= NODES; node++) {
        p[node] = join(node, order);
        pass(500);
    }
    sim_net_bandwidth(world.sim, 3, 125000);
    say(p[sender], count, size);
    p[sender]->leaves = true;
    pass(1000);
    p[0] = join(sender == 3 ? 2 : 3, CAST_ORDERS);
    pass(120000);
    assert_ended(p[sender], GROUP_LEFT);
    for (uint32_t i = 0; i <= NODES; i++) {
        assert_int_equal(p[i]->ended, i == sender);
        assert_int_equal(p[i]->messages, count);
    }
    sim_net_figures(world.sim, &figures);
    assert_true(figures.bytes < 21 * (uint64_t)GROUP_MESSAGE_MAX); /* 9 to 15 without repeats */
    end();
}

static void a_slow_link_excludes_nobody(void **state)
{
    (void)state;
    for (unsigned order = 0; order < CAST_ORDERS; order++)
        for (uint32_t sender = 1; sender <= NODES; sender++) {
            run_on_a_slow_link((enum cast_order)order, sender, GROUP_MESSAGE_MAX);
            run_on_a_slow_link((enum cast_order)order, sender, 1000);
        }
}

/* A chunk takes longer than the joiner would otherwise wait for its donor. */
static void the_history_crosses_a_slow_link(void **state)
{
    (void)state;
    begin(1);
    struct program *a = join(1, CAST_FIFO);
    say(a, 1, GROUP_MESSAGE_MAX / 2);
    pass(100);
    sim_net_bandwidth(world.sim, 2, 25000);
    struct program *late = join(2, CAST_FIFO);
    pass(60000);
    assert_true(!late->ended && late->messages == 1 && late->set == a->set);
    end();
}

static void a_slow_link_does_not_hide_a_crash(void **state)
{
    (void)state;
    for (uint32_t victim = 2; victim <= NODES; victim++) {
        begin(victim);
        struct program *a = join(1, CAST_SEQUENCER);
        pass(500);
        join(2, CAST_SEQUENCER);
        join(3, CAST_SEQUENCER);
        pass(2000);
        sim_net_bandwidth(world.sim, 3, 125000);
        say(a, 1, GROUP_MESSAGE_MAX);
        pass(1000);
        kill_node(victim);
        pass(victim == 3 ? 3500 : 9000); /* a survivor must first get the message */
        assert_true(!a->ended && a->view.count == 2);
        end();
    }
}

static void a_partitioned_replica_acts_on_nothing(void **state)
{
    (void)state;
    const struct group_request safe = {.order = CAST_SEQUENCER, .history = true, .safe = true};
    begin(1);
    struct program *a = join_with(1, safe);
    pass(100);
    struct program *b = join_with(2, safe), *c = join_with(3, safe);
    pass(2000);
    say(b, 1, 1);
    pass(10); /* less than a heartbeat */
    assert_true(a->messages == 1 && b->messages == 1 && c->messages == 1);
    sim_net_partition(world.sim, 1u << 1, true);
    sim_registry_cut(world.registry, 1, true, true);
    say(a, 1, 1); /* it is the sequencer */
    pass(8000);
    assert_true(a->messages == 1 && b->view.count == 2);
    sim_net_heal(world.sim);
    sim_registry_cut(world.registry, 1, false, false);
    pass(3000);
    assert_ended(a, GROUP_EXCLUDED);
    assert_true(a->messages == 1 && b->messages == 1);

    kill_node(3);
    sim_registry_outage(world.registry, true);
    say(b, 1, 1);
    b->leaves = true;
    pass(11000);
    assert_ended(b, GROUP_TIMEOUT);
    end();
}

static void bad_frames_end_only_their_member(void **state)
{
    (void)state;
    static const uint8_t too_long[] = {0xff, 0xff, 0xff, 0x7f}, cut_off[] = {9, 0, 0, 0, 'x'};
    begin(1);
    struct program *a = join(1, CAST_FIFO), *b = join(2, CAST_FIFO), *c = join(3, CAST_FIFO);
    pass(2000);
    say(b, 1, 0);
    byte_queue_add(&b->unsent, (struct bytes){too_long, sizeof too_long});
    byte_queue_add(&c->unsent, (struct bytes){cut_off, sizeof cut_off});
    c->leaves = true;
    pass(2000);
    assert_ended(b, GROUP_MALFORMED);
    assert_ended(c, GROUP_MALFORMED);
    assert_true(!a->ended && a->messages == 1 && a->view.count == 1);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(survivors_and_a_late_member_agree),
        cmocka_unit_test(the_last_to_leave_ends_the_group),
        cmocka_unit_test(silent_members_are_replaced_only_on_request),
        cmocka_unit_test(history_is_whole_or_refused),
        cmocka_unit_test(a_slow_reader_is_disconnected),
        cmocka_unit_test(a_slow_replica_slows_the_senders),
        cmocka_unit_test(a_slow_link_excludes_nobody),
        cmocka_unit_test(the_history_crosses_a_slow_link),
        cmocka_unit_test(a_slow_link_does_not_hide_a_crash),
        cmocka_unit_test(a_partitioned_replica_acts_on_nothing),
        cmocka_unit_test(bad_frames_end_only_their_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
