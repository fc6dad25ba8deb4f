/* SPDX-License-Identifier: MIT
 *
 * index_map_test.c: an index takes address space in proportion to its contents.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/lmdb/header.h"
#include "io/lmdb/index_lmdb.h"
#include "io/lmdb/map.h"

#define MIB     (UINT64_C(1) << 20)
#define VALUE   8000u
#define ENTRIES 10000u /* more than the map of an empty index holds */

static uint64_t mapped_bytes(const char *path)
{
    char line[512], *end;
    uint64_t bytes = 0;
    FILE *maps = fopen("/proc/self/maps", "r");
    assert_non_null(maps);
    while (fgets(line, sizeof line, maps)) {
        uint64_t from = strtoull(line, &end, 16), to = strtoull(end + 1, NULL, 16);
        bytes += strstr(line, path) ? to - from : 0;
    }
    fclose(maps);
    return bytes;
}

static struct bytes key_of(uint32_t number, uint8_t key[5])
{
    struct cursor c = cursor_over(key, 5);
    put_u8(&c, 1);
    put_u32_be(&c, number);
    return (struct bytes){key, 5};
}

static void fill(struct env_index *index)
{
    static uint8_t value[VALUE];
    struct env_batch *batch;
    uint8_t key[5];
    assert_int_equal(index_lmdb_batch_begin(index, &batch), OK);
    for (uint32_t i = 0; i < ENTRIES; i++) {
        memset(value, (uint8_t)i, sizeof value);
        assert_int_equal(index_lmdb_batch_put(batch, key_of(i, key), (struct bytes){value, VALUE}),
                         OK);
    }
    assert_int_equal(index_lmdb_batch_commit(batch), OK);
}

static void verify(struct env_index *index)
{
    struct bytes value;
    uint8_t key[5];
    for (uint32_t i = 0; i < ENTRIES; i++) {
        assert_int_equal(index_lmdb_get(index, key_of(i, key), &value), OK);
        assert_int_equal(value.len, VALUE);
        assert_int_equal(value.data[VALUE - 1], (uint8_t)i);
    }
}

static void the_map_grows_with_use(void **state)
{
    const char *path = *state;
    struct env_index *index;
    assert_int_equal(index_lmdb_open(NULL, path, &index), OK);
    index_lmdb_limit(index, 1); /* drops mapped pages as often as it can */
    assert_in_range(mapped_bytes(path), 1, 64 * MIB);
    fill(index);
    assert_int_equal(index_lmdb_refresh(index), OK);
    verify(index);
    assert_in_range(mapped_bytes(path), 64 * MIB + 1, 512 * MIB);
    index_lmdb_close(index);

    assert_int_equal(index_lmdb_open(NULL, path, &index), OK);
    verify(index);
    assert_in_range(mapped_bytes(path), 64 * MIB + 1, 512 * MIB);
    index_lmdb_close(index);
}

/* Page 2 of a file with pages of 16 KiB is a leaf with the guard, at each place in turn. */
static void larger_pages_may_be_mapped_anywhere(void **state)
{
    const size_t small = 4096, large = 4 * small, node_header = 8;
    uint8_t *memory = aligned_alloc(large, 4 * large);
    (void)state;
    assert_non_null(memory);
    for (uint8_t *map = memory; map < memory + large; map += small)
        for (uint16_t node_at = 18; node_at < large - 100; node_at += 2) {
            const uint16_t header[] = {2, 0, 0, 0, 0, 0x02, 18, node_at, node_at};
            uint8_t *leaf = map + 2 * large;
            memset(memory, 0xff, 4 * large);
            memcpy(leaf, header, sizeof header);
            const uint8_t *guard = leaf + node_at + node_header + LMDB_GUARD_LEN;
            assert_ptr_equal(lmdb_map_of(guard, (uint32_t)large), map);
        }
    free(memory);
}

static int make_directory(void **state)
{
    *state = strdup("/tmp/pactfs-index-XXXXXX");
    return *state && mkdtemp(*state) ? 0 : -1;
}

static int remove_directory(void **state)
{
    enum err err = index_lmdb_remove(NULL, *state);
    free(*state);
    return err == OK ? 0 : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_map_grows_with_use, make_directory, remove_directory),
        cmocka_unit_test(larger_pages_may_be_mapped_anywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
