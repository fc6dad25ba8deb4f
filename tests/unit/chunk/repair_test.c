/* SPDX-License-Identifier: MIT
 *
 * repair_test.c: detection, repair, draining and rebalancing of copies, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/chunk/overview.h"
#include "world.h"

#define PAGES   64u /* of a chunk */
#define SIZE    ((size_t)PAGES * PAGE_BYTES)
#define REPLACE (4 * FAILOVER)
#define DISK    0x2au

static struct world world, *const w = &world;
static uint8_t data[SIZE], got[PAGES * CHUNK_FRAME];
static uint64_t ino;
static uint32_t chunks;

static int set_up(void **state)
{
    (void)state;
    world_new(w);
    w->replace_ns = REPLACE;
    ino = world_file(w, "file");
    chunks = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_free(w);
    return 0;
}

static struct bytes contents(uint32_t chunk)
{
    for (size_t page = 0; page < PAGES; page++)
        memset(data + page * PAGE_BYTES, (int)(1 + ((size_t)chunk * 7 + page) % 251), PAGE_BYTES);
    return (struct bytes){data, SIZE};
}

static void write_chunks(uint32_t count)
{
    for (; count--; chunks++)
        world_write(w, ino, chunks * SIZE, contents(chunks));
    world_settle(w);
    assert_int_equal(world_check(w), 0);
}

static struct chunk_record record_of(uint32_t chunk)
{
    return world_chunk(w, ino, (uint64_t)chunk * PAGES);
}

static struct server *server_of(const struct chunk_copy *copy)
{
    return &w->servers[copy->node - 1];
}

static struct copy_files files_of(const struct chunk_copy *copy)
{
    struct copy_files files = world_files(w, copy->node);
    files.disk = copy->disk ? "/second" : "/";
    files.number = copy->disk;
    return files;
}

static struct chunk_overview overview(void)
{
    struct chunk_overview out;
    assert_true(chunk_keeper_overview(w->keeper, &out));
    return out;
}

static struct chunk_status status(void)
{
    struct chunk_status out;
    chunk_keeper_status(w->keeper, &out);
    return out;
}

static void reads_all(void)
{
    for (uint32_t i = 0; i < chunks; i++) {
        struct fs_op op = {.code = FS_READ, .ino = ino, .offset = i * SIZE, .length = SIZE};
        assert_int_equal(world_do(w, op, got), OK);
        assert_true(memcmp(got, contents(i).data, SIZE) == 0);
    }
}

/* Copies that the record lists and that a server can read now. */
static uint32_t good_copies(uint32_t chunk)
{
    struct chunk_record record = record_of(chunk);
    uint32_t good = 0;
    for (const struct chunk_copy *c = record.copies; c < record.copies + record.copy_count; c++) {
        struct copy_files files = files_of(c);
        struct chunk_packet request = {.name = {record.id, c->id}, .pages = PAGES};
        good += !c->pending && !server_of(c)->deaf && copy_read(&files, &request, got) == OK;
    }
    return good;
}

static void disks_are_counted_right(void)
{
    struct chunk_overview o = overview();
    for (const struct chunk_peer *disk = o.disks; disk < o.disks + o.disk_count; disk++) {
        uint64_t copies = 0;
        for (uint32_t chunk = 0; chunk < chunks; chunk++) {
            struct chunk_record record = record_of(chunk);
            for (uint32_t i = 0; i < record.copy_count; i++)
                copies +=
                    record.copies[i].node == disk->node && record.copies[i].disk == disk->disk;
        }
        assert_int_equal(disk->counted.copies, copies);
        assert_int_equal(disk->counted.bytes, copies * SIZE);
    }
}

static void all_are_whole(void)
{
    disks_are_counted_right();
    for (uint32_t chunk = 0; chunk < chunks; chunk++) {
        struct chunk_record record = record_of(chunk);
        assert_int_equal(record.copy_count, w->copies);
        assert_int_equal(good_copies(chunk), w->copies);
        for (uint32_t i = 0; i < record.copy_count; i++) {
            const struct server *one = server_of(&record.copies[i]);
            assert_false(one->leaves || record.copies[i].damaged);
            for (uint32_t j = 0; j < i; j++)
                assert_true(one->rack ? one->rack != server_of(&record.copies[j])->rack
                                      : one != server_of(&record.copies[j]));
        }
    }
    assert_true(overview().current);
    assert_int_equal(overview().counts.missing + overview().counts.misplaced, 0);
    assert_int_equal(overview().counts.chunks, chunks);
    assert_int_equal(overview().left_ns, 0);
}

static void flip(uint32_t chunk, uint32_t copy, uint32_t page)
{
    struct chunk_record record = record_of(chunk);
    const struct chunk_copy *c = &record.copies[copy];
    struct copy_files files = files_of(c);
    char path[COPY_PATH_MAX];
    copy_path(&files, (struct chunk_name){record.id, c->id}, path);
    assert_int_equal(sim_disk_flip(server_of(c)->disk, path, COPY_HEADER + page * CHUNK_FRAME, 2),
                     OK);
}

static bool clones_run(void *ctx)
{
    (void)ctx;
    return overview().clones > 0;
}

/* --- lost nodes --- */

static void a_node_is_replaced_after_its_time_and_not_before(void **state)
{
    (void)state;
    write_chunks(8);
    struct server *lost = server_of(record_of(0).copies);
    lost->deaf = true;
    sim_advance(w->sim, REPLACE);
    assert_true(overview().counts.missing > 0);
    assert_in_range(overview().wait_ns, 1, REPLACE);
    assert_int_equal(status().repaired + overview().clones, 0);
    uint64_t missing = overview().counts.missing;
    world_settle(w);
    all_are_whole();
    assert_int_equal(status().repaired, missing);
    lost->deaf = false;
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), chunks * COPIES);
    reads_all();
}

static void copies_are_made_at_the_repair_rate(void **state)
{
    (void)state;
    write_chunks(32);
    w->repair_rate.bytes_per_s = SIZE;
    server_of(record_of(0).copies)->deaf = true;
    sim_advance(w->sim, REPLACE + 10000 * MS);
    assert_in_range(status().cloned_bytes, 8 * SIZE, 11 * SIZE);
    assert_true(overview().counts.missing > 0);
    w->repair_rate.bytes_per_s = 0;
    world_settle(w);
    all_are_whole();
}

static void no_node_is_replaced_if_the_contract_says_never(void **state)
{
    (void)state;
    write_chunks(1);
    w->replace_ns = 0;
    server_of(record_of(0).copies)->deaf = true;
    sim_advance(w->sim, 5 * REPLACE);
    assert_int_equal(overview().counts.missing, 1);
    assert_int_equal(overview().left_ns, UINT64_MAX);
}

static bool has_repaired(void *ctx)
{
    return status().repaired >= *(const uint64_t *)ctx;
}

static void the_fewest_copies_come_first(void **state)
{
    uint32_t singles[64], count = 0;
    (void)state;
    while (w->count < 5)
        world_add_server(w, 0);
    write_chunks(60);
    w->servers[0].deaf = w->servers[1].deaf = true;
    for (uint32_t i = 0; i < chunks; i++)
        if (good_copies(i) == 1)
            singles[count++] = i;
    assert_in_range(count, 8, 30);
    uint64_t enough = count + 6; /* so many clones run at once */
    assert_true(sim_run_until(w->sim, has_repaired, &enough, 3 * REPLACE));
    for (uint32_t i = 0; i < count; i++)
        assert_true(good_copies(singles[i]) > 1);
    world_settle(w);
    all_are_whole();
}

static void a_lost_copy_stays_listed_until_all_are_replaced(void **state)
{
    (void)state;
    write_chunks(1);
    struct chunk_record record = record_of(0);
    server_of(&record.copies[0])->deaf = server_of(&record.copies[1])->deaf = true;
    world_settle(w);
    assert_int_equal(good_copies(0), 2);
    assert_int_equal(record_of(0).copy_count, 4);
    assert_int_equal(overview().counts.unplaceable, 1);
    server_of(&record.copies[0])->deaf = server_of(&record.copies[1])->deaf = false;
    world_settle(w);
    all_are_whole();
    assert_int_equal(world_copies(w, NULL), COPIES);
}

static void a_stray_is_the_last_source(void **state)
{
    (void)state;
    write_chunks(1);
    struct server *first = server_of(record_of(0).copies);
    first->deaf = true;
    world_settle(w);
    all_are_whole();
    for (struct server *s = w->servers; s < w->servers + SERVERS; s++)
        s->deaf = true;
    sim_advance(w->sim, 3 * FAILOVER);
    first->deaf = false;
    world_add_server(w, 0);
    world_add_server(w, 0);
    world_settle(w);
    world_settle(w);
    all_are_whole();
    reads_all();
}

static void a_failed_disk_costs_only_its_own_records(void **state)
{
    uint64_t own = 0;
    (void)state;
    w->servers[3].leaves = true;
    write_chunks(60);
    w->servers[3].leaves = false;
    write_chunks(8);
    for (uint32_t i = 0; i < chunks; i++) {
        struct chunk_record record = record_of(i);
        for (uint32_t c = 0; c < record.copy_count; c++)
            own += record.copies[c].node == 4;
    }
    assert_in_range(own, 1, 8);
    const uint64_t before = status().reviewed;
    w->servers[3].deaf = true;
    sim_advance(w->sim, REPLACE);
    assert_int_equal(overview().counts.missing, own);
    world_settle(w);
    all_are_whole();
    assert_in_range(status().reviewed - before, own, 5 * own);
}

/* --- writing while nodes are away --- */

static void three_nodes_of_which_two_suffice(void)
{
    w->servers[3].leaves = true;
    w->least = 2;
    w->replace_ns = 100 * FAILOVER;
}

static uint64_t space_left(void)
{
    struct env_space space = {1, 1};
    chunk_keeper_left(w->keeper, &space);
    assert_true(space.available <= space.total);
    return space.available;
}

static void write_into_the_log(void)
{
    world_write(w, ino, chunks * SIZE, contents(chunks));
    chunks++;
    world_settle(w);
    assert_int_not_equal(world_check(w), 0);
}

static void chunks_get_fewer_copies_until_the_node_returns(void **state)
{
    (void)state;
    three_nodes_of_which_two_suffice();
    w->servers[2].deaf = true;
    write_chunks(3);
    assert_int_equal(world_copies(w, NULL), 3 * 2);
    assert_int_equal(overview().counts.missing, 3);
    assert_int_equal(overview().counts.unplaceable, 0);
    assert_in_range(overview().wait_ns, 1, w->replace_ns);
    assert_true(space_left() > SIZE);
    w->replace_ns = REPLACE;
    write_chunks(1);
    assert_int_equal(overview().counts.unplaceable, 4);
    w->servers[2].deaf = false;
    world_settle(w);
    all_are_whole();
    reads_all();
}

static void no_chunk_gets_fewer_copies_than_least(void **state)
{
    (void)state;
    three_nodes_of_which_two_suffice();
    w->servers[1].deaf = w->servers[2].deaf = true;
    write_into_the_log();
    assert_int_equal(world_copies(w, NULL), 0);
    assert_int_equal(space_left(), 1);
}

static void a_chunk_gets_as_many_copies_as_domains_answer(void **state)
{
    (void)state;
    w->copies = 4;
    w->least = 1;
    w->servers[0].deaf = true;
    write_chunks(1);
    assert_int_equal(good_copies(0), 3);
}

static void a_full_node_is_no_reason_for_fewer_copies(void **state)
{
    (void)state;
    three_nodes_of_which_two_suffice();
    sim_disk_capacity(w->servers[2].disk, SIZE / 2);
    write_into_the_log();
    assert_int_equal(world_copies(w, NULL), 0);
}

static void a_chunk_with_fewer_copies_drains_only_when_it_is_whole(void **state)
{
    (void)state;
    three_nodes_of_which_two_suffice();
    w->servers[2].deaf = true;
    write_chunks(1);
    w->servers[0].leaves = true;
    w->servers[3].leaves = false;
    world_settle(w);
    assert_int_equal(good_copies(0), 3);
    assert_int_equal(overview().disks[0].counted.copies, 1);
    assert_int_equal(overview().counts.unplaceable, 1);
    w->servers[2].deaf = false;
    world_settle(w);
    all_are_whole();
    assert_int_equal(overview().disks[0].counted.copies, 0);
}

/* --- missing and damaged copies --- */

static void a_wiped_disk_is_noticed_and_filled_again(void **state)
{
    (void)state;
    w->servers[3].leaves = true;
    write_chunks(5);
    sim_stop(w->servers[0].env);
    sim_disk_lose(w->servers[0].disk);
    world_restart(&w->servers[0]);
    world_settle(w);
    all_are_whole();
    assert_int_equal(status().damaged, 5);
}

static void a_reader_reports_a_damaged_copy(void **state)
{
    (void)state;
    write_chunks(1);
    flip(0, 0, 5);
    reads_all();
    sim_advance(w->sim, FAILOVER);
    all_are_whole();
    assert_int_equal(world_copies(w, NULL), COPIES);
}

static void copies_that_are_all_damaged_give_a_whole_one(void **state)
{
    (void)state;
    write_chunks(1);
    flip(0, 0, 3);
    flip(0, 1, 30);
    flip(0, 2, 60);
    assert_true(chunk_keeper_scrub(w->keeper));
    world_settle(w);
    all_are_whole();
    reads_all();
}

static void a_chunk_beyond_repair_is_counted_and_left_alone(void **state)
{
    (void)state;
    write_chunks(2);
    for (uint32_t copy = 0; copy < COPIES; copy++)
        flip(0, copy, 30);
    assert_true(chunk_keeper_scrub(w->keeper));
    world_settle(w);
    struct stamp last = store_last_stamp(w->store);
    world_settle(w);
    assert_false(chunk_keeper_scrubbed(w->keeper).running);
    assert_int_equal(overview().counts.unreadable, 1);
    assert_int_equal(stamp_compare(last, store_last_stamp(w->store)), 0);
    struct fs_op op = {.code = FS_READ, .ino = ino, .length = SIZE / 4};
    assert_int_equal(world_do(w, op, got), OK); /* the other pages can still be read */
}

static bool scrub_has_ended(void *ctx)
{
    (void)ctx;
    return !chunk_keeper_scrubbed(w->keeper).running;
}

static void a_scrub_ends_when_its_repairs_are_made(void **state)
{
    (void)state;
    write_chunks(9);
    flip(2, 1, 63);
    flip(8, 2, 0);
    assert_true(chunk_keeper_scrub(w->keeper));
    assert_true(sim_run_until(w->sim, scrub_has_ended, NULL, 4 * FAILOVER));
    struct chunk_scrub scrub = chunk_keeper_scrubbed(w->keeper);
    assert_true(scrub.damaged == 2 && scrub.skipped == 0 && scrub.copies >= 9 * COPIES - 2);
    all_are_whole();
}

static void the_periodic_scrub_covers_all_chunks_across_reigns(void **state)
{
    (void)state;
    write_chunks(12);
    for (uint32_t i = 0; i < chunks; i++)
        flip(i, i % COPIES, i);
    for (uint32_t i = 0; i < 7; i++, w->reign++)
        sim_advance(w->sim, 30 * FAILOVER);
    world_settle(w);
    all_are_whole();
}

/* --- moving copies --- */

static void a_node_drains_and_keeps_its_copies_until_then(void **state)
{
    (void)state;
    write_chunks(1);
    server_of(record_of(0).copies)->leaves = true;
    w->stable = store_last_stamp(w->store);
    world_settle(w);
    assert_int_equal(good_copies(0), COPIES);
    assert_int_equal(world_copies(w, NULL), COPIES); /* the new id is not stable */
    assert_int_equal(overview().counts.misplaced, 1);
    w->stable = STAMP_ZERO;
    world_settle(w);
    all_are_whole();
    assert_int_equal(world_copies(w, NULL), COPIES);
}

static void the_next_primary_finishes_the_work(void **state)
{
    (void)state;
    write_chunks(10);
    w->servers[0].leaves = true;
    assert_true(sim_run_until(w->sim, clones_run, NULL, FAILOVER));
    sim_advance(w->sim, 3 * MS);
    w->reign++;
    world_settle(w);
    all_are_whole();
    assert_int_equal(world_copies(w, NULL), chunks * COPIES);
}

static void fewer_copies_keep_a_verified_one(void **state)
{
    (void)state;
    write_chunks(1);
    flip(0, 0, 9);
    w->copies = 1;
    world_settle(w);
    all_are_whole();
    w->copies = 4;
    world_settle(w);
    all_are_whole();
}

static void a_new_node_fills_and_then_nothing_moves(void **state)
{
    const uint64_t bytes = 20 * SIZE;
    uint64_t least = UINT64_MAX, most = 0;
    (void)state;
    for (uint32_t i = 0; i < SERVERS; i++)
        sim_disk_capacity(w->servers[i].disk, bytes);
    write_chunks(18);
    world_add_server(w, bytes);
    for (uint32_t i = 0; i < 30; i++) {
        reads_all();
        sim_advance(w->sim, FAILOVER / 8);
    }
    world_settle(w);
    all_are_whole();
    for (uint32_t i = 0; i < w->count; i++) {
        uint64_t used = sim_disk_used(w->servers[i].disk);
        least = used < least ? used : least;
        most = used > most ? used : most;
    }
    assert_in_range(most - least, 0, bytes / 10);
    uint64_t moved = status().moved;
    assert_in_range(moved, 9, 20);
    sim_advance(w->sim, 40 * FAILOVER);
    assert_int_equal(status().moved, moved);
}

static void a_held_volume_deletes_nothing(void **state)
{
    (void)state;
    write_chunks(2);
    w->holds = true;
    world_truncate(w, ino, SIZE);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 2 * COPIES);
    w->holds = false;
    sim_advance(w->sim, FAILOVER);
    assert_int_equal(world_copies(w, NULL), COPIES);
}

/* --- racks --- */

static void copies_spread_when_nodes_get_racks(void **state)
{
    (void)state;
    while (w->count < 6)
        world_add_server(w, 0);
    write_chunks(10);
    for (uint32_t i = 0; i < w->count; i++)
        w->servers[i].rack = 1 + i / 2;
    world_settle(w);
    const uint64_t moved = status().moved;
    assert_in_range(moved, 1, 10);
    write_chunks(10);
    all_are_whole();
    assert_int_equal(status().moved, moved);
    assert_int_equal(world_copies(w, NULL), chunks * COPIES);
}

static void two_hundred_nodes_lose_a_rack(void **state)
{
    (void)state;
    while (w->count < 200)
        world_add_server(w, 0);
    for (uint32_t i = 0; i < w->count; i++)
        w->servers[i].rack = 1 + i % 5;
    write_chunks(100);
    for (uint32_t i = 0; i < w->count; i += 5)
        w->servers[i].deaf = true;
    assert_true(sim_run_until(w->sim, clones_run, NULL, 2 * REPLACE));
    assert_true(overview().clones >= 30); /* many nodes at once */
    reads_all();
    sim_advance(w->sim, 2 * FAILOVER);
    all_are_whole();
}

/* --- several disks --- */

static void label(bool there)
{
    struct copy_files files = files_of(&(struct chunk_copy){.node = 1, .disk = DISK});
    const struct env_ops *ops = files.env->ops;
    char path[COPY_PATH_MAX];
    struct env_file *file;
    copy_label_path(&files, path);
    assert_int_equal(there ? ops->file_open(files.env, path, ENV_CREATE, &file)
                           : ops->file_remove(files.env, path),
                     OK);
    if (there)
        ops->file_close(file);
}

static void add_second_disk(void)
{
    struct env *env = w->servers[0].env;
    assert_int_equal(env->ops->dir_make(env, "/second"), OK);
    assert_int_equal(env->ops->dir_make(env, "/second/chunks"), OK);
    label(true);
    chunk_server_set_disk(w->servers[0].server, DISK, "/second", CHUNK_DISK_IN_USE);
}

static uint32_t on_second_disk(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < chunks; i++) {
        struct chunk_record record = record_of(i);
        for (uint32_t c = 0; c < record.copy_count; c++)
            count += record.copies[c].disk == DISK;
    }
    return count;
}

static void a_second_disk_fills_and_drains(void **state)
{
    (void)state;
    add_second_disk();
    write_chunks(12);
    all_are_whole();
    assert_true(on_second_disk() > 0);
    chunk_server_set_disk(w->servers[0].server, DISK, "/second", CHUNK_DISK_DRAINING);
    write_chunks(4);
    all_are_whole();
    assert_int_equal(on_second_disk(), 0);
    assert_int_equal(world_copies(w, NULL), chunks * COPIES + 1); /* and the label */
}

static void an_unmounted_disk_is_away_and_not_empty(void **state)
{
    (void)state;
    add_second_disk();
    write_chunks(12);
    label(false);
    sim_advance(w->sim, REPLACE - FAILOVER);
    reads_all();
    assert_int_equal(overview().counts.missing, on_second_disk());
    assert_int_equal(status().damaged + status().repaired, 0);
    world_settle(w);
    all_are_whole();
    assert_int_equal(on_second_disk(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_is_replaced_after_its_time_and_not_before),
        TEST(copies_are_made_at_the_repair_rate),
        TEST(no_node_is_replaced_if_the_contract_says_never),
        TEST(the_fewest_copies_come_first),
        TEST(a_lost_copy_stays_listed_until_all_are_replaced),
        TEST(a_stray_is_the_last_source),
        TEST(a_failed_disk_costs_only_its_own_records),
        TEST(chunks_get_fewer_copies_until_the_node_returns),
        TEST(no_chunk_gets_fewer_copies_than_least),
        TEST(a_chunk_gets_as_many_copies_as_domains_answer),
        TEST(a_full_node_is_no_reason_for_fewer_copies),
        TEST(a_chunk_with_fewer_copies_drains_only_when_it_is_whole),
        TEST(a_wiped_disk_is_noticed_and_filled_again),
        TEST(a_reader_reports_a_damaged_copy),
        TEST(copies_that_are_all_damaged_give_a_whole_one),
        TEST(a_chunk_beyond_repair_is_counted_and_left_alone),
        TEST(a_scrub_ends_when_its_repairs_are_made),
        TEST(the_periodic_scrub_covers_all_chunks_across_reigns),
        TEST(a_node_drains_and_keeps_its_copies_until_then),
        TEST(the_next_primary_finishes_the_work),
        TEST(fewer_copies_keep_a_verified_one),
        TEST(a_new_node_fills_and_then_nothing_moves),
        TEST(a_held_volume_deletes_nothing),
        TEST(copies_spread_when_nodes_get_racks),
        TEST(two_hundred_nodes_lose_a_rack),
        TEST(a_second_disk_fills_and_drains),
        TEST(an_unmounted_disk_is_away_and_not_empty),

    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
