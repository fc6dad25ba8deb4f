/* SPDX-License-Identifier: MIT
 *
 * direct_test.c: loans, chains and references. The test plays the client, whose own code runs in
 * client/direct_test.c, and in the scenarios chunks-direct and chunks-write-back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/chunk/client.h"
#include "core/chunk/direct.h"
#include "core/registry/records.h"
#include "sim/network.h"
#include "world.h"

#define PAGE    PAGE_BYTES
#define BYTES   32768u /* of each append: 8 pages */
#define PRIMARY 300u
#define SESSION 77u

static struct world world, *const w = &world;
static uint8_t data[BYTES], got[4 * BYTES];
static uint64_t ino;

static struct client {
    struct env *env;
    struct chunk_client calls;
    struct chunk_call call;
    bool over;
    enum err err;
    uint32_t suspect;
    uint64_t chunk;
    struct chunk_copy copies[COPIES];
    uint32_t copy_count;
} client;

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message;
    (void)ctx;
    arena_reset(&w->arena);
    assert_int_equal(wire_decode(bytes, &w->arena, &message), OK);
    chunk_client_answered(&client.calls, from, &message);
}

static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    client = (struct client){.env = sim_env_add(w->sim, NULL)};
    struct net *net = sim_net(client.env, PRIMARY + 1);
    net->ops->listen(net, deliver, NULL);
    chunk_client_init(&client.calls, client.env, net, store_identity(w->store)->uuid);
    client.calls.session = SESSION;
    ino = world_file(w, "file");
    sim_advance(w->sim, FAILOVER);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    chunk_client_free(&client.calls);
    world_free(w);
    return 0;
}

/* --- the client's part --- */

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    (void)call;
    client.over = true;
    client.err = err;
    client.suspect = answer->source_failed ? answer->source.node : 0;
    if (err != OK || answer->op != CHUNK_LEND)
        return;
    assert_in_range(answer->chain_count, w->least ? w->least : COPIES, COPIES);
    client.copy_count = answer->chain_count;
    client.chunk = answer->name.chunk;
    memcpy(client.copies, answer->chain, client.copy_count * sizeof *client.copies);
}

static bool is_over(void *ctx)
{
    (void)ctx;
    return client.over;
}

/* AGAIN: no answer within a failover time. */
static enum err call(uint32_t node, const struct chunk_packet *request)
{
    client.call = (struct chunk_call){.node = node, .timeout_ns = FAILOVER, .done = answered};
    client.over = false;
    chunk_call(&client.calls, &client.call, request);
    return sim_run_until(w->sim, is_over, NULL, FAILOVER) ? client.err : ERR_AGAIN;
}

static enum err borrow(uint32_t shunned)
{
    return call(PRIMARY,
                &(struct chunk_packet){.op = CHUNK_LEND, .ino = ino, .source.node = shunned});
}

static enum err append(uint32_t offset)
{
    static uint8_t frames[BYTES / PAGE * CHUNK_FRAME];
    memcpy(frames, data, sizeof data);
    chunk_frames_make(&(struct chunk_place){client.calls.volume, client.chunk, offset / PAGE},
                      frames, BYTES / PAGE);
    return call(client.copies[0].node, &(struct chunk_packet){.op = CHUNK_APPEND,
                                                              .name = {client.chunk, client.chunk},
                                                              .page = offset / PAGE,
                                                              .pages = BYTES / PAGE,
                                                              .chain = client.copies + 1,
                                                              .chain_count = client.copy_count - 1,
                                                              .wait_ms = FAILOVER / MS / 2,
                                                              .payload = {frames, sizeof frames}});
}

/* A write of `data`, which lies at `offset` of the chunk; the primary gets only its edges. */
static enum err refer(struct fs_op op, uint32_t offset, uint64_t session)
{
    static uint8_t edges[BYTES];
    struct chunk_direct direct = {.session = session,
                                  .reference = {0, BYTES, client.chunk, offset, 0, NULL},
                                  .head = PAGE,
                                  .tail = PAGE};
    memcpy(edges, data, PAGE);
    memcpy(edges + BYTES - PAGE, data + BYTES - PAGE, PAGE);
    op.code = FS_WRITE;
    op.ino = op.ino ? op.ino : ino;
    op.value = (struct bytes){edges, sizeof edges};
    w->direct = &direct;
    enum err err = world_do(w, op, NULL);
    w->direct = NULL;
    assert_int_equal(direct.refused, err == ERR_AGAIN);
    return err;
}

static enum err refer_at(uint32_t offset)
{
    return refer((struct fs_op){.offset = offset}, offset, SESSION);
}

static void has_data_at(uint64_t offset)
{
    struct fs_op op = {.code = FS_READ, .ino = ino, .offset = offset, .length = sizeof data};
    assert_int_equal(world_do(w, op, got), OK);
    assert_int_equal(w->request.result.length, sizeof data);
    assert_true(memcmp(got, data, sizeof data) == 0);
}

/* --- tests --- */

static void a_stream_becomes_one_extent_and_leaves_nothing_in_the_log(void **state)
{
    struct object_version first;
    (void)state;
    world_write(w, ino, PAGE, (struct bytes){data, PAGE});
    assert_int_equal(borrow(0), OK);
    for (uint32_t offset = 0; offset < 3 * BYTES; offset += BYTES) {
        assert_int_equal(append(offset), OK);
        assert_int_equal(refer_at(offset), OK);
        has_data_at(offset);
    }
    assert_int_equal(world_check(w), 0);
    assert_int_equal(store_get(w->store, key_extent(ino, BYTES / PAGE - 1), STAMP_MAX, &first), OK);
    assert_false(first.present);
    assert_int_equal(append(3 * BYTES), OK);
    assert_int_equal(refer((struct fs_op){.offset = 0}, 3 * BYTES, SESSION), OK);
    assert_int_equal(world_chunk(w, ino, 0).live, 3 * BYTES / PAGE);
    world_check(w);
    world_truncate(w, ino, 0);
    world_settle(w);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
}

static void records_are_appended_at_any_offset_without_padding(void **state)
{
    (void)state;
    world_write(w, ino, 0, (struct bytes){data, 100});
    assert_int_equal(borrow(0), OK);
    for (uint32_t offset = 0; offset < 2 * BYTES; offset += BYTES) {
        assert_int_equal(append(offset), OK);
        assert_int_equal(refer((struct fs_op){.flags = FS_WRITE_APPEND}, offset, SESSION), OK);
    }
    assert_int_equal(w->request.result.attr.size, 100 + 2 * BYTES);
    has_data_at(100);
    has_data_at(100 + BYTES);
    world_check(w);
}

static void a_chunk_is_lent_when_its_id_is_stable(void **state)
{
    (void)state;
    w->stable = store_last_stamp(w->store);
    assert_int_equal(borrow(0), ERR_AGAIN);
    w->stable = STAMP_ZERO;
    assert_true(sim_run_until(w->sim, is_over, NULL, FAILOVER));
    assert_int_equal(client.err, OK);
}

static void an_append_waits_for_the_whole_chain_and_names_the_silent_copy(void **state)
{
    (void)state;
    assert_int_equal(borrow(0), OK);
    uint32_t last = client.copies[COPIES - 1].node;
    w->servers[last - 1].deaf = true;
    assert_int_equal(append(0), ERR_TIMEOUT);
    assert_int_equal(client.suspect, last);
    w->servers[last - 1].deaf = false;
    for (uint32_t round = 0; round < 4; round++) {
        assert_int_equal(borrow(last), OK);
        for (uint32_t i = 0; i < COPIES; i++)
            assert_int_not_equal(client.copies[i].node, last);
    }
}

/* Returns the bits of its nodes. */
static uint32_t borrow_copyset(void)
{
    uint32_t set = 0;
    assert_int_equal(borrow(0), OK);
    for (uint32_t i = 0; i < COPIES; i++)
        set |= 1u << client.copies[i].node;
    return set;
}

static void the_copyset_with_less_left_to_write_gets_the_next_chunk(void **state)
{
    (void)state;
    while (w->count < 2 * COPIES)
        world_add_server(w, 0);
    sim_advance(w->sim, FAILOVER);
    uint32_t behind = borrow_copyset(), ahead = borrow_copyset();
    assert_int_equal(append(0), OK);
    assert_int_equal(refer_at(0), OK);
    for (uint32_t round = 0; round < 8; round++) {
        assert_int_equal(borrow_copyset(), ahead);
        assert_int_equal(borrow_copyset(), behind);
    }
}

static void busy_disks_stay_in_their_copysets(void **state)
{
    uint32_t sets[2] = {0};
    (void)state;
    while (w->count < 2 * COPIES)
        world_add_server(w, 0);
    sim_advance(w->sim, FAILOVER);
    for (uint32_t round = 0; round < 12; round++) {
        uint32_t set = borrow_copyset();
        if (round < 2)
            sets[round] = set;
        assert_true(set == sets[0] || set == sets[1]);
    }
    assert_int_equal(sets[0] & sets[1], 0);
}

static const struct env_ops *plain_ops;
static uint32_t syncs, stored;

static enum err count_sync(struct env_file *file)
{
    syncs++;
    return plain_ops->file_sync(file);
}

static void count_stored(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    (void)call;
    (void)answer;
    stored += err == OK;
}

static void appends_that_wait_share_a_sync(void **state)
{
    enum { APPENDS = 4 };
    static uint8_t frames[APPENDS * CHUNK_FRAME];
    struct chunk_call calls[APPENDS];
    struct env *env = w->servers[0].env;
    struct env_ops counting = *(plain_ops = env->ops);
    struct copy_files files = world_files(w, 1);
    struct chunk_packet request = {.op = CHUNK_APPEND, .name = {UINT64_MAX, 1}, .pages = 1};
    (void)state;
    counting.file_sync = count_sync;
    env->ops = &counting;
    memcpy(frames, data, (size_t)APPENDS * PAGE);
    chunk_frames_make(&(struct chunk_place){files.volume, request.name.chunk, 0}, frames, APPENDS);
    sim_disk_stall(env, FAILOVER / 2);
    for (; request.page < APPENDS; request.page++) {
        struct chunk_call *one = &calls[request.page];
        *one = (struct chunk_call){.node = 1, .timeout_ns = FAILOVER, .done = count_stored};
        request.payload = (struct bytes){frames + (size_t)request.page * CHUNK_FRAME, CHUNK_FRAME};
        chunk_call(&client.calls, one, &request);
        sim_advance(w->sim, 10 * MS);
    }
    sim_advance(w->sim, FAILOVER);
    env->ops = plain_ops;
    assert_int_equal(stored, APPENDS);
    assert_int_equal(syncs, 2);
    request = (struct chunk_packet){.name = request.name, .pages = APPENDS};
    assert_int_equal(copy_read(&files, &request, got), OK);
    assert_memory_equal(got, frames, sizeof frames);
}

static void a_reference_needs_a_loan(void **state)
{
    (void)state;
    assert_int_equal(borrow(0), OK);
    assert_int_equal(append(0), OK);
    assert_int_equal(refer((struct fs_op){0}, 0, SESSION + 1), ERR_AGAIN);
    assert_int_equal(refer((struct fs_op){.ino = world_file(w, "other")}, 0, SESSION), ERR_AGAIN);
    assert_int_equal(refer_at(0), OK);
    assert_int_equal(refer((struct fs_op){.offset = BYTES}, 0, SESSION), ERR_AGAIN); /* twice */
    assert_int_equal(append(BYTES), OK);
    w->reign++;
    assert_int_equal(refer_at(BYTES), ERR_AGAIN);

    sim_advance(w->sim, FAILOVER);
    assert_int_equal(borrow(0), OK);
    assert_int_equal(append(0), OK);
    w->servers[client.copies[1].node - 1].leaves = true;
    sim_advance(w->sim, FAILOVER / 8);
    assert_int_equal(refer_at(0), ERR_AGAIN);
    has_data_at(0);
    world_check(w);
}

static void a_loan_with_fewer_copies_ends_when_the_node_returns(void **state)
{
    (void)state;
    w->least = 2;
    w->servers[2].deaf = w->servers[3].deaf = true;
    sim_advance(w->sim, 3 * FAILOVER);
    assert_int_equal(borrow(0), OK);
    assert_int_equal(client.copy_count, 2);
    sim_advance(w->sim, FAILOVER);
    assert_int_equal(append(0), OK);
    assert_int_equal(refer_at(0), OK);
    assert_int_equal(append(BYTES), OK);
    w->servers[2].deaf = false;
    sim_advance(w->sim, 4 * FAILOVER);
    assert_int_equal(refer_at(BYTES), ERR_AGAIN);
    assert_int_equal(world_chunk(w, ino, 0).copy_count, COPIES);
    w->servers[0].deaf = w->servers[1].deaf = true;
    has_data_at(0);
    sim_advance(w->sim, 3 * FAILOVER);
    assert_int_equal(borrow(0), ERR_NOSPC);
}

static void a_late_first_append_leaves_no_stray(void **state)
{
    struct chunk_status status;
    (void)state;
    assert_int_equal(borrow(0), OK);
    struct server *paused = &w->servers[client.copies[0].node - 1];
    paused->deaf = true;
    sim_advance(w->sim, 20 * FAILOVER);
    paused->deaf = false;
    assert_int_equal(append(0), OK);
    sim_advance(w->sim, 6 * FAILOVER);
    chunk_keeper_status(w->keeper, &status);
    assert_int_equal(status.collected, 1);
    assert_int_equal(status.strays, 0);
    assert_int_equal(world_copies(w, NULL), 0);
}

static void a_client_can_delete_nothing(void **state)
{
    (void)state;
    assert_int_equal(borrow(0), OK);
    assert_int_equal(append(0), OK);
    struct chunk_packet request = {.op = CHUNK_DELETE,
                                   .names = &(struct chunk_name){client.chunk, client.chunk},
                                   .name_count = 1};
    struct message message = {.kind = MESSAGE_CHUNK_REQUEST};
    memcpy(message.volume, client.calls.volume, sizeof message.volume);
    for (uint32_t from = RECORD_NODE_LAST + 1; from >= RECORD_NODE_LAST; from--) {
        message.body = chunk_packet_encode(&request, &w->arena);
        chunk_server_deliver(w->servers[client.copies[0].node - 1].server, from, &message);
        sim_advance(w->sim, FAILOVER / 2);
        assert_int_equal(world_copies(w, NULL), from > RECORD_NODE_LAST ? COPIES : COPIES - 1);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stream_becomes_one_extent_and_leaves_nothing_in_the_log),
        TEST(records_are_appended_at_any_offset_without_padding),
        TEST(a_chunk_is_lent_when_its_id_is_stable),
        TEST(an_append_waits_for_the_whole_chain_and_names_the_silent_copy),
        TEST(the_copyset_with_less_left_to_write_gets_the_next_chunk),
        TEST(busy_disks_stay_in_their_copysets),
        TEST(appends_that_wait_share_a_sync),
        TEST(a_reference_needs_a_loan),
        TEST(a_loan_with_fewer_copies_ends_when_the_node_returns),
        TEST(a_late_first_append_leaves_no_stray),
        TEST(a_client_can_delete_nothing),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
