/* SPDX-License-Identifier: MIT
 *
 * cold_test.c: erasure coding and S3, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/chunk/cold/erasure.h"
#include "core/chunk/id_tag.h"
#include "core/chunk/overview.h"
#include "world.h"

#define PAGE  ((size_t)PAGE_BYTES)
#define PAGES 61u /* of the chunk: the last data fragment is not full */
#define SIZE  (PAGES * PAGE)
#define EACH  16u /* pages of a fragment */
#define LEN   96u /* of a fragment in the codec's tests */

static const struct cold_policy none = {0}, coded = {.kind = COLD_RS, .data = 4, .parity = 2};
static const struct cold_policy in_s3 = {.kind = COLD_S3, .store = "a"};

static struct world world, *const w = &world;
static uint8_t data[SIZE], got[PAGES * CHUNK_FRAME];
static uint64_t ino;

/* Six servers, and a file of one replicated chunk. */
static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < SIZE; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    while (w->count < 6)
        world_add_server(w, 0);
    ino = world_file(w, "file");
    world_write(w, ino, 0, (struct bytes){data, SIZE});
    sim_advance(w->sim, 2 * FAILOVER);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_check(w);
    world_free(w);
    return 0;
}

static struct chunk_record record_now(void)
{
    return world_chunk(w, ino, 0);
}

static struct chunk_record become(struct cold_policy policy)
{
    w->cold = policy;
    world_settle(w);
    return record_now();
}

static enum err read_range(size_t offset, size_t len)
{
    struct fs_op op = {.code = FS_READ, .ino = ino, .offset = offset, .length = (uint32_t)len};
    memset(got, 0xee, len);
    enum err err = world_do(w, op, got);
    assert_true(err != OK || memcmp(got, data + offset, len) == 0);
    return err;
}

static void reads(void)
{
    assert_int_equal(read_range(0, SIZE), OK);
    assert_int_equal(read_range(EACH * PAGE - 5, 11), OK);
}

static struct server *server_of(const struct chunk_record *record, uint32_t i)
{
    return &w->servers[record->copies[i].node - 1];
}

static struct chunk_name name_of(const struct chunk_record *record, uint32_t i)
{
    return (struct chunk_name){record->id, record->copies[i].id};
}

static enum err read_copy(const struct chunk_record *record, uint32_t i, uint32_t page)
{
    struct copy_files files = world_files(w, record->copies[i].node);
    struct chunk_packet request = {.name = name_of(record, i), .page = page, .pages = EACH};
    return copy_read(&files, &request, got);
}

static void damage(const struct chunk_record *record, uint32_t i)
{
    struct copy_files files = world_files(w, record->copies[i].node);
    char path[COPY_PATH_MAX];
    copy_path(&files, name_of(record, i), path);
    assert_int_equal(sim_disk_flip(server_of(record, i)->disk, path, COPY_HEADER + 9, 1), OK);
}

/* All six, each on its own node that hears. */
static void is_whole(void)
{
    struct chunk_record record = record_now();
    uint32_t nodes = 0;
    assert_int_equal(record.encoding, CHUNK_CODED);
    for (uint32_t i = 0; i < record.copy_count; i++) {
        assert_int_equal(read_copy(&record, i, chunk_copy_base(&record, i)), OK);
        assert_false(record.copies[i].damaged || server_of(&record, i)->deaf);
        nodes |= 1u << record.copies[i].node;
    }
    assert_int_equal(__builtin_popcount(nodes), 6);
}

static struct chunk_counts counts(void)
{
    struct chunk_overview overview;
    assert_true(chunk_keeper_overview(w->keeper, &overview));
    return overview.counts;
}

static bool has_job(void *ctx)
{
    struct chunk_status status;
    chunk_keeper_status(((struct world *)ctx)->keeper, &status);
    return status.jobs > 0;
}

static void begin_job(struct cold_policy policy)
{
    w->cold = policy;
    assert_true(sim_run_until(w->sim, has_job, w, FAILOVER));
}

/* --- the codec --- */

static uint8_t times(uint8_t a, uint8_t b)
{
    uint8_t product = 0;
    for (; b; b >>= 1, a = (uint8_t)(a << 1 ^ (a >> 7) * 0x1d))
        product ^= b & 1 ? a : 0;
    return product;
}

static uint8_t divided(uint8_t a, uint8_t b)
{
    uint8_t quotient = 0;
    while (times(quotient, b) != a)
        quotient++;
    return quotient;
}

static void try_code(uint32_t k, uint32_t m)
{
    uint8_t bytes[COLD_FRAGMENTS_MAX][LEN], decoded[LEN];
    struct stripe stripe = {.data = k, .parity = m, .len = LEN};
    for (uint32_t i = 0; i < k + m; i++)
        stripe.fragments[i] = memcpy(bytes[i], data + i * PAGE, LEN);
    erasure_encode(&stripe);
    for (uint32_t i = k; i < k + m; i++) { /* RS2 */
        uint8_t sum = 0;
        for (uint32_t j = 0; j < k; j++)
            sum ^= divided(bytes[j][LEN - 1], (uint8_t)(i ^ j));
        assert_int_equal(bytes[i][LEN - 1], sum);
    }
    for (uint32_t lost = 1; lost < 1u << (k + m); lost++) { /* RS1 */
        uint32_t wanted = (uint32_t)__builtin_ctz(lost);
        if ((uint32_t)__builtin_popcount(lost) > m || wanted >= k)
            continue;
        for (uint32_t i = 0; i < k + m; i++)
            stripe.fragments[i] = lost >> i & 1 ? NULL : bytes[i];
        erasure_decode(&stripe, wanted, decoded);
        assert_memory_equal(decoded, bytes[wanted], LEN);
    }
}

static void the_code_is_the_documented_one_and_survives_any_losses(void **state)
{
    (void)state;
    try_code(2, 1);
    try_code(2, 4);
    try_code(4, 2);
    try_code(15, 1);
    try_code(12, 4);
}

/* --- erasure coding --- */

static void old_chunks_are_coded(void **state)
{
    struct cold_policy later = coded;
    uint64_t bytes;
    (void)state;
    later.after_ns = 12 * FAILOVER;
    assert_int_equal(become(later).encoding, CHUNK_REPLICATED);
    world_settle(w);
    is_whole();
    assert_int_equal(world_copies(w, &bytes), 6);
    assert_int_equal(bytes, 6 * (COPY_HEADER + EACH * CHUNK_FRAME));
    assert_int_equal(counts().coded_bytes, SIZE);
    reads();
    world_truncate(w, ino, 0);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
}

static void any_two_fragments_may_be_away_and_three_give_an_error(void **state)
{
    struct chunk_record record = become(coded);
    (void)state;
    for (uint32_t i = 0; i < 6; i++)
        for (uint32_t j = 0; j < i; j++) {
            server_of(&record, i)->deaf = server_of(&record, j)->deaf = true;
            reads();
            server_of(&record, i)->deaf = server_of(&record, j)->deaf = false;
        }
    for (uint32_t i = 0; i < 3; i++)
        server_of(&record, i)->deaf = true;
    assert_int_equal(read_range(0, PAGE), ERR_CHUNK);
    assert_int_equal(read_range(3 * PAGE * EACH, PAGE), OK);
    assert_int_equal(counts().unreadable, 1);
}

static struct chunk_overview told(void)
{
    struct chunk_overview overview;
    assert_true(chunk_keeper_overview(w->keeper, &overview));
    return overview;
}

static void too_few_nodes_leave_the_replicas(void **state)
{
    (void)state;
    w->servers[5].leaves = true;
    assert_int_equal(become(coded).encoding, CHUNK_REPLICATED);
    assert_non_null(told().cold_obstacle);
    w->servers[5].leaves = false;
    sim_advance(w->sim, 16 * FAILOVER);
    is_whole();
    assert_null(told().cold_obstacle);
}

static void no_fragment_is_written_before_its_id_is_stable(void **state)
{
    (void)state;
    w->stable = store_last_stamp(w->store);
    assert_int_equal(become(coded).encoding, CHUNK_REPLICATED);
    assert_int_equal(world_copies(w, NULL), COPIES);
}

static void the_replicas_stay_until_every_fragment_is_durable(void **state)
{
    (void)state;
    begin_job(coded);
    w->servers[0].deaf = true;
    world_settle(w);
    assert_int_equal(record_now().encoding, CHUNK_REPLICATED);
    assert_int_equal(world_copies(w, NULL), COPIES);
}

/* A server that restarts is listed at once, while the job waits for a slow one. */
static void the_inventory_spares_a_running_job(void **state)
{
    struct chunk_record before = record_now();
    uint32_t slow = 1;
    (void)state;
    while (slow == before.copies[0].node || slow == before.copies[1].node ||
           slow == before.copies[2].node)
        slow++;
    begin_job(coded);
    w->servers[slow - 1].deaf = true;
    sim_advance(w->sim, FAILOVER / 4);
    assert_int_equal(world_copies(w, NULL), COPIES + 5);
    world_restart(server_of(&before, 0));
    sim_advance(w->sim, 5 * FAILOVER / 2);
    assert_true(has_job(w));
    assert_int_equal(world_copies(w, NULL), COPIES + 5);
}

static void a_truncation_during_the_job_counts(void **state)
{
    (void)state;
    begin_job(coded);
    world_truncate(w, ino, 50 * PAGE);
    assert_int_equal(become(coded).live, 50);
}

/* --- repair --- */

static void lost_fragments_are_rebuilt(void **state)
{
    struct chunk_record record = become(coded);
    (void)state;
    w->replace_ns = 2 * FAILOVER;
    server_of(&record, 1)->deaf = server_of(&record, 4)->deaf = true;
    world_settle(w);
    assert_int_equal(counts().missing, 2);
    assert_int_equal(counts().unplaceable, 1);
    world_add_server(w, 0);
    world_add_server(w, 0);
    world_settle(w);
    is_whole();
    assert_int_equal(counts().missing, 0);
    w->replace_ns = 0;
    server_of(&record, 0)->deaf = server_of(&record, 2)->deaf = true; /* the new ones are needed */
    reads();
}

static void a_read_and_a_scrub_find_damaged_fragments(void **state)
{
    struct chunk_record record = become(coded);
    (void)state;
    damage(&record, 0);
    reads();
    sim_advance(w->sim, 2 * FAILOVER);
    is_whole();
    damage(&record, 5);
    assert_true(chunk_keeper_scrub(w->keeper));
    world_settle(w);
    assert_int_equal(chunk_keeper_scrubbed(w->keeper).damaged, 1);
    assert_int_equal(chunk_keeper_scrubbed(w->keeper).copies, 5);
    is_whole();
    assert_int_equal(world_copies(w, NULL), 6);
}

static void fragments_drain_and_keep_their_order(void **state)
{
    struct chunk_record record = become(coded);
    (void)state;
    server_of(&record, 2)->leaves = true;
    world_settle(w);
    assert_int_equal(counts().misplaced, 1);
    world_add_server(w, 0);
    world_settle(w);
    is_whole();
    record.copies[2] = record_now().copies[2];
    assert_int_equal(record.copies[2].node, 7);
    assert_true(chunk_same_copies(&record, (struct chunk_record[]){record_now()}));
    assert_int_equal(world_copies(w, NULL), 6);
}

static void fragments_are_rebalanced(void **state)
{
    struct chunk_status status;
    (void)state;
    for (uint64_t i = 1; i < 4; i++)
        world_write(w, ino, i * 64 * PAGE, (struct bytes){data, SIZE});
    become(coded);
    for (uint32_t i = 0; i < w->count; i++)
        sim_disk_capacity(w->servers[i].disk, 256 * PAGE);
    struct server *fresh = world_add_server(w, 256 * PAGE);
    sim_advance(w->sim, 24 * FAILOVER);
    chunk_keeper_status(w->keeper, &status);
    assert_in_range(status.moved, 2, 4);
    assert_true(sim_disk_used(fresh->disk) >= 2 * PAGE * EACH);
    assert_int_equal(world_copies(w, NULL), 4 * 6);
    is_whole();
    reads();
}

static void a_fragment_passes_for_no_replica_and_no_other_fragment(void **state)
{
    struct chunk_record record = become(coded);
    (void)state;
    assert_int_equal(read_copy(&record, 0, 0), ERR_CORRUPT);
    assert_int_equal(read_copy(&record, 0, chunk_copy_base(&record, 1)), ERR_CORRUPT);
    w->copies = 2; /* six replicas would be trimmed to that */
    world_settle(w);
    assert_true(chunk_same_copies(&record, (struct chunk_record[]){record_now()}));
    is_whole();
}

/* --- S3 --- */

static void chunks_move_between_all_encodings(void **state)
{
    const struct cold_policy other = {.kind = COLD_S3, .store = "b"};
    const struct cold_policy narrow = {.kind = COLD_RS, .data = 2, .parity = 1};
    const struct cold_policy path[] = {in_s3, other, coded, narrow, in_s3, none, coded, none};
    (void)state;
    for (const struct cold_policy *p = path; p < path + sizeof path / sizeof *path; p++) {
        assert_string_equal(become(*p).store, p->store);
        assert_int_equal(world_copies(w, NULL),
                         p->kind == COLD_NONE ? COPIES : p->data + p->parity);
        assert_int_equal(w->s3.count, p->kind == COLD_S3);
        assert_int_equal(counts().s3_bytes, p->kind == COLD_S3 ? SIZE : 0);
        assert_int_equal(counts().missing + counts().unreadable + counts().unplaceable, 0);
        reads();
    }
}

static void a_failing_store_gives_an_error_and_never_other_bytes(void **state)
{
    (void)state;
    become(in_s3);
    w->s3.fail_per_mille = 700;
    reads();
    w->s3.fail_per_mille = 1000;
    const uint64_t began = sim_now(w->sim);
    assert_int_equal(read_range(0, SIZE), ERR_CHUNK);
    assert_in_range((sim_now(w->sim) - began) / (60000 * MS), 15, 16);
    w->s3.fail_per_mille = 0;
    reads();
    w->s3.objects[0].data[CHUNK_FRAME] ^= 1;
    assert_int_equal(read_range(0, SIZE), ERR_CHUNK);
    assert_int_equal(read_range(0, PAGE), OK);
    w->s3.objects[0].key[0] ^= 1;
    assert_int_equal(read_range(0, PAGE), ERR_CHUNK);
}

static uint32_t lost_objects(const uint64_t *files, uint32_t count)
{
    uint32_t lost = 0;
    for (uint32_t i = 0; i < count; i++)
        lost += world_chunk(w, files[i], 0).object_lost;
    return lost;
}

static void the_periodic_scrub_reads_a_changing_sample_of_objects(void **state)
{
    constexpr uint64_t period = 200 * FAILOVER; /* of four slices */
    uint64_t files[12] = {ino};
    (void)state;
    for (uint32_t i = 1; i < 12; i++) {
        files[i] = world_file(w, (const char[]){(char)('a' + i), 0});
        world_write(w, files[i], 0, (struct bytes){data, SIZE});
    }
    become(in_s3);
    assert_int_equal(w->s3.count, 12);
    /* Only the last byte of every other one, so that a fixed sample would stay with sound ones. */
    for (uint32_t i = 0; i < 12; i += 2)
        w->s3.objects[i].data[w->s3.objects[i].len - 1] ^= 1;
    sim_advance(w->sim, period / 4);
    assert_in_range(lost_objects(files, 12), 0, 2);
    sim_advance(w->sim, 20 * period);
    assert_int_equal(lost_objects(files, 12), 6);
}

static void a_failing_store_is_reported_until_it_answers_again(void **state)
{
    (void)state;
    become(in_s3);
    assert_null(told().s3_failure);
    w->s3.fail_per_mille = 1000;
    assert_int_equal(read_range(0, SIZE), ERR_CHUNK);
    assert_non_null(told().s3_failure);
    w->s3.fail_per_mille = 0;
    sim_advance(w->sim, 33 * FAILOVER);
    assert_null(told().s3_failure);
}

static void the_replicas_stay_until_the_object_can_be_read(void **state)
{
    (void)state;
    w->s3.forgets = true;
    assert_int_equal(become(in_s3).encoding, CHUNK_REPLICATED);
    w->s3.forgets = false;
    sim_advance(w->sim, 16 * FAILOVER);
    assert_int_equal(record_now().encoding, CHUNK_IN_S3);
}

static void an_object_goes_when_its_removal_is_stable(void **state)
{
    (void)state;
    become(in_s3);
    w->stable = store_last_stamp(w->store);
    world_truncate(w, ino, 0);
    world_settle(w);
    assert_int_equal(w->s3.count, 1);
    w->stable = (struct stamp){0};
    w->holds = true;
    world_settle(w);
    assert_int_equal(w->s3.count, 1);
    w->holds = false;
    sim_advance(w->sim, FAILOVER / 2);
    assert_int_equal(w->s3.count, 0);
}

static void add_object(const char *store, uint64_t chunk, uint64_t id)
{
    char key[BUCKET_KEY_MAX];
    bucket_key(store_identity(w->store)->uuid, (struct chunk_name){chunk, id}, key);
    sim_s3_put(&w->s3, store, key, bytes_from("stray"));
}

static void only_a_whole_listing_deletes_strays(void **state)
{
    struct chunk_record record = become(in_s3);
    (void)state;
    w->s3.cuts_listings = true;
    add_object("a", 1, record.id);
    add_object("a", 2, record.id);
    add_object("a", record.id, record.object - ID_TAG_MASK - 1); /* of the same writer */
    add_object("b", 1, 1);
    world_settle(w);
    assert_int_equal(w->s3.count, 5);
    w->s3.cuts_listings = false;
    sim_advance(w->sim, 16 * FAILOVER);
    assert_int_equal(w->s3.count, 2);
    add_object("a", record.id, UINT64_MAX); /* a later primary's */
    world_settle(w);
    assert_int_equal(w->s3.count, 3);
    assert_int_equal(w->kept_objects, 0);
    reads();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(the_code_is_the_documented_one_and_survives_any_losses),
        TEST(old_chunks_are_coded),
        TEST(any_two_fragments_may_be_away_and_three_give_an_error),
        TEST(too_few_nodes_leave_the_replicas),
        TEST(no_fragment_is_written_before_its_id_is_stable),
        TEST(the_replicas_stay_until_every_fragment_is_durable),
        TEST(the_inventory_spares_a_running_job),
        TEST(a_truncation_during_the_job_counts),
        TEST(lost_fragments_are_rebuilt),
        TEST(a_read_and_a_scrub_find_damaged_fragments),
        TEST(fragments_drain_and_keep_their_order),
        TEST(fragments_are_rebalanced),
        TEST(a_fragment_passes_for_no_replica_and_no_other_fragment),
        TEST(chunks_move_between_all_encodings),
        TEST(a_failing_store_gives_an_error_and_never_other_bytes),
        TEST(the_periodic_scrub_reads_a_changing_sample_of_objects),
        TEST(a_failing_store_is_reported_until_it_answers_again),
        TEST(the_replicas_stay_until_the_object_can_be_read),
        TEST(an_object_goes_when_its_removal_is_stable),
        TEST(only_a_whole_listing_deletes_strays),
    };
    return mutant_options(argc, argv) ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
}
