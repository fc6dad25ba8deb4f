/* SPDX-License-Identifier: MIT
 *
 * round_trips_test.c: how many round trips everyday workloads take. The unit is simulated time
 * divided by the round-trip time, so recalls, disks and the calls themselves count too.
 *
 * Each workload makes the calls that Linux sends to a mount when it has cached nothing: a GETATTR
 * for each permission check, and a LOOKUP before each use of a name.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/client/cache/round_trip.h"
#include "core/client/read_window.h"
#include "core/fs/dir.h"
#include "core/fs/quota.h"
#include "distant.h"

#define A (&distant.clients[0])
#define B (&distant.clients[1])
#define C (&distant.clients[2])

#define TREE_ENTRIES 670u
#define LISTED       26u /* entries of a READDIRPLUS of 4 KiB */
#define NAME_BYTES   16u

static const uint8_t zeros[FS_IO_MAX];
static uint64_t began;

static void begin_counting(void)
{
    distant_pass(FAILOVER);
    began = distant_now();
    for (struct client *client = A; client <= C; client++)
        client->waits = client->recalled = client->prefetched = 0;
}

static void expect_trips(const char *workload, uint32_t most)
{
    const uint64_t trips = (distant_now() - began) / distant.round_trip_ns;
    print_message("%s: %u round trips; %u calls waited\n", workload, (unsigned)trips,
                  A->waits + B->waits);
    assert_in_range(trips, 0, most);
}

/* --- system calls --- */

static const struct fs_result *must(struct client *client, struct fs_op op)
{
    assert_int_equal(client_call(client, op)->err, OK);
    return &client->request.result;
}

static struct fs_op on(enum fs_code code, uint64_t ino, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = ino,
                          .name = bytes_from(name),
                          .mode = code == FS_MKNOD ? FS_REG | 0644 : 0755};
}

/* Inode 0: the name is missing. */
static struct fs_attr look_up(struct client *client, uint64_t dir, const char *name)
{
    must(client, on(FS_GETATTR, dir, ""));
    const struct request *found = client_call(client, on(FS_LOOKUP, dir, name));
    assert_true(found->err == OK || found->err == ERR_NOENT);
    return found->err == OK ? found->result.attr : (struct fs_attr){0};
}

/* Creates or removes a name. */
static uint64_t change_name(struct client *client, enum fs_code code, uint64_t dir,
                            const char *name)
{
    look_up(client, dir, name);
    must(client, on(FS_GETATTR, dir, ""));
    return must(client, on(code, dir, name))->attr.ino;
}

static void write_at(struct client *client, uint64_t ino, uint64_t offset, size_t length)
{
    must(client,
         (struct fs_op){.code = FS_WRITE, .ino = ino, .offset = offset, .value = {zeros, length}});
}

static void read_at(struct client *client, uint64_t ino, uint64_t offset, size_t length)
{
    must(client, (struct fs_op){.code = FS_READ, .ino = ino, .offset = offset, .length = length});
}

static void set_mode(struct client *client, uint64_t ino, uint32_t mode)
{
    must(client,
         (struct fs_op){.code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE, .attr.mode = mode});
}

static void sync_all(struct client *client)
{
    must(client, (struct fs_op){0});
}

/* --- trees --- */

static const char *numbered(uint32_t number)
{
    static char name[NAME_BYTES];
    snprintf(name, sizeof name, "%u", number);
    return name;
}

/* 70 directories with 600 files. */
static uint64_t unpack(struct client *client, const char *name)
{
    const uint64_t tree = change_name(client, FS_MKDIR, FS_ROOT_INO, name);
    for (uint64_t i = 0, upper = 0, lower = 0; i < 600; i++) {
        upper = i % 60 ? upper : change_name(client, FS_MKDIR, tree, numbered((uint32_t)i));
        lower = i % 10 ? lower : change_name(client, FS_MKDIR, upper, numbered((uint32_t)i));
        write_at(client, change_name(client, FS_MKNOD, lower, numbered((uint32_t)i)), 0, 100);
    }
    sync_all(client);
    return tree;
}

enum program { FIND, CHMOD, CHOWN, RSYNC, REMOVE };

static uint32_t list(struct client *client, uint64_t dir, char names[LISTED][NAME_BYTES])
{
    struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = LISTED, .flags = FS_READDIR_PLUS};
    uint32_t count = 0;
    for (const struct fs_result *result; (result = must(client, op))->entry_count;)
        for (uint32_t i = 0; i < result->entry_count; i++) {
            const struct bytes name = result->entries[i].name;
            op.offset = result->entries[i].cookie;
            assert_true(count < LISTED);
            if (op.offset >= DIR_FIRST)
                snprintf(names[count++], NAME_BYTES, "%.*s", (int)name.len,
                         (const char *)name.data);
        }
    return count;
}

static void replace(struct client *client, uint64_t dir, const char *name)
{
    struct fs_op rename = on(FS_RENAME, dir, ".new");
    rename.ino2 = dir;
    rename.name2 = bytes_from(name);
    write_at(client, change_name(client, FS_MKNOD, dir, ".new"), 0, 100);
    look_up(client, dir, name);
    must(client, rename);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Returns how many inodes it has met that CHMOD had changed. */
static uint32_t run(struct client *client, enum program program, uint64_t dir, const char *name)
{
    char names[LISTED][NAME_BYTES];
    const struct fs_attr attr = look_up(client, dir, name);
    const bool is_dir = (attr.mode & FS_TYPE) == FS_DIR;
    uint32_t changed = (attr.mode & FS_PERM) == 0770;
    if (program == CHMOD)
        set_mode(client, attr.ino, 0770);
    const uint32_t count = is_dir ? list(client, attr.ino, names) : 0;
    if (program == RSYNC)
        qsort(names, count, NAME_BYTES, by_name);
    for (uint32_t i = 0; i < count; i++)
        changed += run(client, program, attr.ino, names[i]);
    if (program == CHOWN)
        must(client,
             (struct fs_op){.code = FS_SETATTR, .ino = attr.ino, .set = FS_SET_UID, .attr.uid = 7});
    if (program == RSYNC && !is_dir)
        replace(client, dir, name);
    if (program == REMOVE)
        change_name(client, is_dir ? FS_RMDIR : FS_UNLINK, dir, name);
    return changed;
}

static uint32_t count_run(struct client *client, enum program program, const char *workload,
                          uint32_t most)
{
    begin_counting();
    const uint32_t changed = run(client, program, FS_ROOT_INO, "tree");
    sync_all(client);
    expect_trips(workload, most);
    return changed;
}

static void a_tree_passes_between_two_clients(void **state)
{
    (void)state;
    begin_counting();
    unpack(A, "tree");
    expect_trips("unpack", 16);
    assert_int_equal(count_run(B, FIND, "first walk", 16), 0);
    count_run(B, CHMOD, "chmod -R", 15);
    assert_int_equal(count_run(A, REMOVE, "rm -r", 31), TREE_ENTRIES + 1);
    assert_int_equal(look_up(B, FS_ROOT_INO, "tree").ino, 0);
}

static void other_orders_and_other_readers(void **state)
{
    (void)state;
    unpack(A, "tree");
    run(C, FIND, FS_ROOT_INO, "tree");
    count_run(B, CHOWN, "chown -R", 48);
    count_run(A, RSYNC, "rsync", 38);
}

static void prefetching_is_bounded(void **state)
{
    char names[LISTED][NAME_BYTES];
    (void)state;
    const uint64_t other = unpack(C, "other");
    unpack(A, "tree");
    begin_counting();
    run(B, CHMOD, FS_ROOT_INO, "tree");
    run(B, REMOVE, FS_ROOT_INO, "tree");
    assert_in_range(C->recalled, 0, 1); /* the root */

    begin_counting();
    list(B, other, names);
    assert_int_equal(B->prefetched, 0);
    run(B, FIND, FS_ROOT_INO, "other");
    run(C, FIND, FS_ROOT_INO, "other");
    begin_counting();
    for (uint32_t i = 0; i < 4; i++)
        set_mode(B, look_up(B, other, names[i]).ino, 0700);
    distant_pass(FAILOVER);
    assert_in_range(C->recalled, 4, 100);
}

/* --- a shared directory --- */

#define ECHO_CALLS 7u

/* The calls of `echo x >shared/NAME`. */
static struct fs_op echo_call(const struct client *client, uint64_t dir, uint32_t call)
{
    static char names[CLIENTS][NAME_BYTES];
    char *name = names[client - A];
    snprintf(name, NAME_BYTES, "%c%u", (char)('a' + (client - A)), call / ECHO_CALLS);
    const struct fs_op calls[ECHO_CALLS] = {
        on(FS_GETATTR, FS_ROOT_INO, ""),
        on(FS_LOOKUP, FS_ROOT_INO, "shared"),
        on(FS_GETATTR, dir, ""),
        on(FS_GETATTR, dir, ""),
        on(FS_LOOKUP, dir, name),
        on(FS_MKNOD, dir, name),
        {.code = FS_WRITE, .ino = client->request.result.attr.ino, .value = {zeros, 2}},
    };
    return calls[call % ECHO_CALLS];
}

static void create_side_by_side(uint32_t most)
{
    const uint64_t dir = change_name(A, FS_MKDIR, FS_ROOT_INO, "shared");
    const uint32_t all = 200 * ECHO_CALLS;
    uint32_t calls[2] = {0, 0};
    begin_counting();
    while (calls[0] < all || calls[1] < all || A->busy || B->busy) {
        for (uint32_t i = 0; i < 2; i++)
            if (!A[i].busy && calls[i] < all)
                client_start(&A[i], echo_call(&A[i], dir, calls[i]++));
        distant_pass(MS / 10);
        assert_true(distant_now() - began < 20 * FAILOVER);
    }
    expect_trips("400 files in one directory", most);
    assert_int_equal(
        must(C, (struct fs_op){.code = FS_READDIR, .ino = dir, .length = 1000})->entry_count,
        2 + 400);
}

static void two_clients_fill_one_directory(void **state)
{
    create_side_by_side(65);
    distant_end(state);
    distant_begin(PRESET_STRONG, MS);
    create_side_by_side(420);
}

static void clients_that_moved_away_share_a_directory(void **state)
{
    distant_end(state);
    distant_begin(PRESET_STRONG, MS / 10);
    distant.round_trip_ns = 10 * MS;
    create_side_by_side(65 + 4 * ROUND_TRIP_SAMPLES);
}

static void an_occasional_file_costs_one_round_trip(void **state)
{
    const uint64_t dir = change_name(A, FS_MKDIR, FS_ROOT_INO, "shared");
    (void)state;
    for (uint32_t file = 0; file < 30; file++) {
        struct client *client = A + file % CLIENTS;
        distant_pass(100 * MS);
        began = distant_now();
        for (uint32_t call = 0; call < ECHO_CALLS; call++)
            client_call(client, echo_call(client, dir, file * ECHO_CALLS + call));
        assert_int_equal(client->request.err, OK);
        if (file >= 2 * CLIENTS)
            assert_int_equal((distant_now() - began) / distant.round_trip_ns, 1);
    }
}

/* --- data --- */

static void lock(uint64_t ino, enum lock_type type, uint64_t first, uint64_t last)
{
    must(A, (struct fs_op){
                .code = FS_LOCK,
                .ino = ino,
                .lock = {.ino = ino, .owner = 1, .type = type, .first = first, .last = last}});
}

/* With a rollback journal: four fsyncs. */
static void sqlite_commit(uint64_t dir, uint64_t db)
{
    lock(db, LOCK_SHARED, 0, 0);
    lock(db, LOCK_SHARED, 2, 511);
    lock(db, LOCK_NONE, 0, 0);
    look_up(A, dir, "db-journal");
    read_at(A, db, 24, 16);
    look_up(A, dir, "db-wal");
    must(A, on(FS_GETATTR, db, ""));
    lock(db, LOCK_EXCLUSIVE, 1, 1);
    const uint64_t journal = change_name(A, FS_MKNOD, dir, "db-journal");
    write_at(A, journal, 0, 512);
    for (uint64_t at = 512; at < 8720; at += 4104) {
        write_at(A, journal, at, 4);
        write_at(A, journal, at + 4, 4096);
        write_at(A, journal, at + 4100, 4);
    }
    lock(db, LOCK_EXCLUSIVE, 0, 0);
    lock(db, LOCK_EXCLUSIVE, 2, 511);
    read_at(A, journal, 9216, 8);
    sync_all(A);
    sync_all(A); /* the directory */
    write_at(A, journal, 0, 12);
    sync_all(A);
    write_at(A, db, 0, 4096);
    write_at(A, db, 4096, 4096);
    sync_all(A);
    change_name(A, FS_UNLINK, dir, "db-journal");
    lock(db, LOCK_SHARED, 2, 511);
    lock(db, LOCK_NONE, 0, 1);
    lock(db, LOCK_NONE, 0, LOCK_END);
}

static void sqlite_waits_only_in_fsync_and_for_its_commit(void **state)
{
    const uint64_t dir = change_name(A, FS_MKDIR, FS_ROOT_INO, "own");
    const uint64_t db = change_name(A, FS_MKNOD, dir, "db");
    (void)state;
    begin_counting();
    for (uint32_t i = 0; i < 52; i++) {
        if (i == 2) /* it has the delegation and the header */
            A->waits = 0;
        sqlite_commit(dir, db);
    }
    expect_trips("52 SQLite commits", 240);
    assert_int_equal(A->waits, 4 * 50); /* the directory's fsync has nothing to wait for */
}

static void a_large_file(void **state)
{
    const uint64_t file = change_name(A, FS_MKNOD, FS_ROOT_INO, "large");
    (void)state;
    begin_counting();
    for (uint64_t i = 0; i < 16; i++)
        write_at(A, file, i * FS_IO_MAX, FS_IO_MAX);
    sync_all(A);
    expect_trips("write 16 MiB", 4);
    begin_counting();
    for (uint32_t i = 0; i < 20; i++)
        read_at(B, file, (uint64_t)distant_below(4096) * PAGE_BYTES, PAGE_BYTES);
    expect_trips("20 cold random reads", 22);
}

/* --- a stream, which the mount reads ahead as far as its window says --- */

#define STREAM_PIECES 64u

static struct stream {
    struct read_window window;
    struct fetch {
        struct request request;
        uint64_t asked_ns;
        bool arrived;
    } fetches[STREAM_PIECES];
    uint32_t asked, awaited;
} stream;

static void piece_arrived(struct request *request)
{
    struct fetch *fetch = OWNER(request, struct fetch, request);
    assert_int_equal(request->result.length, FS_IO_MAX);
    fetch->arrived = true;
    read_window_fetched(&stream.window, fetch->asked_ns, distant_now(),
                        fetch == &stream.fetches[stream.awaited]);
}

static struct fs_op piece_of(uint64_t file, uint64_t index)
{
    return (struct fs_op){.code = FS_READ,
                          .ino = file,
                          .offset = index * FS_IO_MAX,
                          .length = FS_IO_MAX,
                          .cred.checked = true};
}

static void fetch_next(struct client *client, uint64_t file)
{
    static uint8_t data[FS_IO_MAX];
    struct executor *executor = remote_executor(client->remote);
    struct fetch *fetch = &stream.fetches[stream.asked];
    request_begin(&fetch->request);
    fetch->request.op = piece_of(file, stream.asked++);
    fetch->request.into = data;
    fetch->request.done = piece_arrived;
    fetch->asked_ns = distant_now();
    assert_false(executor->ops->execute(executor, &fetch->request));
}

static void a_stream_fills_the_link(void **state)
{
    const uint64_t file = change_name(A, FS_MKNOD, FS_ROOT_INO, "large");
    (void)state;
    for (uint64_t i = 0; i < STREAM_PIECES; i++)
        write_at(A, file, i * FS_IO_MAX, FS_IO_MAX);
    sync_all(A);
    begin_counting();
    for (stream.awaited = 0; stream.awaited < STREAM_PIECES; stream.awaited++) {
        const struct fs_op read = piece_of(file, stream.awaited);
        const uint32_t ahead = read_window_read(&stream.window, &read, 1, distant_now());
        while (stream.asked <= stream.awaited + ahead && stream.asked < STREAM_PIECES)
            fetch_next(B, file);
        while (!stream.fetches[stream.awaited].arrived) {
            assert_true(distant_now() - began < FAILOVER);
            distant_pass(MS / 10);
        }
        request_end(&stream.fetches[stream.awaited].request);
        request_free(&stream.fetches[stream.awaited].request);
    }
    expect_trips("read 64 MiB", 10);
}

/* --- without leases --- */

static void git_status_on_config_keeps_its_caches(void **state)
{
    (void)state;
    distant_begin(PRESET_CONFIG, MS / 5);
    const uint64_t git = change_name(A, FS_MKDIR, FS_ROOT_INO, ".git"), tree = unpack(A, "tree");
    begin_counting();
    for (uint32_t i = 0; i < 4; i++) {
        A->waits = A->recalled = 0;
        change_name(A, FS_MKNOD, git, "index.lock");
        assert_int_equal(run(A, FIND, FS_ROOT_INO, "tree"), 0);
        assert_true(A->request.keep_ns > 0);
        change_name(A, FS_UNLINK, git, "index.lock");
    }
    print_message("git status: %u calls waited\n", A->waits);
    assert_in_range(A->waits, 2, 8);
    assert_int_equal(A->recalled, 0);

    set_mode(B, look_up(B, tree, "0").ino, 0770);
    distant_pass(50 * MS);
    assert_int_equal(A->recalled, 1);
    assert_int_equal(run(A, FIND, FS_ROOT_INO, "tree"), 1);
    distant_pass(FAILOVER);
    run(B, CHMOD, FS_ROOT_INO, "tree"); /* more than the replica remembers */
    assert_int_equal(run(A, FIND, FS_ROOT_INO, "tree"), TREE_ENTRIES + 1);
}

/* --- coherence --- */

#define DIRS  6u
#define FILES 8u

/* `mode`: the model's; 0: there is no such file. */
static void check_and_change(struct client *client, uint64_t dir, const char *name, uint32_t *mode,
                             enum program program)
{
    const struct fs_attr attr = look_up(client, dir, name);
    assert_int_equal(attr.mode & FS_PERM, *mode);
    if (program == CHMOD && *mode) {
        *mode = 1 + distant_below(0777);
        set_mode(client, attr.ino, *mode);
    } else if (program == REMOVE) {
        change_name(client, *mode ? FS_UNLINK : FS_MKNOD, dir, name);
        *mode = *mode ? 0 : 0644;
    }
}

static void no_client_sees_the_past(void **state)
{
    static const enum program programs[] = {FIND, CHMOD, REMOVE};
    char names[LISTED][NAME_BYTES];
    uint32_t modes[DIRS][FILES] = {{0}};
    uint64_t dirs[DIRS];
    (void)state;
    for (uint32_t i = 0; i < DIRS; i++)
        dirs[i] =
            change_name(A, FS_MKDIR, i ? dirs[(i - 1) / 2] : FS_ROOT_INO, numbered(FILES + i));
    distant.unreliable = true;
    for (uint32_t round = 0; round < 600; round++) {
        struct client *client = A + distant_below(CLIENTS);
        const enum program program = programs[distant_below(3)];
        const uint32_t first = distant_below(2) ? 0 : distant_below(DIRS * FILES);
        const uint32_t count = distant_below(3) ? 2 : distant_below(DIRS * FILES);
        for (uint32_t i = first; i < first + count; i++) {
            const uint32_t dir = i / FILES % DIRS;
            if (i > first && i % FILES == 0)
                list(client, dirs[dir], names);
            check_and_change(client, dirs[dir], numbered(i % FILES), &modes[dir][i % FILES],
                             program);
        }
        rm_check(distant.primary.manager);
        distant_pass(distant_below(10) ? 0 : FAILOVER);
    }
    for (struct client *client = A; client <= C; client++) {
        sync_all(client);
        assert_true(client->prefetched > 100);
    }
}

static void random_lookups_in_large_directories_prefetch_nothing(void **state)
{
    enum { FOLDERS = 3, ENTRIES = 128 };
    uint64_t dirs[FOLDERS];
    (void)state;
    for (uint32_t i = 0; i < FOLDERS; i++) {
        dirs[i] = change_name(A, FS_MKDIR, FS_ROOT_INO, numbered(i));
        for (uint32_t k = 0; k < ENTRIES; k++)
            change_name(A, FS_MKNOD, dirs[i], numbered(k));
    }
    sync_all(A);
    begin_counting();
    for (uint32_t i = 0; i < 60; i++)
        assert_true(look_up(B, dirs[i % FOLDERS], numbered(i)).ino);
    assert_int_equal(B->prefetched, 0);
    for (uint32_t i = 0; i < ENTRIES; i++)
        assert_true(look_up(B, dirs[0], numbered(i)).ino);
    assert_true(B->prefetched > 0);
}

/* --- quotas --- */

static void set_quota(uint64_t ino, const char *attribute, const char *wish)
{
    struct fs_op op = on(FS_SETXATTR, ino, attribute);
    op.value = bytes_from(wish);
    must(A, op);
    distant_pass(3 * FAILOVER);
}

static uint64_t quota_directory(uint64_t parent, const char *name, const char *wish)
{
    const uint64_t dir = change_name(A, FS_MKDIR, parent, name);
    set_quota(dir, QUOTA_ATTRIBUTE, wish);
    return dir;
}

static void a_full_quota_slows_only_its_own_tree(void **state)
{
    (void)state;
    const uint64_t roomy = quota_directory(FS_ROOT_INO, "roomy", "files=1000000");
    const uint64_t tight = quota_directory(FS_ROOT_INO, "tight", "files=12");
    const uint64_t inner = quota_directory(tight, "inner", "files=1000000");
    begin_counting();
    for (uint32_t i = 0; i < 100; i++)
        change_name(A, FS_MKNOD, roomy, numbered(i));
    expect_trips("100 files beside a full quota", 20);
    for (uint32_t i = 0; i < 10; i++)
        change_name(A, FS_MKNOD, inner, numbered(i));
    assert_int_equal(client_call(A, on(FS_MKNOD, inner, "more"))->err, ERR_DQUOT);
}

/* The quotas are too far for write-through, and each file fits alone. */
static void moves_and_new_owners_stop_at_a_quota(void **state)
{
    enum { MOVED = 11, MIB_EACH = 14 };
    static const char wish[] = "bytes=150000000";
    uint64_t inos[MOVED];
    (void)state;
    const uint64_t project = quota_directory(FS_ROOT_INO, "project", wish);
    set_quota(FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "7", wish);
    for (uint32_t i = 0; i < MOVED; i++) {
        inos[i] = change_name(A, FS_MKNOD, FS_ROOT_INO, numbered(i));
        for (uint64_t k = 0; k < MIB_EACH; k++)
            write_at(A, inos[i], k << 20, 1u << 20);
    }
    change_name(A, FS_MKNOD, project, "note");
    sync_all(A);
    for (uint32_t i = 0; i < MOVED; i++) {
        const struct fs_op chown = {
            .code = FS_SETATTR, .ino = inos[i], .set = FS_SET_UID, .attr.uid = 7};
        struct fs_op rename = on(FS_RENAME, FS_ROOT_INO, numbered(i));
        rename.ino2 = project;
        rename.name2 = rename.name;
        assert_int_equal(client_call(A, rename)->err, i < MOVED - 1 ? OK : ERR_DQUOT);
        assert_int_equal(client_call(A, chown)->err, i < MOVED - 1 ? OK : ERR_DQUOT);
    }
}

static int strong(void **state)
{
    (void)state;
    distant_begin(PRESET_STRONG, 10 * MS);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, strong, distant_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_tree_passes_between_two_clients),
        TEST(other_orders_and_other_readers),
        TEST(prefetching_is_bounded),
        TEST(random_lookups_in_large_directories_prefetch_nothing),
        TEST(two_clients_fill_one_directory),
        TEST(clients_that_moved_away_share_a_directory),
        TEST(an_occasional_file_costs_one_round_trip),
        TEST(sqlite_waits_only_in_fsync_and_for_its_commit),
        TEST(a_large_file),
        TEST(a_stream_fills_the_link),
        TEST(no_client_sees_the_past),
        TEST(a_full_quota_slows_only_its_own_tree),
        TEST(moves_and_new_owners_stop_at_a_quota),
        cmocka_unit_test_teardown(git_status_on_config_keeps_its_caches, distant_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
