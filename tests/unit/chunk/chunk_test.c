/* SPDX-License-Identifier: MIT
 *
 * chunk_test.c: migration, reading and collection of chunks, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/base/chance.h"
#include "core/chunk/account.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/replica/changes.h"
#include "world.h"

#define PAGE  ((size_t)PAGE_BYTES)
#define SIZE  (64 * PAGE) /* one chunk */
#define MOST  (256 * PAGE)
#define PUNCH 3u

static struct world world, *const w = &world;
static uint8_t data[MOST], got[MOST];
static uint64_t ino;

/* A file of one chunk, still in the log. */
static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < MOST; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    ino = world_file(w, "file");
    world_write(w, ino, 0, (struct bytes){data, SIZE});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_free(w);
    return 0;
}

static enum err read_at(uint64_t file, uint64_t txn)
{
    memset(got, 0xee, MOST);
    return world_do(w, (struct fs_op){.code = FS_READ, .ino = file, .length = MOST, .txn = txn},
                    got);
}

static void reads(const uint8_t *bytes, size_t size)
{
    assert_int_equal(read_at(ino, 0), OK);
    assert_int_equal(w->request.result.length, size);
    assert_true(memcmp(got, bytes, size) == 0);
}

static struct chunk_name name_of(const struct chunk_record *record)
{
    return (struct chunk_name){record->id, record->id};
}

/* --- migration --- */

static void large_files_migrate_and_small_ones_stay(void **state)
{
    uint64_t bytes;
    (void)state;
    world_write(w, world_file(w, "small"), 0, (struct bytes){data, 32 * PAGE});
    assert_int_not_equal(store_identity(w->store)->format, FORMAT_CHUNKS);
    world_settle(w);
    assert_int_equal(world_check(w), 1);
    assert_int_equal(world_copies(w, &bytes), COPIES);
    assert_int_equal(bytes, COPIES * (COPY_HEADER + 64 * CHUNK_FRAME));
    assert_int_equal(store_identity(w->store)->format, FORMAT_CHUNKS);
    reads(data, SIZE);
}

static void a_log_volume_has_no_chunks_until_it_is_switched(void **state)
{
    (void)state;
    w->logs = true;
    world_settle(w);
    assert_false(store_has_chunks(w->store));
    w->logs = false;
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    reads(data, SIZE);
}

static void data_stays_in_the_log_while_too_few_servers_answer(void **state)
{
    (void)state;
    w->servers[0].deaf = w->servers[1].deaf = true;
    world_settle(w);
    assert_int_equal(world_check(w), 2);
    w->servers[0].deaf = false;
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    assert_int_equal(world_copies(w, NULL), COPIES);
}

static bool has_chunks(void *ctx)
{
    return store_has_chunks(((struct world *)ctx)->store);
}

static void no_byte_is_written_before_the_id_is_stable(void **state)
{
    (void)state;
    w->stable = store_last_stamp(w->store);
    world_settle(w);
    assert_true(store_has_chunks(w->store));
    assert_int_equal(world_copies(w, NULL), 0);
}

static void every_copy_is_complete_before_the_extents(void **state)
{
    (void)state;
    w->servers[0].deaf = true;
    assert_true(sim_run_until(w->sim, has_chunks, w, FAILOVER));
    w->servers[1].deaf = true;
    world_settle(w);
    assert_int_equal(world_check(w), 2);
}

static void a_write_during_migration_stays(void **state)
{
    (void)state;
    assert_true(sim_run_until(w->sim, has_chunks, w, FAILOVER));
    memset(data + PAGE, 'x', PAGE);
    world_write(w, ino, PAGE, (struct bytes){data + PAGE, PAGE});
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    reads(data, SIZE);
}

static void all_copies_survive_a_power_cut(void **state)
{
    (void)state;
    for (uint64_t i = 1; i < 4; i++)
        world_write(w, ino, i * SIZE, (struct bytes){data + i * SIZE, SIZE});
    world_settle(w);
    world_crash_servers(w, 1);
    assert_int_equal(world_copies(w, NULL), 4 * COPIES); /* so they are on different nodes, too */
    for (uint64_t page = 0; page < 256; page += 64) {
        struct chunk_record record = world_chunk(w, ino, page);
        struct chunk_packet request = {.name = name_of(&record), .pages = 64};
        for (uint32_t i = 0; i < COPIES; i++) {
            struct copy_files files = world_files(w, record.copies[i].node);
            assert_int_equal(copy_read(&files, &request, got), OK);
        }
    }
}

static void ids_are_not_used_again(void **state)
{
    (void)state;
    world_settle(w);
    struct chunk_record first = world_chunk(w, ino, 0);
    struct stamp before = store_last_stamp(w->store);
    w->reign++;
    world_write(w, ino, SIZE, (struct bytes){data + SIZE, SIZE});
    world_settle(w);
    assert_true(first.id < before.time && world_chunk(w, ino, 64).id > before.time);
}

/* --- the file service over extents --- */

static size_t size;
static bool has_data[MOST / PAGE];

static void model_zero(size_t from, size_t to)
{
    memset(data + from, 0, to - from);
    for (size_t page = (from + PAGE - 1) / PAGE; page < to / PAGE; page++)
        has_data[page] = false;
}

static void change_at_random(struct chance *chance)
{
    static uint8_t bytes[16 * PAGE];
    uint32_t unit = chance_coin(chance) ? PAGE_BYTES : 1;
    uint32_t most = chance_coin(chance) ? sizeof bytes : PAGE_BYTES;
    size_t from = (size_t)chance_below(chance, (uint32_t)(MOST - sizeof bytes) / unit) * unit;
    size_t len = (size_t)(1 + chance_below(chance, most / unit)) * unit;
    uint64_t what = chance_below(chance, 40);
    if (what == 0) {
        world_truncate(w, ino, size = from);
        model_zero(from, MOST);
    } else if (what < 14) {
        struct fs_op op = {
            .code = FS_FALLOCATE, .ino = ino, .offset = from, .length = len, .flags = PUNCH};
        assert_int_equal(world_do(w, op, NULL), OK);
        model_zero(from, from + len < size ? from + len : MOST);
    } else {
        memset(bytes, (int)(1 + chance_below(chance, 255)), len);
        world_write(w, ino, from, (struct bytes){bytes, len});
        memcpy(data + from, bytes, len);
        memset(has_data + from / PAGE, true, (from + len - 1) / PAGE - from / PAGE + 1);
        size = from + len > size ? from + len : size;
    }
}

static void seeks(size_t page)
{
    bool in_data = has_data[page];
    struct fs_op op = {
        .code = FS_SEEK, .ino = ino, .offset = page * PAGE, .flags = in_data ? 4 : 3};
    while (page * PAGE < size && has_data[page] == in_data)
        page++;
    enum err err = world_do(w, op, NULL);
    assert_int_equal(err, page * PAGE >= size && !in_data ? ERR_NXIO : OK);
    if (err == OK)
        assert_int_equal(w->request.result.offset, page * PAGE < size ? page * PAGE : size);
}

static void files_behave_as_in_the_log(void **state)
{
    struct chance chance;
    struct chunk_status status;
    (void)state;
    chance_seed(&chance, 7);
    size = SIZE;
    memset(has_data, true, SIZE / PAGE);
    model_zero(SIZE, MOST);
    for (uint32_t step = 0; step < 600; step++) {
        change_at_random(&chance);
        sim_advance(w->sim, chance_below(&chance, 4) ? MS : chance_below(&chance, FAILOVER));
        if (step % 4)
            continue;
        reads(data, size);
        world_check(w);
        if (size)
            seeks(chance_below(&chance, (uint32_t)size) / PAGE);
    }
    chunk_keeper_status(w->keeper, &status);
    assert_true(status.migrated > 20 && status.compacted > 5 && status.collected > 20);
}

/* Extents of single pages with holes between, in chunks that nobody has to read. */
static void fragment(uint64_t file, uint32_t chunks)
{
    struct arena arena;
    struct object_version version;
    struct inode inode;
    arena_init(&arena);
    struct chunk_writes writes = {.arena = &arena};
    uint64_t pages = (uint64_t)chunks * CHUNK_PAGES_MAX;
    for (uint64_t i = 0; i < pages; i++) {
        struct extent extent = {file,
                                2 * i,
                                1,
                                (uint32_t)(i % CHUNK_PAGES_MAX * PAGE),
                                1 + i / CHUNK_PAGES_MAX,
                                store_last_stamp(w->store)};
        struct chunk_record record = {.id = extent.chunk,
                                      .length = CHUNK_BYTES_MAX,
                                      .live = CHUNK_PAGES_MAX,
                                      .copy_count = 1,
                                      .copies = {{.node = 1}}};
        chunk_writes_extent(&writes, &extent);
        if (extent.offset == 0)
            chunk_writes_record(&writes, NULL, &record);
    }
    assert_int_equal(store_get(w->store, key_inode(file), STAMP_MAX, &version), OK);
    assert_int_equal(inode_decode(&arena, file, version.value, &inode), OK);
    inode.pages = pages;
    inode.size = 2 * pages * PAGE;
    chunk_writes_put(&writes, key_inode(file), inode_encode(&arena, &inode));
    assert_int_equal(replica_commit_exactly(w->replica, &writes.set), OK);
    arena_free(&arena);
}

static void a_file_of_very_many_extents_is_cut_in_steps(void **state)
{
    struct replica_status before, after;
    uint64_t file = world_file(w, "fragments");
    struct fs_op list = {.code = FS_SEEK, .ino = file, .flags = FS_SEEK_BLOCKS};
    (void)state;
    world_settle(w);
    fragment(file, 5);
    world_check(w);
    assert_int_equal(world_do(w, list, NULL), OK);
    struct cursor c = cursor_over(w->request.result.value.data, w->request.result.value.len);
    assert_int_equal(cursor_left(&c), 5 * CHUNK_PAGES_MAX / 16 * 20);
    for (uint64_t block = 0; cursor_left(&c); block++, get_u64(&c)) {
        assert_int_equal(get_u64(&c), block);
        assert_int_equal(get_u32(&c), 0x55555555);
    }
    replica_status(w->replica, &before);
    world_truncate(w, file, 0);
    replica_status(w->replica, &after);
    assert_in_range(after.commits - before.commits, 2, 8);
    world_check(w);
}

static uint32_t changed_files(uint64_t since)
{
    request_end(&w->request);
    request_begin(&w->request);
    w->request.op = (struct fs_op){.changes = {.kind = OBJECT_BLOCK, .since = since}};
    assert_int_equal(changes_list(w->store, store_last_stamp(w->store), &w->request), OK);
    assert_int_equal(w->request.result.offset, 0);
    return w->request.result.entry_count;
}

static void a_backup_sees_writes_and_no_migration(void **state)
{
    struct fs_op quiet = {
        .code = FS_WRITE, .ino = ino, .offset = 40 * PAGE, .flags = FS_WRITE_CACHED};
    (void)state;
    world_file(w, "behind it");
    uint64_t since = store_last_stamp(w->store).time;
    world_settle(w);
    assert_int_equal(changed_files(since), 0);
    quiet.value = (struct bytes){data, PAGE};
    assert_int_equal(world_do(w, quiet, NULL), OK);
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    assert_int_equal(changed_files(since), 1);
    assert_int_equal(w->request.result.entries[0].attr.ino, ino);
}

/* --- reading --- */

static void spoil(const struct chunk_record *record, uint32_t copy, uint32_t how)
{
    struct copy_files files = world_files(w, record->copies[copy].node);
    struct sim_disk *disk = w->servers[record->copies[copy].node - 1].disk;
    struct env_iov frame = {got, CHUNK_FRAME};
    struct env_file *file;
    char path[COPY_PATH_MAX];
    copy_path(&files, name_of(record), path);
    if (how == 0) {
        assert_int_equal(copy_delete(&files, name_of(record)), OK);
    } else if (how == 1) {
        assert_int_equal(sim_disk_flip(disk, path, COPY_HEADER + 5 * CHUNK_FRAME, 3), OK);
    } else { /* a whole frame in the place of the next */
        sim_disk_peek(disk, path, COPY_HEADER, got, CHUNK_FRAME);
        assert_int_equal(files.env->ops->file_open(files.env, path, ENV_WRITE, &file), OK);
        assert_int_equal(files.env->ops->file_write(file, COPY_HEADER + CHUNK_FRAME, &frame, 1),
                         OK);
        files.env->ops->file_close(file);
    }
}

static void a_bad_copy_gives_another_or_an_error(void **state)
{
    (void)state;
    world_settle(w);
    struct chunk_record record = world_chunk(w, ino, 0);
    for (uint32_t copy = 0; copy < COPIES; copy++) {
        reads(data, SIZE);
        spoil(&record, copy, copy);
    }
    assert_int_equal(read_at(ino, 0), ERR_CHUNK);
    struct fs_op partial = {.code = FS_WRITE, .ino = ino, .offset = 7, .value = {data, 1}};
    spoil(&record, 1, 0);
    spoil(&record, 2, 0);
    assert_int_equal(world_do(w, partial, NULL), ERR_CHUNK);
    world_truncate(w, ino, 0); /* what is lost can be removed */
}

static void silent_servers_give_another_or_an_error(void **state)
{
    (void)state;
    world_settle(w);
    struct chunk_record record = world_chunk(w, ino, 0);
    for (uint32_t copy = 0; copy < COPIES; copy++) {
        uint64_t began = sim_now(w->sim);
        reads(data, SIZE);
        assert_true(sim_now(w->sim) - began < FAILOVER);
        w->servers[record.copies[copy].node - 1].deaf = true;
    }
    assert_int_equal(read_at(ino, 0), ERR_CHUNK);
    w->reign = 0;
    assert_int_equal(read_at(ino, 0), ERR_MOVED);
}

static void finished(struct request *request)
{
    *(bool *)request->ctx = true;
}

static void a_partial_write_wins_against_a_busy_writer(void **state)
{
    struct request request = {0};
    bool over = false;
    (void)state;
    world_settle(w);
    request_begin(&request);
    request.op = (struct fs_op){
        .code = FS_WRITE, .cred.checked = true, .ino = ino, .offset = 7, .value = {data + 7, 1}};
    request.done = finished;
    request.ctx = &over;
    assert_false(replica_execute(w->replica, &request));
    for (uint32_t i = 0; i < 500 && !over; i++) {
        world_write(w, ino, 9 * PAGE, (struct bytes){data + 9 * PAGE, PAGE});
        sim_step(w->sim);
    }
    assert_true(over);
    assert_int_equal(request.err, OK);
    request_free(&request);
    reads(data, SIZE);
}

/* --- giving space back --- */

static void copies_go_when_their_removal_is_stable(void **state)
{
    struct chunk_status status;
    (void)state;
    world_settle(w);
    w->stable = store_last_stamp(w->store);
    world_truncate(w, ino, 0);
    world_settle(w);
    chunk_keeper_status(w->keeper, &status);
    assert_int_equal(status.collected, 1);
    assert_int_equal(world_copies(w, NULL), COPIES);
    w->stable = STAMP_ZERO;
    sim_advance(w->sim, FAILOVER / 4);
    assert_int_equal(world_copies(w, NULL), 0);
}

static void snapshots_pins_and_versions_hold_chunks(void **state)
{
    struct fs_op snapshot = {.code = FS_MKDIR, .ino = FS_SNAPSHOTS_INO, .name = bytes_from("s")};
    struct store_pin pin;
    (void)state;
    world_settle(w);
    assert_int_equal(world_do(w, snapshot, NULL), OK);
    struct stamp at = w->request.stamp;
    store_set_policy(w->store, (struct version_policy){.keep_ns = 12 * FAILOVER});
    world_write(w, ino, 0, (struct bytes){data + SIZE, SIZE});
    world_settle(w);
    world_truncate(w, ino, 0);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 2 * COPIES);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), COPIES);
    assert_int_equal(read_at(ino, FS_TXN_SNAPSHOT | at.time), OK);
    assert_true(memcmp(got, data, SIZE) == 0);
    store_pin(w->store, at, &pin);
    snapshot.code = FS_RMDIR;
    assert_int_equal(world_do(w, snapshot, NULL), OK);
    world_settle(w);
    uint32_t pinned = world_copies(w, NULL);
    store_unpin(w->store, &pin);
    assert_int_equal(pinned, COPIES);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
}

/* The primary does not know a backup's pins. Here a snapshot keeps the extents instead. */
static void a_state_whose_chunk_is_collected_is_refused(void **state)
{
    struct fs_op snapshot = {.code = FS_MKDIR, .ino = FS_SNAPSHOTS_INO, .name = bytes_from("s")};
    struct chunk_writes collection = {.arena = &w->arena};
    (void)state;
    world_settle(w);
    uint64_t chunk = world_chunk(w, ino, 0).id;
    assert_int_equal(world_do(w, snapshot, NULL), OK);
    uint64_t earlier = FS_TXN_SNAPSHOT | w->request.stamp.time;
    world_truncate(w, ino, 0);
    assert_int_equal(read_at(ino, earlier), OK);
    chunk_writes_delete(&collection, chunk_key(CHUNK_RECORD_INO, chunk));
    chunk_writes_delete(&collection, chunk_key(CHUNK_TOMBSTONE_INO, chunk));
    assert_int_equal(replica_commit_exactly(w->replica, &collection.set), OK);
    assert_int_equal(read_at(ino, earlier), ERR_SNAPSHOT_GONE);
}

static void a_sparse_chunk_is_compacted(void **state)
{
    struct fs_op punch = {
        .code = FS_FALLOCATE, .ino = ino, .offset = 4 * PAGE, .length = 50 * PAGE, .flags = PUNCH};
    uint64_t bytes;
    (void)state;
    world_settle(w);
    assert_int_equal(world_do(w, punch, NULL), OK);
    memset(data + punch.offset, 0, punch.length);
    world_check(w);
    world_settle(w);
    assert_int_equal(world_copies(w, &bytes), COPIES);
    assert_int_equal(bytes, COPIES * (COPY_HEADER + 14 * CHUNK_FRAME));
    reads(data, SIZE);
}

static void plant(struct chunk_name name)
{
    struct copy_files files = world_files(w, 1);
    chunk_frames_make(&(struct chunk_place){files.volume, name.chunk, 0}, got, 1);
    struct chunk_packet request = {.name = name, .pages = 1, .payload = {got, CHUNK_FRAME}};
    assert_int_equal(copy_append(&files, &request, 1), OK);
}

static void the_inventory_deletes_strays_and_spares_later_ids(void **state)
{
    (void)state;
    world_settle(w);
    struct chunk_record record = world_chunk(w, ino, 0);
    uint64_t later = store_last_stamp(w->store).time + 1;
    plant((struct chunk_name){record.id - 1, record.id - 1});
    plant((struct chunk_name){record.id, record.id + 1});
    plant((struct chunk_name){later, later});
    plant((struct chunk_name){record.id, later});
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), COPIES + 2);
    reads(data, SIZE);
}

static void a_server_that_was_away_loses_its_dead_copies(void **state)
{
    (void)state;
    world_settle(w);
    struct server *away = &w->servers[world_chunk(w, ino, 0).copies[0].node - 1];
    away->deaf = true;
    world_truncate(w, ino, 0);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 1);
    away->deaf = false;
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
}

static void df_counts_what_can_be_placed(void **state)
{
    static const uint64_t megabytes[SERVERS] = {1000, 100, 100, 100};
    struct env_space space = {1, 1};
    (void)state;
    world_truncate(w, ino, 0);
    for (uint32_t i = 0; i < SERVERS; i++)
        sim_disk_capacity(w->servers[i].disk, megabytes[i] * 1000000);
    world_settle(w);
    chunk_keeper_left(w->keeper, &space);
    assert_in_range(space.available, 134000000, 135000000); /* 3 x 90 MB for two of the copies */
    sim_disk_full(w->servers[1].disk, true);
    world_settle(w);
    space = (struct env_space){1, 1};
    chunk_keeper_left(w->keeper, &space);
    assert_in_range(space.available, 89000000, 90000000);
    assert_in_range(space.total, 134000000, 135000000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(large_files_migrate_and_small_ones_stay),
        TEST(a_log_volume_has_no_chunks_until_it_is_switched),
        TEST(data_stays_in_the_log_while_too_few_servers_answer),
        TEST(no_byte_is_written_before_the_id_is_stable),
        TEST(every_copy_is_complete_before_the_extents),
        TEST(a_write_during_migration_stays),
        TEST(all_copies_survive_a_power_cut),
        TEST(ids_are_not_used_again),
        TEST(files_behave_as_in_the_log),
        TEST(a_file_of_very_many_extents_is_cut_in_steps),
        TEST(a_backup_sees_writes_and_no_migration),
        TEST(a_bad_copy_gives_another_or_an_error),
        TEST(silent_servers_give_another_or_an_error),
        TEST(a_partial_write_wins_against_a_busy_writer),
        TEST(copies_go_when_their_removal_is_stable),
        TEST(snapshots_pins_and_versions_hold_chunks),
        TEST(a_state_whose_chunk_is_collected_is_refused),
        TEST(a_sparse_chunk_is_compacted),
        TEST(the_inventory_deletes_strays_and_spares_later_ids),
        TEST(a_server_that_was_away_loses_its_dead_copies),
        TEST(df_counts_what_can_be_placed),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
