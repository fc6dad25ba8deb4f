/* SPDX-License-Identifier: MIT
 *
 * dedup_test.c: related files keep equal pages once, and no file ever reads anything but its own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/store/dedup.h"
#include "core/store/frame.h"
#include "core/store/identity.h"
#include "core/store/snapshots.h"
#include "world.h"

#define LONG_NS    UINT64_C(600000000000)
#define FILES      3u
#define FILE_PAGES ((DEDUP_BLOCKS + 8) * BLOCK_PAGES)
#define FILE_BYTES ((uint64_t)FILE_PAGES * PAGE_BYTES)
#define FIRST_INO  100u
#define HINT_INO   77u

/* A rare seed: a power cut follows the removal of a page's segment and of its hole's segment. */
#define RETURNING_SEGMENT 20u

/* A page is a number, repeated; 0: a hole. Of 9 and more, it is only 8 bytes long. */
struct files {
    uint64_t pages[FILES][FILE_PAGES];
};

static struct world w;
static struct files now;

static bool related(const struct object_key *key, struct bytes value, uint64_t pair[2])
{
    (void)value;
    pair[0] = FIRST_INO + key->sub / FILES;
    pair[1] = FIRST_INO + key->sub % FILES;
    return key->kind == OBJECT_ORPHAN && key->ino == HINT_INO;
}

static uint32_t draw(uint32_t n)
{
    return (uint32_t)(world_random(&w) % n);
}

static size_t fill(uint64_t number, uint8_t *page)
{
    size_t len = number < 9 ? PAGE_BYTES : sizeof number;
    memset(page, 0, PAGE_BYTES);
    for (size_t at = 0; at < len; at += sizeof number)
        memcpy(page + at, &number, sizeof number);
    return len;
}

static void open_store(void)
{
    struct store_error error = {""};
    assert_int_equal(world_open(&w, &error), OK);
    sim_again_per_mille(w.env, 300); /* so that commits come between a read and its merge */
    store_deduplicate(w.store, related);
}

static bool has_room(void *ctx)
{
    (void)ctx;
    return store_has_room(w.store);
}

static struct stamp commit(struct write write)
{
    uint64_t lsn;
    assert_true(sim_run_until(w.sim, has_room, NULL, LONG_NS));
    struct stamp stamp = hlc_next(&w.clock, w.env->ops->wall_ns(w.env));
    assert_int_equal(store_commit(w.store, &(struct write_set){&write, 1}, stamp, false, &lsn), OK);
    return stamp;
}

/* Pages of one block. */
static void put(uint32_t file, uint32_t first, uint32_t count, uint64_t number)
{
    static uint8_t bytes[BLOCK_PAGES][PAGE_BYTES];
    size_t len = 0;
    for (uint32_t i = 0; i < count; i++) {
        len = (size_t)i * PAGE_BYTES + fill(number, bytes[i]);
        now.pages[file][first + i] = number;
    }
    enum write_action hole = count == BLOCK_PAGES ? WRITE_DELETE : WRITE_PUNCH;
    commit((struct write){.action = number ? WRITE_PAGES : hole,
                          .key = {OBJECT_BLOCK, FIRST_INO + file, first / BLOCK_PAGES},
                          .value = {bytes[0], number ? len : 0},
                          .first_page = first % BLOCK_PAGES,
                          .pages = count});
}

static void put_file(uint32_t file, uint64_t number)
{
    for (uint32_t at = 0; at < FILE_PAGES; at += BLOCK_PAGES)
        put(file, at, BLOCK_PAGES, number);
}

static void relate(uint32_t a, uint32_t b)
{
    commit((struct write){.action = WRITE_PUT, .key = {OBJECT_ORPHAN, HINT_INO, a * FILES + b}});
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static bool over;

static void synced(struct store_sync *sync, enum err err)
{
    (void)sync;
    assert_int_equal(err, OK);
    over = true;
}

static void await(void (*start)(struct store *store, struct store_sync *sync))
{
    struct store_sync sync = {.done = synced};
    over = false;
    start(w.store, &sync);
    assert_true(sim_run_until(w.sim, is_set, &over, LONG_NS));
}

static void was_read(struct store_read *read)
{
    (void)read;
    over = true;
}

static enum err read_block(uint32_t file, uint32_t block, struct stamp at, uint8_t *into)
{
    struct store_range range = {.block = {OBJECT_BLOCK, FIRST_INO + file, block},
                                .length = BLOCK_SIZE};
    struct store_read read = {.at = at, .ranges = &range, .count = 1, .done = was_read};
    range.into = into;
    over = store_read(w.store, &read);
    assert_true(sim_run_until(w.sim, is_set, &over, LONG_NS));
    return read.err;
}

static void verify(const struct files *files, struct stamp at)
{
    static uint8_t got[BLOCK_PAGES][PAGE_BYTES];
    uint8_t wanted[PAGE_BYTES];
    store_check(w.store);
    for (uint32_t i = 0; i < FILES * FILE_PAGES; i++) {
        uint32_t file = i / FILE_PAGES, page = i % FILE_PAGES;
        if (page % BLOCK_PAGES == 0)
            assert_int_equal(read_block(file, page / BLOCK_PAGES, at, got[0]), OK);
        fill(files->pages[file][page], wanted);
        assert_true(memcmp(got[page % BLOCK_PAGES], wanted, PAGE_BYTES) == 0);
    }
}

/* In whole files, rounded down: the spare segments are less than one. */
static uint64_t copies_on_disk(void)
{
    struct store_status status;
    await(store_clean);
    store_status(w.store, &status);
    verify(&now, STAMP_MAX);
    return status.log_bytes / FILE_BYTES;
}

static void begin(uint64_t seed)
{
    now = (struct files){0};
    world_new(&w, seed);
    open_store();
}

static void restart(bool rebuilds)
{
    await(store_sync);
    world_die(&w, true);
    w.options.rebuild_index = rebuilds;
    open_store();
}

static void versions_take_the_space_of_one(void **state)
{
    (void)state;
    begin(1);
    put_file(0, 1);
    put_file(1, 1);
    put_file(2, 2);
    relate(2, 0);
    assert_int_equal(copies_on_disk(), 3); /* the related ones differ */
    assert_int_equal(store_identity(w.store)->format, FORMAT_FIRST);
    put_file(2, 0);
    put(1, 40, 3, 5);
    relate(1, 0);
    assert_int_equal(copies_on_disk(), 1);
    assert_int_equal(store_identity(w.store)->format, FORMAT_DEDUPLICATED);
    restart(true);
    put_file(2, 1); /* its family was saved */
    sim_advance(w.sim, LONG_NS);
    assert_int_equal(copies_on_disk(), 1);
    put_file(0, 0); /* the cleaner moves what the others share */
    assert_int_equal(copies_on_disk(), 1);
    put_file(2, 0);
    assert_int_equal(copies_on_disk(), 1);
    put_file(1, 0);
    assert_int_equal(copies_on_disk(), 0);
    world_free(&w);
}

static int by_value(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

static void equal_checksums_are_not_enough(void **state)
{
    enum { TRIED = 300000 };
    static uint64_t sums[TRIED];
    uint32_t at = 1;
    (void)state;
    for (uint64_t number = 9; number < TRIED + 9; number++)
        sums[number - 9] = (uint64_t)checksum32(&number, sizeof number) << 32 | number;
    qsort(sums, TRIED, sizeof *sums, by_value);
    while (at < TRIED && sums[at] >> 32 != sums[at - 1] >> 32)
        at++;
    assert_true(at < TRIED);
    begin(2);
    put(0, FILE_PAGES - 1, 1, sums[at - 1] & UINT32_MAX);
    put(1, FILE_PAGES - 1, 1, sums[at] & UINT32_MAX);
    relate(0, 1);
    copies_on_disk();
    assert_int_equal(store_identity(w.store)->format, FORMAT_DEDUPLICATED); /* it has looked */
    world_free(&w);
}

static uint32_t damaged_files;

static void damaged(struct store_scrub *scrub, const struct object_key *key)
{
    (void)scrub;
    damaged_files |= 1u << (key->ino - FIRST_INO);
}

static void scrubbed(struct store_scrub *scrub, enum err err)
{
    (void)scrub;
    synced(NULL, err);
}

static uint64_t scrub_problems(void)
{
    struct store_scrub scrub = {.damaged = damaged, .done = scrubbed};
    over = false;
    damaged_files = 0;
    store_scrub(w.store, &scrub);
    assert_true(sim_run_until(w.sim, is_set, &over, LONG_NS));
    return scrub.problems;
}

static bool flip_a_page(void *ctx, const char *path, uint64_t size)
{
    (void)ctx;
    if (strstr(path, "/seg/") && size > (uint64_t)BLOCK_SIZE)
        assert_int_equal(sim_disk_flip(w.disk, path, BLOCK_SIZE / 2, 1), OK);
    return true;
}

static void damage_is_reported_for_each_file(void **state)
{
    (void)state;
    begin(3);
    put_file(0, 1);
    put_file(1, 1);
    relate(0, 1);
    assert_int_equal(copies_on_disk(), 1);
    sim_disk_list(w.disk, flip_a_page, NULL);
    assert_true(scrub_problems() > 0);
    assert_int_equal(damaged_files, 3);
    world_free(&w);
}

/* Mostly the same bytes at the same place in several files, a moment apart. */
static void change_something(void)
{
    uint32_t first = draw(FILE_PAGES), count = 1 + draw(BLOCK_PAGES - first % BLOCK_PAGES);
    uint64_t number = draw(4) == 3 ? 9 + draw(2) : draw(3);
    if (draw(3) == 0) {
        first -= first % BLOCK_PAGES;
        count = BLOCK_PAGES;
    }
    for (uint32_t file = 0; file < FILES; file++) {
        if (draw(3))
            put(file, first, count, number);
        for (uint32_t events = draw(12); events; events--)
            sim_step(w.sim);
    }
}

static void live_at_random(uint64_t seed)
{
    static struct files then;
    struct stamp snapshot = STAMP_ZERO;
    begin(seed);
    for (uint32_t file = 0; file < FILES; file++)
        put_file(file, 1);
    relate(1, 0);
    for (uint32_t step = 0; step < 150; step++) {
        uint32_t what = draw(40);
        if (what == 0)
            relate(draw(FILES), draw(FILES));
        else if (what == 1)
            restart(draw(2));
        else if (what == 2)
            copies_on_disk();
        else if (what < 8)
            sim_advance(w.sim, UINT64_C(1000000) * draw(400));
        else
            change_something();
        if (step == 50 && seed % 2) {
            snapshot = commit((struct write){.action = WRITE_PUT, .key = snapshot_key(1)});
            then = now;
        }
    }
    for (uint32_t round = 0; round < 2; round++) {
        copies_on_disk();
        assert_int_equal(scrub_problems(), 0);
        if (snapshot.time)
            verify(&then, snapshot);
        restart(true);
    }
    assert_int_equal(store_identity(w.store)->format, FORMAT_DEDUPLICATED);
    world_free(&w);
}

static void no_file_changes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= (getenv("PACTFS_SOAK") ? 300 : 6); seed++)
        live_at_random(seed);
    live_at_random(RETURNING_SEGMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_take_the_space_of_one),
        cmocka_unit_test(equal_checksums_are_not_enough),
        cmocka_unit_test(damage_is_reported_for_each_file),
        cmocka_unit_test(no_file_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
