/* SPDX-License-Identifier: MIT
 *
 * cast.c: how fast three members of a group order messages (core/multicast/cast.h), over the TLS
 * connections of nodes; bench/multicast.py runs it beside corosync.
 *
 *   cast_bench DIR keys                                    certificates for three nodes
 *   cast_bench DIR NODE SIZE OUTSTANDING COUNT ADDRESS...  a member; all nodes' host:port
 *
 * Node 2 says COUNT messages of SIZE bytes, OUTSTANDING at once, and prints how long the median
 * took until all members had done it, and how many there were in a second. The others end when
 * killed.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/multicast/cast.h"
#include "io/tls/transport.h"
#include "io/uv/awake.h"
#include "keys.h"
#include "latency.h"

static struct {
    uv_loop_t loop;
    uv_timer_t tick;
    uv_prepare_t prepare;
    struct awake awake;
    struct transport *transport;
    struct net *net;
    struct cast *cast;
    uint32_t self, size, outstanding;
    uint64_t count, said, sure, place, began_ns;
    uint64_t *at_ns; /* by message: when it was said, and then how long it took */
    uint64_t *places;
    uint8_t data[SIZE];
} me;

static void say_more(void)
{
    while (me.self == SAYS && me.said < me.count && me.said - me.sure < me.outstanding &&
           cast_say(me.cast, uv_hrtime(), (struct bytes){me.data, me.size}))
        me.at_ns[me.said++] = uv_hrtime();
}

static void count_sure(uint64_t place)
{
    uint64_t now = uv_hrtime();
    for (; me.sure < me.said && me.places[me.sure] && me.places[me.sure] <= place; me.sure++) {
        me.at_ns[me.sure] = now - me.at_ns[me.sure];
        if (me.sure == FIRST)
            me.began_ns = now;
    }
    if (me.sure == me.count)
        report(me.at_ns, me.count, uv_hrtime() - me.began_ns);
}

static void pump(void)
{
    struct cast_action action;
    uint64_t before = me.place;
    while (cast_next(me.cast, &action)) {
        struct env_iov piece = {(void *)(uintptr_t)action.bytes.data, action.bytes.len};
        if (action.kind == CAST_SEND)
            me.net->ops->send(me.net, action.node, &piece, 1);
        if (action.kind == CAST_DELIVER || action.kind == CAST_VIEW)
            me.place = action.place;
        if (action.kind == CAST_DELIVER && action.member.node == me.self)
            me.places[action.number - 1] = action.place;
        if (action.kind == CAST_SURE && me.self == SAYS)
            count_sure(action.place);
    }
    if (me.place == before)
        return;
    cast_done(me.cast, uv_hrtime(), me.place);
    pump();
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    (void)ctx;
    cast_hear(me.cast, uv_hrtime(), from, bytes);
}

/* Once for all messages that came together. */
static void turn(uv_prepare_t *prepare)
{
    (void)prepare;
    pump();
    say_more();
    pump();
}

static void tick(uv_timer_t *timer)
{
    (void)timer;
    cast_tick(me.cast, uv_hrtime());
}

static void open_all(const char *dir, char **addresses)
{
    struct store_error error;
    char name[16];
    snprintf(name, sizeof name, "n%u", me.self);
    INVARIANT(uv_loop_init(&me.loop) == 0);
    struct transport_options options = {.loop = &me.loop,
                                        .dir = dir,
                                        .name = name,
                                        .self = me.self,
                                        .listen = addresses[me.self - 1]};
    if (transport_open(&options, &me.transport, &error) != OK) {
        fprintf(stderr, "%s\n", error.text);
        exit(1);
    }
    for (uint32_t i = 1; i <= NODES; i++)
        transport_place(me.transport, i, addresses[i - 1]);
    me.net = transport_net(me.transport);
    me.net->ops->listen(me.net, deliver, NULL);
    awake_open(&me.awake, &me.loop);
    awake_watch(&me.awake);
}

int main(int argc, char **argv)
{
    struct cast_view view = {.number = 1, .count = NODES, .members = {{1, 1}, {2, 1}, {3, 1}}};
    if (argc == 3 && strcmp(argv[2], "keys") == 0) {
        make_keys(argv[1], NODES);
        return 0;
    }
    if (argc != 6 + (int)NODES)
        return 2;
    signal(SIGPIPE, SIG_IGN);
    me.self = (uint32_t)strtoul(argv[2], NULL, 10);
    me.size = (uint32_t)strtoul(argv[3], NULL, 10);
    me.outstanding = (uint32_t)strtoul(argv[4], NULL, 10);
    me.count = FIRST + strtoull(argv[5], NULL, 10);
    INVARIANT(me.self >= 1 && me.self <= NODES && me.size <= SIZE);
    me.at_ns = zarray(me.count, sizeof *me.at_ns);
    me.places = zarray(me.count, sizeof *me.places);
    open_all(argv[1], argv + 6);
    me.cast = cast_new(&(struct cast_options){
        .order = CAST_SEQUENCER, .self = {me.self, 1}, .timing = timing_of(2000000000)});
    cast_learn(me.cast, uv_hrtime(), &view);
    uv_prepare_init(&me.loop, &me.prepare);
    uv_prepare_start(&me.prepare, turn);
    uv_timer_init(&me.loop, &me.tick);
    uv_timer_start(&me.tick, tick, 0, 50);
    return uv_run(&me.loop, UV_RUN_DEFAULT);
}
