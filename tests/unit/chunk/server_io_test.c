/* SPDX-License-Identifier: MIT
 *
 * server_io_test.c: which reads of a chunk server need a worker, and which appends preallocate.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/chunk/client.h"
#include "core/chunk/copy_file.h"
#include "core/chunk/server.h"
#include "sim/network.h"
#include "sim/sim.h"

#define SECOND UINT64_C(1000000000)
#define PAGES  256u
#define READS  70u

static const struct chunk_name name = {7, 7};
static uint8_t frames[PAGES * CHUNK_FRAME];

static struct scene {
    struct sim *sim;
    struct sim_disk *disk;
    struct env_ops ops;
    struct copy_files files;
    struct chunk_server *server;
    struct chunk_client client;
    struct arena arena;
    struct reading {
        struct chunk_call call;
        uint32_t page, pages;
        enum err err;
    } reads[READS];
    uint32_t jobs;
    uint64_t reserved;
} s;

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message;
    arena_reset(&s.arena);
    assert_int_equal(wire_decode(bytes, &s.arena, &message), OK);
    if (ctx == s.server)
        chunk_server_deliver(s.server, from, &message);
    else
        chunk_client_answered(&s.client, from, &message);
}

static void count_job(void *ctx, uint32_t disk, struct env_job *job)
{
    struct env *env = ctx;
    (void)disk;
    s.jobs++;
    env->ops->submit(env, job);
}

static void append(uint32_t pages)
{
    const struct chunk_packet request = {
        .name = name, .pages = pages, .payload = {frames, (size_t)pages * CHUNK_FRAME}};
    assert_int_equal(copy_append(&s.files, &request, 1), OK);
}

static void answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct reading *read = OWNER(call, struct reading, call);
    read->err = err;
    if (err != OK)
        return;
    assert_int_equal(answer->payload.len, read->pages * CHUNK_FRAME);
    assert_memory_equal(answer->payload.data, frames + (size_t)read->page * CHUNK_FRAME,
                        answer->payload.len);
}

static void begin_read(struct reading *read, uint32_t page, uint32_t pages)
{
    *read = (struct reading){
        {.node = 1, .timeout_ns = SECOND, .done = answered}, page, pages, ERR_AGAIN};
    chunk_call(
        &s.client, &read->call,
        &(struct chunk_packet){.op = CHUNK_READ, .name = name, .page = page, .pages = pages});
}

static enum err read_pages(uint32_t page, uint32_t pages)
{
    begin_read(s.reads, page, pages);
    sim_advance(s.sim, SECOND);
    return s.reads->err;
}

/* The server has one copy, which a worker has just read. */
static int set_up(void **state)
{
    (void)state;
    s = (struct scene){.disk = sim_disk_new(), .files.disk = "/"};
    s.sim = sim_new(1, s.disk);
    struct env *env = s.files.env = sim_env(s.sim), *other = sim_env_add(s.sim, NULL);
    struct net *net = sim_net(env, 1), *client_net = sim_net(other, 2);
    arena_init(&s.arena);
    s.server = chunk_server_new(env, net, "/");
    chunk_server_set_workers(s.server, count_job, env);
    chunk_server_read_home_on_loop(s.server);
    chunk_client_init(&s.client, other, client_net, s.files.volume);
    net->ops->listen(net, deliver, s.server);
    client_net->ops->listen(client_net, deliver, NULL);
    for (size_t i = 0; i < sizeof frames; i++)
        frames[i] = (uint8_t)(i % 251);
    chunk_frames_make(&(struct chunk_place){s.files.volume, name.chunk, 0}, frames, PAGES);
    append(PAGES);
    assert_int_equal(read_pages(0, 1), OK);
    assert_int_equal(s.jobs, 1);
    s.jobs = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_stop(s.files.env);
    chunk_server_free(s.server);
    chunk_client_free(&s.client);
    arena_free(&s.arena);
    sim_free(s.sim);
    sim_disk_free(s.disk);
    return 0;
}

static void small_reads_of_a_copy_in_use_need_no_worker(void **state)
{
    (void)state;
    sim_again_per_mille(s.files.env, 500);
    for (uint32_t pages = 1; pages <= 14; pages++) {
        assert_int_equal(read_pages(pages * 3, pages), OK);
        assert_int_equal(read_pages(PAGES - pages, pages), OK);
    }
    assert_int_equal(s.jobs, 0);
    assert_int_equal(read_pages(0, 15), OK);
    assert_int_equal(s.jobs, 1);
    sim_advance(s.sim, 10 * SECOND);
    assert_int_equal(read_pages(0, 1), OK);
    assert_int_equal(s.jobs, 2);
}

static void a_damaged_short_or_missing_copy_is_reported(void **state)
{
    char path[COPY_PATH_MAX];
    (void)state;
    copy_path(&s.files, name, path);
    assert_int_equal(sim_disk_flip(s.disk, path, copy_offset(5) + 9, 0), OK);
    assert_int_equal(read_pages(4, 2), ERR_CORRUPT);
    assert_int_equal(read_pages(4, 1), OK);
    assert_int_equal(read_pages(PAGES - 1, 2), ERR_CORRUPT);
    assert_int_equal(copy_delete(&s.files, name), OK);
    assert_int_equal(read_pages(4, 1), ERR_NOENT);
}

static void stall_reads(void)
{
    sim_disk_stall(s.files.env, 2 * SECOND);
    for (uint32_t i = 0; i < READS; i++)
        begin_read(&s.reads[i], i, 1);
    sim_advance(s.sim, SECOND);
}

static void a_stalled_disk_holds_at_most_64_files_open(void **state)
{
    (void)state;
    stall_reads();
    sim_advance(s.sim, 3 * SECOND);
    for (uint32_t i = 0; i < READS; i++)
        assert_int_equal(s.reads[i].err, OK);
    assert_int_equal(s.jobs, READS - 64);
    stall_reads(); /* chunk_server_free asserts that it has released them */
}

static enum err refuse_reserve(struct env_file *file, uint64_t size)
{
    (void)file;
    s.reserved = size;
    return ERR_NOTSUP;
}

static void only_large_appends_ask_for_preallocation(void **state)
{
    (void)state;
    s.ops = *s.files.env->ops;
    s.ops.file_reserve = refuse_reserve;
    s.files.env->ops = &s.ops;
    append(PAGES / 2);
    assert_int_equal(s.reserved, 0);
    append(PAGES);
    assert_int_equal(s.reserved, COPY_HEADER + sizeof frames);
}

static void an_append_changes_no_stored_page(void **state)
{
    static uint8_t other[CHUNK_FRAME] = {1};
    struct chunk_packet request = {
        .op = CHUNK_APPEND, .name = name, .page = 1, .pages = 1, .payload = {other, sizeof other}};
    (void)state;
    chunk_frames_make(&(struct chunk_place){s.files.volume, name.chunk, 1}, other, 1);
    assert_int_equal(copy_append(&s.files, &request, 1), ERR_PERM);
    assert_int_equal(read_pages(0, 2), OK);
    request.payload.data = frames + CHUNK_FRAME; /* a request that is sent again */
    assert_int_equal(copy_append(&s.files, &request, 1), OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(small_reads_of_a_copy_in_use_need_no_worker),
        TEST(a_damaged_short_or_missing_copy_is_reported),
        TEST(a_stalled_disk_holds_at_most_64_files_open),
        TEST(an_append_changes_no_stored_page),
        TEST(only_large_appends_ask_for_preallocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
