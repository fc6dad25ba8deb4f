/* SPDX-License-Identifier: MIT
 *
 * journey_part.c: machines that have the contents of some files only: what replica/offline/kept.h
 * and store/elsewhere.h promise. They keep the rooms of their own programs, and the log.
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/client/offline/apart_private.h"

struct journey *journey_in_part(uint64_t seed)
{
    journey_parts = true;
    struct journey *j = journey_begun(seed);
    journey_parts = false;
    return j;
}

static enum err ask_once(struct machine *m, struct fs_op op, uint64_t *ino)
{
    struct request request = {0};
    enum err err = machine_ask(m, &request, &op);
    if (ino)
        *ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return err;
}

static enum err read_some(struct machine *m, uint64_t ino)
{
    return ask_once(m, (struct fs_op){.code = FS_READ, .ino = ino, .length = 100}, NULL);
}

static uint64_t make_in(struct machine *m, enum fs_code code, uint64_t dir, const char *name)
{
    uint64_t ino = 0;
    const struct fs_op op = {.code = code,
                             .ino = dir,
                             .mode = code == FS_MKDIR ? 0755 : 0100644,
                             .name = bytes_from(name)};
    assert_int_equal(ask_once(m, op, &ino), OK);
    return ino;
}

static struct fs_op rename_to(const char *from, uint64_t dir, const char *to)
{
    return (struct fs_op){.code = FS_RENAME,
                          .ino = FS_ROOT_INO,
                          .name = bytes_from(from),
                          .ino2 = dir,
                          .name2 = bytes_from(to)};
}

static struct fs_op cut_to(uint64_t ino, uint64_t size)
{
    return (struct fs_op){
        .code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE, .attr = {.size = size}};
}

static uint64_t size_of(struct machine *m, uint64_t ino)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_GETATTR, .ino = ino};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t size = request.result.attr.size;
    request_end(&request);
    request_free(&request);
    return size;
}

/* It is listed, renamed, removed and replaced, and never read or changed in part. */
void contents_are_elsewhere(void **state)
{
    struct journey *j = journey_in_part(22); /* write-through: KP4 would keep the contents */
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), moved = machine_make(other, "moved"), ino = 0;
    (void)state;
    machine_make(other, "gone");
    machine_put(other, note, 0, "by others");
    machine_put(other, moved, 0, "kept by others");
    journey_wait(j, all_together, "it may be cut off");
    machine_expect(m, note, "by others");
    cut_until_alone(j, 0);
    assert_int_equal(read_some(m, note), ERR_ELSEWHERE);
    const struct fs_op write = {.code = FS_WRITE, .ino = note, .value = bytes_from("x")};
    const struct fs_op copy = {.code = FS_COPY, .ino = moved, .ino2 = note, .length = 5};
    const struct fs_op reserve = {.code = FS_FALLOCATE, .ino = note, .length = 5};
    assert_int_equal(ask_once(m, write, NULL), ERR_ELSEWHERE);
    assert_int_equal(ask_once(m, copy, NULL), ERR_ELSEWHERE);
    assert_int_equal(ask_once(m, reserve, NULL), ERR_ELSEWHERE);
    assert_int_equal(ask_once(m, cut_to(note, 5), NULL), ERR_ELSEWHERE);
    assert_int_equal(ask_once(m, cut_to(note, 0), NULL), OK);
    assert_int_equal(ask_once(m, copy, NULL), ERR_ELSEWHERE); /* from there */
    machine_put(m, note, 0, "all mine");
    machine_put(m, note, 4, "new!");
    machine_expect(m, note, "all new!");
    assert_int_equal(ask_once(m, rename_to("moved", FS_ROOT_INO, "there"), NULL), OK);
    const struct fs_op gone = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from("gone")};
    assert_int_equal(ask_once(m, gone, NULL), OK);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "all new!");
    machine_expect(m, moved, "kept by others");
    const struct fs_op there = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from("there")};
    const struct fs_op lost = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from("gone")};
    assert_int_equal(ask_once(other, there, &ino), OK);
    assert_int_equal(ino, moved);
    assert_int_equal(ask_once(other, lost, NULL), ERR_NOENT);
    journey_over(j);
}

/* A file of more than 8 GB is emptied in steps. The machine crashes behind the first. */
void emptied_in_part(void **state)
{
    struct journey *j = journey_in_part(25);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t large = machine_make(other, "large"), note = machine_make(other, "note");
    struct request step = {0};
    (void)state;
    machine_put(other, large, 0, "much ");
    machine_put(other, large, 300000, "more");
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    request_begin(&step);
    step.op = cut_to(large, 200000);
    step.op.cred.checked = true;
    assert_true(copy_make(m->apart, &step, &(struct remote_identity){0}));
    assert_int_equal(step.err, OK);
    request_end(&step);
    request_free(&step);
    assert_int_equal(ask_once(m, cut_to(note, 0), NULL), OK);
    machine_put(m, note, 0, "mine");
    sim_advance(j->sim, 2 * SECOND);
    machine_kill(m, false);
    machine_turn_on(m);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "mine");
    assert_int_equal(size_of(other, large), 300004);
    journey_over(j);
}

/* Had a whole page been written into such a file, that would be there. */
void written_in_part(void **state)
{
    static const uint8_t page[PAGE_BYTES] = "mine";
    struct journey *j = journey_in_part(25);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t large = machine_make(other, "large");
    struct request request = {0};
    uint8_t text[5] = "";
    (void)state;
    machine_put(other, large, 0, "much");
    machine_put(other, large, 80 * PAGE_BYTES, "more");
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_WRITE,
                                .ino = large,
                                .offset = 80 * PAGE_BYTES,
                                .value = {page, sizeof page},
                                .cred.checked = true};
    assert_true(copy_make(m->apart, &request, &(struct remote_identity){0}));
    assert_int_equal(request.err, OK);
    request_end(&request);
    assert_int_equal(read_some(m, large), ERR_ELSEWHERE);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    request_begin(&request);
    request.op =
        (struct fs_op){.code = FS_READ, .ino = large, .offset = 80 * PAGE_BYTES, .length = 4};
    request.into = text;
    machine_do(other, &request);
    assert_string_equal((const char *)text, "mine");
    request_end(&request);
    request_free(&request);
    journey_over(j);
}

/* What lay elsewhere was replaced here, and changed there: both are there, whole. */
void replaced_and_changed(void **state)
{
    struct journey *j = journey_in_part(22);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    machine_put(other, note, 0, "by others");
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    assert_int_equal(ask_once(m, cut_to(note, 0), NULL), OK);
    machine_put(m, note, 0, "mine");
    sim_advance(j->sim, 20 * SECOND);
    machine_put(other, note, 3, "OTHERS");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "by OTHERS");
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

static void choose(struct machine *m, uint64_t more)
{
    uint64_t roots[PROGRAMS + 2];
    memcpy(roots, m->roots, sizeof m->roots);
    roots[PROGRAMS + 1] = more;
    const struct follower_part part = {.roots = roots, .count = PROGRAMS + 1 + (more != 0)};
    follower_choose(m->follower, &part);
}

/* What others make in a directory that is kept is here, and what they move there; until it is
 * chosen no more. */
void directories_are_kept(void **state)
{
    struct journey *j = journey_in_part(23);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t kept = make_in(other, FS_MKDIR, FS_ROOT_INO, "kept");
    uint64_t old = make_in(other, FS_MKNOD, kept, "old");
    uint64_t dir = make_in(other, FS_MKDIR, FS_ROOT_INO, "dir");
    uint64_t deep = make_in(other, FS_MKNOD, dir, "deep");
    (void)state;
    machine_put(other, old, 0, "from before");
    machine_put(other, deep, 0, "moved there");
    journey_wait(j, all_together, "it may be cut off");
    choose(m, kept);
    uint64_t new = make_in(other, FS_MKNOD, kept, "new");
    machine_put(other, new, 0, "made there");
    assert_int_equal(ask_once(other, rename_to("dir", kept, "dir"), NULL), OK);
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    machine_expect(m, old, "from before");
    machine_expect(m, deep, "moved there");
    machine_expect(m, new, "made there");
    machine_put(m, deep, 0, "M");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, deep, "Moved there");
    choose(m, 0);
    sim_advance(j->sim, 5 * SECOND);
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    assert_int_equal(read_some(m, old), ERR_ELSEWHERE);
    assert_int_equal(read_some(m, deep), ERR_ELSEWHERE);
    machine_cut(m, false);
    journey_over(j);
}

/* Programs put another file in the place of one that is kept, or move that one away first. */
void saved_in_its_place(void **state)
{
    struct journey *j = journey_in_part(27);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    const struct follower_name names[] = {{FS_ROOT_INO, bytes_from("note")},
                                          {FS_ROOT_INO, bytes_from("list")}};
    const struct follower_part part = {
        .roots = m->roots, .count = PROGRAMS + 1, .names = names, .name_count = 2};
    (void)state;
    machine_make(other, "note");
    machine_make(other, "list");
    journey_wait(j, all_together, "it may be cut off");
    follower_choose(m->follower, &part);
    uint64_t note = machine_make(other, "note.new"), unknown = machine_make(other, "unknown");
    machine_put(other, note, 0, "saved");
    machine_put(other, unknown, 0, "not kept");
    assert_int_equal(ask_once(other, rename_to("note.new", FS_ROOT_INO, "note"), NULL), OK);
    assert_int_equal(ask_once(other, rename_to("list", FS_ROOT_INO, "list~"), NULL), OK);
    uint64_t list = machine_make(other, "list");
    machine_put(other, list, 0, "anew");
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    machine_expect(m, note, "saved");
    machine_expect(m, list, "anew");
    assert_int_equal(read_some(m, unknown), ERR_ELSEWHERE);
    machine_cut(m, false);
    journey_over(j);
}

/* What is not kept any more makes room, though what is to come has to wait for that. */
void full_disk_lets_go(void **state)
{
    struct journey *j = journey_in_part(28);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t old = machine_make(other, "old"), new = machine_make(other, "new");
    struct follower_status copy;
    (void)state;
    machine_put(other, old, 0, "in the way");
    machine_put(other, new, 0, "wanted");
    choose(m, old);
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it has what was chosen");
    assert_false(follower_lacks(m->follower, old));
    sim_disk_capacity(m->disk, sim_disk_used(m->disk) + (100u << 20));
    sim_advance(j->sim, 5 * SECOND);
    choose(m, new);
    sim_advance(j->sim, 5 * SECOND);
    follower_status(m->follower, &copy);
    assert_true(copy.full && !copy.filled);
    assert_true(follower_lacks(m->follower, old));
    sim_disk_capacity(m->disk, 0);
    journey_wait(j, all_together, "there is room again");
    assert_false(follower_lacks(m->follower, new));
    journey_over(j);
}

/* Others have changed a set of which only some files are here: what was written comes beside. */
void sets_in_part(void **state)
{
    struct journey *j = journey_in_part(25);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t git = make_in(other, FS_MKDIR, FS_ROOT_INO, ".git"), number = 0;
    uint64_t head = make_in(other, FS_MKNOD, git, "HEAD"), log = 0;
    (void)state;
    log = make_in(other, FS_MKNOD, git, "log");
    machine_put(other, head, 0, "first");
    machine_put(other, log, 0, "one");
    journey_wait(j, all_together, "it may be cut off");
    cut_until_alone(j, 0);
    assert_int_equal(ask_once(m, cut_to(head, 0), NULL), OK);
    machine_put(m, head, 0, "mine");
    machine_put(other, head, 0, "other");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, head, "other");
    machine_expect(other, log, "one");
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

#define LETTERS 97u /* a prime; more than can be asked for at once */

/* Writes letters into a new file that is not kept, and is cut off when the copy has heard of some.
 * Returns how many were answered before the primary had made them. */
static uint32_t write_and_leave(struct journey *j, uint32_t round)
{
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    char name[16], text[LETTERS + 1] = "", letter[2] = "";
    uint32_t early = 0;
    snprintf(name, sizeof name, "mine%u", round);
    uint64_t ino = machine_make(m, name);
    for (uint32_t i = 0; i < LETTERS; i++) {
        uint32_t at = i * 37 % LETTERS; /* of neighbours one change would be made */
        letter[0] = text[at] = (char)('a' + i % 26);
        machine_put(m, ino, at, letter);
        early += remote_owes(m->remote);
    }
    for (uint32_t heard = 0; heard < round && remote_owes(m->remote);) {
        struct stamp last = store_last_stamp(m->store);
        sim_step(j->sim);
        heard += stamp_compare(last, store_last_stamp(m->store)) != 0;
    }
    cut_until_alone(j, 0);
    struct request request = {0};
    const struct fs_op op = {.code = FS_READ, .ino = ino, .length = 100};
    enum err err = machine_ask(m, &request, &op);
    assert_true(err == OK || err == ERR_ELSEWHERE); /* it may have been let go */
    request_end(&request);
    request_free(&request);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, ino, text);
    return early;
}

/* cache = write-back: what was answered the copy can make, also of files that it does not keep. */
void answered_early_in_part(void **state)
{
    struct journey *j = journey_in_part(24);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note");
    uint32_t early = 0;
    (void)state;
    assert_true(j->behind);
    machine_put(other, note, 0, "by others");
    journey_wait(j, all_together, "it may be cut off");
    for (uint32_t i = 0; i < 5; i++) {
        machine_put(m, note, 0, "BY");
        assert_false(remote_owes(m->remote));
    }
    for (uint32_t round = 0; round < 10; round++)
        early += write_and_leave(j, round);
    assert_true(early > 0);
    machine_expect(other, note, "BY others");
    journey_over(j);
}
