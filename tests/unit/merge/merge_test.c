/* SPDX-License-Identifier: MIT
 *
 * merge_test.c: merge procedures: by example, and many small random texts against the plain
 * definitions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/merge/match.h"
#include "core/merge/merge.h"

#define ROUNDS 20000
#define LINES  12u

/* --- by example --- */

struct example {
    const char *ancestor, *first, *second;
    const char *text, *united; /* NULL: there is no result */
};

static const struct example examples[] = {
    {"", "", "", "", ""},
    {"a\nb\nc\n", "A\nb\nc\n", "a\nb\nC\n", "A\nb\nC\n", "A\nb\nC\n"},
    {"a\nb\nc\n", "a\nc\n", "a\nb\nc\nd\n", "a\nc\nd\n", "a\nc\nd\n"},
    {"a\nb\nc\n", "a\nB\nc\n", "a\nB\nc\n", "a\nB\nc\n", "a\nB\nc\n"},
    {"a\nb\nc\n", "a\nX\nc\n", "a\nY\nc\n", NULL, "a\nX\nY\nc\n"},
    {"a\n", "a\n1\n", "a\n2\n", NULL, "a\n1\n2\n"},
    {"a", "a\n1", "a\n2", NULL, "a\n1\n2"},
    {"a\nb\nc", "a\nb\nc\nd", "0\na\nb\nc", "0\na\nb\nc\nd", "0\na\nb\nc\nd"},
    {"a\nb\n", "", "a\nB\n", NULL, "a\nB\n"},
    {"", "a\nx\nc\n", "a\ny\nc\n", NULL, "a\nx\ny\nc\n"},
    {"", "a\n", "", "a\n", "a\n"},
};

static void expect(const struct example *e, enum merge_rule rule, const char *wanted)
{
    struct merge merge = {.ancestor = bytes_from(e->ancestor),
                          .first = bytes_from(e->first),
                          .second = bytes_from(e->second)};
    struct text out = {0};
    enum merge_end end = merge_texts(&merge, rule, &out);
    assert_int_equal(end == MERGE_DONE, wanted != NULL);
    assert_string_equal(text_string(&out), wanted ? wanted : "");
    text_free(&out);
}

static void merges(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        expect(&examples[i], MERGE_TEXT, examples[i].text);
        expect(&examples[i], MERGE_UNION, examples[i].united);
    }
}

static void refuses(void **state)
{
    (void)state;
    struct text out = {0};
    struct merge merge = {.first = {(const uint8_t *)"a\0b", 3}};
    assert_int_equal(merge_texts(&merge, MERGE_UNION, &out), MERGE_NO_TEXT);
    text_free(&out);
}

/* --- the longest common subsequence --- */

static uint32_t longest(struct sequence a, struct sequence b)
{
    uint32_t length[LINES + 1][LINES + 1] = {{0}};
    for (uint32_t i = 0; i < a.count; i++)
        for (uint32_t j = 0; j < b.count; j++) {
            uint32_t left = length[i + 1][j], above = length[i][j + 1];
            length[i + 1][j + 1] = a.at[i] == b.at[j] ? length[i][j] + 1
                                   : left > above     ? left
                                                      : above;
        }
    return length[a.count][b.count];
}

static struct sequence draw(struct chance *chance, uint32_t *room)
{
    uint32_t count = chance_below(chance, LINES + 1), kinds = 1 + chance_below(chance, 5);
    for (uint32_t i = 0; i < count; i++)
        room[i] = chance_below(chance, kinds);
    return (struct sequence){room, count};
}

static void finds_longest(void **state)
{
    (void)state;
    struct chance chance;
    struct arena arena;
    uint32_t a[LINES], b[LINES];
    chance_seed(&chance, 1);
    arena_init(&arena);
    for (int round = 0; round < ROUNDS; round++) {
        struct sequence first = draw(&chance, a), second = draw(&chance, b);
        const uint32_t *places = match(&arena, first, second);
        uint32_t common = 0, next = 0;
        for (uint32_t i = 0; i < first.count; i++) {
            if (places[i] == MATCH_NONE)
                continue;
            assert_true(places[i] >= next && places[i] < second.count);
            assert_int_equal(a[i], b[places[i]]);
            next = places[i] + 1;
            common++;
        }
        assert_int_equal(common, longest(first, second));
        arena_reset(&arena);
    }
    arena_free(&arena);
}

/* --- texts of which it is known what each side did --- */

#define BLOCKS 6u

/* Each block is a line between fences that nobody changes. Of each side: 0 leaves the line, others
 * write one of their own, 3 removes it. */
static void write_block(struct text *text, uint32_t block, uint32_t change)
{
    text_add(text, "fence %u\n", block);
    if (change < 3)
        text_add(text, "line %u as %u\n", block, change);
}

static struct bytes bytes_of(const struct text *text)
{
    return (struct bytes){(const uint8_t *)text_string(text), text->len};
}

static void keeps_both_sides(void **state)
{
    (void)state;
    struct chance chance;
    chance_seed(&chance, 2);
    for (int round = 0; round < ROUNDS; round++) {
        struct text text[3] = {{0}}, wanted = {0}, out = {0};
        bool conflict = false;
        for (uint32_t block = 0; block < BLOCKS; block++) {
            uint32_t first = chance_coin(&chance) ? 0 : chance_below(&chance, 4);
            uint32_t second = chance_coin(&chance) ? 0 : chance_below(&chance, 4);
            conflict |= first && second && first != second;
            write_block(&text[0], block, 0);
            write_block(&text[1], block, first);
            write_block(&text[2], block, second);
            write_block(&wanted, block, first ? first : second);
        }
        struct merge merge = {bytes_of(&text[0]), bytes_of(&text[1]), bytes_of(&text[2])};
        assert_int_equal(merge_texts(&merge, MERGE_TEXT, &out),
                         conflict ? MERGE_CONFLICT : MERGE_DONE);
        assert_string_equal(text_string(&out), conflict ? "" : text_string(&wanted));
        for (int i = 0; i < 3; i++)
            text_free(&text[i]);
        text_free(&wanted);
        text_free(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merges),
        cmocka_unit_test(refuses),
        cmocka_unit_test(finds_longest),
        cmocka_unit_test(keeps_both_sides),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
