/* SPDX-License-Identifier: MIT
 *
 * trace_test.c: the same seed gives the same run: S1, on every compiler and machine.
 */
#include <stdlib.h>
#include <string.h>

#include "cell.h"

#define NODES 5u
#define TRACE UINT64_C(0xf2d801d115aec0b2)
#define HEARD UINT64_C(0x11b7af56d10ee9e4)

/* Five nodes that gossip, write and sync what they hear, while faults of every kind befall them. */
struct mix {
    struct cell *cell;
    struct station {
        struct mix *mix;
        uint32_t self;
        struct env *env;
        struct env_file *file;
        struct env_timer timer;
        struct env_job job;
        bool writing;
        uint64_t heard, shown;
    } stations[NODES];
};

static void say(struct station *s, uint32_t to)
{
    uint64_t words[4] = {s->heard, s->shown, s->self, 0};
    struct env_iov pieces[2] = {{words, sizeof words}, {words, (size_t)(s->heard % 32)}};
    struct net *net = s->mix->cell->nodes[s->self].net;
    net->ops->send(net, to, pieces, 2);
}

static void write_run(struct env_job *job)
{
    struct station *s = OWNER(job, struct station, job);
    struct env_iov piece = {&s->heard, sizeof s->heard};
    s->env->ops->file_write(s->file, s->heard % 100000, &piece, 1);
    if (!sim_crashed(s->env) && s->heard % 4 == 0)
        s->env->ops->file_sync(s->file);
}

static void write_done(struct env_job *job)
{
    struct station *s = OWNER(job, struct station, job);
    s->writing = false;
    say(s, (s->self + 1) % NODES);
}

static void hear(void *ctx, uint32_t from, struct bytes message)
{
    struct station *s = ctx;
    uint64_t word = 0;
    memcpy(&word, message.data, sizeof word);
    s->heard = (s->heard + word + from) * UINT64_C(0x9e3779b97f4a7c15) ^ message.len;
    if (s->writing)
        return;
    s->writing = true;
    s->env->ops->submit(s->env, &s->job);
}

static void tick(struct env_timer *timer)
{
    struct station *s = OWNER(timer, struct station, timer);
    s->shown ^= s->env->ops->mono_ns(s->env) + s->env->ops->wall_ns(s->env);
    for (uint32_t to = 0; to < NODES; to++)
        say(s, to);
    s->env->ops->timer_start(s->env, timer, 2 * MS);
}

static void station_start(struct mix *mix, uint32_t i)
{
    struct station *s = &mix->stations[i];
    struct cell_node *node = &mix->cell->nodes[i];
    *s = (struct station){.mix = mix, .self = i, .env = node->env};
    s->timer.fire = tick;
    s->job.run = write_run;
    s->job.done = write_done;
    node->net->ops->listen(node->net, hear, s);
    if (s->env->ops->file_open(s->env, "f", ENV_CREATE_OR_OPEN, &s->file) == OK)
        s->env->ops->timer_start(s->env, &s->timer, i * MS);
}

static void befall_link(struct sim *sim, uint64_t draw, uint32_t a, uint32_t b)
{
    struct sim_link link = sim_link_default();
    link.lost_per_million = link.twice_per_million = link.reordered_per_million = 50000;
    link.bytes_per_s = 1000000 + draw % 1000;
    switch (draw % 7) {
    case 0:
        sim_net_cut(sim, a, b, draw >> 8 & 1);
        break;
    case 1:
        sim_net_clog(sim, a, b, draw >> 8 & 1);
        break;
    case 2:
        sim_net_partition(sim, draw >> 8 & 31, draw >> 16 & 1);
        break;
    case 3:
        sim_net_slow(sim, a, 1 + (unsigned)(draw >> 8 & 7));
        break;
    case 4:
        sim_net_link(sim, a, b, draw >> 8 & 1 ? &link : NULL);
        break;
    case 5:
        sim_net_all(sim, &link);
        break;
    default:
        sim_net_heal(sim);
    }
}

static void befall_node(struct mix *mix, uint64_t draw, uint32_t a)
{
    struct env *env = mix->stations[a].env;
    switch (draw % 8) {
    case 0:
        sim_crash_at(env, 1 + (draw >> 8 & 3));
        break;
    case 1:
        sim_pause(env);
        break;
    case 2:
        sim_resume(env);
        break;
    case 3:
        sim_slow(env, 1 + (unsigned)(draw >> 8 & 7));
        break;
    case 4:
        sim_disk_stall(env, draw >> 40);
        break;
    case 5:
        sim_clock_drift(env, (int32_t)((draw >> 8) % 200001) - 100000);
        break;
    case 6:
        sim_wall_jump(env, (int64_t)(draw >> 40) - 5000000);
        break;
    default:
        sim_io_error_at(env, 1 + (draw >> 8 & 3));
    }
}

static uint64_t run(uint64_t seed, uint64_t *heard)
{
    struct mix mix = {.cell = cell_start(seed, NODES)};
    struct sim *sim = mix.cell->sim;
    for (uint32_t i = 0; i < NODES; i++)
        station_start(&mix, i);
    for (int i = 0; i < 400; i++) {
        uint64_t draw = sim_random(sim);
        uint32_t a = (uint32_t)(draw >> 50) % NODES, b = (uint32_t)(draw >> 54) % NODES;
        if (draw >> 63)
            befall_link(sim, draw & UINT64_C(0xffffffffffff), a, b);
        else
            befall_node(&mix, draw & UINT64_C(0xffffffffffff), a);
        sim_advance(sim, 5 * MS);
        for (uint32_t k = 0; k < NODES; k++) {
            if (!sim_crashed(mix.stations[k].env))
                continue;
            cell_restart(mix.cell, k);
            station_start(&mix, k);
        }
    }
    *heard = cell_figures(mix.cell).delivered;
    for (uint32_t k = 0; k < NODES; k++)
        *heard = *heard * 31 + mix.stations[k].heard;
    uint64_t trace = sim_trace(sim);
    assert_true(sim_events(sim) > 2000 && cell_figures(mix.cell).delivered > 1000);
    cell_end(mix.cell);
    return trace;
}

static void one_seed_one_run(void **state)
{
    uint64_t traces[20], heard[20];
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++)
        traces[seed] = run(seed, &heard[seed]);
    for (uint64_t seed = 0; seed < 20; seed++) {
        uint64_t again;
        assert_true(run(seed, &again) == traces[seed]);
        assert_true(again == heard[seed]);
        for (uint64_t other = 0; other < seed; other++)
            assert_true(traces[seed] != traces[other] && heard[seed] != heard[other]);
    }
}

/* What gcc and clang, optimising or not, have to agree on. It changes when the simulator draws or
 * orders anything in a new way: then every seed that was noted down means another run. */
static void the_run_is_the_same_everywhere(void **state)
{
    uint64_t heard = 0, trace = run(42, &heard);
    (void)state;
    if (trace != TRACE || heard != HEARD)
        fail_msg("trace 0x%016llx, heard 0x%016llx", (unsigned long long)trace,
                 (unsigned long long)heard);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_seed_one_run),
        cmocka_unit_test(the_run_is_the_same_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
