/* SPDX-License-Identifier: MIT
 *
 * journey_sets.c: files that belong together are never mixed: AP10 of replica/reconcile/replay.h.
 */
#include "journey.h"

#include <stdio.h>
#include <string.h>

#include "core/client/offline/apart_private.h"
#include "core/fs/snapshots.h"

static uint64_t make_in(struct machine *m, uint64_t dir, enum fs_code code, const char *name)
{
    struct request request = {0};
    const struct fs_op op = {.code = code,
                             .ino = dir,
                             .mode = code == FS_MKDIR ? 0040755 : 0100644,
                             .name = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

static uint64_t make_file(struct machine *m, uint64_t dir, const char *name, const char *text)
{
    uint64_t ino = make_in(m, dir, FS_MKNOD, name);
    machine_put(m, ino, 0, text);
    return ino;
}

/* The one whose name begins so; 0: there is none. */
static uint64_t find_in(struct machine *m, uint64_t dir, const char *name, size_t len)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = 100};
    uint64_t ino = 0;
    assert_int_equal(machine_ask(m, &request, &op), OK);
    for (uint32_t i = 0; i < request.result.entry_count; i++)
        if (request.result.entries[i].name.len >= len &&
            !memcmp(request.result.entries[i].name.data, name, len))
            ino = request.result.entries[i].attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

/* "" : there is no such file. */
static void expect_in(struct machine *m, uint64_t dir, const char *name, const char *text)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_LOOKUP, .ino = dir, .name = bytes_from(name)};
    enum err err = machine_ask(m, &request, &op);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    assert_int_equal(err, *text ? OK : ERR_NOENT);
    if (err == OK)
        machine_expect(m, ino, text);
}

static void rest(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++)
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].rests = true;
    sim_advance(j->sim, 5 * SECOND);
}

static void sets_are_one(void **state)
{
    struct journey *j = journey_begun(26);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t git = make_in(other, FS_ROOT_INO, FS_MKDIR, ".git"), number;
    uint64_t head = make_file(other, git, "HEAD", "base"),
             config = make_file(other, git, "config", "base"),
             refs = make_in(other, git, FS_MKDIR, "refs");
    make_file(other, refs, "main", "base");
    (void)state;
    rest(j);
    /* One machine alone has changed it: nothing is different. */
    machine_cut(m, true);
    machine_put(m, head, 0, "more");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, head, "more");
    assert_int_equal(journey_told(j, &number), 0);
    /* Both have, each another file. */
    sim_advance(j->sim, SECOND);
    machine_cut(m, true);
    machine_put(m, head, 0, "mine");
    make_file(m, refs, "new", "mine");
    make_file(m, make_in(m, git, FS_MKDIR, "objects"), "1", "mine");
    machine_put(other, config, 0, "theirs");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, head, "more");
    machine_expect(other, config, "theirs");
    expect_in(other, refs, "new", "");
    uint64_t beside = find_in(other, FS_ROOT_INO, ".git.", 5);
    assert_int_not_equal(beside, 0);
    expect_in(other, beside, "HEAD", "mine");
    expect_in(other, beside, "config", "base");
    uint64_t below = find_in(other, beside, "refs", 4);
    expect_in(other, below, "main", "base");
    expect_in(other, below, "new", "mine");
    expect_in(other, find_in(other, beside, "objects", 7), "1", "mine");
    assert_int_equal(find_in(other, git, "objects", 7), 0);
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

/* A database, of which both have changed the journal. */
static void databases_are_one(void **state)
{
    struct journey *j = journey_begun(27);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t base = make_file(other, FS_ROOT_INO, "db", "base"),
             journal = make_file(other, FS_ROOT_INO, "db-wal", "base");
    (void)state;
    rest(j);
    machine_cut(m, true);
    machine_put(m, journal, 0, "mine");
    machine_put(other, journal, 0, "theirs");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, base, "base");
    machine_expect(other, journal, "theirs");
    uint64_t beside = find_in(other, FS_ROOT_INO, "db.", 3);
    assert_int_not_equal(beside, 0);
    expect_in(other, beside, "db", "base");
    expect_in(other, beside, "db-wal", "mine");
    journey_over(j);
}

static void change(struct machine *m, const struct fs_op *op)
{
    struct request request = {0};
    assert_int_equal(machine_ask(m, &request, op), OK);
    request_end(&request);
    request_free(&request);
}

static void remove_in(struct machine *m, uint64_t dir, enum fs_code code, const char *name)
{
    change(m, &(struct fs_op){.code = code, .ino = dir, .name = bytes_from(name)});
}

static void rename_in(struct machine *m, uint64_t dir, const char *from, const char *to)
{
    change(m, &(struct fs_op){.code = FS_RENAME,
                              .ino = dir,
                              .name = bytes_from(from),
                              .ino2 = dir,
                              .name2 = bytes_from(to)});
}

/* A machine notices that it is cut off when it has something to send. */
static void go_away(struct journey *j)
{
    struct machine *m = &j->machines[0];
    machine_cut(m, true);
    make_in(m, FS_ROOT_INO, FS_MKDIR, "probe");
    cut_until_alone(j, 0);
    remove_in(m, FS_ROOT_INO, FS_RMDIR, "probe");
}

static void come_back(struct journey *j)
{
    machine_cut(&j->machines[0], false);
    journey_wait(j, all_together, "it is back");
}

static void expect_database(struct machine *m, uint64_t dir, const char *text, const char *journal)
{
    assert_int_not_equal(dir, 0);
    expect_in(m, dir, "db", text);
    expect_in(m, dir, "db-wal", journal);
}

/* The database has a number that an offline client gave. */
static void journal_meets_database(void **state)
{
    struct journey *j = journey_begun(30);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t number;
    (void)state;
    rest(j);
    go_away(j);
    uint64_t base = make_file(m, FS_ROOT_INO, "db", "base");
    come_back(j);
    rest(j);
    go_away(j);
    make_file(m, FS_ROOT_INO, "db-wal", "mine");
    machine_put(other, base, 0, "theirs");
    come_back(j);
    expect_database(other, FS_ROOT_INO, "theirs", "");
    expect_database(other, find_in(other, FS_ROOT_INO, "db.", 3), "base", "mine");
    assert_int_equal(journey_told(j, &number), 1);
    /* The number still means the database that has the name. */
    rest(j);
    go_away(j);
    machine_put(m, base, 0, "second");
    come_back(j);
    expect_database(other, FS_ROOT_INO, "second", "");
    journey_over(j);
}

/* The machine has no journal. It writes one database in place, and saves one by a rename. */
static void database_meets_journal(void **state)
{
    struct journey *j = journey_begun(31);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t dirs[] = {make_in(other, FS_ROOT_INO, FS_MKDIR, "written"),
                       make_in(other, FS_ROOT_INO, FS_MKDIR, "saved")};
    uint64_t base = make_file(other, dirs[0], "db", "base"), number;
    make_file(other, dirs[1], "db", "base");
    (void)state;
    rest(j);
    go_away(j);
    machine_put(m, base, 0, "mine");
    make_file(m, dirs[1], "new", "mine");
    rename_in(m, dirs[1], "new", "db");
    for (uint32_t i = 0; i < 2; i++)
        make_file(other, dirs[i], "db-wal", "theirs");
    come_back(j);
    for (uint32_t i = 0; i < 2; i++) {
        expect_database(other, dirs[i], "base", "theirs");
        expect_database(other, find_in(other, dirs[i], "db.", 3), "mine", "");
    }
    assert_int_equal(journey_told(j, &number), 2);
    journey_over(j);
}

static void databases_move_and_go_whole(void **state)
{
    struct journey *j = journey_begun(32);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t dirs[] = {make_in(other, FS_ROOT_INO, FS_MKDIR, "removed"),
                       make_in(other, FS_ROOT_INO, FS_MKDIR, "tree"),
                       make_in(other, FS_ROOT_INO, FS_MKDIR, "moved")};
    uint64_t number;
    (void)state;
    for (uint32_t i = 0; i < 3; i++)
        make_file(other, dirs[i], "db", "base");
    rest(j);
    go_away(j);
    remove_in(m, dirs[0], FS_UNLINK, "db");
    remove_in(m, dirs[1], FS_UNLINK, "db");
    remove_in(m, FS_ROOT_INO, FS_RMDIR, "tree");
    rename_in(m, dirs[2], "db", "new");
    for (uint32_t i = 0; i < 3; i++)
        make_file(other, dirs[i], "db-wal", "theirs");
    come_back(j);
    expect_database(other, dirs[0], "base", "theirs");
    expect_database(other, dirs[1], "base", "theirs");
    expect_database(other, dirs[2], "", "");
    expect_in(other, dirs[2], "new", "base");
    expect_in(other, dirs[2], "new-wal", "theirs");
    assert_int_equal(journey_told(j, &number), 2);
    journey_over(j);
}

/* Both sides make a database, and one of them has a journal. */
static void databases_of_one_name(void **state)
{
    struct journey *j = journey_begun(33);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t mine = make_in(other, FS_ROOT_INO, FS_MKDIR, "mine"),
             theirs = make_in(other, FS_ROOT_INO, FS_MKDIR, "theirs");
    (void)state;
    rest(j);
    go_away(j);
    make_file(other, mine, "db", "theirs");
    make_file(other, theirs, "db", "theirs");
    make_file(other, theirs, "db-wal", "journal");
    rest(j);
    make_file(m, mine, "db", "mine");
    make_file(m, mine, "db-wal", "journal");
    make_file(m, theirs, "db", "mine");
    come_back(j);
    expect_database(other, mine, "theirs", "");
    expect_database(other, find_in(other, mine, "db.", 3), "mine", "journal");
    expect_database(other, theirs, "mine", "");
    journey_over(j);
}

#define OBJECTS_MANY 1001u /* more than one removal takes: AF4 */

struct repository {
    const char *name;
    uint32_t count; /* of objects */
    uint64_t top, git, objects;
};

static void name_object(char name[16], uint32_t number)
{
    snprintf(name, 16, "%u", (unsigned)number);
}

static void make_repository(struct machine *m, struct repository *r)
{
    char name[16];
    r->top = make_in(m, FS_ROOT_INO, FS_MKDIR, r->name);
    r->git = make_in(m, r->top, FS_MKDIR, ".git");
    r->objects = make_in(m, r->git, FS_MKDIR, "objects");
    make_file(m, r->top, "file", "base");
    make_file(m, r->git, "HEAD", "base");
    make_file(m, r->objects, "0", "base");
    for (uint32_t i = 1; i < r->count; i++) {
        name_object(name, i);
        make_in(m, r->objects, FS_MKNOD, name);
    }
}

static void remove_repository(struct machine *m, const struct repository *r, bool with_top)
{
    char name[16];
    for (uint32_t i = 0; i < r->count; i++) {
        name_object(name, i);
        remove_in(m, r->objects, FS_UNLINK, name);
    }
    remove_in(m, r->git, FS_RMDIR, "objects");
    remove_in(m, r->git, FS_UNLINK, "HEAD");
    remove_in(m, r->top, FS_RMDIR, ".git");
    remove_in(m, r->top, FS_UNLINK, "file");
    if (with_top)
        remove_in(m, FS_ROOT_INO, FS_RMDIR, r->name);
}

/* `rm -rf` against a commit. The last repository has had none. */
static void removed_sets_stay_whole(void **state)
{
    struct journey *j = journey_begun(34);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    struct repository all[] = {{.name = "only .git", .count = 1},
                               {.name = "small", .count = 1},
                               {.name = "large", .count = OBJECTS_MANY},
                               {.name = "unchanged", .count = 1}};
    uint64_t number;
    (void)state;
    rest(j);
    for (uint32_t i = 0; i < 4; i++)
        make_repository(other, &all[i]);
    rest(j);
    go_away(j);
    for (uint32_t i = 0; i < 4; i++)
        remove_repository(m, &all[i], i > 0);
    for (uint32_t i = 0; i < 3; i++)
        make_file(other, all[i].git, "commit", "theirs");
    come_back(j);
    for (uint32_t i = 0; i < 3; i++) {
        expect_in(other, all[i].top, "file", "");
        expect_in(other, all[i].git, "commit", "theirs");
        expect_in(other, all[i].git, "HEAD", "base");
        expect_in(other, all[i].objects, "0", "base");
    }
    expect_in(other, FS_ROOT_INO, "unchanged", "");
    assert_int_equal(journey_told(j, &number), 3);
    journey_over(j);
}

int run_sets_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sets_are_one),
        cmocka_unit_test(databases_are_one),
        cmocka_unit_test(journal_meets_database),
        cmocka_unit_test(database_meets_journal),
        cmocka_unit_test(databases_move_and_go_whole),
        cmocka_unit_test(databases_of_one_name),
        cmocka_unit_test(removed_sets_stay_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
