/* SPDX-License-Identifier: MIT
 *
 * ruled_test.c: updates that are rules: on every replica they come to the same, whatever arrives
 * before them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/replica/reconcile/trace.h"
#include "core/rule/request.h"
#include "world.h"

/* --- asking --- */

static enum err submit(struct replica *r, uint32_t uid, uint64_t dir,
                       const struct rule_request *request)
{
    struct arena arena;
    arena_init(&arena);
    struct fs_op op = {.code = FS_SETXATTR,
                       .cred.uid = uid,
                       .ino = dir,
                       .name = text(RULE_ATTRIBUTE),
                       .value = rule_pack(request, &arena)};
    enum err err = replica_do(r, &op);
    arena_free(&arena);
    return err;
}

static enum err rule_by(struct replica *r, uint32_t uid, uint64_t dir, const char *rule,
                        const char *word)
{
    struct rule_request request = {.text = text(rule), .words = {text(word)}, .count = 1};
    return submit(r, uid, dir, &request);
}

enum err rule_do(struct replica *r, uint64_t dir, const char *rule, const char *word)
{
    return rule_by(r, 0, dir, rule, word);
}

void rule_something(struct replica *r, uint64_t dir)
{
    static const char *const rules[] = {
        "for _, name in ipairs({'a', 'b', 'c', 'd', 'e'}) do"
        "  if not read(name) then write(name, ...) return name end "
        "end error('all are taken')",
        "local old = read('a') or '' write('a', old .. ... .. '\\n') return #old",
        "local b = read('b') if b then write('c', b) remove('b') end return b and #b",
        "write('d', table.concat(names(), ',')) return #names()",
        "write('a', 'never') error('no')",
        "for i = 1, 4 do write('new' .. i, ('x'):rep(5000 * i)) end"};
    static const char *const words[] = {"Anna", "Ben", "Carl"};
    enum err err = rule_do(r, dir, rules[draw(r->w, 6)], words[draw(r->w, 3)]);
    assert_true(err == OK || err == ERR_BUSY || err == ERR_UNSURE);
}

/* --- by example --- */

static const char book[] = "local hour, who = 9, ... "
                           "while read(hour) do hour = hour + 1 end "
                           "write(hour, who) return hour";

static void answer_is(struct replica *r, const char *answer)
{
    assert_int_equal(r->result.value.len, strlen(answer));
    assert_memory_equal(r->result.value.data, answer, strlen(answer));
}

static void has(struct replica *r, const char *name, const char *who)
{
    assert_int_equal(rule_do(r, FS_ROOT_INO, "return read(...) or 'nobody'", name), OK);
    answer_is(r, who);
}

/* Two book one hour without knowing of each other: the later gets the next one, and is told. */
void the_later_gets_the_next_one(void **state)
{
    static struct world w;
    struct journal_status status;
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        world_begin(&w, seed, 2);
        assert_int_equal(rule_do(&w.replicas[0], FS_ROOT_INO, book, "Anna"), OK);
        answer_is(&w.replicas[0], "9");
        assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO, book, "Ben"), OK);
        answer_is(&w.replicas[1], "9");
        assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO, book, "Carl"), OK);
        answer_is(&w.replicas[1], "10");
        world_converge(&w);
        for (uint32_t i = 0; i < 2; i++) {
            has(&w.replicas[i], "9", "Anna");
            has(&w.replicas[i], "10", "Ben");
            has(&w.replicas[i], "11", "Carl");
            journal_status(w.replicas[i].journal, &status);
            assert_true(w.replicas[i].earlier_anew + status.fates[APART_ANEW] >= 2);
        }
        assert_true(world_is_one(&w));
        world_end(&w);
    }
}

static void all_is(struct replica *r, const char *wanted)
{
    static const char all[] = "local all = '' for _, name in ipairs(names()) do "
                              "all = all .. read(name) .. ';' end return all";
    assert_int_equal(rule_do(r, FS_ROOT_INO, all, ""), OK);
    answer_is(r, wanted);
}

/* A rule and a program write one file without knowing of each other: both versions are there. When
 * the rule is the later one, it has seen the other. */
void what_others_wrote_is_not_lost(void **state)
{
    static struct world w;
    (void)state;
    for (uint32_t later = 0; later < 2; later++) {
        world_begin(&w, 1, 2);
        struct replica *r = &w.replicas[later], *other = &w.replicas[1 - later];
        assert_int_equal(rule_do(r, FS_ROOT_INO, "write('file', 'as it was')", ""), OK);
        world_converge(&w);
        struct fs_op look = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = text("file")};
        assert_int_equal(replica_do(other, &look), OK);
        struct fs_op write = {
            .code = FS_WRITE, .ino = other->result.attr.ino, .value = text("a program")};
        assert_int_equal(
            rule_do(r, FS_ROOT_INO, "write('file', read('file') .. ', and a rule')", ""), OK);
        assert_int_equal(replica_do(other, &write), OK);
        world_converge(&w);
        all_is(r, later ? "a program, and a rule;" : "a program;as it was, and a rule;");
        world_end(&w);
    }
}

/* There was nothing when it was asked for; the other one is first. */
void a_rule_replaces_nothing_unseen(void **state)
{
    static struct world w;
    (void)state;
    world_begin(&w, 1, 2);
    assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO, "write('file', 'second')", ""), OK);
    assert_int_equal(w.replicas[1].result.offset, 0);
    assert_int_equal(rule_do(&w.replicas[0], FS_ROOT_INO, "write('file', 'first')", ""), OK);
    world_converge(&w);
    all_is(&w.replicas[1], "first;");
    assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO, "write('file', 'third')", ""), OK);
    assert_int_equal(w.replicas[1].result.offset, 1);
    all_is(&w.replicas[1], "first;");
    assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO, "remove('file')", ""), OK);
    assert_int_equal(w.replicas[1].result.offset, 1);
    world_end(&w);
}

/* What another did before takes its way, when it has done a part. */
void a_rule_that_fails_later_is_undone_whole(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        world_begin(&w, seed, 2);
        assert_int_equal(rule_do(&w.replicas[1], FS_ROOT_INO,
                                 "write('half', 'x') if read('taken') then error('no') end", ""),
                         OK);
        has(&w.replicas[1], "half", "x");
        assert_int_equal(rule_do(&w.replicas[0], FS_ROOT_INO, "write('taken', 'first')", ""), OK);
        world_converge(&w);
        all_is(&w.replicas[1], "first;");
        world_end(&w);
    }
}

/* Nothing of a rule that fails is left, and whoever asks hears why. */
void a_rule_that_fails_does_nothing(void **state)
{
    static struct world w;
    struct journal_status status;
    (void)state;
    world_begin(&w, 1, 1);
    struct replica *r = &w.replicas[0];
    assert_int_equal(rule_do(r, FS_ROOT_INO, "write('a', 'x')\nerror('no room')", ""), OK);
    assert_int_equal(r->result.offset, 1);
    answer_is(r, "no room");
    assert_int_equal(rule_do(r, FS_ROOT_INO, "write('a', 'x')\nreturn 1 + nil", ""), OK);
    assert_int_equal(r->result.length, 2);
    assert_int_equal(rule_do(r, FS_ROOT_INO, "write('a'", ""), OK);
    assert_int_equal(r->result.offset, 1);
    assert_int_equal(rule_do(r, FS_ROOT_INO, "for i = 1, 4 do write(i, 'x') end", ""), OK);
    answer_is(r, "a rule makes at most 3 files");
    has(r, "a", "nobody");
    journal_status(r->journal, &status);
    assert_int_equal(status.made, 1); /* the last one, which has worked */
    struct fs_op op = {.code = FS_SETXATTR, .ino = FS_ROOT_INO, .name = text(RULE_ATTRIBUTE)};
    assert_int_equal(replica_do(r, &op), ERR_INVAL);
    world_end(&w);
}

/* One replica still has the removed directory, which is empty, when the rule arrives; another has
 * given it up. */
void a_rule_finds_no_removed_directory(void **state)
{
    static struct world w;
    struct journal_status status[2];
    (void)state;
    for (uint32_t reclaims = 0; reclaims < 2; reclaims++) {
        world_begin(&w, 1, 2);
        struct replica *first = &w.replicas[0], *second = &w.replicas[1];
        struct fs_op make = {
            .code = FS_MKDIR, .ino = FS_ROOT_INO, .name = text("dir"), .mode = 0755};
        assert_int_equal(replica_do(first, &make), OK);
        uint64_t dir = first->result.attr.ino;
        world_converge(&w);
        struct fs_op remove = {.code = FS_RMDIR, .ino = FS_ROOT_INO, .name = text("dir")};
        assert_int_equal(replica_do(first, &remove), OK);
        assert_int_equal(rule_do(second, dir, "return read('x') or 'nothing'", ""), OK);
        answer_is(second, "nothing");
        if (reclaims)
            replica_reclaim(first);
        world_converge(&w);
        for (uint32_t i = 0; i < 2; i++)
            journal_status(w.replicas[i].journal, &status[i]);
        assert_int_equal(status[0].fates[APART_IMPOSSIBLE], 1);
        assert_int_equal(status[1].fates[APART_IMPOSSIBLE], 1);
        world_end(&w);
    }
}

static uint64_t told_number(const struct replica *r)
{
    const struct object_key first = trace_key(0, TRACE_TOLD);
    for (size_t i = 0; i < r->volume.count; i++) {
        struct object_key key = r->volume.items[i]->key;
        if (key.kind == first.kind && key.ino == first.ino && key.sub >> 60 == first.sub >> 60)
            return key.sub & TRACE_HASH;
    }
    fail_msg("nobody is told");
    return 0;
}

/* The one who has lost the only room, in a directory of somebody else. */
void who_asked_may_forget(void **state)
{
    static const char one[] = "if read('room') then error('taken') end write('room', ...)";
    static struct world w;
    (void)state;
    world_begin(&w, 1, 2);
    struct fs_op make = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = text("rooms"), .mode = 0777};
    assert_int_equal(replica_do(&w.replicas[0], &make), OK);
    uint64_t dir = w.replicas[0].result.attr.ino;
    world_converge(&w);
    assert_int_equal(rule_by(&w.replicas[0], 7, dir, one, "Anna"), OK);
    assert_int_equal(rule_by(&w.replicas[1], 8, dir, one, "Ben"), OK);
    assert_int_equal(w.replicas[1].result.offset, 0);
    world_converge(&w);
    struct replica *r = &w.replicas[0];
    struct fs_op forget = {.code = FS_UNLINK, .ino = FS_TOLD_INO, .offset = told_number(r)};
    forget.cred.uid = 7;
    assert_int_equal(replica_do(r, &forget), ERR_PERM);
    forget.cred.uid = 8;
    assert_int_equal(replica_do(r, &forget), OK);
    world_end(&w);
}
