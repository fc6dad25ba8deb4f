/* SPDX-License-Identifier: MIT
 *
 * direct_test.c: large writes and reads that bypass the page cache, among others that use it.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/uv/direct.h"
#include "io/uv/env_uv.h"
#include "io/uv/files.h"
#include "io/uv/strand.h"

#define MIB  ((size_t)1 << 20)
#define SIZE (10 * MIB)

static uint8_t expected[SIZE], found[SIZE];
static struct env_file *file;

static int begin(void **state)
{
    char path[] = "/var/tmp/pactfs-direct-XXXXXX";
    (void)state;
    assert_int_equal(close(mkstemp(path)), 0);
    assert_int_equal(posix_file_open(NULL, path, ENV_WRITE, &file), OK);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(posix_file_reserve(file, SIZE), OK);
    return 0;
}

static int end(void **state)
{
    (void)state;
    posix_file_close(file);
    return 0;
}

/* Reading all of the file also fills the cache with pages that the next write outdates. */
static void write_and_compare(size_t offset, size_t len)
{
    uint8_t *at = expected + offset;
    const struct env_iov pieces[] = {{at, 48}, {NULL, 0}, {at + 48, len - 55}, {at + len - 7, 7}};
    size_t got = 0;
    for (size_t i = 0; i < len; i++)
        at[i] = (uint8_t)(at[i] + 1 + i % 251);
    assert_int_equal(posix_file_write(file, offset, pieces, 4), OK);
    assert_int_equal(posix_file_read(file, 0, found, SIZE, &got), OK);
    assert_int_equal(got, SIZE);
    assert_int_equal(memcmp(found, expected, SIZE), 0);
}

static void any_range_changes_only_its_bytes(void **state)
{
    (void)state;
    write_and_compare(4096, 100);
    write_and_compare(4196, 2 * MIB);
    write_and_compare(4196 + 2 * MIB, 100);
    write_and_compare(0, SIZE);
    write_and_compare(4095, 9 * MIB + 2);
    write_and_compare(MIB, 4 * MIB + 1);
    write_and_compare(1, 2 * MIB - 1);
}

static void small_files_stay_in_the_cache(void **state)
{
    struct env_iov pieces[64];
    struct direct_io direct = {0};
    (void)state;
    for (size_t i = 0; i < 64; i++)
        pieces[i] = (struct env_iov){expected, DIRECT_IO_PIECE};
    assert_int_equal(direct_io_write(&direct, posix_file_fd(file), 0, pieces, 64), ERR_AGAIN);
}

/* --- reads --- */

#define BLOCK (128u << 10)
#define HEAD  77u /* between the blocks, as in a log */

static void arrived(struct env_read *read)
{
    assert_int_equal(read->err, OK);
    assert_int_equal(read->got, read->offset + BLOCK < SIZE ? BLOCK : SIZE - read->offset);
    assert_int_equal(memcmp(read->buf, expected + read->offset, read->got), 0);
    read->done = NULL;
}

/* As the store of a cell's volume reads so many blocks, on its strand. Returns how many of their
 * pages are cached afterwards. */
static size_t read_blocks(size_t offset, size_t count)
{
    struct env_read reads[8];
    uv_loop_t loop;
    struct env *main_env = NULL;
    uv_loop_init(&loop);
    assert_int_equal(env_uv_new(&loop, &main_env), OK);
    struct strand *strand = strand_new(main_env, 2);
    struct env *env = strand_env(strand);
    memset(found, 0, SIZE);
    for (size_t i = 0; i < count; i++) {
        reads[i] = (struct env_read){.file = file,
                                     .offset = offset + i * (BLOCK + HEAD),
                                     .buf = found + i * BLOCK,
                                     .len = BLOCK,
                                     .done = arrived};
        env->ops->file_read_later(env, &reads[i]);
    }
    while (!strand_is_idle(strand))
        uv_run(&loop, UV_RUN_ONCE);
    for (size_t i = 0; i < count; i++)
        assert_null(reads[i].done);
    strand_free(strand);
    env_uv_free(main_env);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    void *map = mmap(NULL, SIZE, PROT_READ, MAP_SHARED, posix_file_fd(file), 0);
    size_t cached = 0;
    assert_int_equal(mincore(map, SIZE, found), 0);
    for (size_t at = offset; at < offset + count * BLOCK && at < SIZE; at += 4096)
        cached += found[at / (size_t)getpagesize()] & 1;
    munmap(map, SIZE);
    return cached;
}

static void only_the_first_large_read_bypasses_the_cache(void **state)
{
    struct direct_io probe = {0};
    const int fd = posix_file_fd(file);
    size_t got = 0;
    (void)state;
    write_and_compare(0, SIZE);
    assert_int_equal(posix_file_sync(file), OK);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    if (!direct_io_would_read(&probe, fd, 0, SIZE))
        skip(); /* another file system than ext4 and XFS, or Linux before 6.5 */
    assert_int_equal(posix_file_read_now(file, 1001, found, BLOCK, &got), ERR_AGAIN);
    assert_int_equal(read_blocks(1001, 8), 0);
    assert_int_equal(read_blocks(1001 + 8 * (BLOCK + HEAD), 8), 0);
    assert_int_equal(read_blocks(1001, 8), 8 * BLOCK / 4096);
    assert_int_equal(read_blocks(5 * MIB, 1), BLOCK / 4096);
    write_and_compare(8 * MIB + 5, 100);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0); /* the dirty page stays */
    read_blocks(8 * MIB, 4);
    read_blocks(SIZE - (size_t)3 * BLOCK - 1000, 4); /* the last one is short */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_range_changes_only_its_bytes),
        cmocka_unit_test(small_files_stay_in_the_cache),
        cmocka_unit_test(only_the_first_large_read_bypasses_the_cache),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
