/* SPDX-License-Identifier: MIT
 *
 * index_damage_test.c: sectors of an open index go bad. Each search and each batch then gives the
 * right result or ERR_INDEX.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/lmdb/index_lmdb.h"

#define ENTRIES 3000u
#define KEY     60u /* long, so that the tree has three levels */
#define SECTOR  512u

struct fixture {
    char dir[64], file[80];
    struct env_index *index;
    int fd;
};

static struct bytes key_of(uint32_t number, uint8_t key[KEY])
{
    memset(key, 1, KEY);
    struct cursor c = cursor_over(key + 1, 4);
    put_u32_be(&c, number);
    return (struct bytes){key, KEY};
}

static bool sound(struct bytes key, struct bytes value)
{
    uint64_t sum = checksum64(key.data, key.len, 0);
    return value.len == sizeof sum && memcmp(value.data, &sum, sizeof sum) == 0;
}

static enum err change_all(struct env_index *index, bool deletes, bool commits)
{
    struct env_batch *batch;
    uint8_t raw[KEY];
    enum err err = index_lmdb_batch_begin(index, &batch);
    if (err != OK)
        return err;
    for (uint32_t i = 0; i < ENTRIES && err == OK; i++) {
        struct bytes key = key_of(i, raw);
        uint64_t sum = checksum64(key.data, key.len, 0);
        err = deletes
                  ? index_lmdb_batch_delete(batch, key)
                  : index_lmdb_batch_put(batch, key, (struct bytes){(uint8_t *)&sum, sizeof sum});
    }
    if (err == OK && commits)
        return index_lmdb_batch_commit(batch);
    index_lmdb_batch_abort(batch);
    return err;
}

static enum err search_all(struct env_index *index)
{
    struct env_cursor *cursor;
    struct bytes found, value;
    uint8_t key[KEY];
    enum err err = OK;
    assert_int_equal(index_lmdb_cursor_open(index, &cursor), OK);
    for (uint32_t i = 0; i < ENTRIES && err == OK; i++) {
        err = index_lmdb_cursor_seek(cursor, key_of(i * 7 % ENTRIES, key), &found, &value);
        if (err == OK)
            assert_true(found.len == KEY && memcmp(found.data, key, KEY) == 0 &&
                        sound(found, value));
    }
    index_lmdb_cursor_close(cursor);
    return err;
}

static bool is_found(enum err err)
{
    assert_true(err == OK || err == ERR_INDEX);
    return err == ERR_INDEX;
}

static void every_sector_in_turn(void **state)
{
    struct fixture *f = *state;
    uint64_t good[SECTOR / 8], bad[SECTOR / 8], size = index_lmdb_bytes(f->index);
    uint32_t rounds = 0, by_search = 0, by_batch = 0;
    assert_int_equal(change_all(f->index, false, false), OK); /* replaces cmocka's handlers */
    for (uint64_t at = 0; at < size; at += SECTOR, rounds++) {
        for (uint64_t i = 0; i < SECTOR / 8; i++)
            bad[i] = rounds % 3 ? checksum64(&at, sizeof at, i) : 0;
        assert_int_equal(pread(f->fd, good, SECTOR, (off_t)at), SECTOR);
        assert_int_equal(pwrite(f->fd, bad, SECTOR, (off_t)at), SECTOR);
        by_search += is_found(search_all(f->index));
        by_batch += is_found(change_all(f->index, rounds % 5 < 2, false));
        (void)index_lmdb_bytes(f->index);
        assert_int_equal(pwrite(f->fd, good, SECTOR, (off_t)at), SECTOR);
        assert_int_equal(index_lmdb_refresh(f->index), OK);
    }
    assert_true(by_search > rounds / 3 && by_batch > rounds / 3);
    assert_int_equal(search_all(f->index), OK);
    assert_int_equal(change_all(f->index, true, true), OK);
}

/* The same signal as from a sector that the disk cannot read. */
static void a_truncated_file(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(change_all(f->index, false, false), OK); /* replaces cmocka's handlers */
    assert_int_equal(ftruncate(f->fd, 0), 0);
    assert_int_equal(search_all(f->index), ERR_INDEX);
    assert_int_equal(change_all(f->index, false, false), ERR_INDEX);
}

static enum err scan_all(struct env_index *index)
{
    struct env_cursor *cursor;
    struct bytes found, value;
    uint8_t key[KEY];
    assert_int_equal(index_lmdb_cursor_open(index, &cursor), OK);
    enum err err = index_lmdb_cursor_seek(cursor, key_of(0, key), &found, &value);
    uint32_t count = 0;
    for (; err == OK; err = index_lmdb_cursor_next(cursor, &found, &value))
        assert_true(found.len == KEY && memcmp(found.data, key_of(count++, key).data, KEY) == 0);
    index_lmdb_cursor_close(cursor);
    assert_true(err != ERR_NOENT || count == ENTRIES);
    return err == ERR_NOENT ? OK : err;
}

/* As a start with a large index. False: it has found damage already. */
static bool reopen_deferred(struct fixture *f)
{
    if (f->index)
        index_lmdb_close(f->index);
    f->index = NULL;
    return !is_found(index_lmdb_open(NULL, f->dir, &f->index)) &&
           !is_found(index_lmdb_defer(f->index, sound));
}

/* Returns whether a read has met the damage. A start that follows must then refuse the index. */
static bool read_damaged(struct fixture *f, uint64_t at, uint16_t bad, bool scans)
{
    uint16_t good;
    assert_int_equal(pread(f->fd, &good, sizeof good, (off_t)at), sizeof good);
    assert_int_equal(pwrite(f->fd, &bad, sizeof bad, (off_t)at), sizeof bad);
    const bool met =
        reopen_deferred(f) && is_found(scans ? scan_all(f->index) : search_all(f->index));
    assert_false(met && reopen_deferred(f));
    assert_int_equal(pwrite(f->fd, &good, sizeof good, (off_t)at), sizeof good);
    assert_true(reopen_deferred(f));
    return met;
}

static uint16_t number_at(const struct fixture *f, uint64_t at)
{
    uint16_t number;
    assert_int_equal(pread(f->fd, &number, sizeof number, (off_t)at), sizeof number);
    return number;
}

/* Such damage leaves every entry that LMDB shows sound: a page loses its last node, or a branch
 * gets the child of another node. */
static void entries_hidden_before_the_start(void **state)
{
    enum { FLAGS = 10, LOWER = 12, NODES = 16, BRANCH = 1 };
    struct fixture *f = *state;
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE), size = index_lmdb_bytes(f->index);
    uint32_t shortened = 0, misled = 0;
    for (uint64_t at = 2 * page; at < size; at += page) {
        const uint16_t lower = number_at(f, at + LOWER);
        const uint32_t nodes = lower > NODES ? (uint32_t)(lower - NODES) / 2 : 0;
        if (nodes > 1)
            shortened += read_damaged(f, at + LOWER, (uint16_t)(lower - 2), at / page % 2);
        for (uint64_t i = 0; number_at(f, at + FLAGS) == BRANCH && i < 4 * (uint64_t)nodes; i++) {
            const uint64_t other = (i / 4 + (i % 2 ? 2 : nodes - 1)) % nodes;
            const uint16_t child = number_at(f, at + number_at(f, at + NODES + 2 * other));
            misled += read_damaged(f, at + number_at(f, at + NODES + i / 4 * 2), child, i & 2);
        }
    }
    assert_true(shortened > size / page / 2 && misled > size / page);
}

static void a_deferred_index_follows_its_commits(void **state)
{
    struct fixture *f = *state;
    assert_true(reopen_deferred(f));
    for (int round = 0; round < 4; round++) {
        assert_int_equal(change_all(f->index, false, true), OK);
        assert_int_equal(scan_all(f->index), OK); /* still at the commit before */
        assert_int_equal(index_lmdb_refresh(f->index), OK);
        assert_int_equal(search_all(f->index), OK);
    }
}

static int set_up(void **state)
{
    static struct fixture f;
    snprintf(f.dir, sizeof f.dir, "/tmp/pactfs-index-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    snprintf(f.file, sizeof f.file, "%s/data.mdb", f.dir);
    assert_int_equal(index_lmdb_open(NULL, f.dir, &f.index), OK);
    assert_int_equal(index_lmdb_verify(f.index, sound), OK);
    assert_int_equal(change_all(f.index, false, true), OK);
    assert_int_equal(index_lmdb_refresh(f.index), OK);
    f.fd = open(f.file, O_RDWR | O_CLOEXEC);
    *state = &f;
    return f.fd < 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    close(f->fd);
    index_lmdb_close(f->index);
    return index_lmdb_remove(NULL, f->dir) != OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_sector_in_turn, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_truncated_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(entries_hidden_before_the_start, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_deferred_index_follows_its_commits, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
