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

void sets_are_one(void **state)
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
void databases_are_one(void **state)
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

/* How many conflicts somebody has settled by giving a version another name. */
static uint32_t settled(struct machine *m)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READDIR, .ino = FS_TOLD_INO, .length = 100};
    uint32_t count = 0;
    assert_int_equal(machine_ask(m, &request, &op), OK);
    for (uint32_t i = 0; i < request.result.entry_count; i++)
        count += request.result.entries[i].attr.flags & 1;
    request_end(&request);
    request_free(&request);
    return count;
}

/* The version that lies beside a file gets its name, as with mv. */
static void take_beside(struct machine *m, const char *name)
{
    struct request list = {0}, request = {0};
    const struct fs_op told = {.code = FS_READDIR, .ino = FS_TOLD_INO, .length = 100};
    assert_int_equal(machine_ask(m, &list, &told), OK);
    assert_int_equal(list.result.entry_count, 1);
    const struct fs_op op = {.code = FS_RENAME,
                             .ino = FS_ROOT_INO,
                             .name = list.result.entries[0].name,
                             .ino2 = FS_ROOT_INO,
                             .name2 = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    request_end(&list);
    request_free(&list);
    request_end(&request);
    request_free(&request);
}

/* Of the nodes, and then of the machine: files are taken one by one, and nothing is lost. */
void sets_of_earlier_versions(void **state)
{
    struct journey *j = journey_begun(29);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t git = make_in(other, FS_ROOT_INO, FS_MKDIR, ".git");
    uint64_t head = make_file(other, git, "HEAD", "base"),
             base = make_file(other, FS_ROOT_INO, "db", "base");
    (void)state;
    rest(j);
    j->earlier = true;
    machine_cut(m, true);
    machine_put(m, head, 0, "mine");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, head, "mine");
    j->earlier = false;
    machine_cut(m, true);
    machine_put(m, base, 0, "mine");
    m->apart->plain = true;
    make_file(other, FS_ROOT_INO, "db-wal", "theirs");
    machine_put(other, base, 0, "last");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, base, "last");
    machine_expect(other, find_in(other, FS_ROOT_INO, "db.", 3), "mine");
    assert_int_equal(settled(other), 0);
    take_beside(other, "db");
    expect_in(other, FS_ROOT_INO, "db", "mine");
    assert_int_equal(settled(other), 1);
    journey_over(j);
}
