/* SPDX-License-Identifier: MIT
 *
 * journey_far.c: a machine that has the contents of some files only does anything to the others,
 * out of reach, and others do so in the cell. In the end
 *   1  each file holds what somebody has written as a whole: no zeros, no parts of two;
 *   2  what somebody wrote last, and did not remove, is there: in the file, or beside it.
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MOST      24u
#define TEXTS     400u
#define LONG_TEXT 9000u /* more than two pages */

/* One side's view of a file in the root. */
struct far {
    char name[80];
    uint64_t ino;
    uint32_t text; /* 0: empty; its number */
    bool written;  /* in this round */
};

struct side {
    struct machine *machine;
    struct far files[MOST];
    uint32_t count;
};

struct story {
    struct journey *j;
    uint32_t texts, names;
    uint8_t text[LONG_TEXT];
    uint32_t refused;
};

static uint32_t draw(struct story *s, uint32_t below)
{
    return chance_below(&s->j->chance, below);
}

/* The number tells all of it. */
static struct bytes text_of(struct story *s, uint32_t number)
{
    size_t len = number ? 20 + number * 977 % (LONG_TEXT - 20) : 0;
    for (size_t i = 0; i < len; i++)
        s->text[i] = (uint8_t)('!' + (i * 7 + number) % 90);
    if (number)
        s->text[0] = (uint8_t)(1 + number % 200);
    if (number)
        s->text[1] = (uint8_t)(1 + number / 200);
    return (struct bytes){s->text, len};
}

/* Programs have buffers of their own, and go on meanwhile. */
static uint8_t buffer[2 * LONG_TEXT];

static enum err ask_it(const struct side *side, const struct fs_op *op, struct request *request)
{
    request_end(request);
    request_begin(request);
    request->op = *op;
    request->into = buffer;
    machine_do(side->machine, request);
    return request->err;
}

/* What it holds; ELSEWHERE. Fails when nobody wrote that (1). */
static enum err look_into(struct story *s, const struct side *side, uint64_t ino, uint32_t *number)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READ, .ino = ino, .length = 2 * LONG_TEXT};
    const uint8_t *bytes = buffer;
    enum err err = ask_it(side, &op, &request);
    size_t len = request.result.length;
    *number = 0;
    if (err == OK && len > 0) {
        assert_true(len > 2 && bytes[0] && bytes[1]);
        *number = (bytes[1] - 1u) * 200u + (bytes[0] - 1u);
        struct bytes whole = text_of(s, *number);
        assert_int_equal(len, whole.len);
        assert_memory_equal(bytes, whole.data, len);
    }
    request_end(&request);
    request_free(&request);
    return err;
}

/* --- what is done --- */

static enum err write_text(struct story *s, struct side *side, struct far *file)
{
    struct request request = {0};
    struct fs_op op = {.code = FS_WRITE, .ino = file->ino, .value = text_of(s, ++s->texts)};
    assert_true(s->texts < TEXTS);
    enum err err = ask_it(side, &op, &request);
    file->text = s->texts;
    file->written = true;
    request_end(&request);
    request_free(&request);
    return err;
}

static void make_new(struct story *s, struct side *side, struct far *file)
{
    snprintf(file->name, sizeof file->name, "far%u", ++s->names);
    file->ino = machine_make(side->machine, file->name);
    assert_int_equal(write_text(s, side, file), OK);
}

static void replace(struct story *s, struct side *side, struct far *file)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_SETATTR, .ino = file->ino, .set = FS_SET_SIZE};
    assert_int_equal(ask_it(side, &op, &request), OK);
    assert_int_equal(write_text(s, side, file), OK);
    request_end(&request);
    request_free(&request);
}

static void give_name(struct story *s, struct side *side, struct far *file, const char *to)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_RENAME,
                             .ino = FS_ROOT_INO,
                             .name = bytes_from(file->name),
                             .ino2 = FS_ROOT_INO,
                             .name2 = bytes_from(to)};
    (void)s;
    assert_int_equal(ask_it(side, &op, &request), OK);
    snprintf(file->name, sizeof file->name, "%s", to);
    request_end(&request);
    request_free(&request);
}

/* As editors do. */
static void save(struct story *s, struct side *side, struct far *file)
{
    struct far new = {.ino = 0};
    make_new(s, side, &new);
    char name[sizeof file->name];
    memcpy(name, file->name, sizeof name);
    give_name(s, side, &new, name);
    *file = new;
}

static void take_away(struct side *side, uint32_t i)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from(side->files[i].name)};
    assert_int_equal(ask_it(side, &op, &request), OK);
    side->files[i] = side->files[--side->count];
    request_end(&request);
    request_free(&request);
}

/* Where nothing can be read, no part can be changed. */
static void try_part(struct story *s, struct side *side, struct far *file)
{
    struct request request = {0};
    uint32_t text;
    const struct fs_op ops[] = {
        {.code = FS_WRITE,
         .ino = file->ino,
         .offset = draw(s, LONG_TEXT),
         .value = bytes_from("x")},
        {.code = FS_SETATTR, .ino = file->ino, .set = FS_SET_SIZE, .attr = {.size = 4096}},
        {.code = FS_FALLOCATE, .ino = file->ino, .offset = 1 << 20, .length = 5}};
    enum err err = look_into(s, side, file->ino, &text);
    assert_true(err == OK ? text == file->text : err == ERR_ELSEWHERE);
    if (err == OK)
        return;
    s->refused++;
    assert_int_equal(ask_it(side, &ops[draw(s, 3)], &request), ERR_ELSEWHERE);
    request_end(&request);
    request_free(&request);
}

static void act(struct story *s, struct side *side)
{
    char name[16];
    uint32_t i = side->count ? draw(s, side->count) : 0, what = side->count ? draw(s, 8) : 0;
    if (side->count == MOST / 2 && what == 0)
        what = 5;
    switch (what) {
    case 0:
        make_new(s, side, &side->files[side->count++]);
        break;
    case 1:
        save(s, side, &side->files[i]);
        break;
    case 2:
        snprintf(name, sizeof name, "far%u", ++s->names);
        give_name(s, side, &side->files[i], name);
        break;
    case 3:
    case 4:
        replace(s, side, &side->files[i]);
        break;
    case 5:
        take_away(side, i);
        break;
    default:
        try_part(s, side, &side->files[i]);
        break;
    }
}

/* --- what there is --- */

static void survey(struct story *s, struct side *side)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_READDIR, .ino = FS_ROOT_INO, .length = 100, .flags = FS_READDIR_PLUS};
    assert_int_equal(ask_it(side, &op, &request), OK);
    side->count = 0;
    for (uint32_t i = 0; i < request.result.entry_count; i++) {
        const struct fs_entry *entry = &request.result.entries[i];
        struct far *file = &side->files[side->count];
        if (entry->name.len < 3 || memcmp(entry->name.data, "far", 3) != 0)
            continue;
        assert_true(++side->count < MOST && entry->name.len < sizeof file->name);
        *file = (struct far){.ino = entry->attr.ino};
        memcpy(file->name, entry->name.data, entry->name.len);
    }
    request_end(&request);
    request_free(&request);
    for (uint32_t i = 0; i < side->count; i++)
        assert_int_equal(look_into(s, side, side->files[i].ino, &side->files[i].text), OK);
}

/* 2 */
static void must_be_there(const struct side *wrote, const struct side *all)
{
    for (uint32_t i = 0; i < wrote->count; i++) {
        bool there = !wrote->files[i].written;
        for (uint32_t k = 0; k < all->count && !there; k++)
            there = all->files[k].text == wrote->files[i].text;
        if (!there)
            fail_msg("%s: text %u is lost", wrote->files[i].name, wrote->files[i].text);
    }
}

static void play_round(struct story *s, bool both)
{
    struct journey *j = s->j;
    struct side other = {.machine = &j->machines[TRAVELLERS]}, all = other;
    survey(s, &other);
    while (other.count > MOST / 3)
        take_away(&other, 0);
    journey_wait(j, all_together, "it is back");
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it may be cut off"); /* the log may be on its way */
    struct side far = other;
    far.machine = &j->machines[0];
    cut_until_alone(j, 0);
    for (uint32_t i = 2 + draw(s, 10); i > 0; i--)
        act(s, both && draw(s, 3) == 0 ? &other : &far);
    machine_cut(far.machine, false);
    journey_wait(j, all_together, "it is back");
    survey(s, &all);
    must_be_there(&far, &all);
    must_be_there(&other, &all);
}

void anything_elsewhere(void **state)
{
    uint64_t from = getenv("JOURNEY_FAR") ? strtoull(getenv("JOURNEY_FAR"), NULL, 10) : 1;
    uint64_t most = getenv("JOURNEY_FAR") || !journey_is_long ? 1 : 2;
    (void)state;
    for (uint64_t seed = from; seed < from + most; seed++) {
        struct story *s = calloc(1, sizeof *s);
        assert_non_null(s);
        s->j = journey_in_part(seed);
        struct side other = {.machine = &s->j->machines[TRAVELLERS]};
        for (uint32_t i = 0; i < 6; i++)
            make_new(s, &other, &other.files[other.count++]);
        for (uint32_t round = 0; round < 6; round++)
            play_round(s, round % 2);
        assert_true(s->refused > 0);
        journey_over(s->j);
        free(s);
    }
}
